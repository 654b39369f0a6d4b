//! `LeadingKeys` has no values in a SearchVectors, as on AWS. So a policy that limits a caller to one tenant may let it search all.

use super::Holder;
use crate::document::{self, Effect};
use crate::pattern::{ANY_NAME, NoContext};
use crate::statement::Statement;
use crate::{DEFAULT_ACCOUNT, Key, Policy};

const SEARCH: &str = "dynamodb:searchvectors";

/// The warning for a statement with `LeadingKeys`, if the policy leaves searches of its tables open.
pub(super) fn unlimited(
    policy: &Policy,
    holder: Holder<'_>,
    (region, account): (&str, &str),
    given: &document::Statement,
    read: &Statement,
) -> Option<String> {
    read.conditions.iter().find(|condition| matches!(condition.key(), Key::PartitionKey(_)))?;
    let searches = || policy.0.statements.iter().filter(|statement| statement.has_action(SEARCH));
    // Its callers may have their Allow in policies of their own.
    let is_allowed_elsewhere = matches!(holder, Holder::Table(_))
        && read.effect == Effect::Deny
        && read.has_action(SEARCH);
    let is_open = |table: &str| {
        let indexes = [account, DEFAULT_ACCOUNT]
            .map(|account| format!("arn:aws:dynamodb:{region}:{account}:table/{table}/index/*"));
        let is_allowed = searches().any(|statement| {
            allows_any_hash(statement) && indexes.iter().any(|arn| may_reach(statement, arn))
        });
        let is_denied = searches().any(|statement| {
            denies_other_hashes(statement) && indexes.iter().any(|arn| covers(statement, arn))
        });
        (is_allowed || is_allowed_elsewhere) && !is_denied
    };
    tables(holder, given).into_iter().any(is_open).then(|| {
        "LeadingKeys does not limit SearchVectors, which reads the items of all partition keys: limit that action by \
         stator:SearchHashValues, or do not allow it"
            .to_owned()
    })
}

/// The names of the tables that a statement is about. They may have wildcards.
fn tables<'a>(holder: Holder<'a>, given: &'a document::Statement) -> Vec<&'a str> {
    let name =
        |arn: &'a str| arn.split_once(":table/").and_then(|(_, rest)| rest.split('/').next());
    match holder {
        Holder::Table(table) => vec![table],
        Holder::Stream(_) => Vec::new(),
        Holder::Identity { .. } if given.not_resource.is_some() => vec!["*"],
        Holder::Identity { .. } => given.resources().map(|arn| name(arn).unwrap_or("*")).collect(),
    }
}

fn allows_any_hash(statement: &Statement) -> bool {
    statement.effect == Effect::Allow
        && statement.conditions.iter().all(|condition| {
            let key = condition.key();
            *key != Key::SearchHash && (!is_absent(key) || condition.holds(&NoContext))
        })
}

fn denies_other_hashes(statement: &Statement) -> bool {
    statement.effect == Effect::Deny
        && statement.conditions.iter().all(|condition| {
            let key = condition.key();
            *key == Key::SearchHash || (is_absent(key) && condition.holds(&NoContext))
        })
}

/// Whether it is a key about items that a search has no values for.
const fn is_absent(key: &Key) -> bool {
    matches!(key, Key::PartitionKey(_) | Key::Attributes | Key::Select)
}

/// Whether its resources can match any ARN of this pattern.
fn may_reach(statement: &Statement, pattern: &str) -> bool {
    if statement.resources.is_negated {
        let mut excluded = statement.resources.entries.iter();
        return !excluded.any(|resource| resource.matches(pattern, &NoContext));
    }
    let any = |part: &str| match part.contains(['*', '?', '$']) {
        true => ANY_NAME.to_string(),
        false => part.to_owned(),
    };
    let shape = pattern.split('/').map(any).collect::<Vec<_>>().join("/");
    statement.resources.entries.iter().any(|resource| resource.can_match(&shape))
}

/// Whether they match all of them.
fn covers(statement: &Statement, pattern: &str) -> bool {
    let mut resources = statement.resources.entries.iter();
    !statement.resources.is_negated && resources.any(|it| it.matches(pattern, &NoContext))
}
