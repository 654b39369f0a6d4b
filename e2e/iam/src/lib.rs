//! What the product's evaluator of IAM policies is tested against: a second, naive evaluator
//! ([`evaluate`]), random questions ([`draw()`]), cases from AWS's documentation ([`cases()`]) and
//! documents to refuse ([`malformed()`]).
//!
//! It shares no code with the product, so that a mistake has to be made twice to go unnoticed.

mod cases;
mod condition;
mod decision;
mod draw;
mod json;
mod malformed;
mod pattern;
mod principal;
mod scalar;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use cases::{Case, cases};
pub use decision::evaluate;
pub use draw::draw;
pub use malformed::{Malformed, malformed};

/// A request and the policies that bear on it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Question {
    /// `arn:aws:iam::000000000000:user/NAME` or
    /// `arn:aws:sts::000000000000:assumed-role/ROLE/SESSION`.
    pub principal: String,
    /// The policy of the user or role. `None` allows nothing.
    pub identity: Option<Value>,
    /// The policy that was passed when the role was assumed, if any.
    pub session: Option<Value>,
    /// The policy that is attached to the resource, if any.
    pub resource_policy: Option<Value>,
    /// Such as `dynamodb:GetItem`.
    pub action: String,
    /// An ARN, or `*` for an action without a resource.
    pub resource: String,
    /// All condition keys: none is implied by the other fields. A key without values is absent.
    pub context: BTreeMap<String, Vec<String>>,
}

impl Question {
    fn values_of(&self, key: &str) -> &[String] {
        // This key has two names.
        let plain =
            |name: &str| name.to_lowercase().replace(":firstpartitionkeyvalues", ":leadingkeys");
        let entry = self
            .context
            .iter()
            .find(|(name, values)| plain(name) == plain(key) && !values.is_empty());
        entry.map_or(&[], |(_, values)| values)
    }
}

/// What the policies say of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Answer {
    /// It is allowed, and no statement denies it.
    Allow,
    /// A statement denies it.
    ExplicitDeny,
    /// No statement denies it, but it is not allowed either.
    ImplicitDeny,
}
