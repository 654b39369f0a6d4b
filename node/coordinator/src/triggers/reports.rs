//! What the leader of each partition reports about each trigger.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use stator_admin::api::trigger::LastFailure;
use stator_catalog::{Catalog, NodeState};
use stator_model::{DescriptionVersion, TableId, Timestamp};
use stator_replica::trigger::{self, Progress};

use super::question::{self, Answer, Question};
use super::subscriber::{Subscriber, begun_with};
use super::{UNREADABLE, lease, table_of, tasks};
use crate::{Environment, Task, replica};

/// A trigger in one partition. Nodes from before feature level 15 send only the fields up to `error`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Report {
    partition: u64,
    since: u64,
    pub(super) lag_millis: u64,
    pub(super) lost: u64,
    pub(super) error: Option<String>,
    /// No task works by its present settings yet.
    pub(super) is_starting: bool,
    /// The first change after the noted position, as the bits of its timestamp.
    pub(super) first_waiting: Option<u64>,
    /// The version of the initial load whose end it has noted.
    pub(super) has_loaded: Option<u64>,
    /// The table is deleted, and no change waits.
    pub(super) is_drained: bool,
    pub(super) waits_for_lease: bool,
    // The rest is of the stored outcomes.
    pub(super) discarded: u64,
    pub(super) diverted: u64,
    pub(super) loaded: u64,
    pub(super) last_discard: u64,
    pub(super) last_delivery: u64,
    pub(super) last_failure: Option<LastFailure>,
}

/// Those of the partitions that are led here, and know their triggers.
pub(super) fn of_node(env: &impl Environment) -> Vec<Report> {
    let waited_for = lease::waited_for(env);
    env.view(tasks).into_iter().filter_map(|task| of_task(env, task, &waited_for)).collect()
}

fn of_task(env: &impl Environment, task: Task, waited_for: &[String]) -> Option<Report> {
    let Task::Trigger(partition, since) = task else { return None };
    let (table, handle) = (table_of(env, partition)?, replica(env, partition)?);
    let progress = trigger::progress(env.engine(), &handle, table.triggers.subscription(since)?);
    let Progress { position, lost, load, outcomes, is_closed, .. } =
        env.readable(partition, UNREADABLE, progress)??;
    // IMPORTANT: after the look at whether the partition is closed.
    let first = trigger::first_after(env.engine(), &handle, position);
    let first = env.readable(partition, UNREADABLE, first)?;
    let address = || Some(Subscriber::of(env, &table, since)?.ok()?.settings.target.address());
    let status = task.update(env, |status| status.clone());
    let is_current =
        status.as_ref().is_some_and(|it| it.trigger.as_ref() == begun_with(&table, since));
    let status = status.unwrap_or_default();
    Some(Report {
        partition: partition.get(),
        since: since.get(),
        lag_millis: status.behind_since.map_or(0, |it| env.wall().0.saturating_sub(it.0)),
        lost,
        error: status.failures.last.filter(|_| is_current),
        is_starting: !is_current,
        first_waiting: first.map(Timestamp::bits),
        has_loaded: load.filter(|pass| pass.next.is_none()).map(|pass| pass.version.get()),
        is_drained: is_closed && first.is_none(),
        waits_for_lease: !waited_for.is_empty()
            && address().is_some_and(|it| waited_for.contains(&it)),
        discarded: outcomes.discarded,
        diverted: outcomes.diverted,
        loaded: outcomes.loaded,
        last_discard: outcomes.last_discard,
        last_delivery: outcomes.last_delivery,
        last_failure: outcomes.last_error.map(|error| LastFailure {
            at: error.at,
            partition: partition.to_string(),
            sequence_number: error.record.map(|bits| Timestamp::from_bits(bits).sequence_number()),
            message: error.message,
        }),
    })
}

/// Those of the whole cluster, by partition and version.
#[derive(Default)]
pub(super) struct Reports(BTreeMap<(u64, u64), Report>);

impl Reports {
    /// Asks all nodes.
    pub(super) async fn gather(env: &impl Environment, catalog: &Catalog) -> Self {
        let is_needed = catalog.tables_with_triggers().next().is_some();
        let nodes = catalog.nodes().filter(|node| is_needed && node.state != NodeState::Lost);
        let asked = nodes.map(|node| question::ask(env, node.id, &Question::Status));
        let mut all = Self::default();
        for answer in env.all(asked.collect()).await {
            if let Some(Answer::Status(reports)) = answer {
                all.0.extend(reports.into_iter().map(|it| ((it.partition, it.since), it)));
            }
        }
        all
    }

    /// One for each partition of a table; `None` where there is none.
    pub(super) fn of<'a>(
        &'a self,
        catalog: &'a Catalog,
        table: TableId,
        since: DescriptionVersion,
    ) -> impl Iterator<Item = Option<&'a Report>> {
        let partitions = catalog.partitions_of(table).iter();
        partitions.map(move |partition| self.0.get(&(partition.id.get(), since.get())))
    }
}
