//! A damaged table leaves the disk with the last of its tablets, and takes nothing else along.

use std::fs;

use stator_model::TabletId;
use stator_store::{Engine, FjallEngine, Obstacle, Options, TableFile, Urgency};
use tempfile::TempDir;

use crate::support::{compact, contents, put, store, tablet};

/// A store with one file that holds these tablets, one bit of which is flipped.
fn damaged_store(tablets: &[TabletId]) -> (TempDir, FjallEngine, TableFile) {
    let (dir, engine) = store(Options::default());
    assert_eq!(engine.tablets().unwrap(), []);
    for (tablet, key) in tablets.iter().flat_map(|it| (0..200_u8).map(move |key| (*it, key))) {
        put(&engine, tablet, &[key], &[key; 500]);
    }
    engine.drop_with_flush(&[tablet(3, 1_000)]).unwrap();
    let file = engine.table_files().into_iter().max_by_key(|file| file.bytes).unwrap();
    assert!(engine.is_sound(&file).unwrap());
    let mut bytes = fs::read(&file.path).unwrap();
    *bytes.get_mut(100).unwrap() ^= 1;
    fs::write(&file.path, bytes).unwrap();
    (dir, engine, file)
}

#[test]
fn a_shared_file_stays_until_all_tablets_in_its_range_are_dropped() {
    let [before, first, between, last, after] = [1, 2, 3, 4, 5].map(|at| tablet(3, at));
    let (dir, engine, file) = damaged_store(&[first, last]);
    assert_eq!(engine.damaged_files(), []);
    assert!(!engine.is_sound(&file).unwrap());
    // They come later, and the file has none of their keys.
    [before, between, after].into_iter().for_each(|it| put(&engine, it, b"key", b"value"));
    for dropped in [first, last, between] {
        engine.free_replaced().unwrap();
        assert_eq!(engine.damaged_files(), std::slice::from_ref(&file));
        engine.drop_tablet(dropped).unwrap();
    }
    engine.free_replaced().unwrap();
    assert_eq!(engine.damaged_files(), []);
    assert!(!file.path.exists());

    engine.persist().unwrap();
    drop(engine);
    let engine = FjallEngine::open(dir.path(), Options::default()).unwrap();
    for kept in [before, after] {
        let found = contents(&*engine.snapshot().unwrap(), kept);
        assert_eq!(found, [(b"key".to_vec(), b"value".to_vec())]);
    }
}

#[test]
fn a_read_finds_damage_in_a_file_that_was_sound_before() {
    let (_dir, engine, file) = damaged_store(&[tablet(3, 1)]);
    assert!(engine.get(tablet(3, 1), &[0]).is_err());
    assert_eq!(engine.damaged_files(), [file]);
    assert!(engine.get(tablet(3, 1), &[199]).unwrap().is_some());
}

#[test]
fn a_merge_that_reads_damage_names_the_file_and_writes_go_on() {
    let (_dir, engine, file) = damaged_store(&[tablet(3, 1)]);
    compact(&engine, 3, Urgency::Always);
    assert_eq!(engine.keyspace_usage()[3].obstacle, Some(Obstacle::Damage(file.path.clone())));
    assert_eq!(engine.damaged_files(), [file]);
    // More flushes than level 0 takes without a merge.
    for round in 0..20 {
        (0..2).for_each(|key| put(&engine, tablet(3, 2), &[key], &[round]));
        engine.drop_with_flush(&[tablet(3, 1_000)]).unwrap();
    }
    assert_eq!(engine.get(tablet(3, 2), &[0]).unwrap().as_deref(), Some(&[19][..]));
}
