//! The policy language of AWS IAM, as far as DynamoDB uses it.
//!
//! ```text
//! text ──parse──► Policy ──with principal, action and resource──► Rules ──with the condition keys──► Verdict
//! ```
//!
//! [`Rules`] are what is left of all policies for one action on one resource. Keep them: most have no conditions, and then
//! deciding costs nothing.
//!
//! What this server cannot judge is refused when a document is read: operators, condition keys, kinds of principals. Only
//! statements about other services may have such parts.
//!
//! IMPORTANT: the catalog stores documents as text. A document that one version has accepted, all later ones must accept.

mod account;
mod condition;
mod document;
mod key;
mod pattern;
mod principal;
mod review;
mod rules;
mod statement;
mod value;

use std::fmt;
use std::sync::Arc;

pub use account::{DEFAULT_ACCOUNT, in_default_account, is_account};
pub use key::{Context, Key};
pub use principal::Principal;
pub use review::{Holder, Inadmissible};
pub use rules::{Answer, Cause, Identity, Policies, Rules, Source, Verdict};

use self::document::{Document, Effect};
use self::statement::Statement;

/// The most bytes of a document, white space included.
pub const DOCUMENT_BYTES: usize = 20 * 1024;

/// What a policy is attached to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// An access key, a role or a session. It names no principals.
    Identity,
    /// A table or a stream. Each statement names principals.
    Resource,
}

/// A policy that was checked. A clone shares it. Two are equal if they differ only in form.
#[derive(Clone)]
pub struct Policy(Arc<Checked>);

struct Checked {
    text: String,
    document: Document,
    statements: Vec<Arc<Statement>>,
}

/// What is wrong with a document.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Malformed(String);

impl Policy {
    /// Reads a document.
    ///
    /// # Errors
    /// The first thing that is wrong, and where.
    pub fn parse(text: &str, kind: Kind) -> Result<Self, Malformed> {
        if text.len() > DOCUMENT_BYTES {
            let length = text.len();
            return Err(Malformed(format!("it has {length} bytes, and may have {DOCUMENT_BYTES}")));
        }
        Self::stored(text, kind)
    }

    /// Reads the [`text`](Self::text) of a policy, which may be longer than what was parsed.
    ///
    /// # Errors
    /// If it is none.
    pub fn stored(text: &str, kind: Kind) -> Result<Self, Malformed> {
        let document = Document::read(text)?;
        let statements = statement::all(&document, kind)?;
        Ok(Self(Arc::new(Checked { text: document.text(), document, statements })))
    }

    /// The document without white space, and with its members in one order.
    pub fn text(&self) -> &str {
        &self.0.text
    }

    /// Whether any statement allows this action, on whatever resource.
    pub fn has_allow_for(&self, action: &str) -> bool {
        let action = action.to_lowercase();
        self.0.statements.iter().any(|it| it.effect == Effect::Allow && it.has_action(&action))
    }

    /// Whether it has a condition key that nodes below feature level 15 do not know.
    pub fn limits_searches(&self) -> bool {
        self.0.statements.iter().flat_map(|it| it.keys()).any(|key| *key == Key::SearchHash)
    }

    /// Whether it has parts that nodes below feature level 14 cannot read.
    pub fn is_extended(&self) -> bool {
        self.0.statements.iter().any(|statement| {
            statement.unread.is_some()
                || statement.keys().any(|key| matches!(key, Key::Subject(_) | Key::ScaledService))
        })
    }
}

impl PartialEq for Policy {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0) || self.text() == other.text()
    }
}

impl Eq for Policy {}

impl fmt::Debug for Policy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.text())
    }
}
