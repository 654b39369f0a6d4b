//! Which process counts as another node, and the last [log mark](stator_model::lives) of that node (ADR 53).
//!
//! A mark comes in front of the Raft messages that rest on it. So it covers each vote and each entry that the node has confirmed here.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use stator_model::lives::{Life, LogMark};

use super::hello::{Hello, Refusal};

/// A process runs if it has sent a Raft message within this time, and still has a stream.
const RUNNING: Duration = Duration::from_secs(2);

/// See the module.
#[derive(Debug)]
pub(super) struct Witness {
    life: Life,
    seen: Arc<Seen>,
    /// The last mark of a process before.
    earlier: Option<LogMark>,
}

/// What the streams of one process have brought. Both are 0 at first.
#[derive(Debug, Default)]
pub(super) struct Seen {
    position: AtomicU64,
    running_until_millis: AtomicU64,
}

impl Seen {
    pub(super) fn mark(&self, position: u64) {
        self.position.fetch_max(position, Ordering::Relaxed);
    }

    pub(super) fn message(&self, now: Duration) {
        self.running_until_millis.store(millis(now + RUNNING), Ordering::Relaxed);
    }
}

fn millis(time: Duration) -> u64 {
    time.as_millis().try_into().unwrap_or(u64::MAX)
}

impl Witness {
    pub(super) fn new(life: Life) -> Self {
        Self { life, seen: Arc::default(), earlier: None }
    }

    pub(super) const fn life(&self) -> &Life {
        &self.life
    }

    pub(super) fn seen(&self) -> Arc<Seen> {
        Arc::clone(&self.seen)
    }

    /// Returns whether the process that says hello takes the place of another. A hello alone leaves no mark, so one that goes away
    /// again keeps no other out.
    pub(super) fn meet(
        &mut self,
        theirs: &Hello,
        has_streams: bool,
        now: Duration,
    ) -> Result<bool, Refusal> {
        if *theirs.life() == self.life {
            return Ok(false);
        }
        let mark = self.mark();
        if mark.is_some_and(|mark| !theirs.lives.has_passed(&mark)) {
            return Err(Refusal::OlderCopy(theirs.node));
        }
        let is_running = millis(now) < self.seen.running_until_millis.load(Ordering::Relaxed);
        if has_streams && (is_running || theirs.life().start <= self.life.start) {
            return Err(Refusal::Running(theirs.node));
        }
        *self = Self { earlier: mark, ..Self::new(*theirs.life()) };
        Ok(true)
    }

    fn mark(&self) -> Option<LogMark> {
        match self.seen.position.load(Ordering::Relaxed) {
            0 => self.earlier,
            position => Some(LogMark { start: self.life.start, life: self.life.id, position }),
        }
    }
}
