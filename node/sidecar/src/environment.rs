//! Where a sidecar runs, and what it exchanges with nodes there.

use std::pin::pin;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::{Either, select};
use futures_util::stream::BoxStream;
use serde::Deserialize;
use stator_protocol::reply::crc32;
use stator_protocol::sidecar::{Hints, Mode, SubscriberId};
use stator_protocol::{ApiError, ErrorCode};

use crate::Destination;

/// IMPORTANT: all that takes time goes through here. Else the simulator would stand still.
pub trait Environment: Send + Sync + 'static {
    /// A clock that never goes back, and goes on while the machine sleeps.
    fn now(&self) -> Duration;

    /// Random bits that cannot be guessed.
    fn random(&self) -> u128;

    /// Waits for so long.
    fn sleep(&self, length: Duration) -> impl Future<Output = ()> + Send;

    /// Does work beside all other.
    fn spawn(&self, work: impl Future<Output = ()> + Send + 'static);

    /// Whether a new connection leads to this node, and it serves; for the endpoint, whether anything answers.
    fn probe(&self, to: &Destination) -> impl Future<Output = bool> + Send;

    /// Signs a request and sends it, at most once. It may wait for ever.
    fn send(
        &self,
        to: &Destination,
        call: &Call,
        mode: Mode,
    ) -> impl Future<Output = Result<Answer, Failure>> + Send;

    /// Opens a stream of invalidations, by a request that is signed for this region. Its bytes come in any pieces.
    fn watch(
        &self,
        to: &Destination,
        subscriber: SubscriberId,
        region: &str,
    ) -> impl Future<Output = Option<BoxStream<'static, Bytes>>> + Send;

    /// Takes note of something, for metrics and the log.
    fn note(&self, what: Noted);
}

/// A request of the application, without its credentials.
#[derive(Clone, Debug)]
pub struct Call {
    /// Its `X-Amz-Target`.
    pub target: String,
    /// The region that it is signed for.
    pub region: String,
    /// Other headers that nodes read, by their names in lower case.
    pub headers: Vec<(&'static str, Bytes)>,
    /// Its body, as it came.
    pub body: Bytes,
}

/// What a node has answered, or the sidecar in its place.
#[derive(Clone, Debug)]
pub struct Answer {
    /// That of HTTP.
    pub status: u16,
    /// Its body.
    pub body: Bytes,
    /// That of its body, as the node has made it.
    pub checksum: u32,
    /// The id that the node gave the request.
    pub request_id: Option<Bytes>,
    /// What the node says beside it.
    pub hints: Hints,
    /// Whether the node has closed the connection behind it, as one does that is about to stop.
    pub is_last: bool,
}

/// There is no answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Failure {
    /// Nothing was sent.
    NotSent,
    /// It is not known what was done.
    Lost,
}

/// What counts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Noted {
    /// A read was sent a second time, since the first had no answer yet.
    Hedged,
    /// A write may have been done, and its application gets an error.
    WriteUnknown,
    /// Leaders have reported so many changes.
    Invalidated(usize),
    /// A request to this destination was given up.
    Unanswered(Destination),
    /// This destination hangs, and gets no requests until it answers a probe.
    Left(Destination),
}

impl Answer {
    /// One that no node has made.
    pub fn new(status: u16, body: Bytes) -> Self {
        let (checksum, hints) = (crc32(&body), Hints::default());
        Self { status, body, checksum, request_id: None, hints, is_last: false }
    }

    /// An error of the sidecar's own.
    pub(crate) fn error(code: ErrorCode, message: impl Into<String>) -> Self {
        Self::from(ApiError::from_parts(code, Some(message.into()), None, None))
    }

    /// Whether the cluster has not accepted the credentials.
    pub fn rejects_credentials(&self) -> bool {
        #[derive(Deserialize)]
        struct Error<'a> {
            #[serde(rename = "__type")]
            kind: &'a str,
        }
        let codes = [ErrorCode::UnrecognizedClientException, ErrorCode::ExpiredTokenException];
        (400..500).contains(&self.status)
            && serde_json::from_slice::<Error<'_>>(&self.body)
                .is_ok_and(|error| codes.iter().any(|code| error.kind.ends_with(code.name())))
    }

    pub(crate) const fn is_server_error(&self) -> bool {
        self.status >= 500
    }
}

impl From<ApiError> for Answer {
    fn from(error: ApiError) -> Self {
        Self::new(error.status(), error.to_body().into())
    }
}

/// What comes in time; `None` if nothing does.
pub(crate) async fn within<F: Future>(
    environment: &impl Environment,
    limit: Duration,
    work: F,
) -> Option<F::Output> {
    match select(pin!(work), pin!(environment.sleep(limit))).await {
        Either::Left((output, _)) => Some(output),
        Either::Right(((), _)) => None,
    }
}

/// One to two times this length, so that sidecars which lose a node together do not come back together.
pub(crate) fn with_jitter(environment: &impl Environment, length: Duration) -> Duration {
    let [drawn, ..] = environment.random().to_le_bytes();
    length + length * drawn.into() / 256
}
