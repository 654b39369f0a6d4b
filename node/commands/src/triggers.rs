//! Triggers on the command line.

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use stator_admin::api::trigger::{Trigger, TriggerChange, TriggerState, Triggers};
use stator_admin::triggers::TriggerManifest;

use super::error::Error;
use super::{AdminCli, EXIT_FAILED, plain, report, show};
use crate::manifest_files::Files;
use crate::options::TriggerCommand;
use crate::output::program;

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
            TriggerCommand::Resend { name } => return self.resend(plain(name)?).await,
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
            TriggerCommand::Replay { name, from } => {
                (name, TriggerChange::ReplayFrom(from.clone()), "begins again")
            }
        };
        self.client.change_trigger(plain(name)?, &change).await?;
        self.done(|| format!("{name} {done}"));
        Ok(ExitCode::SUCCESS)
    }

    fn show_triggers(&self, all: &Triggers) {
        let head = ["NAME", "TABLE", "STATE", "LAG", "LOST", "LAST ERROR"].map(str::to_owned);
        self.show(all, || {
            show::table([head.to_vec()].into_iter().chain(all.triggers.iter().map(row)).collect())
        });
    }

    /// Fails unless all of them work or are paused. They stay declared all the same.
    async fn apply_triggers(&self, files: &[PathBuf]) -> Result<ExitCode, Error> {
        let all = Some(Files::read(files)?.manifests()?.triggers)
            .filter(|it| !it.is_empty())
            .ok_or(Error::NoTrigger)?;
        let mut triggers = Vec::new();
        for TriggerManifest { name, trigger, .. } in &all {
            self.client.declare_trigger(name, trigger).await?;
            let mut shown = self.client.trigger(name).await?;
            for _ in 0..LOOKS {
                if shown.state != TriggerState::Enabling {
                    break;
                }
                tokio::time::sleep(LOOK_EVERY).await;
                shown = self.client.trigger(name).await?;
            }
            triggers.push(shown);
        }
        let are_well = triggers
            .iter()
            .all(|it| matches!(it.state, TriggerState::Enabled | TriggerState::Disabled));
        self.show_triggers(&Triggers { triggers });
        Ok(if are_well { ExitCode::SUCCESS } else { ExitCode::from(EXIT_FAILED) })
    }

    async fn resend(&self, name: &str) -> Result<ExitCode, Error> {
        let mut run = self.client.begin_resend(name).await?;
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

fn row(trigger: &Trigger) -> Vec<String> {
    let Trigger { name, spec, state, lag_millis, last_error, lost_records, released, .. } = trigger;
    let error = show::or_dash(last_error.as_deref().unwrap_or_default());
    vec![
        name.clone(),
        spec.table_name.clone(),
        released.map_or_else(|| format!("{state:?}"), |_| "Released".to_owned()),
        format!("{}s", lag_millis / 1_000),
        lost_records.to_string(),
        error,
    ]
}
