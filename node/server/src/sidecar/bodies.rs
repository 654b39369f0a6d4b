//! Reads bodies within a bound on memory. Large ones wait for room, which they take for as long as their bytes live.

use std::sync::Arc;

use bytes::Bytes;
use http_body_util::BodyExt as _;
use hyper::body::{Body as _, Incoming};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Bytes of large bodies at one time. One that is larger still has all of it.
const ROOM: u32 = 16 << 20;

/// The room for bodies in one direction.
pub(super) struct Bodies {
    room: Arc<Semaphore>,
    /// A body of no more bytes takes no room.
    small: usize,
    longest: usize,
}

/// There is no body.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Unread {
    TooLarge,
    Incomplete,
}

struct Held {
    bytes: Vec<u8>,
    _room: OwnedSemaphorePermit,
}

impl AsRef<[u8]> for Held {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Bodies {
    pub(super) fn new(small: usize, longest: usize) -> Self {
        Self { room: Arc::new(Semaphore::new(ROOM as usize)), small, longest }
    }

    /// Reads a body to its end, into memory of its own: the cache may keep it.
    pub(super) async fn read(&self, mut body: Incoming) -> Result<Bytes, Unread> {
        let declared = body.size_hint().exact().map(|it| usize::try_from(it).unwrap_or(usize::MAX));
        let (mut bytes, mut room) = (Vec::new(), None);
        while let Some(frame) = body.frame().await {
            let Ok(piece) = frame.map_err(|_| Unread::Incomplete)?.into_data() else { continue };
            let length = declared.unwrap_or(bytes.len() + piece.len());
            if length > self.longest {
                return Err(Unread::TooLarge);
            }
            if length > self.small && room.is_none() {
                let wanted =
                    declared.and_then(|it| u32::try_from(it).ok()).map_or(ROOM, |it| it.min(ROOM));
                room = Arc::clone(&self.room).acquire_many_owned(wanted).await.ok();
            }
            bytes.reserve(length - bytes.len());
            bytes.extend_from_slice(&piece);
        }
        bytes.shrink_to_fit();
        Ok(match room {
            Some(_room) => Bytes::from_owner(Held { bytes, _room }),
            None => bytes.into(),
        })
    }
}
