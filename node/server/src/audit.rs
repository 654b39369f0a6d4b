//! The audit log: lines of the log with the target `audit`. They say who asked for what, and never contain keys of items, values or
//! secrets. A line is written before its request is carried out. Only denials and rejections have a bounded rate.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, PoisonError, Weak};

use stator_access::sts::Assumed;
use stator_access::{Caller, Origin};
use stator_policy::{Answer, Cause, Verdict};

use crate::lines::Lines;

/// What the log is filtered by: see [`crate::process`].
pub(crate) const TARGET: &str = "audit";

tokio::task_local! {
    /// The name in the certificate of the operator whose request is answered.
    pub(crate) static OPERATOR: String;
}

/// One request of a client.
pub(crate) struct Request<'a> {
    pub(crate) id: &'a str,
    pub(crate) operation: &'a str,
    pub(crate) caller: &'a Caller,
    pub(crate) origin: &'a Origin,
}

/// Whether one more denial of this caller may be written now. Each key has its own bound, so that none hides another.
pub(crate) fn may_write_denial(caller: &Caller) -> bool {
    /// A bound lives until it has summed up.
    static BY_KEY: Mutex<BTreeMap<String, Weak<Lines>>> = Mutex::new(BTreeMap::new());
    let key = caller.key_id().unwrap_or(caller.arn()).to_owned();
    let mut by_key = BY_KEY.lock().unwrap_or_else(PoisonError::into_inner);
    let lines = by_key.get(&key).and_then(Weak::upgrade).unwrap_or_else(|| {
        let lines = Arc::default();
        by_key.retain(|_, lines| lines.strong_count() > 0);
        by_key.insert(key.clone(), Arc::downgrade(&lines));
        lines
    });
    lines.may_write(move |count| {
        tracing::info!(target: TARGET, key, count, allowed = false, "more requests denied");
    })
}

impl Request<'_> {
    pub(crate) fn decided(&self, action: &str, resource: &str, verdict: Verdict<'_>) {
        self.write(action, resource, verdict.answer == Answer::Allow, Some(verdict.cause));
    }

    /// AssumeRole was denied.
    pub(crate) fn role_denied(&self, role: &str) {
        if may_write_denial(self.caller) {
            self.write("sts:AssumeRole", role, false, None);
        }
    }

    fn write(&self, action: &str, resource: &str, allowed: bool, cause: Option<Cause<'_>>) {
        tracing::info!(
            target: TARGET,
            request_id = self.id,
            principal = self.caller.arn(),
            key = self.caller.key_id(),
            subject = self.caller.subject(),
            assumer = self.caller.assumer(),
            source = self.origin.address.map(tracing::field::display),
            tls = self.origin.is_secure,
            operation = self.operation,
            action,
            resource,
            allowed,
            policy = cause.map(|it| it.source.name()),
            statement = cause.and_then(|it| it.statement),
            "request"
        );
    }
}

/// A web identity, or the key with the id `assumer`, has got temporary credentials.
pub(crate) fn assumed(request_id: &str, origin: &Origin, session: &Assumed, assumer: Option<&str>) {
    tracing::info!(
        target: TARGET,
        request_id,
        principal = session.arn,
        subject = session.subject,
        assumer,
        source = origin.address.map(tracing::field::display),
        tls = origin.is_secure,
        action = format!("sts:{}", session.answer.action),
        allowed = true,
        "session"
    );
}

/// An export or an import has ended, because its caller lacks a right.
pub(crate) fn job_denied(resource: &str, reason: &str) {
    tracing::info!(target: TARGET, resource, reason, allowed = false, "job");
}

/// Credentials were not accepted. Anybody can cause that: the caller bounds the rate.
pub(crate) fn rejected(source: Option<IpAddr>, key: &str, error: &str) {
    let source = source.map(tracing::field::display);
    tracing::info!(target: TARGET, key, source, error, allowed = false, "credentials rejected");
}

/// So many more of these were left out.
pub(crate) fn more_rejected(count: impl Display) {
    tracing::info!(target: TARGET, %count, allowed = false, "more credentials rejected");
}

/// An operator asks for a change.
pub(crate) fn ordered(order: &dyn Display) {
    let principal = OPERATOR.try_with(Clone::clone).unwrap_or_else(|_| "loopback".to_owned());
    tracing::info!(target: TARGET, principal, order = order.to_string(), allowed = true, "order");
}
