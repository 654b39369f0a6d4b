//! What a sidecar signs with: an access key of its environment, or sessions of a role, which any node gives for a token.
//!
//! A session is replaced after half of its time, or when a node rejects it. The file of the token is read for each.

use std::env;
use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use stator_commands::output::Chain;
use stator_policy::DEFAULT_ACCOUNT;
use stator_protocol::signature::{BodyHash, Signer};
use stator_protocol::{ApiError, ErrorCode};
use stator_sidecar::{Answer, Failure};

use super::Error;
use crate::peer::tls::read_file;
use crate::{cli, clock};

/// How long a session lasts. It is renewed after half of that.
const SESSION: Duration = Duration::from_secs(3600);
/// The least time between two requests for a session.
const PAUSE: Duration = Duration::from_secs(1);
/// How long a request for a session may take.
const ASSUME_TIME: Duration = Duration::from_secs(2);

/// See the module.
pub(super) struct Credentials {
    role: Option<Role>,
    current: Mutex<Current>,
    /// Held while a session is asked for.
    turn: tokio::sync::Mutex<()>,
}

struct Role {
    name: String,
    token_file: PathBuf,
}

struct Current {
    signer: Result<Signer, ApiError>,
    /// From then on a new session is asked for.
    due: Duration,
    /// From then on the old one is of no use.
    ends: Duration,
}

impl Credentials {
    pub(super) fn new(options: &cli::Sidecar) -> Result<Self, Error> {
        let role = options.role.clone().zip(options.token_file.clone());
        let role = role.map(|(name, token_file)| Role { name, token_file });
        let current = match &role {
            Some(role) => {
                read_file(&role.token_file)?;
                Current {
                    signer: Err(role.refused("it has not asked yet")),
                    due: Duration::ZERO,
                    ends: Duration::ZERO,
                }
            }
            None => {
                Current { signer: Ok(of_environment()?), due: Duration::MAX, ends: Duration::MAX }
            }
        };
        Ok(Self { role, current: Mutex::new(current), turn: tokio::sync::Mutex::default() })
    }

    /// Gets a new session if one is due. `post` sends a form to a node.
    ///
    /// # Errors
    /// If there is none, and the node does not answer.
    pub(super) async fn renew<F>(&self, post: impl FnOnce(Bytes) -> F) -> Result<(), Failure>
    where
        F: Future<Output = Result<Answer, Failure>>,
    {
        let is_due = || clock::running() >= self.current().due;
        let Some(role) = self.role.as_ref().filter(|_| is_due()) else { return Ok(()) };
        let has_session = || clock::running() < self.current().ends;
        // While the old session lasts, only one request waits for the new one.
        let turn =
            if has_session() { self.turn.try_lock().ok() } else { Some(self.turn.lock().await) };
        if turn.is_none() || !is_due() {
            return Ok(());
        }
        let asked = clock::running();
        let assumed = tokio::time::timeout(ASSUME_TIME, role.assume(post)).await.ok().flatten();
        let (keeps_old, mut current) = (has_session(), self.current());
        match assumed {
            Some(Ok(signer)) => {
                *current =
                    Current { signer: Ok(signer), due: asked + SESSION / 2, ends: asked + SESSION };
            }
            Some(Err(_)) | None if keeps_old => current.due = clock::running() + 10 * PAUSE,
            Some(Err(refusal)) => (current.signer, current.due) = (Err(refusal), asked + PAUSE),
            None => return Err(Failure::NotSent),
        }
        Ok(())
    }

    /// The headers that sign a request.
    ///
    /// # Errors
    /// What the application gets if the sidecar has no credentials.
    pub(super) fn sign(
        &self,
        request: (&[(&str, &[u8])], &BodyHash),
        region: &str,
    ) -> Result<Vec<(&'static str, String)>, ApiError> {
        let mut current = self.current();
        let signer = current.signer.as_mut().map_err(|refusal| refusal.clone())?;
        Ok(signer.sign(request, region, clock::wall()))
    }

    /// A node has rejected a request that was signed at this time. Returns whether another session may do better.
    pub(super) fn rejected(&self, signed: Duration) -> bool {
        let mut current = self.current();
        let began = current.ends.saturating_sub(SESSION);
        if self.role.is_some() && current.signer.is_ok() && began + PAUSE < signed {
            (current.due, current.ends) = (Duration::ZERO, Duration::ZERO);
        }
        self.role.is_some()
    }

    fn current(&self) -> MutexGuard<'_, Current> {
        self.current.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Role {
    /// A session, or what the application gets instead; `None` if the node does not answer.
    async fn assume<F>(&self, post: impl FnOnce(Bytes) -> F) -> Option<Result<Signer, ApiError>>
    where
        F: Future<Output = Result<Answer, Failure>>,
    {
        let refused = |why: &str| {
            tracing::warn!(role = self.name, why, "the sidecar gets no session");
            Some(Err(self.refused(why)))
        };
        let token = match read_file(&self.token_file) {
            Ok(token) => token,
            Err(error) => return refused(&Chain(&error).to_string()),
        };
        let form = form_urlencoded::Serializer::new(String::new())
            .append_pair("Action", "AssumeRoleWithWebIdentity")
            .append_pair("RoleArn", &format!("arn:aws:iam::{DEFAULT_ACCOUNT}:role/{}", self.name))
            .append_pair("RoleSessionName", &session_name())
            .append_pair("DurationSeconds", &SESSION.as_secs().to_string())
            .append_pair("WebIdentityToken", String::from_utf8_lossy(&token).trim())
            .finish();
        let answer = post(form.into()).await.ok().filter(|answer| answer.status < 500)?;
        let xml = String::from_utf8_lossy(&answer.body);
        let text = |name| {
            let (_, rest) = xml.split_once(&format!("<{name}>"))?;
            Some(rest.split_once('<')?.0.to_owned())
        };
        match (text("AccessKeyId"), text("SecretAccessKey"), text("SessionToken")) {
            (Some(id), Some(secret), token @ Some(_)) => Some(Ok(Signer::new(id, secret, token))),
            _ => {
                refused(&text("Message").unwrap_or_else(|| "the endpoint has no roles".to_owned()))
            }
        }
    }

    fn refused(&self, why: &str) -> ApiError {
        let name = &self.name;
        let text = format!(
            "The sidecar cannot assume the role {name}: {why}. On Kubernetes it needs an AccessKey {name} whose serviceAccounts have that of this pod"
        );
        ApiError::from_parts(ErrorCode::UnrecognizedClientException, Some(text), None, None)
    }
}

/// Without a key it signs with a made-up one, which `dev` accepts.
fn of_environment() -> Result<Signer, Error> {
    let variable = |name| match env::var(name).ok().filter(|value| !value.is_empty()) {
        Some(value) if !value.bytes().all(|byte| byte.is_ascii_graphic()) => {
            Err(Error::Characters(name))
        }
        value => Ok(value),
    };
    match (variable("AWS_ACCESS_KEY_ID")?, variable("AWS_SECRET_ACCESS_KEY")?) {
        (Some(id), Some(secret)) => Ok(Signer::new(id, secret, variable("AWS_SESSION_TOKEN")?)),
        (None, None) => {
            tracing::info!(
                "no credentials, which only `dev` accepts: set AWS_ACCESS_KEY_ID, or give --role"
            );
            Ok(Signer::new("sidecar".to_owned(), "sidecar".to_owned(), None))
        }
        (Some(_), None) | (None, Some(_)) => Err(Error::HalfKey),
    }
}

/// What the audit log shows: the name of the pod.
fn session_name() -> String {
    let host = env::var("HOSTNAME").unwrap_or_default();
    let plain = host.chars().filter(|it| it.is_ascii_alphanumeric() || ['-', '.'].contains(it));
    Some(plain.take(64).collect::<String>())
        .filter(|name| name.len() >= 2)
        .unwrap_or_else(|| "sidecar".to_owned())
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use super::*;

    #[tokio::test]
    async fn a_session_is_kept_until_a_node_rejects_it() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let role = Role { name: "shop".to_owned(), token_file: file.path().to_owned() };
        let signer = Err(role.refused("it has not asked yet"));
        let current = Mutex::new(Current { signer, due: Duration::ZERO, ends: Duration::ZERO });
        let credentials = Credentials { role: Some(role), current, turn: Default::default() };
        for (is_rejected, offered, used) in
            [(false, "first", "first"), (false, "second", "first"), (true, "third", "third")]
        {
            if is_rejected {
                assert!(credentials.rejected(clock::running() + 2 * PAUSE));
            }
            let xml = format!(
                "<AccessKeyId>id</AccessKeyId><SecretAccessKey>secret</SecretAccessKey>\
                 <SessionToken>{offered}</SessionToken>"
            );
            credentials.renew(|_| ready(Ok(Answer::new(200, xml.into())))).await.unwrap();
            let headers = credentials.sign((&[], &BodyHash::of(b"")), "us-east-1").unwrap();
            assert!(headers.iter().any(|(_, value)| value == used), "{headers:?}");
        }
    }
}
