//! How a `Principal` or `NotPrincipal` element names the caller.

use serde_json::Value;

use crate::json::texts;

/// The account of all callers and resources.
pub(crate) const ACCOUNT: &str = "000000000000";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Naming {
    /// By `*`, or by the ARN of the user or of the role session.
    Caller,
    /// By the role that the caller has assumed.
    Role,
    /// By the account's number or its root.
    Account,
}

/// One naming for each entry of `element` that matches `caller`.
pub(crate) fn namings(element: &Value, caller: &str) -> Vec<Naming> {
    let entries = texts(element.get("AWS").unwrap_or(element));
    entries.iter().filter_map(|entry| naming(entry, caller)).collect()
}

fn naming(entry: &str, caller: &str) -> Option<Naming> {
    if entry == "*" || entry == caller {
        Some(Naming::Caller)
    } else if role_of(caller).is_some_and(|role| role == entry) {
        Some(Naming::Role)
    } else if entry == ACCOUNT || entry == format!("arn:aws:iam::{ACCOUNT}:root") {
        Some(Naming::Account)
    } else {
        None
    }
}

/// The ARN of the role, if `caller` is a role session.
pub(crate) fn role_of(caller: &str) -> Option<String> {
    let (_, role_and_session) = caller.split_once(":assumed-role/")?;
    let (role, _) = role_and_session.split_once('/')?;
    Some(format!("arn:aws:iam::{ACCOUNT}:role/{role}"))
}
