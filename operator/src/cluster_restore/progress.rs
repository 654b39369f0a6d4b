//! The status of a `ClusterRestore` that has begun: which steps follow from it, and what a round of steps changes in it. Pure.

use std::collections::BTreeMap;

use stator_admin::api::{self, Owner, RestoreStep};
use stator_admin_client::cluster_restore::{Progress, State};

use super::plan::planned;
use crate::figures::number;
use crate::kinds::{
    ClusterRestoreSpec, ClusterRestoreStatus, Reason, RestorePhase, RestoredTable, Verdict,
};

/// The tables of the cluster by their names.
type Tables = BTreeMap<String, api::Table>;

/// The steps that are left, for each table of the status in its order.
pub(super) fn next_round(
    spec: &ClusterRestoreSpec,
    status: &ClusterRestoreStatus,
    here: &Tables,
) -> Vec<Progress> {
    let next = |table: &RestoredTable| {
        // A Table object sets the time to live itself, and a table that was deleted since needs none.
        let is_released_here = spec.release_expiry == Some(true)
            && here
                .get(&table.table_name)
                .is_some_and(|it| it.owner == Owner::Api && it.restored.is_some());
        let steps: &[RestoreStep] = match table.phase {
            RestorePhase::Pending => &[RestoreStep::Begin, RestoreStep::Finish],
            RestorePhase::Filling => &[RestoreStep::Finish],
            RestorePhase::Finishing => &[],
            RestorePhase::Restored if is_released_here => &[RestoreStep::ReleaseExpiry],
            RestorePhase::Restored | RestorePhase::Released => {
                return Progress { table: planned(table), steps: &[], state: State::Done };
            }
        };
        Progress::new(planned(table), steps)
    };
    status.tables.iter().map(next).collect()
}

/// Takes over how a round has ended.
pub(super) fn record(
    spec: &ClusterRestoreSpec,
    round: &[Progress],
    here: &Tables,
    status: &mut ClusterRestoreStatus,
) -> Verdict {
    let mut failure = None;
    for (table, progress) in status.tables.iter_mut().zip(round) {
        let there = here.get(&table.table_name);
        if matches!(table.phase, RestorePhase::Filling | RestorePhase::Finishing) {
            table.item_count = there.and_then(|it| it.item_count).map(number).or(table.item_count);
        }
        table.phase = phase_after(spec, table.phase, progress, there.is_some());
        let is_failing;
        (table.problem, is_failing) = match &progress.state {
            State::Done => (None, false),
            State::Waiting(why) => (why.clone(), there.is_some_and(|it| it.restore.is_some())),
            State::Failed(why) => (Some(why.clone()), true),
        };
        let problem = table.problem.as_ref().filter(|_| is_failing);
        failure = failure.or(problem.map(|why| format!("{} is retried: {why}", table.table_name)));
    }
    let (back, all) = (status.tables.iter().filter(|it| it.phase.is_back()).count(), round.len());
    let items: i64 = status.tables.iter().filter_map(|it| it.item_count).sum();
    status.progress = Some(format!("{back}/{all}"));
    let text = format!("{back} of {all} tables are back, with {items} items");
    match failure {
        Some(failure) => Verdict::stalled(Reason::RestoreFailing, format!("{text}; {failure}")),
        None => verdict(spec, status, text),
    }
}

fn phase_after(
    spec: &ClusterRestoreSpec,
    before: RestorePhase,
    progress: &Progress,
    exists: bool,
) -> RestorePhase {
    match (&progress.state, progress.steps) {
        (_, []) if before.is_back() && spec.release_expiry == Some(true) => RestorePhase::Released,
        _ if before.is_back() => before,
        (State::Done, _) => RestorePhase::Restored,
        (State::Failed(_), _) if !exists => RestorePhase::Pending,
        (_, []) => RestorePhase::Finishing,
        (_, [RestoreStep::Finish]) => RestorePhase::Filling,
        _ => RestorePhase::Pending,
    }
}

fn verdict(spec: &ClusterRestoreSpec, status: &ClusterRestoreStatus, mut text: String) -> Verdict {
    let is_released = spec.release_expiry == Some(true);
    let last = if is_released { RestorePhase::Released } else { RestorePhase::Restored };
    if status.tables.iter().any(|it| it.phase != last) {
        text.extend(
            status.tables.iter().find_map(|it| {
                Some(format!("; {} waits: {}", it.table_name, it.problem.as_ref()?))
            }),
        );
        return Verdict::reconciling(Reason::Restoring, text);
    }
    if !is_released {
        text += "; no item expires until you set releaseExpiry";
    }
    if let Some(first) = status.lost_tables.first() {
        text += &format!(
            "; status.lostTables has {} that are not back, such as {}",
            status.lost_tables.len(),
            first.table_name
        );
        if spec.accept_loss != Some(true) {
            return Verdict::stalled(
                Reason::LossNotAccepted,
                text + ": set acceptLoss to do without them",
            );
        }
    }
    Verdict::ready(Reason::Restored, text)
}
