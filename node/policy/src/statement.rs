//! Statements, checked.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::condition::Condition;
use crate::document::{self, Document, Effect, Many, Principals, Version};
use crate::pattern::{ArnPattern, NoContext, Pattern, Syntax};
use crate::principal::{self, Named};
use crate::{Context, Key, Kind, Malformed, Principal};

#[derive(Debug)]
pub(crate) struct Statement {
    /// Its `Sid`, or its number.
    pub(crate) name: String,
    pub(crate) effect: Effect,
    /// `None` in an identity policy.
    pub(crate) principals: Option<Listed<String>>,
    /// In lower case.
    pub(crate) actions: Listed<Pattern>,
    pub(crate) resources: Listed<ArnPattern>,
    pub(crate) conditions: Vec<Condition>,
    /// The first part that cannot be judged here, in a statement about other services. Such an Allow allows nothing, and such a Deny
    /// denies as if that part matched.
    pub(crate) unread: Option<Malformed>,
}

/// `Action` or `NotAction`, and likewise for resources and principals.
#[derive(Debug)]
pub(crate) struct Listed<T> {
    pub(crate) entries: Vec<T>,
    pub(crate) is_negated: bool,
}

/// The resource of a request.
#[derive(Debug)]
pub(crate) struct Resource {
    pub(crate) arn: String,
    /// The same in the default account.
    pub(crate) alias: Option<String>,
}

pub(crate) fn all(document: &Document, kind: Kind) -> Result<Vec<Arc<Statement>>, Malformed> {
    let variables = document.version == Some(Version::WithVariables);
    let mut ids = BTreeSet::new();
    let checked = |(number, given): (usize, &document::Statement)| {
        let id = given.sid.clone().filter(|id| !id.is_empty());
        if let Some(id) = id.as_ref().filter(|id| !ids.insert((*id).clone())) {
            return Err(Malformed(format!(
                "The Statement Ids in the policy are not unique: {id:?}"
            )));
        }
        let name = id.unwrap_or_else(|| number.to_string());
        let placed = |Malformed(problem)| Malformed(format!("statement {name}: {problem}"));
        Statement::new(name.clone(), given, kind, variables).map(Arc::new).map_err(placed)
    };
    (1..).zip(&document.statement.0).map(checked).collect()
}

impl Statement {
    fn new(
        name: String,
        given: &document::Statement,
        kind: Kind,
        variables: bool,
    ) -> Result<Self, Malformed> {
        let (actions, is_negated) = one_of("Action", &given.action, &given.not_action)?;
        let actions = Listed::new(actions, is_negated, action)?;
        let (resources, is_negated) = one_of("Resource", &given.resource, &given.not_resource)?;
        let resources = Listed::new(resources, is_negated, |it| ArnPattern::parse(it, variables));
        let mut unread = resources.as_ref().err().cloned();
        let mut resources = resources.unwrap_or(Listed::ALL);
        let mut conditions = Vec::new();
        for (operator, keys) in given.condition.iter().flat_map(|all| &all.0) {
            if keys.0.is_empty() {
                return Err(Malformed(format!("the condition {operator} has no key")));
            }
            for (key, values) in &keys.0 {
                let values = values.0.iter().map(ToString::to_string);
                match Condition::parse(operator, key, values, variables) {
                    Ok(condition) => conditions.push(condition),
                    Err(problem) => unread = unread.or(Some(problem)),
                }
            }
        }
        match unread {
            Some(problem) if given.is_about_dynamodb() => return Err(problem),
            Some(_) if given.effect == Effect::Allow => resources = Listed::NONE,
            Some(_) | None => {}
        }
        let principals = principals(given, kind)?;
        Ok(Self { name, effect: given.effect, principals, actions, resources, conditions, unread })
    }

    /// `None` if it is not about this caller.
    pub(crate) fn names(&self, principal: &Principal) -> Option<Named> {
        let Some(listed) = &self.principals else { return Some(Named::ByRole) };
        let closest = listed.entries.iter().filter_map(|name| principal.named_by(name)).max();
        if !listed.is_negated {
            return closest;
        }
        // AWS asks to list the account beside the callers that are spared. It must not spare all others.
        closest.is_none_or(|named| named == Named::ByAccount).then_some(Named::Directly)
    }

    /// The keys of its conditions and variables.
    pub(crate) fn keys(&self) -> impl Iterator<Item = &Key> {
        let of_resources = self.resources.entries.iter().flat_map(ArnPattern::keys);
        of_resources.chain(self.conditions.iter().flat_map(Condition::keys))
    }

    /// Whether it is about this action, in lower case.
    pub(crate) fn has_action(&self, action: &str) -> bool {
        self.actions.has(|pattern| pattern.matches(action, &NoContext))
    }

    /// Whether it can apply to this action, in lower case, on this resource.
    pub(crate) fn may_apply(&self, action: &str, resource: &Resource) -> bool {
        self.has_action(action) && (self.has_variables() || self.is_about(resource, &NoContext))
    }

    /// Whether it always applies where it [may](Self::may_apply).
    pub(crate) fn is_unconditional(&self) -> bool {
        self.conditions.is_empty() && !self.has_variables()
    }

    /// Whether it applies where it [may](Self::may_apply).
    pub(crate) fn applies(&self, resource: &Resource, context: &dyn Context) -> bool {
        self.reaches(resource, context)
            && self.conditions.iter().all(|condition| condition.holds(context))
    }

    /// Likewise, if its conditions hold.
    pub(crate) fn reaches(&self, resource: &Resource, context: &dyn Context) -> bool {
        !self.has_variables() || self.is_about(resource, context)
    }

    fn has_variables(&self) -> bool {
        self.resources.entries.iter().any(|pattern| pattern.keys().next().is_some())
    }

    fn is_about(&self, resource: &Resource, context: &dyn Context) -> bool {
        let names = || [&resource.arn].into_iter().chain(&resource.alias);
        self.resources.has(|pattern| names().any(|arn| pattern.matches(arn, context)))
    }
}

impl<T> Listed<T> {
    const ALL: Self = Self { entries: Vec::new(), is_negated: true };
    const NONE: Self = Self { entries: Vec::new(), is_negated: false };

    fn new(
        given: &Many<String>,
        is_negated: bool,
        parse: impl Fn(&str) -> Result<T, Malformed>,
    ) -> Result<Self, Malformed> {
        Ok(Self {
            entries: given.0.iter().map(|it| parse(it)).collect::<Result<_, _>>()?,
            is_negated,
        })
    }

    fn has(&self, matches: impl Fn(&T) -> bool) -> bool {
        self.entries.iter().any(matches) != self.is_negated
    }
}

/// The one that is given, and whether that is the negated one.
fn one_of<'a, T>(
    name: &str,
    plain: &'a Option<T>,
    not: &'a Option<T>,
) -> Result<(&'a T, bool), Malformed> {
    match (plain, not) {
        (Some(plain), None) => Ok((plain, false)),
        (None, Some(not)) => Ok((not, true)),
        (None, None) => Err(Malformed(format!("Missing required field {name}"))),
        (Some(_), Some(_)) => Err(Malformed(format!("it needs either {name} or Not{name}"))),
    }
}

fn action(text: &str) -> Result<Pattern, Malformed> {
    let has_parts = |(service, name): (&str, &str)| {
        !service.is_empty() && !name.is_empty() && !name.contains(':')
    };
    if text != "*" && !text.split_once(':').is_some_and(has_parts) {
        return Err(Malformed(format!("{text:?} is no action: give one such as dynamodb:GetItem")));
    }
    Pattern::parse(&text.to_lowercase(), Syntax { wildcards: true, variables: false })
}

/// Whether the service of an action, which may have wildcards, can be DynamoDB.
pub(crate) fn is_of_dynamodb(action: &str) -> bool {
    let service = action.split(':').next().unwrap_or_default().to_lowercase();
    Pattern::parse(&service, Syntax { wildcards: true, variables: false })
        .is_ok_and(|service| service.matches("dynamodb", &NoContext))
}

fn principals(
    given: &document::Statement,
    kind: Kind,
) -> Result<Option<Listed<String>>, Malformed> {
    if kind == Kind::Identity {
        return match given.principal.as_ref().or(given.not_principal.as_ref()) {
            Some(_) => Err(Malformed("only a resource policy names principals".to_owned())),
            None => Ok(None),
        };
    }
    let (principals, is_negated) = one_of("Principal", &given.principal, &given.not_principal)?;
    if is_negated && given.effect == Effect::Allow {
        return Err(Malformed("NotPrincipal needs the effect Deny".to_owned()));
    }
    Ok(Some(match principals {
        Principals::Everyone(_) => Listed { entries: vec!["*".to_owned()], is_negated },
        Principals::Named { aws } => {
            Listed::new(aws, is_negated, |name| principal::check(name).map(|()| name.to_owned()))?
        }
    }))
}
