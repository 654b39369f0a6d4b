//! What became of the records of each trigger on this node, for metrics.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use stator_catalog::Catalog;
use stator_model::UnixMillis;

use super::subscriber::Subscriber;
use crate::base::status::Running;
use crate::{Environment, Shared, Task};

/// What became of a record.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr, strum::VariantArray,
)]
#[strum(serialize_all = "lowercase")]
pub enum Fate {
    /// The target has taken it.
    Delivered,
    /// No filter matched it.
    Filtered,
    /// It was given up, and the destination for failures has it.
    Diverted,
    /// It was given up, and there is no such destination.
    Discarded,
    /// It was deleted from the change log before the trigger had read it.
    Lost,
}

/// Those of one trigger, since the process began.
#[derive(Clone, Debug, Default)]
pub struct Counts {
    records: BTreeMap<Fate, u64>,
    /// Calls that have failed, wholly or in part.
    pub failed_calls: u64,
}

impl Counts {
    pub(super) fn add(&mut self, fate: Fate, count: u64) {
        *self.records.entry(fate).or_default() += count;
    }

    /// The name of each fate, and its records.
    pub fn records(&self) -> impl Iterator<Item = (&'static str, u64)> {
        let all = <Fate as strum::VariantArray>::VARIANTS.iter();
        all.map(|fate| (fate.into(), self.records.get(fate).copied().unwrap_or(0)))
    }
}

/// A trigger on this node.
#[derive(Clone, Debug, Default)]
pub struct Shown {
    /// See there.
    pub counts: Counts,
    /// The age of the oldest record that waits in a partition that is led here.
    pub lag_millis: u64,
    /// Partitions that are led here, and whose last call has failed.
    pub failing: u64,
}

/// By the names of the triggers.
#[derive(Default)]
struct All(Mutex<BTreeMap<String, Counts>>);

fn lock(shared: &Shared) -> MutexGuard<'_, BTreeMap<String, Counts>> {
    shared.state::<All>().0.lock().unwrap_or_else(PoisonError::into_inner)
}

pub(super) fn add(
    env: &impl Environment,
    subscriber: &Subscriber,
    change: impl FnOnce(&mut Counts),
) {
    let mut all = lock(env.shared());
    match all.get_mut(subscriber.name()) {
        Some(counts) => change(counts),
        None => change(all.entry(subscriber.name().to_owned()).or_default()),
    }
}

/// All triggers of the cluster, by their names. Forgets the counts of those that are gone.
pub fn of_node(shared: &Shared, catalog: &Catalog, now: UnixMillis) -> BTreeMap<String, Shown> {
    let names = catalog
        .tables_with_triggers()
        .flat_map(|table| table.triggers.subscriptions().map(|it| table.trigger_name(it.since)));
    let mut all: BTreeMap<String, Shown> = names.map(|name| (name, Shown::default())).collect();
    lock(shared).retain(|name, counts| {
        all.get_mut(name).map(|shown| shown.counts = counts.clone()).is_some()
    });
    for (task, status) in shared.state::<Running>().lock().iter() {
        if let Task::Trigger(partition, since) = task
            && let Some(table) =
                catalog.partition(*partition).and_then(|it| catalog.table(&it.table))
            && let Some(shown) = all.get_mut(&table.trigger_name(*since))
        {
            shown.lag_millis = shown
                .lag_millis
                .max(status.behind_since.map_or(0, |it| now.0.saturating_sub(it.0)));
            shown.failing += u64::from(status.failures.count > 0);
        }
    }
    all
}
