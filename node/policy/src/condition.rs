//! Conditions: one operator, one key, and the values of the policy.

use std::cmp::Ordering;
use std::net::IpAddr;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use ipnet::IpNet;

use crate::pattern::{ArnPattern, NoContext, Pattern, Syntax};
use crate::{Context, Key, Malformed, in_default_account, value};

#[derive(Debug)]
pub(crate) struct Condition {
    key: Key,
    /// Whether it holds if the request has no value.
    if_absent: bool,
    /// Whether all values of the request must pass, or one.
    needs_all: bool,
    /// Whether a value passes if it matches none of `values`, instead of one.
    is_negated: bool,
    values: Vec<Value>,
}

/// A value of the policy, and how that of a request is compared with it.
#[derive(Debug)]
enum Value {
    Text(Pattern),
    TextInAnyCase(Pattern),
    Arn(ArnPattern),
    Number(Comparison, f64),
    Date(Comparison, i64),
    Flag(bool),
    Binary(Vec<u8>),
    Network(IpNet),
    /// Of `Null`: whether the key is to be absent.
    Absent(bool),
}

type Comparison = fn(Ordering) -> bool;

impl Condition {
    pub(crate) fn parse(
        operator: &str,
        key: &str,
        values: impl Iterator<Item = String>,
        variables: bool,
    ) -> Result<Self, Malformed> {
        let unknown = || Malformed(format!("there is no condition operator {operator:?}"));
        let (for_all, name) = match operator.split_once(':') {
            None => (None, operator),
            Some(("ForAllValues", name)) => (Some(true), name),
            Some(("ForAnyValue", name)) => (Some(false), name),
            Some(_) => return Err(unknown()),
        };
        let (name, if_exists) =
            name.strip_suffix("IfExists").map_or((name, false), |it| (it, true));
        if name == "Null" && operator != name {
            return Err(unknown());
        }
        let (name, is_negated) = positive(name).map_or((name, false), |it| (it, true));
        let value = |text: String| Value::parse(name, &text, variables).ok_or_else(unknown)?;
        let values: Vec<Value> = values.map(value).collect::<Result<_, _>>()?;
        let needs_all = for_all.unwrap_or(is_negated);
        let wants_absent = values.iter().any(|value| matches!(value, Value::Absent(true)));
        let if_absent = if_exists || needs_all || wants_absent;
        Ok(Self { key: Key::named(key)?, if_absent, needs_all, is_negated, values })
    }

    pub(crate) const fn key(&self) -> &Key {
        &self.key
    }

    pub(crate) fn holds(&self, context: &dyn Context) -> bool {
        let given = context.values(&self.key);
        let mut passes = given.iter().map(|given| self.matches(given, context) != self.is_negated);
        match (given.is_empty(), self.needs_all) {
            (true, _) => self.if_absent,
            (false, true) => passes.all(|it| it),
            (false, false) => passes.any(|it| it),
        }
    }

    fn matches(&self, given: &str, context: &dyn Context) -> bool {
        let is_listed = |given: &str| self.values.iter().any(|value| value.matches(given, context));
        is_listed(given)
            || (self.key.names_account()
                && in_default_account(given, context.account()).is_some_and(|it| is_listed(&it)))
    }

    /// Its own key first, then those of its variables.
    pub(crate) fn keys(&self) -> Vec<&Key> {
        let mut keys = vec![&self.key];
        for value in &self.values {
            if let Value::Text(pattern) | Value::TextInAnyCase(pattern) = value {
                keys.extend(pattern.keys());
            } else if let Value::Arn(pattern) = value {
                keys.extend(pattern.keys());
            }
        }
        keys
    }

    /// Whether it lists fixed values for `key`, and none of these.
    pub(crate) fn needs_other(&self, key: &Key, values: &[&str]) -> bool {
        self.keys() == [key]
            && !self.is_negated
            && !values.iter().any(|value| self.matches(value, &NoContext))
    }

    /// Whether it keeps out a caller of which its author knows nothing.
    pub(crate) fn limits_callers(&self) -> bool {
        let unknown: [(Key, &[&str]); 4] = [
            (Key::PrincipalAccount, &["????????????"]),
            (
                Key::PrincipalArn,
                &["arn:aws:iam::????????????:user/?", "arn:aws:iam::????????????:role/?"],
            ),
            (Key::UserId, &["?", "?:?"]),
            (Key::SourceIp, &["0.0.0.1", "255.255.255.254", "::2", "ffff::1"]),
        ];
        !self.if_absent && unknown.iter().any(|(key, values)| self.needs_other(key, values))
    }
}

/// The operator that this one negates, if it does.
fn positive(name: &str) -> Option<&'static str> {
    Some(match name {
        "StringNotEquals" => "StringEquals",
        "StringNotEqualsIgnoreCase" => "StringEqualsIgnoreCase",
        "StringNotLike" => "StringLike",
        "NumericNotEquals" => "NumericEquals",
        "DateNotEquals" => "DateEquals",
        "NotIpAddress" => "IpAddress",
        "ArnNotEquals" | "ArnNotLike" => "ArnLike",
        _ => return None,
    })
}

fn comparison(name: &str) -> Option<Comparison> {
    Some(match name {
        "Equals" => Ordering::is_eq,
        "LessThan" => Ordering::is_lt,
        "LessThanEquals" => Ordering::is_le,
        "GreaterThan" => Ordering::is_gt,
        "GreaterThanEquals" => Ordering::is_ge,
        _ => return None,
    })
}

impl Value {
    /// `None` if there is no such operator.
    fn parse(operator: &str, text: &str, variables: bool) -> Option<Result<Self, Malformed>> {
        let pattern = |wildcards| Pattern::parse(text, Syntax { wildcards, variables });
        let or = |value: Option<Self>, what| {
            value.ok_or_else(|| Malformed(format!("{text:?} is not {what}")))
        };
        if let Some(name) = operator.strip_prefix("Numeric") {
            let compare = comparison(name)?;
            let number = value::number(text).map(|it| Self::Number(compare, it));
            return Some(or(number, "a number of at most 15 digits"));
        }
        if let Some(name) = operator.strip_prefix("Date") {
            let compare = comparison(name)?;
            let date = value::date(text).map(|it| Self::Date(compare, it));
            return Some(or(date, "a date such as 2027-01-31T12:00:00Z"));
        }
        Some(match operator {
            "StringEquals" => pattern(false).map(Self::Text),
            "StringEqualsIgnoreCase" => pattern(false).map(Self::TextInAnyCase),
            "StringLike" => pattern(true).map(Self::Text),
            "ArnEquals" | "ArnLike" => ArnPattern::parse(text, variables).map(Self::Arn),
            "Bool" => or(value::flag(text).map(Self::Flag), "true or false"),
            "Null" => or(value::flag(text).map(Self::Absent), "true or false"),
            "BinaryEquals" => or(BASE64_STANDARD.decode(text).ok().map(Self::Binary), "base64"),
            "IpAddress" => or(value::network(text).map(Self::Network), "an IP address or a range"),
            _ => return None,
        })
    }

    fn matches(&self, given: &str, context: &dyn Context) -> bool {
        match self {
            Self::Text(pattern) => pattern.matches(given, context),
            Self::TextInAnyCase(pattern) => pattern
                .text(context)
                .is_some_and(|text| text.to_lowercase() == given.to_lowercase()),
            Self::Arn(pattern) => pattern.matches(given, context),
            Self::Number(compare, number) => {
                value::number(given).and_then(|it| it.partial_cmp(number)).is_some_and(compare)
            }
            Self::Date(compare, date) => value::date(given).is_some_and(|it| compare(it.cmp(date))),
            Self::Flag(flag) => value::flag(given) == Some(*flag),
            Self::Binary(bytes) => BASE64_STANDARD.decode(given).is_ok_and(|it| it == *bytes),
            Self::Network(network) => given.parse::<IpAddr>().is_ok_and(|it| network.contains(&it)),
            Self::Absent(is_absent) => !is_absent,
        }
    }
}
