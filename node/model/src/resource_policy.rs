//! The resource policies of a table and of its streams. That of the table is for its indexes too.

use std::collections::BTreeMap;

use stator_policy::{Holder, Inadmissible, Policy};

use crate::UnixMillis;

/// A policy as it is attached.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ResourcePolicy {
    /// What it says.
    pub document: Policy,
    /// `RevisionId`: when it was attached.
    pub revision: UnixMillis,
}

/// What of a table a policy is attached to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Attachment {
    /// The table.
    Table,
    /// The stream that was enabled then.
    Stream(UnixMillis),
}

impl Attachment {
    /// The same for the review of a policy, with the name of the table.
    pub const fn holder(self, table: &str) -> Holder<'_> {
        match self {
            Self::Table => Holder::Table(table),
            Self::Stream(_) => Holder::Stream(table),
        }
    }
}

/// All policies of a table.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ResourcePolicies(pub BTreeMap<Attachment, ResourcePolicy>);

/// A policy is attached or removed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PolicyUpdate {
    /// Where.
    pub attachment: Attachment,
    /// `None` removes it.
    pub document: Option<Policy>,
    /// `ExpectedRevisionId`: a revision, or [`NO_POLICY`].
    pub expected: Option<String>,
}

/// The revision that a client expects if there is to be no policy.
pub const NO_POLICY: &str = "NO_POLICY";

/// The policy is not of the revision that was expected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the policy has another revision")]
pub struct OtherRevision {
    /// `None`: there is no policy.
    pub found: Option<UnixMillis>,
}

impl ResourcePolicies {
    /// Those of a table that is yet to be made.
    pub fn declared(document: Option<Policy>) -> Self {
        let attached =
            |document| (Attachment::Table, ResourcePolicy { document, revision: UnixMillis(0) });
        Self(document.map(attached).into_iter().collect())
    }

    /// The policy that is attached there.
    pub fn document(&self, attachment: Attachment) -> Option<&Policy> {
        self.0.get(&attachment).map(|policy| &policy.document)
    }

    /// Whether a table may get these, if it or the source of its restore has `stored`.
    ///
    /// # Errors
    /// Why not.
    pub fn admit(&self, table: &str, stored: Option<&Self>) -> Result<(), Inadmissible> {
        self.0.iter().try_for_each(|(at, policy)| {
            policy.document.admit(at.holder(table), stored.and_then(|it| it.document(*at)))
        })
    }

    /// What their authors should know, in the cluster of this region and account.
    pub fn warnings(&self, table: &str, region: &str, account: &str) -> Vec<String> {
        let of_one = |(at, policy): (&Attachment, &ResourcePolicy)| {
            let kind = if *at == Attachment::Table { "resource" } else { "stream" };
            let found = policy.document.warnings(at.holder(table), region, account);
            found.into_iter().map(move |text| format!("{kind} policy: {text}"))
        };
        self.0.iter().flat_map(of_one).collect()
    }

    /// Makes an update. A document that says the same keeps its revision.
    ///
    /// # Errors
    /// If the update expects another revision.
    pub fn update(&mut self, update: &PolicyUpdate, now: UnixMillis) -> Result<(), OtherRevision> {
        let found = self.0.get(&update.attachment).map(|policy| policy.revision);
        let revision = || found.map_or(NO_POLICY.to_owned(), |found| found.0.to_string());
        if update.expected.as_ref().is_some_and(|expected| *expected != revision()) {
            return Err(OtherRevision { found });
        }
        match update.document.clone() {
            None => drop(self.0.remove(&update.attachment)),
            Some(document) if self.document(update.attachment) == Some(&document) => {}
            Some(document) => {
                // Whatever the clock does, a revision must not come twice.
                let revision = UnixMillis(now.0.max(found.map_or(0, |found| found.0 + 1)));
                self.0.insert(update.attachment, ResourcePolicy { document, revision });
            }
        }
        Ok(())
    }

    /// The update after which the table has the policy that `wanted` has. Those of streams are left to clients.
    pub fn update_to(&self, wanted: &Self) -> Option<PolicyUpdate> {
        let attachment = Attachment::Table;
        let (is, wanted) = (self.document(attachment), wanted.document(attachment));
        (is != wanted).then(|| PolicyUpdate {
            attachment,
            document: wanted.cloned(),
            expected: None,
        })
    }
}
