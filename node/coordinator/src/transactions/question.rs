//! What only the leader of a group can do for transactions, and how it is asked: `version 1 byte │ protobuf`, both ways.

use std::time::Duration;

use bytes::Bytes;
use prost::Message;
use stator_catalog::Command;
use stator_model::{HashSecret, Location, NodeId, PartitionId, TableId};

use super::settle;
use crate::tables::propose;
use crate::{DEADLINE, Environment, LeaderAnswer, Question, ask_leader, replica};

const VERSION: u8 = 1;
/// How long a leader may take.
const PATIENCE: Duration = Duration::from_secs(3);

/// The catalog is asked to make the table of rows. Any other group is asked to [`settle`].
#[derive(Clone, Copy, PartialEq, Message)]
struct Ask {
    #[prost(uint64, tag = "1")]
    group: u64,
}

#[derive(Clone, PartialEq, Message)]
struct Answer {
    #[prost(bool, tag = "1")]
    is_done: bool,
    /// If not: the leader, as far as the node knows it.
    #[prost(uint64, optional, tag = "2")]
    leader: Option<u64>,
    /// Where the range of a partition ends, if it does.
    #[prost(bytes = "bytes", optional, tag = "3")]
    end: Option<Bytes>,
}

/// Has the catalog make the table of rows, unless it has; `None` if that is not known in time.
pub(super) async fn make_table(here: &impl Environment, deadline: Duration) -> Option<()> {
    ask(here, PartitionId::CATALOG, deadline).await.map(drop)
}

/// Has all partitions of a table finish the attempts that have committed by now; `None` if one does not.
pub(super) async fn settle_table(here: &impl Environment, table: TableId) -> Option<()> {
    let mut next = Some(Bytes::new());
    while let Some(start) = next.filter(|_| here.view(|it| it.catalog.table(&table).is_some())) {
        let location = Location::from_bytes(start.clone());
        let partition =
            here.view(|it| it.catalog.locate(table, &location).map(|found| found.id))?;
        next = ask(here, partition, here.now() + DEADLINE).await?.end;
        // IMPORTANT: it may have been split, and the catalog here does not show its child yet.
        next.as_ref().is_none_or(|end| *end > start).then_some(())?;
    }
    Some(())
}

async fn ask(here: &impl Environment, group: PartitionId, deadline: Duration) -> Option<Answer> {
    let ask = |node| async move {
        let answer = match node == here.id() {
            true => Some(answer_here(here, group).await),
            false => {
                let question = seal(&Ask { group: group.get() });
                let answer = here.ask(node, Question::Transactions, question, PATIENCE).await;
                answer.ok().and_then(|answer| open::<Answer>(&answer))
            }
        };
        match answer.unwrap_or_default() {
            answer if answer.is_done => LeaderAnswer::Done(answer),
            answer => LeaderAnswer::NotLeader(answer.leader.map(NodeId::new)),
        }
    };
    ask_leader(here, group, deadline, ask).await
}

/// Answers another node.
pub async fn answer(here: &impl Environment, question: &[u8]) -> Bytes {
    match open::<Ask>(question) {
        Some(ask) => seal(&answer_here(here, PartitionId::new(ask.group)).await),
        None => Bytes::new(),
    }
}

async fn answer_here(here: &impl Environment, group: PartitionId) -> Answer {
    let Some(handle) = replica(here, group) else { return Answer::default() };
    let is_done = if group == PartitionId::CATALOG {
        let secret =
            HashSecret::from_bytes(here.secret().first_chunk().copied().unwrap_or_default());
        matches!(propose(here, Command::CreateTransactionTable(secret)).await, Ok(Ok(_)))
    } else {
        Box::pin(settle(here, &handle, here.now() + PATIENCE)).await
    };
    // IMPORTANT: the range after that. It only gets smaller.
    Answer { is_done, leader: handle.leader().map(NodeId::get), end: handle.range().end }
}

fn seal(message: &impl Message) -> Bytes {
    [&[VERSION][..], &message.encode_to_vec()].concat().into()
}

fn open<M: Message + Default>(bytes: &[u8]) -> Option<M> {
    M::decode(bytes.strip_prefix(&[VERSION])?).ok()
}
