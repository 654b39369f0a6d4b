//! The claims of nodes: each keeps its last [log mark](stator_model::lives) in the folder of its cluster (ADR 53).
//!
//! ```text
//!  start 4 │ life 16 │ position 8       big endian
//! ```
//!
//! Earlier releases wrote the start and 32 random bytes, or the highest start alone.

use std::collections::BTreeSet;

use bytes::Bytes;
use stator_model::lives::{Lives, LogMark};
use stator_model::{NodeId, StartNumber, UnixMillis, planted};

use crate::{Archive, Error, names};

const BYTES: usize = 28;

impl Archive {
    /// Stores the mark of a node, whose disk has had these lives.
    ///
    /// # Errors
    /// [`Error::PastState`] if the disk has not passed the stored mark. That stays, as evidence.
    pub async fn claim(&self, node: NodeId, lives: &Lives, mark: &LogMark) -> Result<(), Error> {
        match self.claim_of(node).await? {
            Some(stored) if stored == *mark => Ok(()),
            Some(stored) if !lives.has_passed(&stored) && !planted!(LaterClaimReplaced) => {
                Err(self.past_state(node))
            }
            Some(_) | None => self.put_plain(&self.claim_name(node), encode(mark).into()).await,
        }
    }

    /// The stored mark of a node, if there is one that can be read.
    ///
    /// # Errors
    /// If the store fails.
    pub async fn claim_of(&self, node: NodeId) -> Result<Option<LogMark>, Error> {
        match self.open_plain(&self.claim_name(node)).await {
            Ok(object) => Ok(decode(&object.content)),
            Err(error) if error.unreadable().is_some() => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// What the clock of the store shows, by the date that it gives to an object.
    ///
    /// # Errors
    /// If the store fails.
    pub async fn time(&self) -> Result<Option<UnixMillis>, Error> {
        let name = format!("{}/nodes/clock{}", self.cluster(), names::PROBE);
        self.put_plain(&name, Bytes::new()).await?;
        Ok(self.bucket().list_prefix(&name).await?.first().map(|listed| listed.stored))
    }

    /// The error for a claim of this node that is of a later state of the cluster.
    pub fn past_state(&self, node: NodeId) -> Error {
        Error::PastState(self.claim_name(node))
    }

    /// The names of the objects of all claims.
    pub(crate) async fn claims(&self) -> Result<BTreeSet<String>, Error> {
        let listed = self.list(&format!("{}/nodes", self.cluster())).await?.into_iter();
        Ok(listed.map(|it| it.name).filter(|name| !name.contains(names::PROBE)).collect())
    }

    pub(crate) fn claim_name(&self, node: NodeId) -> String {
        format!("{}/nodes/{node}", self.cluster())
    }
}

fn encode(mark: &LogMark) -> Vec<u8> {
    [&mark.start.0.to_be_bytes()[..], &mark.life, &mark.position.to_be_bytes()].concat()
}

fn decode(bytes: &[u8]) -> Option<LogMark> {
    let (start, rest) = bytes.split_first_chunk()?;
    let position = rest.last_chunk().filter(|_| bytes.len() == BYTES);
    Some(LogMark {
        start: StartNumber(u32::from_be_bytes(*start)),
        life: rest.first_chunk().copied().unwrap_or_default(),
        position: position.copied().map_or(0, u64::from_be_bytes),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bytes_never_change_and_those_of_earlier_releases_are_read() {
        let mark = LogMark { start: StartNumber(7), life: *b"0123456789abcdef", position: 0x2000 };
        let golden = b"\0\0\0\x070123456789abcdef\0\0\0\0\0\0\x20\0";
        assert_eq!((&*encode(&mark), decode(golden)), (&golden[..], Some(mark)));
        let earlier = decode(b"\0\0\0\x070123456789abcdef0123456789abcdef");
        assert_eq!(earlier, Some(LogMark { position: 0, ..mark }));
        assert_eq!(decode(b"\xff\xff\xff\xff").map(|it| it.start), Some(StartNumber(u32::MAX)));
    }
}
