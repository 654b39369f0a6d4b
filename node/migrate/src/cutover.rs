//! The cutover: proves that the tables are equal and stay so, and then gives the target its settings.

use std::sync::Arc;

use aws_sdk_dynamodb::types::StreamViewType;
use serde::{Deserialize, Serialize};
use stator_commands::output::report;

use crate::error::{Error, Result};
use crate::run::{Migration, TICK};
use crate::scan::Limits;
use crate::state::{Record, Stage, remove_folder};
use crate::status::{Phase, Progress, Status, until};
use crate::stream::{self, DELAY, Start};
use crate::table::{Pair, Table};
use crate::verify::Comparison;
use crate::{Millis, now, prepare};

/// A request for a cutover.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cutover {
    /// Each id is tried once.
    pub id: String,
    /// How long no client may write.
    pub quiet_seconds: u64,
    /// Whether changes go from the target to the source afterwards.
    pub reverse: bool,
    /// Whether it is the way back to the source.
    pub back: bool,
    /// Whether items that differ are written again.
    pub repair: bool,
    /// The cap of the comparison, if it is not that of the run.
    pub read_units: Option<u32>,
}

/// How a cutover has ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outcome {
    /// That of the request.
    pub id: String,
    /// Why it has failed. The migration goes on as before then.
    pub error: Option<String>,
}

impl Cutover {
    /// The stage to which it leads, or `None` if it is done already. So a command that is run twice does not turn the direction twice.
    pub const fn after(&self, stage: Stage) -> Result<Option<Stage>> {
        match (stage, self.back) {
            (Stage::Forward, false) => Ok(Some(Stage::Switching { reverse: self.reverse })),
            (Stage::Switching { .. }, false) => Ok(Some(stage)),
            (Stage::CutOver, false) if self.reverse => Err(Error::NoWayBack),
            (Stage::Reverse | Stage::CutOver, false) | (Stage::CutBack, true) => Ok(None),
            (Stage::Reverse, true) => Ok(Some(Stage::CutBack)),
            (Stage::CutBack, false) => Err(Error::WasCutBack),
            (Stage::Forward | Stage::Switching { .. } | Stage::CutOver, true) => {
                Err(Error::NoWayBack)
            }
        }
    }
}

impl Migration {
    /// Waits for a new request, and tries it. Returns its id and the next stage.
    pub(crate) async fn attempt_cutover(
        &self,
        record: &Record,
        pairs: &[Pair],
    ) -> (String, Result<Stage>) {
        let requested = || self.cutover.clone().or_else(|| self.state.requested());
        let is_new = |it: &Cutover| record.outcome.as_ref().is_none_or(|last| last.id != it.id);
        loop {
            tokio::time::sleep(TICK).await;
            let Some(request) = requested().filter(is_new) else { continue };
            let withdrawn = async {
                while requested().as_ref() == Some(&request) {
                    tokio::time::sleep(TICK).await;
                }
            };
            let next = tokio::select! {
                next = self.prove(&request, record.stage, pairs) => Some(next),
                () = withdrawn => None,
            };
            self.enter(None);
            if let Some(next) = next {
                return (request.id, next);
            }
        }
    }

    fn enter(&self, phase: Option<Phase>) {
        self.status.send_modify(|status| status.cutover = phase);
    }

    async fn prove(&self, request: &Cutover, stage: Stage, pairs: &[Pair]) -> Result<Stage> {
        let Some(next) = request.after(stage)? else { return Ok(stage) };
        until(&self.status, |status| status.tables.iter().all(|it| it.phase == Phase::Following))
            .await;
        self.enter(Some(Phase::WaitingForQuiet));
        self.drain().await;
        let before = self.status.borrow().tables.clone();
        let written = |status: &Status| {
            let changed = status
                .tables
                .iter()
                .zip(&before)
                .filter(|(it, before)| it.client_writes != before.client_writes);
            changed.map(|(it, _)| &*it.name).collect::<Vec<_>>().join(", ")
        };
        let proof = async {
            self.applied_after(request.quiet_seconds.saturating_mul(1000)).await;
            self.compare(request, pairs).await?;
            for pair in pairs {
                prepare::check_target(&pair.target, stage).await?;
            }
            // A client may have written an item after it was compared.
            self.drain().await;
            Ok(next)
        };
        let proof = tokio::select! {
            () = until(&self.status, |status| !written(status).is_empty()) => None,
            proof = proof => Some(proof),
        };
        let tables = written(&self.status.borrow());
        proof.filter(|_| tables.is_empty()).unwrap_or(Err(Error::NotQuiet(tables)))
    }

    /// Waits for all writes so far. Each shard has to look empty twice, since empty pages may come before a record.
    async fn drain(&self) {
        self.applied_after(DELAY).await;
        self.applied_after(1).await;
    }

    /// Waits until the target has all changes up to so long from now.
    async fn applied_after(&self, wait: Millis) {
        let time = now().saturating_add(wait);
        until(&self.status, |status| status.tables.iter().all(|it| it.applied.as_of >= time)).await;
    }

    async fn compare(&self, request: &Cutover, pairs: &[Pair]) -> Result {
        self.status
            .send_modify(|status| status.tables.iter_mut().for_each(|it| it.verified_items = 0));
        self.enter(Some(Phase::Verifying));
        // What an earlier attempt has compared may have been written since.
        let folder = self.state.0.join("cutover");
        remove_folder(&folder)?;
        let Limits { read_units, parallel, .. } = *self.settings.limits;
        let limits = Limits::new(request.read_units.unwrap_or(read_units), parallel);
        for (table, pair) in pairs.iter().enumerate() {
            let (name, progress) =
                (&pair.source.name, Progress { status: self.status.clone(), table });
            let comparison = Comparison {
                pair: pair.clone(),
                state: self.state.clone(),
                limits: Arc::clone(&limits),
                progress,
                repairs: request.repair,
            };
            let findings = comparison.run(&folder).await.map_err(Error::table(name))?;
            // Keys go only to the log of this process: the outcome is in the status, which anyone may read.
            findings
                .differences
                .iter()
                .for_each(|difference| report(&format!("{name} {difference}")));
            match (findings.changing, findings.different) {
                (0, 0) => {}
                (0, items) if request.repair => {
                    report(&format!("{items} items of {name} were repaired"))
                }
                (0, items) => return Err(Error::table(name)(Error::Differs(items))),
                _ => return Err(Error::NotQuiet(name.clone())),
            }
        }
        Ok(())
    }

    /// Applies what was held back. The stream of the target begins after the last replayed write, so none of those can come back.
    pub(crate) async fn switch(
        &self,
        record: &Record,
        pairs: Vec<Pair>,
        reverse: bool,
    ) -> Result<Stage> {
        self.enter(Some(Phase::Switching));
        for (table, (Pair { source, target }, origin)) in
            pairs.iter().zip(&record.origins).enumerate()
        {
            let apply = async {
                let mut target = Table::active(&target.side, &target.name).await?;
                let view = source.stream_view().filter(|_| origin.had_stream);
                if let Some(view) = view.or(reverse.then_some(StreamViewType::NewImage)) {
                    target.enable_stream(view).await?;
                }
                if reverse {
                    stream::begin(
                        &target,
                        &self.state.folder(Stage::Reverse, table),
                        Start::FirstRecord,
                    )
                    .await?;
                }
                if !origin.had_target {
                    target.take_capacity(source).await?;
                    target.take_protection(source).await?;
                }
                target.take_ttl(source).await?;
                remove_folder(&self.state.folder(Stage::Forward, table))
            };
            apply.await.map_err(Error::table(&target.name))?;
        }
        Ok(if reverse { Stage::Reverse } else { Stage::CutOver })
    }
}
