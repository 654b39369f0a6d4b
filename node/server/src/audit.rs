//! The audit log: lines of the log with the target `audit`. They say who asked for what, and never contain keys of items, values or
//! secrets. A line is written before its request is carried out, and none is dropped.

use std::fmt::Display;
use std::net::IpAddr;

use stator_access::{Caller, Origin};
use stator_policy::{Answer, Source, Verdict};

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

impl Request<'_> {
    pub(crate) fn decided(&self, action: &str, resource: &str, verdict: Verdict<'_>) {
        let policy = match verdict.cause.source {
            Source::Identity => "identity",
            Source::Session => "session",
            Source::Resource => "resource",
        };
        tracing::info!(
            target: TARGET,
            request_id = self.id,
            principal = self.caller.arn(),
            key = self.caller.key_id(),
            subject = self.caller.subject(),
            source = self.origin.address.map(tracing::field::display),
            tls = self.origin.is_secure,
            operation = self.operation,
            action,
            resource,
            allowed = verdict.answer == Answer::Allow,
            policy,
            statement = verdict.cause.statement,
            "request"
        );
    }
}

/// A web identity has got temporary credentials.
pub(crate) fn assumed(request_id: &str, origin: &Origin, principal: &str, subject: &str) {
    let (source, action) =
        (origin.address.map(tracing::field::display), "sts:AssumeRoleWithWebIdentity");
    tracing::info!(target: TARGET, request_id, principal, subject, source, tls = origin.is_secure, action, allowed = true, "session");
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
