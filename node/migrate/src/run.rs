//! Takes a migration through its stages.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::cutover::{Cutover, Outcome};
use crate::error::{Error, Result, join};
use crate::export::Bucket;
use crate::scan::Limits;
use crate::side::Side;
use crate::state::{Record, Scope, Stage, State};
use crate::status::{Mark, Phase, Progress, Status, TableStatus};
use crate::table::Pair;
use crate::{copy, now, prepare, replay, stream};

pub(crate) const TICK: Duration = Duration::from_millis(200);
const CHECK_TARGET_EVERY: Duration = Duration::from_secs(10);

/// How a migration works. They may differ from run to run.
#[derive(Clone)]
pub struct Settings {
    /// Of the copy and of comparisons.
    pub limits: Arc<Limits>,
    /// Bytes of changes that may wait.
    pub spool_limit: u64,
    /// Whether a source without a stream gets one.
    pub enables_stream: bool,
    /// Whether a new target gets point-in-time recovery if the source has it.
    pub takes_recovery: bool,
    /// For a copy from an export.
    pub export: Option<Bucket>,
}

/// When a run ends.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Until {
    /// When there is nothing to follow any more.
    End,
    /// When a cutover has succeeded or failed.
    Outcome,
}

/// See the crate.
pub struct Migration {
    /// What it moves. If it has begun, the tables must be those of its record.
    pub scope: Scope,
    /// The source.
    pub from: Side,
    /// The target.
    pub to: Side,
    /// Its directory.
    pub state: State,
    /// How it works.
    pub settings: Settings,
    /// A cutover to try once, as soon as the copy is complete.
    pub cutover: Option<Cutover>,
    /// Gets its progress.
    pub status: watch::Sender<Status>,
}

impl Migration {
    /// Begins, or goes on. It may be dropped or killed at any time.
    pub async fn run(&self, until: Until) -> Result<Record> {
        let _lock = self.state.lock("run").await?;
        let publish = async {
            loop {
                self.status.send_modify(|status| status.summarize(now()));
                let status = self.status.borrow().clone();
                self.state.publish(&status)?;
                tokio::time::sleep(TICK).await;
            }
        };
        tokio::select! {
            biased;
            failed = publish => failed,
            record = self.advance(until) => record,
        }
    }

    async fn advance(&self, until: Until) -> Result<Record> {
        let mut record = match self.state.record()? {
            Some(record) => record,
            None => self.check().await?,
        };
        self.state.save(&record)?;
        let mut has_outcome = matches!(record.stage, Stage::Switching { .. });
        loop {
            let pairs = self.prepare(&mut record).await?;
            // New addresses are kept only now that they have led to the same tables.
            record.scope = self.scope.clone();
            self.state.save(&record)?;
            match record.stage {
                Stage::Switching { reverse } => {
                    record.stage = self.switch(&record, pairs, reverse).await?
                }
                Stage::CutOver | Stage::CutBack => return Ok(record),
                Stage::Forward | Stage::Reverse if has_outcome && until == Until::Outcome => {
                    return Ok(record);
                }
                Stage::Forward | Stage::Reverse => {
                    self.follow(&mut record, pairs, until).await?;
                    has_outcome = true;
                }
            }
            self.state.save(&record)?;
        }
    }

    /// Copies and replays until a cutover changes the record.
    async fn follow(&self, record: &mut Record, mut pairs: Vec<Pair>, until: Until) -> Result {
        let stage = record.stage;
        if stage == Stage::Reverse {
            pairs = pairs.into_iter().map(Pair::reversed).collect();
        }
        let mut tasks = self.start(record, &pairs).await?;
        let cut_over = async {
            loop {
                let (id, next) = self.attempt_cutover(record, &pairs).await;
                record.outcome =
                    Some(Outcome { id, error: next.as_ref().err().map(Error::to_string) });
                record.stage = next.unwrap_or(stage);
                if record.stage != stage || until == Until::Outcome {
                    return Ok(());
                }
                self.state.save(record)?;
                self.status.send_modify(|status| status.outcome.clone_from(&record.outcome));
            }
        };
        let result = tokio::select! {
            biased;
            failed = join(&mut tasks) => failed,
            result = cut_over => result,
        };
        tasks.shutdown().await;
        result
    }

    async fn start(&self, record: &Record, pairs: &[Pair]) -> Result<JoinSet<Result>> {
        let (stage, mut tables, mut work) = (record.stage, Vec::new(), Vec::new());
        for (table, pair) in pairs.iter().cloned().enumerate() {
            let (folder, of_table) =
                (self.state.folder(stage, table), Error::table(&pair.source.name));
            prepare::check_target(&pair.target, stage).await.map_err(&of_table)?;
            let reader = stream::Reader::open(&pair.source, &folder).map_err(&of_table)?;
            let (spooled, applied) = (reader.spooled(), replay::position(&folder)?);
            tables.push(TableStatus {
                phase: if stage == Stage::Forward && applied.is_none() {
                    Phase::Copying
                } else {
                    Phase::CatchingUp
                },
                spooled,
                applied: applied.unwrap_or(Mark { offset: 0, ..spooled }),
                ..TableStatus::of(&pair.source)
            });
            let (settings, progress) =
                (self.settings.clone(), Progress { status: self.status.clone(), table });
            work.push(async move {
                let ended = tokio::try_join!(
                    reader.run(&progress, settings.spool_limit),
                    fill(&pair, &settings, &folder, &progress),
                    watch_target(&pair, stage),
                );
                ended.map(drop).map_err(of_table)
            });
        }
        self.status.send_modify(|status| {
            (status.tables, status.cutover) = (tables, None);
            (status.is_reversed, status.outcome) =
                (stage == Stage::Reverse, record.outcome.clone());
            status.summarize(now());
        });
        Ok(work.into_iter().collect())
    }
}

async fn fill(pair: &Pair, settings: &Settings, folder: &Path, progress: &Progress) -> Result {
    if progress.get().phase == Phase::Copying {
        match &settings.export {
            Some(bucket) => bucket.copy(pair, &settings.limits, folder, progress).await?,
            None => copy::run(pair, &settings.limits, folder, progress).await?,
        }
    }
    replay::run(pair, folder, progress).await
}

async fn watch_target(pair: &Pair, stage: Stage) -> Result {
    loop {
        tokio::time::sleep(CHECK_TARGET_EVERY).await;
        prepare::check_target(&pair.target, stage).await?;
    }
}
