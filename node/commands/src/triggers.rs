//! Triggers on the command line.

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use stator_admin::api::trigger::{
    FailedBatch, FailedBatches, Trigger, TriggerChange, TriggerState, Triggers,
};
use stator_admin::triggers::TriggerManifest;
use stator_model::{STREAM_RETENTION_MILLIS, UnixMillis};
use stator_trigger::parse_time;

use super::error::Error;
use super::{AdminCli, EXIT_FAILED, plain, report, show};
use crate::manifest_files::Files;
use crate::options::TriggerCommand;
use crate::output::program;
use crate::system;

const LOOK_EVERY: Duration = Duration::from_millis(100);
/// How many looks a new trigger may take until all partitions work for it.
const LOOKS: u32 = 100;

impl AdminCli {
    pub(super) async fn trigger(&self, command: &TriggerCommand) -> Result<ExitCode, Error> {
        let (name, change, done) = match command {
            TriggerCommand::List => {
                self.show_triggers(&self.client.triggers().await?);
                return Ok(ExitCode::SUCCESS);
            }
            TriggerCommand::Apply { files } => return self.apply_triggers(files).await,
            TriggerCommand::Failed { name } => {
                self.show_batches(&self.client.failed_batches(plain(name)?).await?);
                return Ok(ExitCode::SUCCESS);
            }
            TriggerCommand::Resend { name, batch } => {
                return self.resend(plain(name)?, batch.as_deref().map(plain).transpose()?).await;
            }
            TriggerCommand::Drop { name, batch } => {
                self.client.drop_batch(plain(name)?, plain(batch)?).await?;
                self.done(|| format!("{batch} is dropped"));
                return Ok(ExitCode::SUCCESS);
            }
            TriggerCommand::Delete { name } => {
                // It names a typing error.
                let known = self.client.trigger(plain(name)?).await?;
                known.object.iter().for_each(|it| {
                    report(&format!("the Trigger object {it} owns it, and will declare it again"))
                });
                self.client.delete_trigger(name).await?;
                self.done(|| format!("{name} is deleted"));
                return Ok(ExitCode::SUCCESS);
            }
            TriggerCommand::Pause { name } => (name, TriggerChange::Enabled(false), "is paused"),
            TriggerCommand::Resume { name } => (name, TriggerChange::Enabled(true), "goes on"),
            TriggerCommand::Replay { name, from, skip_waiting } => {
                let kept_since = system::now().0.saturating_sub(STREAM_RETENTION_MILLIS);
                if parse_time(from).is_ok_and(|time| time.0 < kept_since) {
                    report("records are kept for 24 hours: it begins with the oldest that is left");
                }
                let replay =
                    if *skip_waiting { TriggerChange::SkipTo } else { TriggerChange::ReplayFrom };
                (name, replay(from.clone()), "begins again")
            }
        };
        self.client.change_trigger(plain(name)?, &change).await?;
        self.done(|| format!("{name} {done}"));
        Ok(ExitCode::SUCCESS)
    }

    fn show_triggers(&self, all: &Triggers) {
        let head = ["NAME", "TABLE", "STATE", "LAG", "LOST", "DISCARDED", "DIVERTED", "LAST ERROR"];
        self.show(all, || table(&head, all.triggers.iter().map(row)));
    }

    fn show_batches(&self, all: &FailedBatches) {
        let row = |batch: &FailedBatch| {
            let first = batch.first_change.map(|at| UnixMillis(at).to_string());
            let known = [first, batch.records.map(|count| count.to_string()), batch.cause.clone()];
            let known = known.map(|text| show::or_dash(&text.unwrap_or_default()));
            [batch.id.clone()].into_iter().chain(known).collect()
        };
        let head = ["BATCH", "FIRST CHANGE", "RECORDS", "CAUSE"];
        self.show(all, || table(&head, all.batches.iter().map(row)));
        if all.total > all.batches.len() as u64 {
            report(&format!("these are the oldest of {}", all.total));
        }
    }

    /// Fails unless all of them work, are paused, or wait for a table or a stream. They stay declared all the same.
    async fn apply_triggers(&self, files: &[PathBuf]) -> Result<ExitCode, Error> {
        let all = Some(Files::read(files)?.manifests()?.triggers)
            .filter(|it| !it.is_empty())
            .ok_or(Error::NoTrigger)?;
        let mut triggers = Vec::new();
        for TriggerManifest { name, trigger, .. } in &all {
            self.client.declare_trigger(name, trigger).await?;
            let mut shown = self.client.trigger(name).await?;
            for _ in 0..LOOKS {
                if shown.state != TriggerState::Enabling || is_waiting(&shown) {
                    break;
                }
                tokio::time::sleep(LOOK_EVERY).await;
                shown = self.client.trigger(name).await?;
            }
            triggers.push(shown);
        }
        let are_well = triggers.iter().all(|it| {
            matches!(it.state, TriggerState::Enabled | TriggerState::Disabled) || is_waiting(it)
        });
        self.show_triggers(&Triggers { triggers });
        Ok(if are_well { ExitCode::SUCCESS } else { ExitCode::from(EXIT_FAILED) })
    }

    async fn resend(&self, name: &str, batch: Option<&str>) -> Result<ExitCode, Error> {
        let mut run = self.client.begin_resend(name, batch).await?;
        while run.is_running {
            tokio::time::sleep(LOOK_EVERY).await;
            let before = std::mem::replace(&mut run, self.client.resend(name).await?);
            if run.is_running && run.sent > before.sent {
                report(&format!("{} of {} batches", run.sent, run.total));
            }
        }
        self.show(&run, || format!("{} of {} batches are sent", run.sent, run.total));
        run.problem
            .iter()
            .for_each(|why| report(&format!("{program}: {why}", program = program())));
        Ok(if run.problem.is_none() { ExitCode::SUCCESS } else { ExitCode::from(EXIT_FAILED) })
    }
}

fn table(head: &[&str], rows: impl Iterator<Item = Vec<String>>) -> String {
    let head = head.iter().map(|name| (*name).to_owned()).collect();
    show::table(std::iter::once(head).chain(rows).collect())
}

fn is_waiting(trigger: &Trigger) -> bool {
    trigger.state == TriggerState::Enabling && trigger.waiting.is_some()
}

fn row(trigger: &Trigger) -> Vec<String> {
    let state = match &trigger.load {
        _ if trigger.released.is_some() => "Released".to_owned(),
        _ if is_waiting(trigger) => "Waiting".to_owned(),
        Some(load) if trigger.state == TriggerState::Enabled => {
            format!("Loading ({} items)", load.items)
        }
        Some(_) | None => format!("{:?}", trigger.state),
    };
    let counts = [trigger.lost_records, trigger.discarded_records, trigger.diverted_records];
    let mut row = vec![trigger.name.clone(), trigger.spec.table_name.clone(), state];
    row.push(format!("{}s", trigger.lag_millis / 1_000));
    row.extend(counts.map(|count| count.to_string()));
    let waits = trigger.waiting.as_ref().map(|what| format!("it waits {what}"));
    let past = trigger.last_failure.as_ref().map(ToString::to_string);
    row.push(show::or_dash(&trigger.last_error.clone().or(waits).or(past).unwrap_or_default()));
    row
}
