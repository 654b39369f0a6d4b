//! The streams of invalidations, one from each node that watches something. One is opened when a read wants to be watched there.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt as _;
use stator_model::planted;
use stator_protocol::sidecar::{BEAT, Frame, SubscriberId};

use crate::changes::Topic;
use crate::environment::{with_jitter, within};
use crate::{Destination, Environment, Noted, Sidecar, State};

/// A stream without a frame for so long is broken.
const SILENCE: Duration = BEAT.saturating_mul(3);
/// The least time from the end of one stream to the next.
const PAUSE: Duration = Duration::from_millis(500);

/// See the module.
#[derive(Default)]
pub(crate) struct Streams(BTreeMap<Destination, Stream>);

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stream {
    /// It is being opened, or has ended a moment ago.
    Between,
    Open(SubscriberId),
}

impl Streams {
    pub(crate) fn is_open(&self, from: &Destination, subscriber: SubscriberId) -> bool {
        let Some(Stream::Open(open)) = self.0.get(from) else { return false };
        *open == subscriber || planted!(TrustedAfterReconnect)
    }

    /// How many are open.
    pub(crate) fn open(&self) -> usize {
        self.0.values().filter(|stream| **stream != Stream::Between).count()
    }
}

impl<E: Environment> Sidecar<E> {
    /// That of the stream from this destination, if it is open. If there is none, one is opened for later reads.
    pub(crate) fn subscriber(
        self: &Arc<Self>,
        from: &Destination,
        region: &str,
    ) -> Option<SubscriberId> {
        let mut state = self.lock();
        match state.streams.0.get(from) {
            Some(Stream::Open(subscriber)) => return Some(*subscriber),
            Some(Stream::Between) => return None,
            None => state.streams.0.insert(from.clone(), Stream::Between),
        };
        drop(state);
        let (sidecar, from, region) = (Arc::clone(self), from.clone(), region.to_owned());
        self.environment.spawn(async move {
            sidecar.follow(&from, &region).await;
            sidecar.lock().streams.0.insert(from.clone(), Stream::Between);
            sidecar.environment.sleep(with_jitter(&sidecar.environment, PAUSE)).await;
            sidecar.lock().streams.0.remove(&from);
        });
        None
    }

    /// Opens a stream, and takes in its frames until it ends.
    async fn follow(&self, from: &Destination, region: &str) -> Option<()> {
        let (environment, mut unread) = (&self.environment, Vec::new());
        let subscriber = SubscriberId(environment.random());
        let mut pieces =
            within(environment, SILENCE, environment.watch(from, subscriber, region)).await??;
        self.lock().streams.0.insert(from.clone(), Stream::Open(subscriber));
        loop {
            unread.extend_from_slice(&within(environment, SILENCE, pieces.next()).await??);
            let mut rest = &unread[..];
            while let Some((frame, behind)) = Frame::read(rest) {
                if let Frame::Changed(hashes) = &frame {
                    environment.note(Noted::Invalidated(hashes.len()));
                }
                self.lock().take_in(frame, environment.now());
                rest = behind;
            }
            unread = rest.to_vec();
        }
    }
}

impl State {
    fn take_in(&mut self, frame: Frame, now: Duration) {
        match frame {
            Frame::Beat => {}
            Frame::Changed(hashes) => self.changes.note(hashes.into_iter().map(Topic::Key), now),
            Frame::Doubted(partitions) => {
                self.changes.note(partitions.into_iter().map(Topic::Watches), now)
            }
            Frame::Reset => self.forget_all(now),
        }
    }
}
