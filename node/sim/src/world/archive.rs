//! The archive in a run: what nodes do for it, what the owner of the tables asks, and what is checked when.

use std::sync::Arc;

use stator_catalog::{ArchiveCommand, Catalog};
use stator_coordinator::archive::backups::BackupOrder;
use stator_coordinator::archive::{Freshness, Wanted};
use stator_model::archive::DAY_MILLIS;
use stator_model::{
    BackupKind, ClusterId, DEFAULT_STORE, RecoveryDays, TableDescription, Timestamp, UnixMillis,
};
use stator_operation::ItemCommand;
use stator_operation::put_item::PutItem;
use stator_replica::ReplicaHandle;
use stator_replica::archive::Source;

use super::World;
use super::trouble::leads_the_catalog;
use crate::clock::Clock;
use crate::flight::{OwnTask, Purpose};
use crate::invariants::archive::Watch;
use crate::invariants::progress;
use crate::owner::{RESTORED, Wish};
use crate::plan::ArchivePlan;
use crate::process::Process;
use crate::random::Random;
use crate::stores::{SECOND_STORE, Stores};
use crate::violation::Verdict;

/// Random instants of each table that are read each time the world is at rest.
const INSTANTS: u64 = 6;
/// Puts of restores that are kept to arrive late.
const LATE_PUTS: usize = 3;

/// What a world has in which tables are archived.
pub(super) struct Archived {
    pub(super) stores: Arc<Stores>,
    pub(super) watch: Watch,
    /// The last check has deleted objects as if days had passed, so nodes may find gaps.
    pub(super) is_pruned: bool,
    /// How many restores were asked for.
    restores: u64,
    late_puts: Vec<PutItem>,
}

impl Archived {
    pub(super) fn new(plan: ArchivePlan, cluster: [u8; 16], random: &mut Random) -> Self {
        let stores = Arc::new(Stores::new(plan, random.fork()));
        let watch = Watch::new(Arc::clone(&stores), ClusterId(cluster), random.fork());
        Self { stores, watch, is_pruned: false, restores: 0, late_puts: Vec::new() }
    }

    /// Keeps the first puts of restores.
    pub(super) fn keep_put(&mut self, command: &ItemCommand) {
        if let ItemCommand::Put(put) = command
            && command.is_by_service()
            && self.late_puts.len() < LATE_PUTS
        {
            self.late_puts.push(put.clone());
        }
    }
}

impl World<'_> {
    /// Now and then the bucket is gone, the archive is read, or the owner asks for something.
    pub(super) fn trouble_archive(&mut self) -> Verdict {
        let Some(archived) = &mut self.archived else { return Ok(()) };
        let plan = archived.stores.plan;
        if plan.faults.outages.is_some_and(|steps| self.random.chance(1, steps)) {
            let until =
                self.time + self.random.below(if self.nodes.len() > 1 { 7_000 } else { 2_000 });
            self.trace.note(format_args!("{} the bucket is gone until {until}", self.moment));
            archived.stores.bucket.go_away(until);
        }
        if self.random.chance(1, plan.asks * 10) {
            archived.watch.probe(2)?;
        }
        if self.random.chance(1, plan.asks) {
            let any = self.random.place(self.nodes.len());
            let at = self.leader_of_catalog().filter(|_| self.random.chance(5, 6)).unwrap_or(any);
            if let Some(wish) = self.draw_wish(at) {
                self.wish(at, wish);
            }
        }
        if self.random.chance(1, plan.asks * 3) {
            let at = self.random.place(self.nodes.len());
            self.ask_for_proofs(at);
        }
        Ok(())
    }

    /// Has a node compare the partitions that it leads with their archives.
    fn ask_for_proofs(&mut self, at: usize) {
        let process = self.nodes.get(at).and_then(|node| node.process.as_ref());
        let led = process.filter(|it| it.is_open()).into_iter().flat_map(|it| it.picture.led());
        let archived = led.filter(|(_, table)| table.archiving.is_some());
        let partitions: Vec<_> = archived.map(|(handle, _)| handle.partition()).collect();
        if !partitions.is_empty() {
            self.wish(at, Wish::Prove(partitions));
        }
    }

    pub(super) fn leader_of_catalog(&self) -> Option<usize> {
        self.nodes.iter().position(|node| node.process.as_ref().is_some_and(leads_the_catalog))
    }

    pub(super) fn catalog_at(&self, at: usize) -> Option<Arc<Catalog>> {
        let process = self.nodes.get(at)?.process.as_ref().filter(|it| it.is_open())?;
        Some(Arc::clone(&process.picture.catalog))
    }

    /// What the owner wants, by what a node shows.
    fn draw_wish(&mut self, at: usize) -> Option<Wish> {
        let (catalog, now) = (self.catalog_at(at)?, self.nodes.get(at)?.steady(self.time));
        let (archived, random) = (self.archived.as_mut()?, &mut self.random);
        let tables: Vec<_> = catalog.tables().filter(|it| !it.name.starts_with(RESTORED)).collect();
        let table = Arc::clone(tables.get(random.place(tables.len()))?);
        let backup = catalog.backups().nth(random.place(catalog.backups().count())).map(|it| it.id);
        let recovery =
            |days| Wish::Command(ArchiveCommand::SetRecovery { table: table.name.clone(), days });
        let has_recovery = table.settings.recovery.is_some();
        let second =
            UnixMillis(now.0 - random.below(if self.nodes.len() > 1 { 3_000 } else { 500 }));
        let wanted = match random.below(20) {
            0..12 if !has_recovery => {
                return Some(recovery(RecoveryDays::new(random.within(1, 35))));
            }
            0 => return Some(recovery(None)),
            1..4 => return Some(Wish::Window(table, Freshness::AsItIs)),
            4..6 => return Some(Wish::Window(table, Freshness::Now)),
            6..10 => Wanted::PointInTime { table, at: random.chance(2, 3).then_some(second) },
            10..13 => {
                let (store, at) = (DEFAULT_STORE.to_owned(), random.chance(2, 3).then_some(second));
                Wanted::Archived { store, cluster: None, table: table.name.clone(), at }
            }
            13 if catalog.object_store(SECOND_STORE).is_none() => {
                let store = archived.stores.declared(SECOND_STORE);
                return Some(Wish::Command(ArchiveCommand::PutStore(store)));
            }
            13..17 if catalog.backups().count() < 6 => {
                let is_copy = catalog.object_store(SECOND_STORE).is_some() && random.chance(1, 2);
                let store = if is_copy { SECOND_STORE } else { DEFAULT_STORE }.to_owned();
                let (table, name) = (table.name.clone(), "backup".to_owned());
                return Some(Wish::Backup(BackupOrder {
                    table,
                    name,
                    kind: BackupKind::User,
                    store,
                    expires: None,
                }));
            }
            17 if random.chance(1, 2) => {
                return Some(Wish::Command(ArchiveCommand::DeleteBackup(backup?)));
            }
            _ => Wanted::Backup(backup?),
        };
        let restored = catalog.tables().count() - tables.len();
        let makes = (restored as u64) < archived.stores.plan.restores && random.chance(3, 4);
        archived.restores += u64::from(makes);
        Some(Wish::Restore(wanted, makes.then(|| format!("{RESTORED}{}", archived.restores))))
    }

    pub(super) fn wish(&mut self, at: usize, wish: Wish) {
        let Some(node) = self.nodes.get_mut(at) else { return };
        let Some(process) = &node.process else { return };
        let (moment, place) = (self.moment, at + 1);
        self.trace.note(format_args!("{moment} the owner asks n{place} for {}", wish.describe()));
        node.own.push(OwnTask::owner(Arc::clone(&process.around), wish));
    }

    /// Cancels a restore that says why it does not go on, and never will: its instant has fallen into a gap.
    pub(super) fn cancel_hopeless_restore(&mut self) {
        let Some(at) = self.archived.as_ref().and_then(|_| self.leader_of_catalog()) else {
            return;
        };
        let Some(catalog) = self.catalog_at(at) else { return };
        let is_busy =
            self.nodes.iter().flat_map(|node| &node.own).any(|own| own.purpose == Purpose::Owner);
        let stuck = catalog.tables().filter_map(|table| Some((table, table.restore()?)));
        for (table, restore) in stuck.filter(|(_, restore)| restore.problem.is_some() && !is_busy) {
            if self.is_all_uploaded()
                && self.archived.as_mut().is_some_and(|it| !it.watch.can_finish(restore))
            {
                self.wish(at, Wish::Command(ArchiveCommand::CancelLoad(table.name.clone())));
            }
        }
    }

    /// Whether the bucket has all changes and a base of each partition, and has nothing under way.
    pub(super) fn is_all_uploaded(&self) -> bool {
        let Some(archived) = self.archived.as_ref().filter(|_| !self.is_past) else { return true };
        let mut processes = self.nodes.iter().filter_map(|node| node.process.as_ref());
        archived.stores.bucket.wakes_at().is_none()
            && processes.all(|process| {
                let mut led = process.picture.led();
                led.all(|(handle, table)| {
                    table.archiving.is_none() || is_uploaded(process, handle, table)
                })
            })
    }

    /// At rest: late puts arrive, and each window and each proof is asked for.
    pub(super) fn ask_of_archive(&mut self) {
        let Some(archived) = &mut self.archived else { return };
        let puts = std::mem::take(&mut archived.late_puts);
        for at in (0..self.nodes.len()).filter(|_| !puts.is_empty()) {
            self.wish(at, Wish::LatePuts(puts.clone()));
        }
        (0..self.nodes.len()).for_each(|at| self.ask_for_proofs(at));
        let Some((at, catalog)) =
            self.leader_of_catalog().and_then(|at| Some((at, self.catalog_at(at)?)))
        else {
            return;
        };
        for table in catalog.tables().filter(|table| table.archiving.is_some()) {
            self.wish(at, Wish::Window(Arc::clone(table), Freshness::Now));
        }
    }

    /// At rest: rolls the archive up as if hours had passed, and reads it. After the last rest days pass, too.
    pub(super) fn check_archive(&mut self, is_last: bool) -> Verdict {
        let catalog = self.leader_of_catalog().and_then(|at| self.catalog_at(at));
        let walls = self.nodes.iter().map(|node| node.steady(self.time));
        let now = walls.fold(Clock::exact().now(self.time).wall, UnixMillis::max);
        let Some(Archived { watch, stores, is_pruned, .. }) = &mut self.archived else {
            return Ok(());
        };
        let catalog = catalog.ok_or_else(|| progress::stuck("the catalog has no leader"))?;
        watch.roll_up(now, DAY_MILLIS / 8)?;
        watch.has_caught_up(&catalog)?;
        watch.probe(INSTANTS)?;
        if is_last {
            *is_pruned = true;
            watch.retain(&catalog, now, self.random.within(1, 40) * DAY_MILLIS)?;
            watch.has_caught_up(&catalog)?;
            watch.probe(INSTANTS / 2)?;
            watch.hold(
                (&self.history, &self.log),
                stores.plan.changes_kept.is_some() || self.plan.clock_jumps,
            )?;
        }
        self.summary.archive = watch.figures;
        Ok(())
    }
}

fn is_uploaded(process: &Process, handle: &ReplicaHandle, table: &TableDescription) -> bool {
    let source = Source::of(process.engine(), handle, table).ok().flatten();
    source.is_some_and(|source| {
        source.progress.is_some_and(|it| it.until >= source.highest() && it.until >= source.lost)
            && source.base.is_some_and(|base| base.at > Timestamp::ZERO)
    })
}
