//! A tablet changes its class while it is written, and through crashes.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use fastrand::Rng;
use stator_model::TableClass::{self, InfrequentAccess, Standard};
use stator_store::compressed::CompressedEngine;
use stator_store::{Batch, Conversion, Engine, MemoryEngine, Options, keys};

use crate::support::{cases, contents, put, store, tablet};

const ITEMS: u32 = 1200;

fn key(number: u32) -> Vec<u8> {
    keys::item_bound(&number.to_be_bytes())
}

/// Ten of 200 phrases: only a dictionary makes it smaller.
fn value(random: &mut Rng) -> Vec<u8> {
    let mut value = vec![1; 1001];
    value[1..].chunks_mut(100).for_each(|phrase| Rng::with_seed(random.u64(..200)).fill(phrase));
    value
}

fn fill(engine: &dyn Engine, items: u32, random: &mut Rng) -> BTreeMap<Vec<u8>, Vec<u8>> {
    let model: BTreeMap<_, _> = (0..items).map(|number| (key(number), value(random))).collect();
    model.iter().for_each(|(key, value)| put(engine, tablet(1, 1), key, value));
    model
}

fn all(engine: &dyn Engine) -> BTreeMap<Vec<u8>, Vec<u8>> {
    contents(&*engine.snapshot().unwrap(), tablet(1, 1)).into_iter().collect()
}

fn step(engine: &dyn Engine, class: TableClass) -> Conversion {
    engine.convert(tablet(1, 1), class, &|| true, u64::MAX).unwrap()
}

fn finish(engine: &dyn Engine, class: TableClass) {
    while step(engine, class) != Conversion::Done {
        std::thread::yield_now();
    }
}

#[test]
fn nothing_that_is_read_depends_on_switches_and_crashes() {
    for seed in 0..u64::from(cases(4)) {
        let (random, mut disk, mut class) =
            (&mut Rng::with_seed(seed), MemoryEngine::new(), InfrequentAccess);
        let mut model = fill(&disk, ITEMS, random);
        for _ in 0..12 {
            let engine = CompressedEngine::new(Arc::new(disk.clone()));
            engine.persist().unwrap();
            let (mut log, early, before) =
                (Vec::new(), engine.snapshot().unwrap(), Vec::from_iter(model.clone()));
            for _ in 0..random.u32(..12) {
                if random.u32(..10) == 0 {
                    class = if class == Standard { InfrequentAccess } else { Standard };
                }
                step(&engine, class);
                let (key, value, mut batch) =
                    (key(random.u32(..ITEMS)), value(random), Batch::new());
                assert_eq!(
                    engine.get(tablet(1, 1), &key).unwrap().map(|it| it.to_vec()),
                    model.remove(&key)
                );
                batch.delete(tablet(1, 1), &key);
                if random.bool() {
                    batch.put(tablet(1, 1), &key, value.clone());
                    model.insert(key, value);
                }
                log.push(batch.clone());
                engine.commit(batch).unwrap();
            }
            assert!(contents(&*early, tablet(1, 1)) == before, "seed {seed}");
            disk = disk.crash(random.u64(..));
            let engine = CompressedEngine::new(Arc::new(disk.clone()));
            log.into_iter().for_each(|batch| engine.commit(batch).unwrap());
            assert!(all(&engine) == model, "seed {seed}");
        }
        let engine = CompressedEngine::new(Arc::new(disk.clone()));
        finish(&engine, InfrequentAccess);
        assert!(all(&disk).range(..key(ITEMS)).all(|(_, value)| value.len() < 500), "seed {seed}");
        finish(&engine, Standard);
        assert!(all(&disk) == model, "seed {seed}: something is left");
    }
}

#[test]
fn a_conversion_never_writes_over_a_newer_value() {
    let (engine, random) =
        (CompressedEngine::new(Arc::new(MemoryEngine::new())), &mut Rng::with_seed(1));
    let (mut model, is_done) = (fill(&engine, ITEMS, random), AtomicBool::new(false));
    std::thread::scope(|scope| {
        scope.spawn(|| {
            [InfrequentAccess, Standard]
                .repeat(4)
                .into_iter()
                .for_each(|class| finish(&engine, class));
            is_done.store(true, Ordering::Relaxed);
        });
        while !is_done.load(Ordering::Relaxed) {
            let (key, value) = (key(random.u32(..ITEMS)), value(random));
            assert!(*engine.get(tablet(1, 1), &key).unwrap().unwrap() == model[&key]);
            put(&engine, tablet(1, 1), &key, &value);
            model.insert(key, value);
        }
    });
    assert!(all(&engine) == model);
}

#[test]
fn a_tablet_that_has_ended_is_not_written() {
    let disk = MemoryEngine::new();
    let model = fill(&disk, ITEMS, &mut Rng::with_seed(1));
    CompressedEngine::new(Arc::new(disk.clone()))
        .convert(tablet(1, 1), InfrequentAccess, &|| false, 0)
        .unwrap();
    assert!(all(&disk) == model);
}

#[test]
fn the_space_of_the_plain_values_comes_back() {
    let (_folder, disk) = store(Options::default());
    let engine = CompressedEngine::new(Arc::new(disk));
    let model = fill(&engine, 40_000, &mut Rng::with_seed(1));
    finish(&engine, InfrequentAccess);
    let bytes: u64 = engine.table_files().iter().map(|file| file.bytes).sum();
    assert!((1..8_000_000).contains(&bytes), "{bytes}");
    assert!(all(&engine) == model);
}
