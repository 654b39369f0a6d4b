//! The hidden calls of fjall that merges rest on, and the wait of a drop.

use lsm_tree::{AnyTree, Config, SeqNo, SequenceNumberCounter};

use super::*;

struct Bare {
    tree: AnyTree,
    seqno: SequenceNumberCounter,
    _folder: tempfile::TempDir,
}

impl Bare {
    fn new() -> Self {
        let (folder, seqno) = (tempfile::tempdir().unwrap(), SequenceNumberCounter::default());
        let tree = Config::new(folder.path(), seqno.clone(), Default::default()).open().unwrap();
        Self { tree, seqno, _folder: folder }
    }

    /// Flushes these keys as one run, with a value of 1 KB or deleted.
    fn flush(&self, keys: impl Iterator<Item = u32>, value: Option<u8>) {
        for key in keys.map(u32::to_be_bytes) {
            let mut bytes = vec![value.unwrap_or_default(); 1_000];
            fastrand::fill(&mut bytes[1..]);
            match value {
                Some(_) => self.tree.insert(key, bytes, self.seqno.next()),
                None => self.tree.remove(key, self.seqno.next()),
            };
        }
        self.tree.flush_active_memtable(0).unwrap();
    }

    fn merge(&self, from: usize, to: usize, method: Method) {
        self.tree.compact(strategy(Merge { from, to, method, room: 0 }), SeqNo::MAX).unwrap();
    }

    fn files(&self) -> [usize; LAST + 1] {
        std::array::from_fn(|at| self.tree.level_table_count(at).unwrap())
    }

    fn value(&self, key: u32) -> Option<u8> {
        self.tree.get(key.to_be_bytes(), SeqNo::MAX).unwrap().map(|value| value[0])
    }
}

#[test]
fn a_rewrite_takes_both_levels_and_removes_deletions_only_in_the_last() {
    let bare = Bare::new();
    bare.flush(0..100, Some(1));
    bare.merge(0, 6, Method::Rewrite);
    bare.flush(0..50, None);
    bare.flush(40..60, Some(2));
    bare.merge(0, 3, Method::Rewrite);
    assert_eq!((bare.files(), bare.tree.tombstone_count()), ([0, 0, 0, 1, 0, 0, 1], 40));

    let next_file = bare.tree.next_table_id();
    bare.merge(3, 5, Method::Move);
    assert_eq!((bare.files(), bare.tree.next_table_id()), ([0, 0, 0, 0, 0, 1, 1], next_file));

    bare.merge(5, 6, Method::Rewrite);
    bare.merge(6, 6, Method::Rewrite);
    assert_eq!((bare.files(), bare.tree.approximate_len()), ([0, 0, 0, 0, 0, 0, 1], 60));
    assert_eq!([0, 45, 99].map(|key| bare.value(key)), [None, Some(2), Some(1)]);
}

#[test]
fn a_step_takes_a_part_of_level_5_whatever_lies_above() {
    const FILE_BYTES: u64 = 100_000;
    let bare = Bare::new();
    bare.flush(0..4_000, Some(1));
    bare.tree.major_compact(FILE_BYTES, SeqNo::MAX).unwrap();
    bare.flush((200..600).step_by(4), Some(2));
    bare.merge(0, 5, Method::Rewrite);
    // As fjall does by itself: a file that overlaps none joins the level.
    bare.flush((2_000..2_400).step_by(4), Some(2));
    bare.tree.compact(Arc::new(Leveled::default().with_l0_threshold(255)), SeqNo::MAX).unwrap();
    bare.flush(0..4_000, Some(3));
    bare.merge(0, 3, Method::Rewrite);
    (0..2).for_each(|_| bare.flush(0..10, Some(4)));
    assert_eq!(bare.files()[..LAST], [2, 0, 0, 1, 0, 2]);

    for left in [1, 0] {
        let next_file = bare.tree.next_table_id();
        bare.merge(5, 6, Method::Step { file_bytes: FILE_BYTES });
        assert_eq!(bare.files()[..LAST], [2, 0, 0, 1, 0, left]);
        assert!(bare.tree.next_table_id() - next_file < 10, "it has rewritten too much");
    }
    assert_eq!([0, 200].map(|key| bare.value(key)), [Some(4), Some(3)]);
}

fn drop_beside_a_long_merge() {
    let merges = Merges::default();
    let merge = Merge { from: 5, to: 6, method: Method::Rewrite, room: 2 * SHORT_MERGE_BYTES };
    let merged = AtomicU64::new(0);
    let running =
        Running { keyspace: 3, merge, is_of_compaction: false, values: 1, bytes: 1, merged };
    merges.with(3, |activity| activity.running.push(Arc::new(running)));
    let drops = [3, 4].map(|id| merges.without_merges(id, || merges.with(id, |it| it.drops)));
    assert_eq!(drops, [None, Some(1)]);
}

#[test]
fn files_are_not_dropped_beside_a_merge_of_their_keyspace() {
    drop_beside_a_long_merge();
    Defect::DropBesideMerge.assert_found(drop_beside_a_long_merge);
}

#[test]
fn a_step_has_written_the_bytes_of_the_values_that_it_has_read() {
    let merge = Merge { from: 5, to: 6, method: Method::Step { file_bytes: 10 }, room: 1_000 };
    let written = [0, 5, 10, 11].map(AtomicU64::new).map(|merged| {
        Running { keyspace: 0, merge, is_of_compaction: false, values: 100, bytes: 10_000, merged }
            .written()
    });
    assert_eq!(written, [0, 500, 1_000, 1_000]);
}
