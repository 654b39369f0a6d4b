//! The socket of a client: each wait has a deadline, and it is closed gently.

use std::future::{Future, poll_fn};
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::{Duration, Instant};

use bytes::Buf;
use futures_util::FutureExt as _;
use tokio::io::{AsyncRead, AsyncWrite, Interest, ReadBuf, Ready};
use tokio::net::TcpStream;
use tokio::time::Sleep;
use tokio_rustls::server::TlsStream;

use super::limits::Limits;
use crate::clock;
use crate::metrics::Metrics;

/// How much of something long is read at a time.
pub(super) const PIECE_BYTES: usize = 64 * 1024;

/// TCP, or TLS on it.
pub(super) trait Stream: AsyncRead + AsyncWrite + Send + Sync + Unpin {
    /// Whether the poller has seen the end of what the client sends. It reads nothing.
    fn is_closed_by_client(&self) -> bool;
}

impl Stream for TcpStream {
    fn is_closed_by_client(&self) -> bool {
        let ready = self.ready(Interest::READABLE).now_or_never();
        ready.is_some_and(|ready| ready.is_ok_and(Ready::is_read_closed))
    }
}

impl Stream for TlsStream<TcpStream> {
    fn is_closed_by_client(&self) -> bool {
        self.get_ref().0.is_closed_by_client()
    }
}

/// See the module.
pub(super) struct Socket {
    stream: Box<dyn Stream>,
    limits: Arc<Limits>,
    metrics: Arc<Metrics>,
    /// For all deadlines. It is moved only when it fires or must fire earlier, so a busy connection pays nothing for it.
    timer: Pin<Box<Sleep>>,
}

/// Bytes that take their time: `time` in any case, and a second more for each `rate` of them.
#[derive(Clone, Copy, Debug)]
pub(super) struct Transfer {
    until: Instant,
    rate: u64,
    /// How many there were so far.
    pub(super) bytes: u64,
}

impl Transfer {
    pub(super) fn begin(time: Duration, rate: u64) -> Self {
        Self { until: clock::monotonic() + time, rate, bytes: 0 }
    }

    pub(super) fn deadline(&self) -> Instant {
        // By whole seconds: the timer then seldom has to be moved.
        self.until + Duration::from_secs(self.bytes.checked_div(self.rate).unwrap_or(0))
    }
}

impl Socket {
    pub(super) fn new(stream: Box<dyn Stream>, limits: Arc<Limits>, metrics: Arc<Metrics>) -> Self {
        let timer = Box::pin(tokio::time::sleep(limits.idle_time));
        Self { stream, limits, metrics, timer }
    }

    /// Reads what there is; 0 bytes once the client has finished.
    pub(super) fn poll_read(
        &mut self,
        cx: &mut Context<'_>,
        room: &mut [u8],
        deadline: Instant,
    ) -> Poll<io::Result<usize>> {
        let mut room = ReadBuf::new(room);
        if Pin::new(&mut self.stream).poll_read(cx, &mut room)?.is_pending() {
            return self.wait_until(cx, deadline).map(Err);
        }
        let count = room.filled().len();
        self.metrics.bytes_received.inc_by(count as u64);
        Poll::Ready(Ok(count))
    }

    /// See [`Self::poll_read`].
    pub(super) async fn read(&mut self, room: &mut [u8], deadline: Instant) -> io::Result<usize> {
        poll_fn(|cx| self.poll_read(cx, room, deadline)).await
    }

    /// Reads on in something long. Small requests go first: those that wait for this core, and those on sockets that no other thread
    /// watches.
    pub(super) async fn read_on(
        &mut self,
        room: &mut [u8],
        deadline: Instant,
    ) -> io::Result<usize> {
        std::thread::yield_now();
        tokio::task::yield_now().await;
        self.read(room, deadline).await
    }

    /// Writes both parts, with one call if the client takes them. Else it has to take them fast enough, and without a long pause.
    pub(super) async fn write(&mut self, head: &[u8], body: &[u8]) -> io::Result<()> {
        let mut rest = head.chain(body);
        let (mut unread, mut stuck) = (None::<Transfer>, None);
        poll_fn(|cx| {
            while rest.has_remaining() {
                let stream = Pin::new(&mut self.stream);
                let written = match (*rest.first_ref(), *rest.last_ref()) {
                    (part, []) | ([], part) => stream.poll_write(cx, part),
                    (head, body) => stream.poll_write_vectored(cx, &[head, body].map(IoSlice::new)),
                };
                let Poll::Ready(written) = written? else { break };
                if written == 0 {
                    return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
                }
                rest.advance(written);
                self.metrics.bytes_sent.inc_by(written as u64);
                unread.iter_mut().for_each(|unread| unread.bytes += written as u64);
                stuck = None;
            }
            // TLS takes bytes that its client does not read yet.
            if !rest.has_remaining() && Pin::new(&mut self.stream).poll_flush(cx)?.is_ready() {
                return Poll::Ready(Ok(()));
            }
            let Limits { write_time, reply_rate, .. } = *self.limits;
            let unread = unread.get_or_insert_with(|| Transfer::begin(write_time, reply_rate));
            let stuck = *stuck.get_or_insert_with(|| clock::monotonic() + write_time);
            self.wait_until(cx, stuck.min(unread.deadline())).map(Err)
        })
        .await
    }

    /// See [`Stream::is_closed_by_client`].
    pub(super) fn is_closed_by_client(&self) -> bool {
        self.stream.is_closed_by_client()
    }

    /// Says that nothing more comes.
    pub(super) async fn finish(&mut self) -> io::Result<()> {
        let deadline = clock::monotonic() + self.limits.write_time;
        poll_fn(|cx| match Pin::new(&mut self.stream).poll_shutdown(cx) {
            Poll::Pending => self.wait_until(cx, deadline).map(Err),
            ended @ Poll::Ready(_) => ended,
        })
        .await
    }

    /// Reads and forgets what the client still sends, for a moment. Else the kernel would answer it with a reset, which may
    /// destroy the reply before the client has seen it.
    pub(super) async fn linger(&mut self) {
        let mut room = vec![0; PIECE_BYTES];
        let deadline = clock::monotonic() + self.limits.linger_time;
        let mut left = Some(self.limits.linger_bytes);
        while let Some(allowed) = left
            && let Ok(count @ 1..) = self.read_on(&mut room, deadline).await
        {
            left = allowed.checked_sub(count);
        }
    }

    /// Pending before `deadline`, then a time-out. The task is woken at the deadline or before.
    fn wait_until(&mut self, cx: &mut Context<'_>, deadline: Instant) -> Poll<io::Error> {
        let wake = tokio::time::Instant::from_std(deadline);
        if self.timer.deadline() > wake {
            self.timer.as_mut().reset(wake);
        }
        loop {
            ready!(self.timer.as_mut().poll(cx));
            if clock::monotonic() >= deadline {
                return Poll::Ready(io::ErrorKind::TimedOut.into());
            }
            self.timer.as_mut().reset(wake);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_buy_whole_seconds() {
        let begun = Transfer::begin(Duration::from_secs(10), 2);
        let bought = |bytes| Transfer { bytes, ..begun }.deadline() - begun.deadline();
        assert_eq!([1, 2, 5].map(bought), [0, 1, 2].map(Duration::from_secs));
    }
}
