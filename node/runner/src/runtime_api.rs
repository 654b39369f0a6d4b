//! Lambda's Runtime API for one process. It turns each request into a [`Message`] for the task that has the process.

use std::convert::Infallible;

use bytes::Bytes;
use http_body_util::{BodyExt as _, LengthLimitError, Limited};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Request, StatusCode};
use hyper_util::rt::TokioIo;
use serde_json::{Value, json};
use stator_model::UnixMillis;
use tokio::net::TcpListener;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;

use crate::{PAYLOAD_BYTES, Reply, accept, reply, set_header};

const PREFIX: &str = "/2018-06-01/runtime/";
/// A header or a trailer. Go reports by the trailer an error that comes while it sends its result.
const ERROR_TYPE: &str = "lambda-runtime-function-error-type";
/// The cause of an error for X-Ray stands in a header, and may have 1 MiB.
const HEAD_BYTES: usize = 2 << 20;
const TOO_LARGE: &str = "Function.ResponseSizeTooLarge";
const JSON: &str = "application/json";

/// What a handler says.
pub(crate) enum Message {
    /// It waits for an event.
    Next(oneshot::Sender<Invocation>),
    /// The result of the call with this id, or the type of its error. `is_taken` answers whether that is its call.
    Ended { id: String, result: Result<Bytes, String>, is_taken: oneshot::Sender<bool> },
    /// It cannot start, for an error of this type.
    InitError(String),
}

/// What a handler gets.
pub(crate) struct Invocation {
    pub(crate) id: String,
    pub(crate) function_arn: String,
    pub(crate) deadline: UnixMillis,
    pub(crate) event: Bytes,
}

/// Serves until it is dropped.
pub(crate) async fn serve(listener: TcpListener, messages: mpsc::Sender<Message>) -> Infallible {
    let mut connections = JoinSet::new();
    loop {
        let (stream, messages) = (accept(&listener).await, messages.clone());
        let service = service_fn(move |request| {
            let messages = messages.clone();
            async move { answer(request, &messages).await.ok_or("the call is over") }
        });
        let mut http = http1::Builder::new();
        http.max_buf_size(HEAD_BYTES).title_case_headers(true);
        connections.spawn(http.serve_connection(TokioIo::new(stream), service));
        while connections.try_join_next().is_some() {}
    }
}

/// `None` closes the connection.
async fn answer(request: Request<Incoming>, messages: &mpsc::Sender<Message>) -> Option<Reply> {
    let path = request.uri().path().strip_prefix(PREFIX).unwrap_or_default().to_owned();
    let accepted = || reply(StatusCode::ACCEPTED, JSON, r#"{"status":"OK"}"#);
    match (request.method(), path.split('/').collect::<Vec<_>>().as_slice()) {
        (&Method::GET, ["invocation", "next"]) => {
            let (give, given) = oneshot::channel();
            messages.send(Message::Next(give)).await.ok()?;
            Some(
                given.await.map_or_else(
                    |_| refusal(StatusCode::FORBIDDEN, "InvalidStateTransition"),
                    event,
                ),
            )
        }
        (&Method::POST, ["invocation", id, route @ ("response" | "error")]) => {
            let result = read(request, *route == "error").await?;
            let is_too_large = result.as_ref().is_err_and(|kind| kind == TOO_LARGE);
            let (is_taken, taken) = oneshot::channel();
            messages.send(Message::Ended { id: (*id).to_owned(), result, is_taken }).await.ok()?;
            Some(match taken.await {
                Ok(true) if is_too_large => {
                    refusal(StatusCode::PAYLOAD_TOO_LARGE, "RequestEntityTooLarge")
                }
                Ok(true) => accepted(),
                Ok(false) | Err(_) => refusal(StatusCode::BAD_REQUEST, "InvalidRequestID"),
            })
        }
        (&Method::POST, ["init", "error"]) => {
            let kind = read(request, true).await?.err().unwrap_or_default();
            messages.send(Message::InitError(kind)).await.ok()?;
            Some(accepted())
        }
        _ => Some(refusal(StatusCode::NOT_FOUND, "NotFound")),
    }
}

fn event(Invocation { id, function_arn, deadline, event }: Invocation) -> Reply {
    let mut reply = reply(StatusCode::OK, JSON, event);
    set_header(&mut reply, "lambda-runtime-aws-request-id", &id);
    set_header(&mut reply, "lambda-runtime-deadline-ms", &deadline.0.to_string());
    set_header(&mut reply, "lambda-runtime-invoked-function-arn", &function_arn);
    reply
}

fn refusal(status: StatusCode, kind: &str) -> Reply {
    reply(status, JSON, json!({"errorType": kind, "errorMessage": status.to_string()}).to_string())
}

/// The result in a request, or the type of its error; `None` if it broke off.
async fn read(request: Request<Incoming>, is_error: bool) -> Option<Result<Bytes, String>> {
    let (head, body) = request.into_parts();
    let body = match Limited::new(body, PAYLOAD_BYTES).collect().await {
        Ok(body) => body,
        Err(error) => return error.is::<LengthLimitError>().then(|| Err(TOO_LARGE.to_owned())),
    };
    let trailer =
        body.trailers().and_then(|all| all.get(ERROR_TYPE)).filter(|it| !it.is_empty()).cloned();
    let body = body.to_bytes();
    if !is_error && trailer.is_none() {
        return Some(Ok(body));
    }
    let error: Value = serde_json::from_slice(&body).unwrap_or_default();
    let named = trailer.as_ref().or(head.headers.get(ERROR_TYPE)).and_then(|it| it.to_str().ok());
    let kind = error.get("errorType").and_then(Value::as_str).or(named).unwrap_or("Unhandled");
    Some(Err(kind.chars().filter(char::is_ascii_graphic).take(100).collect()))
}
