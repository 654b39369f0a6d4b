//! The errors of requests that ask for more than a table, an index or a partition may serve. SDKs back off and send them again.

use stator_model::{Access, Billing, Exceeded};

use super::{ApiError, ErrorCode};
use crate::JsonWriter;

const PROVISIONED: &str = "The level of configured provisioned throughput for the table was exceeded. \
    Consider increasing your provisioning level with the UpdateTable API.";
const PROVISIONED_INDEX: &str = "The level of configured provisioned throughput for one or more global \
    secondary indexes of the table was exceeded. Consider increasing your provisioning level for the \
    under-provisioned global secondary indexes with the UpdateTable API";
const MAX_ON_DEMAND: &str =
    "Throughput exceeds the maximum OnDemandThroughput configured on table or index";
const ON_DEMAND: &str = "Throughput exceeds the current capacity of your table or index. DynamoDB is \
    automatically scaling your table or index so please try again shortly. If exceptions persist, check \
    if you have a hot key: https://docs.aws.amazon.com/amazondynamodb/latest/developerguide/\
    bp-partition-key-design.html";

/// `ThrottlingReason` of the API reference.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ThrottlingReason {
    /// Such as `TableReadProvisionedThroughputExceeded`.
    pub reason: String,
    /// The ARN of the table or index or, inside of a cluster, its end: `table/music/index/by-artist`.
    pub resource: String,
}

impl ThrottlingReason {
    /// The reason why this resource throttles.
    pub fn new(resource: String, access: Access, exceeded: Exceeded) -> Self {
        let kind = if resource.split('/').count() > 2 { "Index" } else { "Table" };
        let limit = match exceeded {
            Exceeded::Provisioned => "Provisioned",
            Exceeded::MaxOnDemand => "MaxOnDemand",
            Exceeded::KeyRange => "KeyRange",
        };
        let reason = format!("{kind}{}{limit}ThroughputExceeded", access.pick("Read", "Write"));
        Self { reason, resource }
    }
}

impl ApiError {
    /// A table, or a global index of it, is asked for too much. The billing mode of the table decides which error that is.
    pub fn throttled(
        billing: Billing,
        (table, index): (&str, Option<&str>),
        access: Access,
        exceeded: Exceeded,
    ) -> Self {
        let provisioned = ErrorCode::ProvisionedThroughputExceededException;
        let (code, message) = match billing {
            Billing::Provisioned { .. } if index.is_some() => {
                (provisioned, access.pick(PROVISIONED, PROVISIONED_INDEX))
            }
            Billing::Provisioned { .. } => (provisioned, PROVISIONED),
            Billing::PayPerRequest if exceeded == Exceeded::MaxOnDemand => {
                (ErrorCode::ThrottlingException, MAX_ON_DEMAND)
            }
            Billing::PayPerRequest => (ErrorCode::ThrottlingException, ON_DEMAND),
        };
        let resource = match index {
            Some(index) => format!("table/{table}/index/{index}"),
            None => format!("table/{table}"),
        };
        // The service gives no reason for reads of a hot key on demand.
        let has_reason = (billing, access, exceeded)
            != (Billing::PayPerRequest, Access::Read, Exceeded::KeyRange);
        let reason = has_reason.then(|| ThrottlingReason::new(resource, access, exceeded).into());
        Self { reason, ..Self::new(code, message) }
    }

    /// Whether it is such an error.
    pub const fn is_throttled(&self) -> bool {
        matches!(
            self.code,
            ErrorCode::ThrottlingException | ErrorCode::ProvisionedThroughputExceededException
        )
    }

    /// What throttles the request.
    pub fn throttling_reason(&self) -> Option<&ThrottlingReason> {
        self.reason.as_deref()
    }

    /// The same error, in which resources have these ARNs instead of only their ends.
    #[must_use]
    pub fn with_arns(mut self, arn: impl Fn(&str) -> String) -> Self {
        self.reason.iter_mut().for_each(|it| it.resource = arn(&it.resource));
        self
    }

    /// The two errors spell their member differently.
    pub(super) fn write_reasons(&self, body: &mut JsonWriter) {
        let Some(ThrottlingReason { reason, resource }) = self.throttling_reason() else { return };
        let is_provisioned = self.code == ErrorCode::ProvisionedThroughputExceededException;
        let key = if is_provisioned { "ThrottlingReasons" } else { "throttlingReasons" };
        body.member(key).array(|list| {
            list.object(|throttled| {
                throttled.member("reason").text(reason);
                throttled.member("resource").text(resource);
            });
        });
    }
}
