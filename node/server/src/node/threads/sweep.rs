//! The thread that drops tablets without a replica, clears what replicas have left in tablets of others, and frees what the store has
//! replaced.

use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::Duration;

use stator_model::TabletId;
use stator_replica::Clearing;
use stator_store::Engine;

use super::{describe, fail_stop};
use crate::clock;
use crate::slow::Steps;

/// How often tablets are dropped. Each time the store writes to disk what it has in memory; a second later is as good.
const DROP_EVERY: Duration = Duration::from_secs(1);
/// How long after a drop the rest of dropped tablets is reclaimed.
const RECLAIM_AFTER: Duration = Duration::from_secs(60);
/// How often it is looked again after that.
const LOOK_EVERY: Duration = Duration::from_secs(10);
/// How often the store frees what it has replaced.
const FREE_EVERY: Duration = Duration::from_secs(1);

/// The pause between two steps of clearing: they share the store with the writes of clients.
const CLEAR_EVERY: Duration = Duration::from_millis(10);

/// What the core does not need any more.
#[derive(Default)]
pub(super) struct Unused {
    pub(super) tablets: Vec<TabletId>,
    /// What partitions have left in tablets that others go on using.
    pub(super) parts: Vec<Clearing>,
}

impl Unused {
    fn extend(&mut self, more: Self) {
        self.tablets.extend(more.tablets);
        self.parts.extend(more.parts);
    }
}

/// See the module.
pub(super) struct SweepLoop {
    pub(super) engine: Arc<dyn Engine>,
    pub(super) inbox: Receiver<Unused>,
    pub(super) steps: Steps,
}

impl SweepLoop {
    /// Runs until the core has ended.
    pub(super) fn run(self) {
        let (mut left, mut reclaims_at, mut dropped) = (0, Duration::ZERO, Duration::ZERO);
        let (mut unused, mut frees_at) = (Unused::default(), Duration::ZERO);
        loop {
            if clock::running() >= frees_at {
                report("the store could not free replaced files", self.engine.free_replaced());
                frees_at = clock::running() + FREE_EVERY;
            }
            let pause = if unused.parts.is_empty() { FREE_EVERY } else { CLEAR_EVERY };
            let swept = match self.inbox.recv_timeout(pause) {
                Ok(more) => {
                    unused.extend(more);
                    self.gather(&mut unused, dropped + DROP_EVERY);
                    dropped = clock::running();
                    let tablets = std::mem::take(&mut unused.tablets);
                    unused.parts.retain(|part| !tablets.contains(&part.tablet()));
                    self.steps
                        .take("drop", || self.engine.drop_tablets(&tablets))
                        .map(|()| left.max(tablets.len()))
                }
                Err(RecvTimeoutError::Timeout) if !unused.parts.is_empty() => {
                    self.clear(&mut unused.parts).map(|()| left)
                }
                Err(RecvTimeoutError::Timeout) if left > 0 && clock::running() >= reclaims_at => {
                    reclaims_at = clock::running() + LOOK_EVERY;
                    self.engine.reclaim()
                }
                Err(RecvTimeoutError::Timeout) => Ok(left),
                Err(RecvTimeoutError::Disconnected) => return,
            };
            if let Some(count) = report("a tablet could not be dropped", swept)
                && count != left
            {
                (left, reclaims_at) = (count, clock::running() + RECLAIM_AFTER);
            }
        }
    }

    /// Takes one step, unless the keyspace is behind: a write to it would hold up all others.
    fn clear(&self, parts: &mut Vec<Clearing>) -> stator_store::Result<()> {
        // All replicas of such a tablet are about to leave it, and its keys may not be readable.
        let damaged = self.engine.damaged_files();
        parts.retain(|part| damaged.iter().all(|file| !file.may_hold(part.tablet())));
        if let Some(part) =
            parts.pop_if(|it| !self.engine.pressure(it.tablet().keyspace).should_skip())
        {
            parts.extend(part.step(&*self.engine)?);
        }
        Ok(())
    }

    /// Adds what is to be dropped by then.
    fn gather(&self, unused: &mut Unused, until: Duration) {
        while let Some(left) = until.checked_sub(clock::running())
            && let Ok(more) = self.inbox.recv_timeout(left)
        {
            unused.extend(more);
        }
    }
}

/// Stops the node after a fatal error, and logs any other.
fn report<T>(failure: &'static str, result: stator_store::Result<T>) -> Option<T> {
    match &result {
        Ok(_) => {}
        Err(error) if error.is_fatal() => fail_stop(failure, error),
        Err(error) => tracing::warn!(error = %describe(error), "{failure} yet"),
    }
    result.ok()
}
