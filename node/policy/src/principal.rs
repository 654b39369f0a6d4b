//! Callers, and how resource policies name them.

use crate::{Malformed, in_default_account, is_account};

/// A caller, by all ARNs that stand for it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Principal {
    own: String,
    role: Option<String>,
    root: String,
    pub(crate) account: String,
}

/// How closely a statement names a caller.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Named {
    ByAccount,
    ByRole,
    Directly,
}

impl Principal {
    /// The holder of an access key.
    pub fn user(account: &str, name: &str) -> Self {
        let own = format!("arn:aws:iam::{account}:user/{name}");
        let root = format!("arn:aws:iam::{account}:root");
        Self { own, role: None, root, account: account.to_owned() }
    }

    /// The holder of temporary credentials.
    pub fn session(account: &str, role: &str, session: &str) -> Self {
        Self {
            own: format!("arn:aws:sts::{account}:assumed-role/{role}/{session}"),
            role: Some(format!("arn:aws:iam::{account}:role/{role}")),
            ..Self::user(account, role)
        }
    }

    /// What errors and the audit log call it.
    pub fn arn(&self) -> &str {
        &self.own
    }

    /// The ARN of its role, if it is a session.
    pub fn role(&self) -> Option<&str> {
        self.role.as_deref()
    }

    pub(crate) fn named_by(&self, name: &str) -> Option<Named> {
        let is_named = |arn: &str| {
            arn == name || in_default_account(arn, &self.account).is_some_and(|it| it == name)
        };
        if name == "*" || is_named(&self.own) {
            Some(Named::Directly)
        } else if self.role().is_some_and(is_named) {
            Some(Named::ByRole)
        } else {
            is_named(&self.root).then_some(Named::ByAccount)
        }
    }
}

/// Refuses what cannot name a caller.
pub(crate) fn check(name: &str) -> Result<(), Malformed> {
    let is_principal = match name.splitn(6, ':').collect::<Vec<_>>().as_slice() {
        ["*"] => true,
        ["arn", "aws", service, "", account, rest]
            if is_account(account) && !rest.contains(['*', '?']) =>
        {
            let parts: Vec<&str> = rest.split('/').collect();
            let is_known = matches!(
                (*service, parts.as_slice()),
                ("iam", ["root"] | ["user" | "role", _, ..]) | ("sts", ["assumed-role", _, _])
            );
            is_known && !parts.contains(&"")
        }
        _ => false,
    };
    let problem =
        "give *, an account, or the ARN of a user, a role or a session, without wildcards";
    is_principal
        .then_some(())
        .ok_or_else(|| Malformed(format!("{name:?} is no principal: {problem}")))
}
