//! The check of an archive, step by step: reads all objects of each table, and compares them with what the catalog promises.

use std::time::Duration;

use stator_admin::api::{CheckArchive, CheckPosition, Checked, Failure, Period, Promise};
use stator_archive::{Error, Promises, Span, Verdict};
use stator_model::{ArchivedTable, ClusterId, DEFAULT_STORE};

use super::stores::{cluster, failing, open, silent};
use super::{CATCH_UP_TIME, backups};
use crate::archive::{Store, promised_tables, promises};
use crate::base::catalog::catch_up;
use crate::{Environment, within};

/// For how long a step begins to read further objects, and how long it may take.
pub(super) const STEP_TIMES: (Duration, Duration) =
    (Duration::from_secs(3), Duration::from_secs(18));

/// Takes one step.
///
/// # Errors
/// If the store cannot be read. The same step may be taken again.
pub async fn step(
    here: &impl Environment,
    name: &str,
    step: &CheckArchive,
) -> Result<Checked, Failure> {
    let store = open(here, name)?;
    let cluster = step.cluster.as_deref().map(cluster).transpose()?;
    let (cluster, end) = (cluster.unwrap_or(store.archive.cluster()), here.now() + STEP_TIMES.0);
    let read = async {
        if step.after.is_none() {
            catch_up(here, here.now() + CATCH_UP_TIME).await;
        }
        let mut promised = here.view(|picture| promised_tables(&picture.catalog, name));
        promised.retain(|table| table.cluster == cluster);
        if step.after.is_none()
            && !promised.is_empty()
            && let Some(past) = store.past_state(here).await
        {
            return Err(past);
        }
        let Some((table, after)) = next_table(&store, (cluster, &promised), step).await? else {
            return Ok(Checked::default());
        };
        let promises = match promised.contains(&table) {
            true => promises(here, name, &table).await,
            false => Promises::default(),
        };
        let found = store.archive.check(&table, &promises, after, || here.now() < end).await?;
        let (table_id, is_done) = (table.id.to_string(), found.next.is_none());
        let is_own = is_done && name == DEFAULT_STORE && cluster == store.archive.cluster();
        let difference = here.view(|picture| picture.catalog.difference(table.id).cloned());
        Ok::<_, Error>(Checked {
            difference: difference
                .filter(|_| is_own)
                .map(|it| backups::difference(&table.name, &it)),
            position: Some(CheckPosition { table: table.name, table_id, object: found.next }),
            objects: found.objects,
            bytes: found.bytes,
            unreadable: found.unreadable.iter().map(Error::to_string).collect(),
            restorable: seconds(&found.verdict.spans),
            promises: if is_done { judged(&promises, &found.verdict) } else { Vec::new() },
        })
    };
    within(here, STEP_TIMES.1, read).await.ok_or_else(|| silent(STEP_TIMES.1))?.map_err(failing)
}

fn seconds(spans: &[Span]) -> Vec<Period> {
    let seconds = spans.iter().filter_map(|span| span.seconds());
    seconds.map(|(from, to)| Period { from: from.0, to: to.0 }).collect()
}

fn judged(promises: &Promises, verdict: &Verdict) -> Vec<Promise> {
    let backups = promises.backups.iter().map(|(id, _)| {
        let lost = verdict.lost_backups.iter().find(|(lost, _)| lost == id);
        Promise { backup: Some(id.to_string()), problem: lost.map(|(_, why)| why.to_string()) }
    });
    let problem = verdict.lost_window.as_ref().map(Error::to_string);
    backups.chain(promises.window.map(|_| Promise { backup: None, problem })).collect()
}

/// The table with which a check goes on, and the object after which it does: of those that the bucket has or should have, in order
/// of their names, then of their ids.
async fn next_table<'a>(
    store: &Store,
    (cluster, promised): (ClusterId, &[ArchivedTable]),
    CheckArchive { table, after, .. }: &'a CheckArchive,
) -> Result<Option<(ArchivedTable, &'a str)>, Error> {
    let mut names = store.archive.table_names(cluster).await?;
    names.extend(promised.iter().map(|table| table.name.clone()));
    names.retain(|name| table.as_ref().is_none_or(|wanted| name == wanted));
    names.retain(|name| after.as_ref().is_none_or(|after| *name >= after.table));
    names.sort();
    names.dedup();
    for name in names {
        let mut tables = store.archive.tables(cluster, &name).await?;
        tables.extend(promised.iter().filter(|table| table.name == name).cloned());
        tables.sort_by_key(|table| table.id.to_string());
        for table in tables {
            let id = table.id.to_string();
            match after.as_ref().filter(|after| after.table == name && after.table_id >= id) {
                None => return Ok(Some((table, ""))),
                Some(CheckPosition { table_id, object: Some(object), .. }) if *table_id == id => {
                    return Ok(Some((table, object)));
                }
                Some(_) => {}
            }
        }
    }
    Ok(None)
}
