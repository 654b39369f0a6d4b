use std::collections::{BTreeSet, VecDeque};
use std::ops::{Bound, RangeBounds as _};

use fastrand::Rng;
use stator_model::TabletId;

use super::sorted::MOST_GAPS;
use super::*;
use crate::{Batch, Engine, FjallEngine, Options, ReadView};

type Keys = BTreeSet<Vec<u8>>;

/// Few keys, of which many follow each other directly.
fn key(random: &mut Rng) -> Vec<u8> {
    (0..random.usize(..4)).map(|_| random.u8(..3)).collect()
}

fn bound(random: &mut Rng) -> Bound<Vec<u8>> {
    match random.u8(..4) {
        0 => Bound::Included(key(random)),
        1 => Bound::Excluded(key(random)),
        _ => Bound::Unbounded,
    }
}

/// Reads a part of a random range, from one end or from both.
fn check_scan(view: &dyn ReadView, tablet: TabletId, keys: &Keys, random: &mut Rng) {
    let range = (bound(random), bound(random));
    let mut expected: VecDeque<_> = keys.iter().filter(|key| range.contains(*key)).collect();
    let [start, end] = [&range.0, &range.1].map(|bound| bound.as_ref().map(Vec::as_slice));
    let (mut entries, forward_share) = (view.scan(tablet, start, end), random.u8(..3));
    for _ in 0..random.usize(1..20) {
        let (found, wanted) = match random.u8(..2) < forward_share {
            true => (entries.next(), expected.pop_front()),
            false => (entries.next_back(), expected.pop_back()),
        };
        assert_eq!(found.map(|entry| entry.unwrap().0.to_vec()).as_ref(), wanted, "{range:?}");
    }
}

/// Each step counts as slow, so all empty ranges become gaps. Views are read long after they were taken.
fn random_reads_and_writes() {
    let folder = tempfile::tempdir().unwrap();
    let options = Options { slow_step: Duration::ZERO, ..Options::default() };
    let engine = Arc::new(FjallEngine::open(folder.path(), options).unwrap());
    for seed in 0..u64::from(crate::cases(20)) {
        println!("seed {seed}");
        let (random, mut keys) = (&mut Rng::with_seed(seed), Keys::new());
        let tablet = TabletId { keyspace: 0, prefix: u64::MAX - seed };
        (0..4).for_each(|_| check_scan(&*engine.snapshot().unwrap(), tablet, &keys, random));
        if seed % 4 == 0 {
            keys.extend((0..10).map(|_| key(random)));
            let mut ingestion = Arc::clone(&engine).ingest(tablet).unwrap();
            keys.iter().for_each(|key| ingestion.put(key, Vec::new().into()).unwrap());
            ingestion.finish().unwrap();
        }
        let mut older = (engine.snapshot().unwrap(), keys.clone());
        for _ in 0..500 {
            let (key, mut batch) = (key(random), Batch::new());
            match random.u8(..10) {
                0 => {
                    batch.put(tablet, &key, Vec::new());
                    keys.insert(key);
                }
                1..3 => {
                    batch.delete(tablet, &key);
                    keys.remove(&key);
                }
                3 => older = (engine.snapshot().unwrap(), keys.clone()),
                4..6 => check_scan(&*older.0, tablet, &older.1, random),
                _ => check_scan(&*engine.snapshot().unwrap(), tablet, &keys, random),
            }
            engine.commit(batch).unwrap();
        }
    }
}

#[test]
fn no_gap_hides_a_key_from_a_new_view_or_an_old_one() {
    random_reads_and_writes();
}

#[test]
fn the_planted_defects_of_gaps_are_found() {
    for defect in [Defect::GapTrustedAtOnce, Defect::PutKeepsGap, Defect::IngestionKeepsGaps] {
        defect.assert_found(random_reads_and_writes);
    }
}

/// A Query that begins at an item does so, and so does each one of a partition that was split there for heat.
#[test]
fn a_slow_key_at_the_very_beginning_of_a_range_is_looked_up() {
    let folder = tempfile::tempdir().unwrap();
    let options = Options { slow_step: Duration::ZERO, ..Options::default() };
    let engine = FjallEngine::open(folder.path(), options).unwrap();
    for (keyspace, direction) in [(0, Direction::Forward), (1, Direction::Backward)] {
        let (tablet, mut batch) =
            (TabletId { keyspace, prefix: u64::MAX - u64::from(keyspace) }, Batch::new());
        batch.put(tablet, b"hot", Vec::new());
        engine.commit(batch).unwrap();
        let range = Span::of_key(&[&tablet.prefix.to_be_bytes()[..], b"hot"].concat());
        let is_looked_up_after_a_read = |_| {
            let (view, hot) = (engine.snapshot().unwrap(), Bound::Included(&b"hot"[..]));
            let mut entries = view.scan(tablet, hot, hot);
            let found = match direction {
                Direction::Forward => entries.next(),
                Direction::Backward => entries.next_back(),
            };
            assert_eq!(&found.unwrap().unwrap().0[..], b"hot");
            engine.store.gaps.known().is_behind_gap(keyspace, &range, direction)
        };
        assert_eq!([1, 2, 3].map(is_looked_up_after_a_read), [false, true, true]);
    }
}

const SLOW: Duration = Duration::from_micros(20);

fn span(start: u32, end: u32) -> Span {
    Span { start: start.to_be_bytes().to_vec(), end: end.to_be_bytes().to_vec() }
}

fn trusted(gaps: &Gaps) -> Vec<Span> {
    gaps.known().trusted[0]
        .overlapping(&span(0, u32::MAX))
        .iter()
        .map(|it| it.gap.span.clone())
        .collect()
}

fn cross_twice(gaps: &Gaps, span: &Span, cost: Duration) {
    (0..2).for_each(|_| gaps.note(&gaps.known(), 0, span.clone(), cost));
}

#[test]
fn readers_that_overlap_in_time_confirm_a_gap() {
    let gaps = Gaps::new(SLOW);
    let mut views: VecDeque<_> = (0..4).map(|_| gaps.known()).collect();
    for _ in 0..5 {
        assert_eq!(trusted(&gaps), []);
        gaps.note(&views.pop_front().unwrap(), 0, span(0, 9), SLOW);
        views.push_back(gaps.known());
    }
    assert_eq!(trusted(&gaps), [span(0, 9)]);
}

/// A Scan of a full table leaves such watches, for some of its steps between two items are slow by chance.
#[test]
fn a_gap_is_trusted_after_two_reads_although_parts_of_it_were_watched_before() {
    let gaps = Gaps::new(SLOW);
    for between_items in [span(3, 4), span(6, 7)] {
        gaps.note(&gaps.known(), 0, between_items, SLOW);
    }
    gaps.note(&gaps.known(), 0, span(0, 9), SLOW);
    assert_eq!(trusted(&gaps), [span(3, 4), span(6, 7)]);
    gaps.note(&gaps.known(), 0, span(0, 9), SLOW);
    assert_eq!(trusted(&gaps), [span(0, 9)]);
    assert!(gaps.lock().watched[0].overlapping(&span(0, 9)).is_empty());
}

/// A Query between two Scans of an emptied table does so.
#[test]
fn a_gap_is_trusted_after_two_reads_although_a_part_of_it_was_read_in_between() {
    for part in [span(0, 4), span(3, 4), span(3, 9), span(0, 0), span(3, 3), span(9, 9)] {
        let gaps = Gaps::new(SLOW);
        for read in [span(0, 9), part.clone(), span(0, 9)] {
            gaps.note(&gaps.known(), 0, read, SLOW);
        }
        assert_eq!(trusted(&gaps), [span(0, 9)], "{part:?}");
    }
}

#[test]
fn the_gap_of_a_queue_grows_and_outlasts_cheap_ones() {
    let gaps = Gaps::new(SLOW);
    (1..100).for_each(|head| cross_twice(&gaps, &span(0, head), SLOW * 100));
    assert_eq!(trusted(&gaps), [span(0, 99)]);
    (100..3_000).for_each(|at| cross_twice(&gaps, &span(2 * at, 2 * at + 1), SLOW));
    let trusted = trusted(&gaps);
    assert!(trusted.len() <= MOST_GAPS && trusted[0] == span(0, 99));
}

#[test]
fn a_gap_that_is_filled_again_leaves_few_pieces() {
    let gaps = Gaps::new(SLOW);
    cross_twice(&gaps, &span(0, 1_000), SLOW * 100);
    (1..1_000u32).for_each(|key| gaps.put([(0, key.to_be_bytes().as_slice())].into_iter()));
    assert!(trusted(&gaps).len() < 10);
}
