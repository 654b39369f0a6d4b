//! HTTP, for all targets but Kafka. No address is cached: each new connection looks its name up.

use std::io;
use std::net::SocketAddr;

use bytes::Bytes;
use http::{HeaderMap, StatusCode};
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use reqwest::{Certificate, ClientBuilder, redirect};
use stator_trigger::{Answer, address};
use tokio::net::lookup_host;
use tower::BoxError;
use tower::util::MapResultLayer;
use url::Url;

use crate::{CONNECT_TIME, cause};

/// Bytes of an answer, at most, as with Lambda.
const ANSWER_BYTES: usize = 6 << 20;

pub(crate) struct Web(reqwest::Client);

pub(crate) struct Response {
    pub(crate) status: StatusCode,
    pub(crate) headers: HeaderMap,
    pub(crate) body: Bytes,
}

impl Web {
    pub(crate) fn new(authorities: Option<&str>) -> Result<Self, Answer> {
        Self::with(authorities, reqwest::Client::builder)
    }

    fn with(authorities: Option<&str>, begin: fn() -> ClientBuilder) -> Result<Self, Answer> {
        let unusable = |error: reqwest::Error| {
            Answer::Unavailable(format!("no client can be made: {}", cause(&error)))
        };
        let authorities = Certificate::from_pem_bundle(authorities.unwrap_or_default().as_bytes())
            .map_err(unusable)?;
        let builder = || {
            let builder =
                begin().redirect(redirect::Policy::none()).no_proxy().dns_resolver(Resolver);
            builder
                .connect_timeout(CONNECT_TIME)
                .user_agent(concat!("stator/", env!("CARGO_PKG_VERSION")))
        };
        // A machine may have no public authorities at all.
        let client = builder().tls_certs_merge(authorities.clone()).build();
        client
            .or_else(|_| builder().tls_certs_only(authorities).build())
            .map(Self)
            .map_err(unusable)
    }

    pub(crate) async fn post(
        &self,
        url: &Url,
        headers: HeaderMap,
        body: Bytes,
    ) -> Result<Response, Answer> {
        let broken = |error: reqwest::Error| match error.is_connect() {
            true => {
                Answer::Unavailable(format!("it is not reached: {}", cause(&error.without_url())))
            }
            false => {
                Answer::Unanswered(format!("the call broke off: {}", cause(&error.without_url())))
            }
        };
        let mut response =
            self.0.post(url.clone()).headers(headers).body(body).send().await.map_err(broken)?;
        let mut body = Vec::new();
        while let Some(piece) = response.chunk().await.map_err(broken)? {
            if body.len() + piece.len() > ANSWER_BYTES {
                return Err(Answer::Failed(format!(
                    "its answer has more than {} MiB",
                    ANSWER_BYTES >> 20
                )));
            }
            body.extend_from_slice(&piece);
        }
        Ok(Response {
            status: response.status(),
            headers: std::mem::take(response.headers_mut()),
            body: body.into(),
        })
    }
}

/// What a status means that is no success. Records are not given up because an address or a right is wrong.
pub(crate) fn refusal(status: StatusCode, detail: Option<&str>) -> Answer {
    let detail = detail
        .map(|it| format!(": {}", it.chars().take(200).collect::<String>()))
        .unwrap_or_default();
    let text = format!("it answers {status}{detail}");
    match status.as_u16() {
        300..=399 => Answer::Unavailable(format!("{text}, and no redirect is followed")),
        401 | 403 | 404 | 405 | 408 | 409 | 410 | 429 | 502 | 503 => Answer::Unavailable(text),
        413 => Answer::TooLarge(text),
        // A gateway has stopped to wait for it.
        504 => Answer::Unanswered(text),
        _ => Answer::Failed(text),
    }
}

/// How a probe ends that has its connection.
const CONNECTED: &str = "the probe is connected";

/// Connects, with TLS if the URL says so, and sends nothing: any request might be taken for a call.
pub(crate) async fn probe(url: &Url, authorities: Option<&str>) -> Result<Answer, Answer> {
    fn hang_up<T>(connection: Result<T, BoxError>) -> Result<T, BoxError> {
        connection.and(Err(CONNECTED.into()))
    }
    let begin = || reqwest::Client::builder().connector_layer(MapResultLayer::new(hang_up));
    let called = Web::with(authorities, begin)?.post(url, HeaderMap::new(), Bytes::new()).await;
    match called {
        Err(answer) if answer.problem().is_some_and(|why| !why.ends_with(CONNECTED)) => Err(answer),
        Ok(_) | Err(_) => Ok(Answer::Taken(Bytes::new())),
    }
}

/// The addresses of `HOST:PORT` that may be called.
pub(crate) async fn look_up(place: &str) -> io::Result<Vec<SocketAddr>> {
    let all: Vec<_> = lookup_host(place).await?.collect();
    if all.iter().all(|it| address::is_allowed(it.ip())) {
        Ok(all)
    } else {
        Err(io::Error::other(address::REFUSED))
    }
}

struct Resolver;

impl Resolve for Resolver {
    fn resolve(&self, name: Name) -> Resolving {
        Box::pin(async move {
            Ok(Box::new(look_up(&format!("{}:0", name.as_str())).await?.into_iter()) as Addrs)
        })
    }
}
