//! What a schedule does now: a pure function of its object, and the tables and Backups of its namespace.

use std::collections::BTreeMap;
use std::sync::Arc;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::core::Selector;

use super::{RETENTION, SCHEDULE};
use crate::backup::generated_name;
use crate::backup::verify::{self, VERIFY};
use crate::cron::Cron;
use crate::kinds::{
    Backup, BackupPhase, BackupSchedule, BackupScheduleSpec, BackupScheduleStatus, BackupSettings,
    BackupSpec, ConcurrencyPolicy, Reason, Reference, Table, Verdict,
};

/// Available Backups of a table that are kept if neither a limit nor a retention is given.
const HISTORY: i64 = 7;

/// See the module.
#[derive(Debug)]
pub(super) struct Plan {
    pub(super) create: Vec<Backup>,
    /// Names of Backups that have another retention than the schedule.
    pub(super) annotate: Vec<String>,
    /// Names of Backups.
    pub(super) delete: Vec<String>,
    /// Why backups that were due are not made.
    pub(super) skipped: Vec<String>,
    pub(super) verdict: Verdict,
    /// With the conditions as they were.
    pub(super) status: BackupScheduleStatus,
}

/// The Backups of a schedule by the names of their Table objects, the newest first.
type History<'a> = BTreeMap<&'a str, Vec<&'a Backup>>;

pub(super) fn plan(
    schedule: &BackupSchedule,
    tables: &[Arc<Table>],
    backups: &[Arc<Backup>],
    now: Timestamp,
) -> Plan {
    let (spec, history) = (&schedule.spec, history(schedule, backups));
    let mut status = schedule.status.clone().unwrap_or_default();
    let available = history.values().flatten().filter(|it| is_available(it));
    let verified = available.clone().filter_map(|it| it.status.as_ref()?.verification.as_ref());
    status.last_verified_time = verified.map(|it| it.completion_time.clone()).max();
    status.last_successful_time = available.filter_map(|it| it.creation_timestamp()).max();
    status.next_schedule_time = None;
    let (create, annotate, delete, skipped) = Default::default();
    let text = "no Backups are created or deleted while suspend is true";
    let suspended = Verdict::ready(Reason::Suspended, text);
    let mut plan = Plan { create, annotate, delete, skipped, verdict: suspended, status };
    let differing =
        history.values().flatten().filter(|it| it.annotations().get(RETENTION) != spec.retention());
    plan.annotate = differing.map(|it| it.name_any()).collect();
    let invalid = |text: String| Verdict::stalled(Reason::InvalidSpec, text);
    let cron =
        Cron::read(&spec.schedule, spec.time_zone.as_deref()).map_err(|it| format!("spec.{it}"));
    let (cron, selected) = match cron.and_then(|cron| Ok((cron, selected(spec, tables)?))) {
        Ok(read) => read,
        Err(text) => return Plan { verdict: invalid(text), ..plan },
    };
    let Some(next) = cron.next(now) else {
        return Plan { verdict: invalid("spec.schedule: there is no such day".to_owned()), ..plan };
    };
    if spec.suspend == Some(true) {
        return plan;
    }
    plan.status.next_schedule_time = Some(Time(next));
    let since = plan.status.last_schedule_time.clone().or_else(|| schedule.creation_timestamp());
    if let Some(due) = cron.last(now).filter(|due| since.is_some_and(|since| since.0 < *due)) {
        plan.status.last_schedule_time = Some(Time(due));
        let late = now.duration_since(due).as_secs();
        if spec.starting_deadline_seconds.is_some_and(|most| late > most) {
            plan.skipped.push(format!("the backups of {due} are {late} seconds late"));
        } else {
            for table in &selected {
                plan.begin(schedule, table, history.get(&**table).map_or(&[], |it| it), due);
            }
        }
    }
    plan.delete.extend(history.values().flat_map(|backups| outdated(spec, backups, now)));
    Plan { verdict: verdict(&selected, &history, next), ..plan }
}

impl Plan {
    /// Begins the backup of a table that is due, as far as the `earlier` ones allow.
    fn begin(
        &mut self,
        schedule: &BackupSchedule,
        table: &str,
        earlier: &[&Backup],
        due: Timestamp,
    ) {
        let stem = format!("{}-{table}", schedule.name_any());
        let name = generated_name(&stem, &due.strftime("%Y%m%d-%H%M").to_string());
        if earlier.iter().any(|it| it.name_any() == name) {
            return;
        }
        let mut under_way = earlier.iter().filter(|it| !has_ended(it)).map(|it| it.name_any());
        match schedule.spec.concurrency_policy.unwrap_or_default() {
            ConcurrencyPolicy::Allow => {}
            ConcurrencyPolicy::Replace => self.delete.extend(under_way),
            ConcurrencyPolicy::Forbid => {
                if let Some(other) = under_way.next() {
                    self.skipped.push(format!("{name} is skipped: {other} is still being made"));
                    return;
                }
            }
        }
        // IMPORTANT: the nodes delete a backup at the end of its retention, even if it is the last one.
        let template = schedule.spec.template.clone().unwrap_or_default();
        let settings = BackupSettings { retention: None, ..template };
        let table_ref = Reference { name: table.to_owned() };
        let mut backup =
            Backup::new(&name, BackupSpec { table_ref, settings, deletion_policy: None });
        backup.labels_mut().insert(SCHEDULE.to_owned(), schedule.name_any());
        backup
            .annotations_mut()
            .extend(schedule.spec.retention().map(|it| (RETENTION.to_owned(), it.clone())));
        if schedule.spec.verify == Some(true) {
            backup.annotations_mut().insert(VERIFY.to_owned(), "true".to_owned());
        }
        self.create.push(backup);
    }
}

fn history<'a>(schedule: &BackupSchedule, backups: &'a [Arc<Backup>]) -> History<'a> {
    let mut history = History::new();
    for backup in backups.iter().filter(|it| it.metadata.deletion_timestamp.is_none()) {
        if backup.labels().get(SCHEDULE) == schedule.metadata.name.as_ref() {
            history.entry(&backup.spec.table_ref.name).or_default().push(backup);
        }
    }
    for backups in history.values_mut() {
        backups.sort_by_key(|it| std::cmp::Reverse((it.creation_timestamp(), it.name_any())));
    }
    history
}

/// The names of the Table objects that are backed up.
fn selected(spec: &BackupScheduleSpec, tables: &[Arc<Table>]) -> Result<Vec<String>, String> {
    let selector = spec.table_selector.clone().map(Selector::try_from).transpose();
    selector.map_err(|error| format!("spec.tableSelector: {error}"))?;
    let is_selected =
        |table: &&Arc<Table>| table.metadata.deletion_timestamp.is_none() && spec.selects(table);
    let mut names: Vec<_> = tables.iter().filter(is_selected).map(|it| it.name_any()).collect();
    names.sort();
    Ok(names)
}

/// The names of those Backups of one table that are not kept any more.
fn outdated(spec: &BackupScheduleSpec, backups: &[&Backup], now: Timestamp) -> Vec<String> {
    let retention = spec.template.as_ref().and_then(BackupSettings::retention_seconds);
    let most = spec.successful_backups_history_limit.or(retention.is_none().then_some(HISTORY));
    let is_expired = |backup: &Backup| {
        let age = backup.creation_timestamp().map(|it| now.duration_since(it.0).as_secs());
        age.zip(retention).is_some_and(|(age, retention)| age >= retention.into())
    };
    // One that is damaged may be repaired, so it has its time like the others.
    let is_complete =
        |it: &Backup| matches!(it.phase(), Some(BackupPhase::Available | BackupPhase::Damaged));
    // IMPORTANT: the newest that is available stays, however old it is.
    let newest = backups.iter().find(|it| is_available(it)).map(|it| it.name_any());
    let older = (0..).zip(backups.iter().filter(|it| is_complete(it))).skip(1);
    let older = older.filter(|(_, it)| Some(it.name_any()) != newest);
    let old = older.filter(|(newer, it)| most.is_some_and(|most| *newer >= most) || is_expired(it));
    let failed = (0..).zip(backups.iter().filter(|it| has_ended(it) && !is_complete(it)));
    let failed =
        failed.filter(|(newer, _)| *newer >= spec.failed_backups_history_limit.unwrap_or(1));
    old.chain(failed).map(|(_, backup)| backup.name_any()).collect()
}

fn verdict(selected: &[String], history: &History<'_>, next: Timestamp) -> Verdict {
    let last = |table: &String| {
        history.get(&**table)?.iter().find(|it| has_ended(it) && !is_unverified(it))
    };
    let failure = |it: &&Backup| Some((it.name_any(), it.status.as_ref()?.failure.clone()?));
    let is_damaged = |it: &&&Backup| it.phase() == Some(BackupPhase::Damaged);
    if let Some(damaged) = selected.iter().filter_map(last).find(is_damaged) {
        let text = format!("the Backup {} cannot be restored", damaged.name_any());
        return Verdict::stalled(Reason::BackupDamaged, text);
    }
    if let Some((name, why)) = selected.iter().filter_map(last).find_map(failure) {
        return Verdict::stalled(
            Reason::BackupFailed,
            format!("the Backup {name} has failed: {why}"),
        );
    }
    match selected.len() {
        0 => Verdict::reconciling(Reason::WaitingForTable, "it selects no Table"),
        count => Verdict::ready(Reason::Scheduled, format!("next at {next}; tables: {count}")),
    }
}

/// Whether it waits for its first verification.
fn is_unverified(backup: &Backup) -> bool {
    backup.phase() == Some(BackupPhase::Available)
        && verify::requested(backup).is_some()
        && backup.status.as_ref().is_some_and(|it| it.verification.is_none())
}

pub(super) fn is_available(backup: &Backup) -> bool {
    backup.phase() == Some(BackupPhase::Available) && !is_unverified(backup)
}

fn has_ended(backup: &Backup) -> bool {
    backup.phase().is_some_and(|phase| phase != BackupPhase::Creating)
}
