//! Who a request comes from: see [`stator_protocol::signature`] and [`stator_access`].
//!
//! Failures are counted by the key that they claim, and have no other effect: anybody can claim any key.

use std::sync::Arc;

use stator_access::{Caller, Origin, Rejection};
use stator_protocol::ApiError;
use stator_protocol::signature::{BodyHash, Received, Signed};

use super::head::{Field, Head};
use super::{Client, Edge, Service};
use crate::audit;

/// What metrics and the audit log call a key that the cluster does not have.
pub(super) const UNKNOWN: &str = "unknown";

/// A request whose head claims to be signed by a caller that there is.
pub(super) struct Claim<'a> {
    signed: Signed<'a>,
    caller: Arc<Caller>,
}

impl<S: Service> Edge<S> {
    /// Checks whatever needs no body. `regions` are those that may be signed for; any if there are none.
    ///
    /// # Errors
    /// What the client gets.
    pub(super) fn check_head<'a>(
        &self,
        regions: &[String],
        (head, headers): (&'a Head<'a>, &'a [(&'a str, &'a [u8])]),
        (client, origin): (&Client, &Origin),
    ) -> Result<Claim<'a>, ApiError> {
        let received = Received { path: head.uri.path(), query: head.uri.query(), headers };
        // Any of these times may be the right one.
        let read = |at| Signed::read(received, regions, at);
        let by_others = |error| {
            read(self.service.steady()).or_else(|_| read(crate::clock::wall())).map_err(|_| error)
        };
        let signed = read(origin.at).or_else(by_others).map_err(|error| {
            let known = self.service.access_key(client);
            self.rejected(known.as_ref().map(|key| key.id.as_str()), origin, error)
        })?;
        Ok(Claim { caller: self.find(&signed, origin)?, signed })
    }

    /// The caller, if it has signed the request with this body.
    ///
    /// # Errors
    /// What the client gets.
    pub(super) fn check_body(
        &self,
        claim: Claim<'_>,
        body: &BodyHash,
        origin: &Origin,
    ) -> Result<Arc<Caller>, ApiError> {
        let Claim { signed, mut caller } = claim;
        // A body may take long to come.
        if !caller.is_current(|id| self.service.access_key(id)) {
            caller = self.find(&signed, origin)?;
        }
        let key = caller.signing_key(signed.scope()).ok_or_else(ApiError::unrecognized_client)?;
        match signed.verify(&key, body) {
            Ok(()) => Ok(caller),
            Err(error) => Err(self.rejected(caller.key_id(), origin, error)),
        }
    }

    /// Where signatures are not checked: the caller that a request names, if there is one, so that policies can be tried out.
    pub(super) fn claimed(
        &self,
        head: &Head<'_>,
        (client, origin): (&Client, &Origin),
    ) -> Arc<Caller> {
        let token = head.first(Field::Token).and_then(|token| str::from_utf8(token).ok());
        let found = self.callers.find((client, token), |id| self.service.access_key(id), origin.at);
        found.unwrap_or_else(|_| Arc::clone(&self.anybody))
    }

    fn find(&self, signed: &Signed<'_>, origin: &Origin) -> Result<Arc<Caller>, ApiError> {
        let credentials = (signed.access_key(), signed.token());
        self.callers.find(credentials, |id| self.service.access_key(id), origin.at).map_err(
            |rejection| {
                let key = match &rejection {
                    Rejection::Expired(caller) => caller.key_id(),
                    Rejection::Unknown => None,
                };
                self.rejected(key, origin, rejection.error())
            },
        )
    }

    fn rejected(&self, key: Option<&str>, origin: &Origin, error: ApiError) -> ApiError {
        self.note_rejection(key.unwrap_or(UNKNOWN), origin, error.code().name());
        error
    }

    /// `key` must be one that the cluster has, or [`UNKNOWN`]: it becomes a label.
    pub(super) fn note_rejection(&self, key: &str, origin: &Origin, code: &str) {
        self.metrics.rejected(key, code);
        if self.rejections.may_write(audit::more_rejected) {
            audit::rejected(origin.address, key, code);
        }
    }
}
