//! Feeds changes to global indexes, wherever this node leads a partition of their table: for each such partition and index there is one
//! task that consumes the change log. Feeding an index again does no harm ([`stator_operation::feed`]).

use std::sync::Arc;
use std::time::Duration;

use stator_model::{GlobalIndex, PartitionId, TableDescription, TableId, Timestamp};
use stator_operation::feed::Feed;
use stator_replica::feed::{self, IndexProgress, Portion};
use stator_replica::{Event, Published, ReplicaHandle, Upkeep};
use stator_store::Engine;

use crate::base::consumer::{Consumer, consume};
pub use crate::base::feeds::take;
use crate::base::feeds::{deliver, readable};
use crate::base::leads;
use crate::{Environment, Observation, Task, replica};

/// How long a child waits for a newer catalog before it looks again anyway.
const LOOK_AGAIN: Duration = Duration::from_millis(200);
/// How long a busy node collects changes for the next feed: each feed takes an entry and a sync, however little it has.
const BUSY_PAUSE: Duration = Duration::from_millis(3);

/// A task for each partition that is led here, and each index of its table.
pub(crate) fn tasks(view: &Published) -> Vec<Task> {
    let mut tasks = Vec::new();
    // Of thousands of tables few have indexes, and this is asked whenever anything changes.
    for table in view.catalog.tables().filter(|table| !table.global_indexes.is_empty()) {
        let partitions = view.catalog.partitions_of(table.id).iter().map(|it| it.id);
        for partition in partitions.filter(|id| leads(view, *id)) {
            tasks.extend(table.global_indexes.iter().map(|index| Task::Feed(partition, index.id)));
        }
    }
    tasks.sort();
    tasks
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

/// Feeds an index a partition's changes, as long as that is led here and the index is there.
pub(crate) async fn feed(here: &impl Environment, partition: PartitionId, index: TableId) {
    let Some(handle) = replica(here, partition) else { return };
    let feeding = Feeding { index, at_once: here.settings().fed_at_once };
    consume(here, &handle, &feeding).await;
}

/// The global index of a table, as it follows one of its partitions.
struct Feeding {
    index: TableId,
    /// Changes of one feed, at most.
    at_once: usize,
}

impl Consumer for Feeding {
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
        let (task, changes) = (Task::Feed(handle.partition(), self.index), feed.changes.len());
        task.update(here, |status| status.behind_since = oldest.map(Timestamp::millis));
        if !may_feed(here, handle).await || !deliver(here, handle, feed).await {
            return false;
        }
        task.succeeded(here);
        task.update(here, |it| (it.done, it.behind_since) = (it.done + changes as u64, None));
        if let Some(oldest) = oldest {
            let after = here.wall().0.saturating_sub(oldest.millis().0);
            here.note(Observation::IndexFed(Duration::from_millis(after)));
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

/// Waits until a partition does not wait for its parent. `false` if it is not led here any more.
async fn may_feed(here: &impl Environment, handle: &ReplicaHandle) -> bool {
    let waits = |picture: &Published| {
        picture.catalog.partition(handle.partition()).is_some_and(|it| it.waits_for_parent)
    };
    while handle.is_serving() && here.view(waits) {
        here.changed(LOOK_AGAIN).await;
    }
    handle.is_serving()
}
