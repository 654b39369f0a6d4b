//! A log within a tablet, whose beginning is deleted and gives its space back.

use std::collections::VecDeque;
use std::path::Path;
use std::sync::LazyLock;

use stator_store::{Batch, Engine, FjallEngine, MemoryEngine, Options, Urgency};
use tempfile::TempDir;

use crate::support::{
    cases, compact, contents, eventually, image, put, store, tablet, tiny, tiny_store,
};

/// SplitMix64.
struct Random(u64);

impl Random {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed ^ (mixed >> 27)
    }

    fn below(&mut self, bound: u32) -> u32 {
        u32::try_from(self.next() >> 33).unwrap() % bound
    }

    fn value(&mut self, bytes: usize) -> Vec<u8> {
        // No block of a table has the same bytes twice, so none compresses.
        static POOL: LazyLock<Vec<u8>> = LazyLock::new(|| {
            let mut random = Random(0);
            (0..1 << 17).flat_map(|_| random.next().to_le_bytes()).collect()
        });
        POOL[self.below(1_000_000) as usize..][..bytes].to_vec()
    }
}

/// A log whose records have numbers, beside items that stay.
struct Log {
    random: Random,
    /// What is there.
    records: VecDeque<(u32, Vec<u8>)>,
    next: u32,
}

impl Log {
    const fn new(seed: u64) -> Self {
        Self { random: Random(seed), records: VecDeque::new(), next: 0 }
    }

    /// Adds records, and now and then overwrites an item.
    fn grow(&mut self, engine: &FjallEngine, count: u32, bytes: usize) {
        let mut persister = engine.persister();
        for _ in 0..count {
            let (number, value) = (self.next, self.random.value(bytes));
            let mut batch = Batch::new();
            if number.is_multiple_of(500) {
                batch.put(tablet(2, 1), &(number % 7).to_be_bytes(), value.clone());
            }
            batch.put(tablet(2, 2), &number.to_be_bytes(), value.clone());
            while engine.pressure(2).should_skip() {
                persister.write_out().unwrap();
            }
            engine.commit(batch).unwrap();
            self.records.push_back((number, value));
            self.next += 1;
        }
    }

    /// Deletes the first records, and has their space given back.
    fn trim(&mut self, engine: &FjallEngine, count: usize) {
        let gone: Vec<_> = self.records.drain(..count.min(self.records.len())).collect();
        for some in gone.chunks(1_000) {
            let mut batch = Batch::new();
            some.iter().for_each(|(number, _)| batch.delete(tablet(2, 2), &number.to_be_bytes()));
            engine.commit(batch).unwrap();
        }
        self.give_back(engine);
    }

    fn give_back(&self, engine: &FjallEngine) {
        let first = self.records.front().map_or(self.next, |(number, _)| *number);
        engine.drop_deleted(tablet(2, 2), (&[0; 4], &first.to_be_bytes())).unwrap();
    }

    fn check(&self, engine: &FjallEngine) {
        let found = contents(&*engine.snapshot().unwrap(), tablet(2, 2));
        let expected = self.records.iter().map(|(number, value)| (number.to_be_bytes(), value));
        assert!(
            expected
                .eq(found.iter().map(|(key, value)| (key.as_slice().try_into().unwrap(), value))),
            "{} records instead of {}",
            found.len(),
            self.records.len()
        );
        assert!(contents(&*engine.snapshot().unwrap(), tablet(2, 1)).len() <= 10);
    }
}

/// A log of 200 MB, all of it in tables. These have up to 64 MB.
fn flushed() -> (TempDir, FjallEngine, Log) {
    let (dir, engine) = store(Options::default());
    let mut log = Log::new(1);
    log.grow(&engine, 20_000, 10_000);
    compact(&engine, 2, Urgency::Always);
    (dir, engine, log)
}

#[test]
fn the_beginning_of_a_log_gives_its_space_back_at_once() {
    let (_dir, engine, mut log) = flushed();
    let before = engine.usage().unwrap().tables;
    log.trim(&engine, 15_000);
    let freed = before.saturating_sub(engine.usage().unwrap().tables) >> 20;
    assert!(freed >= 60, "{freed} of 150 MB are free");
    log.check(&engine);
}

/// Where the disk is full nothing else is written, and hardly anything read.
#[test]
fn files_of_what_is_deleted_go_though_nothing_else_happens() {
    let (dir, engine, mut log) = flushed();
    let before = table_files(dir.path());
    log.trim(&engine, 15_000);
    let freed = || before.saturating_sub(table_files(dir.path())) >> 20;
    assert!(eventually(|| freed() >= 60), "{} of 150 MB are free", freed());
    log.check(&engine);
}

/// Deletes so many records, writes one more key, and gives the space back. Nothing here asks for a sync.
fn close(engine: &dyn Engine, records: u32) {
    let mut batch = Batch::new();
    (0..records).for_each(|number| batch.delete(tablet(2, 2), &number.to_be_bytes()));
    engine.commit(batch).unwrap();
    put(engine, tablet(2, 2), b"state", b"closed");
    engine.drop_deleted(tablet(2, 2), (&[0; 4], &records.to_be_bytes())).unwrap();
}

fn assert_closed(engine: &dyn Engine) {
    let found = contents(&*engine.snapshot().unwrap(), tablet(2, 2));
    assert!(found == [(b"state".to_vec(), b"closed".to_vec())], "{} keys are left", found.len());
}

#[test]
fn a_crash_after_a_drop_keeps_the_writes_before_it() {
    let (dir, engine, log) = flushed();
    close(&engine, log.next);
    let copy = image(dir.path());
    assert_closed(&FjallEngine::open(copy.path(), Options::default()).unwrap());
}

#[test]
fn a_simulated_crash_after_a_drop_keeps_the_writes_before_it() {
    let engine = MemoryEngine::new();
    put(&engine, tablet(2, 2), &[0; 4], b"record");
    engine.persist().unwrap();
    close(&engine, 1);
    (0..20).for_each(|seed| assert_closed(&engine.crash(seed)));
}

/// Bytes of all files of tables. One may go meanwhile.
fn table_files(store: &Path) -> u64 {
    let entries = std::fs::read_dir(store).unwrap().map(|entry| entry.unwrap().path());
    let bytes = entries.map(|path| match std::fs::metadata(&path) {
        Ok(folder) if folder.is_dir() => table_files(&path),
        Ok(file) if store.ends_with("tables") => file.len(),
        _ => 0,
    });
    bytes.sum()
}

#[test]
fn whatever_is_flushed_and_compacted_only_what_is_deleted_goes() {
    for seed in 0..u64::from(cases(4)) {
        let (mut dir, mut engine) = tiny_store();
        let mut log = Log::new(seed);
        for _ in 0..60 {
            match log.random.below(8) {
                0..4 => {
                    let count = log.random.below(200);
                    log.grow(&engine, count, 500);
                }
                4..7 => {
                    let count = log.random.below(300);
                    log.trim(&engine, count as usize);
                }
                _ => {
                    engine.persist().unwrap();
                    let copy = image(dir.path());
                    engine = FjallEngine::open(copy.path(), tiny()).unwrap();
                    dir = copy;
                }
            }
            log.check(&engine);
        }
    }
}
