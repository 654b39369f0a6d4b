//! What a `Table` says about its restore, and whether that has happened. Pure.

use kube::ResourceExt;
use stator_admin::api::{self, Owner, RestoreSource, RestoredState, Restoring, TableStatus};

use super::owner;
use crate::figures::{number, time};
use crate::kinds::{Reason, RestoreStatus, Table, TableObjectStatus, Verdict};

/// The latest second of a table that serves is at most so long before its copy is created.
const LATEST_MILLIS: u64 = 60_000;

/// Whether an object would take over a table that it has not created.
pub(super) fn is_takeover(object: &Table, there: &api::Table) -> bool {
    // Owners are names, so the owner may be an earlier object of this name.
    let is_new = object
        .status
        .as_ref()
        .is_none_or(|it| it.accepted_generation.is_none() && it.table_arn.is_none());
    let is_older = object.creation_timestamp().is_some_and(|it| time(there.created) < it);
    there.status != TableStatus::Deleting
        && (there.owner != Owner::Object(owner(object)) || (is_new && is_older))
}

/// The verdict unless a table is known to come from this source. There is no source if its Backup is gone.
pub(super) fn mismatch(source: Option<&RestoreSource>, there: &api::Table) -> Option<Verdict> {
    let restore = there.restore.as_ref().or(there.restored.as_ref());
    if source.zip(restore).is_some_and(|(source, it)| is_from(source, it, there.created)) {
        return None;
    }
    let past = restore.map_or("has no record of a restore".to_owned(), |it| {
        format!("came from {}", origin(&summary_of(it)))
    });
    let text = format!(
        "restoreFrom is not carried out: the table {} exists, and {past}. To keep it, remove restoreFrom; to replace it, delete the \
         table: docs/operations/backups-on-kubernetes.md, \"Roll a table back\"",
        there.name
    );
    Some(Verdict::stalled(Reason::NotRestored, text))
}

fn is_from(source: &RestoreSource, restore: &Restoring, created: u64) -> bool {
    let is_state = match (&source.state, &restore.backup) {
        (RestoredState::Backup(id), backup) => backup.as_ref() == Some(id),
        (RestoredState::At(_) | RestoredState::Latest, Some(_)) => false,
        (RestoredState::At(moment), None) => !restore.to_the_end && *moment == restore.moment,
        (RestoredState::Latest, None) if source.cluster.is_some() => restore.to_the_end,
        (RestoredState::Latest, None) => {
            !restore.to_the_end && created.abs_diff(restore.moment) < LATEST_MILLIS
        }
    };
    is_state
        && source.table == restore.table
        && source.cluster.as_ref().is_none_or(|it| *it == restore.cluster)
}

/// The summary of a table whose status had `before`.
pub(super) fn summary(there: &api::Table, before: Option<RestoreStatus>) -> Option<RestoreStatus> {
    if let Some(restore) = &there.restore {
        return Some(summary_of(restore));
    }
    // Below feature level 12 the nodes forget a restore at its end.
    let known = there.restored.as_ref().map(summary_of).or_else(|| before.clone())?;
    let counted =
        before.filter(|it| origin(it) == origin(&known)).and_then(|it| it.restored_item_count);
    let restore_in_progress = there.status == TableStatus::Creating;
    let count = there.item_count.filter(|_| !restore_in_progress).map(number);
    Some(RestoreStatus {
        restore_in_progress,
        partitions_left: 0,
        restored_item_count: counted.or(count),
        ..known
    })
}

fn summary_of(restore: &Restoring) -> RestoreStatus {
    RestoreStatus {
        source_table_name: restore.table.clone(),
        source_cluster: restore.cluster.clone(),
        source_backup_id: restore.backup.clone(),
        restore_date_time: time(restore.moment),
        restore_in_progress: true,
        expected_item_count: number(restore.expected_items),
        restored_item_count: None,
        partitions_left: number(restore.partitions_left),
    }
}

fn origin(summary: &RestoreStatus) -> String {
    let RestoreStatus { source_table_name: table, source_cluster: cluster, .. } = summary;
    let backup =
        summary.source_backup_id.as_ref().map(|id| format!(" (backup {id})")).unwrap_or_default();
    format!(
        "the table {table} of the cluster {cluster} as it was at {}{backup}",
        summary.restore_date_time.0
    )
}

/// The text of the Event, if this status is the first with a complete restore.
pub(super) fn completion(before: &TableObjectStatus, status: &TableObjectStatus) -> Option<String> {
    let before = before.restore_summary.as_ref();
    let summary = status.restore_summary.as_ref().filter(|it| before != Some(it))?;
    Some(format!(
        "restored from {}; it has {} items",
        origin(summary),
        summary.restored_item_count?
    ))
}

/// How far the restore into a table is.
pub(super) fn progress(restore: &Restoring, there: &api::Table) -> Verdict {
    let Restoring { table, cluster, expected_items, partitions_left, .. } = restore;
    let (moment, all) = (time(restore.moment).0, there.partitions);
    let state = match restore.to_the_end {
        true => format!(
            "with its last changes (all up to {moment}; later transactions may be incomplete)"
        ),
        false => format!("as it was at {moment}"),
    };
    let items = there.item_count.unwrap_or(0);
    let text = format!(
        "restoring the table {table} of the cluster {cluster} {state}: {items} of about {expected_items} items, {partitions_left} of \
         {all} partitions left"
    );
    match &restore.problem {
        None => Verdict::reconciling(Reason::Restoring, text),
        Some(problem) => {
            let text =
                format!("{problem}; the nodes retry; to give up, delete this object; {text}");
            Verdict::stalled(Reason::RestoreFailing, text)
        }
    }
}
