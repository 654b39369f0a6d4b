//! The members of requests, unchecked. The operations share most of them.

use serde::de::MapAccess;
use stator_protocol::shape::{AnyMap, Entries};
use stator_protocol::{ApiError, JsonKind, Scope, Shape, read_members};

use crate::constraint::Violations;

/// A member that must be there.
pub(super) fn required<T>(path: &str, value: Option<T>) -> Result<T, ApiError> {
    let mut violations = Violations::new();
    violations.required(path, value).ok_or_else(|| violations.into_error())
}

/// The body of any request.
#[derive(Default)]
pub(super) struct Members {
    pub(super) namespace: Option<String>,
    pub(super) resource: Option<String>,
    pub(super) resources: Option<Vec<String>>,
    pub(super) dimension: Option<String>,
    pub(super) min: Option<i64>,
    pub(super) max: Option<i64>,
    pub(super) suspended: Option<SuspendedState>,
    pub(super) policy: Option<String>,
    pub(super) policies: Option<Vec<String>>,
    pub(super) policy_type: Option<String>,
    pub(super) tracking: Option<Tracking>,
    pub(super) steps: Option<AnyMap>,
    pub(super) prediction: Option<AnyMap>,
    pub(super) arn: Option<String>,
    pub(super) tags: Option<Entries<String>>,
    pub(super) tag_keys: Option<Vec<String>>,
    pub(super) most: Option<i64>,
    pub(super) token: Option<String>,
}

impl Shape for Members {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("Request")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "ServiceNamespace" => member.set(&mut it.namespace),
            "ResourceId" => member.set(&mut it.resource),
            "ResourceIds" => member.set(&mut it.resources),
            "ScalableDimension" => member.set(&mut it.dimension),
            "MinCapacity" => member.set(&mut it.min),
            "MaxCapacity" => member.set(&mut it.max),
            "SuspendedState" => member.set(&mut it.suspended),
            "PolicyName" => member.set(&mut it.policy),
            "PolicyNames" => member.set(&mut it.policies),
            "PolicyType" => member.set(&mut it.policy_type),
            "TargetTrackingScalingPolicyConfiguration" => member.set(&mut it.tracking),
            "StepScalingPolicyConfiguration" => member.set(&mut it.steps),
            "PredictiveScalingPolicyConfiguration" => member.set(&mut it.prediction),
            "ResourceARN" => member.set(&mut it.arn),
            "Tags" => member.set(&mut it.tags),
            "TagKeys" => member.set(&mut it.tag_keys),
            "MaxResults" => member.set(&mut it.most),
            "NextToken" => member.set(&mut it.token),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}

/// `SuspendedState`.
#[derive(Default)]
pub(super) struct SuspendedState {
    pub(super) scale_in: Option<bool>,
    pub(super) scale_out: Option<bool>,
    pub(super) scheduled: Option<bool>,
}

impl Shape for SuspendedState {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("SuspendedState")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "DynamicScalingInSuspended" => member.set(&mut it.scale_in),
            "DynamicScalingOutSuspended" => member.set(&mut it.scale_out),
            "ScheduledScalingSuspended" => member.set(&mut it.scheduled),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}

/// `TargetTrackingScalingPolicyConfiguration`.
#[derive(Default)]
pub(super) struct Tracking {
    pub(super) percent: Option<f64>,
    pub(super) metric: Option<Metric>,
    pub(super) customized: Option<AnyMap>,
    pub(super) scale_in_cooldown: Option<i64>,
    pub(super) scale_out_cooldown: Option<i64>,
    pub(super) disable_scale_in: Option<bool>,
}

impl Shape for Tracking {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("TargetTrackingScalingPolicyConfiguration")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "TargetValue" => member.set(&mut it.percent),
            "PredefinedMetricSpecification" => member.set(&mut it.metric),
            "CustomizedMetricSpecification" => member.set(&mut it.customized),
            "ScaleInCooldown" => member.set(&mut it.scale_in_cooldown),
            "ScaleOutCooldown" => member.set(&mut it.scale_out_cooldown),
            "DisableScaleIn" => member.set(&mut it.disable_scale_in),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}

/// `PredefinedMetricSpecification`.
#[derive(Default)]
pub(super) struct Metric {
    pub(super) kind: Option<String>,
}

impl Shape for Metric {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("PredefinedMetricSpecification")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "PredefinedMetricType" => member.set(&mut it.kind),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}
