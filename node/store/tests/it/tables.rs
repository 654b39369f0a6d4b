//! Reads from tables, whose index and filter have many blocks.

use std::ops::Bound::{Excluded, Included, Unbounded};
use std::sync::Arc;

use stator_store::{Engine, FjallEngine, Options, ReadView};
use tempfile::TempDir;

use crate::support::{put, store, tablet};

fn key(number: u32, bytes: usize) -> Vec<u8> {
    number.to_be_bytes().repeat(bytes / 4)
}

/// A store that caches nothing, with one table of so many keys, the even ones.
fn ingested(keys: u32) -> (TempDir, Arc<FjallEngine>) {
    let (dir, engine) = store(Options { cache: 0, ..Options::default() });
    let engine = Arc::new(engine);
    let mut ingestion = Arc::clone(&engine).ingest(tablet(0, 1)).unwrap();
    for number in 0..keys {
        ingestion.put(&key(2 * number, 32), key(number, 100).into()).unwrap();
    }
    ingestion.finish().unwrap();
    (dir, engine)
}

#[cfg(target_os = "linux")]
#[test]
fn a_read_that_misses_the_cache_loads_one_block_each_of_filter_index_and_data() {
    let bytes_read = || {
        let counters = std::fs::read_to_string("/proc/thread-self/io").unwrap();
        counters.split_whitespace().nth(1).unwrap().parse::<u64>().unwrap()
    };
    let (_dir, engine) = ingested(50_000);
    let view = engine.snapshot().unwrap();
    let before = bytes_read();
    assert!(view.get(tablet(0, 1), &key(50_000, 32)).unwrap().is_some());
    let bytes = bytes_read() - before;
    assert!((4_096..16_384).contains(&bytes), "{bytes} bytes");
}

#[test]
fn no_key_is_lost_between_the_blocks_of_a_filter() {
    let (_dir, engine) = ingested(10_000);
    let view = engine.snapshot().unwrap();
    for number in 0..=20_000 {
        let found = view.get(tablet(0, 1), &key(number, 32)).unwrap().map(|it| it.to_vec());
        assert_eq!(found, (number % 2 == 0 && number < 20_000).then(|| key(number / 2, 100)));
    }
}

/// Keys so long that a block of the index has four of them, and the versions of one key lie in several.
const LONG: usize = 1_000;
const KEYS: u32 = 20;

/// The even keys have this value, whichever key a read begins or ends with.
fn assert_holds(view: &dyn ReadView, value: &[u8]) {
    let number_of = |entry: stator_store::Result<(bytes::Bytes, stator_store::Value)>| {
        let (key, found) = entry.unwrap();
        assert!(*found == *value, "another version");
        u32::from_be_bytes(key[..4].try_into().unwrap())
    };
    for number in 0..2 * KEYS {
        let key = key(number, LONG);
        let found = view.get(tablet(0, 1), &key).unwrap();
        assert!(found.as_deref() == (number % 2 == 0).then_some(value), "key {number}");
        for (start, end, numbers) in [
            (Included(&*key), Unbounded, number..2 * KEYS),
            (Excluded(&*key), Unbounded, number + 1..2 * KEYS),
            (Unbounded, Included(&*key), 0..number + 1),
            (Unbounded, Excluded(&*key), 0..number),
        ] {
            let scan = || view.scan(tablet(0, 1), start, end).map(number_of);
            let even = || numbers.clone().filter(|it| it % 2 == 0);
            assert!(scan().eq(even()), "{numbers:?}");
            assert!(scan().rev().eq(even().rev()), "{numbers:?} backwards");
        }
    }
}

#[test]
fn the_newest_version_is_found_across_the_blocks_of_an_index() {
    let (_dir, engine) = store(Options::default());
    let engine = Arc::new(engine);
    let _keeps_versions = engine.snapshot().unwrap();
    for version in 1..=7 {
        let value = [version; 4_096];
        (0..KEYS).for_each(|number| put(&*engine, tablet(0, 1), &key(2 * number, LONG), &value));
    }
    // An ingestion flushes its keyspace.
    let mut ingestion = Arc::clone(&engine).ingest(tablet(0, 2)).unwrap();
    ingestion.put(b"key", Vec::new().into()).unwrap();
    ingestion.finish().unwrap();
    assert!(engine.usage().unwrap().memtables < 4_096);
    assert_holds(&*engine.snapshot().unwrap(), &[7; 4_096]);
}
