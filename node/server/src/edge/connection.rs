//! One connection: HTTP/1.1, one request after the other.
//!
//! A small request takes one call to read and one to write. It is read where it lies, and answered by the task that read it.
//! Nothing is read while an answer is made: a client that has finished sending, or has gone, does not cancel a request that has
//! begun. One that has had to wait is [not begun](super::abandoned).

use std::future::poll_fn;
use std::io::{self, Write as _};
use std::net::IpAddr;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::Poll;
use std::time::Instant;

use futures_util::StreamExt as _;
use hyper::Method;
use hyper::header::HeaderValue;

use super::body::Incoming;
use super::head::{Field, Head, Length, Refusal};
use super::reply::{Date, Frames, Response};
use super::socket::{Socket, Stream};
use super::stopwatch::Stopwatch;
use super::{Client, Edge, Service, credential};
use crate::clock;

/// Room for a small request. A longer head gets more.
const INPUT_BYTES: usize = 8 * 1024;
/// A reply of at most so many bytes is copied behind its head: one part is cheaper to write than two.
const COPIED_BYTES: usize = 4 * 1024;
/// How a client begins that insists on HTTP/2. It would not understand an answer.
const HTTP_2: &[u8] = b"PRI * HTTP/2";

/// The other end of a connection.
#[derive(Debug)]
pub(super) struct Peer {
    pub(super) address: IpAddr,
    pub(super) is_secure: bool,
    /// What its last request says. The next one says the same, as a rule, but each is compared.
    pub(super) client: Client,
    pub(super) user_agent: Option<HeaderValue>,
}

impl Peer {
    pub(super) fn new(address: IpAddr, is_secure: bool) -> Self {
        Self { address, is_secure, client: Client::default(), user_agent: None }
    }

    fn update(&mut self, head: &Head<'_>) {
        let credential = head.single(Field::Authorization).and_then(credential);
        let client = credential.and_then(|mut parts| parts.next()).unwrap_or_default();
        if *self.client != *client {
            self.client = client.into();
        }
        let user_agent = head.first(Field::UserAgent);
        if self.user_agent.as_ref().map(HeaderValue::as_bytes) != user_agent {
            self.user_agent = user_agent.and_then(|name| HeaderValue::from_bytes(name).ok());
        }
    }
}

struct Connection<'a, S> {
    edge: &'a Arc<Edge<S>>,
    peer: Peer,
    socket: Socket,
    stopwatch: &'a Stopwatch,
    /// Its first `filled` bytes came from the client, and are not used yet.
    input: Vec<u8>,
    filled: usize,
    output: Vec<u8>,
    date: Date,
    /// Those of the edge when it began.
    dismissals: u64,
}

/// How a connection ends.
enum End {
    /// The client sends nothing now.
    Quiet,
    /// It may still send a request that is not read.
    Interrupted,
}

impl<S: Service> Edge<S> {
    /// Answers the requests of a connection until it ends, or until the edge stops.
    pub(super) async fn converse(self: &Arc<Self>, stream: Box<dyn Stream>, peer: Peer) {
        let dismissals = self.dismissals.load(Ordering::SeqCst);
        // It wakes this task when it is to end. It is polled only once, for that takes a lock which all connections share.
        let mut stop = pin!(self.stop.notified());
        let _ = poll_fn(|cx| Poll::Ready(stop.as_mut().poll(cx))).await;
        let stopwatch = Stopwatch::new().await;
        let mut connection = Connection {
            edge: self,
            peer,
            socket: Socket::new(stream, Arc::clone(&self.limits), Arc::clone(&self.metrics)),
            stopwatch: &stopwatch,
            input: vec![0; INPUT_BYTES],
            filled: 0,
            output: Vec::new(),
            date: Date::default(),
            dismissals,
        };
        if let Err(error) = stopwatch.measure(pin!(connection.run())).await {
            tracing::debug!(%error, "client connection failed");
        }
    }

    /// Whether a connection is to end that began after so many dismissals.
    fn ends(&self, dismissals: u64) -> bool {
        self.is_stopping.load(Ordering::SeqCst)
            || self.dismissals.load(Ordering::SeqCst) != dismissals
    }
}

impl<S: Service> Connection<'_, S> {
    async fn run(&mut self) -> io::Result<()> {
        let end = self.answer_all().await?;
        self.socket.finish().await?;
        if let End::Interrupted = end {
            self.socket.linger().await;
        }
        Ok(())
    }

    async fn answer_all(&mut self) -> io::Result<End> {
        let edge = self.edge;
        // When the head must be whole that has begun to come.
        let mut deadline = None;
        loop {
            if self.filled == 0 && !self.wait_for_request().await? {
                return Ok(End::Quiet);
            }
            let input = self.input.get(..self.filled).unwrap_or_default();
            let head = match Head::parse(input, &edge.limits) {
                Ok(Some(head)) => head,
                Ok(None) => {
                    let late = || clock::monotonic() + edge.limits.head_time;
                    self.read_more(*deadline.get_or_insert_with(late)).await?;
                    continue;
                }
                Err(_) if input.starts_with(HTTP_2) => return Ok(End::Interrupted),
                Err(refusal) => return self.refuse(refusal).await.map(|()| End::Interrupted),
            };
            deadline = None;
            self.peer.update(&head);
            let early = input.get(head.bytes..).unwrap_or_default();
            let mut body = Incoming::new(&head, early, &mut self.socket);
            let mut response = edge.answer((&head, &mut body), &self.peer, self.stopwatch).await;
            let (used, is_read) = (head.bytes + body.early_bytes(), body.is_read());
            response.reply.close |= !is_read || !head.keeps_alive() || edge.ends(self.dismissals);
            self.output.clear();
            // SDKs correct their clocks by it.
            let date = self.date.at(edge.service.agreed(clock::wall()));
            response.put_head(&head, date, &mut self.output);
            let has_body = head.method != Method::HEAD;
            let may_send_more = !is_read || used < self.filled || head.length == Length::Chunked;
            drop(head);
            let is_last = response.reply.close;
            self.send(&mut response, has_body).await?;
            if is_last {
                return Ok(if may_send_more { End::Interrupted } else { End::Quiet });
            }
            self.input.copy_within(used..self.filled, 0);
            self.filled -= used;
        }
    }

    /// Reads the first bytes of a request; `false` if there will be none.
    async fn wait_for_request(&mut self) -> io::Result<bool> {
        let deadline = clock::monotonic() + self.edge.limits.idle_time;
        let read = poll_fn(|cx| match self.socket.poll_read(cx, &mut self.input, deadline) {
            Poll::Pending if self.edge.ends(self.dismissals) => Poll::Ready(Ok(0)),
            read @ (Poll::Pending | Poll::Ready(_)) => read,
        });
        self.filled = read.await?;
        Ok(self.filled > 0)
    }

    /// Reads more of a head. Its limits bound the room that this takes.
    async fn read_more(&mut self, deadline: Instant) -> io::Result<()> {
        if self.filled == self.input.len() {
            self.input.resize(self.filled + INPUT_BYTES, 0);
        }
        let room = self.input.get_mut(self.filled..).unwrap_or_default();
        match self.socket.read(room, deadline).await? {
            0 => return Err(io::ErrorKind::UnexpectedEof.into()),
            count => self.filled += count,
        }
        Ok(())
    }

    async fn refuse(&mut self, why: Refusal) -> io::Result<()> {
        tracing::debug!(?why, "request head refused");
        if why != Refusal::Malformed {
            self.edge.metrics.heads_refused.inc();
        }
        let head = "HTTP/1.1 400 Bad Request\r\nconnection: close\r\ncontent-length: 0\r\n";
        let head = format!("{head}date: {}\r\n\r\n", self.date.at(clock::wall()));
        self.socket.write(head.as_bytes(), &[]).await
    }

    /// Sends the head that is in `output`, and the body.
    async fn send(&mut self, response: &mut Response, has_body: bool) -> io::Result<()> {
        let mut body: &[u8] = if has_body { &response.reply.body } else { &[] };
        if body.len() <= COPIED_BYTES {
            self.output.extend_from_slice(std::mem::take(&mut body));
        }
        self.socket.write(&self.output, body).await?;
        match response.frames.take() {
            Some(frames) => Box::pin(self.send_frames(frames)).await,
            None => Ok(()),
        }
    }

    /// Sends each frame as a chunk.
    async fn send_frames(&mut self, mut frames: Frames) -> io::Result<()> {
        // An empty chunk would be the last one.
        while let Some(frame) = frames.next().await {
            if !frame.is_empty() {
                let mut chunk = Vec::with_capacity(frame.len() + 16);
                write!(chunk, "{:x}\r\n", frame.len())?;
                chunk.extend_from_slice(&frame);
                chunk.extend_from_slice(b"\r\n");
                self.socket.write(&chunk, &[]).await?;
            }
        }
        self.socket.write(b"0\r\n\r\n", &[]).await
    }
}

#[cfg(test)]
mod tests;
