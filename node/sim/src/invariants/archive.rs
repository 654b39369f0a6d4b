//! **The archive has what was committed, or says that it does not.** Whenever it is read, a walk at an instant gives the items that the
//! committed entries had left by then, and net changes lead from one instant to the other. An instant in a gap is refused.
//! All writes of a transaction count at the timestamp of its commit, so an instant has all of them or none, in whichever tables they are.
//!
//! It keeps its promises: it has the instants that a window, a span or an available backup names. A backup has all that was acknowledged
//! before it began. A restored table has the items of its source at the instant, and takes no put of the restore once it is ACTIVE. There
//! is a gap only where records had had their time.
//!
//! Reference: stator-archive; stator-coordinator, `archive`; stator-replica, `archive` and `trim`.

mod committed;
mod kept;
mod probes;
mod reading;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use stator_catalog::Catalog;
use stator_model::{
    Backup, BackupId, BackupState, ClusterId, KeyRange, Restore, TableDescription, TableId,
    TableStatus, Timestamp, Until, to_item,
};

pub use self::committed::ItemWrites;
use self::committed::Writes;
use self::reading::{END, Reading, same, same_or_later};
use super::transactions::Log;
use crate::history::{History, Outcome};
use crate::item::WriteKind;
use crate::linear::Moment;
use crate::random::Random;
use crate::stores::Stores;
use crate::violation::{Verdict, Violation, ensure};

const NAME: &str = "archive";

/// What was checked.
#[derive(Clone, Copy, Debug, Default)]
pub struct Figures {
    /// Walks at an instant that were compared with what was committed.
    pub instants: u64,
    /// Net changes that were.
    pub net_changes: u64,
    /// Instants that the archive does not have, and refused.
    pub refused: u64,
    /// Windows and sources of restores whose promises were tried.
    pub promises: u64,
    /// Gaps that leaders found.
    pub gaps: u64,
    /// Backups that became available.
    pub backups: u64,
    /// Restored tables that were compared with their sources.
    pub restores: u64,
    /// Objects that retention deleted.
    pub deleted: u64,
    /// Proofs of live partitions that found them equal to their archives. Those of bases are not counted.
    pub proofs: u64,
}

impl Figures {
    /// With those of another run.
    pub const fn add(&mut self, more: Self) {
        self.instants += more.instants;
        self.net_changes += more.net_changes;
        self.refused += more.refused;
        self.promises += more.promises;
        self.gaps += more.gaps;
        self.backups += more.backups;
        self.restores += more.restores;
        self.deleted += more.deleted;
        self.proofs += more.proofs;
    }
}

/// What was committed, what catalogs showed, and what the archive answered.
pub struct Watch {
    stores: Arc<Stores>,
    cluster: ClusterId,
    random: Random,
    writes: Writes,
    /// All tables that were ever archived.
    tables: BTreeMap<TableId, Arc<TableDescription>>,
    /// When each backup was seen first, and the backup once it is available or has failed.
    backups: BTreeMap<BackupId, (Moment, Option<Arc<Backup>>)>,
    /// By the new tables.
    restores: BTreeMap<TableId, Restore>,
    /// Those of them that have become ACTIVE.
    restored: BTreeSet<TableId>,
    readings: Vec<Reading>,
    /// What was checked.
    pub figures: Figures,
}

impl Watch {
    /// Before anything happened.
    pub fn new(stores: Arc<Stores>, cluster: ClusterId, random: Random) -> Self {
        let (writes, tables, backups, restores, restored, readings, figures) = Default::default();
        Self {
            stores,
            cluster,
            random,
            writes,
            tables,
            backups,
            restores,
            restored,
            readings,
            figures,
        }
    }

    /// A node is about to apply these.
    ///
    /// # Errors
    /// If a restored table is written after its restore.
    pub fn committed(&mut self, entries: Vec<ItemWrites>) -> Verdict {
        entries.into_iter().filter_map(|entry| self.writes.add(entry)).try_for_each(|table| {
            ensure(!self.restored.contains(&table), NAME, || {
                format!("table {table} is ACTIVE, and takes a put of its restore")
            })
        })
    }

    /// A node shows this catalog.
    ///
    /// # Errors
    /// If a backup has just become available, and cannot be restored.
    pub fn look(&mut self, catalog: &Catalog, moment: Moment) -> Verdict {
        self.writes.look(catalog);
        for table in catalog.tables() {
            if table.archiving.is_some() {
                self.tables.entry(table.id).or_insert_with(|| Arc::clone(table));
            }
            if let Some(restore) = table.restore() {
                self.restores.entry(table.id).or_insert_with(|| restore.clone());
            }
            if table.status == TableStatus::Active && self.restores.contains_key(&table.id) {
                self.restored.insert(table.id);
            }
        }
        for backup in catalog.backups() {
            let (_, ended) = self.backups.entry(backup.id).or_insert((moment, None));
            if ended.is_none() && !backup.is_under_way() {
                *ended = Some(Arc::clone(backup));
                self.figures.backups += u64::from(self.restore_backup(backup)?);
            }
        }
        Ok(())
    }

    /// Compares all that the archive has answered, and all backups and restored tables, with what was committed. `may_fail`: whether
    /// a backup can have had a reason to.
    ///
    /// # Errors
    /// The first violation.
    pub fn hold(&mut self, (history, log): (&History, &Log), may_fail: bool) -> Verdict {
        let violation = |seen| Violation::new(NAME, seen);
        self.readings.iter().try_for_each(|it| it.compare(&self.writes)).map_err(violation)?;
        for (began, backup) in
            self.backups.values().filter_map(|(at, it)| Some((*at, it.as_ref()?)))
        {
            match &backup.state {
                BackupState::Available(Until::At(until)) => {
                    let acknowledged = self.acknowledged(history, backup.table.id, began);
                    let acknowledged =
                        acknowledged.max(log.acknowledged(&history.lists, backup.table.id, began));
                    ensure(acknowledged <= *until, NAME, || {
                        format!("backup {} ends at {until}, and lacks {acknowledged}", backup.id)
                    })?;
                }
                state @ (BackupState::Begun
                | BackupState::Fixed(_)
                | BackupState::Available(Until::End)
                | BackupState::Failed(_)) => {
                    ensure(may_fail, NAME, || format!("backup {} is {state:?}", backup.id))?
                }
            }
        }
        for (table, restore) in self.restores.iter().filter(|(id, _)| self.restored.contains(id)) {
            let (found, source) =
                (self.writes.state(*table, &KeyRange::ALL, END), restore.source.id);
            let compared = match restore.until {
                Until::At(until) => same(&found, &self.writes.state(source, &KeyRange::ALL, until)),
                Until::End => {
                    same_or_later(&found, &self.writes, (source, &KeyRange::ALL), Timestamp::ZERO)
                }
            };
            compared.map_err(|seen| {
                violation(format!("restored table {table}: {seen}; {restore:?}"))
            })?;
            self.figures.restores += 1;
        }
        Ok(())
    }

    /// The timestamp of the last put into a table that a client knew to be done before a moment.
    fn acknowledged(&self, history: &History, table: TableId, before: Moment) -> Timestamp {
        let registers = history.registers.iter().filter(|(register, _)| register.table == table);
        let calls = registers.flat_map(|(_, register)| &register.writes);
        let writes = calls.filter(|call| call.returned.is_some_and(|at| at < before));
        let puts = writes.map(|call| &call.operation).filter(|write| {
            write.kind == WriteKind::Put && matches!(write.outcome, Outcome::Done(_))
        });
        let mut puts: BTreeSet<String> = puts.map(|write| write.number.0.to_string()).collect();
        // Updates keep the number of the put, so the first version with it counts.
        let firsts = self.writes.of(table).filter(|version| {
            let number = version.item.as_ref().and_then(|item| to_item(item).remove("write"));
            matches!(number, Some(stator_model::AttributeValue::N(number)) if puts.remove(&number.to_string()))
        });
        firsts.map(|version| version.at).max().unwrap_or_default()
    }
}
