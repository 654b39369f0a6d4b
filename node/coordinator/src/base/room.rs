//! What becomes of new data that reaches a leader whose disk is nearly full, or those of its quorum.
//!
//! That leader hands over to a node with room, but only within a second or so, and SDKs may use up their retries sooner. So the
//! request waits, and then goes to the next leader as it would from any follower.

use std::time::Duration;

use stator_model::{NodeId, PartitionId};
use stator_protocol::ApiError;

use crate::base::leader::members;
use crate::{Environment, leader_of};

/// How long a handover may take: a new leader keeps its group for two seconds, and looks for a successor once a second.
const HANDOVER: Duration = Duration::from_secs(4);
/// Room on the disk changes without a new view.
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// Returns once this node has room for new data, or does not lead the group.
///
/// # Errors
/// That the disk is nearly full: at once if no other member can lead, or else if none does in time.
pub(crate) async fn room_or_handover(
    env: &impl Environment,
    group: PartitionId,
    remaining: Duration,
) -> Result<(), ApiError> {
    // The answer must be back in time, or the client is left in doubt.
    let end = env.now() + HANDOVER.min(remaining / 2);
    while leader_of(env, group) == Some(env.id())
        && let Err(full) = env.has_room()
    {
        if env.now() >= end || !has_successor(env, group) {
            return Err(full);
        }
        env.changed(LOOK_EVERY).await;
    }
    Ok(())
}

/// Whether the leader here can commit new data without a follower whose disk is nearly full. That one would have to fill its reserve.
pub(crate) fn quorum_has_room(env: &impl Environment, group: PartitionId) -> bool {
    env.view(|view| {
        if view.full.is_empty() {
            return true;
        }
        let members = members(&view.catalog, group);
        let is_full = |node: &NodeId| view.full.contains(node);
        let has_room = |node: &&NodeId| **node == env.id() || (env.is_up(**node) && !is_full(node));
        !members.iter().any(is_full) || members.iter().filter(has_room).count() > members.len() / 2
    })
}

fn has_successor(env: &impl Environment, group: PartitionId) -> bool {
    env.view(|view| {
        let is_fit = |it: NodeId| it != env.id() && env.is_up(it) && !view.full.contains(&it);
        members(&view.catalog, group).into_iter().any(is_fit)
    })
}
