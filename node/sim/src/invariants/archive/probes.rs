//! Reads the archive as it is at a moment of the run: at random, and wherever something was promised.

use bytes::Bytes;
use stator_archive::{Archive, Error, RolledShares, Span};
use stator_catalog::Catalog;
use stator_coordinator::archive::{Source, Wanted, Window, needs};
use stator_model::{
    ArchivedTable, Backup, BackupState, DEFAULT_STORE, KeyRange, Restore, TableDescription,
    TableId, Timestamp, UnixMillis, Until,
};

use super::reading::{Reading, at_once, same};
use super::{NAME, Watch};
use crate::owner::Statement;
use crate::stores::SECOND_STORE;
use crate::violation::{Verdict, Violation, ensure};

impl Watch {
    pub(super) fn open(&mut self, store: &str) -> Archive {
        self.stores.open(store, self.cluster, &mut self.random)
    }

    /// Reads so many random instants of each table that was ever archived.
    ///
    /// # Errors
    /// If one of them is inside of a span, and refused.
    pub fn probe(&mut self, instants: u64) -> Verdict {
        let archive = self.open(DEFAULT_STORE);
        let tables: Vec<_> =
            self.tables.values().map(|it| ArchivedTable::of(self.cluster, it)).collect();
        for table in &tables {
            let (spans, unreadable) = at_once(archive.spans(table)).map_err(broken)?;
            unreadable.into_iter().next().map_or(Ok(()), |error| Err(broken(error)))?;
            for _ in 0..if spans.is_empty() { 1 } else { instants } {
                let [one, other] = [(); 2].map(|()| self.draw_instant(table.id, &spans));
                let range = self.draw_range(table.id);
                let has = |from, to| spans.iter().any(|span| span.from <= from && to <= span.to);
                match self.random.below(8) {
                    0 => self.keep(Reading::walk(&archive, table, range, Until::End), None)?,
                    1 | 2 => {
                        let (after, until) = (one.min(other), one.max(other));
                        let promise =
                            has(after, until).then(|| format!("{spans:?}: {after} to {until}"));
                        let reading = Reading::net_changes(&archive, table, range, (after, until));
                        self.figures.net_changes += u64::from(reading.is_ok());
                        self.keep(reading, promise)?;
                    }
                    _ => {
                        let promise = has(one, one).then(|| format!("{spans:?}: {one}"));
                        self.walk(&archive, (table, range), Until::At(one), promise)?;
                    }
                }
            }
        }
        Ok(())
    }

    /// Mostly one at which something happened, or next to it.
    fn draw_instant(&mut self, table: TableId, spans: &[Span]) -> Timestamp {
        let ends: Vec<_> = spans.iter().flat_map(|span| [span.from, span.to]).collect();
        let written: Vec<_> = self.writes.of(table).map(|version| version.at).collect();
        let known = if self.random.chance(1, 5) || written.is_empty() { ends } else { written };
        let near = known.get(self.random.place(known.len())).copied().unwrap_or_default();
        match self.random.below(4) {
            0 => Timestamp::from_bits(near.bits().saturating_sub(1)),
            1 => Timestamp::before(UnixMillis(near.millis().0 + self.random.below(300))),
            _ => near,
        }
    }

    /// All keys, or those between two that were written, or between any two.
    fn draw_range(&mut self, table: TableId) -> KeyRange {
        if self.random.chance(1, 2) {
            return KeyRange::ALL;
        }
        let written: Vec<_> = self.writes.of(table).map(|it| it.location.as_bytes()).collect();
        let [one, other] = [(); 2].map(|()| {
            let any = self.random.secret::<8>();
            let known = written.get(self.random.place(written.len() * 2)).copied();
            Bytes::copy_from_slice(known.unwrap_or(&any))
        });
        let end = (one != other).then(|| one.clone().max(other.clone()));
        KeyRange { start: one.min(other), end }
    }

    pub(super) fn walk(
        &mut self,
        archive: &Archive,
        (table, range): (&ArchivedTable, KeyRange),
        until: Until,
        promise: Option<String>,
    ) -> Verdict {
        let reading = Reading::walk(archive, table, range, until);
        self.figures.instants += u64::from(reading.is_ok());
        self.keep(reading, promise)
    }

    /// Keeps an answer for the end. A refusal is one too, unless there was a promise.
    fn keep(&mut self, reading: Result<Reading, Error>, promise: Option<String>) -> Verdict {
        match (reading, promise) {
            (Ok(reading), _) => self.readings.push(reading),
            (Err(Error::Unrestorable { unreadable, .. }), None) if unreadable.is_empty() => {
                self.figures.refused += 1;
            }
            (Err(error), None) => return Err(broken(error)),
            (Err(error), Some(promise)) => {
                return Err(Violation::new(
                    NAME,
                    format!("a promise is broken: {promise}: {error:?}"),
                ));
            }
        }
        Ok(())
    }

    /// Reads a backup; returns whether it is available.
    pub(super) fn restore_backup(&mut self, backup: &Backup) -> Result<bool, Violation> {
        let BackupState::Available(until) = backup.state else { return Ok(false) };
        let (archive, table) =
            (self.open(&backup.store), ArchivedTable::of(self.cluster, &backup.table));
        // That of a deleted table whose store failed ends where the archive does, which may have nothing.
        let promise = (until != Until::End).then(|| format!("backup {} at {until:?}", backup.id));
        self.walk(&archive, (&table, KeyRange::ALL), until, promise).map(|()| true)
    }

    /// Whether the archive has what a restore needs.
    pub fn can_finish(&mut self, restore: &Restore) -> bool {
        at_once(self.open(&restore.store).plan(&restore.source, &KeyRange::ALL, restore.until))
            .is_ok()
    }

    /// A node says this, when records up to `forgotten` may be deleted.
    ///
    /// # Errors
    /// If it is not so.
    pub fn said(&mut self, statement: Statement, forgotten: Timestamp) -> Verdict {
        match statement {
            Statement::Window(table, window) => self.try_window(&table, &window),
            Statement::Source(wanted, source) => self.try_source(&wanted, &source),
            Statement::Problem(_) => Ok(()),
            Statement::Proved => {
                self.figures.proofs += 1;
                Ok(())
            }
            Statement::Gap(table, to) => {
                self.figures.gaps += 1;
                ensure(to <= forgotten.millis(), NAME, || {
                    format!(
                        "{table} has a gap up to {to:?}, and records are kept from {forgotten} on"
                    )
                })
            }
        }
    }

    fn try_window(&mut self, table: &TableDescription, window: &Window) -> Verdict {
        if !window.is_known || !window.has_bases || window.latest <= window.earliest {
            return Ok(());
        }
        self.figures.promises += 1;
        let (archive, table) = (self.open(DEFAULT_STORE), ArchivedTable::of(self.cluster, table));
        let (first, last) = (window.earliest.0 + 1, window.latest.0);
        for moment in [first, self.random.within(first, last), last] {
            let (until, promise) =
                (Timestamp::before(UnixMillis(moment)), format!("{window:?}: {moment}"));
            self.walk(&archive, (&table, KeyRange::ALL), Until::At(until), Some(promise))?;
        }
        Ok(())
    }

    /// A second is the state before its first millisecond, unless the archive begins inside of it.
    fn try_source(&mut self, wanted: &Wanted, source: &Source) -> Verdict {
        self.figures.promises += 1;
        let (second, may_begin) = match wanted {
            Wanted::PointInTime { at, .. } => (*at, true),
            Wanted::Archived { at, .. } => (*at, false),
            Wanted::Backup(_) | Wanted::ArchivedBackup { .. } => (None, false),
        };
        let Restore { store, source, until, .. } = &source.restore;
        if let (Some(second), Until::At(until)) = (second.map(UnixMillis::whole_second), until) {
            let is_inside = may_begin && until.millis().whole_second() == second;
            let [found, expected] = [*until, Timestamp::before(second)]
                .map(|at| self.writes.state(source.id, &KeyRange::ALL, at));
            same(&found, &expected).or_else(|seen| {
                ensure(is_inside, NAME, || format!("{second:?} is restored up to {until}: {seen}"))
            })?;
        }
        let archive = self.open(store);
        self.walk(&archive, (source, KeyRange::ALL), *until, None)
    }

    /// At rest: the archive ends with all that was committed, and has all backups.
    ///
    /// # Errors
    /// If it does not.
    pub fn has_caught_up(&mut self, catalog: &Catalog) -> Verdict {
        let archive = self.open(DEFAULT_STORE);
        for table in catalog.tables().filter(|table| table.archiving.is_some()) {
            let archived = ArchivedTable::of(self.cluster, table);
            let reading = Reading::walk(&archive, &archived, KeyRange::ALL, Until::End);
            let compared =
                reading.map_err(|it| format!("{it:?}")).and_then(|it| it.is_final(&self.writes));
            compared.map_err(|seen| {
                Violation::new(NAME, format!("the end of {} at rest: {seen}", table.name))
            })?;
        }
        catalog.backups().try_for_each(|backup| self.restore_backup(backup).map(drop))
    }

    /// A moment that is so long after all that was written.
    fn later(&self, now: UnixMillis, millis: u64) -> UnixMillis {
        let written = self.tables.keys().flat_map(|table| self.writes.of(*table));
        UnixMillis(written.map(|version| version.at.millis()).fold(now, UnixMillis::max).0 + millis)
    }

    /// Merges, rolls up and sweeps the logs, with a clock that is so far ahead. Some tables are left out, as if the store had failed.
    ///
    /// # Errors
    /// If that fails, or changes which instants can be restored.
    pub fn roll_up(&mut self, now: UnixMillis, ahead: u64) -> Verdict {
        let (archive, now) = (self.open(DEFAULT_STORE), self.later(now, ahead));
        let tables: Vec<_> =
            self.tables.values().map(|it| ArchivedTable::of(self.cluster, it)).collect();
        let spans = || -> Result<Vec<_>, _> {
            tables.iter().map(|table| at_once(archive.spans(table)).map_err(broken)).collect()
        };
        let (before, mut rolled) = (spans()?, RolledShares::default());
        at_once(archive.merge_shared(now)).map_err(broken)?;
        for table in tables.iter().filter(|_| self.random.chance(7, 8)) {
            at_once(archive.roll_up(table, now, &mut rolled)).map_err(broken)?;
        }
        at_once(archive.sweep_shared(&rolled, |_| true, now)).map_err(broken)?;
        let after = spans()?;
        ensure(before == after, NAME, || format!("a roll-up made {after:?} of {before:?}"))
    }

    /// Deletes what this catalog does not need, with a clock that is so far ahead.
    ///
    /// # Errors
    /// If that fails.
    pub fn retain(&mut self, catalog: &Catalog, now: UnixMillis, ahead: u64) -> Verdict {
        let now = self.later(now, ahead);
        for store in [DEFAULT_STORE, SECOND_STORE] {
            let archive = self.open(store);
            for table in self.tables.values().map(|it| ArchivedTable::of(self.cluster, it)) {
                let needs = needs(catalog, store, table.id, now);
                match at_once(archive.retain(&table, &needs, now)) {
                    Ok(deleted) => self.figures.deleted += deleted as u64,
                    // The backup of a deleted table may end where nothing can be restored.
                    Err(Error::Unrestorable { .. }) if needs.instants.contains(&Until::End) => {}
                    Err(error) => return Err(broken(error)),
                }
            }
        }
        Ok(())
    }
}

pub(super) fn broken(error: Error) -> Violation {
    Violation::new(NAME, format!("the archive cannot be read: {error:?}"))
}
