//! The operations of Application Auto Scaling that concern tables. They set what `autoScaling` of a manifest sets.
//!
//! A target is a part of its table: it has the table's time of creation, and it goes with the units that it scales. Step scaling, metrics
//! other than utilization, and new scheduled actions are refused by their names.

use stator_protocol::ApiError;

use self::members::Members;
use crate::{Alteration, Look, Request};

mod change;
mod describe;
mod members;
pub mod replicas;
mod target_id;

pub use change::TargetChange;
pub use describe::Describe;

/// The only `ServiceNamespace`.
const NAMESPACE: &str = "dynamodb";
/// The only `PolicyType`.
const TARGET_TRACKING: &str = "TargetTrackingScaling";

/// An operation of Application Auto Scaling.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ScalingOperation {
    /// RegisterScalableTarget.
    RegisterScalableTarget,
    /// DeregisterScalableTarget.
    DeregisterScalableTarget,
    /// DescribeScalableTargets.
    DescribeScalableTargets,
    /// PutScalingPolicy.
    PutScalingPolicy,
    /// DeleteScalingPolicy.
    DeleteScalingPolicy,
    /// DescribeScalingPolicies.
    DescribeScalingPolicies,
    /// DescribeScheduledActions.
    DescribeScheduledActions,
    /// TagResource.
    TagResource,
    /// UntagResource.
    UntagResource,
    /// ListTagsForResource.
    ListTagsForResource,
}

impl ScalingOperation {
    pub(crate) const fn changes_tables(self) -> bool {
        !matches!(
            self,
            Self::DescribeScalableTargets
                | Self::DescribeScalingPolicies
                | Self::DescribeScheduledActions
                | Self::ListTagsForResource
        )
    }
}

/// Reads and checks a body.
pub(crate) fn parse(operation: ScalingOperation, body: &[u8]) -> Result<Request, ApiError> {
    let members: Members = stator_protocol::parse(body)?;
    let change = |change: TargetChange| Request::Alter(Alteration::Scaling(change.into()));
    let look = |describe| Request::Look(Look::Scaling(describe));
    match operation {
        ScalingOperation::RegisterScalableTarget => TargetChange::register(members).map(change),
        ScalingOperation::DeregisterScalableTarget => {
            TargetChange::deregister(&members).map(change)
        }
        ScalingOperation::PutScalingPolicy => TargetChange::put_policy(members).map(change),
        ScalingOperation::DeleteScalingPolicy => TargetChange::delete_policy(members).map(change),
        ScalingOperation::TagResource => TargetChange::tag(members).map(change),
        ScalingOperation::UntagResource => TargetChange::untag(members).map(change),
        ScalingOperation::DescribeScalableTargets => Describe::targets(members).map(look),
        ScalingOperation::DescribeScalingPolicies => Describe::policies(members).map(look),
        ScalingOperation::DescribeScheduledActions => Describe::schedules(members).map(look),
        ScalingOperation::ListTagsForResource => Describe::tags(members).map(look),
    }
}
