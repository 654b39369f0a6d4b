//! When a partition is split without an operator: it is too large or too hot, or its table has too few.
//!
//! Each node judges its own replicas, and has one of them split at a time. The order names the epoch, so the catalog refuses the second of two.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join;
use stator_admin::api::{Id, Split};
use stator_capacity::{HOT_PARTITIONS_A_NODE, Heat};
use stator_catalog::{Catalog, PartitionDescription};
use stator_model::{Access, PartitionId, TableDescription, ThroughputMode, planted};

use crate::base::orders::NodeOrder;
use crate::{Environment, Observation, PARTITION_BYTES, RETRY_AFTER, SplitCause, Task, throughput};

/// Neither heat nor size give a table more than so many for each node.
const PARTITIONS_A_NODE: usize = 1_000;

/// Provisioned units give a table at most so many partitions before heat asks for them.
const PARTITIONS_FOR_UNITS: usize = 64;

/// What is remembered of a replica from one window to the next.
#[derive(Default)]
struct Watched {
    heat: Heat,
    /// At this size it had no border. It is read again when it has grown by a quarter.
    whole_at: u64,
}

/// Has the partitions here be split that need it, for ever.
pub(crate) async fn watch(here: &impl Environment) {
    let window = here.settings().intervals.load;
    let mut all: BTreeMap<PartitionId, Watched> = BTreeMap::new();
    loop {
        let began = here.now();
        join(here.sleep(window), split_due(here, &mut all, began + window)).await;
        let length = here.now().saturating_sub(began);
        here.view(|picture| {
            all.retain(|id, _| picture.replicas.contains_key(id));
            for (id, handle) in &picture.replicas {
                all.entry(*id).or_default().heat.push(handle.meter().close(length));
            }
        });
    }
}

/// Has one partition after the other be split, until the window ends.
async fn split_due(
    here: &impl Environment,
    all: &mut BTreeMap<PartitionId, Watched>,
    until: Duration,
) {
    for (id, watched) in all {
        while split_if_due(here, *id, watched).await.is_some() {
            let is_under_way =
                || here.view(|it| it.catalog.unfinished_splits().any(|it| it == *id));
            while is_under_way() && here.now() < until {
                here.changed(RETRY_AFTER).await;
            }
            if here.now() >= until {
                return;
            }
        }
    }
}

async fn split_if_due(
    here: &impl Environment,
    id: PartitionId,
    watched: &mut Watched,
) -> Option<()> {
    let (catalog, handle) =
        here.view(|it| Some((Arc::clone(&it.catalog), Arc::clone(it.replicas.get(&id)?))))?;
    let partition = catalog.partition(id).filter(|it| it.range == handle.range())?;
    let table = catalog.table(&partition.table)?;
    catalog.check_split(id, partition.epoch).ok()?;
    let (cause, border) = if let Some(border) = by_heat(&catalog, table, partition, &watched.heat) {
        (SplitCause::Heat, border)
    } else if !handle.is_serving() {
        return None;
    } else if is_next_for_count(&catalog, table, id) {
        (SplitCause::Count, partition.range.middle()?)
    } else if is_too_large(here, &catalog, table, handle.bytes())
        && handle.bytes() > watched.whole_at / 4 * 5
    {
        let border = super::median(here, &handle, table).await;
        watched.whole_at = if border.is_some() { 0 } else { handle.bytes() };
        (SplitCause::Size, border?)
    } else {
        return None;
    };
    let split = Split { partition: Id(id), epoch: partition.epoch.get() };
    NodeOrder::SplitAt(split, border.into()).send(here).await.then_some(())?;
    Task::WatchSplits.update(here, |status| status.done += 1);
    here.note(Observation::Split { partition: id, table: table.name.clone(), cause });
    Some(())
}

fn by_heat(
    catalog: &Catalog,
    table: &TableDescription,
    partition: &PartitionDescription,
    heat: &Heat,
) -> Option<Bytes> {
    let border = heat.border(&partition.range, !table.local_indexes.is_empty());
    let is_strict = catalog.throughput() == ThroughputMode::Strict;
    let each = if is_strict { PARTITIONS_A_NODE } else { HOT_PARTITIONS_A_NODE };
    // A search would ask both halves, which costs more than the writes gain.
    border.filter(|_| has_fewer(catalog, table, each) && catalog.vector_index(table.id).is_none())
}

/// The size above which a partition of this table is split. An index goes by the limit of its table.
pub fn max_bytes(catalog: &Catalog, table: &TableDescription) -> u64 {
    declared_bytes(catalog, table).unwrap_or(PARTITION_BYTES)
}

fn declared_bytes(catalog: &Catalog, table: &TableDescription) -> Option<u64> {
    catalog.table(&table.index_of.unwrap_or(table.id))?.settings.max_partition_bytes
}

fn is_too_large(
    env: &impl Environment,
    catalog: &Catalog,
    table: &TableDescription,
    bytes: u64,
) -> bool {
    if planted!(SmallPartitionSplit) {
        return true;
    }
    let limit = declared_bytes(catalog, table).unwrap_or(env.settings().partition_bytes);
    bytes > limit && has_fewer(catalog, table, PARTITIONS_A_NODE)
}

/// Whether a table has fewer partitions than so many for each node.
fn has_fewer(catalog: &Catalog, table: &TableDescription, each: usize) -> bool {
    catalog.partitions_of(table.id).len() < each * open_nodes(catalog)
}

fn open_nodes(catalog: &Catalog) -> usize {
    catalog.nodes().filter(|node| node.is_open()).count()
}

/// Whether a table lacks partitions, and this one is among the widest. All nodes pick the same ones, so that the table gets no more than it lacks.
fn is_next_for_count(catalog: &Catalog, table: &TableDescription, id: PartitionId) -> bool {
    let partitions = catalog.partitions_of(table.id);
    let lacking = least_partitions(catalog, table).saturating_sub(partitions.len());
    if lacking == 0 {
        return false;
    }
    let mut widths: Vec<_> =
        partitions.iter().map(|it| (Reverse(it.range.hashes()), it.id)).collect();
    widths.sort_unstable();
    let Some((Reverse(widest), _)) = widths.first().copied() else { return false };
    // The halves of the widest come before what is narrower than they are.
    widths.iter().take(lacking).any(|(Reverse(width), it)| *it == id && *width > widest.div_ceil(2))
}

/// How many partitions a table is to have: as many as its owner has declared, and enough for its units.
fn least_partitions(catalog: &Catalog, table: &TableDescription) -> usize {
    let declared = table.settings.min_partitions.map_or(0, |least| least.get() as usize);
    declared.max(partitions_for_units(catalog, table).unwrap_or(0))
}

/// Units ask for partitions where each has a limit, and where they follow the load: then they say what load is to come.
fn partitions_for_units(catalog: &Catalog, table: &TableDescription) -> Option<usize> {
    let (table, index) = throughput::subject(catalog, table.id)?;
    let (read, write) = index.map_or(table.billing, |it| it.billing).units()?;
    let most = if catalog.throughput() == ThroughputMode::Strict {
        PARTITIONS_FOR_UNITS
    } else if table.settings.auto_scaling.scales(index.map(|it| &*it.name)) {
        PARTITIONS_FOR_UNITS.min(HOT_PARTITIONS_A_NODE * open_nodes(catalog))
    } else {
        return None;
    };
    let needed = read
        .div_ceil(Access::Read.partition_units())
        .max(write.div_ceil(Access::Write.partition_units()));
    Some(usize::try_from(needed).unwrap_or(most).min(most))
}
