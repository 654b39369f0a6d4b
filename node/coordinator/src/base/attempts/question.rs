//! What only the leader of a group can do for transactions, and how it is asked: `version 1 byte │ protobuf`, both ways.

use std::collections::BTreeSet;
use std::time::Duration;

use bytes::Bytes;
use prost::Message;
use stator_catalog::Command;
use stator_model::{Access, HashSecret, Location, NodeId, PartitionId, TableId};

use super::settle;
use crate::base::catalog::propose;
use crate::{DEADLINE, Environment, LeaderAnswer, RETRY_AFTER, Rpc, ask_leader, replica, within};

const VERSION: u8 = 1;
/// How long a leader may take.
const PATIENCE: Duration = Duration::from_secs(3);
/// How long a transaction waits to learn whether a partition has units.
const UNITS_PATIENCE: Duration = Duration::from_millis(250);

/// The catalog is asked to make the table of rows. Any other group is asked for its units, or else to [`settle`].
#[derive(Clone, Copy, PartialEq, Message)]
struct Ask {
    #[prost(uint64, tag = "1")]
    group: u64,
    /// Present if it is asked whether it has units: `true` for those of writes, `false` for those of reads.
    #[prost(bool, optional, tag = "2")]
    units: Option<bool>,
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
    /// It has none of the units that it was asked for.
    #[prost(bool, tag = "4")]
    is_throttled: bool,
}

/// Whether the leader of a partition says in time that it has served all that one of DynamoDB would.
pub(crate) async fn is_throttled(
    env: &impl Environment,
    partition: PartitionId,
    access: Access,
) -> bool {
    let answer = ask(env, partition, Some(access), env.now() + UNITS_PATIENCE);
    within(env, UNITS_PATIENCE, answer).await.flatten().is_some_and(|it| it.is_throttled)
}

/// Has the catalog make the table of rows, unless it has; `None` if that is not known in time.
pub(crate) async fn make_table(env: &impl Environment, deadline: Duration) -> Option<()> {
    ask(env, PartitionId::CATALOG, None, deadline).await.map(drop)
}

/// Has all partitions of a table finish the attempts that have committed by now; `None` if one does not.
pub(crate) async fn settle_table(env: &impl Environment, table: TableId) -> Option<()> {
    let mut next = Some(Bytes::new());
    while let Some(start) = next.filter(|_| env.view(|it| it.catalog.table(&table).is_some())) {
        let location = Location::from_bytes(start.clone());
        let partition = env.view(|it| it.catalog.locate(table, &location).map(|found| found.id))?;
        next = ask(env, partition, None, env.now() + DEADLINE).await?.end;
        // IMPORTANT: it may have been split, and the catalog here does not show its child yet.
        next.as_ref().is_none_or(|end| *end > start).then_some(())?;
    }
    Some(())
}

/// Likewise for all tables that may have intents here. It tries until their leaders answer, so the caller limits the time.
pub async fn settle_tables(env: &impl Environment) {
    let tables: BTreeSet<_> = env.view(|view| {
        let holding = view.replicas.values().filter(|it| it.may_have_intents());
        // IMPORTANT: a child has the intents of its range before it has a replica here.
        let partitions = holding.map(|it| it.partition()).chain(view.catalog.unfinished_splits());
        partitions.filter_map(|id| Some(view.catalog.partition(id)?.table)).collect()
    });
    for id in tables {
        let is_in_use =
            || env.view(|view| view.catalog.table(&id).is_some_and(|it| it.deleted().is_none()));
        while settle_table(env, id).await.is_none() && is_in_use() {
            env.changed(RETRY_AFTER).await;
        }
    }
}

async fn ask(
    env: &impl Environment,
    group: PartitionId,
    units: Option<Access>,
    deadline: Duration,
) -> Option<Answer> {
    let question = Ask { group: group.get(), units: units.map(|it| it == Access::Write) };
    let ask = |node| async move {
        let answer = match node == env.id() {
            true => Some(answer_here(env, question).await),
            false => {
                let question = seal(&question);
                let answer = env.ask(node, Rpc::Transactions, question, PATIENCE).await;
                answer.ok().and_then(|answer| open::<Answer>(&answer))
            }
        };
        match answer.unwrap_or_default() {
            answer if answer.is_done => LeaderAnswer::Done(answer),
            answer => LeaderAnswer::NotLeader(answer.leader.map(NodeId::new)),
        }
    };
    ask_leader(env, group, deadline, ask).await
}

/// Answers another node.
pub async fn answer(env: &impl Environment, question: &[u8]) -> Bytes {
    match open::<Ask>(question) {
        Some(ask) => seal(&answer_here(env, ask).await),
        None => Bytes::new(),
    }
}

async fn answer_here(env: &impl Environment, ask: Ask) -> Answer {
    let group = PartitionId::new(ask.group);
    let Some(handle) = replica(env, group) else { return Answer::default() };
    let mut is_throttled = false;
    let is_done = if let Some(writes) = ask.units {
        let access = if writes { Access::Write } else { Access::Read };
        is_throttled = !handle.meter().admit(access, 0, env.now());
        handle.is_serving()
    } else if group == PartitionId::CATALOG {
        let secret =
            HashSecret::from_bytes(env.secret().first_chunk().copied().unwrap_or_default());
        matches!(propose(env, Command::CreateTransactionTable(secret)).await, Ok(Ok(_)))
    } else {
        Box::pin(settle(env, &handle, env.now() + PATIENCE)).await
    };
    // IMPORTANT: the range after that. It only gets smaller.
    Answer {
        is_done,
        leader: handle.leader().map(NodeId::get),
        end: handle.range().end,
        is_throttled,
    }
}

fn seal(message: &impl Message) -> Bytes {
    [&[VERSION][..], &message.encode_to_vec()].concat().into()
}

fn open<M: Message + Default>(bytes: &[u8]) -> Option<M> {
    M::decode(bytes.strip_prefix(&[VERSION])?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bytes_of_questions_and_answers_never_change() {
        assert_eq!(*seal(&Ask { group: 7, units: None }), *b"\x01\x08\x07");
        assert_eq!(*seal(&Ask { group: 7, units: Some(false) }), *b"\x01\x08\x07\x10\x00");
        let answer = Answer { is_done: true, leader: Some(2), end: None, is_throttled: true };
        assert_eq!(*seal(&answer), *b"\x01\x08\x01\x10\x02\x20\x01");
    }
}
