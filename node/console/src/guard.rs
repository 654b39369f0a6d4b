//! Keeps other web pages, and other users of the machine, away from the credentials.

use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use axum::extract::{Path, Request, State};
use axum::http::header::{AUTHORIZATION, HOST, ORIGIN};
use axum::http::uri::Authority;
use axum::http::{HeaderMap, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Redirect, Response};
use sha2::{Digest, Sha256};
use stator_commands::system;

use crate::api::Refusal;

/// With Trusted Types and no policy, a browser refuses to parse any string as markup or as a script.
const HEADERS: [(&str, &str); 6] = [
    (
        "content-security-policy",
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; \
         form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'",
    ),
    ("cache-control", "no-store"),
    ("cross-origin-opener-policy", "same-origin"),
    ("cross-origin-resource-policy", "same-origin"),
    ("referrer-policy", "same-origin"),
    ("x-content-type-options", "nosniff"),
];

/// Refuses requests of other pages, also if their host names resolve to this machine.
pub(crate) async fn origin(request: Request, next: Next) -> Response {
    if is_own(request.headers()) != Some(true) {
        let message = "The console answers only its own pages, at localhost or 127.0.0.1.";
        return (HEADERS, Refusal(StatusCode::FORBIDDEN, message.to_owned())).into_response();
    }
    (HEADERS, next.run(request).await).into_response()
}

/// Any port will do: it may be forwarded.
fn is_own(headers: &HeaderMap) -> Option<bool> {
    let host = Authority::try_from(headers.get(HOST)?.as_bytes()).ok()?;
    let name = host.host().trim_matches(['[', ']']);
    let is_local = name == "localhost" || name.parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
    Some(is_local && headers.get(ORIGIN).is_none_or(|origin| *origin == format!("http://{host}")))
}

/// The token of a console, and a ticket that can be exchanged for it once.
pub(crate) struct Tokens {
    token: String,
    ticket: Mutex<Option<String>>,
}

impl Tokens {
    pub(crate) fn new() -> Self {
        Self { token: random(), ticket: Mutex::default() }
    }

    pub(crate) fn fragment(&self) -> String {
        format!("/#token={}", self.token)
    }

    pub(crate) fn new_ticket(&self) -> String {
        self.ticket().insert(random()).clone()
    }

    fn ticket(&self) -> MutexGuard<'_, Option<String>> {
        self.ticket.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn random() -> String {
    format!("{:032x}", u128::from_be_bytes(system::secret()))
}

/// The time of a comparison of digests says nothing about the secret.
fn is_same(given: &[u8], secret: &str) -> bool {
    Sha256::digest(given) == Sha256::digest(secret)
}

pub(crate) async fn redeem(
    State(tokens): State<Arc<Tokens>>,
    Path(given): Path<String>,
) -> Redirect {
    let ticket = tokens.ticket().take_if(|ticket| is_same(given.as_bytes(), ticket));
    Redirect::to(&ticket.map_or("/".to_owned(), |_| tokens.fragment()))
}

/// Refuses requests without the token. It is not a cookie, because browsers send those to all ports of a host.
pub(crate) async fn token(
    State(tokens): State<Arc<Tokens>>,
    request: Request,
    next: Next,
) -> Response {
    let given =
        request.headers().get(AUTHORIZATION).and_then(|it| it.as_bytes().strip_prefix(b"Bearer "));
    if !given.is_some_and(|given| is_same(given, &tokens.token)) {
        let message =
            "Open the link that the console printed when it started. It has a new token each time.";
        return Refusal(StatusCode::UNAUTHORIZED, message.to_owned()).into_response();
    }
    next.run(request).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_ticket_gives_the_token_once() {
        let tokens = Arc::new(Tokens::new());
        let ticket = tokens.new_ticket();
        for (given, expected) in [("other", "/"), (&ticket, &tokens.fragment()), (&ticket, "/")] {
            assert_eq!(
                redeem(State(Arc::clone(&tokens)), Path(given.to_owned())).await.location(),
                expected
            );
        }
    }
}
