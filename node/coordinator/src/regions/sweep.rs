//! Drops the tombstones that have had their time, wherever this node leads, and counts the others.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use stator_model::TableDescription;
use stator_replica::{Event, ReplicaHandle, tombstones};

use crate::Environment;
use crate::regions::Regions;

/// The time between two steps over one partition.
const GO_ON_AFTER: Duration = Duration::from_millis(50);

/// Sweeps again and again, as long as any table has, or had, members in other regions.
pub(crate) async fn run(here: &impl Environment) {
    while here.view(|picture| picture.catalog.replicated_tables().next().is_some()) {
        let led: Vec<_> = here.view(|picture| {
            let led = picture.led().filter(|(_, table)| table.replication.is_some());
            led.map(|(handle, table)| (Arc::clone(handle), Arc::clone(table))).collect()
        });
        let mut counted = BTreeMap::new();
        for (handle, table) in led {
            let kept = sweep(here, &handle, &table).await;
            *counted.entry(table.id).or_default() += kept.unwrap_or(0);
        }
        here.shared().state::<Regions>().set_tombstones(counted);
        here.sleep(here.settings().regions.sweep_every).await;
    }
}

/// Returns how many tombstones of a partition stay. What the core does not drop is found again the next time.
async fn sweep(
    here: &impl Environment,
    handle: &Arc<ReplicaHandle>,
    table: &Arc<TableDescription>,
) -> Option<u64> {
    let (mut from, mut kept, most) = (Bytes::new(), 0, here.settings().looked_at_once);
    loop {
        let (of, table) = (Arc::clone(handle), Arc::clone(table));
        let step =
            here.read_apart(move |engine| tombstones::sweep(engine, &of, &table, (&from, most)));
        let step = here.readable(handle.partition(), "tombstones cannot be read", step.await?)?;
        kept += step.kept;
        if !step.upkeep.effects.is_empty() {
            here.send(Event::Upkeep(step.upkeep));
        }
        let Some(next) = step.next.filter(|_| handle.is_serving()) else { return Some(kept) };
        from = next;
        here.sleep(GO_ON_AFTER).await;
    }
}
