//! What is wrong with the clocks of a cluster.

use serde::{Deserialize, Serialize};
use stator_model::NodeId;

use super::Id;

/// See the module.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Clocks {
    /// By how much most clocks have jumped, while that step is held. Negative for a step back.
    pub step_millis: Option<i64>,
    /// Until when timestamps are ahead, because a wrong time was accepted.
    pub timestamps_ahead_until: Option<u64>,
    /// The clocks that are far from most others.
    pub wrong: Vec<WrongClock>,
}

/// The clock of one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct WrongClock {
    /// The node.
    pub node: Id<NodeId>,
    /// Negative if it is behind.
    pub ahead_millis: i64,
}

impl Clocks {
    pub(super) fn are_right(&self) -> bool {
        *self == Self::default()
    }
}
