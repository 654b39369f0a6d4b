//! What other nodes are asked for. Nothing is sent again here: whether that may be is for the route to say.

use std::pin::pin;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::{Either, select};
use stator_model::{LogIndex, NodeId, PartitionId, planted};
use stator_operation::ItemCommand;
use stator_operation::feed::{Feed, Taken};
use stator_operation::read::Part;
use stator_operation::wire::{
    ControlAnswer, ControlRequest, ReadAnswer, WriteAnswer, read_request, write_request,
};
use stator_route::Attempt;

use crate::base::local::replica;
use crate::{Environment, Lost, Observation, Rpc};

/// How often to look whether a node that does not answer still leads.
const LOOK_AFTER: Duration = Duration::from_millis(400);

/// Has another node carry a command out.
pub(crate) async fn write(
    env: &impl Environment,
    node: NodeId,
    command: Box<ItemCommand>,
    remaining: Duration,
) -> Attempt {
    let partition = env.view(|view| {
        view.catalog.locate(command.table(), command.location()).map(|found| found.id)
    });
    let request = write_request(&command, remaining);
    let attempt =
        match ask_while_it_leads(env, node, partition, (Rpc::Write, request), remaining).await {
            Ok(answer) => match WriteAnswer::decode(answer, &command) {
                Ok(answer) => Attempt::answered(answer, command),
                Err(error) => {
                    misunderstood(env, node, "an answer to a write", &error);
                    Attempt::Unknown
                }
            },
            Err(Lost::NotTaken) => Attempt::Unreachable(command),
            Err(Lost::Unanswered) if planted!(SentAgain) => Attempt::WaitAndRetry(command),
            Err(Lost::Unanswered) => {
                let why = "the leader did not answer";
                env.note(Observation::WriteInDoubt { partition, leader: node, why });
                Attempt::Unknown
            }
        };
    match &attempt {
        Attempt::Done(_) => learn(env, partition, Some(node)),
        Attempt::NotLeader(_, leader) => learn(env, partition, *leader),
        Attempt::Unreachable(_) | Attempt::Unknown => learn(env, partition, None),
        Attempt::ReadAgain(_)
        | Attempt::WaitAndRetry(_)
        | Attempt::Throttled(_)
        | Attempt::TableChanged(_) => {}
    }
    attempt
}

/// Has another node look a part of a read up; `None` if it does not answer.
pub(crate) async fn read(
    env: &impl Environment,
    node: NodeId,
    part: &Part,
    remaining: Duration,
) -> Option<ReadAnswer> {
    let partition = env.view(|view| part.partition(&view.catalog).map(|found| found.id));
    let request = read_request(part, remaining);
    let answer =
        ask_while_it_leads(env, node, partition, (Rpc::Read, request), remaining).await.ok();
    let answer = answer.and_then(|answer| match ReadAnswer::decode(answer, part) {
        Ok(answer) => Some(answer),
        Err(error) => {
            misunderstood(env, node, "an answer to a read", &error);
            None
        }
    });
    match &answer {
        Some(ReadAnswer::Found(_)) if part.consistent => learn(env, partition, Some(node)),
        Some(ReadAnswer::NotServing(leader)) => learn(env, partition, *leader),
        None => learn(env, partition, None),
        // A node that answers what need not see every write may be a follower.
        Some(ReadAnswer::Found(_) | ReadAnswer::Failed(_)) => {}
    }
    answer
}

/// Has the node that leads the catalog change tables.
pub(crate) async fn control(
    env: &impl Environment,
    node: NodeId,
    request: &ControlRequest,
) -> Result<ControlAnswer, Lost> {
    let remaining = request.remaining;
    let answer = env.ask(node, Rpc::Control, request.encode(), remaining).await?;
    ControlAnswer::decode(answer).map_err(|error| {
        misunderstood(env, node, "an answer about tables", &error);
        Lost::Unanswered
    })
}

/// Up to where the catalog is committed, if this node leads it and says so in time.
pub(crate) async fn committed(
    env: &impl Environment,
    node: NodeId,
    remaining: Duration,
) -> Option<LogIndex> {
    let answer = env.ask(node, Rpc::Catalog, Bytes::new(), remaining).await.ok()?;
    // The answer of a node that does not lead it is empty.
    let index = <[u8; 8]>::try_from(&answer[..]).ok()?;
    Some(LogIndex::new(u64::from_le_bytes(index)))
}

/// Has the node that leads a partition of an index take what that is fed.
pub(crate) async fn feed(
    env: &impl Environment,
    node: NodeId,
    feed: &Feed,
    remaining: Duration,
) -> Taken {
    let answer = env.ask(node, Rpc::Feed, feed.encode(), remaining).await;
    answer.ok().and_then(|answer| Taken::decode(&answer)).unwrap_or(Taken::No(None))
}

/// Asks a node for what the leader of a partition does, unless another one leads it by now.
async fn ask_while_it_leads(
    env: &impl Environment,
    node: NodeId,
    partition: Option<PartitionId>,
    (question, request): (Rpc, Bytes),
    remaining: Duration,
) -> Result<Bytes, Lost> {
    let answer = pin!(env.ask(node, question, request, remaining));
    match select(answer, pin!(succeeded(env, node, partition))).await {
        Either::Left((answer, _)) => answer,
        Either::Right(((), _)) => Err(Lost::Unanswered),
    }
}

/// Completes once another node than this leads the partition, and this one has had time to answer what it
/// was asked before: it hangs, or its machine is down, which a connection shows much later.
async fn succeeded(env: &impl Environment, node: NodeId, partition: Option<PartitionId>) {
    let mut looks = 0;
    while looks < 2 {
        env.sleep(LOOK_AFTER).await;
        // One that is not here is not known to have another leader.
        let leader = partition.and_then(|id| replica(env, id)?.leader());
        looks = if leader.is_some_and(|leader| leader != node) { looks + 1 } else { 0 };
    }
}

/// An answer shows the leader of a partition; `None`: none that is known.
pub(crate) fn learn(
    env: &impl Environment,
    partition: Option<PartitionId>,
    leader: Option<NodeId>,
) {
    if let Some(partition) = partition.filter(|id| replica(env, *id).is_none()) {
        env.shared().learn(partition, leader);
    }
}

/// What another node sent makes no sense.
pub(crate) fn misunderstood(
    env: &impl Environment,
    from: NodeId,
    what: &'static str,
    error: &impl ToString,
) {
    env.note(Observation::Misunderstood { from, what, error: error.to_string() });
}
