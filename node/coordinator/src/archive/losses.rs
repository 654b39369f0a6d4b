//! Compares what the cluster promises with a store, so that nothing is shown as restorable that is not.
//!
//! | found | done |
//! |---|---|
//! | a backup cannot be restored, or can again | the catalog notes that |
//! | a window lacks its end | the leaders of the table upload what they have again |
//! | a window lacks something before its end | the partitions note a gap there, so the window begins after it |

use stator_archive::{Error, Promises, Span, Verdict};
use stator_catalog::{ArchiveCommand, Command, encode_backup};
use stator_model::{ArchivedTable, Backup, BackupId};

use super::status::{Ask, ask_all};
use super::{Store, housekeeping_failed, promised_tables, promises};
use crate::base::catalog::propose;
use crate::{Environment, Observation, Task};

/// Returns whether it has found a new loss, which may be repaired soon.
pub(super) async fn look(here: &impl Environment, store: &Store) -> Result<bool, Error> {
    let (name, verifier) = (&store.declared.name, store.archive.verifier());
    let mut is_new = false;
    for table in here.view(|picture| promised_tables(&picture.catalog, name)) {
        let promises = promises(here, name, &table).await;
        let verdict = match verifier.verify(&table, &promises).await {
            Ok(verdict) => verdict,
            Err(error @ Error::Store(_)) => return Err(error),
            Err(error) => {
                housekeeping_failed(here, Task::Housekeeping, &table.name, error.to_string());
                continue;
            }
        };
        for (id, _) in &promises.backups {
            let lost = verdict.lost_backups.iter().find(|(lost, _)| lost == id);
            is_new |= note_backup(here, store, *id, lost.map(|(_, why)| why)).await?;
        }
        is_new |= mend_window(here, &table, &promises, &verdict).await;
    }
    Ok(is_new)
}

/// Returns whether the backup is lost, and was not known to be.
async fn note_backup(
    here: &impl Environment,
    store: &Store,
    id: BackupId,
    mut loss: Option<&Error>,
) -> Result<bool, Error> {
    let Some(backup) = here.view(|picture| picture.catalog.backup(id).cloned()) else {
        return Ok(false);
    };
    // Only its record is lost, and the catalog has that.
    if let Some(Error::Missing(_) | Error::Damaged { .. }) = loss {
        store.claim(here).await?;
        store.archive.keep_key().await?;
        let record = encode_backup(&Backup { damage: None, ..Backup::clone(&backup) });
        store.archive.put_backup(id, record).await?;
        loss = None;
    }
    if loss.is_some() == backup.damage.is_some() {
        return Ok(false);
    }
    let damage = loss.map(Error::to_string);
    if let Some(why) = damage.clone() {
        here.note(Observation::BackupDamaged { table: backup.table.name.clone(), id, why });
    }
    // If it is refused, the next check tries again.
    let noted = propose(here, Command::Archive(ArchiveCommand::NoteDamage(id, damage))).await;
    Ok(loss.is_some() && matches!(noted, Ok(Ok(_))))
}

/// Returns whether the window lacks anything.
async fn mend_window(
    here: &impl Environment,
    table: &ArchivedTable,
    promises: &Promises,
    verdict: &Verdict,
) -> bool {
    let described = here.view(|picture| picture.catalog.table(&table.id).cloned());
    let (Some(described), Some(window), Some(_)) =
        (described, promises.window, &verdict.lost_window)
    else {
        return false;
    };
    let ask = Ask::about(&described).doubted();
    ask_all(here, &ask.with_gap(last_gap(window, &verdict.spans))).await;
    true
}

/// The last stretch of a window that these spans lack, if they have its end. If not, a new base may still close all gaps.
fn last_gap(window: Span, spans: &[Span]) -> Option<Span> {
    let end = Span { from: window.to, ..window };
    let to = spans.iter().find(|span| span.covers(end))?.from;
    let before = spans.iter().map(|span| span.to).filter(|it| *it < to).max();
    (to > window.from).then(|| Span { from: before.unwrap_or_default().max(window.from), to })
}

#[cfg(test)]
mod tests {
    use stator_model::Timestamp;

    use super::*;

    #[test]
    fn a_window_begins_after_its_last_gap_once_its_end_is_there() {
        let span =
            |(from, to)| Span { from: Timestamp::from_bits(from), to: Timestamp::from_bits(to) };
        for (spans, gap) in [
            (&[(5, 95)][..], None),
            (&[(5, 20), (30, 40), (50, 90)], Some((40, 50))),
            (&[(1, 2), (90, 90)], Some((10, 90))),
            (&[(5, 20), (30, 89), (91, 99)], None),
            (&[], None),
        ] {
            let spans: Vec<_> = spans.iter().copied().map(span).collect();
            assert_eq!(last_gap(span((10, 90)), &spans), gap.map(span), "{spans:?}");
        }
    }
}
