//! The token for Vault: read from a file or got by a login, and renewed by the first call after half of its lifetime.

use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use reqwest::StatusCode;
use serde_json::{Value, json};
use stator_model::Hidden;
use tokio::time::Instant;

use super::api::{Api, Failure};
use crate::service::read;

/// When to try again to renew a token that has no lifetime, or may not be renewed.
const RETRY_AFTER: Duration = Duration::from_mins(10);

/// Where the token comes from. Clones share the token.
#[derive(Clone, Debug)]
pub struct Token {
    file: PathBuf,
    login: Option<Login>,
    lease: Arc<Mutex<Option<Lease>>>,
}

/// A role of the auth method `kubernetes` or `jwt`.
#[derive(Clone, Debug)]
pub struct Login {
    /// Where the method is mounted.
    pub mount: String,
    /// The name of the role.
    pub role: String,
}

#[derive(Clone, Debug)]
struct Lease {
    token: Hidden<String>,
    renew_at: Instant,
}

impl Token {
    /// The token in this file, or the one that a login with the JWT in this file returns.
    pub fn new(file: PathBuf, login: Option<Login>) -> Self {
        Self { file, login, lease: Arc::default() }
    }

    pub(super) async fn current(&self, api: &Api<'_>) -> Result<String, Failure> {
        let lease = self.lease().clone();
        let token = match (&self.login, &lease) {
            (None, _) => read(&self.file).map_err(Failure::Other)?,
            (Some(_), Some(lease)) => lease.token.0.clone(),
            (Some(login), None) => return self.log_in(login, api).await,
        };
        if lease.is_none_or(|it| it.token.0 != token || it.renew_at <= Instant::now()) {
            let answer = match api.post("auth/token/renew-self", Some(&token), &json!({})).await {
                // It may still be valid.
                Err(Failure::Refused {
                    status: StatusCode::BAD_REQUEST | StatusCode::FORBIDDEN,
                    ..
                }) => Value::Null,
                answer => answer?,
            };
            self.keep(&token, &answer);
        }
        Ok(token)
    }

    /// Drops the token of a login, so that the next call logs in again. Returns whether there was one.
    pub(super) fn log_out(&self) -> bool {
        self.login.is_some() && self.lease().take().is_some()
    }

    async fn log_in(
        &self,
        Login { mount, role }: &Login,
        api: &Api<'_>,
    ) -> Result<String, Failure> {
        let failed = |why| Failure::Other(format!("the login as {role:?} at auth/{mount}: {why}"));
        let body = json!({"role": role, "jwt": read(&self.file).map_err(failed)?});
        let answer = api.post(&format!("auth/{mount}/login"), None, &body).await;
        let answer = answer.map_err(|failure| failed(failure.to_string()))?;
        let token = answer.pointer("/auth/client_token").and_then(Value::as_str);
        let token = token.ok_or_else(|| failed("the answer has no token".to_owned()))?;
        self.keep(token, &answer);
        Ok(token.to_owned())
    }

    fn keep(&self, token: &str, answer: &Value) {
        let seconds = answer.pointer("/auth/lease_duration").and_then(Value::as_u64);
        let seconds = seconds.and_then(|it| u32::try_from(it).ok()).filter(|it| *it > 0);
        let wait = seconds.map_or(RETRY_AFTER, |it| Duration::from_secs(it.into()) / 2);
        *self.lease() =
            Some(Lease { token: Hidden(token.to_owned()), renew_at: Instant::now() + wait });
    }

    fn lease(&self) -> MutexGuard<'_, Option<Lease>> {
        self.lease.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
