//! Has the archive catch up with the moments of an export, and finds the timestamps that stand for them.

use std::time::Duration;

use stator_archive::Archive;
use stator_model::transfer::Export;
use stator_model::{
    ArchivedTable, BackupKind, BackupState, KeyRange, TableDescription, Timestamp, UnixMillis,
    Until,
};

use super::status::{Ask, ask_until};
use crate::Environment;

/// How long the partitions are waited for at one time.
const PATIENCE: Duration = Duration::from_secs(5);

/// The timestamps after which and up to which an export has the changes. For a full export both are the same.
///
/// # Errors
/// If the archive does not have them yet, with the reason if uploads fail.
pub(crate) async fn period(
    here: &impl Environment,
    archive: &Archive,
    table: &TableDescription,
    export: &Export,
) -> Result<(Timestamp, Timestamp), Option<String>> {
    let (from, to) = export.extent.span();
    // IMPORTANT: partitions must not be closed at a moment that is still to come.
    here.sleep(Duration::from_millis(to.0.saturating_sub(here.wall().0)).min(PATIENCE)).await;
    if here.wall() < to {
        return Err(None);
    }
    let wanted = Timestamp::before(to);
    if let Some(last) = last_of(here, table) {
        return Ok((Timestamp::before(from).min(last), wanted.min(last)));
    }
    let ask = Ask::about(table).wanting(wanted);
    let status = ask_until(here, &ask, here.now() + PATIENCE, |it| it.has(wanted)).await;
    let all = status.all.filter(|_| status.has(wanted)).ok_or(status.problem)?;
    // As for a restore, the second in which the archive began stands for that beginning. So does "now", if it began later still.
    let is_now = from == to && !export.is_timed;
    let instant = |second: UnixMillis| {
        let is_first = second >= all.opened.millis().whole_second() && all.gap.is_none();
        Timestamp::before(second).max(if is_now || is_first { all.opened } else { Timestamp::ZERO })
    };
    let (table, until) = (ArchivedTable::of(archive.cluster(), table), Until::At(instant(to)));
    if !all.has_own_bases && archive.plan(&table, &KeyRange::ALL, until).await.is_err() {
        return Err(None);
    }
    Ok((instant(from), instant(to)))
}

/// If a table is no longer archived: the timestamp after which it had no write, as far as that is known.
fn last_of(here: &impl Environment, table: &TableDescription) -> Option<Timestamp> {
    here.view(|picture| {
        if picture.catalog.table(&table.id).is_some_and(|it| it.archiving.is_some()) {
            return None;
        }
        let mut backups = picture.catalog.backups();
        let last = backups.find(|it| it.table.id == table.id && it.kind == BackupKind::System);
        Some(match last.map(|backup| &backup.state) {
            Some(BackupState::Available(Until::At(last))) => *last,
            _ => Timestamp::from_bits(u64::MAX),
        })
    })
}
