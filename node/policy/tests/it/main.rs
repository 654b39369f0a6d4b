//! The evaluator against the cases of AWS's documentation, and against a second one that shares no code with it.

mod review;

use std::borrow::Cow;

use serde_json::{Value, json};
use stator_iam_model::{self as model, Question};
use stator_policy::{Answer, Context, Identity, Key, Kind, Policies, Policy, Principal, Rules};

struct Keys(Vec<(Key, Vec<String>)>);

impl Context for Keys {
    fn values(&self, key: &Key) -> Vec<Cow<'_, str>> {
        let found = self.0.iter().find(|(known, values)| known == key && !values.is_empty());
        found.iter().flat_map(|(_, values)| values).map(|value| value.into()).collect()
    }
}

fn principal(arn: &str) -> Principal {
    let [.., account, name] = arn.splitn(6, ':').collect::<Vec<_>>()[..] else { panic!("{arn}") };
    match name.split('/').collect::<Vec<_>>().as_slice() {
        ["assumed-role", role, session] => Principal::session(account, role, session),
        _ => Principal::user(account, name.trim_start_matches("user/")),
    }
}

/// By way of its stored text, as nodes get it.
fn policy(document: &Value, kind: Kind) -> Policy {
    let parsed = Policy::parse(&document.to_string(), kind);
    let parsed = parsed.unwrap_or_else(|error| panic!("{error}: {document}"));
    Policy::stored(parsed.text(), kind).expect("its own text is a policy")
}

fn answer(question: &Question) -> model::Answer {
    let nothing = json!({"Statement": {"Effect": "Allow", "Action": "none:None", "Resource": "*"}});
    let identity = policy(question.identity.as_ref().unwrap_or(&nothing), Kind::Identity);
    let session = question.session.as_ref().map(|it| policy(it, Kind::Identity));
    let resource = question.resource_policy.as_ref().map(|it| policy(it, Kind::Resource));
    let policies = Policies {
        identity: Identity::Policy(&identity),
        session: session.as_ref(),
        resource: resource.as_ref(),
    };
    let keys = question
        .context
        .iter()
        .map(|(name, values)| (Key::named(name).expect("a key"), values.clone()));
    let rules = Rules::new(
        &principal(&question.principal),
        policies,
        &question.action,
        question.resource.clone(),
    );
    match rules.decide(&Keys(keys.collect())).answer {
        Answer::Allow => model::Answer::Allow,
        Answer::ExplicitDeny => model::Answer::ExplicitDeny,
        Answer::ImplicitDeny => model::Answer::ImplicitDeny,
    }
}

#[test]
fn the_cases_of_the_documentation_are_decided_as_it_says() {
    let cases = model::cases();
    assert!(cases.len() >= 500);
    let wrong = cases.iter().filter(|case| answer(&case.question) != case.expected);
    let wrong: Vec<&str> = wrong.map(|case| &*case.name).collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
    println!("evidence: policy_cases cases={} wrong=0", cases.len());
}

#[test]
fn two_evaluators_agree_on_random_policies_and_requests() {
    let times: u64 = std::env::var("STATOR_CASES").map_or(1, |it| it.parse().expect("a number"));
    let (count, mut allowed) = (40_000 * times, 0);
    for seed in 0..count {
        let question = model::draw(&mut fastrand::Rng::with_seed(seed));
        let expected = model::evaluate(&question);
        assert_eq!(answer(&question), expected, "seed {seed}: {}", json!(question));
        allowed += u64::from(expected == model::Answer::Allow);
    }
    println!("evidence: policy_evaluators requests={count} allowed={allowed} disagreements=0");
}

#[test]
fn what_the_grammar_does_not_have_is_refused() {
    let kind =
        |it: &model::Malformed| if it.is_resource_policy { Kind::Resource } else { Kind::Identity };
    let accepted =
        model::malformed().into_iter().filter(|it| Policy::parse(&it.text, kind(it)).is_ok());
    assert_eq!(accepted.map(|it| it.name).collect::<Vec<_>>(), [""; 0]);
}

#[test]
fn documents_that_differ_only_in_form_are_equal() {
    let one = r#"{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Principal":{"AWS":"arn:aws:iam::000000000000:root"},"Action":"dynamodb:Scan","Resource":"*"}]}"#;
    let other = "\u{feff}{\r\n \"Statement\": {\"Resource\": [\"*\"], \"Action\": [\"dynamodb:Scan\"],\r\n \
        \"Principal\": {\"AWS\": [\"000000000000\"]}, \"Effect\": \"Deny\"}, \"Version\": \"2012-10-17\"}\r\n";
    assert_eq!(Policy::parse(other, Kind::Resource).expect("it is one").text(), one);
}

#[test]
fn errors_say_what_is_wrong_and_where() {
    let error = |statement: &str| {
        let text = format!(
            "{{\"Statement\": [\n{{\"Effect\": \"Allow\", \"Action\": \"*\", {statement}}}]}}"
        );
        Policy::parse(&text, Kind::Identity).expect_err("it is none").to_string()
    };
    assert!(error(r#""Resources": "*""#).contains("unknown field `Resources`"));
    assert!(error(r#""Resources": "*""#).contains("at position (2,"));
    assert_eq!(
        error(r#""Resource": "orders""#),
        r#"statement 1: "orders" is neither an ARN nor *"#
    );
    assert_eq!(
        error(
            r#""Sid": "Own", "Resource": "*", "Condition": {"StringEquals": {"aws:SourceVpc": "v"}}"#
        ),
        r#"statement Own: the condition key "aws:SourceVpc" is not supported by this server"#
    );
    let padded = |bytes| {
        format!("{:bytes$}", r#"{"Statement":{"Effect":"Allow","Action":"*","Resource":"*"}}"#)
    };
    assert!(Policy::parse(&padded(20_480), Kind::Identity).is_ok());
    assert!(Policy::parse(&padded(20_481), Kind::Identity).is_err());
}
