use std::ops::Range;

use super::*;

const MB: u64 = 1_000_000;
const AMPLE: Limits =
    Limits { urgent_room: u64::MAX, deeper_room: u64::MAX, largest_level: u64::MAX };

fn tree(megabytes: [u64; LAST + 1]) -> Tree {
    let level = |megabytes: u64| {
        let files = usize::from(megabytes > 0);
        Level { bytes: megabytes * MB, files, runs: files, is_locked: false }
    };
    Tree { levels: megabytes.map(level), ..Tree::default() }
}

fn with_room(megabytes: u64) -> Limits {
    Limits { urgent_room: megabytes * MB, deeper_room: megabytes * MB, ..AMPLE }
}

fn first(tree: &Tree, limits: Limits) -> Option<(usize, usize, Method)> {
    tree.due_merges(limits).next().map(|merge| (merge.from, merge.to, merge.method))
}

#[test]
fn without_room_for_the_last_level_it_is_merged_in_steps() {
    let mut tree = tree([0, 0, 0, 0, 0, 3_000, 10_000]);
    assert_eq!(first(&tree, AMPLE), Some((5, 6, Method::Rewrite)));
    assert_eq!(first(&tree, with_room(1_000)), Some((5, 6, Method::Step { file_bytes: 10 * MB })));
    assert_eq!(first(&tree, with_room(200)), None);
    tree.are_steps_paused = true;
    assert_eq!(first(&tree, with_room(1_000)), None);
}

#[test]
fn level_0_goes_on_above_a_level_that_is_locked_or_too_large() {
    let mut tree = tree([128, 0, 0, 0, 0, 0, 400]);
    tree.levels[0].runs = RUNS;
    assert_eq!(first(&tree, AMPLE), Some((0, 6, Method::Rewrite)));
    assert_eq!(first(&tree, with_room(200)), Some((0, 5, Method::Rewrite)));
    (5..=6).for_each(|at| tree.levels[at].is_locked = true);
    assert_eq!(first(&tree, AMPLE), Some((0, 4, Method::Rewrite)));
}

#[test]
fn a_tree_is_scattered_by_levels_that_exceed_the_cache_and_a_sixteenth_of_the_largest() {
    let is_scattered = |megabytes| tree(megabytes).is_scattered(100 * MB);
    assert!(is_scattered([30, 0, 0, 0, 0, 80, 1_000]));
    assert!(!is_scattered([10, 0, 0, 0, 0, 80, 1_000]));
    assert!(is_scattered([0, 0, 0, 0, 300, 800, 16_000]));
    assert!(!is_scattered([0, 0, 0, 0, 100, 800, 16_000]));
    assert!(!is_scattered([16_000, 0, 0, 0, 0, 0, 0]));
}

#[test]
fn a_full_compaction_needs_room_only_for_what_is_live() {
    let mut tree = tree([0, 0, 0, 0, 0, 10, 1_600]);
    let compaction = Compaction { level: 0, live: 100 * MB, deletions: 10 * MB };
    tree.compaction = Some(compaction);
    let needed = tree.room_to_compact(compaction) / MB;
    assert!((200..220).contains(&needed), "{needed}");
    assert_eq!(first(&tree, with_room(needed + 1)), Some((5, 6, Method::Rewrite)));
    assert_eq!(first(&tree, with_room(needed - 1)), None);
}

#[test]
fn above_the_last_level_it_needs_room_for_the_deletions_too_but_not_for_what_they_hide() {
    let mut tree = tree([0, 0, 0, 0, 300, 900, 400]);
    let compaction = Compaction { level: 0, live: 100 * MB, deletions: 120 * MB };
    tree.compaction = Some(compaction);
    assert_eq!(tree.room_to_compact(compaction), 340 * MB);
    assert_eq!(first(&tree, with_room(340)), Some((4, 5, Method::Rewrite)));
    assert_eq!(first(&tree, with_room(339)), None);
}

#[test]
fn a_compaction_that_halves_its_tree_may_take_the_room_of_new_data() {
    let limits = Limits { deeper_room: 390 * MB, ..with_room(2_000) };
    let begins = |live| {
        let compaction = Some(Compaction { level: 0, live: live * MB, deletions: 0 });
        first(&Tree { compaction, ..tree([0, 0, 0, 0, 0, 0, 1_800]) }, limits).is_some()
    };
    assert_eq!([350, 900, 1_000].map(begins), [true, true, false]);
}

#[test]
fn the_reserve_covers_the_last_level_only_up_to_an_eighth_of_the_disk() {
    let tree = tree([0, 0, 0, 0, 0, 160, 1_440]);
    let reserves = [100_000, 6_400, 640].map(|disk| tree.reserve(u64::MAX, disk * MB) / MB);
    assert_eq!(reserves, [1_700, 850, 170]);
}

/// A tree whose runs are the numbers of the flushes that they hold, newest first.
#[derive(Default)]
struct Model {
    levels: [Vec<Range<u64>>; LAST + 1],
    /// Each with the runs of its upper level at its beginning.
    running: Vec<(Merge, usize)>,
    flushes: u64,
    written: u64,
}

const FLUSH_BYTES: u64 = 16 * MB;

impl Model {
    fn tree(&self) -> Tree {
        let level = |at: usize| {
            let runs = &self.levels[at];
            let bytes = runs.iter().map(|run| (run.end - run.start) * FLUSH_BYTES).sum();
            let is_locked = self.running.iter().any(|(it, _)| (it.from..=it.to).contains(&at));
            Level { bytes, files: runs.len(), runs: runs.len(), is_locked }
        };
        Tree { levels: std::array::from_fn(level), are_steps_paused: true, compaction: None }
    }

    fn flush(&mut self) {
        self.levels[0].insert(0, self.flushes..self.flushes + 1);
        self.flushes += 1;
    }

    fn begin(&mut self, merge: Merge, limits: Limits) {
        let tree = self.tree();
        assert!(!(merge.from..=merge.to).any(|at| tree.level(at).is_locked), "{merge:?} {tree:?}");
        if merge.method == Method::Move {
            assert_eq!(tree.level(merge.from).runs, 1, "overlapping runs are moved");
        } else {
            let bytes = tree.level(merge.from).bytes + tree.level(merge.to).bytes;
            assert!(bytes <= limits.deeper_room, "{merge:?} has no room");
            self.written += bytes;
        }
        self.running.push((merge, self.levels[merge.from].len()));
    }

    fn end(&mut self, index: usize) {
        let (merge, runs) = self.running.remove(index);
        let later = self.levels[merge.from].len() - runs;
        let mut merged = self.levels[merge.from].split_off(later);
        merged.append(&mut self.levels[merge.to]);
        self.levels[merge.to].push(merged[merged.len() - 1].start..merged[0].end);
        let all: Vec<_> = self.levels.iter().flatten().collect();
        assert!(all.is_sorted_by(|newer, older| newer.start == older.end), "{:?}", self.levels);
    }
}

fn random_merges() {
    for seed in 0..u64::from(crate::cases(20)) {
        let (mut random, mut model) = (fastrand::Rng::with_seed(seed), Model::default());
        for _ in 0..5_000 {
            let limits = if random.bool() { AMPLE } else { with_room(random.u64(..2_000)) };
            match random.u8(..10) {
                0..6 => model.flush(),
                6..9 => {
                    let tree = model.tree();
                    let due: Vec<_> = tree.due_merges(limits).collect();
                    random.choice(due).into_iter().for_each(|merge| model.begin(merge, limits));
                }
                _ if model.running.is_empty() => {}
                _ => model.end(random.usize(..model.running.len())),
            }
        }
    }
}

#[test]
fn merges_beside_each_other_keep_newer_values_above_older_ones() {
    random_merges();
}

#[test]
fn the_planted_defects_of_merges_are_found() {
    use Defect::{Level0Moved, MergePassesLevel, MergesShareLevel, RoomIgnored};
    for defect in [MergePassesLevel, MergesShareLevel, Level0Moved, RoomIgnored] {
        defect.assert_found(random_merges);
    }
}

#[test]
fn ten_times_the_data_is_written_less_than_twice_as_often() {
    let times_written = |gigabytes: u64| {
        let mut model = Model::default();
        while model.flushes * FLUSH_BYTES < gigabytes * 1_000 * MB {
            model.flush();
            while let Some(merge) = { model.tree() }.due_merges(AMPLE).next() {
                model.begin(merge, AMPLE);
                model.end(0);
            }
        }
        1.0 + model.written as f64 / (model.flushes * FLUSH_BYTES) as f64
    };
    let [small, large] = [2, 20].map(times_written);
    assert!(large < 12.0 && large < 2.0 * small, "{small} and {large}");
}

/// Under writes at full speed level 0 is due again when its merge ends, and its thread asks first.
#[test]
fn a_level_0_that_is_always_due_keeps_no_lower_level_from_its_merge() {
    let (mut model, mut largest) = (Model::default(), 0);
    while model.flushes * FLUSH_BYTES < 20_000 * MB {
        (0..RUNS).for_each(|_| model.flush());
        while let Some(merge) = { model.tree() }.due_merges(AMPLE).min_by_key(|it| it.from) {
            largest = largest.max(if merge.from == 0 { merge.room } else { 0 });
            model.begin(merge, AMPLE);
        }
        while !model.running.is_empty() {
            model.end(0);
        }
    }
    let times_written = model.written / (model.flushes * FLUSH_BYTES);
    assert!(times_written < 12 && largest < 2_000 * MB, "{times_written}, {largest}");
}

#[test]
fn a_level_that_waits_for_a_long_merge_is_not_rewritten_for_each_small_one() {
    let first_with = |level3: u64| {
        let mut tree = tree([0, 0, 0, level3, 3_000, 3_000, 10_000]);
        (5..=6).for_each(|at| tree.levels[at].is_locked = true);
        first(&tree, AMPLE)
    };
    assert_eq!([900, 1_100].map(first_with), [None, Some((3, 4, Method::Rewrite))]);
}
