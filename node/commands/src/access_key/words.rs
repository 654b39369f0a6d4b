//! Access keys and their permissions, as people read them.

use stator_admin::api::{AccessKey, Explanation, Permission, PolicyStatement};
use stator_model::UnixMillis;

/// Each key, with its warnings below it.
pub(super) fn list(keys: &[AccessKey], now: UnixMillis) -> String {
    if keys.is_empty() {
        return "there are none: no client is answered".to_owned();
    }
    let lines = keys.iter().flat_map(|it| {
        [key(it, now)]
            .into_iter()
            .chain(it.warnings.iter().map(|text| format!("  warning: {text}")))
    });
    lines.collect::<Vec<_>>().join("\n")
}

fn key(AccessKey { id, grant, .. }: &AccessKey, now: UnixMillis) -> String {
    let Some(grant) = grant else { return id.clone() };
    let kind = if grant.is_role() { "role" } else { "user" };
    let rights = if grant.policy.is_some() { "has a policy" } else { "may do everything" };
    let assumers = grant.assumers.as_ref().filter(|it| !it.names.is_empty());
    let assumers =
        assumers.map(|it| format!(", assumable by {}", it.names.join(" and "))).unwrap_or_default();
    let end = match grant.expires.map(UnixMillis) {
        Some(end) if end <= now => format!(", EXPIRED at {end}"),
        Some(end) => format!(", until {end}"),
        None => String::new(),
    };
    format!("{id}  {kind}/{}, {rights}{assumers}{end}", grant.name.as_ref().unwrap_or(id))
}

pub(super) fn explanation(explanation: &Explanation) -> String {
    let expired =
        explanation.expired.then(|| "denied   everything: the key has expired".to_owned());
    let lines = expired.into_iter().chain(explanation.permissions.iter().map(permission));
    lines.collect::<Vec<_>>().join("\n")
}

fn permission(Permission { action, resource, allowed, decided_by, unmet }: &Permission) -> String {
    let named =
        |it: &PolicyStatement| format!("statement {} of the {} policy", it.statement, it.policy);
    let why = match decided_by {
        Some(statement) => format!("by {}", named(statement)),
        None if *allowed => "the key has no policy".to_owned(),
        None if unmet.is_empty() => "no statement allows it".to_owned(),
        None => {
            let unmet: Vec<_> = unmet.iter().map(named).collect();
            format!("it does not meet the conditions of {}", unmet.join(", or of "))
        }
    };
    format!(
        "{:9}{action} on {resource}\n{:9}{why}",
        if *allowed { "allowed" } else { "denied" },
        ""
    )
}
