//! Does the work of exports and imports, on the node that leads the catalog.
//!
//! A job is done in parts, and the catalog notes each. An attempt begins behind the last part that is noted, so it does not matter
//! which node makes it, or how the one before ended. What an attempt wrote beyond that part is written again, under the same
//! names. A node that no longer leads stops at its next part, which the catalog refuses.
//!
//! A job whose store fails is tried again and again, and is FAILED after a day without progress.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::future::{Either, select};
use futures_util::stream::FuturesUnordered;
use stator_archive::BucketError;
use stator_catalog::{Command, JobCommand, Outcome};
use stator_model::PartitionId;
use stator_model::transfer::{Ending, Job, JobId, Progress, Task};
use stator_operation::Reply;
use stator_operation::transfer::{self, Occasion, Start};
use stator_protocol::ApiError;

use crate::archive::StoreError;
use crate::base::catalog::{self, NotMade};
use crate::{DEADLINE, Environment, Observation, leader_of};

mod bad_rows;
mod completeness;
mod export;
mod import;
mod place;
mod rights;

/// Jobs that are worked on at one time. Each may hold some 100 MB; the others wait, the oldest first.
const AT_ONCE: usize = 4;
/// How often jobs are looked for while the catalog does not change.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// The longest pause between two attempts.
const LONGEST_PAUSE: Duration = Duration::from_secs(60);
/// How long a job may make no progress.
const PATIENCE: Duration = Duration::from_secs(24 * 60 * 60);
/// How often records are looked at that may have had their time.
const EXPIRE_EVERY: Duration = Duration::from_secs(600);

/// Has the catalog begin a job, if it is led here.
pub(crate) async fn start(
    here: &impl Environment,
    start: &Start,
    requester: Option<String>,
) -> Result<Reply, NotMade> {
    if let Some(table) = start.new_table() {
        here.may_change(start.operation(), table.name())?;
        if leader_of(here, PartitionId::CATALOG) == Some(here.id()) {
            here.has_room()?;
        }
    }
    let [a, b, c, d, ..] = here.secret();
    let occasion = Occasion {
        requester,
        now: here.wall(),
        tag: u32::from_be_bytes([a, b, c, d]),
        random: here.secret(),
        partitions: here.first_partitions(),
        shortest_period: here.settings().shortest_export,
    };
    match catalog::propose(here, start.validate(here.service(), occasion)?).await? {
        Ok(Outcome::Job(job)) => Ok(transfer::described(&job, here.service())),
        Ok(_) => Err(ApiError::internal().into()),
        Err(refusal) => Err(start.refused(&refusal).into()),
    }
}

/// Why an attempt has not done the whole job.
enum Stop {
    /// No other attempt would.
    Ended(Ending),
    /// Something that may pass.
    Problem(String),
    /// The archive has not caught up yet, or this node no longer leads.
    Later,
}

impl From<BucketError> for Stop {
    fn from(error: BucketError) -> Self {
        Self::Problem(format!("the object store fails: {error}"))
    }
}

impl From<StoreError> for Stop {
    fn from(error: StoreError) -> Self {
        Self::Problem(error.to_string())
    }
}

/// Since when the attempts of a job have stopped at the same part.
struct Stalled {
    parts: u32,
    since: Duration,
    until: Duration,
}

/// Does all jobs while the catalog is led here, for ever. It parses and compresses megabytes at a time: not for a thread that requests
/// or uploads need.
pub async fn run(here: &impl Environment) {
    let mut attempts = FuturesUnordered::new();
    let (mut running, mut stalled) = (Vec::new(), BTreeMap::<JobId, Stalled>::new());
    let mut expired = here.now();
    loop {
        let (jobs, now) = (to_do(here), here.now());
        stalled.retain(|id, _| jobs.iter().any(|job| job.id == *id));
        for job in &jobs {
            let known = stalled.get(&job.id).filter(|it| it.parts == job.progress.parts);
            let is_due = known.is_none_or(|it| it.until <= now);
            if is_due && running.len() < AT_ONCE && !running.contains(&job.id) {
                running.push(job.id);
                let is_last = known.is_some_and(|it| now - it.since >= PATIENCE);
                attempts.push(attempt(here, job.id, is_last));
            }
        }
        if attempts.is_empty() {
            if now - expired >= EXPIRE_EVERY {
                expired = now;
                expire(here).await;
            }
            here.changed(LOOK_EVERY).await;
        } else if let Either::Left((Some((id, parts)), _)) =
            select(attempts.next(), pin!(here.changed(LOOK_EVERY))).await
        {
            running.retain(|other| *other != id);
            let now = here.now();
            let since = stalled.get(&id).filter(|it| it.parts == parts).map_or(now, |it| it.since);
            let until = now + (now - since).clamp(LOOK_EVERY, LONGEST_PAUSE);
            stalled.insert(id, Stalled { parts, since, until });
        }
    }
}

fn to_do(here: &impl Environment) -> Vec<Arc<Job>> {
    let jobs: Vec<_> = here.view(|picture| picture.catalog.jobs_under_way().cloned().collect());
    let is_led_here = || leader_of(here, PartitionId::CATALOG) == Some(here.id());
    if jobs.is_empty() || is_led_here() { jobs } else { Vec::new() }
}

async fn expire(here: &impl Environment) {
    let is_due = |job: &Arc<Job>| job.expires().is_some_and(|at| at <= here.wall());
    if here.view(|picture| picture.catalog.jobs().any(is_due)) {
        // Other nodes are refused. The leader looks again.
        let _ = catalog::propose(here, Command::Job(JobCommand::Expire)).await;
    }
}

/// Works on a job until it ends or is stopped, and returns how many parts are done. If it `is_last`, a problem ends the job.
async fn attempt(here: &impl Environment, id: JobId, is_last: bool) -> (JobId, u32) {
    let is_current = catalog::catch_up(here, here.now() + DEADLINE).await;
    let job = here.view(|picture| picture.catalog.job(id).cloned());
    let Some(job) = job.filter(|job| is_current && job.end.is_none()) else { return (id, 0) };
    let mut noted = Noting { id, progress: job.progress.clone() };
    let stopped = match &job.task {
        Task::Export(export) => export::run(here, &job, *export, &mut noted).await,
        Task::Import(import) => import::run(here, &job, import, &mut noted).await,
    };
    let ending = match stopped {
        Ok(()) | Err(Stop::Later) => None,
        Err(Stop::Ended(ending)) => Some(ending),
        Err(Stop::Problem(problem)) if is_last && noted.progress == job.progress => {
            Some(Ending::failed("InternalServerError", format!("No progress for a day: {problem}")))
        }
        Err(Stop::Problem(problem)) => {
            here.note(Observation::JobWaits {
                arn: transfer::job_arn(&job, here.service()),
                problem,
            });
            None
        }
    };
    if let Some(ending) = ending {
        // If that is refused, the next attempt finds out why.
        let _ = noted.end(here, noted.progress.clone(), ending).await;
    }
    (id, noted.progress.parts)
}

/// The progress of a job as the catalog has it.
struct Noting {
    id: JobId,
    progress: Progress,
}

impl Noting {
    /// Notes the next part, after which the job has this progress.
    async fn part(&mut self, here: &impl Environment, progress: Progress) -> Result<(), Stop> {
        self.note(here, JobCommand::Advance(self.id, self.next(progress))).await
    }

    /// Notes the last part.
    async fn end(
        &mut self,
        here: &impl Environment,
        progress: Progress,
        ending: Ending,
    ) -> Result<(), Stop> {
        self.note(here, JobCommand::End(self.id, self.next(progress), ending)).await
    }

    fn next(&self, progress: Progress) -> Progress {
        Progress { parts: self.progress.parts.saturating_add(1), ..progress }
    }

    async fn note(&mut self, here: &impl Environment, command: JobCommand) -> Result<(), Stop> {
        let Ok(Ok(Outcome::Job(job))) = catalog::propose(here, Command::Job(command)).await else {
            return Err(Stop::Later);
        };
        self.progress = job.progress.clone();
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use stator_catalog::{Catalog, Change};
    use stator_model::transfer::{Export, ExportFormat, ExportView, Extent, Place};
    use stator_model::{
        DEFAULT_STORE, HashSecret, KeyAttribute, KeySchema, KeyType, TableDefinition, TableId,
        UnixMillis,
    };

    use super::*;
    use crate::archive::needs;

    #[test]
    fn retention_keeps_the_period_of_an_export_until_it_ends_though_its_table_is_gone() {
        let partition = KeyAttribute { name: "pk".to_owned(), key_type: KeyType::S };
        let (id, secret) = (TableId::from_bytes([1; 16]), HashSecret::from_bytes([2; 16]));
        let (from, to, now) = (UnixMillis(1000), UnixMillis(2000), UnixMillis(1 << 40));
        let table = TableDefinition::new(KeySchema { partition, sort: None });
        let table = Arc::new(table.into_table(id, "gone".to_owned(), secret, from));
        let (format, extent) =
            (ExportFormat::Ion, Extent::Incremental { from, to, view: ExportView::NewImage });
        let job = Job {
            id: JobId { started: to, tag: 1 },
            token: None,
            requester: None,
            table,
            place: Place { bucket: "lake".to_owned(), owner: None, prefix: None },
            task: Task::Export(Export { format, extent, is_typed: true, is_timed: true }),
            progress: Progress::default(),
            end: None,
        };
        let mut catalog = Catalog::default();
        for (end, kept) in [(None, Some(from)), (Some((now, Ending::Completed)), None)] {
            catalog.apply(&Change::PutJob(Arc::new(Job { end, ..job.clone() })));
            assert_eq!(needs(&catalog, DEFAULT_STORE, id, now).from, kept);
        }
    }
}
