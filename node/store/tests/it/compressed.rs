//! A tablet changes its class while it is written, and through crashes.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use fastrand::Rng;
use stator_model::TableClass::{self, InfrequentAccess, Standard};
use stator_model::{AttributeValue, Item};
use stator_store::compressed::{CompressedEngine, Sizes};
use stator_store::item::{self, ItemHeader};
use stator_store::{Batch, Conversion, Engine, Error, MemoryEngine, Options, keys};

use crate::support::{cases, contents, eventually, put, store, tablet};

const ITEMS: u32 = 1200;
const SIZES: Sizes = Sizes::with_cache(8 << 20);

fn open(disk: &MemoryEngine) -> CompressedEngine {
    CompressedEngine::new(Arc::new(disk.clone()), SIZES)
}

fn dictionary_key(id: u8) -> [u8; 5] {
    [255, 0, 0, 0, id]
}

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
    engine.convert(tablet(1, 1), class, &|| true).unwrap()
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
            let engine = open(&disk);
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
            let engine = open(&disk);
            log.into_iter().for_each(|batch| engine.commit(batch).unwrap());
            assert!(all(&engine) == model, "seed {seed}");
        }
        let engine = open(&disk);
        finish(&engine, InfrequentAccess);
        assert!(all(&disk).range(..key(ITEMS)).all(|(_, value)| value.len() < 500), "seed {seed}");
        finish(&engine, Standard);
        let mut left = all(&disk);
        assert!(
            left.remove(&dictionary_key(0)[..]).is_some(),
            "seed {seed}: ids would begin again"
        );
        assert!(left == model, "seed {seed}: something is left");
    }
}

#[test]
fn a_conversion_never_writes_over_a_newer_value() {
    let (engine, random) = (open(&MemoryEngine::new()), &mut Rng::with_seed(1));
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
    open(&disk).convert(tablet(1, 1), InfrequentAccess, &|| false).unwrap();
    assert!(all(&disk) == model);
}

#[test]
fn the_space_of_the_plain_values_comes_back() {
    let (_folder, disk) = store(Options::default());
    let engine = CompressedEngine::new(Arc::new(disk), SIZES);
    let model = fill(&engine, 40_000, &mut Rng::with_seed(1));
    finish(&engine, InfrequentAccess);
    assert!(eventually(|| !engine.keyspace_usage()[1].is_compacting));
    let bytes: u64 = engine.table_files().iter().map(|file| file.bytes).sum();
    assert!((1..8_000_000).contains(&bytes), "{bytes}");
    assert!(all(&engine) == model);
}

#[test]
fn a_dictionary_of_nearly_the_same_items_has_another_id_in_each_view_and_after_a_restart() {
    let (disk, random) = (MemoryEngine::new(), &mut Rng::with_seed(1));
    let (engine, mut model, mut views) = (open(&disk), fill(&disk, ITEMS, random), Vec::new());
    for id in 1..=3 {
        finish(&engine, InfrequentAccess);
        let stored = all(&disk);
        assert_eq!(stored[&dictionary_key(0)[..]], [1, 0, 0, 0, id]);
        assert!(stored.contains_key(&dictionary_key(id)[..]));
        // The magic number, the flag of the checksum, and the id.
        let frame = &stored[&key(0)];
        assert_eq!((&frame[..4], frame[4] & 4, frame[5]), (&b"\x28\xb5\x2f\xfd"[..], 4, id));
        assert!(all(&open(&disk)) == model);
        views.push((engine.snapshot().unwrap(), Vec::from_iter(model.clone())));
        finish(&engine, Standard);
        let changed = model.get_mut(&key(id.into())).unwrap();
        random.fill(&mut changed[1..30]);
        put(&engine, tablet(1, 1), &key(id.into()), changed);
    }
    assert!(views.iter().all(|(view, model)| contents(&**view, tablet(1, 1)) == *model));
}

/// Changes a bit in each hundred bytes of the content of a dictionary, as it is stored.
fn spoil_dictionary(disk: &MemoryEngine) {
    let mut dictionary = all(disk).remove(&dictionary_key(1)[..]).expect("there is one");
    dictionary.iter_mut().skip(1_000).step_by(100).for_each(|byte| *byte ^= 1);
    put(disk, tablet(1, 1), &dictionary_key(1), &dictionary);
}

#[test]
fn with_another_dictionary_each_value_is_an_error_that_has_its_key() {
    let disk = MemoryEngine::new();
    let random = &mut Rng::with_seed(1);
    // Items, which still are items with other bytes: only the checksum shows the difference.
    for number in 0..ITEMS {
        let bytes = AttributeValue::B(value(random).into());
        let item = Item::from_pairs(vec![("b".to_owned(), bytes)]).unwrap();
        put(&disk, tablet(1, 1), &key(number), &item::encode(&item, ItemHeader::default()));
    }
    finish(&open(&disk), InfrequentAccess);
    spoil_dictionary(&disk);
    let engine = open(&disk);
    for wanted in &Vec::from_iter((0..ITEMS).map(key)) {
        let found = engine.get(tablet(1, 1), wanted);
        assert!(
            matches!(&found, Err(Error::Undecodable { key, .. }) if **key == **wanted),
            "{found:?}"
        );
    }
}

#[test]
fn a_conversion_replaces_nothing_that_the_stored_dictionary_would_not_give_back() {
    let disk = MemoryEngine::new();
    let (engine, model) = (open(&disk), fill(&disk, ITEMS, &mut Rng::with_seed(1)));
    // It trains, and has the dictionary in its cache after the first values.
    (0..2).for_each(|_| _ = step(&engine, InfrequentAccess));
    spoil_dictionary(&disk);
    let before = all(&disk);
    let stepped = engine.convert(tablet(1, 1), InfrequentAccess, &|| true);
    assert!(matches!(stepped, Err(Error::Undecodable { .. })), "{stepped:?}");
    assert!(all(&disk) == before && before[&key(ITEMS - 1)] == model[&key(ITEMS - 1)]);
}

#[test]
fn a_few_large_items_are_compressed_too() {
    let (disk, random) = (MemoryEngine::new(), &mut Rng::with_seed(1));
    for number in 0..3 {
        let large: Vec<u8> = (0..380).flat_map(|_| value(random)).collect();
        put(&disk, tablet(1, 1), &key(number), &large);
    }
    finish(&open(&disk), InfrequentAccess);
    assert!(all(&disk)[&key(0)].len() < 100_000);
}
