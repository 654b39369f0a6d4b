//! Works off what makes commits wait, when fjall does not.
//!
//! fjall starts compactions only after a flush, and forgets the request if another compaction is in the way. Commits to a keyspace
//! with many runs in level 0 are skipped, so no flush follows, and the keyspace would wait for ever. Likewise only commits seal
//! memtables. So each look at a keyspace that is behind wakes this thread, which does the next step of both.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, SyncSender};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{self, JoinHandle};

use fjall::{AbstractTree, AnyTree, Database, Keyspace};

use super::memory::Bound;
use super::search::Search;
use crate::{Error, Pressure};

/// The thread. Ends with its store.
pub(super) struct Backlog {
    wake: Option<SyncSender<()>>,
    failure: Arc<Mutex<Option<Error>>>,
    thread: Option<JoinHandle<()>>,
}

/// What the thread works on.
pub(super) struct Work {
    pub(super) db: Database,
    pub(super) keyspaces: Arc<[Keyspace]>,
    pub(super) memory: Bound,
    pub(super) search: Arc<Search>,
    pub(super) poisoned: Arc<AtomicBool>,
}

impl Backlog {
    pub(super) fn start(work: Work) -> io::Result<Self> {
        let (wake, woken) = mpsc::sync_channel(1);
        let failure = Arc::new(Mutex::new(None));
        let noted = Arc::clone(&failure);
        let run = move || {
            if let Err(failure) = woken.iter().try_for_each(|()| work.step()) {
                let error = work.search.explain_write(&work.keyspaces, failure);
                *noted.lock().unwrap_or_else(PoisonError::into_inner) = Some(error);
                work.poisoned.store(true, Ordering::Release);
            }
        };
        let thread = thread::Builder::new().name("backlog".to_owned()).spawn(run)?;
        Ok(Self { wake: Some(wake), failure, thread: Some(thread) })
    }

    /// Asks for a step. Never blocks.
    pub(super) fn wake(&self) {
        let _ = self.wake.as_ref().map(|wake| wake.try_send(()));
    }

    /// Why a step failed, for the first caller.
    pub(super) fn take_failure(&self) -> Option<Error> {
        self.failure.lock().unwrap_or_else(PoisonError::into_inner).take()
    }
}

impl Drop for Backlog {
    fn drop(&mut self) {
        self.wake = None;
        self.thread.take().map(JoinHandle::join);
    }
}

impl Work {
    fn step(&self) -> fjall::Result<()> {
        self.memory.relieve(&self.db, &self.keyspaces)?;
        for keyspace in self.keyspaces.iter() {
            if keyspace.tree.l0_run_count() >= Pressure::SKIP_L0 && !is_compacting(keyspace) {
                let unneeded = self.db.supervisor.snapshot_tracker.get_seqno_safe_to_gc();
                keyspace
                    .tree
                    .compact(Arc::clone(&keyspace.config.compaction_strategy) as _, unneeded)?;
            }
        }
        Ok(())
    }
}

pub(super) fn is_compacting(keyspace: &Keyspace) -> bool {
    match &keyspace.tree {
        AnyTree::Standard(tree) => tree.is_compacting(),
        AnyTree::Blob(tree) => tree.index.is_compacting(),
    }
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, Instant};

    use super::*;
    use crate::{Engine, FjallEngine, Options};

    #[test]
    fn a_keyspace_with_too_many_runs_recovers_without_a_write() {
        let folder = tempfile::tempdir().expect("a folder");
        let engine = FjallEngine::open(folder.path(), Options::default()).expect("it opens");
        let keyspace = engine.keyspace(0).expect("the first");
        // Behind the back of fjall's workers, as if all these flushes had ended during one long compaction.
        for _ in 0..Pressure::SKIP_L0 {
            keyspace.insert("key", "value").expect("it is written");
            keyspace.tree.flush_active_memtable(0).expect("it is flushed");
        }
        assert_eq!(keyspace.tree.l0_run_count(), Pressure::SKIP_L0);
        #[expect(clippy::disallowed_methods, reason = "the limit of a wait for another thread")]
        let began = Instant::now();
        while engine.pressure(0).should_skip() {
            assert!(began.elapsed() < Duration::from_secs(60), "commits are skipped for ever");
            thread::yield_now();
        }
    }
}
