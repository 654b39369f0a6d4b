//! Digests of the replicas of a partition, all at one index of its log.
//!
//! The leader proposes an entry that deletes a key which never exists. Each applier takes a view of its store right after that entry. The
//! view is read when the leader asks for it, a part at a time.

use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Mutex, PoisonError};

use stator_model::{LogIndex, TableDescription};
use stator_store::keys::{self, KeyKind};
use stator_store::{Digester, Result};

use crate::patch::Stretch;
use crate::{Effect, ReplicaHandle, Upkeep, WriteSet};

const NAME: &[u8] = b"digest";
/// Bytes that are read at a time.
const STEP_BYTES: usize = 4 << 20;

/// What has all replicas of a partition begin a digest.
pub fn request(handle: &ReplicaHandle, table: &TableDescription) -> Upkeep {
    let effect = Effect { key: keys::job_key(handle.partition(), NAME).into(), value: None };
    Upkeep::new(handle.partition(), table.version, handle.applied(), vec![effect])
}

/// Whether an entry has a [`request`].
pub(crate) fn is_requested(writes: &WriteSet) -> bool {
    let is_request =
        |key: &[u8]| key.first() == Some(&(KeyKind::JobState as u8)) && key.get(9..) == Some(NAME);
    writes.effects.iter().any(|effect| is_request(&effect.key))
}

/// The digest of one replica.
pub struct Digest {
    index: LogIndex,
    state: Mutex<State>,
    /// Calls of [`age`](Self::age) since the last step.
    idle: AtomicU32,
}

enum State {
    Reading(Box<Digester>),
    Done(u128),
    GivenUp,
}

/// How far a digest is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress {
    /// So many more bytes are read, and there are more.
    Read(usize),
    /// This is the digest.
    Done(u128),
    /// There will be none.
    GivenUp,
}

impl Digest {
    pub(crate) fn new(index: LogIndex, digester: Digester) -> Self {
        Self { index, state: Mutex::new(State::Reading(digester.into())), idle: AtomicU32::new(0) }
    }

    /// The entry after which its view was taken.
    pub const fn index(&self) -> LogIndex {
        self.index
    }

    /// Reads up to so many entries, on a thread that may wait.
    ///
    /// # Errors
    /// If the store cannot be read.
    pub fn step(&self, entries: usize) -> Result<Progress> {
        self.idle.store(0, Ordering::Relaxed);
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        let (next, progress) = match std::mem::replace(&mut *state, State::GivenUp) {
            State::Reading(mut digester) => match digester.step(entries, STEP_BYTES)? {
                (bytes, None) => (State::Reading(digester), Progress::Read(bytes)),
                (_, Some(digest)) => (State::Done(digest), Progress::Done(digest)),
            },
            State::Done(digest) => (State::Done(digest), Progress::Done(digest)),
            State::GivenUp => (State::GivenUp, Progress::GivenUp),
        };
        *state = next;
        Ok(progress)
    }

    /// What its view has from a key on, for the [patch](crate::patch) of another replica; `None` if that cannot be read. With no
    /// bytes, it only keeps the view.
    pub fn stretch(&self, handle: &ReplicaHandle, from: &[u8], bytes: usize) -> Option<Stretch> {
        self.idle.store(0, Ordering::Relaxed);
        match &*self.state.lock().unwrap_or_else(PoisonError::into_inner) {
            State::Reading(view) if bytes > 0 => Stretch::read((handle, view), from, bytes),
            State::Reading(_) | State::Done(_) | State::GivenUp => None,
        }
    }

    pub(crate) fn take_view(&self) -> Option<Box<Digester>> {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        match std::mem::replace(&mut *state, State::GivenUp) {
            State::Reading(view) => Some(view),
            State::Done(_) | State::GivenUp => None,
        }
    }

    /// Counts a round in which it may not have been asked for. Returns how many there were in a row.
    pub(crate) fn age(&self) -> u32 {
        self.idle.fetch_add(1, Ordering::Relaxed)
    }
}
