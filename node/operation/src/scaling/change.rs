//! The operations that change a target, its policy or its tags.

use stator_catalog::{
    Command, IndexRefusal, Refusal, ScalingCommand, ScalingRefusal, TargetUpdate,
};
use stator_model::scaling::{CAPACITY, ScalingPolicy, Suspended, UTILIZATION};
use stator_model::{TagUpdate, Tags};
use stator_protocol::ApiError;
use stator_protocol::shape::Entries;

use super::members::{Members, Tracking, required};
use super::target_id::TargetId;
use super::{NAMESPACE, ScalingOperation, TARGET_TRACKING};
use crate::constraint::{Violations, none_refused};
use crate::{Reply, ServiceInfo, TableReference, refusal, tags};

/// The longest name of a policy.
const NAME_CHARS: usize = 256;
/// The longest cooldown, in seconds: what a manifest can say.
const COOLDOWN: i64 = 999_999;
const TRACKING: &str = "targetTrackingScalingPolicyConfiguration";

/// A request that changes a target, checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TargetChange {
    table: TableReference,
    id: TargetId,
    /// The ARN, if the request names the target by one.
    arn: Option<String>,
    update: TargetUpdate,
}

impl TargetChange {
    pub(super) fn register(members: Members) -> Result<Self, ApiError> {
        let id = TargetId::named(&members)?;
        let mut violations = Violations::new();
        let mut bound = |path: &str, units: Option<i64>| {
            violations.at_least(path, units?, *CAPACITY.start());
            violations.at_most(path, units?, *CAPACITY.end());
            units.map(i64::unsigned_abs)
        };
        let (min, max) = (bound("minCapacity", members.min), bound("maxCapacity", members.max));
        violations.finish()?;
        let state = members.suspended.unwrap_or_default();
        let suspended = Suspended {
            scale_in: state.scale_in,
            scale_out: state.scale_out,
            scheduled: state.scheduled,
        };
        let tags = members.tags.map(checked_tags).transpose()?.unwrap_or_default();
        Self::new(id, None, TargetUpdate::Register { min, max, suspended, tags })
    }

    pub(super) fn deregister(members: &Members) -> Result<Self, ApiError> {
        Self::new(TargetId::named(members)?, None, TargetUpdate::Deregister)
    }

    pub(super) fn put_policy(members: Members) -> Result<Self, ApiError> {
        let id = TargetId::named(&members)?;
        let name = policy_name(members.policy)?;
        let is_customized = members.tracking.as_ref().is_some_and(|it| it.customized.is_some());
        let refused = [
            ("StepScalingPolicyConfiguration", members.steps.is_some()),
            ("PredictiveScalingPolicyConfiguration", members.prediction.is_some()),
            ("CustomizedMetricSpecification", is_customized),
        ];
        let refused: Vec<&str> = refused.iter().filter(|it| it.1).map(|it| it.0).collect();
        none_refused("PutScalingPolicy", &refused)?;
        if members.policy_type.is_some_and(|kind| kind != TARGET_TRACKING) {
            return Err(ApiError::validation(format!(
                "PolicyType must be {TARGET_TRACKING} for DynamoDB"
            )));
        }
        let policy = policy(name, required(TRACKING, members.tracking)?, Some(&id))?;
        Self::new(id, None, TargetUpdate::PutPolicy(policy))
    }

    pub(super) fn delete_policy(members: Members) -> Result<Self, ApiError> {
        let id = TargetId::named(&members)?;
        Self::new(id, None, TargetUpdate::DeletePolicy(policy_name(members.policy)?))
    }

    pub(super) fn tag(members: Members) -> Result<Self, ApiError> {
        let tags = checked_tags(required("tags", members.tags)?)?;
        Self::of_tags(members.arn, TagUpdate::Add(tags))
    }

    pub(super) fn untag(members: Members) -> Result<Self, ApiError> {
        let keys = required("tagKeys", members.tag_keys)?;
        tags::check_keys(&keys)?;
        Self::of_tags(members.arn, TagUpdate::Remove(keys))
    }

    fn of_tags(arn: Option<String>, update: TagUpdate) -> Result<Self, ApiError> {
        let arn = required("resourceARN", arn)?;
        Self::new(TargetId::with_arn(&arn)?, Some(arn), TargetUpdate::Tag(update))
    }

    fn new(id: TargetId, arn: Option<String>, update: TargetUpdate) -> Result<Self, ApiError> {
        Ok(Self { table: id.reference()?, id, arn, update })
    }

    pub(crate) const fn operation(&self) -> ScalingOperation {
        match &self.update {
            TargetUpdate::Register { .. } => ScalingOperation::RegisterScalableTarget,
            TargetUpdate::Deregister => ScalingOperation::DeregisterScalableTarget,
            TargetUpdate::PutPolicy(_) => ScalingOperation::PutScalingPolicy,
            TargetUpdate::DeletePolicy(_) => ScalingOperation::DeleteScalingPolicy,
            TargetUpdate::Tag(TagUpdate::Remove(_)) => ScalingOperation::UntagResource,
            TargetUpdate::Tag(_) => ScalingOperation::TagResource,
        }
    }

    pub(crate) const fn table(&self) -> &TableReference {
        &self.table
    }

    /// Makes this a command of the catalog, unless its ARN is of another region or account.
    pub(crate) fn validate(&self, service: &ServiceInfo) -> Result<Command, ApiError> {
        if let Some(arn) = self.arn.as_ref().filter(|arn| **arn != self.id.arn(service)) {
            return Err(ApiError::resource_not_found(arn));
        }
        let command = ScalingCommand::Target(self.id.dimension.clone(), self.update.clone());
        Ok(Command::Scaling { table: self.id.table.clone(), command })
    }

    /// What the client gets when the catalog refuses.
    #[expect(clippy::wildcard_enum_match_arm, reason = "all others are worded as for UpdateTable")]
    pub(crate) fn refused(&self, refusal: &Refusal) -> ApiError {
        match refusal {
            Refusal::Scaling(refusal) => self.of_scaling(*refusal),
            Refusal::TableNotFound { .. }
            | Refusal::TableInUse { .. }
            | Refusal::Index(IndexRefusal::NotFound { .. }) => self.not_found(),
            Refusal::NotProvisioned { .. } => ApiError::validation(
                "Validation failed for scalable target. Reason: PAY_PER_REQUEST table mode is not scalable.",
            ),
            other => refusal::error(other),
        }
    }

    fn of_scaling(&self, refusal: ScalingRefusal) -> ApiError {
        ApiError::validation(match refusal {
            ScalingRefusal::NoTarget | ScalingRefusal::NoPolicy => return self.not_found(),
            ScalingRefusal::Stale => return ApiError::internal(),
            ScalingRefusal::NoBounds => {
                "MinCapacity and MaxCapacity are required for a new scalable target"
            }
            ScalingRefusal::Bounds => "Maximum capacity cannot be less than minimum capacity",
            ScalingRefusal::TagsOfOld => {
                "The scalable target that you tried to tag already exists: use TagResource"
            }
            ScalingRefusal::OtherPolicy => {
                "Only one TargetTrackingScaling policy for a given metric specification is allowed."
            }
        })
    }

    /// The error if the table, the target or the policy does not exist.
    fn not_found(&self) -> ApiError {
        let (resource, dimension) = (self.id.resource(), self.id.dimension_name());
        let place = format!(
            "service namespace: {NAMESPACE}, resource ID: {resource}, scalable dimension: {dimension}"
        );
        match &self.update {
            TargetUpdate::Register { .. } => {
                let of = if self.id.dimension.index.is_some() { "index" } else { "table" };
                ApiError::validation(format!("DynamoDB {of} does not exist: {resource}"))
            }
            TargetUpdate::Deregister | TargetUpdate::PutPolicy(_) => {
                ApiError::object_not_found(format!("No scalable target registered for {place}"))
            }
            TargetUpdate::DeletePolicy(name) => ApiError::object_not_found(format!(
                "No scaling policy found for {place}, policy name: {name}"
            )),
            TargetUpdate::Tag(_) => {
                ApiError::resource_not_found(self.arn.as_deref().unwrap_or_default())
            }
        }
    }

    pub(crate) fn reply(&self, service: &ServiceInfo) -> Reply {
        Reply::object(|body| match &self.update {
            TargetUpdate::Register { .. } => {
                body.member("ScalableTargetARN").text(&self.id.arn(service))
            }
            TargetUpdate::PutPolicy(policy) => {
                body.member("PolicyARN").text(&self.id.policy_arn(&policy.name, service));
                body.member("Alarms").array(|_| {});
            }
            TargetUpdate::Deregister | TargetUpdate::DeletePolicy(_) | TargetUpdate::Tag(_) => {}
        })
    }
}

fn checked_tags(Entries(given): Entries<String>) -> Result<Tags, ApiError> {
    tags::checked(given.into_iter().map(Into::into).collect())
}

pub(super) fn policy_name(name: Option<String>) -> Result<String, ApiError> {
    let (name, mut violations) = (required("policyName", name)?, Violations::new());
    violations.length("policyName", &name, 1, NAME_CHARS);
    violations.finish().map(|()| name)
}

/// The metric is checked if there is an `id`.
pub(super) fn policy(
    name: String,
    tracking: Tracking,
    id: Option<&TargetId>,
) -> Result<ScalingPolicy, ApiError> {
    let percent = required(&format!("{TRACKING}.targetValue"), tracking.percent)?;
    let mut violations = Violations::new();
    let mut cooldown = |member: &str, seconds: Option<i64>| {
        let (path, seconds) = (format!("{TRACKING}.{member}"), seconds.unwrap_or(0));
        violations.at_least(&path, seconds, 0);
        violations.at_most(&path, seconds, COOLDOWN);
        u32::try_from(seconds).unwrap_or(0)
    };
    let scale_in_cooldown = cooldown("scaleInCooldown", tracking.scale_in_cooldown);
    let scale_out_cooldown = cooldown("scaleOutCooldown", tracking.scale_out_cooldown);
    violations.finish()?;
    if let Some(id) = id
        && tracking.metric.and_then(|metric| metric.kind) != Some(id.metric())
    {
        let (metric, dimension) = (id.metric(), id.dimension_name());
        return Err(ApiError::validation(format!(
            "PredefinedMetricType must be {metric} for {dimension}"
        )));
    }
    let (least, most) = UTILIZATION.into_inner();
    if !(f64::from(least)..=f64::from(most)).contains(&percent) {
        return Err(ApiError::validation(format!(
            "TargetValue must be between {least} and {most}, not {percent}"
        )));
    }
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "it is in range")]
    let utilization = (percent * 100.0).round() as u16;
    let disable_scale_in = tracking.disable_scale_in.unwrap_or(false);
    Ok(ScalingPolicy { name, utilization, scale_in_cooldown, scale_out_cooldown, disable_scale_in })
}
