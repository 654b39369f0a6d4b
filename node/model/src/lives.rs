//! How far the log of a node has come, so that an older copy of its disk shows (ADR 53).
//!
//! A **life** is one start of a process on a data directory. A **log mark** names a life, and a position up to which its log was synced.
//! Peers and object stores keep the last mark that they got. A disk that has not passed it is a past state of that node, or a copy.

use std::sync::atomic::{AtomicU64, Ordering};

use crate::StartNumber;

/// Lives that a disk remembers. A mark from before them proves nothing.
pub const KEPT_LIVES: usize = 64;

/// Drawn at each start: processes on copies of one disk differ in nothing else.
pub type LifeId = [u8; 16];

/// See the module.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Life {
    /// Which start it is.
    pub start: StartNumber,
    /// Its id.
    pub id: LifeId,
    /// Where the log ended when it began.
    pub began_at: u64,
}

/// See the module.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogMark {
    /// The start of the life.
    pub start: StartNumber,
    /// The id of the life.
    pub life: LifeId,
    /// 0 for a process of a release that records no lives.
    pub position: u64,
}

/// The last lives of a disk, the oldest first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lives {
    earlier: Vec<Life>,
    current: Life,
}

impl Lives {
    /// Keeps the last of `earlier`, of those that started before `current`.
    pub fn new(mut earlier: Vec<Life>, current: Life) -> Self {
        earlier.retain(|life| life.start < current.start);
        earlier.drain(..earlier.len().saturating_sub(KEPT_LIVES - 1));
        Self { earlier, current }
    }

    /// That of the running process.
    pub const fn current(&self) -> &Life {
        &self.current
    }

    /// All of them, the current one last.
    pub fn iter(&self) -> impl Iterator<Item = &Life> {
        self.earlier.iter().chain([&self.current])
    }

    /// Whether the log on this disk has everything that the marked one had. In doubt it has.
    pub fn has_passed(&self, mark: &LogMark) -> bool {
        if mark.start >= self.current.start {
            return mark.life == self.current.id;
        }
        let mut later = self.iter().skip_while(|life| life.start < mark.start);
        match (later.next(), later.next()) {
            (Some(life), Some(next)) if life.start == mark.start => {
                life.id == mark.life && mark.position <= next.began_at
            }
            _ => mark.position == 0 || self.iter().all(|life| life.start > mark.start),
        }
    }
}

/// The lives of this node, and how far its log is synced now.
#[derive(Debug)]
pub struct LogProgress {
    lives: Lives,
    synced: AtomicU64,
}

impl LogProgress {
    /// For a log that is synced up to this position.
    pub const fn new(lives: Lives, synced: u64) -> Self {
        Self { lives, synced: AtomicU64::new(synced) }
    }

    /// The lives.
    pub const fn lives(&self) -> &Lives {
        &self.lives
    }

    /// IMPORTANT: only after the sync. Else a crash would make an older copy of a sound disk.
    pub fn advance(&self, synced: u64) {
        self.synced.store(synced, Ordering::Release);
    }

    /// The present mark.
    pub fn mark(&self) -> LogMark {
        let Life { start, id, .. } = self.lives.current;
        LogMark { start, life: id, position: self.synced.load(Ordering::Acquire) }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// A disk beside its model: all that was ever written to it.
    #[derive(Clone)]
    struct Disk {
        lives: Lives,
        events: Vec<u64>,
    }

    fn life(start: u32, id: u64, began_at: usize) -> Life {
        let id = u128::from(id).to_be_bytes();
        Life { start: StartNumber(start), id, began_at: began_at as u64 }
    }

    impl Disk {
        fn restart(&mut self, event: u64) {
            let next = life(self.lives.current.start.0 + 1, event, self.events.len());
            self.lives = Lives::new(self.lives.iter().copied().collect(), next);
            self.events.push(event);
        }

        fn mark(&self) -> LogMark {
            LogProgress::new(self.lives.clone(), self.events.len() as u64).mark()
        }
    }

    proptest! {
        #[test]
        fn a_disk_has_passed_a_mark_if_it_has_all_that_the_marked_one_had(
            steps in prop::collection::vec((0..4, any::<prop::sample::Index>()), 1..40),
        ) {
            let mut disks = vec![Disk { lives: Lives::new(Vec::new(), life(1, 0, 0)), events: vec![0] }];
            let mut marks = Vec::new();
            for ((kind, which), event) in steps.into_iter().zip(1..) {
                let at = which.index(disks.len());
                match kind {
                    0 => {
                        let mut copy = disks[at].clone();
                        copy.restart(event);
                        disks.push(copy);
                    }
                    1 => disks[at].restart(event),
                    _ => disks[at].events.push(event),
                }
                marks.push((disks[at].mark(), disks[at].events.clone()));
            }
            for (disk, (mark, events)) in disks.iter().flat_map(|it| marks.iter().map(move |mark| (it, mark))) {
                prop_assert_eq!(disk.lives.has_passed(mark), disk.events.starts_with(events));
            }
        }
    }

    #[test]
    fn a_forgotten_life_and_one_of_an_earlier_release_prove_nothing() {
        let earlier = (1..100).filter(|start| *start != 90).map(|start| life(start, 7, 10));
        let lives = Lives::new(earlier.collect(), life(100, 7, 10));
        assert_eq!(lives.iter().count(), KEPT_LIVES);
        let has_passed = |start, position| {
            lives.has_passed(&LogMark { start: StartNumber(start), life: [9; 16], position })
        };
        assert!(has_passed(5, 99) && has_passed(90, 0));
        assert!(!has_passed(90, 1) && !has_passed(91, 0) && !has_passed(101, 0));
    }
}
