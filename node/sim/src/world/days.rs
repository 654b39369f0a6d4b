//! Months or a year of one archived table: every eight hours it is written, and the node keeps house. All clocks skip the time in between.

use std::sync::Arc;

use stator_catalog::{ArchiveCommand, Catalog};
use stator_coordinator::archive::Freshness;
use stator_coordinator::archive::backups::BackupOrder;
use stator_model::archive::DAY_MILLIS;
use stator_model::{BackupKind, DEFAULT_STORE, RecoveryDays, TableDescription, UnixMillis};

use super::World;
use super::archive::Archived;
use crate::content::KeyNumber;
use crate::invariants::progress;
use crate::item::WriteKind;
use crate::owner::Wish;
use crate::plan::Loss;
use crate::violation::{Verdict, Violation};

/// Rounds of housekeeping in a day. Nodes make one each hour; with the time that objects are spared, three stay within a day.
const ROUNDS_A_DAY: u64 = 3;
/// The bucket is searched for idle objects, and all backups are restored, in one of so many rounds.
const AUDIT_EVERY: u64 = 15;

impl World<'_> {
    /// Lives for so many days, and compares all that the archive has answered with what was committed.
    pub(super) fn live_for(&mut self, length: u64) -> Verdict {
        self.calm_down()?;
        self.settle()?;
        let (_, table) = self.only_table()?;
        let days = RecoveryDays::new(self.random.within(1, 35));
        self.grant(Wish::Command(ArchiveCommand::SetRecovery { table: table.name.clone(), days }))?;
        let enabled = self.wall();
        for round in 1..=length * ROUNDS_A_DAY {
            self.skip(DAY_MILLIS / ROUNDS_A_DAY);
            self.grant(Wish::AcceptClock)?;
            self.use_table()?;
            let (_, table) = self.only_table()?;
            self.grant(Wish::Window(Arc::clone(&table), Freshness::Now))?;
            // Last, for a new base makes older objects idle.
            self.grant(Wish::Housekeeping)?;

            let ((catalog, _), now) = (self.only_table()?, self.wall());
            let from = days.map_or(now, |days| days.before(now)).max(enabled);
            let Some(Archived { watch, .. }) = &mut self.archived else { break };
            watch.has_window(&table, from..now)?;
            if round % AUDIT_EVERY == 0 {
                watch.has_caught_up(&catalog)?;
                watch.keeps_nothing_else((&catalog, &table), from)?;
            }
        }
        let Some(Archived { watch, .. }) = &mut self.archived else { return Ok(()) };
        watch.hold((&self.history, &self.log), false)?;
        self.summary.archive = watch.figures;
        Ok(())
    }

    /// Some writes; now and then a split, a backup that comes or goes, or a power failure.
    fn use_table(&mut self) -> Verdict {
        for _ in 0..self.random.below(5) {
            let key = KeyNumber(self.random.below(self.plan.keys));
            let kind = if self.random.chance(1, 5) { WriteKind::Erase } else { WriteKind::Put };
            self.write_at_rest(0, key, kind)?;
        }
        let (catalog, table) = self.only_table()?;
        let backup = catalog.backups().nth(self.random.place(catalog.backups().count()));
        match (self.random.below(150), backup) {
            (0, _) => self.split(),
            (1..5, _) => {
                let (table, name) = (table.name.clone(), "backup".to_owned());
                let (kind, store) = (BackupKind::User, DEFAULT_STORE.to_owned());
                self.wish(0, Wish::Backup(BackupOrder { table, name, kind, store, expires: None }));
            }
            (5..7, Some(it)) => self.wish(0, Wish::Command(ArchiveCommand::DeleteBackup(it.id))),
            (7..10, _) => {
                self.crash(0, Loss::Power);
                self.calm_down()?;
            }
            _ => {}
        }
        self.settle()
    }

    fn grant(&mut self, wish: Wish) -> Verdict {
        self.wish(0, wish);
        self.settle()
    }

    pub(super) fn skip(&mut self, millis: u64) {
        self.nodes.iter_mut().for_each(|node| node.clock.jump(millis, true));
        self.archived.iter().for_each(|it| it.stores.bucket.skip(millis));
    }

    fn wall(&self) -> UnixMillis {
        self.nodes.iter().map(|node| node.now(self.time).wall).max().unwrap_or_default()
    }

    fn only_table(&self) -> Result<(Arc<Catalog>, Arc<TableDescription>), Violation> {
        let found = self.catalog_at(0).and_then(|catalog| {
            let table = Arc::clone(catalog.tables().next()?);
            Some((catalog, table))
        });
        found.ok_or_else(|| progress::stuck("the node shows no table"))
    }
}
