//! A snapshot of a last copy, in which other damaged replicas fill in what it cannot read (ADR 34).
//!
//! All of them read the views that they took for one [digest](crate::digest), so the stretches are of the same entry of the log.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use bytes::Bytes;
use stator_model::LogIndex;
use stator_store::Digester;

use crate::digest::Digest;
use crate::{ReplicaHandle, undecodable};

/// Bytes that are read at a time.
const STEP_BYTES: usize = 1 << 20;

/// Keys and values that follow each other.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Stretch {
    /// In the order of their keys.
    pub entries: Vec<(Bytes, Bytes)>,
    /// Whether the partition has no more.
    pub is_last: bool,
}

impl Stretch {
    /// About so many bytes from a key on, or up to damage; `None` if not even one entry can be read.
    pub(crate) fn read(
        (handle, view): (&ReplicaHandle, &Digester),
        from: &[u8],
        most: usize,
    ) -> Option<Self> {
        let (mut entries, mut bytes) = (Vec::new(), 0);
        for entry in view.entries(from) {
            let Ok((key, value)) = undecodable::checked(handle, entry) else {
                return (!entries.is_empty()).then_some(Self { entries, is_last: false });
            };
            bytes += key.len() + value.len();
            entries.push((key, Bytes::copy_from_slice(&value)));
            if bytes >= most {
                return Some(Self { entries, is_last: false });
            }
        }
        Some(Self { entries, is_last: true })
    }

    /// The key from which on the next one is read; `None` after the last.
    pub fn next(&self) -> Option<Vec<u8>> {
        let (key, _) = self.entries.last().filter(|_| !self.is_last)?;
        Some([key, &[0][..]].concat())
    }

    /// Those of its keys and values.
    pub fn bytes(&self) -> usize {
        self.entries.iter().map(|(key, value)| key.len() + value.len()).sum()
    }
}

/// See the module. It pins its view.
pub struct Patch {
    index: LogIndex,
    view: Mutex<Box<Digester>>,
    /// What other replicas have read, by the keys from which on the view cannot be.
    fills: Mutex<BTreeMap<Vec<u8>, Stretch>>,
}

impl Patch {
    /// Takes the view of a digest; `None` if a scrub has read it.
    pub fn new(digest: &Digest) -> Option<Self> {
        let view = Mutex::new(digest.take_view()?);
        Some(Self { index: digest.index(), view, fills: Mutex::default() })
    }

    /// The last entry of the log that it has.
    pub const fn index(&self) -> LogIndex {
        self.index
    }

    /// What follows from a key on, on a thread that may wait; `None` if another replica has to [fill](Self::fill) that in.
    pub fn read(&self, handle: &ReplicaHandle, from: &[u8]) -> Option<Stretch> {
        let filled = self.fills.lock().unwrap_or_else(PoisonError::into_inner).get(from).cloned();
        let view = self.view.lock().unwrap_or_else(PoisonError::into_inner);
        filled.or_else(|| Stretch::read((handle, &view), from, STEP_BYTES))
    }

    /// Another replica has read this from a key on.
    pub fn fill(&self, from: Vec<u8>, stretch: Stretch) {
        self.fills.lock().unwrap_or_else(PoisonError::into_inner).insert(from, stretch);
    }
}
