//! Finds the caller that credentials claim to be, and keeps it for as long as the catalog has that very key.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use stator_catalog::AccessKey;
use stator_model::UnixMillis;
use stator_protocol::ApiError;

use crate::Caller;
use crate::caller::locked;
use crate::session::Session;

/// So many are kept. Then all are found anew, which takes microseconds for each.
const KEPT: usize = 10_000;

/// See the module.
pub struct Callers {
    account: String,
    kept: Mutex<BTreeMap<Box<str>, Arc<Caller>>>,
}

/// Why credentials are not accepted.
#[derive(Debug)]
pub enum Rejection {
    /// There is no such key, or the token is not sealed by a role that still trusts its holder.
    Unknown,
    /// The time of this caller is over.
    Expired(Arc<Caller>),
}

impl Rejection {
    /// What the client gets.
    pub fn error(&self) -> ApiError {
        match self {
            Self::Expired(caller) if caller.session.is_some() => ApiError::expired_token(),
            Self::Expired(_) | Self::Unknown => ApiError::unrecognized_client(),
        }
    }
}

impl Callers {
    /// Those of this account.
    pub fn new(account: &str) -> Self {
        Self { account: account.to_owned(), kept: Mutex::default() }
    }

    /// The caller with this access key id and session token. `key` finds an access key or a role as it is now. Whether the request
    /// is really from that caller, its signature says.
    ///
    /// # Errors
    /// If there is none.
    pub fn find(
        &self,
        (id, token): (&str, Option<&str>),
        key: impl Fn(&str) -> Option<Arc<AccessKey>>,
        now: UnixMillis,
    ) -> Result<Arc<Caller>, Rejection> {
        let kept = locked(&self.kept).get(id).cloned();
        let kept = kept.filter(|caller| caller.session.as_ref().and_then(Session::token) == token);
        let caller = match kept.filter(|caller| caller.is_current(&key)) {
            Some(caller) => caller,
            None => self.keep(id, self.open((id, token), key, now).ok_or(Rejection::Unknown)?),
        };
        if caller.has_expired(now) { Err(Rejection::Expired(caller)) } else { Ok(caller) }
    }

    fn open(
        &self,
        (id, token): (&str, Option<&str>),
        key: impl Fn(&str) -> Option<Arc<AccessKey>>,
        now: UnixMillis,
    ) -> Option<Caller> {
        let Some(token) = token else {
            let key = key(id).filter(|key| !key.grant.is_role())?;
            return Some(Caller::of_key(&self.account, key, now));
        };
        let session = Session::open(token, key).filter(|(session, _)| session.claims.id == id)?;
        Some(Caller::of_session(&self.account, session))
    }

    fn keep(&self, id: &str, caller: Caller) -> Arc<Caller> {
        let (caller, mut kept) = (Arc::new(caller), locked(&self.kept));
        if kept.len() >= KEPT {
            kept.clear();
        }
        kept.insert(id.into(), Arc::clone(&caller));
        caller
    }
}
