//! Commands about auto-scaling: clients set the targets of a table, and the operator changes its units.

use stator_model::scaling::{Dimension, ScalableTarget, ScalingPolicy, Suspended};
use stator_model::{TagUpdate, Tags};

/// A command about the auto-scaling of one table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ScalingCommand {
    /// A client changes a target.
    Target(Dimension, TargetUpdate),
    /// A client sets targets of a global table.
    Replicas(Vec<ReplicaTarget>),
    /// The operator changes units that have a target, whatever owns the table.
    Units {
        /// The global index whose units they are.
        index: Option<String>,
        /// The units to read and to write that it was decided from.
        from: (u64, u64),
        /// The new ones.
        to: (u64, u64),
    },
}

/// A target of a global table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplicaTarget {
    /// The region whose reads it scales; `None` for the writes of all.
    pub region: Option<String>,
    /// The global index whose units they are.
    pub index: Option<String>,
    /// `None` removes it.
    pub target: Option<ScalableTarget>,
}

/// What becomes of a target.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TargetUpdate {
    /// It is created or changed. What is `None` stays as it is.
    Register {
        /// The fewest units.
        min: Option<u64>,
        /// The most units.
        max: Option<u64>,
        /// In which directions units must not change.
        suspended: Suspended<Option<bool>>,
        /// The tags of a new target.
        tags: Tags,
    },
    /// It is deleted with its policy. The units stay.
    Deregister,
    /// It gets this policy, in place of the one with the same name.
    PutPolicy(ScalingPolicy),
    /// The policy of this name is deleted.
    DeletePolicy(String),
    /// Its tags change.
    Tag(TagUpdate),
}

/// Why a [`ScalingCommand`] is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ScalingRefusal {
    /// There is no target for these units.
    #[error("these units are not scaled")]
    NoTarget,
    /// A new target lacks a bound.
    #[error("a new target has a minimum and a maximum")]
    NoBounds,
    /// The minimum would be above the maximum.
    #[error("the minimum is above the maximum")]
    Bounds,
    /// Tags are given for a target that exists.
    #[error("the target exists, and its tags are not set like this")]
    TagsOfOld,
    /// The target has no policy of this name.
    #[error("there is no such policy")]
    NoPolicy,
    /// The target has a policy of another name.
    #[error("there is another policy")]
    OtherPolicy,
    /// The units are not those that the command was decided from, or the target does not allow the new ones.
    #[error("the units or their target have changed")]
    Stale,
}
