//! Packs that tables share: each table reads its own changes, whatever was merged, rolled up or deleted for the others.

#![expect(clippy::unwrap_used, clippy::indexing_slicing, reason = "tests")]

use stator_archive::{Bucket, Error, Needs, Promises, RolledShares, SharedPack};
use stator_model::{KeyRange, Timestamp, UnixMillis, Until};

use crate::table::{DAY, HOUR, Table, done, open, seeds};

const MINUTE: u64 = HOUR / 60;

/// Tables of one cluster, and what each needs. The first one's process does the work that is about all.
pub(crate) struct Tables {
    pub(crate) all: Vec<Table>,
    needs: Vec<Needs>,
    ring: &'static [u32],
}

impl Tables {
    pub(crate) fn new(seed: u64, count: u8, ring: &'static [u32]) -> Self {
        let first = Table::new(seed, ring);
        let mut all: Vec<_> = (1..count).map(|it| first.neighbour(seed, it, ring)).collect();
        all.insert(0, first);
        all.iter_mut().for_each(|table| table.bases(true));
        let needs = vec![Needs { from: Some(all[0].now()), ..Needs::default() }; all.len()];
        Self { all, needs, ring }
    }

    /// Writes to each table that has a window, and makes one pack of that.
    fn write(&mut self) -> SharedPack {
        let mut shared = self.all[0].archive.shared_pack();
        for (table, _) in self.all.iter_mut().zip(&self.needs).filter(|(_, it)| it.from.is_some()) {
            table.wait(1000);
            table.write(2);
            let sections = table.hold_back();
            shared.add(table.name.id, table.pack(&sections));
        }
        shared
    }

    fn put(&self, pack: SharedPack) {
        done(self.all[0].archive.put_shared(pack)).unwrap();
    }

    pub(crate) fn upload(&mut self, packs: usize) {
        for _ in 0..packs {
            let pack = self.write();
            self.put(pack);
        }
    }

    pub(crate) fn merge_after(&self, millis: u64) -> Result<(), Error> {
        self.all[0].pass(millis);
        done(self.all[0].archive.merge_shared(self.all[0].now()))
    }

    /// A round of housekeeping, in which the store may fail for one table. Returns the first error.
    fn keep_house_after(&self, millis: u64, failing: Option<usize>) -> Result<(), Error> {
        let (mut outcome, mut rolled) = (self.merge_after(millis), RolledShares::default());
        let (archive, now) = (&self.all[0].archive, self.all[0].now());
        let tables = || self.all.iter().map(|table| &table.name).zip(&self.needs);
        for (_, (table, needs)) in tables().enumerate().filter(|(at, _)| Some(*at) != failing) {
            outcome = outcome.and(done(archive.retain(table, needs, now)).map(drop));
            outcome = outcome.and(done(archive.roll_up(table, now, &mut rolled)));
        }
        let is_needed = |id| tables().any(|(it, needs)| it.id == id && *needs != Needs::default());
        outcome.and(done(archive.sweep_shared(&rolled, is_needed, now)))
    }

    /// The names of the shared packs of a kind.
    fn shared(&self, kind: &str) -> Vec<String> {
        let mut names = self.all[0].objects(&format!("{}/log/", self.all[0].name.cluster));
        names.retain(|name| name.ends_with(kind));
        names
    }

    fn flip_a_bit(&self, name: &str, at: fn(usize) -> usize) {
        let mut bytes = self.all[0].bytes(name).to_vec();
        let at = at(bytes.len());
        bytes[at] ^= 1;
        self.all[0].replace(name, bytes.into());
    }

    /// For each table, whether a new process restores all that was written. It makes a second plan if the first meets damage.
    pub(crate) fn are_whole(&self) -> Vec<bool> {
        let archive = open(&self.all[0].bucket, self.ring, 99);
        let is_whole = |table: &Table| {
            let restored = || table.restored_by(&archive, &KeyRange::ALL, Until::End);
            let expected = table.expected(&KeyRange::ALL, table.highest);
            restored().or_else(|_| restored()).map(|items| assert_eq!(items, expected)).is_ok()
        };
        // The last first: its frames end each pack.
        let mut are_whole: Vec<_> = self.all.iter().rev().map(is_whole).collect();
        are_whole.reverse();
        are_whole
    }
}

#[test]
fn windows_and_backups_outlast_any_order_of_uploads_merges_and_housekeeping() {
    for seed in seeds(4) {
        let mut tables = Tables::new(seed, 4, if seed % 2 == 0 { &[] } else { &[1] });
        let opened: Vec<_> = tables.all.iter().map(|table| table.highest).collect();
        let mut random = fastrand::Rng::with_seed(seed);
        for _ in 0..80 {
            let (at, late) = (random.usize(..4), random.bool().then(|| tables.write()));
            tables.upload(random.usize(1..4));
            let (now, table) = (tables.all[at].now(), &mut tables.all[at]);
            tables.needs[at].from = Some(UnixMillis(now.0 - HOUR));
            match random.u8(..10) {
                0 => table.split(),
                1 => table.bases(true),
                2 => tables.needs[at].instants.push(Until::At(table.highest)),
                3..=5 => tables.merge_after(random.u64(..20 * MINUTE)).unwrap(),
                _ => {
                    let failing = random.bool().then_some(at);
                    tables.keep_house_after(random.u64(..5 * HOUR), failing).unwrap();
                }
            }
            late.into_iter().for_each(|pack| tables.put(pack));
            tables.upload(1);
            for ((table, needs), opened) in tables.all.iter_mut().zip(&tables.needs).zip(&opened) {
                let instant = table.instant(Timestamp::before(needs.from.unwrap()).max(*opened));
                table.assert_restores(instant, seed);
                if let Some(Until::At(backup)) = random.choice(&needs.instants) {
                    table.assert_restores(*backup, seed);
                }
            }
        }
    }
}

#[test]
fn the_packs_of_an_hour_become_one_and_then_one_of_each_table() {
    let mut tables = Tables::new(1, 3, &[1]);
    tables.upload(2);
    let counts = |tables: &Tables| {
        assert_eq!(tables.are_whole(), [true; 3]);
        let (small, merged) = (tables.shared(".pack").len(), tables.shared(".rolled").len());
        (small, merged, tables.all[0].objects(".rolled").len() - merged)
    };
    assert_eq!(counts(&tables), (2, 0, 0));
    for (minutes, expected) in [
        (5, (2, 1, 0)),
        (5, (2, 1, 0)),
        (5, (0, 1, 0)),
        (60, (0, 1, 3)),
        (30, (0, 1, 3)),
        (30, (0, 0, 3)),
    ] {
        tables.keep_house_after(minutes * MINUTE, None).unwrap();
        assert_eq!(counts(&tables), expected);
    }
}

#[test]
fn a_table_that_is_not_needed_leaves_within_a_day_while_the_others_go_on() {
    let mut tables = Tables::new(1, 3, &[]);
    tables.upload(5);
    let with_its_bytes = tables.shared("");
    tables.needs[1] = Needs::default();
    for _ in 0..DAY / HOUR {
        tables.upload(2);
        tables.keep_house_after(HOUR, None).unwrap();
    }
    let gone = &tables.all[1];
    assert_eq!(gone.objects(&gone.name.id.to_string()), [""; 0]);
    assert_eq!(done(gone.archive.last_change(&gone.name)), Ok(None));
    assert!(tables.shared("").iter().all(|name| !with_its_bytes.contains(name)));
    assert_eq!(tables.are_whole(), [true, false, true]);
}

#[test]
fn a_damaged_frame_costs_only_its_table_and_stays_while_that_needs_it() {
    let mut tables = Tables::new(1, 3, &[]);
    tables.upload(3);
    let name = tables.shared("").remove(1);
    tables.flip_a_bit(&name, |length| length - 1);
    assert_eq!(tables.are_whole(), [true, true, false]);
    for (table, is_named) in tables.all.iter().zip([false, false, true]) {
        let found = done(table.archive.check(&table.name, &Promises::default(), "", || true));
        assert_eq!(format!("{:?}", found.unwrap().unreadable).contains(&name), is_named);
    }

    for _ in 0..4 {
        let error = tables.keep_house_after(DAY, None).unwrap_err();
        assert!(error.to_string().contains(&name), "{error}");
    }
    assert!(tables.shared("").contains(&name));
    tables.needs[2] = Needs::default();
    (0..2).for_each(|_| drop(tables.keep_house_after(DAY, None)));
    assert_eq!((tables.shared(""), tables.are_whole()), (Vec::new(), vec![true, true, false]));
}

#[test]
fn a_pack_that_was_repaired_is_read_from_the_bucket_again() {
    let mut tables = Tables::new(1, 3, &[]);
    tables.upload(3);
    let (name, table) = (tables.shared("").remove(1), &tables.all[2]);
    let error = || table.restored(&KeyRange::ALL, Until::At(table.highest)).unwrap_err();
    tables.flip_a_bit(&name, |length| length - 1);
    assert!(matches!(error(), Error::Damaged { .. }));
    assert!(matches!(error(), Error::Unrestorable { .. }));
    tables.flip_a_bit(&name, |length| length - 1);
    table.assert_restores(table.highest, 1);
}

#[test]
fn a_damaged_directory_ends_no_table_silently_and_spares_one_that_had_ended() {
    let mut tables = Tables::new(1, 3, &[]);
    tables.upload(1);
    tables.needs[0].from = None;
    tables.upload(2);
    tables.flip_a_bit(&tables.shared("").pop().unwrap(), |_| 20);
    assert_eq!(tables.are_whole(), [true, false, false]);
}

#[test]
fn packs_stay_and_serve_if_a_new_process_cannot_read_what_replaces_them() {
    let harms: [fn(&Tables, &[String]); 3] = [
        |tables, _| tables.flip_a_bit(&tables.shared(".rolled")[0], |_| 20),
        |tables, _| tables.flip_a_bit(&tables.shared(".rolled")[0], |length| length - 1),
        |tables, old_keys| {
            let keys = tables.all[0].objects("/keys/");
            let new = keys.iter().find(|key| !old_keys.contains(key)).unwrap();
            done(tables.all[0].bucket.delete(new)).unwrap();
        },
    ];
    for harm in harms {
        let mut tables = Tables::new(1, 3, &[1]);
        tables.upload(2);
        let (small, old_keys) = (tables.shared(""), tables.all[0].objects("/keys/"));
        tables.all[0].archive = open(&tables.all[0].bucket, &[1], 50);
        tables.merge_after(0).unwrap();
        harm(&tables, &old_keys);
        assert!(tables.merge_after(20 * MINUTE).is_err());
        assert_eq!(tables.shared(".pack"), small);
        for table in &tables.all[1..] {
            // The first plan may find the damage.
            drop(table.restored(&KeyRange::ALL, Until::At(table.highest)));
            table.assert_restores(table.highest, 1);
        }
    }
}

#[test]
fn a_check_of_many_tables_reads_each_shared_pack_once() {
    let mut tables = Tables::new(1, 3, &[]);
    tables.upload(2);
    let verifier = tables.all[0].archive.verifier();
    for table in &tables.all {
        let verdict = done(verifier.verify(&table.name, &Promises::default())).unwrap();
        assert_eq!(verdict.end, Some(table.highest));
        tables.shared("").iter().for_each(|name| table.replace(name, "not read again".into()));
    }
    assert_eq!(tables.are_whole(), [false; 3]);
}
