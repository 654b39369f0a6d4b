//! What leaders do by themselves for transactions: they end attempts that were abandoned, and delete rows that have had their time.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, PoisonError};
use std::time::Duration;

use stator_model::{AttemptId, KeyRange, RowKey, TableId, planted};
use stator_operation::read::{Order, PartContent, Place, Room, Source, Walk};
use stator_operation::transaction::{Outcome, Row, RowChange, row_location};
use stator_replica::{Intents, Located, ReplicaHandle, read};

use crate::base::attempts::finishing::Transactions;
use crate::base::attempts::intents::{by_attempt, finish_all, table_of};
use crate::base::attempts::question::settle_table;
use crate::base::attempts::rows::{Rows, is_outdated};
use crate::base::catalog;
use crate::{DEADLINE, Environment};

/// How often intents are looked at.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// How often rows are looked at while one is kept.
const PASSES: u32 = 4;
/// Rows that are read, or deleted, at one time.
const AT_ONCE: usize = 256;
/// Rows for which their tables are asked once, about.
const TOGETHER: usize = 16 * AT_ONCE;

/// Ends abandoned attempts, for ever.
pub(crate) async fn watch_intents(env: &impl Environment) {
    loop {
        env.sleep(LOOK_EVERY).await;
        end_abandoned(env).await;
    }
}

/// Deletes old rows, for ever.
pub(crate) async fn watch_rows(env: &impl Environment) {
    loop {
        env.sleep(env.settings().transactions.kept / PASSES).await;
        delete_rows(env).await;
    }
}

/// Ends the attempts whose intents have been known here for long. Returns whether a partition that is led here had any intent.
pub async fn end_abandoned(here: &impl Environment) -> bool {
    let Some(rows) = &Rows::known(here) else { return false };
    let holding: Vec<(Arc<ReplicaHandle>, Intents)> = here.view(|picture| {
        let led = picture.replicas.values().filter(|it| it.is_serving() && it.may_have_intents());
        led.filter_map(|handle| Some((Arc::clone(handle), handle.intents()?))).collect()
    });
    let abandoned = abandoned(here, &holding);
    let mut ends = Vec::new();
    for (handle, intents) in &holding {
        let old: Vec<_> =
            intents.iter().filter(|(_, it)| abandoned.contains(&it.attempt)).collect();
        for intents in by_attempt(&old) {
            ends.push(end(here, rows, handle, intents));
        }
    }
    here.all(ends).await;
    !holding.is_empty()
}

/// Notes the attempts of these intents, and returns those that were known long ago already.
fn abandoned(
    here: &impl Environment,
    holding: &[(Arc<ReplicaHandle>, Intents)],
) -> BTreeSet<AttemptId> {
    let (now, after) = (here.now(), here.settings().transactions.abandoned_after);
    let mut known =
        here.shared().state::<Transactions>().known.lock().unwrap_or_else(PoisonError::into_inner);
    let attempts = holding.iter().flat_map(|(_, it)| it.iter()).map(|(_, intent)| intent.attempt);
    let since = |attempt| (attempt, known.get(&attempt).copied().unwrap_or(now));
    *known = attempts.map(since).collect::<BTreeMap<_, _>>();
    known.iter().filter(|(_, since)| now >= **since + after).map(|(attempt, _)| *attempt).collect()
}

/// Ends what one attempt holds of a partition. If that fails, it is found again.
async fn end(
    here: &impl Environment,
    rows: &Rows,
    handle: &ReplicaHandle,
    intents: Vec<Located<'_>>,
) -> Option<()> {
    let (table, (_, first)) = table_of(here, handle).zip(intents.first())?;
    let commit = if planted!(AbsentMeansCancelled) {
        match rows.read(here, first.row).await.ok()?.outcome(first.attempt, first.prepared) {
            Outcome::Committed(commit) => Some(commit),
            Outcome::Cancelled | Outcome::Undecided => None,
        }
    } else {
        rows.decide(here, first.row, (first.attempt, first.prepared)).await.ok()?
    };
    finish_all(here, &table, &intents, commit).await
}

/// Deletes the rows that have had their time, in the partitions that are led here. Returns whether there was any.
pub async fn delete_rows(here: &impl Environment) -> bool {
    let Some(rows) = Rows::known(here) else { return false };
    let led: Vec<_> = here.view(|picture| {
        let partitions = picture.catalog.partitions_of(TableId::TRANSACTIONS).iter();
        let here = partitions.filter_map(|partition| picture.replicas.get(&partition.id));
        here.filter(|handle| handle.is_serving()).cloned().collect()
    });
    let mut has_found = false;
    for handle in led {
        let (mut left, mut due) = (Some(handle.range()), Vec::new());
        while let Some(range) = left.take() {
            let found = next_rows(here, &handle, range.clone()).unwrap_or_default();
            left = found.last().map(|(key, _)| range.behind(&row_location(&rows.0, *key)));
            left.take_if(|range| range.is_empty() || !handle.is_serving());
            due.extend(found.into_iter().filter(|(_, row)| is_outdated(here, row)));
            if due.len() >= TOGETHER || left.is_none() && !due.is_empty() {
                has_found = true;
                forget(here, &rows, &std::mem::take(&mut due)).await;
            }
            here.step().await;
        }
    }
    has_found
}

/// The first rows of a range.
fn next_rows(
    here: &impl Environment,
    handle: &ReplicaHandle,
    range: KeyRange,
) -> Option<Vec<(RowKey, Row)>> {
    let room = Room::new(AT_ONCE, usize::MAX);
    let walk = Walk { source: Source::Items, range, order: Order::Ascending, room };
    let found = read(here.engine(), handle, &Place::Range(walk));
    let found = here.readable(handle.partition(), "rows of transactions cannot be read", found)?;
    let PartContent::Rows(found) = found else { return None };
    Some(found.rows.iter().filter_map(|found| Row::of(found.item.as_ref())).collect())
}

/// Has these rows forget what has had its time. Returns whether all were asked: a table that is out of reach keeps its rows.
///
/// IMPORTANT: an attempt that has committed is finished in all its tables first, and they are asked after its row was read. An intent
/// without its row would be cancelled.
pub(super) async fn forget(here: &impl Environment, rows: &Rows, due: &[(RowKey, Row)]) -> bool {
    // A table that the catalog does not show after this is gone.
    if !catalog::catch_up(here, here.now() + DEADLINE).await {
        return false;
    }
    let tables_of = |row: &Row| -> Vec<TableId> {
        row.committed.iter().flat_map(|it| &it.tables).map(|(table, _)| *table).collect()
    };
    let mut unsettled = BTreeSet::new();
    for table in due.iter().flat_map(|(_, row)| tables_of(row)).collect::<BTreeSet<_>>() {
        if !planted!(RowDeletedEarly) && settle_table(here, table).await.is_none() {
            unsettled.insert(table);
        }
    }
    let (kept, mut is_all) = (here.settings().transactions.kept, unsettled.is_empty());
    for due in due.chunks(AT_ONCE) {
        let mut changes = Vec::new();
        for (key, row) in due {
            if tables_of(row).iter().all(|table| !unsettled.contains(table)) {
                let finished = row.committed.as_ref().map(|it| it.commit.attempt);
                changes.push(rows.change(here, *key, RowChange::Forget { finished, kept }));
            }
        }
        is_all &= here.all(changes).await.iter().all(Result::is_ok);
    }
    is_all
}
