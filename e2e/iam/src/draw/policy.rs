//! Random policies about one request.

use fastrand::Rng;
use serde_json::{Map, Value};

use super::choice::{blur, in_any_case, one_or_list, percent, pick};
use super::vocabulary::{ACTION_PATTERNS, ACTIONS, PRINCIPALS, STRING, Subject, Words};
use crate::Question;
use crate::principal::role_of;

/// A condition key, and what its values are about in this question.
#[derive(Clone, Copy)]
pub(super) struct Key {
    pub(super) name: &'static str,
    pub(super) subject: Subject,
}

pub(super) struct Author<'a> {
    pub(super) request: &'a Question,
    /// Patterns that are close to the request's resource.
    pub(super) resources: Words,
    /// The keys that conditions test.
    pub(super) keys: &'a [Key],
}

impl Author<'_> {
    pub(super) fn policy(&self, random: &mut Rng, is_resource_policy: bool) -> Value {
        let mut policy = Map::new();
        if percent(random, 92) {
            let version = if percent(random, 92) { "2012-10-17" } else { "2008-10-17" };
            policy.insert("Version".into(), version.into());
        }
        if percent(random, 10) {
            policy.insert("Id".into(), "drawn".into());
        }
        let mut number = 0;
        let statements = one_or_list(random, |random| {
            number += 1;
            self.statement(random, number, is_resource_policy)
        });
        policy.insert("Statement".into(), statements);
        policy.into()
    }

    fn statement(&self, random: &mut Rng, number: u8, is_resource_policy: bool) -> Value {
        let mut statement = Map::new();
        let mut set = |name: &str, value: Value| statement.insert(name.to_owned(), value);
        if percent(random, 20) {
            let sid = if random.bool() { format!("S{number}") } else { String::new() };
            set("Sid", sid.into());
        }
        let denies = percent(random, 30);
        set("Effect", if denies { "Deny" } else { "Allow" }.into());
        if is_resource_policy {
            let name = if denies && percent(random, 35) { "NotPrincipal" } else { "Principal" };
            set(name, self.principals(random));
        }
        let name = if percent(random, 12) { "NotAction" } else { "Action" };
        set(name, one_or_list(random, |random| self.action(random).into()));
        let name = if percent(random, 12) { "NotResource" } else { "Resource" };
        set(name, one_or_list(random, |random| self.resource(random).into()));
        if percent(random, 65) {
            set("Condition", self.condition(random));
        }
        statement.into()
    }

    fn principals(&self, random: &mut Rng) -> Value {
        if percent(random, 12) {
            return "*".into();
        }
        let caller = &self.request.principal;
        let entries = one_or_list(random, |random| match random.u8(..10) {
            0..2 => caller.as_str().into(),
            2..4 if let Some(role) = role_of(caller) => role.into(),
            _ => pick(random, PRINCIPALS).into(),
        });
        Value::from_iter([("AWS", entries)])
    }

    fn action(&self, random: &mut Rng) -> String {
        let action = match random.u8(..10) {
            0..3 => "*".to_owned(),
            3..6 => self.request.action.clone(),
            6..8 => blur(random, &self.request.action),
            8 => pick(random, ACTION_PATTERNS).to_owned(),
            _ => pick(random, ACTIONS).to_owned(),
        };
        in_any_case(random, &action)
    }

    fn resource(&self, random: &mut Rng) -> String {
        let resource = &self.request.resource;
        match random.u8(..10) {
            0..4 => "*".to_owned(),
            4 => resource.clone(),
            5..7 if resource != "*" => {
                // An ARN keeps its parts.
                let blurred = blur(random, resource);
                if blurred.split(':').count() < 6 { resource.clone() } else { blurred }
            }
            _ => pick(random, self.resources).to_owned(),
        }
    }

    fn condition(&self, random: &mut Rng) -> Value {
        let mut condition = Map::new();
        for _ in 0..pick(random, &[1, 1, 1, 1, 2]) {
            let key = pick(random, self.keys);
            let operator = operator(random, key.subject);
            let mut tested = vec![key.name];
            // A second key may be of another type, which the operator then cannot read.
            let second = pick(random, self.keys).name;
            if second != key.name && percent(random, 20) {
                tested.push(second);
            }
            let tests = tested.into_iter().map(|name| {
                let values = one_or_list(random, |random| self.value(random, &operator, key));
                (in_any_case(random, name), values)
            });
            let tests = tests.collect();
            condition.insert(operator, tests);
        }
        condition.into()
    }

    fn value(&self, random: &mut Rng, operator: &str, key: Key) -> Value {
        let given = self.request.values_of(key.name);
        let text = if operator == "Null" {
            pick(random, &["true", "false"]).to_owned()
        } else if key.subject.operators == STRING && !given.is_empty() && percent(random, 35) {
            let given = random.choice(given).expect("a value");
            if operator.contains("Like") { blur(random, given) } else { given.clone() }
        } else {
            pick(random, key.subject.words.listed).to_owned()
        };
        // Without quotes, where JSON has a number or a boolean of the same spelling.
        if percent(random, 40)
            && let Ok(bare @ (Value::Number(_) | Value::Bool(_))) = serde_json::from_str(&text)
            && serde_json::to_string(&bare).is_ok_and(|spelling| spelling == text)
        {
            return bare;
        }
        text.into()
    }
}

fn operator(random: &mut Rng, subject: Subject) -> String {
    if percent(random, 7) {
        return "Null".to_owned();
    }
    let prefix = pick(random, &["", "", "ForAllValues:", "ForAnyValue:"]);
    let suffix = pick(random, &["", "", "", "IfExists"]);
    [prefix, pick(random, subject.operators), suffix].concat()
}
