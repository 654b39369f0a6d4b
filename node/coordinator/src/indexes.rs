//! Feeds changes to global indexes, wherever this node leads a partition of their table: for each such partition and index there is one
//! task that [follows](crate::follower) the change log. Feeding an index again does no harm ([`stator_operation::feed`]).

use std::sync::Arc;
use std::time::Duration;

use stator_catalog::PartitionDescription;
use stator_model::{
    Access, GlobalIndex, KeyRange, Loading, NodeId, PartitionId, TableDescription, TableId,
    Timestamp,
};
use stator_operation::CapacityUnits;
use stator_operation::feed::{Delivery, Feed, Taken};
use stator_operation::transaction::Admission;
use stator_replica::feed::{self, FeedRequest, IndexProgress, Portion};
use stator_replica::{Event, NotDone, Published, ReplicaHandle, Upkeep};
use stator_route::Leaders as _;
use stator_store::Engine;
use tokio::sync::oneshot;

use crate::elsewhere::{self, learn};
use crate::follower::{Follower, follow};
use crate::here::replica;
use crate::{DEADLINE, Environment, Known, Noted, loads, throughput};

/// How long a child waits for a newer catalog before it looks again anyway.
const LOOK_AGAIN: Duration = Duration::from_millis(200);
/// How long a busy node collects changes for the next feed: each feed takes an entry and a sync, however little it has.
const BUSY_PAUSE: Duration = Duration::from_millis(3);

/// The partitions that are led here, with each index that they feed.
pub fn to_feed(picture: &Published) -> Vec<(Arc<ReplicaHandle>, TableId)> {
    let mut feeds = Vec::new();
    // Of thousands of tables few have indexes, and this is asked whenever anything changes.
    for table in picture.catalog.tables().filter(|table| !table.global_indexes.is_empty()) {
        let partitions = picture.catalog.partitions_of(table.id).iter();
        let here = partitions.filter_map(|partition| picture.replicas.get(&partition.id));
        for handle in here.filter(|handle| handle.is_serving()) {
            let indexes = table.global_indexes.iter();
            feeds.extend(indexes.map(|index| (Arc::clone(handle), index.id)));
        }
    }
    feeds
}

/// The partitions of a table that have a replica here, each with the last change that this has applied.
pub fn changes_of(here: &impl Environment, table: TableId) -> Vec<(PartitionId, Timestamp)> {
    let replicas = here.view(|picture| {
        let partitions = picture.catalog.partitions_of(table).iter().flat_map(|it| it.with_child());
        partitions
            .filter_map(|partition| picture.replicas.get(&partition))
            .cloned()
            .collect::<Vec<_>>()
    });
    let last = |handle: Arc<ReplicaHandle>| {
        let last = readable(here, &handle, feed::last_change(here.engine(), &handle));
        (handle.partition(), last.unwrap_or_default())
    };
    replicas.into_iter().map(last).collect()
}

/// Whether a partition is led here, and has fed an index its changes up to this one.
pub fn has_fed(
    here: &impl Environment,
    (partition, last): (PartitionId, Timestamp),
    index: TableId,
) -> bool {
    replica(here, partition)
        .is_some_and(|it| it.is_serving() && feed::has_applied(&it, index, last))
}

/// Whether a partition is led here, and all indexes of its table have all its changes.
pub(crate) fn has_fed_all(
    here: &impl Environment,
    handle: &ReplicaHandle,
    table: &TableDescription,
) -> bool {
    let has_all =
        |last| table.global_indexes.iter().all(|index| feed::has_applied(handle, index.id, last));
    handle.is_serving()
        && readable(here, handle, feed::last_change(here.engine(), handle)).is_some_and(has_all)
}

/// Feeds an index a partition's changes, as long as that is led here and the index is there.
pub async fn feed(here: &impl Environment, handle: Arc<ReplicaHandle>, index: TableId) {
    let feeding = Feeding { index, at_once: here.settings().fed_at_once };
    follow(here, &handle, &feeding).await;
}

/// The global index of a table, as it follows one of its partitions.
struct Feeding {
    index: TableId,
    /// Changes of one feed, at most.
    at_once: usize,
}

impl Follower for Feeding {
    type About = (Arc<TableDescription>, GlobalIndex);
    type Position = IndexProgress;
    type Batch = Feed;

    fn about(&self, picture: &Published, handle: &ReplicaHandle) -> Option<Self::About> {
        let partition = picture.catalog.partition(handle.partition())?;
        let table = picture.catalog.table(&partition.table)?;
        let index = table.global_indexes.iter().find(|it| it.id == self.index)?.clone();
        Some((Arc::clone(table), index))
    }

    fn noted(
        &self,
        engine: &dyn Engine,
        handle: &ReplicaHandle,
        (_, index): &Self::About,
    ) -> stator_store::Result<Option<IndexProgress>> {
        feed::index_progress(engine, handle, index)
    }

    fn begin(
        &self,
        engine: &dyn Engine,
        handle: &ReplicaHandle,
        (_, index): &Self::About,
    ) -> stator_store::Result<Option<IndexProgress>> {
        feed::begin(engine, handle, index)
    }

    fn read(
        &self,
        here: &impl Environment,
        handle: &ReplicaHandle,
        (table, index): &Self::About,
        progress: &IndexProgress,
    ) -> stator_store::Result<Option<(Feed, IndexProgress)>> {
        let portion = Portion { most: self.at_once, is_small: here.is_busy() };
        feed::next(here.engine(), handle, (table, index), progress, portion)
    }

    async fn hand_out(&self, here: &impl Environment, handle: &ReplicaHandle, feed: Feed) -> bool {
        let oldest = feed.changes.iter().find_map(|change| change.at);
        let has_room = feed.changes.len() < self.at_once;
        if !may_feed(here, handle).await || !deliver(here, handle, feed).await {
            return false;
        }
        if let Some(oldest) = oldest {
            let after = here.wall().0.saturating_sub(oldest.millis().0);
            here.note(Noted::IndexFed(Duration::from_millis(after)));
        }
        if has_room && here.is_busy() {
            here.sleep(BUSY_PAUSE).await;
        }
        true
    }

    fn note(
        &self,
        handle: &ReplicaHandle,
        (table, index): &Self::About,
        progress: &IndexProgress,
    ) -> Upkeep {
        feed::note(handle, table.version, (index, progress))
    }

    fn reached(
        &self,
        here: &impl Environment,
        handle: &ReplicaHandle,
        (_, index): &Self::About,
        progress: &IndexProgress,
    ) {
        if feed::is_filled(handle, index, progress) {
            let (partition, index) = (handle.partition(), index.id);
            here.send(Event::IndexFilled { partition, index });
        }
    }
}

/// Waits until a partition does not [wait for its parent](PartitionDescription::waits_for_parent). `false` if it is not led here any more.
async fn may_feed(here: &impl Environment, handle: &ReplicaHandle) -> bool {
    let waits = |picture: &Published| {
        picture.catalog.partition(handle.partition()).is_some_and(|it| it.waits_for_parent)
    };
    while handle.is_serving() && here.view(waits) {
        here.changed(LOOK_AGAIN).await;
    }
    handle.is_serving()
}

/// Has every partition of an index note that it has all changes of a source up to then, which must be true. From then on they ignore items that
/// an earlier leader of the source read before. `false` if it is not for this node to do any more.
pub(crate) async fn fence(
    here: &impl Environment,
    source: &ReplicaHandle,
    index: TableId,
    until: Timestamp,
) -> bool {
    let (changes, range) = (Vec::new(), Some(KeyRange::ALL));
    deliver(here, source, Feed { index, source: source.partition(), until, changes, range }).await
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
async fn deliver(here: &impl Environment, source: &ReplicaHandle, feed: Feed) -> bool {
    let mut left = vec![feed];
    while let Some(feed) = left.pop() {
        let parts = here.view(|picture| feed.split(&picture.catalog));
        let parts = parts.into_iter().map(|part| feed_part(here, source, part));
        for delivered in here.all(parts.collect()).await {
            match delivered {
                Delivered::All => {}
                Delivered::Left(feed) => left.push(feed),
                Delivered::GivenUp => return false,
            }
        }
    }
    true
}

async fn feed_part(here: &impl Environment, source: &ReplicaHandle, feed: Feed) -> Delivered {
    let mut delivery = Delivery::new(feed);
    for attempt in 0_usize.. {
        let feed = delivery.next();
        let Some(first) = feed.location() else { return Delivered::All };
        let found = here.view(|picture| {
            let partition = picture.catalog.locate(feed.index, &first)?;
            let leader = Known::new(here, picture).leader(partition.id);
            Some((Arc::clone(partition), leader.unwrap_or_else(|| in_turn(partition, attempt))))
        });
        // Without a partition the index is on its way out.
        let Some((partition, node)) = found.filter(|_| source.is_serving()) else { break };
        if !delivery.left().lies_in(&partition.range) {
            return Delivered::Left(delivery.left().clone());
        }
        let taken = if node == here.id() {
            take(here, feed).await
        } else {
            let taken = elsewhere::feed(here, node, &feed, DEADLINE).await;
            let leader = match taken {
                Taken::Yes => Some(node),
                Taken::No(leader) => leader,
            };
            learn(here, Some(partition.id), leader);
            taken
        };
        if taken != Taken::Yes {
            here.sleep(delivery.refused()).await;
        } else if delivery.taken() {
            return Delivered::All;
        }
    }
    Delivered::GivenUp
}

/// Takes what an index is fed, if its partition is led here.
pub async fn take(here: &impl Environment, feed: Feed) -> Taken {
    let partition = feed.location().and_then(|first| {
        here.view(|picture| picture.catalog.locate(feed.index, &first).map(|found| found.id))
    });
    let handle = partition.and_then(|partition| replica(here, partition));
    let Some(handle) = handle else { return Taken::No(None) };
    let leader = || Taken::No(handle.leader().filter(|leader| *leader != here.id()));
    if !handle.is_serving() {
        return leader();
    }
    if feed.adds_data() && here.has_room().is_err() {
        return Taken::No(Some(here.id()));
    }
    // An index in debt takes nothing, and its lag holds up the writes of its table. Filling is free, and so are restores and imports.
    let mut ticket = None;
    if feed.changes.iter().any(|change| change.at.is_some()) && !is_loaded(here, feed.index) {
        let id = (feed.index, Access::Write);
        let Ok(admitted) = throughput::admit(here, &handle, id, Admission::AtReplica).await else {
            return Taken::No(Some(here.id()));
        };
        ticket = Some(admitted);
    }
    let found = feed::prefetch_feed(here.engine(), &handle, &feed);
    let Some(found) = readable(here, &handle, found) else { return Taken::No(None) };
    here.step().await;
    let (answer, answered) = oneshot::channel();
    let responder = Box::new(move |taken| _ = answer.send(taken));
    let partition = handle.partition();
    let units = found.units(&feed);
    let request = FeedRequest { partition, feed, found, responder };
    if !here.send(Event::Feed(request)) {
        return Taken::No(None);
    }
    let (answer, mut cost) = (answered.await, CapacityUnits::default());
    for (location, units) in units.iter().filter(|_| answer == Ok(Ok(()))) {
        loads::count_write(&handle, location, *units);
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
        | Err(_) => Taken::No(Some(here.id())),
    }
}

/// Whether the table of an index is being restored or imported.
fn is_loaded(here: &impl Environment, index: TableId) -> bool {
    here.view(|picture| {
        let table =
            picture.catalog.table(&index).and_then(|it| picture.catalog.table(&it.index_of?));
        matches!(
            table.and_then(|it| it.loading.as_ref()),
            Some(Loading::Restore(_) | Loading::Import)
        )
    })
}

fn readable<T>(
    here: &impl Environment,
    handle: &ReplicaHandle,
    read: stator_store::Result<T>,
) -> Option<T> {
    here.readable(handle.partition(), "a change log cannot be read", read)
}

/// Some replica of a partition whose leader is not known: another one each time.
fn in_turn(partition: &PartitionDescription, attempt: usize) -> NodeId {
    let nodes = partition.replicas.iter().map(|(node, _)| *node);
    nodes.cycle().nth(attempt % partition.replicas.len().max(1)).unwrap_or_default()
}
