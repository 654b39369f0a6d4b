//! Which state each table of a lost cluster comes back with: a pure function of what its archive has.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::api::{ArchivedState, ArchivedTable, BackupStatus, Contents, Instants, InventoryTable};

mod notes;
#[cfg(test)]
mod tests;

/// So many milliseconds of changes are given up for a common instant without a question.
const TOLERATED_MILLIS: u64 = 60_000;

/// What is restored of tables with point-in-time recovery.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Goal {
    /// The last instant that all of them have, so that transactions are whole.
    CommonInstant,
    /// All that the archive has of each. The last transactions may be incomplete.
    Latest,
}

/// See the module.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Plan {
    /// The common instant, if there is one.
    pub instant: Option<CommonInstant>,
    /// The tables that come back, in order of their names.
    pub tables: Vec<PlannedTable>,
    /// Those that do not, with the reason for each.
    pub lost: BTreeMap<String, String>,
}

/// The instant that tables with recovery are restored to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct CommonInstant {
    /// Its timestamp.
    pub at: u64,
    /// The table whose archive ends there.
    pub limited_by: String,
    /// How much later the archive of another one ends.
    pub given_up_millis: u64,
    /// The tables with recovery whose archives do not have it: they began later, or have a gap.
    pub lacking: Vec<String>,
}

/// A table that comes back.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct PlannedTable {
    /// Its name.
    pub name: String,
    /// Its id in the lost cluster.
    pub id: String,
    /// Its state.
    pub state: ArchivedState,
    /// Up to when that has its changes.
    pub moment: u64,
}

/// A table was chosen that the cluster did not have.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the cluster had no table {0:?} when it was lost")]
pub struct UnknownTable(pub String);

impl CommonInstant {
    /// Whether it costs so much that its user has to accept that.
    pub const fn needs_consent(&self) -> bool {
        self.given_up_millis > TOLERATED_MILLIS || !self.lacking.is_empty()
    }
}

impl Plan {
    /// The plan for the tables of these names; for all if there are none.
    ///
    /// # Errors
    /// If the cluster had no table of one of the names.
    pub fn new(contents: &Contents, chosen: &[String], goal: Goal) -> Result<Self, UnknownTable> {
        let mut tables = last_tables(contents);
        if let Some(name) = chosen.iter().find(|name| tables.iter().all(|it| it.name != **name)) {
            return Err(UnknownTable(name.clone()));
        }
        tables.retain(|table| chosen.is_empty() || chosen.contains(&table.name));
        let archives: BTreeMap<_, _> = contents.tables.iter().map(|it| (&it.id, it)).collect();
        let log_of = |table: &InventoryTable| {
            archives.get(&table.id).copied().filter(|_| table.has_recovery)
        };
        let logs: Vec<_> = tables.iter().filter_map(log_of).collect();
        let instant = common_instant(&logs).filter(|_| goal == Goal::CommonInstant);
        let mut plan = Self { instant, tables: Vec::new(), lost: BTreeMap::new() };
        for table in tables {
            let at = plan.instant.as_ref().map(|instant| instant.at);
            let logged = log_of(&table).and_then(|log| logged_state(log, at));
            match logged.or_else(|| last_backup(contents, &table)) {
                Some((state, moment)) => {
                    plan.tables.push(PlannedTable {
                        name: table.name,
                        id: table.id,
                        state,
                        moment,
                    });
                }
                None => {
                    let why = why_lost(contents, &table, archives.get(&table.id).copied());
                    plan.lost.insert(table.name, why);
                }
            }
        }
        Ok(plan)
    }
}

/// The tables that the cluster had in the end. Without an inventory: of each name the last that was archived.
fn last_tables(contents: &Contents) -> Vec<InventoryTable> {
    let mut tables = contents.inventory.as_ref().map(|it| it.tables.clone()).unwrap_or_else(|| {
        let mut archived: Vec<_> = contents.tables.iter().collect();
        archived.sort_by_key(|it| (&it.name, std::cmp::Reverse(it.created)));
        archived.dedup_by_key(|it| it.name.clone());
        let listed = |it: &ArchivedTable| InventoryTable {
            name: it.name.clone(),
            id: it.id.clone(),
            has_recovery: it.has_recovery,
        };
        archived.into_iter().map(listed).collect()
    });
    let deleted: Vec<_> = contents.backups.iter().filter(|it| it.of_deleted_table).collect();
    tables.retain(|table| deleted.iter().all(|backup| backup.table_id != table.id));
    tables
}

fn common_instant(logs: &[&ArchivedTable]) -> Option<CommonInstant> {
    let ends = logs.iter().filter_map(|log| Some((log.restorable.last()?.to, &log.name)));
    let (at, limited_by) = ends.min()?;
    let last = logs.iter().filter_map(|log| log.last_change).max().unwrap_or(0);
    let lacking = logs.iter().filter(|log| !has(log, at)).map(|log| log.name.clone());
    Some(CommonInstant {
        at,
        limited_by: limited_by.clone(),
        given_up_millis: last.saturating_sub(Instants::moment(at)),
        lacking: lacking.collect(),
    })
}

fn has(log: &ArchivedTable, at: u64) -> bool {
    log.restorable.iter().any(|it| (it.from..=it.to).contains(&at))
}

/// The state at the instant if the log has that, else its last.
fn logged_state(log: &ArchivedTable, instant: Option<u64>) -> Option<(ArchivedState, u64)> {
    let at = |at| (ArchivedState::Instant(at), Instants::moment(at));
    (instant.filter(|instant| has(log, *instant)).map(at))
        .or_else(|| log.latest.map(|moment| (ArchivedState::Latest, moment)))
        .or_else(|| log.restorable.last().map(|last| at(last.to)))
}

fn last_backup(contents: &Contents, table: &InventoryTable) -> Option<(ArchivedState, u64)> {
    let mut own = contents.backups.iter().filter(|backup| backup.table_id == table.id);
    let last = own.rfind(|backup| backup.status == BackupStatus::Available)?;
    Some((ArchivedState::Backup(last.id.clone()), last.created))
}

fn why_lost(
    contents: &Contents,
    table: &InventoryTable,
    archive: Option<&ArchivedTable>,
) -> String {
    let backup = contents.backups.iter().rfind(|backup| backup.table_id == table.id);
    let problem = backup.and_then(|it| it.failure.clone()).or_else(|| archive?.problem.clone());
    problem.unwrap_or_else(|| match table.has_recovery {
        true => "the archive has no complete copy of it".to_owned(),
        false => "it had no point-in-time recovery, and this store has no backup of it".to_owned(),
    })
}
