//! `stator migrate cutover`: asks the process that runs the migration, or runs it itself if there is none.

use std::time::Duration;

use clap::{Args, value_parser};
use serde_json::json;
use stator_commands::system;
use stator_migrate::{Cutover, Limits, Record, Settings, State, Until};

use super::display::{TICK, verdict, with_bar};
use super::sides::Selection;
use super::{PARALLEL, READ_UNITS, SPOOL_LIMIT};
use crate::error::{Error, Result};
use crate::options::{Global, duration};

#[derive(Args)]
pub(crate) struct Options {
    #[command(flatten)]
    selection: Selection,
    /// How long no client may write, before the tables are compared
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = duration)]
    quiet_period: Duration,
    /// Keep a way back: from then on `run` carries changes from the target to the source
    #[arg(long)]
    reverse: bool,
    /// Take the way back: cut over from the target to the source
    #[arg(long, conflicts_with = "reverse")]
    back: bool,
    /// Write items that differ as the side that was serving has them
    #[arg(long)]
    repair: bool,
    /// The cap for the comparison [default: that of `run`]
    #[arg(long, value_name = "UNITS", value_parser = value_parser!(u32).range(1..))]
    read_units: Option<u32>,
}

pub(super) async fn run(global: &Global, options: Options) -> Result {
    let Options { mut selection, quiet_period, reverse, back, repair, read_units } = options;
    let id = format!("{:x}", u64::from_le_bytes(system::secret()));
    let request =
        Cutover { id, quiet_seconds: quiet_period.as_secs(), reverse, back, repair, read_units };
    selection.check_tables()?;
    let state = selection.state();
    let before = record(&state)?;
    selection.check_sides(&before.scope)?;
    state.check_copied(&before)?;
    let _requested = state.request(&request).await?;
    let record =
        with_bar(|| state.status().unwrap_or_default(), outcome(global, &selection, &request))
            .await?;
    global.output.show(&json!({"stage": record.stage}), || verdict(&record));
    Ok(())
}

fn record(state: &State) -> Result<Record> {
    state.record()?.ok_or_else(|| Error::NoMigration(state.0.clone()))
}

async fn outcome(global: &Global, selection: &Selection, request: &Cutover) -> Result<Record> {
    let state = selection.state();
    loop {
        let (is_running, record) = (state.status().is_some(), record(&state)?);
        if let Some(error) =
            record.outcome.clone().filter(|it| it.id == request.id).and_then(|it| it.error)
        {
            return Err(Error::Stalled(error));
        }
        if request.after(record.stage)?.is_none() {
            return Ok(record);
        }
        if is_running {
            tokio::time::sleep(TICK).await;
            continue;
        }
        let limits = Limits::new(READ_UNITS, PARALLEL);
        let settings = Settings {
            limits,
            spool_limit: SPOOL_LIMIT,
            enables_stream: false,
            takes_recovery: false,
            export: None,
        };
        match selection.connect(global).await?.migration(settings).run(Until::Outcome).await {
            // A supervisor may have started `run` again.
            Ok(_) | Err(stator_migrate::Error::Locked(_)) => {}
            Err(error) => return Err(error.into()),
        }
    }
}
