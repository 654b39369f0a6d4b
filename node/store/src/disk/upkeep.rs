//! The thread that sets the [pace](super::pace) of compactions, and frees [deleted](super::deleted) files and flushed
//! [memtables](super::memtables).

use std::io;
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use fjall::{AbstractTree as _, Database, Keyspace};

use super::deleted::Deleted;
use super::memtables::Memtables;
use super::pace::Pace;

/// How often it looks at the store.
const LOOK_EVERY: Duration = Duration::from_millis(100);
/// Into how many parts it cuts that time while it has files to free. After each it takes a step.
const STEPS: u32 = 50;

/// The thread. Ends with its store.
pub(super) struct Upkeep {
    end: Option<Sender<()>>,
    thread: Option<JoinHandle<()>>,
}

impl Upkeep {
    pub(super) fn start(
        (db, keyspaces): (Database, Arc<[Keyspace]>),
        pace: Arc<Pace>,
        mut deleted: Deleted,
    ) -> io::Result<Self> {
        let (end, ends) = mpsc::channel();
        let goes_on = move |pause| ends.recv_timeout(pause) == Err(RecvTimeoutError::Timeout);
        let run = move || {
            let (mut written, mut steps_left) = (db.seqno(), STEPS);
            let mut memtables = Memtables::default();
            while goes_on(LOOK_EVERY / STEPS * steps_left) {
                let before = std::mem::replace(&mut written, db.seqno());
                let runs = keyspaces.iter().map(|keyspace| keyspace.tree.l0_run_count()).max();
                pace.set(runs.filter(|_| written != before));
                deleted.look(&keyspaces);
                memtables.look(&keyspaces);
                steps_left = STEPS;
                while steps_left > 0 && deleted.step() && goes_on(LOOK_EVERY / STEPS) {
                    steps_left -= 1;
                }
            }
            // The end of the store waits for compactions.
            pace.set(None);
        };
        let thread = thread::Builder::new().name("store-upkeep".to_owned()).spawn(run)?;
        Ok(Self { end: Some(end), thread: Some(thread) })
    }
}

impl Drop for Upkeep {
    fn drop(&mut self) {
        self.end = None;
        self.thread.take().map(JoinHandle::join);
    }
}
