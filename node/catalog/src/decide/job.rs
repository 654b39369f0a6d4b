//! Decisions about exports and imports.
//!
//! A job is done in parts, one after the other. The catalog takes only the next part, so a part counts once, even if
//! two nodes believe that they lead. An import begins with its table and ends with it, each in one entry.

use std::sync::Arc;
use std::time::Duration;

use stator_model::archive::DAY_MILLIS;
use stator_model::transfer::{Ending, Export, Extent, Import, Job, JobId, Progress, Task};
use stator_model::{Loading, TableDescription, TableStatus, UnixMillis};

use super::archive::set;
use crate::job::{EXPORTS, JOBS};
use crate::{
    Catalog, Change, Decision, FeatureLevel, JobCommand, JobRefusal, NewJob, NewTable, Outcome,
    Refusal,
};

#[cfg(test)]
mod tests;

/// How long after the end of a job its token still names it.
const TOKEN_MILLIS: u64 = 8 * 60 * 60 * 1000;
/// How far the end of an export may be ahead of this clock. One that names no time ends with the current second.
const AHEAD_MILLIS: u64 = 2000;

impl Catalog {
    pub(super) fn decide_job(
        &self,
        command: &JobCommand,
        now: UnixMillis,
    ) -> Result<Decision, Refusal> {
        match command {
            JobCommand::Export { new, table, export, shortest } => {
                self.begin_export(new, table, (export.clone(), *shortest), now)
            }
            JobCommand::Import { new, table, import } => self.begin_import(new, table, import, now),
            JobCommand::Advance(id, progress) => Ok(put(Vec::new(), self.advanced(*id, progress)?)),
            JobCommand::End(id, progress, ending) => self.end_job(*id, progress, ending, now),
            JobCommand::Expire => {
                let expired = self.jobs().filter(|job| job.expires().is_some_and(|at| at <= now));
                Ok(set(expired.map(|job| Change::RemoveJob(job.id)).collect()))
            }
        }
    }

    fn begin_export(
        &self,
        new: &NewJob,
        name: &str,
        (export, shortest): (Export, Duration),
        now: UnixMillis,
    ) -> Result<Decision, Refusal> {
        if let Some(known) = self.job_of_token(new, true, now) {
            let is_same =
                known.export().is_some_and(|known| is_same_request(known, export.clone()));
            return repeated(
                known,
                is_same && known.table.name == name && known.place == new.place,
            );
        }
        let table = self.named(name)?;
        let earliest = table.window_start(now).filter(|_| table.status != TableStatus::Deleting);
        let earliest = earliest.ok_or_else(|| JobRefusal::NoRecovery(name.to_owned()))?;
        self.check_level(true, FeatureLevel::ARCHIVE)?;
        self.check_level(
            export.filter.is_some() || export.kms_key.is_some(),
            FeatureLevel::EXPORT_OPTIONS,
        )?;
        check_extent(export.extent, shortest, (table.created, earliest), now)?;
        if self.jobs_under_way().filter_map(|job| job.export()).count() >= EXPORTS {
            return Err(JobRefusal::TooManyExports.into());
        }
        Ok(self.begun(Vec::new(), new, Arc::clone(table), Task::Export(export), now))
    }

    fn begin_import(
        &self,
        new: &NewJob,
        table: &NewTable,
        import: &Import,
        now: UnixMillis,
    ) -> Result<Decision, Refusal> {
        let task = Task::Import(import.clone());
        if let Some(known) = self.job_of_token(new, false, now) {
            let is_same = known.task == task && known.place == new.place;
            return repeated(known, is_same && known.table.name == table.name);
        }
        let table = NewTable { loading: Some(Loading::Import), ..table.clone() };
        let created = self.create_table(&table, now)?;
        let Outcome::Creating(table) = created.outcome else { return Ok(created) };
        Ok(self.begun(created.changes, new, table, task, now))
    }

    fn job_of_token(&self, new: &NewJob, is_export: bool, now: UnixMillis) -> Option<&Arc<Job>> {
        new.token.as_ref()?;
        self.jobs().find(|job| {
            (job.token == new.token && job.export().is_some() == is_export)
                && job.end.as_ref().is_none_or(|(at, _)| now.0.saturating_sub(at.0) < TOKEN_MILLIS)
        })
    }

    fn begun(
        &self,
        mut changes: Vec<Change>,
        new: &NewJob,
        table: Arc<TableDescription>,
        task: Task,
        now: UnixMillis,
    ) -> Decision {
        let mut id = JobId { started: now, tag: new.tag };
        while self.job(id).is_some() {
            id.tag = id.tag.wrapping_add(1);
        }
        if self.jobs().count() >= JOBS {
            let oldest = self.jobs().find(|job| job.end.is_some());
            changes.extend(oldest.map(|job| Change::RemoveJob(job.id)));
        }
        let NewJob { token, requester, place, .. } = new.clone();
        let requester =
            requester.filter(|_| self.check_level(true, FeatureLevel::AWS_POLICIES).is_ok());
        put(
            changes,
            Job {
                id,
                token,
                requester,
                table,
                place,
                task,
                progress: Progress::default(),
                end: None,
            },
        )
    }

    fn advanced(&self, id: JobId, progress: &Progress) -> Result<Job, JobRefusal> {
        let is_next = |job: &&Arc<Job>| {
            job.end.is_none() && job.progress.parts.checked_add(1) == Some(progress.parts)
        };
        let job = self.job(id).filter(is_next).ok_or(JobRefusal::Overtaken(id))?;
        Ok(Job { progress: progress.clone(), ..Job::clone(job) })
    }

    fn end_job(
        &self,
        id: JobId,
        progress: &Progress,
        ending: &Ending,
        now: UnixMillis,
    ) -> Result<Decision, Refusal> {
        let mut job = self.advanced(id, progress)?;
        job.progress.files.clear();
        let filled = self.table(&job.table.id).filter(|it| it.loading == Some(Loading::Import));
        let (changes, ending) = match (&job.task, filled) {
            (Task::Export(_), _) => (Vec::new(), ending.clone()),
            (Task::Import(_), None) => (Vec::new(), Ending::Cancelled),
            (Task::Import(_), Some(table)) if ending.keeps_table() => {
                (self.imported(table.id)?.changes, ending.clone())
            }
            (Task::Import(_), Some(table)) => {
                (self.cancel_load(&table.name, now)?.changes, ending.clone())
            }
        };
        Ok(put(changes, Job { end: Some((now, ending)), ..job }))
    }
}

fn put(mut changes: Vec<Change>, job: Job) -> Decision {
    let job = Arc::new(job);
    changes.push(Change::PutJob(Arc::clone(&job)));
    Decision { changes, outcome: Outcome::Job(job) }
}

fn repeated(known: &Arc<Job>, is_same: bool) -> Result<Decision, Refusal> {
    if !is_same {
        return Err(JobRefusal::Conflict.into());
    }
    Ok(Decision { changes: Vec::new(), outcome: Outcome::Job(Arc::clone(known)) })
}

/// Whether two requests asked for the same. If they named no time, they came at different ones.
fn is_same_request(known: &Export, mut asked: Export) -> bool {
    if !asked.is_timed {
        let (Extent::Full(end) | Extent::Incremental { to: end, .. }) = &mut asked.extent;
        (_, *end) = known.extent.span();
    }
    *known == asked
}

fn check_extent(
    extent: Extent,
    shortest: Duration,
    (created, earliest): (UnixMillis, UnixMillis),
    now: UnixMillis,
) -> Result<(), JobRefusal> {
    let (from, to) = extent.span();
    if let Extent::Incremental { .. } = extent {
        let period = to.0.saturating_sub(from.0);
        if from < created.whole_second() {
            return Err(JobRefusal::BeforeCreation(created));
        } else if Duration::from_millis(period) < shortest {
            return Err(JobRefusal::ShortPeriod);
        } else if period > DAY_MILLIS {
            return Err(JobRefusal::LongPeriod);
        }
    }
    if from < earliest.whole_second() || to.0 > now.0 + AHEAD_MILLIS {
        return Err(JobRefusal::OutsideWindow);
    }
    Ok(())
}
