//! What nodes ask each other about triggers, in JSON.

use std::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use stator_model::{DescriptionVersion, NodeId, PartitionId, Timestamp};
use stator_replica::trigger;

use super::lease::Lease;
use super::reports::{self, Report};
use super::{UNREADABLE, table_of};
use crate::{Environment, LeaderAnswer, Rpc, ask_leader, leader_of, replica};

/// How long another node may take to answer.
const PATIENCE: Duration = Duration::from_secs(1);

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum Question {
    Acquire(Lease),
    Release(Lease),
    /// Whether a trigger has noted this position in a partition.
    HasReached {
        partition: u64,
        since: u64,
        position: u64,
    },
    /// How all triggers are in the partitions that the node leads.
    Status,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum Answer {
    Yes,
    No,
    NotLeader(Option<u64>),
    Status(Vec<Report>),
}

/// Whether a partition has delivered its changes up to a moment, for good.
pub(super) async fn has_reached(
    env: &impl Environment,
    (partition, at): (PartitionId, Timestamp),
    since: DescriptionVersion,
) -> bool {
    let question = Question::HasReached {
        partition: partition.get(),
        since: since.get(),
        position: at.bits(),
    };
    ask_leader_of(env, partition, question).await == Some(Answer::Yes)
}

pub(super) async fn ask_leader_of(
    env: &impl Environment,
    group: PartitionId,
    question: Question,
) -> Option<Answer> {
    let question = &question;
    let ask = |node| async move {
        match ask(env, node, question).await {
            Some(Answer::NotLeader(leader)) => LeaderAnswer::NotLeader(leader.map(NodeId::new)),
            Some(answer) => LeaderAnswer::Done(answer),
            None => LeaderAnswer::NotLeader(None),
        }
    };
    ask_leader(env, group, env.now() + PATIENCE, ask).await
}

pub(super) async fn ask(
    env: &impl Environment,
    node: NodeId,
    question: &Question,
) -> Option<Answer> {
    if node == env.id() {
        return Some(answer_here(env, question).await);
    }
    let question = serde_json::to_vec(question).ok()?.into();
    serde_json::from_slice(&env.ask(node, Rpc::Triggers, question, PATIENCE).await.ok()?).ok()
}

/// Answers another node.
pub async fn answer(env: &impl Environment, question: &[u8]) -> Bytes {
    let Ok(question) = serde_json::from_slice(question) else { return Bytes::new() };
    serde_json::to_vec(&answer_here(env, &question).await).unwrap_or_default().into()
}

async fn answer_here(env: &impl Environment, question: &Question) -> Answer {
    let (group, answer) = match question {
        Question::Status => return Answer::Status(reports::of_node(env)),
        Question::Acquire(lease) => (PartitionId::CATALOG, lease.grant(env).await),
        Question::Release(lease) => {
            lease.take_back(env);
            (
                PartitionId::CATALOG,
                (leader_of(env, PartitionId::CATALOG) == Some(env.id())).then_some(true),
            )
        }
        Question::HasReached { partition, since, position } => {
            let partition = PartitionId::new(*partition);
            (
                partition,
                noted(env, partition, DescriptionVersion::new(*since))
                    .map(|it| it.bits() >= *position),
            )
        }
    };
    match answer {
        Some(true) => Answer::Yes,
        Some(false) => Answer::No,
        None => {
            Answer::NotLeader(leader_of(env, group).filter(|it| *it != env.id()).map(NodeId::get))
        }
    }
}

/// The position that is stored in a partition, if that is led here.
fn noted(
    env: &impl Environment,
    partition: PartitionId,
    since: DescriptionVersion,
) -> Option<Timestamp> {
    let handle = replica(env, partition).filter(|it| it.is_serving())?;
    let subscription = table_of(env, partition)?.triggers.subscription(since)?;
    Some(
        env.readable(
            partition,
            UNREADABLE,
            trigger::progress(env.engine(), &handle, subscription),
        )??
        .position,
    )
}
