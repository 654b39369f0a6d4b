//! A writer for a global table. In each region one puts and deletes the same few items, and also writes items that only it has.
//!
//! No answer about the first can be wrong, so tests compare the regions afterwards. The others show that no write was lost.

use std::time::Duration;

use tokio::time::{MissedTickBehavior, interval};

use crate::report::Report;
use crate::table::Table;
use crate::until::Until;

/// How many items all regions write.
const ITEMS: u64 = 16;
/// The time between two rounds of two writes.
const PACE: Duration = Duration::from_millis(40);

/// Writes until it is stopped. Afterwards the table has one item of its own for every two writes of the report.
pub(crate) async fn write(table: &Table, until: &Until) -> Report {
    let (mut report, writer) = (Report::default(), std::env::var("HOSTNAME").unwrap_or_default());
    let mut rounds = interval(PACE);
    rounds.set_missed_tick_behavior(MissedTickBehavior::Delay);
    for round in (0..).take_while(|round| !until.is_now(*round)) {
        rounds.tick().await;
        let (shared, own) = (format!("shared/{}", round % ITEMS), format!("own/{writer}/{round}"));
        let first = match round % 3 {
            0 => report.ask("delete", table.remove(&shared)).await,
            _ => report.ask("write", table.put(&shared, round)).await,
        };
        for () in [first, report.ask("write", table.put(&own, round)).await].into_iter().flatten() {
            report.wrote(Ok(()));
        }
    }
    report
}
