//! **The members of a global table end with the same items: of each key the last write that any of them has committed.** The model is
//! made of the committed entries of all clusters, and forgets no delete.
//!
//! - While a table is global, each write of a key wins over the one before: nothing deleted returns, and nothing is merged twice.
//! - What is merged was written so in the region that its stamp names: nothing is shipped back or on.
//! - The delete of an item that has expired counts as the version that it deletes, so any later write wins over it.
//! - Each write that was acknowledged is committed, once. Every member that stays gets it or a later one, also from a member that
//!   leaves, unless clusters are lost or members stop waiting.
//! - Members agree [`AGREE_WITHIN`] after healing. In the end they have no tombstones, and their [`membership`] is steady.
//!
//! Reference: stator-model, `replication`; stator-coordinator, `regions`.

mod end;
mod figures;
pub mod membership;
mod writes;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::Arc;

use stator_catalog::Catalog;
use stator_model::{
    ClusterId, DescriptionVersion, LogIndex, PartitionId, Phase, RegionId, TableDescription,
    TableId,
};
use stator_store::ChangeRecord;

pub use self::figures::Figures;
use self::writes::{Change, Rank, Write};
use super::transactions::Effects;
use crate::content::KeyNumber;
use crate::trace::Trace;
use crate::violation::{Verdict, Violation, ensure};

/// The name of this check.
pub const NAME: &str = "regions";
/// The name of the table in all regions.
pub const TABLE: &str = "shared";
/// The attribute with the number of the write. Many writes have number 0, and no two have any other.
pub const NUMBER: &str = "write";
/// Milliseconds after which members hold the same. They count from when links are healed and all partitions have leaders; and anew
/// while members join or leave, while a cluster holds a step of its clocks, when one needs a new copy, and when an item expires.
pub const AGREE_WITHIN: u64 = 5_000;

/// A request that was answered with success.
#[derive(Debug)]
pub struct Acknowledged {
    /// Its table.
    pub table: TableId,
    /// The versions of that under which it may have been evaluated.
    pub versions: RangeInclusive<DescriptionVersion>,
    /// The [moment](Model::moment) at which it was sent.
    pub called: usize,
    /// Its keys, each with the number of the item that it leaves. Several are a transaction.
    pub writes: Vec<(KeyNumber, Option<u64>)>,
}

/// See the module.
pub struct Model {
    trace: Trace,
    tables: BTreeMap<TableId, Table>,
    partitions: BTreeMap<(ClusterId, PartitionId), TableId>,
    seen: BTreeSet<(ClusterId, PartitionId, LogIndex)>,
    /// All writes but merges, in order.
    made: Vec<Made>,
    /// Transactions that were acknowledged. They write later.
    transactions: Vec<Acknowledged>,
    /// Counts changes of members and copies.
    member_changes: usize,
    figures: Figures,
}

/// A table in one region.
struct Table {
    region: &'static str,
    /// Never empty.
    versions: BTreeMap<DescriptionVersion, Arc<TableDescription>>,
    keys: BTreeMap<KeyNumber, Slot>,
}

/// A key of a table.
#[derive(Default)]
struct Slot {
    /// The write that counts. Deletes do not while the table is not global.
    last: Option<Write>,
    /// The last write that has ever counted.
    latest: Option<Write>,
    has_tombstone: bool,
}

/// A write in the region that made it.
#[derive(Debug)]
struct Made {
    table: TableId,
    version: DescriptionVersion,
    key: KeyNumber,
    write: Write,
}

impl Table {
    fn at(&self, version: DescriptionVersion) -> &Arc<TableDescription> {
        self.versions
            .range(..=version)
            .next_back()
            .map_or_else(|| self.newest(), |(_, table)| table)
    }

    fn newest(&self) -> &Arc<TableDescription> {
        self.versions.values().next_back().expect("a table has a version")
    }
}

impl Model {
    /// Before anything happened.
    pub fn new(trace: Trace) -> Self {
        let (tables, partitions, seen, made, transactions) = Default::default();
        let figures = Figures::default();
        Self { trace, tables, partitions, seen, made, transactions, member_changes: 0, figures }
    }

    /// Rises with each write but a merge.
    pub const fn moment(&self) -> usize {
        self.made.len()
    }

    /// Rises whenever members have more to ship to each other.
    pub const fn changes(&self) -> usize {
        self.made.len() + self.member_changes
    }

    /// What was seen.
    pub fn figures(&self) -> Figures {
        let mut figures = self.figures;
        for table in self.tables.values() {
            let global = || table.versions.values().filter_map(|it| it.global());
            let has_been =
                |is: fn(Phase) -> bool| u64::from(global().any(|it| is(it.here().phase)));
            figures.joined += has_been(|phase| phase == Phase::Joining);
            figures.left += has_been(|phase| phase > Phase::Active);
            let links = table.newest().replication.iter().flat_map(|it| it.members());
            figures.copies += links.map(|(.., link)| u64::from(link.copy)).sum::<u64>();
        }
        figures
    }

    /// A node of a region shows this catalog.
    pub fn look(&mut self, region: &'static str, catalog: &Catalog, time: u64) {
        let Some((cluster, table)) = catalog.cluster().zip(catalog.table_by_name(TABLE)) else {
            return;
        };
        let partitions = catalog.partitions_of(table.id).iter().flat_map(|it| it.with_child());
        self.partitions.extend(partitions.map(|id| ((cluster, id), table.id)));
        let new = || Table { region, versions: BTreeMap::new(), keys: BTreeMap::new() };
        let versions = &mut self.tables.entry(table.id).or_insert_with(new).versions;
        if versions.contains_key(&table.version) {
            return;
        }
        let members = |table: &TableDescription| -> Vec<_> {
            let all = table.replication.iter().flat_map(|it| it.members());
            all.map(|(_, member, link)| (member.clone(), link.copy)).collect()
        };
        let is_alike =
            versions.values().next_back().is_some_and(|last| members(last) == members(table));
        self.member_changes += usize::from(!is_alike);
        versions.insert(table.version, Arc::clone(table));
        self.trace.note(format_args!("{time} ms {region} has {}", membership::describe(table)));
    }

    /// A node of a cluster is about to apply an entry.
    ///
    /// # Errors
    /// If it has a write that must not be taken.
    pub fn committed(&mut self, cluster: ClusterId, entry: Effects, time: u64) -> Verdict {
        let (partition, index) = entry.entry;
        let table = self.partitions.get(&(cluster, partition)).and_then(|id| self.tables.get(id));
        let Some(table) = table.filter(|_| self.seen.insert((cluster, partition, index))) else {
            return Ok(());
        };
        let (region, table) = (table.region, Arc::clone(table.at(entry.version)));
        let changes =
            writes::changes(entry, &table).map_err(|it| Violation::new(NAME, it.to_string()))?;
        for (key, change) in changes {
            let place =
                format_args!("{time} ms {region} v{} {partition} {key:?}", table.version.get());
            match change {
                Change::Write(write, record) => {
                    let (number, from) =
                        (write.number(), record.as_ref().map(|it| it.regions.origin.0));
                    self.trace.note(format_args!(
                        "{place}: {number:?} from {from:?} {:?}",
                        write.rank(&table)
                    ));
                    self.write(&table, key, write, record.as_deref())?;
                }
                Change::Erase => {
                    self.trace.note(format_args!("{place}: deleted"));
                    self.slot(table.id, key).last = None;
                }
                Change::Sweep => {
                    self.trace.note(format_args!("{place}: swept"));
                    self.figures.swept += u64::from(table.global().is_some());
                    let slot = self.slot(table.id, key);
                    slot.has_tombstone = false;
                    slot.last.take_if(|last| last.item.is_none() && table.global().is_none());
                }
            }
        }
        Ok(())
    }

    fn slot(&mut self, table: TableId, key: KeyNumber) -> &mut Slot {
        self.tables.get_mut(&table).expect("a table that was seen").keys.entry(key).or_default()
    }

    fn write(
        &mut self,
        table: &TableDescription,
        key: KeyNumber,
        mut write: Write,
        record: Option<&ChangeRecord>,
    ) -> Verdict {
        let last = self.slot(table.id, key).last.clone();
        if let Some(last) = last.as_ref().filter(|_| record.is_some_and(|it| it.by_service)) {
            write.stamp = last.stamp;
        }
        let (rank, before) = (write.rank(table), last.as_ref().map(|last| last.rank(table)));
        let is_own = match record {
            Some(record) => record.regions.origin == RegionId::HERE,
            // A merge that changes no item has none. It may be the delete of an own item that has expired elsewhere.
            None => {
                write.stamp.region == RegionId::HERE
                    && (write.item.is_some() || !self.is_made(key, &write, &rank))
            }
        };
        let seen = |what: &str| {
            format!(
                "{key:?} gets {:?}, {rank:?}, {what}: {}",
                write.number(),
                membership::describe(table)
            )
        };
        if !is_own {
            ensure(self.is_made(key, &write, &rank), NAME, || seen("which no region has written"))?;
            self.figures.merged += 1;
            self.figures.ties += u64::from(
                before.as_ref().is_some_and(|it| it.at == rank.at && it.region != rank.region),
            );
        }
        // Own writes below the floor have one rank. None of them is shipped before the last.
        let follows_own = last.as_ref().is_some_and(|it| {
            is_own && it.stamp.region == RegionId::HERE && it.stamp.at < write.stamp.at
        });
        let wins = table.global().is_none()
            || follows_own
            || before.as_ref().is_none_or(|before| rank > *before);
        // Once its tombstone is dropped a delete may come again, and finds nothing.
        let is_idle = write.item.is_none() && last.as_ref().is_some_and(|last| last.item.is_none());
        ensure(wins || is_idle && !is_own, NAME, || seen(&format!("after {before:?}")))?;
        if is_own {
            let is_again = |it: &Made| it.key == key && it.write.number() == write.number();
            let is_twice =
                write.number().is_some_and(|it| it > 0) && self.made.iter().any(is_again);
            ensure(!is_twice, NAME, || seen("for the second time"))?;
            self.made.push(Made {
                table: table.id,
                version: table.version,
                key,
                write: write.clone(),
            });
        }
        let slot = self.slot(table.id, key);
        slot.has_tombstone |= write.item.is_none();
        if wins {
            (slot.last, slot.latest) = (Some(write.clone()), Some(write));
        }
        Ok(())
    }

    /// Whether any region has made a write of this rank. A table that leaves goes on with its items in another life.
    fn is_made(&self, key: KeyNumber, write: &Write, rank: &Rank) -> bool {
        let same = self.made.iter().rev().filter(|it| it.key == key && it.write.item == write.item);
        let mut ranks =
            same.filter_map(|it| Some(it.write.rank(self.tables.get(&it.table)?.newest())));
        ranks.any(|made| (made.at, &made.region) == (rank.at, &rank.region))
    }

    /// A client has got its success.
    ///
    /// # Errors
    /// If its write is not committed.
    pub fn acknowledged(&mut self, request: Acknowledged) -> Verdict {
        self.figures.acknowledged += 1;
        if request.writes.len() == 1 {
            return self.is_committed(&request);
        }
        self.transactions.push(request);
        Ok(())
    }

    /// Where a table is not global, a write that changes nothing may leave nothing.
    fn is_committed(&self, request: &Acknowledged) -> Verdict {
        let versions =
            self.tables.get(&request.table).map(|it| it.versions.range(request.versions.clone()));
        let is_global = versions.into_iter().flatten().all(|(_, table)| table.global().is_some());
        let mut counting = request
            .writes
            .iter()
            .filter(|(_, number)| is_global || number.is_some_and(|it| it > 0));
        counting.try_for_each(|(key, number)| {
            let mut since = self.made.iter().skip(request.called);
            let is_there = since
                .any(|it| (it.table, it.key, it.write.number()) == (request.table, *key, *number));
            ensure(is_there, NAME, || format!("{key:?} of {request:?} is in no entry"))
        })
    }
}
