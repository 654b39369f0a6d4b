//! What a sidecar runs on here: clocks, tasks, and signed requests to nodes.

use std::io;
use std::time::Duration;

use bytes::Bytes;
use futures_util::stream::{self, BoxStream, StreamExt as _};
use http_body_util::{BodyExt as _, Full};
use hyper::header::{CONNECTION, CONTENT_TYPE, HOST};
use hyper::{Request, StatusCode};
use stator_protocol::reply::crc32;
use stator_protocol::sidecar::{
    Hints, KEEP, Keep, LEADER, Leader, MODE, Mode, SubscriberId, WATCH,
};
use stator_protocol::signature::BodyHash;
use stator_protocol::{ApiError, ContentType};
use stator_sidecar::{Answer, Call, Destination, ENTRY_BYTES, Environment, Failure, Noted};

use super::Error;
use super::bodies::Bodies;
use super::connections::Connections;
use super::credentials::Credentials;
use super::headers::{CHECKSUM, REQUEST_ID, single};
use crate::cli::{self, Endpoint};
use crate::metrics::SidecarMetrics;
use crate::{clock, random};

/// The JSON of 16 MB of items is shorter.
const ANSWER_BYTES: usize = 256 << 20;

/// See the module.
pub(crate) struct Upstream {
    connections: Connections,
    credentials: Credentials,
    answers: Bodies,
    pub(super) metrics: SidecarMetrics,
}

impl Upstream {
    /// Reads files and variables. Sends nothing.
    pub(crate) fn new(options: &cli::Sidecar, metrics: SidecarMetrics) -> Result<Self, Error> {
        let (endpoint, authority) = match (&options.tls_endpoint, &options.authority) {
            (Some(secure), Some(authority)) if authority.exists() => (secure, Some(authority)),
            (Some(_), _) => (&options.endpoint, None),
            (None, authority) => (&options.endpoint, authority.as_ref()),
        };
        Ok(Self {
            connections: Connections::new(endpoint.clone(), authority.cloned())?,
            credentials: Credentials::new(options)?,
            // What the cache may keep must take no room.
            answers: Bodies::new(ENTRY_BYTES, ANSWER_BYTES),
            metrics,
        })
    }

    pub(crate) const fn endpoint(&self) -> &Endpoint {
        &self.connections.endpoint
    }

    /// For ever.
    pub(crate) async fn close_idle_connections(&self) {
        self.connections.close_idle().await;
    }

    /// A request for a call, or what the application gets if it cannot be signed.
    async fn signed(
        &self,
        to: &Destination,
        call: &Call,
        mode: Mode,
    ) -> Result<Result<Request<Full<Bytes>>, ApiError>, Failure> {
        let host = self.endpoint().address();
        let post = |form| {
            let request = Request::post("/").header(HOST, &host);
            let request = request
                .header(CONTENT_TYPE, "application/x-www-form-urlencoded")
                .body(Full::new(form));
            async { self.exchange(to, request.map_err(|_| Failure::NotSent)?).await }
        };
        self.credentials.renew(post).await?;
        let mode = mode.to_string();
        let mut headers = vec![
            ("host", host.as_bytes()),
            ("x-amz-target", call.target.as_bytes()),
            (MODE, mode.as_bytes()),
        ];
        headers.extend(call.headers.iter().map(|(name, value)| (*name, &value[..])));
        if headers.iter().all(|(name, _)| CONTENT_TYPE != *name) {
            headers.push(("content-type", ContentType::AmzJson.name().as_bytes()));
        }
        let signature = self.credentials.sign((&headers, &BodyHash::of(&call.body)), &call.region);
        Ok(signature.and_then(|signature| {
            let signature = signature.iter().map(|(name, value)| (*name, value.as_bytes()));
            let all = headers.iter().copied().chain(signature);
            let request =
                all.fold(Request::post("/"), |request, (name, value)| request.header(name, value));
            request.body(Full::new(call.body.clone())).map_err(|_| ApiError::internal())
        }))
    }

    async fn send_signed(
        &self,
        to: &Destination,
        call: &Call,
        mode: Mode,
    ) -> Result<Answer, Failure> {
        match self.signed(to, call, mode).await? {
            Ok(request) => self.exchange(to, request).await,
            Err(refusal) => Ok(refusal.into()),
        }
    }

    /// Sends a request, and reads all of its answer.
    async fn exchange(
        &self,
        to: &Destination,
        request: Request<Full<Bytes>>,
    ) -> Result<Answer, Failure> {
        let (response, connection) = self.connections.send(to, request).await?;
        let (head, body) = response.into_parts();
        let broken = |_| self.connections.lost(to, &io::Error::from(io::ErrorKind::UnexpectedEof));
        let body = self.answers.read(body).await.map_err(broken)?;
        let header = |name: &str| single(&head.headers, name);
        let is_last =
            header(CONNECTION.as_str()).is_some_and(|it| it.eq_ignore_ascii_case("close"));
        match is_last {
            true => self.connections.close_all(to),
            false => self.connections.give_back(to, connection),
        }
        let checksum = header(CHECKSUM.as_str()).and_then(|text| text.parse().ok());
        Ok(Answer {
            status: head.status.as_u16(),
            checksum: checksum.unwrap_or_else(|| crc32(&body)),
            request_id: header(REQUEST_ID.as_str()).map(|id| Bytes::copy_from_slice(id.as_bytes())),
            hints: Hints {
                keep: header(KEEP).and_then(Keep::parse),
                leader: header(LEADER).and_then(Leader::parse),
            },
            body,
            is_last,
        })
    }
}

impl Environment for Upstream {
    fn now(&self) -> Duration {
        clock::running()
    }

    fn random(&self) -> u128 {
        u128::from_le_bytes(random::secret())
    }

    fn sleep(&self, length: Duration) -> impl Future<Output = ()> + Send {
        tokio::time::sleep(length)
    }

    fn spawn(&self, work: impl Future<Output = ()> + Send + 'static) {
        tokio::spawn(work);
    }

    async fn probe(&self, to: &Destination) -> bool {
        self.connections.probe(to).await
    }

    async fn send(&self, to: &Destination, call: &Call, mode: Mode) -> Result<Answer, Failure> {
        let began = clock::running();
        let mut result = self.send_signed(to, call, mode).await;
        // Nothing was done then. The role may have been made anew, which ends its sessions.
        if result.as_ref().is_ok_and(Answer::rejects_credentials)
            && self.credentials.rejected(began)
        {
            result = self.send_signed(to, call, mode).await;
        }
        self.metrics.sent(to, result.as_ref().err().copied());
        result
    }

    async fn watch(
        &self,
        to: &Destination,
        subscriber: SubscriberId,
        region: &str,
    ) -> Option<BoxStream<'static, Bytes>> {
        let (target, region, body) =
            (WATCH.to_owned(), region.to_owned(), Bytes::from_static(b"{}"));
        let call = Call { target, region, headers: Vec::new(), body };
        let request = self.signed(to, &call, Mode::Watch(subscriber)).await.ok()?.ok()?;
        let (response, connection) = self.connections.send(to, request).await.ok()?;
        let body = (response.status() == StatusCode::OK).then(|| response.into_body())?;
        let pieces = stream::unfold((body, connection), |(mut body, connection)| async move {
            let piece = body.frame().await?.ok()?.into_data().ok()?;
            Some((piece, (body, connection)))
        });
        Some(pieces.boxed())
    }

    fn note(&self, what: Noted) {
        self.metrics.note(&what);
        match what {
            Noted::Unanswered(to) => self.connections.unanswered(&to),
            Noted::Left(to) => {
                let address = self.connections.address(&to);
                tracing::warn!(
                    address,
                    "an address does not answer, and gets no requests until it does"
                );
            }
            Noted::Hedged | Noted::WriteUnknown | Noted::Invalidated(_) => {}
        }
    }
}
