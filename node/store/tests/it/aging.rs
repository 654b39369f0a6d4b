//! A store in which much is deleted and replaced: what it keeps, what it frees, and what reads cost.

use std::collections::BTreeMap;
use std::ops::Bound::{Included, Unbounded};
use std::sync::Arc;
use std::time::Duration;

use fastrand::Rng;
use stator_model::TabletId;
use stator_store::{Batch, Engine, FileBytes, FjallEngine, Options, Urgency};

use crate::support::{cases, compact, contents, eventually, image, store, tablet, tiny};

const MIB: u64 = 1 << 20;

fn random_bytes(random: &mut Rng, length: usize) -> Vec<u8> {
    let mut bytes = vec![0; length];
    random.fill(&mut bytes);
    bytes
}

/// Hashed, as the keys of items are.
fn key(number: u64) -> Vec<u8> {
    Rng::with_seed(number).u64(..).to_be_bytes().to_vec()
}

fn commit(engine: &FjallEngine, keyspace: u8, batch: Batch) {
    assert!(eventually(|| !engine.pressure(keyspace).should_skip()), "merges are stuck");
    engine.commit(batch).unwrap();
}

/// Gives these keys a value of so many bytes, or deletes them.
fn write(
    engine: &FjallEngine,
    tablet: TabletId,
    keys: impl Iterator<Item = Vec<u8>>,
    length: Option<usize>,
) {
    let random = &mut Rng::with_seed(1);
    for keys in keys.collect::<Vec<_>>().chunks(100) {
        let mut batch = Batch::new();
        for key in keys {
            match length {
                Some(length) => batch.put(tablet, key, random_bytes(random, length)),
                None => batch.delete(tablet, key),
            }
        }
        commit(engine, tablet.keyspace, batch);
    }
}

/// Compactions come soon, and for little.
fn eager(options: Options) -> Options {
    Options { least_dead: 64 << 10, calm_after: Duration::from_millis(200), ..options }
}

/// The tree grows to three levels below level 0, and shrinks again.
#[test]
fn merges_compactions_drops_and_restarts_keep_what_was_written_last() {
    const ROUNDS: u64 = 60;
    for seed in 0..u64::from(cases(1)) {
        println!("seed {seed}");
        let (random, (mut dir, mut engine)) = (&mut Rng::with_seed(seed), store(eager(tiny())));
        let (kept, mut model) = (tablet(4, 1_000), BTreeMap::new());
        write(&engine, kept, (0..3_000).map(key), Some(1_000));
        model.extend(contents(&*engine.snapshot().unwrap(), kept));
        for round in 0..ROUNDS {
            let passing = tablet(4, u32::try_from(round).unwrap());
            for _ in 0..random.usize(..20) {
                let mut batch = Batch::new();
                batch.put(passing, &key(random.u64(..)), random_bytes(random, 500));
                for _ in 0..random.usize(..60) {
                    let key = key(random.u64(..4_000));
                    if random.u64(..ROUNDS) < round {
                        batch.delete(kept, &key);
                        model.remove(&key);
                    } else {
                        let value = random_bytes(random, 300);
                        batch.put(kept, &key, value.clone());
                        model.insert(key, value);
                    }
                }
                commit(&engine, 4, batch);
            }
            match random.u8(..8) {
                0 => engine.compact(4, Urgency::Always),
                1 => engine.drop_with_flush(&[passing]).unwrap(),
                2 => {
                    engine.persist().unwrap();
                    let copy = image(dir.path());
                    engine = FjallEngine::open(copy.path(), eager(tiny())).unwrap();
                    dir = copy;
                }
                _ => {}
            }
            let found = contents(&*engine.snapshot().unwrap(), kept);
            assert!(found.iter().map(|(key, value)| (key, value)).eq(&model), "round {round}");
        }
    }
}

#[test]
fn the_estimate_knows_deletions_smaller_values_and_dropped_tablets() {
    let (_dir, engine) = store(Options { least_dead: 8 * MIB, ..Options::default() });
    let (engine, tablets) = (Arc::new(engine), [1, 2, 3, 4].map(|counter| tablet(1, counter)));
    let [ingested, deleted, shrunk, dropped] = tablets;
    for tablet in [deleted, dropped, shrunk] {
        write(&engine, tablet, (0..2_000).map(key), Some(1_024));
    }
    write(&engine, tablet(1, 5), (0..2).map(key), Some(1));
    let (mut ingestion, random) = (Arc::clone(&engine).ingest(ingested).unwrap(), &mut Rng::new());
    for number in 0..2_000u32 {
        ingestion.put(&number.to_be_bytes(), random_bytes(random, 1_024).into()).unwrap();
    }
    ingestion.finish().unwrap();
    write(&engine, deleted, (0..1_000).map(key), None);
    write(&engine, shrunk, (0..2_000).map(key), Some(256));
    engine.drop_tablet(dropped).unwrap();

    compact(&*engine, 1, Urgency::IfWorthwhile);
    let usage = engine.keyspace_usage().remove(1);
    for (tablet, expected) in tablets.iter().zip([[2.0, 0.0], [1.0, 1.0], [0.5, 2.0], [0.0, 2.0]]) {
        let FileBytes { live, dead } = usage.tablets[tablet];
        let found = [live, dead].map(|bytes| bytes as f64 / MIB as f64);
        let is_near = found.iter().zip(expected).all(|(found, mib)| (found - mib).abs() < 0.4);
        assert!(is_near, "{tablet}: {found:?}");
    }
}

#[test]
fn a_calm_keyspace_frees_its_dead_bytes_also_after_a_restart() {
    let options = Options { write_buffer: 8 * MIB, ..Options::default() };
    let (dir, engine) = store(options.clone());
    let [small, large] = [tablet(1, 1), tablet(1, 2)];
    write(&engine, small, (0..4_000).map(key), Some(1_024));
    write(&engine, large, (0..16_000).map(key), Some(1_024));
    write(&engine, large, (0..8_000).map(key), None);
    engine.persist().unwrap();
    drop(engine);

    let engine = FjallEngine::open(dir.path(), eager(options)).unwrap();
    let has_at_most = |bytes: u64| eventually(|| engine.usage().unwrap().tables <= bytes);
    assert!(has_at_most(13 * MIB), "{:?}", engine.keyspace_usage()[1]);
    engine.drop_tablet(small).unwrap();
    assert!(has_at_most(9 * MIB), "{:?}", engine.keyspace_usage()[1]);
    assert_eq!(contents(&*engine.snapshot().unwrap(), large).len(), 8_000);
    write(&engine, large, (8_000..16_000).map(key), None);
    assert!(has_at_most(MIB / 8), "{:?}", engine.keyspace_usage()[1]);
    assert!(eventually(|| engine.reclaimable() == 0));
}

/// By this thread. In a store that caches nothing, they show what a read has crossed.
#[cfg(target_os = "linux")]
fn bytes_read() -> u64 {
    let counters = std::fs::read_to_string("/proc/thread-self/io").unwrap();
    counters.split_whitespace().nth(1).unwrap().parse().unwrap()
}

#[cfg(target_os = "linux")]
#[test]
fn after_a_load_a_calm_keyspace_answers_a_range_from_one_run() {
    // Behind a gap, a read would look its first key up.
    let slow_step = Duration::from_secs(3_600);
    let options = Options { write_buffer: 8 * MIB, cache: 0, slow_step, ..Options::default() };
    let (dir, engine) = store(options.clone());
    let table = tablet(1, 1);
    write(&engine, table, (0..6_000).map(key), Some(1_024));
    compact(&engine, 1, Urgency::Always);
    write(&engine, table, (6_000..10_000).map(key), Some(1_024));
    engine.drop_with_flush(&[tablet(1, 9)]).unwrap();
    let bytes_of_range = |engine: &FjallEngine| {
        let (before, view) = (bytes_read(), engine.snapshot().unwrap());
        for first in (0..20).map(key) {
            let found = view.scan(table, Included(&first), Unbounded).next();
            assert_eq!(found.unwrap().unwrap().0, first);
        }
        (bytes_read() - before) / 20
    };
    // A block of the index, and one of items.
    let one_run = 12 << 10;
    assert!(bytes_of_range(&engine) > 2 * one_run);
    drop(engine);

    let options = Options { calm_after: Duration::from_millis(200), ..options };
    let engine = FjallEngine::open(dir.path(), options).unwrap();
    assert!(eventually(|| bytes_of_range(&engine) <= one_run), "{}", bytes_of_range(&engine));
}

#[cfg(target_os = "linux")]
#[test]
fn the_third_read_jumps_over_deletions_and_old_versions_in_both_directions() {
    let (_dir, engine) = store(Options { cache: 0, ..Options::default() });
    let _keeps_versions = engine.snapshot().unwrap();
    let [queue, counter] = [tablet(1, 1), tablet(2, 1)];
    let numbered = |number: u32| number.to_be_bytes().to_vec();
    write(&engine, queue, (0..=4_000).map(numbered), Some(1_000));
    write(&engine, queue, (0..=4_000).filter(|number| *number != 2_000).map(numbered), None);
    (0..2_000).for_each(|_| write(&engine, counter, [numbered(2_000)].into_iter(), Some(1_000)));
    engine.drop_with_flush(&[tablet(1, 9), tablet(2, 9)]).unwrap();

    for (tablet, is_forward) in [(queue, true), (queue, false), (counter, true), (counter, false)] {
        let read = |_| {
            let (before, view) = (bytes_read(), engine.snapshot().unwrap());
            let mut entries = view.scan(tablet, Unbounded, Unbounded);
            let first = if is_forward { entries.next() } else { entries.next_back() };
            assert_eq!(first.unwrap().unwrap().0, numbered(2_000));
            bytes_read() - before
        };
        let [first, _, third] = [1, 2, 3].map(read);
        assert!(first > MIB && third < MIB / 16, "{tablet} {is_forward}: {first}, then {third}");
    }
}
