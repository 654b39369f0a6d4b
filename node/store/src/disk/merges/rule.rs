//! Which levels of a tree are merged next. Pure.
//!
//! Level 0 has the runs that were flushed, and each level below it one run. Level 5 may have a quarter of the bytes of level 6, and each
//! above it a third of the next. A level that is due is merged as a whole into the next that has files, or that it fits.

use crate::disk::planted::Defect;

/// The last level. Only a merge into it removes deletions.
pub(in crate::disk) const LAST: usize = 6;
/// Level 0 is due at so many runs. Each merge rewrites all of the next level, so fewer would cost more, and reads would gain little.
pub(in crate::disk) const RUNS: usize = 8;
/// Or at so many files. A snapshot is one run, however large.
const LEVEL0_FILES: usize = 2 * RUNS;
/// The size of the files that a merge of whole levels writes.
const FILE_BYTES: u64 = 64_000_000;
/// A step takes up to 50 of its file sizes from the last level, and is allowed as much from the one above.
const FILES_OF_STEP: u64 = 100;
/// It takes at least one file of each.
const LEAST_STEP_ROOM: u64 = 4 * FILE_BYTES;

#[derive(Clone, Copy, Debug, Default)]
pub(in crate::disk) struct Level {
    pub(in crate::disk) bytes: u64,
    pub(in crate::disk) files: usize,
    pub(in crate::disk) runs: usize,
    /// Whether a merge reads it, fills it or passes it, or it has a damaged file.
    pub(in crate::disk) is_locked: bool,
}

/// A full compaction, which merges all levels from the top down.
#[derive(Clone, Copy, Debug)]
pub(in crate::disk) struct Compaction {
    /// Nothing that the tree had at its beginning is above this level.
    pub(in crate::disk) level: usize,
    /// Bytes that are live, by an estimate from its beginning and with all that was written since.
    pub(in crate::disk) live: u64,
    /// Bytes of the deletions that the tree had at its beginning. They stay until the last level.
    pub(in crate::disk) deletions: u64,
}

impl Compaction {
    /// What one of its merges into this level keeps: all that could hide a value of its two levels is in them.
    const fn kept_in(self, level: usize) -> u64 {
        if level == LAST { self.live } else { self.live.saturating_add(self.deletions) }
    }
}

/// The tree of one keyspace.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::disk) struct Tree {
    pub(in crate::disk) levels: [Level; LAST + 1],
    pub(in crate::disk) compaction: Option<Compaction>,
    /// The last [step](Method::Step) has found nothing that it could take.
    pub(in crate::disk) are_steps_paused: bool,
}

/// What the disk allows, in bytes.
#[derive(Clone, Copy, Debug)]
pub(in crate::disk) struct Limits {
    /// What a merge of level 0 may write, or one of a compaction that [halves](Tree::is_half_dead) its tree.
    pub(in crate::disk) urgent_room: u64,
    /// What any other may write.
    pub(in crate::disk) deeper_room: u64,
    /// A level with more is due in any case.
    pub(in crate::disk) largest_level: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::disk) struct Merge {
    pub(in crate::disk) from: usize,
    pub(in crate::disk) to: usize,
    pub(in crate::disk) method: Method,
    /// Bytes that it may write.
    pub(in crate::disk) room: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::disk) enum Method {
    /// Both levels are written anew.
    Rewrite,
    /// The files of one run go to an empty level as they are.
    Move,
    /// A part of level 5 is merged into the last level, for which as a whole there is no room.
    Step { file_bytes: u64 },
}

impl Tree {
    /// The merges that are due and can begin, the most useful first. They may exclude each other.
    pub(in crate::disk) fn due_merges(&self, limits: Limits) -> impl Iterator<Item = Merge> {
        let overfull = (0..LAST).rev().filter(move |&at| self.is_overfull(at, limits));
        let due = self.compacted_level().into_iter().chain(overfull);
        due.filter_map(move |from| self.merge_from(from, limits))
    }

    /// The level that the full compaction merges next.
    pub(in crate::disk) fn compacted_level(&self) -> Option<usize> {
        let mut above_last = self.compaction?.level..LAST;
        Some(above_last.find(|&at| self.level(at).files > 0).unwrap_or(LAST))
    }

    pub(in crate::disk) fn level(&self, at: usize) -> Level {
        self.levels.get(at).copied().unwrap_or_default()
    }

    pub(in crate::disk) fn bytes(&self) -> u64 {
        self.levels.iter().map(|level| level.bytes).sum()
    }

    /// Bytes that the largest merge of a full compaction may write.
    pub(in crate::disk) fn room_to_compact(&self, compaction: Compaction) -> u64 {
        let last = self.room_to_keep(self.bytes(), compaction.kept_in(LAST));
        let upper = self.room_to_keep(self.bytes_above_last(), compaction.kept_in(LAST - 1));
        let is_one_merge = self.destination(0, u64::MAX) == LAST;
        if is_one_merge { last } else { last.max(upper) }
    }

    /// Whether a full compaction frees more than it writes. That is worth a time without room for new data.
    pub(in crate::disk) fn is_half_dead(&self, live: u64) -> bool {
        live <= self.bytes() / 2
    }

    /// Whether a full compaction would spare range reads the disk. They read a block of each level, for no filter knows ranges. Levels
    /// that fit the cache cost little, and the largest is not rewritten for less than a sixteenth.
    pub(in crate::disk) fn is_scattered(&self, cache: u64) -> bool {
        let largest = self.levels.iter().map(|level| level.bytes).max().unwrap_or(0);
        self.bytes() - largest > cache.max(largest / 16)
    }

    /// Bytes to keep free on a disk of this size. A tree of over an eighth of it gets no room for its last level: half of the disk would
    /// stay empty.
    pub(in crate::disk) fn reserve(&self, live: u64, disk: u64) -> u64 {
        let last = self.room_to_keep(self.bytes(), live).min(with_indexes(disk / 8));
        last.max(with_indexes(self.bytes_above_last()))
    }

    fn bytes_above_last(&self) -> u64 {
        self.bytes() - self.level(LAST).bytes
    }

    /// The margin is about three standard deviations of the estimate.
    fn room_to_keep(&self, input: u64, kept: u64) -> u64 {
        with_indexes(input.min(kept.saturating_add(self.bytes() / 16)))
    }

    /// Bytes that a level from 1 to 5 may have. While a long merge holds one level, the level above outgrows its limit. Then the higher ones
    /// grow with it: else each of their small merges would rewrite all of it.
    fn limit(&self, at: usize, largest_level: u64) -> u64 {
        let above = |limit: u64, level: usize| limit.max(self.level(level).bytes) / 3;
        (at + 1..LAST).rev().fold(self.level(LAST).bytes / 4, above).min(largest_level)
    }

    fn is_overfull(&self, at: usize, Limits { largest_level, .. }: Limits) -> bool {
        let level = self.level(at);
        match at {
            0 => level.runs >= RUNS || level.files >= LEVEL0_FILES || level.bytes > largest_level,
            _ => level.bytes > self.limit(at, largest_level),
        }
    }

    /// IMPORTANT: it passes no level that has files, or is about to. Older values would hide newer ones, and deleted keys come back.
    fn destination(&self, from: usize, largest_level: u64) -> usize {
        let ends_here = |&at: &usize| {
            let level = self.level(at);
            let is_in_use = level.files > 0 || level.is_locked;
            (is_in_use && !Defect::MergePassesLevel.is_armed())
                || self.level(from).bytes <= self.limit(at, largest_level)
        };
        (from + 1..LAST).find(ends_here).unwrap_or(LAST)
    }

    fn merge_from(&self, from: usize, limits: Limits) -> Option<Merge> {
        let compaction = self.compaction.filter(|_| self.compacted_level() == Some(from));
        let is_urgent = from == 0 || compaction.is_some_and(|it| self.is_half_dead(it.live));
        let room = if is_urgent { limits.urgent_room } else { limits.deeper_room };
        let can_begin = |merge: &Merge| {
            !self.level(from).is_locked
                && (!self.level(merge.to).is_locked || Defect::MergesShareLevel.is_armed())
                && (merge.room <= room || Defect::RoomIgnored.is_armed())
        };
        let to = self.destination(from, limits.largest_level);
        // A destination that is due goes first. Else level 0 would take it again as soon as it is free, and it would grow without end.
        let is_target_due = compaction.is_none()
            && to < LAST
            && self.is_overfull(to, limits)
            && self.merge_from(to, limits).is_some();
        let whole = (!is_target_due).then(|| self.whole(from, to));
        // The level above the destination is empty. There the files wait, and level 0 goes on taking flushes.
        let parked = (to > from + 1).then(|| self.whole(from, to - 1));
        let step = (from == LAST - 1).then(|| self.step(room)).flatten();
        [whole, parked, step].into_iter().flatten().find(can_begin)
    }

    fn whole(&self, from: usize, to: usize) -> Merge {
        let (source, target) = (self.level(from), self.level(to));
        // IMPORTANT: a move makes one run of all files. A flush may add a run to level 0 at any time.
        let is_one_run = (from > 0 && source.runs == 1) || Defect::Level0Moved.is_armed();
        if is_one_run && target.files == 0 && to < LAST {
            return Merge { from, to, method: Method::Move, room: 0 };
        }
        let input = if from == to { source.bytes } else { source.bytes + target.bytes };
        let room = match self.compaction.filter(|_| self.compacted_level() == Some(from)) {
            Some(compaction) => self.room_to_keep(input, compaction.kept_in(to)),
            None => with_indexes(input),
        };
        Merge { from, to, method: Method::Rewrite, room }
    }

    fn step(&self, room: u64) -> Option<Merge> {
        let (source, target) = (self.level(LAST - 1), self.level(LAST));
        let is_fit = source.runs == 1 && target.runs == 1 && source.bytes <= target.bytes;
        let file_bytes = (room / FILES_OF_STEP).min(FILE_BYTES);
        let (method, room) = (Method::Step { file_bytes }, file_bytes * FILES_OF_STEP);
        let may_step = is_fit && room >= LEAST_STEP_ROOM && !self.are_steps_paused;
        may_step.then_some(Merge { from: LAST - 1, to: LAST, method, room })
    }
}

/// fjall counts a file without its index and its filter.
pub(super) const fn with_indexes(bytes: u64) -> u64 {
    bytes.saturating_add(bytes / 16)
}

#[cfg(test)]
mod tests;
