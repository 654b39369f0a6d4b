//! How requests and replies name a target: by resource and dimension, or by its ARN.

use stator_model::Access;
use stator_model::scaling::Dimension;
use stator_protocol::ApiError;

use super::NAMESPACE;
use super::members::{Members, required};
use crate::{ServiceInfo, TableReference};

const BEFORE_PATH: &str = ":scalable-target/";

/// A target, which may not exist. The order is that of pages.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct TargetId {
    pub(super) table: String,
    pub(super) dimension: Dimension,
}

impl TargetId {
    /// The one that `ServiceNamespace`, `ResourceId` and `ScalableDimension` name.
    pub(super) fn named(members: &Members) -> Result<Self, ApiError> {
        check_namespace(members)?;
        let resource = required("resourceId", members.resource.as_deref())?;
        let dimension = required("scalableDimension", members.dimension.as_deref())?;
        let both = [Access::Read, Access::Write].map(|access| Self::of(resource, access));
        both.into_iter()
            .flatten()
            .find(|id| id.dimension_name() == dimension)
            .ok_or_else(unsupported)
    }

    /// The one with this [path](Self::path).
    pub(super) fn at(path: &str) -> Option<Self> {
        let (resource, kind) = path.rsplit_once('/')?;
        Self::of(resource, [Access::Read, Access::Write].into_iter().find(|it| it.name() == kind)?)
    }

    /// The one with this ARN, in whatever region and account.
    pub(super) fn with_arn(arn: &str) -> Result<Self, ApiError> {
        let id = arn.split_once(BEFORE_PATH).and_then(|(_, path)| Self::at(path));
        id.ok_or_else(|| ApiError::resource_not_found(arn))
    }

    fn of(resource: &str, access: Access) -> Option<Self> {
        let parts: Vec<&str> = resource.splitn(5, '/').collect();
        let (table, index) = match *parts {
            ["table", table] => (table, None),
            ["table", table, "index", index] => (table, Some(index.to_owned())),
            _ => return None,
        };
        Some(Self { table: table.to_owned(), dimension: Dimension { index, access } })
    }

    pub(super) fn reference(&self) -> Result<TableReference, ApiError> {
        TableReference::of_tables(Some(self.table.clone()))
    }

    /// `ResourceId`: `table/music`, or `table/music/index/by-artist`.
    pub(super) fn resource(&self) -> String {
        match &self.dimension.index {
            Some(index) => format!("table/{}/index/{index}", self.table),
            None => format!("table/{}", self.table),
        }
    }

    /// `ScalableDimension`.
    pub(super) fn dimension_name(&self) -> String {
        let of = if self.dimension.index.is_some() { "index" } else { "table" };
        format!("{NAMESPACE}:{of}:{}CapacityUnits", self.dimension.access.pick("Read", "Write"))
    }

    /// The `PredefinedMetricType` of its policy.
    pub(super) fn metric(&self) -> String {
        format!("DynamoDB{}CapacityUtilization", self.dimension.access.pick("Read", "Write"))
    }

    /// The end of its ARN, and the token of a page that begins with it: `table/music/read`.
    pub(super) fn path(&self) -> String {
        format!("{}/{}", self.resource(), self.dimension.access.name())
    }

    pub(super) fn arn(&self, service: &ServiceInfo) -> String {
        let ServiceInfo { region, account, .. } = service;
        format!("arn:aws:application-autoscaling:{region}:{account}{BEFORE_PATH}{}", self.path())
    }

    pub(super) fn policy_arn(&self, policy: &str, service: &ServiceInfo) -> String {
        let ServiceInfo { region, account, .. } = service;
        let (kind, resource) = (self.dimension.access.name(), self.resource());
        format!(
            "arn:aws:autoscaling:{region}:{account}:scalingPolicy:{kind}:resource/{NAMESPACE}/{resource}:policyName/{policy}"
        )
    }
}

pub(super) fn check_namespace(members: &Members) -> Result<(), ApiError> {
    let namespace = required("serviceNamespace", members.namespace.as_deref())?;
    if namespace == NAMESPACE { Ok(()) } else { Err(unsupported()) }
}

fn unsupported() -> ApiError {
    ApiError::validation("Unsupported service namespace, resource type or scalable dimension")
}
