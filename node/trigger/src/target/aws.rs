//! Targets that are services of AWS, or servers that speak as they do.

use stator_admin::Violation;
use stator_admin::api::trigger::LambdaSpec;
use stator_model::object_store::Hidden;
use url::Url;

use super::{Secret, is_plain};
use crate::{address, wrong};

/// A function, a stream, a queue, a topic or a bus.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Aws {
    /// Its name or ARN.
    pub resource: String,
    /// The server.
    pub endpoint: Url,
    /// Whether that is not the one of AWS.
    pub is_custom: bool,
    /// What calls are signed for.
    pub region: String,
    /// Without one, the identity of the node signs calls to AWS, and other calls are not signed.
    pub key: Hidden<Option<AwsKey>>,
}

/// An access key.
#[derive(Clone, PartialEq, Eq)]
pub struct AwsKey {
    /// Its id.
    pub id: String,
    /// Its secret.
    pub secret: String,
    /// The token of a temporary one.
    pub token: Option<String>,
}

impl Aws {
    /// Whether it is a queue or a topic that keeps the order of each group.
    pub fn is_fifo(&self) -> bool {
        self.resource.ends_with(".fifo")
    }
}

/// A service whose targets are named by their ARNs.
pub(super) struct Service {
    /// In ARNs and the names of hosts.
    name: &'static str,
    /// In a spec.
    field: &'static str,
    /// The field with the ARN.
    arn_field: &'static str,
    /// What stands before the name in an ARN.
    prefix: &'static str,
}

const LAMBDA: Service =
    Service { name: "lambda", field: "lambda", arn_field: "functionName", prefix: "function:" };
pub(super) const KINESIS: Service =
    Service { name: "kinesis", field: "kinesis", arn_field: "streamARN", prefix: "stream/" };
pub(super) const SQS: Service =
    Service { name: "sqs", field: "sqs", arn_field: "queueARN", prefix: "" };
pub(super) const SNS: Service =
    Service { name: "sns", field: "sns", arn_field: "topicARN", prefix: "" };
pub(super) const EVENT_BRIDGE: Service = Service {
    name: "events",
    field: "eventBridge",
    arn_field: "eventBusARN",
    prefix: "event-bus/",
};

pub(super) fn lambda(
    spec: &LambdaSpec,
    secret: Secret<'_>,
    own_region: &str,
) -> Result<Aws, Violation> {
    let (name, endpoint) = (&spec.function_name, spec.endpoint.as_deref());
    let place = LAMBDA.place_in(name).or(endpoint.map(|_| ("aws", own_region)));
    let place = place.filter(|_| is_plain(name, "-_.:$"));
    let place = place.ok_or_else(|| LAMBDA.no_arn(", or a name if there is an endpoint"))?;
    LAMBDA.at(name, place, endpoint, secret)
}

impl Service {
    pub(super) fn target(
        &self,
        arn: &str,
        endpoint: Option<&str>,
        secret: Secret<'_>,
    ) -> Result<Aws, Violation> {
        let others = if self.prefix.is_empty() { "-_.:" } else { "-_.:/" };
        let place = self.place_in(arn).filter(|_| is_plain(arn, others));
        self.at(arn, place.ok_or_else(|| self.no_arn(""))?, endpoint, secret)
    }

    fn no_arn(&self, otherwise: &str) -> Violation {
        let Self { name, field, arn_field, prefix } = self;
        let example = format!("arn:aws:{name}:eu-west-1:123456789012:{prefix}NAME");
        wrong(
            &format!("{field}.{arn_field}"),
            format!("must be an ARN such as {example}{otherwise}"),
        )
    }

    /// The partition and the region in an ARN.
    fn place_in<'a>(&self, arn: &'a str) -> Option<(&'a str, &'a str)> {
        let parts: Vec<&str> = arn.splitn(6, ':').collect();
        let ["arn", partition, service, region, _account, resource] = parts.as_slice() else {
            return None;
        };
        let has_name = resource.strip_prefix(self.prefix).is_some_and(|name| !name.is_empty());
        (*service == self.name && has_name && is_plain(region, "-")).then_some((partition, region))
    }

    fn at(
        &self,
        resource: &str,
        (partition, region): (&str, &str),
        endpoint: Option<&str>,
        secret: Secret<'_>,
    ) -> Result<Aws, Violation> {
        let country = if partition == "aws-cn" { ".cn" } else { "" };
        let own = format!("https://{}.{region}.amazonaws.com{country}", self.name);
        let key = |_| {
            secret.header("AWS_ACCESS_KEY_ID")?;
            let (id, token) =
                (secret.need("AWS_ACCESS_KEY_ID")?, secret.header("AWS_SESSION_TOKEN")?);
            Ok(AwsKey { id, secret: secret.need("AWS_SECRET_ACCESS_KEY")?, token })
        };
        Ok(Aws {
            resource: resource.to_owned(),
            endpoint: address::url(endpoint.unwrap_or(&own))
                .map_err(|why| wrong(&format!("{}.endpoint", self.field), why))?,
            is_custom: endpoint.is_some(),
            region: region.to_owned(),
            key: Hidden(secret.0.map(key).transpose()?),
        })
    }
}
