//! Which statements apply to a request, and what the three policies decide together.

use serde_json::Value;

use crate::json::{list, texts};
use crate::pattern::{Pattern, Scope};
use crate::principal::{self, Naming};
use crate::{Answer, Question, condition};

/// Decides a request.
///
/// # Panics
///
/// May panic if a policy is malformed.
pub fn evaluate(question: &Question) -> Answer {
    let identity = applying(question.identity.as_ref(), question);
    let session = applying(question.session.as_ref(), question);
    let resource = applying(question.resource_policy.as_ref(), question);

    if !identity.iter().chain(&session).chain(&resource).all(allows) {
        return Answer::ExplicitDeny;
    }

    // Every statement that applies is an Allow from here on.
    let granted_to = |naming| {
        let mut principals = resource.iter().filter_map(|statement| statement.get("Principal"));
        principals.any(|element| principal::namings(element, &question.principal).contains(&naming))
    };
    let session_allows = question.session.is_none() || !session.is_empty();
    let identity_allows = !identity.is_empty() || granted_to(Naming::Role);
    if granted_to(Naming::Caller) || (session_allows && identity_allows) {
        Answer::Allow
    } else {
        Answer::ImplicitDeny
    }
}

fn allows(statement: &&Value) -> bool {
    statement.get("Effect").expect("an Effect") == "Allow"
}

fn applying<'a>(policy: Option<&'a Value>, question: &Question) -> Vec<&'a Value> {
    let Some(policy) = policy else { return Vec::new() };
    let has_variables = policy.get("Version").is_some_and(|version| version == "2012-10-17");
    let scope = Scope { question, has_variables };
    let statements = list(policy.get("Statement").expect("a Statement"));
    statements.iter().filter(|statement| applies(statement, scope)).collect()
}

fn applies(statement: &Value, scope: Scope<'_>) -> bool {
    let Question { principal, action, resource, .. } = scope.question;
    let names_principal = |element: &Value| !principal::namings(element, principal).is_empty();
    let spares_principal = |element: &Value| {
        principal::namings(element, principal)
            .iter()
            .any(|naming| *naming != principal::Naming::Account)
    };
    let names_action = |element: &Value| {
        let is_like =
            |text: &String| Pattern::plain(&text.to_lowercase()).is_like(&action.to_lowercase());
        texts(element).iter().any(is_like)
    };
    let names_resource = |element: &Value| {
        let texts = texts(element);
        let mut patterns = texts.iter().filter_map(|text| Pattern::resolve(text, scope));
        patterns.any(|pattern| pattern.is_like_arn(resource))
    };

    statement.get("Principal").is_none_or(names_principal)
        && !statement.get("NotPrincipal").is_some_and(spares_principal)
        && statement.get("Action").is_none_or(names_action)
        && !statement.get("NotAction").is_some_and(names_action)
        && statement.get("Resource").is_none_or(names_resource)
        && !statement.get("NotResource").is_some_and(names_resource)
        && statement.get("Condition").is_none_or(|element| condition::holds(element, scope))
}
