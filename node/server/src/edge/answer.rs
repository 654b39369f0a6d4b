//! One request, from its head to its reply: the service's order of checks.

use std::sync::Arc;
use std::time::Instant;

use bytes::Bytes;
use hyper::body::Incoming;
use hyper::header::{
    AUTHORIZATION, AsHeaderName, CONTENT_TYPE, DATE, HOST, HeaderMap, HeaderName, ORIGIN,
    USER_AGENT,
};
use hyper::http::request::Parts;
use hyper::{Method, Request, Response, StatusCode};
use stator_access::{Caller, Origin};
use stator_admin::api::Refused;
use stator_operation::Operation;
use stator_operation::transaction::Try;
use stator_protocol::head::{UNKNOWN_OPERATION_PAGE, is_form};
use stator_protocol::reply::request_id;
use stator_protocol::signature::BodyHash;
use stator_protocol::{ApiError, ContentType, Credentials, JsonWriter, Target, is_json};
use tracing::Instrument;

use super::body::{self, BodyError, RequestBody};
use super::listen::Peer;
use super::reply::{Reply, ReplyBody, allow_preflight};
use super::sidecars::Visit;
use super::signatures::headers;
use super::{Client, Edge, Sent, Service};
use crate::metrics::{Metrics, Outcome};
use crate::permit::Permit;
use crate::turns::LARGE;
use crate::{clock, random};

/// Room for the reply to a small item, so that writing it does not grow the buffer.
const REPLY_BYTES: usize = 1024;
/// Where tests have all items deleted, as on the admin port.
const RESET: &str = "/v1/items";
/// What metrics call the operation of a request that names none.
const NO_OPERATION: &str = "other";
/// As texts, these names would be checked for each request.
pub(crate) const TARGET: HeaderName = HeaderName::from_static("x-amz-target");
pub(super) const TOKEN: HeaderName = HeaderName::from_static("x-amz-security-token");
const AMZ_DATE: HeaderName = HeaderName::from_static("x-amz-date");

impl<S: Service> Edge<S> {
    /// Reads a request to its end and answers it.
    pub(super) async fn answer(
        self: &Arc<Self>,
        request: Request<Incoming>,
        peer: Peer,
    ) -> Response<ReplyBody> {
        let mut record = Record::begin(&self.metrics);
        let label = random::label();
        let request_id = request_id(&label);
        let (head, body) = request.into_parts();
        let client = client(&head.headers);
        let user_agent = head.headers.get(USER_AGENT).cloned();
        let origin = Origin {
            address: Some(peer.address),
            is_secure: peer.is_secure,
            user_agent,
            at: clock::wall(),
        };
        let visit = self.sidecars.as_ref().and_then(|sidecars| sidecars.visit(&head.headers));
        let (reply, hold) = if is_for_sts(&head) {
            Box::pin(self.answer_form((&head, body), (&client, &origin), &request_id)).await
        } else {
            match self.receive(&head, body, (&client, &origin)).await {
                Ok((body, caller)) => {
                    let span = tracing::debug_span!("request", request_id);
                    let request = Received {
                        head: &head,
                        body: &body.bytes,
                        client: &client,
                        caller,
                        origin,
                        label,
                        visit: visit.as_ref(),
                    };
                    (self.route(request, &mut record).instrument(span).await, body.hold)
                }
                Err(refused) => (refused, self.budget.hold(&client)),
            }
        };
        let sum_up = |count| tracing::warn!(count, "more requests failed");
        if reply.status.is_server_error() && self.lines.may_write(sum_up) {
            let (operation, status) = (record.operation_name(), reply.status.as_u16());
            tracing::warn!(request_id, operation, status, "request failed");
        }
        record.end(reply.status);
        let mut response = reply.dress(&head.headers, request_id, hold);
        if is_preflight(&head) {
            allow_preflight(&mut response, &head.headers);
        }
        if let Some((sidecars, visit)) = self.sidecars.as_ref().zip(visit) {
            sidecars.complete(&mut response, &visit, head.method == Method::GET);
        }
        response
    }

    /// Reads a body and makes it ready to be looked at. Nothing is made of one that had to be signed and was not, and
    /// nothing is kept of one whose signature cannot be valid.
    async fn receive(
        &self,
        head: &Parts,
        body: Incoming,
        (client, origin): (&Client, &Origin),
    ) -> Result<(RequestBody, Arc<Caller>), Reply> {
        let refuse = |error: ApiError| {
            self.metrics.failed(NO_OPERATION, error.code());
            Reply::of_error(&error, ContentType::AmzJson)
        };
        let regions = self.signed_regions.as_ref().filter(|_| head.method == Method::POST);
        let headers = regions.map_or_else(Vec::new, |_| headers(head));
        let claim =
            regions.map(|regions| self.check_head(regions, (head, &headers), (client, origin)));
        let claim = match claim.transpose() {
            Ok(claim) => claim,
            Err(error) => {
                body::skip(body, &self.limits).await.map_err(refuse_body)?;
                return Err(refuse(error));
            }
        };
        let hold = self.budget.hold(client);
        let body = body::read(body, &self.limits, hold).await.map_err(refuse_body)?;
        let caller = match claim {
            Some(claim) => {
                let bytes = body.bytes.clone();
                let hash = move || BodyHash::of(&bytes);
                let hash =
                    self.compute(client, body.bytes.len() > LARGE, hash).await.map_err(refuse)?;
                self.check_body(claim, &hash, origin).map_err(refuse)?
            }
            None => self.claimed(head, (client, origin)),
        };
        let Some(encoding) = body::encoding(&head.headers).map_err(refuse_body)? else {
            return Ok((body, caller));
        };
        // Whatever its length is now.
        let limits = Arc::clone(&self.limits);
        let decoded = self.compute(client, true, move || body.decode(encoding, &limits)).await;
        Ok((decoded.map_err(refuse)?.map_err(refuse_body)?, caller))
    }

    async fn route(self: &Arc<Self>, request: Received<'_>, record: &mut Record<'_>) -> Reply {
        let head = request.head;
        match head.method {
            Method::POST => self.post(request, record).await,
            // The service refuses HEAD, which others send to find out whether something is ready.
            Method::GET | Method::HEAD if head.uri.path() == "/" => {
                Reply { body: self.healthy.clone(), ..Reply::empty(StatusCode::OK) }
            }
            // Web pages may not send it: see the preflight.
            Method::DELETE if head.uri.path() == RESET && !head.headers.contains_key(ORIGIN) => {
                self.reset().await
            }
            Method::OPTIONS if is_preflight(head) => Reply::empty(StatusCode::OK),
            // What would follow is not HTTP.
            Method::CONNECT => not_found().closing(),
            _ => not_found(),
        }
    }

    /// Deletes all items, which is no operation of the API.
    async fn reset(&self) -> Reply {
        let answer = match self.service.reset().await {
            None => return not_found(),
            Some(Ok(reset)) => (StatusCode::OK, serde_json::to_vec(&reset)),
            Some(Err(error)) => {
                (StatusCode::SERVICE_UNAVAILABLE, serde_json::to_vec(&Refused { error }))
            }
        };
        let (status, body) = answer;
        Reply {
            body: body.unwrap_or_default().into(),
            content_type: Some("application/json"),
            ..Reply::empty(status)
        }
    }

    async fn post(self: &Arc<Self>, request: Received<'_>, record: &mut Record<'_>) -> Reply {
        let declared = single(&request.head.headers, CONTENT_TYPE);
        let of_scaling =
            || ContentType::of_scaling(declared, single(&request.head.headers, TARGET));
        let content_type = ContentType::negotiate(declared, !request.body.is_empty());
        let Some(content_type) = content_type.or_else(of_scaling) else { return not_found() };
        match self.run(request, record).await {
            Ok(body) => Reply {
                body: Bytes::from(body),
                content_type: Some(content_type.name()),
                ..Reply::empty(StatusCode::OK)
            },
            Err(error) => {
                self.metrics.failed(record.operation_name(), error.code());
                Reply::of_error(&error, content_type)
            }
        }
    }

    async fn run(
        self: &Arc<Self>,
        Received { head, body, client, caller, origin, label, visit }: Received<'_>,
        record: &mut Record<'_>,
    ) -> Result<Vec<u8>, ApiError> {
        if let Some((sidecars, visit)) = self.sidecars.as_ref().zip(visit)
            && let Some(target) = single(&head.headers, TARGET)
            && let Some(answer) = sidecars.answer((visit, target, body), &caller, &origin)
        {
            return answer;
        }
        let target = operation(&head.headers);
        record.operation = target.as_ref().ok().copied();
        // The service looks at the JSON first. Parsing it twice is left to requests that fail anyway.
        let operation = match (target, credentials(head).check()) {
            (Ok(operation), Ok(())) => operation,
            _ if !body.is_empty() && !is_json(body) => return Err(ApiError::unparsable()),
            (Err(error), _) | (Ok(_), Err(error)) => return Err(error),
        };
        let permit = Permit::new(caller, origin, (operation, label), Arc::clone(&self.audit));
        if let Some(remote) = self.service.remote_cluster(|| signed_for(&head.headers)) {
            permit.forward(&remote.region)?;
            return Box::pin(self.service.forward(&remote, Sent::new(operation, body))).await;
        }
        let is_large = body.len() > LARGE;
        let bytes = body.clone();
        let parse = move || stator_operation::Request::parse(operation, &bytes);
        let request = self.compute(client, is_large, parse).await??;
        let request = match single(&head.headers, HOST) {
            Some(host) if !host.is_empty() => request.sent_to(host),
            Some(_) | None => request,
        };
        let tried = request.may_have_token().then(|| tried(&head.headers)).flatten();
        let (patience, may_answer_much) = (self.limits.turn_time, request.may_answer_much());
        let answered = if is_large || request.asks_much() {
            let (edge, body, visit) = (Arc::clone(self), body.clone(), visit.cloned());
            let work = async move {
                let sidecar = visit.as_ref().map(|visit| &visit.exchange);
                edge.call(
                    request,
                    Sent { operation, body: &body, tried, guard: Some(&permit), sidecar },
                )
                .await
            };
            Box::pin(self.apart.work(client, patience, work)).await
        } else {
            let sidecar = visit.map(|visit| &visit.exchange);
            let work =
                self.call(request, Sent { operation, body, tried, guard: Some(&permit), sidecar });
            match may_answer_much {
                true => self.turns.work(client, patience, work).await,
                false => Some(work.await),
            }
        };
        let answer = answered.unwrap_or_else(|| Err(ApiError::unavailable()))?;
        if !may_answer_much {
            return Ok(answer);
        }
        // How much it is was not known before. It has changed nothing, and can be asked for again.
        let has_room = self.budget.hold(client).grow(answer.len());
        if has_room { Ok(answer) } else { Err(ApiError::unavailable()) }
    }

    /// Carries a request out and writes its answer.
    async fn call(
        &self,
        request: stator_operation::Request,
        sent: Sent<'_>,
    ) -> Result<Vec<u8>, ApiError> {
        let reply = self.service.call(request, sent).await?;
        let mut writer = JsonWriter::in_buffer(Vec::with_capacity(REPLY_BYTES));
        reply.write_json(&mut writer);
        Ok(writer.into_bytes())
    }

    /// Works something out, apart if it takes long.
    async fn compute<T: Send + 'static>(
        &self,
        client: &Client,
        takes_long: bool,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, ApiError> {
        if !takes_long {
            return Ok(work());
        }
        let done = self.apart.work(client, self.limits.turn_time, async { work() }).await;
        done.ok_or_else(ApiError::unavailable)
    }
}

/// A request that was read to its end.
struct Received<'a> {
    head: &'a Parts,
    body: &'a Bytes,
    client: &'a Client,
    caller: Arc<Caller>,
    origin: Origin,
    /// What its id is made of.
    label: [u8; 32],
    visit: Option<&'a Arc<Visit>>,
}

/// Whose request it is, as far as it says so.
fn client(headers: &HeaderMap) -> Client {
    credential(headers).and_then(|mut parts| parts.next()).map(Client::from).unwrap_or_default()
}

/// The region that a request is signed for.
pub(crate) fn signed_for(headers: &HeaderMap) -> Option<&str> {
    credential(headers)?.nth(2)
}

/// The parts of its credential: key, date, region, and what follows.
fn credential(headers: &HeaderMap) -> Option<impl Iterator<Item = &str>> {
    let text = single(headers, AUTHORIZATION)?;
    // To search for one character costs a fraction of a search for a word.
    let mut sides = text.match_indices('=').map(|(at, _)| text.split_at(at));
    let (_, value) = sides.find(|(before, _)| before.ends_with("Credential"))?;
    Some(value.strip_prefix('=')?.split('/'))
}

/// Which try of its call a request is, if its SDK says.
fn tried(headers: &HeaderMap) -> Option<Try> {
    Try::of_headers(single(headers, "amz-sdk-invocation-id")?, single(headers, "amz-sdk-request")?)
}

/// The operation that a request names.
fn operation(headers: &HeaderMap) -> Result<Operation, ApiError> {
    let target = Target::parse(single(headers, TARGET))?;
    Operation::from_target(target)
}

fn credentials(head: &Parts) -> Credentials<'_> {
    Credentials {
        authorization: single(&head.headers, AUTHORIZATION),
        query: head.uri.query(),
        has_date: head.headers.contains_key(AMZ_DATE) || head.headers.contains_key(DATE),
    }
}

/// The value of a header that may stand once. One that stands twice, or is no text, is the empty
/// text, which no check lets pass: two readers must never see two values.
pub(crate) fn single(headers: &HeaderMap, name: impl AsHeaderName) -> Option<&str> {
    let mut values = headers.get_all(name).iter();
    let value = values.next()?;
    let text = value.to_str().unwrap_or("");
    Some(if values.next().is_none() { text } else { "" })
}

fn is_for_sts(head: &Parts) -> bool {
    head.method == Method::POST
        && !head.headers.contains_key(TARGET)
        && is_form(single(&head.headers, CONTENT_TYPE))
}

fn is_preflight(head: &Parts) -> bool {
    head.method == Method::OPTIONS && head.headers.contains_key(ORIGIN)
}

/// What any other verb or content type is answered.
pub(super) fn not_found() -> Reply {
    let body = Bytes::from_static(UNKNOWN_OPERATION_PAGE.as_bytes());
    Reply { body, ..Reply::empty(StatusCode::NOT_FOUND) }
}

pub(super) fn refuse_body(error: BodyError) -> Reply {
    let json = |error: ApiError| Reply::of_error(&error, ContentType::AmzJson);
    match error {
        BodyError::TooLarge => Reply::empty(StatusCode::PAYLOAD_TOO_LARGE).closing(),
        BodyError::Busy => json(ApiError::unavailable()).closing(),
        BodyError::Undecodable => json(ApiError::internal()),
        BodyError::TimedOut => Reply::empty(StatusCode::REQUEST_TIMEOUT).closing(),
        BodyError::Incomplete => Reply::empty(StatusCode::BAD_REQUEST).closing(),
    }
}

/// A request in the metrics, in flight until dropped.
struct Record<'a> {
    metrics: &'a Metrics,
    began: Instant,
    operation: Option<Operation>,
}

impl<'a> Record<'a> {
    fn begin(metrics: &'a Metrics) -> Self {
        metrics.requests_in_flight.inc();
        Self { metrics, began: clock::monotonic(), operation: None }
    }

    fn operation_name(&self) -> &'static str {
        self.operation.map_or(NO_OPERATION, |operation| operation.spec().label())
    }

    fn end(self, status: StatusCode) {
        let duration = clock::monotonic().saturating_duration_since(self.began);
        self.metrics.answered(self.operation, Outcome::of_status(status.as_u16()), duration);
    }
}

impl Drop for Record<'_> {
    fn drop(&mut self) {
        self.metrics.requests_in_flight.dec();
    }
}
