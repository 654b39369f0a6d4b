//! Carries out the splits that the catalog has planned, wherever this node leads the parent.
//!
//! ```text
//! planned ─► cut: one entry in the parent's log ─► the child reports its leader ─► release: the child may feed global indexes
//! ```
//!
//! Each step follows from the catalog and the store, so the next leader goes on where this one stopped.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use stator_catalog::{Catalog, PlannedSplit};
use stator_model::{PartitionId, TableDescription, planted};
use stator_replica::split::{self, Distribution};
use stator_replica::{Event, Published, ReplicaHandle, feed};

use crate::base::feeds;
use crate::base::orders::NodeOrder;
use crate::{Environment, Task, replica};

mod due;

pub use self::due::max_bytes;
pub(crate) use self::due::watch;

/// How long a step has to show before it is taken again.
const AGAIN_AFTER: Duration = Duration::from_millis(100);
/// How long a split waits for its partition to begin in the archive. Without a usable object store that never happens.
const ARCHIVE_TIME: Duration = Duration::from_secs(10);
const UNREADABLE: &str = "a partition cannot be read for its split";

/// What the leader of a parent has to do next.
#[derive(PartialEq, Eq)]
enum SplitStep {
    Cut(PlannedSplit),
    Release(PartitionId),
}

fn next_step(
    catalog: &Catalog,
    parent: &ReplicaHandle,
) -> Option<(SplitStep, Arc<TableDescription>)> {
    let record = catalog.partition(parent.partition()).filter(|_| parent.is_serving())?;
    let step = match &record.split {
        Some(planned) => {
            parent.range().cut(&planned.border).map(|_| SplitStep::Cut(planned.clone()))?
        }
        None => SplitStep::Release(catalog.waiting_child(record)?.id),
    };
    Some((step, Arc::clone(catalog.table(&record.table)?)))
}

/// A task for each partition that is led here and has something to do for a split.
pub(crate) fn tasks(view: &Published) -> Vec<Task> {
    let held = view.catalog.unfinished_splits().filter_map(|id| view.replicas.get(&id));
    let due = held.filter(|handle| next_step(&view.catalog, handle).is_some());
    due.map(|handle| Task::Split(handle.partition())).collect()
}

/// Does what a partition has to do for its split, as long as it is led here.
pub(crate) async fn carry_out(here: &impl Environment, parent: PartitionId) {
    let Some(parent) = replica(here, parent) else { return };
    while let Some((step, table)) = here.view(|picture| next_step(&picture.catalog, &parent)) {
        let done = match step {
            SplitStep::Cut(planned) => cut(here, &parent, planned).await,
            SplitStep::Release(child) => release(here, &parent, &table, child).await,
        };
        if done.is_none() {
            here.sleep(AGAIN_AFTER).await;
        }
    }
}

/// Has the core propose the split, until it is committed or not for this node to make.
async fn cut(
    here: &impl Environment,
    parent: &Arc<ReplicaHandle>,
    planned: PlannedSplit,
) -> Option<()> {
    let share = distribution(here, parent).await?.share_from(&planned.border);
    let impatient_at = here.now() + ARCHIVE_TIME;
    while let Some((step, table)) = here.view(|picture| next_step(&picture.catalog, parent))
        && step == SplitStep::Cut(planned.clone())
    {
        let request = split::prepare(here.engine(), parent, &table, (planned.clone(), share));
        let request = here.readable(parent.partition(), UNREADABLE, request)?;
        here.step().await;
        if !request.precedes_archive() || here.now() >= impatient_at {
            here.send(Event::Split(Box::new(request)));
        }
        here.changed(AGAIN_AFTER).await;
    }
    Some(())
}

/// Lets a child feed the global indexes, if they have all that its parent wrote before the split.
async fn release(
    here: &impl Environment,
    parent: &ReplicaHandle,
    table: &TableDescription,
    child: PartitionId,
) -> Option<()> {
    let partition = parent.partition();
    let at =
        here.readable(partition, UNREADABLE, split::made_at(here.engine(), parent, child))??;
    let all = || table.global_indexes.iter().map(|index| index.id);
    all().all(|index| feed::has_applied(parent, index, at)).then_some(())?;
    for index in all() {
        // IMPORTANT: an index knows a late item by a newer change from the same source. Changes of the child come from another one.
        let has_sent = feed::has_sent_items(here.engine(), parent, index);
        if here.readable(partition, UNREADABLE, has_sent)? && !planted!(SplitNotFenced) {
            feeds::fence(here, parent, index, at).await.then_some(())?;
        }
    }
    NodeOrder::ReleaseChild(child.get()).send(here).await.then_some(())
}

/// The border that halves the bytes of a partition; `None` if none has items on both sides.
pub(crate) async fn median(
    here: &impl Environment,
    handle: &Arc<ReplicaHandle>,
    table: &TableDescription,
) -> Option<Bytes> {
    distribution(here, handle).await?.median(!table.local_indexes.is_empty())
}

async fn distribution(
    here: &impl Environment,
    handle: &Arc<ReplicaHandle>,
) -> Option<Distribution> {
    let (partition, handle) = (handle.partition(), Arc::clone(handle));
    let read = here.read_apart(move |engine| Distribution::read(engine, &handle)).await?;
    here.readable(partition, UNREADABLE, read)
}
