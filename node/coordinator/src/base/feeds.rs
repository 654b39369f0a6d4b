//! Takes a feed to the partitions of a global index, and applies it there.

use std::sync::Arc;

use stator_capacity::Touched;
use stator_catalog::PartitionDescription;
use stator_model::{Access, KeyRange, Loading, NodeId, TableDescription, TableId, Timestamp};
use stator_operation::CapacityUnits;
use stator_operation::feed::{Delivery, Feed, Taken};
use stator_operation::transaction::Admission;
use stator_replica::feed::{self, FeedRequest};
use stator_replica::{Event, NotDone, ReplicaHandle};
use stator_route::{Leaders, worth_asking};
use tokio::sync::oneshot;

use crate::base::quorum_has_room;
use crate::base::remote::{self, learn};
use crate::{DEADLINE, Environment, Known, Task, loads, replica, throughput};

/// So many refusals of a feed are usual while a leader changes.
const REFUSALS: usize = 10;

/// Whether a partition is led here, and all indexes of its table have all its changes.
pub(crate) fn has_fed_all(
    env: &impl Environment,
    handle: &ReplicaHandle,
    table: &TableDescription,
) -> bool {
    let has_all =
        |last| table.global_indexes.iter().all(|index| feed::has_applied(handle, index.id, last));
    handle.is_serving()
        && readable(env, handle, feed::last_change(env.engine(), handle)).is_some_and(has_all)
}

/// Has every partition of an index note that it has all changes of a source up to then, which must be true. From then on they ignore items that
/// an earlier leader of the source read before. `false` if it is not for this node to do any more.
pub(crate) async fn fence(
    env: &impl Environment,
    source: &ReplicaHandle,
    index: TableId,
    until: Timestamp,
) -> bool {
    let (changes, range) = (Vec::new(), Some(KeyRange::ALL));
    deliver(env, source, Feed { index, source: source.partition(), until, changes, range }).await
}

/// What became of the part of a feed that was for one partition.
enum Delivered {
    /// It is taken.
    All,
    /// The partition was split. This is left, and is for several partitions now.
    Left(Feed),
    /// It is not for this node to feed any more.
    GivenUp,
}

/// Feeds the partitions of an index, each its part, until all have taken it. `false` if it is not for this node to feed any more.
pub(crate) async fn deliver(env: &impl Environment, source: &ReplicaHandle, feed: Feed) -> bool {
    let mut left = vec![feed];
    while let Some(feed) = left.pop() {
        let parts = env.view(|view| feed.split(&view.catalog));
        let parts = parts.into_iter().map(|part| feed_part(env, source, part));
        for delivered in env.all(parts.collect()).await {
            match delivered {
                Delivered::All => {}
                Delivered::Left(feed) => left.push(feed),
                Delivered::GivenUp => return false,
            }
        }
    }
    true
}

async fn feed_part(env: &impl Environment, source: &ReplicaHandle, feed: Feed) -> Delivered {
    let task = Task::Feed(feed.source, feed.index);
    let mut delivery = Delivery::new(feed);
    for attempt in 0_usize.. {
        let feed = delivery.next();
        let Some(first) = feed.location() else { return Delivered::All };
        let found = env.view(|view| {
            let partition = view.catalog.locate(feed.index, &first)?;
            let known = Known::new(env, view);
            let node =
                known.leader(partition.id).unwrap_or_else(|| in_turn(partition, &known, attempt));
            Some((Arc::clone(partition), node))
        });
        // Without a partition the index is on its way out.
        let Some((partition, node)) = found.filter(|_| source.is_serving()) else { break };
        if !delivery.left().lies_in(&partition.range) {
            return Delivered::Left(delivery.left().clone());
        }
        let taken = if node == env.id() {
            take(env, feed).await
        } else {
            let taken = remote::feed(env, node, &feed, DEADLINE).await;
            let leader = match taken {
                Taken::Yes => Some(node),
                Taken::No(leader) => leader,
            };
            learn(env, Some(partition.id), leader);
            taken
        };
        if taken != Taken::Yes {
            if attempt >= REFUSALS {
                let why = format!(
                    "{} of the index takes no writes: it has no leader, no room or no units",
                    partition.id
                );
                task.retries(env, why);
            }
            env.sleep(delivery.refused()).await;
        } else if delivery.taken() {
            return Delivered::All;
        }
    }
    Delivered::GivenUp
}

/// Takes what an index is fed, if its partition is led here.
pub async fn take(env: &impl Environment, feed: Feed) -> Taken {
    let partition = feed.location().and_then(|first| {
        env.view(|view| view.catalog.locate(feed.index, &first).map(|found| found.id))
    });
    let handle = partition.and_then(|partition| replica(env, partition));
    let Some(handle) = handle else { return Taken::No(None) };
    let leader = || Taken::No(handle.leader().filter(|leader| *leader != env.id()));
    if !handle.is_serving() {
        return leader();
    }
    if feed.adds_data() && (env.has_room().is_err() || !quorum_has_room(env, handle.partition())) {
        return Taken::No(Some(env.id()));
    }
    // An index in debt takes nothing, and its lag holds up the writes of its table. Filling is free, and so are restores and imports.
    let mut ticket = None;
    if feed.changes.iter().any(|change| change.at.is_some()) && !is_free(env, feed.index) {
        let id = (feed.index, Access::Write);
        let Ok(admitted) = throughput::admit(env, &handle, id, Admission::AtReplica).await else {
            return Taken::No(Some(env.id()));
        };
        ticket = Some(admitted);
    }
    let found = feed::prefetch_feed(env.engine(), &handle, &feed);
    let Some(found) = readable(env, &handle, found) else { return Taken::No(None) };
    env.step().await;
    let (answer, answered) = oneshot::channel();
    let responder = Box::new(move |taken| _ = answer.send(taken));
    let partition = handle.partition();
    let units = found.units(&feed);
    let request = FeedRequest { partition, feed, found, responder };
    if !env.send(Event::Feed(request)) {
        return Taken::No(None);
    }
    let (answer, mut cost) = (answered.await, CapacityUnits::default());
    for (location, units) in units.iter().filter(|_| answer == Ok(Ok(()))) {
        loads::count_write(&handle, location, *units);
        ticket.iter().for_each(|it| it.count(env, *units, || Touched::Item(location.as_bytes())));
        cost += *units;
    }
    if let Some(ticket) = ticket {
        ticket.pay(cost);
    }
    match answer {
        Ok(Ok(())) => Taken::Yes,
        Ok(Err(NotDone::NotLeader(_))) => leader(),
        Ok(Err(
            NotDone::Stale
            | NotDone::PrefetchTooOld
            | NotDone::NotHere
            | NotDone::Busy
            | NotDone::Throttled
            | NotDone::Unknown,
        ))
        | Err(_) => Taken::No(Some(env.id())),
    }
}

/// Whether an index takes no units: it is a vector index, or its table is being restored or imported.
fn is_free(env: &impl Environment, index: TableId) -> bool {
    env.view(|view| {
        let table = view.catalog.table(&index).and_then(|it| view.catalog.table(&it.index_of?));
        view.catalog.vector_index(index).is_some()
            || matches!(
                table.and_then(|it| it.loading.as_ref()),
                Some(Loading::Restore(_) | Loading::Import)
            )
    })
}

pub(crate) fn readable<T>(
    env: &impl Environment,
    handle: &ReplicaHandle,
    read: stator_store::Result<T>,
) -> Option<T> {
    env.readable(handle.partition(), "a change log cannot be read", read)
}

/// Some replica of a partition whose leader is not known: another one each time.
fn in_turn(partition: &PartitionDescription, leaders: &dyn Leaders, attempt: usize) -> NodeId {
    let nodes = partition.replicas.iter().map(|(node, _)| *node);
    let is_worth_asking = worth_asking(nodes.clone(), leaders);
    let nodes = nodes.filter(&is_worth_asking);
    nodes.cycle().nth(attempt % partition.replicas.len().max(1)).unwrap_or_default()
}
