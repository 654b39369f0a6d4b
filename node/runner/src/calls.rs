//! The port that nodes call. It also has /healthz, /readyz and /metrics.
//!
//! A Service of Kubernetes chooses a pod for each connection. So a runner that is full says so at once and closes the connection, and
//! no connection lives long.

use std::convert::Infallible;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt as _, LengthLimitError, Limited};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{HeaderMap, Method, Request, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::server::graceful::GracefulShutdown;
use stator_trigger::webhook::{PROBLEM_HEADER, Signed, TIMEOUT_HEADER};
use tokio::net::TcpListener;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout};

use crate::metrics::Outcome;
use crate::{Call, Failure, PAYLOAD_BYTES, Reply, Runner, accept, reply, set_header};

/// A connection that is older is closed after its next answer.
const CONNECTION_TIME: Duration = Duration::from_secs(5);
/// How long a connection may be idle. Nodes close theirs before that, so no call meets one that is being closed.
const IDLE_TIME: Duration = Duration::from_secs(120);
const BODY_TIME: Duration = Duration::from_secs(10);
/// How long a call waits for a free process.
const WAIT_TIME: Duration = Duration::from_secs(1);
/// A handler is killed so long before its node stops waiting, so that a retry never runs beside it.
const MARGIN: Duration = Duration::from_millis(500);
/// How far the time of a signature may be from this machine's, as Standard Webhooks advises.
const SKEW_SECONDS: u64 = 300;

/// An answer that is no success. Its words have nothing of the event.
struct Refusal(Outcome, StatusCode, String);

impl Refusal {
    fn invalid(status: StatusCode, why: &str) -> Self {
        Self(Outcome::Refused, status, why.to_owned())
    }

    fn busy() -> Self {
        Self(Outcome::Busy, StatusCode::TOO_MANY_REQUESTS, "all processes are busy".to_owned())
    }
}

/// Serves until `end`, and then sends the answers that are left.
pub(crate) async fn serve(
    runner: &Arc<Runner>,
    listener: TcpListener,
    end: impl Future<Output = ()>,
) {
    let (mut end, connections) = (pin!(end), GracefulShutdown::new());
    loop {
        let stream = tokio::select! {
            stream = accept(&listener) => stream,
            () = &mut end => break,
        };
        let (runner, opened) = (Arc::clone(runner), Instant::now());
        let service = service_fn(move |request| {
            let runner = Arc::clone(&runner);
            async move {
                let mut reply = answer(&runner, request).await;
                if opened.elapsed() > CONNECTION_TIME || !reply.status().is_success() {
                    set_header(&mut reply, "connection", "close");
                }
                Ok::<_, Infallible>(reply)
            }
        });
        let mut http = http1::Builder::new();
        http.timer(TokioTimer::new()).header_read_timeout(IDLE_TIME);
        tokio::spawn(connections.watch(http.serve_connection(TokioIo::new(stream), service)));
    }
    drop(listener);
    // A client that does not read its answer is not waited for.
    let _ = timeout(BODY_TIME, connections.shutdown()).await;
}

async fn answer(runner: &Runner, request: Request<Incoming>) -> Reply {
    let text = |status, body: String| reply(status, "text/plain; charset=utf-8", body);
    if request.method() != Method::POST {
        return match request.uri().path() {
            "/healthz" => text(StatusCode::OK, "alive\n".to_owned()),
            "/readyz" => match runner.unready() {
                None => text(StatusCode::OK, "ready\n".to_owned()),
                Some(Refusal(_, _, why)) => text(StatusCode::SERVICE_UNAVAILABLE, why + "\n"),
            },
            "/metrics" => reply(StatusCode::OK, prometheus::TEXT_FORMAT, runner.metrics.text()),
            _ => text(StatusCode::METHOD_NOT_ALLOWED, "a call is a POST\n".to_owned()),
        };
    }
    let called = runner.call(request).await;
    runner.metrics.count(called.as_ref().map_or_else(|refusal| refusal.0, |_| Outcome::Succeeded));
    match called {
        Ok(result) => reply(StatusCode::OK, "application/json", result),
        Err(Refusal(_, status, why)) => {
            let mut reply = text(status, format!("{why}\n"));
            set_header(&mut reply, PROBLEM_HEADER, &why);
            reply
        }
    }
}

impl Runner {
    fn unready(&self) -> Option<Refusal> {
        if *self.is_stopping.borrow() {
            return Some(Refusal(
                Outcome::Busy,
                StatusCode::TOO_MANY_REQUESTS,
                "the runner stops".to_owned(),
            ));
        }
        let why = "no process of the handler has started: see the log of the runner";
        (self.metrics.started.get() == 0)
            .then(|| Refusal(Outcome::Unready, StatusCode::SERVICE_UNAVAILABLE, why.to_owned()))
    }

    async fn call(&self, request: Request<Incoming>) -> Result<Bytes, Refusal> {
        let (came, (head, body)) = (Instant::now(), request.into_parts());
        let place = self
            .unready()
            .map_or_else(|| self.places.try_acquire().map_err(|_| Refusal::busy()), Err);
        let _place = match place {
            Ok(place) => place,
            Err(refusal) => {
                discard(body).await;
                return Err(refusal);
            }
        };
        let event = read(body).await?;
        self.check(&head.headers, &event)?;
        let patience = header(&head.headers, TIMEOUT_HEADER).and_then(|it| it.parse::<u16>().ok());
        let patience =
            patience.map(|seconds| Duration::from_secs(seconds.into()).saturating_sub(MARGIN));
        // A call that has waited must not be too late for that alone.
        let wait = patience.map_or(WAIT_TIME, |patience| WAIT_TIME.min(patience / 10));
        let begun =
            timeout(wait, self.begin(event, patience.map(|patience| came + patience))).await;
        let result = begun.ok().flatten().ok_or_else(Refusal::busy)?;
        let failed = |outcome, why| Refusal(outcome, StatusCode::INTERNAL_SERVER_ERROR, why);
        result.await.unwrap_or(Err(Failure::Exited)).map_err(|failure| match failure {
            Failure::Error(kind) => {
                failed(Outcome::Failed, format!("the handler has failed with {kind}"))
            }
            Failure::Exited => {
                failed(Outcome::Exited, "the process of the handler has ended".to_owned())
            }
            Failure::TimedOut => {
                failed(Outcome::TimedOut, "the handler has timed out, and is killed".to_owned())
            }
        })
    }

    fn check(&self, headers: &HeaderMap, body: &[u8]) -> Result<(), Refusal> {
        let keys = &self.settings.keys;
        let is_signed = || {
            let unix_seconds = header(headers, "webhook-timestamp")?.parse().ok()?;
            let signed = Signed { id: header(headers, "webhook-id")?, unix_seconds, body };
            let signatures = header(headers, "webhook-signature")?;
            let is_recent =
                ((self.settings.wall)().0 / 1_000).abs_diff(unix_seconds) <= SKEW_SECONDS;
            Some(is_recent && keys.iter().any(|key| signed.is_signed_with(key, signatures)))
        };
        if !keys.is_empty() && is_signed() != Some(true) {
            let why = "the call is not signed with the WEBHOOK_SECRET of the runner, or the clocks differ";
            return Err(Refusal::invalid(StatusCode::UNAUTHORIZED, why));
        }
        // A page in a browser cannot send that type to loopback. The status is one that costs no record.
        if !header(headers, "content-type").is_some_and(|it| it.starts_with("application/json")) {
            let why = "a handler takes application/json: use the format Lambda";
            return Err(Refusal::invalid(StatusCode::FORBIDDEN, why));
        }
        Ok(())
    }

    /// Gives an event to the next free process; `None` if all have ended. It may be dropped at any time.
    async fn begin(
        &self,
        event: Bytes,
        latest: Option<Instant>,
    ) -> Option<oneshot::Receiver<Result<Bytes, Failure>>> {
        let mut free = self.free.lock().await;
        loop {
            let process = free.recv().await?;
            let (own, (result, answered)) =
                (Instant::now() + self.settings.timeout, oneshot::channel());
            let deadline = latest.map_or(own, |latest| latest.min(own));
            // The process may have ended since it was free.
            if process.send(Call { event: event.clone(), deadline, result }).is_ok() {
                return Some(answered);
            }
        }
    }
}

fn header<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name)?.to_str().ok()
}

async fn read(body: Incoming) -> Result<Bytes, Refusal> {
    match timeout(BODY_TIME, Limited::new(body, PAYLOAD_BYTES).collect()).await {
        Ok(Ok(body)) => Ok(body.to_bytes()),
        Ok(Err(error)) if error.is::<LengthLimitError>() => {
            Err(Refusal::invalid(StatusCode::PAYLOAD_TOO_LARGE, "an event has 6 MiB at most"))
        }
        Ok(Err(_)) | Err(_) => {
            Err(Refusal::invalid(StatusCode::REQUEST_TIMEOUT, "the event has not come whole"))
        }
    }
}

/// A client that still writes would see a broken connection, and not the answer.
async fn discard(body: Incoming) {
    let mut body = Limited::new(body, PAYLOAD_BYTES);
    let _ = timeout(BODY_TIME, async { while let Some(Ok(_)) = body.frame().await {} }).await;
}
