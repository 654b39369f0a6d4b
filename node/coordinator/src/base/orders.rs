//! Takes an order to the leader of a group, and waits until the catalog of this node has its result.

mod answer;
mod node;

use std::time::Duration;

use bytes::Bytes;
use stator_admin::api::{Failure, Reason};
use stator_catalog::{Catalog, Command, Refusal};
use stator_model::{LogIndex, NodeId, PartitionId};

pub use self::answer::Answer;
pub(crate) use self::node::is_planned;
pub use self::node::{NodeOrder, Report};
use crate::base::catalog::{NotMade, has_catalog_up_to, propose};
use crate::base::remote::misunderstood;
use crate::{Environment, LeaderAnswer, Lost, Rpc, ask_leader, within};

/// Sends an encoded order to the leader of a group. If that is this node, `locally` carries it out.
pub(crate) async fn send<F: Future<Output = Answer>>(
    env: &impl Environment,
    (group, order): (PartitionId, Bytes),
    deadline: Duration,
    locally: impl Fn() -> F,
) -> Result<(), Failure> {
    let (order, locally) = (&order, &locally);
    let ask = |node| async move {
        let answer = match node == env.id() {
            true => locally().await,
            false => ask_other(env, node, order.clone(), deadline).await,
        };
        match answer {
            Answer::NotLeader(leader) => LeaderAnswer::NotLeader(leader.map(NodeId::new)),
            answer @ (Answer::Decided(_) | Answer::Refused(_) | Answer::Unknown) => {
                LeaderAnswer::Done(answer)
            }
        }
    };
    match ask_leader(env, group, deadline, ask).await {
        Some(Answer::Decided(index)) => {
            // If that takes too long it is true all the same.
            has_catalog_up_to(env, LogIndex::new(index), deadline).await;
            Ok(())
        }
        Some(Answer::Refused(failure)) => Err(failure),
        Some(Answer::Unknown) => Err(unknown()),
        Some(Answer::NotLeader(_)) | None => Err(unavailable(group)),
    }
}

async fn ask_other(
    env: &impl Environment,
    node: NodeId,
    order: Bytes,
    deadline: Duration,
) -> Answer {
    let remaining = deadline.saturating_sub(env.now());
    match env.ask(node, Rpc::Operate, order, remaining).await {
        Ok(answer) => Answer::decode(&answer).unwrap_or_else(|error| {
            misunderstood(env, node, "an answer to an operator", &error);
            Answer::Unknown
        }),
        Err(Lost::NotTaken) => Answer::NotLeader(None),
        Err(Lost::Unanswered) => Answer::Unknown,
    }
}

/// Has the catalog decide, if it is led here. A refusal counts unless the order is done by then.
pub(crate) async fn decide(
    env: &impl Environment,
    command: Command,
    (is_done, refused): (impl FnOnce(&Catalog) -> bool, impl FnOnce(&Refusal) -> Failure),
    deadline: Duration,
) -> Answer {
    let left = deadline.saturating_sub(env.now());
    match within(env, left, propose(env, command)).await {
        Some(Ok(Ok(_outcome))) => decided(env),
        Some(Ok(Err(refusal))) => match env.view(|view| is_done(&view.catalog)) {
            true => decided(env),
            false => Answer::Refused(refused(&refusal)),
        },
        Some(Err(NotMade::NotLeader(leader))) => not_leader(env, leader),
        Some(Err(NotMade::Unknown | NotMade::Refused(_))) | None => Answer::Unknown,
    }
}

/// Whatever was decided is in the view by now.
pub(crate) fn decided(env: &impl Environment) -> Answer {
    Answer::Decided(env.view(|view| view.index.get()))
}

pub(crate) fn not_leader(env: &impl Environment, leader: Option<NodeId>) -> Answer {
    Answer::NotLeader(leader.filter(|leader| *leader != env.id()).map(NodeId::get))
}

pub(crate) fn unavailable(group: PartitionId) -> Failure {
    let what = match group {
        PartitionId::CATALOG => "the catalog".to_owned(),
        partition => partition.to_string(),
    };
    let message = format!(
        "no node that leads {what} is reached: nothing can be decided until most of its nodes are up"
    );
    Failure::new(Reason::Unavailable, message)
}

pub(crate) fn unknown() -> Failure {
    let message =
        "it is not known whether it was done: look how things are, and ask again if it was not";
    Failure::new(Reason::Unknown, message)
}
