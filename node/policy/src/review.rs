//! What is wrong with a policy that can be read: statements that do not do what they seem to.
//!
//! It never decides a request. A policy that is stored counts as it is, whatever a review says of it.

mod actions;
mod refusal;
mod searches;
mod warnings;

pub use self::refusal::Inadmissible;
use crate::Policy;
use crate::document;
use crate::statement::Statement;

/// What a policy is attached to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Holder<'a> {
    /// An access key or a role.
    Identity {
        /// That of the web identities which the role trusts.
        issuer: Option<&'a str>,
    },
    /// The table of this name, with its indexes.
    Table(&'a str),
    /// A stream of the table of this name.
    Stream(&'a str),
}

impl Policy {
    /// Each statement as it was written, and as it was read.
    fn reviewed(&self) -> impl Iterator<Item = (&document::Statement, &Statement)> {
        self.0.document.statement.0.iter().zip(self.0.statements.iter().map(|it| &**it))
    }
}
