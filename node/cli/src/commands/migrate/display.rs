//! The progress of a migration, for people.

use std::time::Duration;

use stator_migrate::{Phase, Record, Stage, Status, TableStatus};

use crate::output::size;
use crate::progress::Progress;

pub(super) const TICK: Duration = Duration::from_millis(200);

/// Shows the status until the work ends.
pub(super) async fn with_bar<T>(status: impl Fn() -> Status, work: impl Future<Output = T>) -> T {
    let show = async {
        let (progress, mut phase) = (Progress::new(), Phase::Preparing);
        loop {
            let status = status();
            // A process that has ended has no status.
            if std::mem::replace(&mut phase, status.phase) == phase || phase == Phase::Preparing {
                progress.update(&line(&status));
            } else {
                progress.show(&line(&status));
            }
            tokio::time::sleep(TICK).await;
        }
    };
    tokio::select! {
        never = show => never,
        result = Box::pin(work) => result,
    }
}

fn line(status: &Status) -> String {
    let (lag, spool) = (time(status.lag_seconds), size(status.sum(TableStatus::spool_bytes)));
    let text = match status.phase {
        Phase::Preparing => "Preparing the tables".to_owned(),
        Phase::Copying => {
            format!("Copying: {} items, {spool} spooled", status.sum(|it| it.copied_items))
        }
        Phase::CatchingUp => format!("Catching up: lag {lag}, {spool} spooled"),
        Phase::Following => format!(
            "Following{}: lag {lag}, {} changes applied",
            if status.is_reversed { " in reverse" } else { "" },
            status.sum(|it| it.applied_changes)
        ),
        Phase::WaitingForQuiet => "Waiting for a quiet period".to_owned(),
        Phase::Verifying => {
            format!("Verifying: {} items of both sides", status.sum(|it| it.verified_items))
        }
        Phase::Switching => "Applying the settings".to_owned(),
    };
    let bar = status.percent.map(|percent| {
        let cells: String =
            (0..20).map(|cell| if cell < percent / 5 { '#' } else { '-' }).collect();
        format!("[{cells}] {percent:2}% ")
    });
    let left = status.seconds_left.map(|seconds| format!(", {} left", time(seconds)));
    bar.unwrap_or_default() + &text + &left.unwrap_or_default()
}

pub(super) fn time(seconds: u64) -> String {
    match seconds {
        0..120 => format!("{seconds}s"),
        120..7200 => format!("{}m", seconds / 60),
        _ => format!("{}h{:02}m", seconds / 3600, seconds / 60 % 60),
    }
}

/// Where clients may write. The operator reads the first two words.
pub(super) fn verdict(record: &Record) -> String {
    let (from, to) = (&record.scope.from.location, &record.scope.to.location);
    match record.stage {
        Stage::Forward => format!("Not cut over. Writers stay at {from}."),
        Stage::Switching { .. } => "The cutover is not complete: run it again.".to_owned(),
        Stage::CutOver => format!("Cut over. Writers may go on at {to}."),
        Stage::Reverse => format!(
            "Cut over. Writers may go on at {to}. `migrate run` carries their changes back to {from}, and must not pause for 23 hours."
        ),
        Stage::CutBack => format!("Cut back. Writers may go on at {from}."),
    }
}
