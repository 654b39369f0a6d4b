//! What a `ClusterRestore` shows before it begins, and whether it does. Pure.

use stator_admin::api::{self, ArchivedState, Contents, Instants};
use stator_admin::cluster_restore::{BadChoice, Goal, Plan, PlannedTable};
use stator_model::UnixMillis;

use crate::figures::{moment, number, time};
use crate::kinds::{
    ClusterRestoreSpec, ClusterRestoreStatus, LostTable, Reason, RestorePhase, RestoredTable,
    StoredBackup, Verdict,
};

/// Backups in a status, at most. An object has room for about a megabyte.
const BACKUPS: usize = 1_000;

/// The cluster that is restored, if it is one of those that are `stored`.
pub(super) fn source<'a>(
    spec: &'a ClusterRestoreSpec,
    mut stored: Vec<String>,
    own: &str,
) -> Result<&'a str, Verdict> {
    stored.retain(|it| it != own);
    let (store, ids) = (spec.store(), stored.join(", "));
    let text = match &spec.cluster {
        Some(cluster) if stored.contains(cluster) => return Ok(cluster),
        _ if stored.is_empty() => {
            format!("the ObjectStore {store} has no other cluster: check its uri")
        }
        _ => format!(
            "set spec.cluster to one of the other clusters in the ObjectStore {store}: {ids}"
        ),
    };
    Err(Verdict::stalled(Reason::Unrestorable, text))
}

/// The plan that a spec asks for.
pub(super) fn draft(spec: &ClusterRestoreSpec, contents: &Contents) -> Result<Plan, Verdict> {
    let invalid = |text: &str| Verdict::stalled(Reason::InvalidSpec, text);
    let goal = match (&spec.restore_date_time, spec.latest == Some(true)) {
        (None, false) => Goal::CommonInstant,
        (None, true) => Goal::Latest,
        (Some(_), true) => return Err(invalid("spec: set restoreDateTime or latest, not both")),
        (Some(text), false) => Goal::At(UnixMillis(moment(text).ok_or_else(|| {
            invalid("spec.restoreDateTime: is a time after 1970, such as 2026-11-20T10:00:00Z")
        })?)),
    };
    Plan::new(contents, spec.tables.as_deref().unwrap_or_default(), goal).map_err(|bad| match bad {
        BadChoice::Table(_) => invalid(&format!("spec.tables: {bad}")),
        BadChoice::Second(_) => invalid(&format!("spec.restoreDateTime: {bad}")),
    })
}

/// Puts the plan into the status, and fixes it for the cluster `own` if the restore may begin.
pub(super) fn adopt(
    spec: &ClusterRestoreSpec,
    contents: &Contents,
    plan: Plan,
    own: &str,
    status: &mut ClusterRestoreStatus,
) -> Verdict {
    let chosen = spec.tables.as_deref().unwrap_or_default();
    let (count, lost) = (plan.tables.len(), plan.lost.len());
    status.notes = plan.notes(contents);
    status.restore_date_time =
        plan.instant.as_ref().map(|it| time(Instants::moment(it.at.saturating_add(1))));
    status.tables = plan.tables.into_iter().map(pending).collect();
    status.lost_tables = plan
        .lost
        .into_iter()
        .map(|(table_name, problem)| LostTable { table_name, problem })
        .collect();
    let costly = plan.instant.filter(|it| it.needs_consent() && spec.accept_loss != Some(true));
    let question = costly.map(|it| {
        format!(
            "the common instant, which {} limits, gives up {} seconds, and {} tables lack it: set acceptLoss to take it, or latest for \
             all that each table has, or choose tables",
            it.limited_by.as_deref().unwrap_or("restoreDateTime"), it.given_up_millis.div_ceil(1000), it.lacking.len()
        )
    });
    if spec.dry_run == Some(true) {
        let backups = contents
            .backups
            .iter()
            .rev()
            .filter(|it| chosen.is_empty() || chosen.contains(&it.table));
        status.backups = backups.take(BACKUPS).map(stored).collect();
        let next = question.as_deref().unwrap_or("read the status, then set dryRun to false");
        return Verdict::ready(
            Reason::DryRun,
            format!("{count} tables would come back, and {lost} would not; {next}"),
        );
    }
    if count == 0 {
        let text = "no table of this cluster can be restored: see status.lostTables, and check spec.cluster";
        return Verdict::stalled(Reason::InvalidSpec, text);
    }
    if let Some(question) = question {
        return Verdict::stalled(Reason::LossNotAccepted, question);
    }
    status.target_cluster = Some(own.to_owned());
    Verdict::reconciling(
        Reason::Restoring,
        format!("restoring {count} tables of the cluster {}", contents.cluster),
    )
}

fn pending(table: PlannedTable) -> RestoredTable {
    let (instant, backup_id) = match table.state {
        // As a text: tools that read numbers as floats would round it.
        ArchivedState::Instant(at) => (Some(at.to_string()), None),
        ArchivedState::Backup(id) => (None, Some(id)),
        ArchivedState::Latest => (None, None),
    };
    RestoredTable {
        table_name: table.name,
        table_id: table.id,
        restore_date_time: time(table.moment),
        instant,
        backup_id,
        phase: RestorePhase::Pending,
        item_count: None,
        problem: None,
    }
}

/// A table of the status, as the plan had it.
pub(super) fn planned(table: &RestoredTable) -> PlannedTable {
    let instant = table.instant.as_ref().and_then(|it| it.parse().ok()).map(ArchivedState::Instant);
    let backup = table.backup_id.clone().map(ArchivedState::Backup);
    PlannedTable {
        name: table.table_name.clone(),
        id: table.table_id.clone(),
        state: instant.or(backup).unwrap_or(ArchivedState::Latest),
        moment: table.restore_date_time.0.as_millisecond().unsigned_abs(),
    }
}

fn stored(backup: &api::Backup) -> StoredBackup {
    StoredBackup {
        backup_id: backup.id.clone(),
        backup_name: backup.name.clone(),
        table_name: backup.table.clone(),
        backup_creation_date_time: time(backup.created),
        backup_status: backup.status.name().to_owned(),
        item_count: number(backup.item_count),
    }
}
