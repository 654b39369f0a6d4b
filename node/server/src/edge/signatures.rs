//! Whether a request comes from the holder of an access key: see [`stator_protocol::signature`].
//!
//! Owns the signing keys that were derived from secrets, so that a request costs a few hashes only. One is kept for each
//! access key, that of the last day, region and service seen. It counts as long as the service has that very access key: one that is revoked, or
//! whose secret is another one by now, ends with the next request.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};

use hyper::http::request::Parts;
use stator_catalog::{AccessKey, AccessKeyId};
use stator_protocol::ApiError;
use stator_protocol::signature::{BodyHash, Received, Signed, SigningKey};

use super::Service;
use crate::clock;

/// See the module.
pub(super) struct Signatures {
    /// Those that may be signed for; any if there are none.
    regions: Vec<String>,
    derived: Mutex<HashMap<AccessKeyId, Derived>>,
}

struct Derived {
    from: Arc<AccessKey>,
    scope: String,
    key: Arc<SigningKey>,
}

impl Signatures {
    pub(super) fn new(regions: Vec<String>) -> Self {
        Self { regions, derived: Mutex::default() }
    }

    /// Checks whatever needs no body: whether the request claims to be signed with a key that there is.
    ///
    /// # Errors
    /// What the client gets if not.
    pub(super) fn check_head<'a>(
        &self,
        service: &impl Service,
        head: &'a Parts,
        headers: &'a [(&'a str, &'a [u8])],
    ) -> Result<Signed<'a>, ApiError> {
        let received = Received { path: head.uri.path(), query: head.uri.query(), headers };
        let signed = Signed::read(received, &self.regions, clock::wall())?;
        known(service, &signed)?;
        Ok(signed)
    }

    /// Checks that a request was signed with this body.
    ///
    /// # Errors
    /// The answer to the client if it was not, or not with a key that the service still has.
    pub(super) fn check(
        &self,
        service: &impl Service,
        signed: &Signed<'_>,
        body: &BodyHash,
    ) -> Result<(), ApiError> {
        let known = known(service, signed)?;
        signed.verify(&self.key(service, known, signed.scope()), body)
    }

    fn key(&self, service: &impl Service, from: Arc<AccessKey>, scope: &str) -> Arc<SigningKey> {
        let derived = || self.derived.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = derived().get(&from.id)
            && Arc::ptr_eq(&known.from, &from)
            && known.scope == scope
        {
            return Arc::clone(&known.key);
        }
        let key = Arc::new(SigningKey::derive(from.secret.reveal(), scope));
        let id = from.id.clone();
        let new = Derived { from, scope: scope.to_owned(), key: Arc::clone(&key) };
        let mut derived = derived();
        if derived.insert(id, new).is_none() {
            // Those that are revoked make room.
            derived.retain(|id, _| service.access_key(id.as_str()).is_some());
        }
        key
    }
}

fn known(service: &impl Service, signed: &Signed<'_>) -> Result<Arc<AccessKey>, ApiError> {
    service.access_key(signed.access_key()).ok_or_else(ApiError::unrecognized_client)
}

/// The headers of a request, to be checked.
pub(super) fn headers(head: &Parts) -> Vec<(&str, &[u8])> {
    head.headers.iter().map(|(name, value)| (name.as_str(), value.as_bytes())).collect()
}
