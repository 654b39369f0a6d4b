//! The two ends of a stream while it stands: each shows the other that it lives.
//!
//! The sender puts a stream to rest once the receiver has beaten after its last message. The next message wakes both ends. So an idle
//! stream costs next to nothing, and a message that goes nowhere ends its stream within seconds.

use std::sync::atomic::{AtomicBool, Ordering};

use bytes::BytesMut;
use stator_model::lives::LogProgress;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt};
use tokio::sync::watch;
use tokio::time::timeout;

use super::frame::{Broken, Frame, HEAD, Head, Rhythm, Sequence, read_frame};
use super::queue::Queue;
use super::witness::Seen;

/// What reading and writing share at one end.
pub(super) struct Beats {
    rhythm: watch::Sender<Rhythm>,
    /// The receiver has beaten since the last message.
    is_answered: AtomicBool,
}

impl Beats {
    pub(super) fn new() -> Self {
        Self { rhythm: watch::Sender::new(Rhythm::Awake), is_answered: AtomicBool::new(false) }
    }

    fn rhythm(&self) -> Rhythm {
        *self.rhythm.borrow()
    }

    fn set(&self, rhythm: Rhythm) {
        if self.rhythm() != rhythm {
            self.rhythm.send_replace(rhythm);
        }
    }

    /// Returns once one rhythm has lasted for this long.
    async fn elapsed(&self, time: fn(Rhythm) -> std::time::Duration) -> Rhythm {
        let mut changes = self.rhythm.subscribe();
        loop {
            let rhythm = *changes.borrow_and_update();
            if timeout(time(rhythm), changes.changed()).await.is_err() {
                return rhythm;
            }
        }
    }

    /// The sender writes what is queued, and beats. Older receivers know no rest. With `log`, its mark precedes the messages that
    /// may rest on it.
    pub(super) async fn send(
        &self,
        mut writer: impl AsyncWrite + Unpin,
        mut sequence: Sequence,
        queue: &Queue,
        may_rest: bool,
        log: Option<&LogProgress>,
    ) -> Result<(), Broken> {
        let (mut batch, mut marked) = (Vec::new(), 0);
        loop {
            let mut out = BytesMut::new();
            // Taking from the queue loses nothing when the beat comes first: it ends with the taking.
            if timeout(self.rhythm().pause(), queue.next(&mut batch)).await.is_ok() {
                self.is_answered.store(false, Ordering::Relaxed);
                self.set(Rhythm::Awake);
                let bytes: usize = batch.iter().map(|message| HEAD + message.len()).sum();
                out.reserve(HEAD + size_of::<u64>() + bytes);
                if let Some(mark) = log.map(LogProgress::mark).filter(|it| it.position > marked) {
                    sequence.mark(mark.position, &mut out);
                    marked = mark.position;
                }
                batch.drain(..).for_each(|message| sequence.seal(&message, &mut out));
            } else if may_rest && self.is_answered.load(Ordering::Relaxed) {
                self.set(Rhythm::Resting);
                sequence.rest(&mut out);
            } else {
                sequence.beat(&mut out);
            }
            writer.write_all(&out).await?;
            writer.flush().await?;
        }
    }

    /// The sender reads nothing but beats; without them the receiver counts as down.
    pub(super) async fn watch(
        &self,
        mut reader: impl AsyncRead + Unpin,
        mut sequence: Sequence,
    ) -> Result<(), Broken> {
        loop {
            let frame = tokio::select! {
                biased;
                frame = read_frame(&mut reader, &mut sequence, 0) => frame?,
                rhythm = self.elapsed(Rhythm::silence) => return Err(Broken::Silent(rhythm)),
            };
            match frame {
                Frame::Beat => self.is_answered.store(true, Ordering::Relaxed),
                Frame::Message(_) | Frame::Rest | Frame::Mark(_) => return Err(Broken::Unasked),
            }
        }
    }

    /// The receiver waits for the head of the next message, which has at most so many bytes.
    pub(super) async fn next_head(
        &self,
        reader: &mut (impl AsyncRead + Unpin),
        sequence: &mut Sequence,
        most: usize,
        seen: &Seen,
    ) -> Result<Head, Broken> {
        loop {
            let rhythm = self.rhythm();
            let frame = timeout(rhythm.silence(), read_frame(reader, sequence, most)).await;
            match frame.map_err(|_| Broken::Silent(rhythm))?? {
                Frame::Message(head) => {
                    self.set(Rhythm::Awake);
                    return Ok(head);
                }
                Frame::Rest => self.set(Rhythm::Resting),
                Frame::Mark(position) => seen.mark(position),
                Frame::Beat => {}
            }
        }
    }

    /// The receiver beats.
    pub(super) async fn beat(
        &self,
        mut writer: impl AsyncWrite + Unpin,
        mut sequence: Sequence,
    ) -> Result<(), Broken> {
        loop {
            self.elapsed(Rhythm::pause).await;
            let mut out = BytesMut::new();
            sequence.beat(&mut out);
            writer.write_all(&out).await?;
            writer.flush().await?;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::Duration;

    use bytes::Bytes;
    use tokio::io::{AsyncReadExt, DuplexStream, ReadHalf, WriteHalf, duplex, split};
    use tokio::sync::mpsc;
    use tokio::task::JoinHandle;
    use tokio::time::{Instant, sleep};

    use super::*;
    use crate::peer::frame::read_message;
    use crate::peer::{Lane, Limits};

    const HOUR: Duration = Duration::from_secs(3_600);
    /// Bytes of a frame without a message.
    const BEAT: usize = 9;

    /// Carries bytes, and counts them, until it is cut.
    #[derive(Default)]
    struct Wire {
        bytes: std::sync::atomic::AtomicUsize,
        is_cut: AtomicBool,
    }

    impl Wire {
        async fn carry(
            self: Arc<Self>,
            mut from: ReadHalf<DuplexStream>,
            mut to: WriteHalf<DuplexStream>,
        ) {
            while let Ok(byte) = from.read_u8().await {
                self.bytes.fetch_add(1, Ordering::Relaxed);
                if !self.is_cut.load(Ordering::Relaxed) {
                    to.write_u8(byte).await.unwrap();
                }
            }
        }
    }

    struct Stream {
        queue: Arc<Queue>,
        wire: Arc<Wire>,
        received: mpsc::UnboundedReceiver<Bytes>,
        sender: JoinHandle<Result<(), Broken>>,
    }

    fn stream(may_rest: bool) -> Stream {
        let sequence = || Sequence::new(&[1; 16], &[2; 16], 0);
        let ((near, near_wire), (far, far_wire)) = (duplex(1_024), duplex(1_024));
        let (wire, near_wire, far_wire) =
            (Arc::<Wire>::default(), split(near_wire), split(far_wire));
        tokio::spawn(Arc::clone(&wire).carry(near_wire.0, far_wire.1));
        tokio::spawn(Arc::clone(&wire).carry(far_wire.0, near_wire.1));
        let (hand_on, received) = mpsc::unbounded_channel();
        tokio::spawn(async move {
            let (beats, (mut reader, writer)) = (Beats::new(), split(far));
            let receive = async {
                let mut sequence = sequence();
                while let Ok(head) =
                    beats.next_head(&mut reader, &mut sequence, 100, &Seen::default()).await
                {
                    let message = read_message(&mut reader, &mut sequence, &head).await;
                    hand_on.send(message.unwrap()).unwrap();
                }
            };
            tokio::select! {
                () = receive => {}
                _ = beats.beat(writer, sequence()) => {}
            }
        });
        let queue = Arc::new(Queue::new(*Limits::default().lanes.of(Lane::Raft)));
        queue.open();
        let queued = Arc::clone(&queue);
        let sender = tokio::spawn(async move {
            let (beats, (reader, writer)) = (Beats::new(), split(near));
            tokio::select! {
                ended = beats.send(writer, sequence(), &queued, may_rest, None) => ended,
                ended = beats.watch(reader, sequence()) => ended,
            }
        });
        Stream { queue, wire, received, sender }
    }

    #[tokio::test(start_paused = true)]
    async fn an_idle_stream_rests_unless_the_receiver_is_older() {
        for (may_rest, frames) in [(true, 118..130), (false, 7_190..7_210)] {
            let mut stream = stream(may_rest);
            sleep(HOUR).await;
            let sent = stream.wire.bytes.load(Ordering::Relaxed) / BEAT;
            assert!(frames.contains(&sent), "{sent}");
            stream.queue.push("hello".into()).unwrap();
            assert_eq!(stream.received.recv().await.unwrap(), "hello");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn no_pause_between_messages_ends_a_stream() {
        let mut stream = stream(true);
        for pause in (0..8_000).step_by(250).chain((58_000..68_000).step_by(500)) {
            for _ in 0..12 {
                sleep(Duration::from_millis(pause)).await;
                stream.queue.push("hello".into()).unwrap();
                assert_eq!(stream.received.recv().await.unwrap(), "hello", "{pause}");
            }
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_message_that_goes_nowhere_ends_a_resting_stream_in_five_seconds() {
        let stream = stream(true);
        sleep(HOUR).await;
        stream.wire.is_cut.store(true, Ordering::Relaxed);
        stream.queue.push("hello".into()).unwrap();
        let sent = Instant::now();
        let ended = stream.sender.await.unwrap();
        assert!(matches!(ended, Err(Broken::Silent(Rhythm::Awake))), "{ended:?}");
        assert_eq!(sent.elapsed().as_secs(), 5);
    }
}
