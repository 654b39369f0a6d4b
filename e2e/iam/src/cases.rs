//! Cases from AWS's documentation, read from `cases/*.json`.
//!
//! The expected answers are model-labelled: a language model reasoned them out from what the
//! documentation says. They were neither taken from an evaluator nor checked against AWS. The
//! policies are not the pages' own: they vary their examples and rules, for DynamoDB and with the
//! keys that the product knows.
//!
//! A file is a list of groups. A group names its `page` of the documentation, says what it is
//! `about`, and has settings that are `given` for all its `cases`. A case is one line: the answer,
//! the reason, and the settings in which it differs. The settings:
//!
//! | Setting | Value | Default |
//! |---|---|---|
//! | `identity`, `session`, `resource_policy` | a policy, or its statements (of 2012) | `null` |
//! | `condition` | stands for an identity policy that allows everything under this condition | |
//! | `principal` | `user/NAME` or `assumed-role/ROLE/SESSION` | `user/alice` |
//! | `action` | with its service, or without for DynamoDB | `GetItem` |
//! | `resource` | an ARN, `*`, or `table/…` in `us-east-1` | `table/Books` |
//! | a condition key | a value or a list of values; `[]` makes it absent | absent |

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::{Map, Value, json};

use crate::json::texts;
use crate::principal::ACCOUNT;
use crate::{Answer, Question};

const FILES: &[&str] = &[
    include_str!("../cases/actions.json"),
    include_str!("../cases/resources.json"),
    include_str!("../cases/principals.json"),
    include_str!("../cases/strings.json"),
    include_str!("../cases/numbers-and-dates.json"),
    include_str!("../cases/addresses-and-arns.json"),
    include_str!("../cases/booleans-and-absence.json"),
    include_str!("../cases/sets.json"),
    include_str!("../cases/variables.json"),
    include_str!("../cases/evaluation.json"),
    include_str!("../cases/fine-grained.json"),
    include_str!("../cases/partiql.json"),
    include_str!("../cases/transactions.json"),
    include_str!("../cases/resource-policies.json"),
    include_str!("../cases/tags.json"),
];

/// A question with the answer that the documentation gives.
#[derive(Clone, Debug)]
pub struct Case {
    /// The page, the group and the reason for the answer. No two cases have the same.
    pub name: String,
    /// What is asked.
    pub question: Question,
    /// What follows from the documentation.
    pub expected: Answer,
}

type Settings = Map<String, Value>;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Group {
    page: String,
    about: String,
    given: Settings,
    cases: Vec<(Answer, String, Settings)>,
}

/// All cases.
pub fn cases() -> Vec<Case> {
    let groups = |file: &&str| serde_json::from_str::<Vec<Group>>(file).expect("a file of cases");
    let mut all = Vec::new();
    for Group { page, about, given, cases } in FILES.iter().flat_map(groups) {
        all.extend(cases.iter().map(|(expected, reason, own)| Case {
            name: format!("{page} / {about} / {reason}"),
            question: question(given.iter().chain(own)),
            expected: *expected,
        }));
    }
    all
}

fn question<'a>(settings: impl Iterator<Item = (&'a String, &'a Value)>) -> Question {
    let mut question = Question {
        principal: principal("user/alice"),
        identity: None,
        session: None,
        resource_policy: None,
        action: action("GetItem"),
        resource: resource("table/Books"),
        context: BTreeMap::new(),
    };
    for (name, value) in settings {
        let text = || value.as_str().expect("a string");
        match name.as_str() {
            "identity" => question.identity = policy(value),
            "session" => question.session = policy(value),
            "resource_policy" => question.resource_policy = policy(value),
            "condition" => {
                let statement =
                    json!({"Effect": "Allow", "Action": "*", "Resource": "*", "Condition": value});
                question.identity = policy(&json!([statement]));
            }
            "principal" => question.principal = principal(text()),
            "action" => question.action = action(text()),
            "resource" => question.resource = resource(text()),
            key => {
                assert!(key.contains(':'), "{key} is neither a setting nor a condition key");
                question.context.insert(key.to_owned(), texts(value));
            }
        }
    }
    question
}

fn policy(value: &Value) -> Option<Value> {
    if value.is_array() {
        Some(json!({"Version": "2012-10-17", "Statement": value}))
    } else {
        value.is_object().then(|| value.clone())
    }
}

fn principal(short: &str) -> String {
    let service = if short.starts_with("user/") { "iam" } else { "sts" };
    format!("arn:aws:{service}::{ACCOUNT}:{short}")
}

fn action(short: &str) -> String {
    if short.contains(':') { short.to_owned() } else { format!("dynamodb:{short}") }
}

fn resource(short: &str) -> String {
    if short.starts_with("table/") {
        format!("arn:aws:dynamodb:us-east-1:{ACCOUNT}:{short}")
    } else {
        short.to_owned()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::cases;
    use crate::evaluate;

    #[test]
    fn the_evaluator_gives_every_expected_answer() {
        let mut wrong = Vec::new();
        for case in cases() {
            let answer = evaluate(&case.question);
            if answer != case.expected {
                wrong.push(format!("{}: {answer:?}, not {:?}", case.name, case.expected));
            }
        }
        assert!(wrong.is_empty(), "{wrong:#?}");
    }

    #[test]
    fn there_are_500_cases_and_none_is_there_twice() {
        let (mut names, mut questions) = (BTreeSet::new(), BTreeSet::new());
        for case in cases() {
            assert!(questions.insert(format!("{:?}", case.question)), "{}", case.name);
            assert!(names.insert(case.name.clone()), "{}", case.name);
        }
        assert!(names.len() >= 500, "{}", names.len());
    }
}
