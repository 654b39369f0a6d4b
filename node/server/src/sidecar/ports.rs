//! The two ports of a sidecar: one for its application, and one for probes and Prometheus.
//!
//! The signature of the application is neither checked nor passed on: it may be made with credentials of AWS. So only programs that
//! mean to use DynamoDB are let in. A web page sends `Origin`, or a foreign `Host`; a URL that is fetched for others has no
//! `Authorization`.

use std::convert::Infallible;
use std::net::IpAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::Full;
use hyper::body::Incoming;
use hyper::header::{
    AGE, AUTHORIZATION, CONTENT_TYPE, HOST, HeaderMap, HeaderValue, ORIGIN, SERVER,
};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use hyper_util::server::graceful::GracefulShutdown;
use stator_model::limits::BODY_BYTES;
use stator_protocol::head::UNKNOWN_OPERATION_PAGE;
use stator_protocol::sidecar::MODE;
use stator_protocol::{ApiError, ContentType};
use stator_sidecar::{Answer, Call, Served, Source};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::Upstream;
use super::bodies::{Bodies, Unread};
use super::headers::{CHECKSUM, REQUEST_ID, TARGET, single};
use crate::edge::{Listener, accept_failed, signed_for};

type Sidecar = stator_sidecar::Sidecar<Upstream>;
type Reply = Response<Full<Bytes>>;

/// Headers of the application that nodes read.
const PASSED: [&str; 5] =
    ["content-type", "content-encoding", "user-agent", "amz-sdk-invocation-id", "amz-sdk-request"];
/// Connections of the application. More wait until they are accepted.
const CONNECTIONS: usize = 1_000;
/// hyper's buffer for one connection.
const BUFFER_BYTES: usize = 32 << 10;
/// A longer request waits for room.
const SMALL_BYTES: usize = 16 << 10;
/// How long a request may take to arrive, and to get room.
const BODY_TIME: Duration = Duration::from_secs(30);
/// How long requests in flight may take when the process stops.
const STOP_TIME: Duration = Duration::from_secs(12);
/// Connections to the admin port. With one more, all older ones are closed.
const ADMIN_CONNECTIONS: usize = 32;

/// Serves the application until `stop` completes, and then until its requests in flight are answered.
pub(crate) async fn serve_application(
    mut listener: Listener,
    sidecar: Arc<Sidecar>,
    stop: impl Future<Output = ()>,
) {
    let shared = Arc::new((sidecar, Bodies::new(SMALL_BYTES, BODY_BYTES)));
    let (graceful, mut connections, mut stop) =
        (GracefulShutdown::new(), JoinSet::new(), pin!(stop));
    loop {
        let stream = tokio::select! {
            () = &mut stop => break,
            Some(_ended) = connections.join_next() => continue,
            stream = accept(&mut listener), if connections.len() < CONNECTIONS => stream,
        };
        let shared = Arc::clone(&shared);
        let service = service_fn(move |request| {
            let shared = Arc::clone(&shared);
            async move { Ok::<_, Infallible>(answer(&shared.0, &shared.1, request).await) }
        });
        // IMPORTANT: half closed, so that a write goes on to its end if its application goes. The cache must learn of it.
        let mut builder = http1::Builder::new();
        let connection = builder
            .half_close(true)
            .max_buf_size(BUFFER_BYTES)
            .serve_connection(TokioIo::new(stream), service);
        connections.spawn(graceful.watch(connection));
    }
    drop(listener);
    if timeout(STOP_TIME, graceful.shutdown()).await.is_err() {
        tracing::warn!("the application is cut off: its requests took too long");
    }
}

/// Answers `/healthz` and `/metrics`, for ever. Neither asks the cluster.
pub(crate) async fn serve_admin(mut listener: Listener, sidecar: Arc<Sidecar>) {
    let mut connections = JoinSet::new();
    loop {
        let (stream, sidecar) = (accept(&mut listener).await, Arc::clone(&sidecar));
        while connections.try_join_next().is_some() {}
        if connections.len() >= ADMIN_CONNECTIONS {
            connections.shutdown().await;
        }
        let service = service_fn(move |request: Request<Incoming>| {
            let metrics =
                || sidecar.environment().metrics.to_text(sidecar.usage()).unwrap_or_default();
            let mut reply = match request.uri().path() {
                "/healthz" => plain(StatusCode::OK, "ok\n".into()),
                "/metrics" => plain(StatusCode::OK, metrics().into()),
                _ => plain(StatusCode::NOT_FOUND, "there are /healthz and /metrics\n".into()),
            };
            reply
                .headers_mut()
                .insert(CONTENT_TYPE, HeaderValue::from_static(prometheus::TEXT_FORMAT));
            std::future::ready(Ok::<_, Infallible>(reply))
        });
        connections.spawn(
            http1::Builder::new()
                .max_buf_size(BUFFER_BYTES)
                .serve_connection(TokioIo::new(stream), service),
        );
    }
}

async fn accept(listener: &mut Listener) -> TcpStream {
    let lines = Arc::default();
    loop {
        match listener.accept().await {
            Ok((stream, ..)) => {
                // A socket that refuses is one that its client has closed.
                let _ = stream.set_nodelay(true);
                return stream;
            }
            Err(error) => accept_failed(&error, &lines).await,
        }
    }
}

async fn answer(sidecar: &Arc<Sidecar>, bodies: &Bodies, request: Request<Incoming>) -> Reply {
    let (head, body) = request.into_parts();
    let (headers, target) = (&head.headers, single(&head.headers, TARGET));
    let declared = single(headers, CONTENT_TYPE);
    let content_type = ContentType::negotiate(declared, true)
        .or_else(|| ContentType::of_other_service(declared, target));
    let refuse =
        |error: ApiError| dress(&error.into(), content_type.unwrap_or(ContentType::AmzJson));
    // Before it is refused: else the application could meet a closed connection, and never see why.
    let body = match timeout(BODY_TIME, bodies.read(body)).await {
        Ok(Ok(body)) => body,
        Ok(Err(Unread::TooLarge)) => return plain(StatusCode::PAYLOAD_TOO_LARGE, Bytes::new()),
        Ok(Err(Unread::Incomplete)) => return plain(StatusCode::BAD_REQUEST, Bytes::new()),
        Err(_late) => return refuse(ApiError::unavailable()),
    };
    if let Some(why) = objection(headers) {
        return refuse(ApiError::access_denied_because(why));
    }
    let Some(content_type) = content_type.filter(|_| head.method == Method::POST) else {
        return match head.method == Method::GET && head.uri.path() == "/" {
            true => plain(StatusCode::OK, "healthy: sidecar ".into()),
            false => plain(StatusCode::NOT_FOUND, UNKNOWN_OPERATION_PAGE.into()),
        };
    };
    let Some(region) = single(headers, AUTHORIZATION).and_then(signed_for) else {
        return refuse(ApiError::missing_authentication_token());
    };
    let Some(target) = target else { return refuse(ApiError::unknown_operation()) };
    let Served { answer, source } = match sidecar.hit(target, region, &body) {
        Some(hit) => hit,
        None => Box::pin(sidecar.answer(call(target, region, headers, body))).await,
    };
    sidecar.environment().metrics.answered(source);
    with_age(dress(&answer, content_type), source)
}

/// Why a request is not let in, if it is not.
fn objection(headers: &HeaderMap) -> Option<&'static str> {
    if headers.contains_key(MODE) {
        Some("The endpoint of this sidecar is a sidecar: give it that of the cluster")
    } else if headers.contains_key(ORIGIN) {
        Some("A sidecar does not answer web pages")
    } else if !single(headers, HOST).is_some_and(is_loopback) {
        Some("A sidecar answers only as localhost or 127.0.0.1")
    } else {
        None
    }
}

fn is_loopback(host: &str) -> bool {
    let name = host
        .rsplit_once(':')
        .filter(|(_, port)| !port.ends_with(']'))
        .map_or(host, |(name, _)| name);
    matches!(name, "127.0.0.1" | "localhost")
        || name.trim_matches(['[', ']']).parse().is_ok_and(|address: IpAddr| address.is_loopback())
}

fn call(target: &str, region: &str, headers: &HeaderMap, body: Bytes) -> Call {
    let passed = |name| Some((name, Bytes::copy_from_slice(headers.get(name)?.as_bytes())));
    let headers = PASSED.into_iter().filter_map(passed).collect();
    Call { target: target.to_owned(), region: region.to_owned(), headers, body }
}

fn dress(answer: &Answer, content_type: ContentType) -> Reply {
    let status = StatusCode::from_u16(answer.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    let mut reply = plain(status, answer.body.clone());
    let headers = reply.headers_mut();
    headers.insert(SERVER, HeaderValue::from_static("Stator"));
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(content_type.name()));
    headers.insert(CHECKSUM, answer.checksum.into());
    if let Some(id) =
        answer.request_id.clone().and_then(|id| HeaderValue::from_maybe_shared(id).ok())
    {
        headers.insert(REQUEST_ID, id);
    }
    reply
}

fn with_age(mut reply: Reply, source: Source) -> Reply {
    if let Some(age) = source.age() {
        reply.headers_mut().insert(AGE, age.as_secs().into());
    }
    reply
}

fn plain(status: StatusCode, body: Bytes) -> Reply {
    let mut reply = Response::new(Full::new(body));
    *reply.status_mut() = status;
    reply
}
