//! The space that dropped tablets give back, and what nothing else may notice of it.

use std::os::unix::process::ExitStatusExt as _;
use std::path::Path;
use std::process::Command;
use std::thread;
use std::time::Duration;

use rustix::process::{Signal, getpid, kill_process};
use stator_model::TabletId;
use stator_store::{Batch, Engine, FjallEngine, Options, Urgency};
use tempfile::TempDir;

use crate::support::{
    cases, compact, contents, eventually, files, image, put, store, tablet, tiny, tiny_store,
};

const KIB: u64 = 1 << 10;
const MIB: u64 = 1 << 20;

/// Writes this many items of 1 KB to each of these tablets, in turn.
fn fill(engine: &FjallEngine, tablets: &[TabletId], items: u32) {
    let mut persister = engine.persister();
    for first in (0..items).step_by(100) {
        let mut batch = Batch::new();
        for number in first..(first + 100).min(items) {
            for &tablet in tablets {
                batch.put(tablet, &number.to_be_bytes(), value(number));
            }
        }
        while tablets.iter().any(|tablet| engine.pressure(tablet.keyspace).should_skip()) {
            persister.write_out().unwrap();
        }
        engine.commit(batch).unwrap();
    }
}

/// 1 KB that does not compress.
fn value(number: u32) -> Vec<u8> {
    let mut state = u64::from(number) + 1;
    let words = std::iter::repeat_with(|| {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        state
    });
    words.take(128).flat_map(u64::to_le_bytes).collect()
}

fn check_filled(engine: &FjallEngine, tablet: TabletId, items: u32) {
    let view = engine.snapshot().unwrap();
    let found = contents(&*view, tablet);
    assert_eq!(found.len(), items as usize);
    assert!(
        (0..items).zip(found).all(|(number, (key, found))| {
            key == number.to_be_bytes() && found == value(number)
        })
    );
}

fn options() -> Options {
    Options { cache: 8 * MIB, ..Options::default() }
}

fn tables(engine: &FjallEngine) -> u64 {
    engine.usage().unwrap().tables
}

/// Bytes of all table files, in use or not.
fn on_disk(directory: &Path) -> u64 {
    let keyspaces = directory.join("keyspaces").read_dir().unwrap();
    let tables = keyspaces.flat_map(|it| it.unwrap().path().join("tables").read_dir().unwrap());
    tables.filter_map(|table| Some(table.unwrap().metadata().ok()?.len())).sum()
}

#[test]
fn replaced_tables_are_freed_without_a_write_once_no_read_needs_them() {
    // `tables` leaves out indexes and filters, which together take less.
    const SMALLEST_TABLE: u64 = 100 * KIB;
    let (dir, engine) = tiny_store();
    let (tablet, empty) = (tablet(0, 1), on_disk(dir.path()));
    let replaced = || {
        engine.free_replaced().unwrap();
        on_disk(dir.path()).saturating_sub(empty + tables(&engine))
    };
    fill(&engine, &[tablet], 100);
    let view = engine.snapshot().unwrap();
    // More flushes than level 0 takes without a compaction.
    (0..20).for_each(|_| fill(&engine, &[tablet], 200));
    assert!((0..3).all(|_| replaced() >= SMALLEST_TABLE));
    assert_eq!(contents(&*view, tablet).len(), 100);
    drop(view);
    let is_freed = |_| {
        thread::park_timeout(Duration::from_millis(10));
        replaced() < SMALLEST_TABLE
    };
    assert!((0..3_000).any(is_freed), "{} bytes are left", replaced());
    drop(engine);
    check_filled(&FjallEngine::open(dir.path(), tiny()).unwrap(), tablet, 200);
}

#[test]
fn a_dropped_tablet_gives_its_space_back_and_its_siblings_do_not_notice() {
    let (dir, engine) = store(options());
    let [kept, dropped, beside] = [tablet(2, 1), tablet(2, 2), tablet(3, 1)];
    fill(&engine, &[kept], 4_000);
    engine.drop_with_flush(&[tablet(2, 99)]).unwrap();
    fill(&engine, &[dropped, beside], 20_000);
    // Dropping what is not there only flushes.
    engine.drop_with_flush(&[tablet(2, 99), tablet(3, 99)]).unwrap();
    let before = tables(&engine);
    let view = engine.snapshot().unwrap();
    engine.drop_tablet(dropped).unwrap();
    let freed = before.saturating_sub(tables(&engine));
    assert!(freed > 19_000 * KIB, "{} of 20000 KiB freed", freed / KIB);
    assert_eq!(engine.tablets().unwrap(), [kept, beside]);
    check_filled(&engine, kept, 4_000);
    check_filled(&engine, beside, 20_000);

    // Files are deleted when nothing can read them any more, and not before.
    assert_eq!(contents(&*view, dropped).len(), 20_000);
    assert!(on_disk(dir.path()) > before - MIB);
    drop(view);
    engine.drop_with_flush(&[tablet(2, 99)]).unwrap();
    let left = on_disk(dir.path());
    assert!(left < before - 19_000 * KIB, "{} KiB left", left / KIB);
    engine.drop_tablet(beside).unwrap();
    assert!(on_disk(dir.path()) < left - 19_000 * KIB, "nobody could read them");

    let image = image(dir.path());
    let engine = FjallEngine::open(image.path(), options()).unwrap();
    assert!(engine.tablets().unwrap().contains(&kept));
    check_filled(&engine, kept, 4_000);
}

#[test]
fn what_lies_between_other_tablets_goes_when_it_is_compacted() {
    let (_dir, engine) = tiny_store();
    let [before, dropped, after] = [tablet(0, 1), tablet(0, 2), tablet(0, 3)];
    // Every table holds something of all three.
    fill(&engine, &[before, dropped, after], 100);
    engine.drop_tablet(dropped).unwrap();
    assert_eq!(engine.tablets().unwrap(), [before, after]);
    let view = engine.snapshot().unwrap();
    let left = contents(&*view, dropped).len();
    assert!(left > 0, "the tables were not shared");
    drop(view);
    let mut rounds = 0;
    while engine.reclaim().unwrap() > 0 {
        rounds += 1;
        assert!(rounds < 200, "something is still left");
        fill(&engine, &[before, after], 100);
    }
    assert_eq!(contents(&*engine.snapshot().unwrap(), dropped), []);
    check_filled(&engine, before, 100);
    check_filled(&engine, after, 100);
}

#[test]
fn a_tablet_that_holds_little_is_dropped_without_a_flush() {
    let dir = tempfile::tempdir().unwrap();
    let engine = FjallEngine::open(dir.path(), options()).unwrap();
    let [kept, dropped] = [tablet(0, 1), tablet(0, 2)];
    fill(&engine, &[kept, dropped], 5);
    engine.drop_tablet(dropped).unwrap();
    assert_eq!((engine.tablets().unwrap(), tables(&engine)), (vec![kept], 0));
    check_filled(&engine, kept, 5);
}

#[test]
fn a_drop_holds_through_a_crash_once_it_is_repeated() {
    let (dir, engine) = tiny_store();
    let [kept, dropped] = [tablet(0, 1), tablet(0, 2)];
    fill(&engine, &[kept, dropped], 50);
    engine.drop_tablet(dropped).unwrap();
    put(&engine, kept, b"last", b"value");
    engine.persist().unwrap();
    let image = image(dir.path());
    let engine = FjallEngine::open(image.path(), tiny()).unwrap();
    // As the server does at start: every tablet that no group names.
    let unnamed: Vec<_> = engine.tablets().unwrap().into_iter().filter(|&t| t != kept).collect();
    engine.drop_tablets(&unnamed).unwrap();
    assert_eq!(engine.tablets().unwrap(), [kept]);
    assert_eq!(contents(&*engine.snapshot().unwrap(), kept).len(), 51);
}

/// 1 GB beside 1 GB at the counts of acceptance, and at each new version of fjall; 16 MB every day. Times
/// are printed, not asserted: they are the disk's as much as ours.
#[test]
fn a_dropped_tablet_gives_its_space_back_beside_writes() {
    let items = if cases(1) >= 10 { 1 << 20 } else { 1 << 14 };
    measure::drop_beside_writes(items);
}

mod measure {
    use std::sync::atomic::{AtomicBool, Ordering};
    use std::time::{Duration, Instant};

    use super::*;

    /// How long space may take to come back: a compaction that began before the drop brings back tables
    /// for the next look at what is left, and on a busy machine that is later than a second.
    const PATIENCE: Duration = Duration::from_secs(60);

    #[expect(clippy::disallowed_methods, reason = "this test measures real time")]
    fn now() -> Instant {
        Instant::now()
    }

    pub(super) fn drop_beside_writes(items: u32) {
        let (_dir, engine) = store(Options::default());
        let [kept, dropped] = [tablet(2, 1), tablet(2, 2)];
        let start = now();
        fill(&engine, &[kept, dropped], items);
        engine.drop_with_flush(&[tablet(2, 99)]).unwrap();
        println!("filled in {:?}", start.elapsed());
        let before = tables(&engine);
        let freed = || {
            let freed = before.saturating_sub(tables(&engine));
            freed * 100 / (u64::from(items) * KIB)
        };
        let done = AtomicBool::new(false);
        let (slowest, took, waited) = thread::scope(|scope| {
            let writer = scope.spawn(|| slowest_write(&engine, &done));
            let start = now();
            engine.drop_tablet(dropped).unwrap();
            let took = start.elapsed();
            thread::park_timeout(Duration::from_secs(1));
            // Tables that straddle the border are a part of a small tablet and nothing of a large one.
            let expected = if items < 1 << 20 { 0 } else { 95 };
            while freed() < expected && start.elapsed() < PATIENCE {
                engine.reclaim().unwrap();
                thread::park_timeout(Duration::from_millis(100));
            }
            done.store(true, Ordering::Relaxed);
            assert!(freed() >= expected, "{} % came back in {PATIENCE:?}", freed());
            (writer.join().unwrap(), took, start.elapsed())
        });
        println!(
            "evidence: drop freed_percent={} took={took:?} waited={waited:?} slowest_write={slowest:?}",
            freed(),
        );
        check_filled(&engine, kept, items);
    }

    /// Writes 1 KB to another keyspace about 5,000 times a second, again and again to the same keys: the
    /// keyspace does not grow while others wait for space.
    fn slowest_write(engine: &FjallEngine, done: &AtomicBool) -> Duration {
        let mut slowest = Duration::ZERO;
        let mut number = 0u32;
        while !done.load(Ordering::Relaxed) {
            let start = now();
            put(engine, tablet(9, 1), &(number % 1_000).to_be_bytes(), &value(number));
            slowest = slowest.max(start.elapsed());
            thread::park_timeout(Duration::from_micros(150));
            number += 1;
        }
        slowest
    }
}

/// Two tablets of 20,000 items. Each table has keys of both, so none can be dropped as it is.
fn two_mixed_tablets() -> (TempDir, FjallEngine, [TabletId; 2]) {
    let (dir, engine) = store(options());
    let both = [tablet(2, 1), tablet(2, 2)];
    fill(&engine, &both, 20_000);
    engine.drop_with_flush(&[tablet(2, 99)]).unwrap();
    (dir, engine, both)
}

fn delete_from(engine: &FjallEngine, tablets: &[TabletId], first: u32) {
    let mut batch = Batch::new();
    for number in first..20_000 {
        tablets.iter().for_each(|&tablet| batch.delete(tablet, &number.to_be_bytes()));
    }
    engine.commit(batch).unwrap();
}

#[test]
fn deleted_keys_make_room_without_new_data_if_that_pays_and_no_read_needs_them() {
    let (dir, engine, both) = two_mixed_tablets();
    let before = engine.table_files();
    delete_from(&engine, &both, 18_000);
    compact(&engine, 2, Urgency::IfWorthwhile);
    assert_eq!(engine.table_files(), before, "too little would come back");

    let view = engine.snapshot().unwrap();
    delete_from(&engine, &both, 5_000);
    engine.compact(2, Urgency::IfWorthwhile);
    assert!(eventually(|| engine.keyspace_usage()[2].bytes().dead > 25 * MIB));
    assert_eq!(engine.table_files(), before, "a read needs them");
    drop(view);
    assert!(eventually(|| on_disk(dir.path()) < 11 * MIB), "{} bytes", on_disk(dir.path()));

    both.iter().for_each(|&tablet| check_filled(&engine, tablet, 5_000));
    drop(engine);
    let engine = FjallEngine::open(dir.path(), options()).unwrap();
    both.iter().for_each(|&tablet| check_filled(&engine, tablet, 5_000));
}

/// Has only 5,000 items of [`two_mixed_tablets`] take any room.
fn make_room(engine: &FjallEngine) {
    compact(engine, 2, Urgency::IfWorthwhile);
    assert!(tables(engine) < 11 * MIB, "{} bytes are left", tables(engine));
}

/// Makes room in this store, and kills this process once it has seen files come or go so many times.
fn die_while_making_room(path: &Path, mut changes: u32) {
    let engine = FjallEngine::open(path, options()).unwrap();
    let mut seen = files(path).unwrap();
    let work = thread::spawn(move || make_room(&engine));
    while changes > 0 {
        let (is_over, now) = (work.is_finished(), files(path).unwrap());
        if now != seen {
            (seen, changes) = (now, changes - 1);
        } else if is_over {
            return work.join().unwrap();
        }
    }
    kill_process(getpid(), Signal::KILL).unwrap();
}

/// The process that dies is this test again, in the store's directory.
#[test]
fn a_kill_while_room_is_made_loses_no_key_and_brings_none_back() {
    const NAME: &str = "a_kill_while_room_is_made";
    const CHANGES: &str = "STATOR_DIE_AFTER_CHANGES";
    if let Ok(changes) = std::env::var(CHANGES) {
        return die_while_making_room(&std::env::current_dir().unwrap(), changes.parse().unwrap());
    }
    let (dir, engine, both) = two_mixed_tablets();
    delete_from(&engine, &both, 5_000);
    engine.persist().unwrap();
    drop(engine);
    for changes in 1.. {
        let copy = image(dir.path());
        let mut child = Command::new(std::env::current_exe().unwrap());
        child.arg(NAME).env(CHANGES, changes.to_string()).current_dir(copy.path());
        let ended = child.output().unwrap();
        let engine = FjallEngine::open(copy.path(), options()).unwrap();
        both.iter().for_each(|&tablet| check_filled(&engine, tablet, 5_000));
        make_room(&engine);
        if ended.status.signal() != Some(Signal::KILL.as_raw()) {
            assert!(ended.status.success() && changes > 1, "{ended:?}");
            return println!("{} kills", changes - 1);
        }
    }
}
