//! The `Condition` element: its operators, their prefixes and their suffix.

use std::cmp::Ordering::{self, Equal, Greater, Less};

use serde_json::Value;

use crate::json::texts;
use crate::pattern::{Pattern, Scope};
use crate::scalar::{Network, address, binary, boolean, date, number};

pub(crate) fn holds(element: &Value, scope: Scope<'_>) -> bool {
    element.as_object().expect("operators").iter().all(|(operator, keys)| {
        keys.as_object().expect("keys").iter().all(|(key, listed)| {
            key_holds(operator, &texts(listed), scope.question.values_of(key), scope)
        })
    })
}

/// `listed` are the values of the policy, `given` those of the request.
fn key_holds(operator: &str, listed: &[String], given: &[String], scope: Scope<'_>) -> bool {
    if operator == "Null" {
        return listed.iter().any(|listed| boolean(listed) == Some(given.is_empty()));
    }
    if operator.ends_with("IfExists") && given.is_empty() {
        return true;
    }
    let operator = operator.trim_end_matches("IfExists");
    let (prefix, operator) = operator.split_once(':').unwrap_or(("", operator));
    let negated = operator.contains("Not");
    let positive = operator.replace("Not", "");
    let passes = |given: &String| {
        listed.iter().any(|listed| matches(&positive, listed, given, scope)) != negated
    };
    // For an absent key `all` is true and `any` is false, as the language wants it.
    match (prefix, negated) {
        ("ForAllValues", _) | ("", true) => given.iter().all(passes),
        ("ForAnyValue", _) | ("", false) => given.iter().any(passes),
        _ => panic!("unknown prefix {prefix}"),
    }
}

fn matches(operator: &str, listed: &str, given: &str, scope: Scope<'_>) -> bool {
    let pattern = || Pattern::resolve(listed, scope);
    let ordered = |read: fn(&str) -> Option<i128>, accepted: &[Ordering]| {
        let listed = read(listed).expect("a number or a date");
        read(given).is_some_and(|given| accepted.contains(&given.cmp(&listed)))
    };
    match operator {
        "StringEquals" => pattern().is_some_and(|pattern| pattern.text() == given),
        "StringEqualsIgnoreCase" => {
            pattern().is_some_and(|pattern| pattern.text().to_lowercase() == given.to_lowercase())
        }
        "StringLike" => pattern().is_some_and(|pattern| pattern.is_like(given)),
        "ArnEquals" | "ArnLike" => pattern().is_some_and(|pattern| pattern.is_like_arn(given)),
        "NumericEquals" => ordered(number, &[Equal]),
        "NumericLessThan" => ordered(number, &[Less]),
        "NumericLessThanEquals" => ordered(number, &[Less, Equal]),
        "NumericGreaterThan" => ordered(number, &[Greater]),
        "NumericGreaterThanEquals" => ordered(number, &[Greater, Equal]),
        "DateEquals" => ordered(date, &[Equal]),
        "DateLessThan" => ordered(date, &[Less]),
        "DateLessThanEquals" => ordered(date, &[Less, Equal]),
        "DateGreaterThan" => ordered(date, &[Greater]),
        "DateGreaterThanEquals" => ordered(date, &[Greater, Equal]),
        "Bool" => boolean(given) == Some(boolean(listed).expect("a boolean")),
        "BinaryEquals" => binary(given) == Some(binary(listed).expect("base64")),
        "IpAddress" => {
            let network = Network::read(listed).expect("a network");
            address(given).is_some_and(|address| network.contains(&address))
        }
        _ => panic!("unknown operator {operator}"),
    }
}
