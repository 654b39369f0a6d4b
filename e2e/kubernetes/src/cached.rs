//! Reads that a sidecar answers from memory.

use std::time::Duration;

use crate::report::Report;
use crate::table::Table;
use crate::until::Until;

const ITEM: &str = "cached";
const PAUSE: Duration = Duration::from_millis(20);

/// Writes one item, and reads it again and again.
pub(crate) async fn read(table: &Table, until: &Until) -> Result<Report, String> {
    table.put(ITEM, 1).await?;
    let mut report = Report::default();
    while !until.is_now(0) {
        if let Some(value) = report.ask(ITEM, table.read(ITEM, false)).await {
            report.read(if value == Some(1) {
                Ok(())
            } else {
                Err(format!("{ITEM} is {value:?}"))
            });
        }
        tokio::time::sleep(PAUSE).await;
    }
    Ok(report)
}
