//! The questions are varied enough to tell two evaluators apart.

use std::collections::BTreeSet;

use fastrand::Rng;
use serde_json::{Map, Value};

use super::draw;
use crate::{Answer, Question, evaluate};

fn questions() -> impl Iterator<Item = Question> {
    let mut random = Rng::with_seed(1);
    std::iter::repeat_with(move || draw(&mut random))
}

fn statements(question: &mut Question) -> impl Iterator<Item = &mut Map<String, Value>> {
    let policies = [&mut question.identity, &mut question.session, &mut question.resource_policy];
    let lists = policies.into_iter().flatten().map(|policy| match &mut policy["Statement"] {
        Value::Array(statements) => statements.as_mut_slice(),
        statement @ Value::Object(_) => std::slice::from_mut(statement),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {
            panic!("no statement")
        }
    });
    lists.flatten().map(|statement| statement.as_object_mut().unwrap())
}

#[test]
fn each_answer_has_a_share_of_15_percent_or_more() {
    const COUNT: usize = 10_000;
    let answers: Vec<_> = questions().take(COUNT).map(|question| evaluate(&question)).collect();
    for answer in [Answer::Allow, Answer::ExplicitDeny, Answer::ImplicitDeny] {
        let count = answers.iter().filter(|&&given| given == answer).count();
        assert!(count * 100 >= COUNT * 15, "{answer:?}: {count} of {COUNT}");
    }
}

#[test]
fn every_form_of_every_operator_decides_an_answer() {
    // 26 operators with three prefixes and two suffixes, counting none as one, and Null.
    const FORMS: usize = 26 * 3 * 2 + 1;
    let mut deciding = BTreeSet::new();
    for mut question in questions().take(100_000) {
        let answer = evaluate(&question);
        let operators: BTreeSet<String> = statements(&mut question)
            .filter_map(|statement| statement.get("Condition")?.as_object())
            .flat_map(|condition| condition.keys().cloned())
            .collect();
        for operator in operators {
            if deciding.contains(&operator) {
                continue;
            }
            let mut without = question.clone();
            for condition in statements(&mut without).filter_map(|it| it.get_mut("Condition")) {
                condition.as_object_mut().unwrap().remove(&operator);
            }
            if evaluate(&without) != answer {
                deciding.insert(operator);
            }
        }
        if deciding.len() == FORMS {
            return;
        }
    }
    panic!("only {} of {FORMS}: {deciding:?}", deciding.len());
}

#[test]
fn every_element_of_a_statement_occurs() {
    let mut elements = BTreeSet::new();
    for mut question in questions().take(500) {
        elements.extend(statements(&mut question).flat_map(|statement| statement.keys().cloned()));
    }
    let all = "Action Condition Effect NotAction NotPrincipal NotResource Principal Resource Sid";
    assert_eq!(Vec::from_iter(elements).join(" "), all);
}
