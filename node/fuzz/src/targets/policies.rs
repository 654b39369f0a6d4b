//! Policies: read as both kinds, reviewed, stored and read again, and asked about a request.
//!
//! The first line of an input is the request: an action, a resource, and the values of all condition keys, with spaces between them.
//! The rest is the document.

use std::borrow::Cow;
use std::io;

use serde_json::{Value, json};
use stator_policy::{
    Answer, Context, Holder, Identity, Key, Kind, Policies, Policy, Principal, Rules,
};

use crate::seeds::{contents, files, node};

const ACCOUNT: &str = "000000000000";
/// The longest request: as long as a partition key.
const REQUEST_BYTES: usize = 2048;

struct Request<'a> {
    action: &'a str,
    resource: &'a str,
    values: Vec<&'a str>,
}

impl Context for Request<'_> {
    fn values(&self, _: &Key) -> Vec<Cow<'_, str>> {
        self.values.iter().copied().map(Cow::Borrowed).collect()
    }
}

impl Request<'_> {
    fn answer(
        &self,
        identity: Option<&Policy>,
        session: Option<&Policy>,
        resource: Option<&Policy>,
    ) -> Answer {
        let identity = identity.map_or(Identity::Unrestricted, Identity::Policy);
        let (caller, policies) =
            (Principal::session(ACCOUNT, "shop", "web"), Policies { identity, session, resource });
        let rules = Rules::new(&caller, policies, self.action, self.resource.to_owned());
        let answer = rules.decide(self).answer;
        assert!(answer != Answer::Allow || rules.may_allow(self), "what is allowed may be allowed");
        answer
    }
}

pub(crate) fn decide(input: &[u8]) {
    let Some((line, document)) = str::from_utf8(input).ok().and_then(|it| it.split_once('\n'))
    else {
        return;
    };
    let mut words = line.split_at(line.floor_char_boundary(REQUEST_BYTES)).0.split(' ');
    let (action, resource) = (words.next().unwrap_or_default(), words.next().unwrap_or("*"));
    let request = Request { action, resource, values: words.collect() };
    if let Some((policy, stored)) = read(document, Kind::Identity) {
        let answer = request.answer(Some(&policy), None, None);
        assert_eq!(request.answer(Some(&stored), None, None), answer, "once it is stored");
        assert_eq!(request.answer(None, Some(&policy), None), answer, "as the limit of a session");
        if answer == Answer::Allow {
            let opposite = policy.text().replace(r#""Effect":"Allow""#, r#""Effect":"Deny""#);
            let opposite = Policy::stored(&opposite, Kind::Identity).expect("it is as well formed");
            let both = request.answer(Some(&policy), Some(&opposite), None);
            assert_eq!(
                both,
                Answer::ExplicitDeny,
                "a Deny matches what the same Allow does, and wins"
            );
        }
    }
    if let Some((policy, stored)) = read(document, Kind::Resource) {
        let answer = request.answer(None, None, Some(&policy));
        assert_eq!(request.answer(None, None, Some(&stored)), answer, "once it is stored");
        assert_ne!(answer, Answer::ImplicitDeny, "only a Deny of a resource takes rights away");
    }
}

/// The policy, and what a catalog makes of it after a restart.
fn read(document: &str, kind: Kind) -> Option<(Policy, Policy)> {
    let policy = Policy::parse(document, kind).ok()?;
    let stored = Policy::stored(policy.text(), kind).expect("what was accepted can be loaded");
    assert_eq!(stored, policy);
    let holders = match kind {
        Kind::Identity => {
            [None, Some("https://issuer.example")].map(|issuer| Holder::Identity { issuer })
        }
        Kind::Resource => [Holder::Table("music"), Holder::Stream("music")],
    };
    for holder in holders {
        assert!(
            policy.admit(holder, Some(&stored)).is_ok(),
            "what is stored can be submitted again"
        );
        let is_flagged = !policy.warnings(holder, "us-east-1", ACCOUNT).is_empty();
        assert!(
            is_flagged || policy.admit(holder, None).is_ok(),
            "what would be refused is flagged"
        );
    }
    Some((policy, stored))
}

/// Each list of statements in the cases of `e2e/iam`, with a request for its first action and resource.
pub(crate) fn seeds() -> io::Result<Vec<Vec<u8>>> {
    let cases = contents(&files(&node().join("../e2e/iam/cases"))?)?;
    let mut left =
        cases.iter().map(|it| serde_json::from_slice(it)).collect::<Result<Vec<Value>, _>>()?;
    let mut seeds = Vec::new();
    while let Some(value) = left.pop() {
        if value.pointer("/0/Effect").is_some() {
            let first = |path| {
                value.pointer(path).and_then(|it| it.get(0).unwrap_or(it).as_str()).unwrap_or("*")
            };
            let (action, resource) = (first("/0/Action"), first("/0/Resource"));
            let document = json!({"Version": "2012-10-17", "Statement": value});
            for values in ["", " shop", " 7 true 192.0.2.1 2026-01-01T00:00:00Z"] {
                seeds.push(format!("{action} {resource}{values}\n{document}").into_bytes());
            }
        } else if let Value::Array(parts) = value {
            left.extend(parts);
        } else if let Value::Object(members) = value {
            left.extend(members.into_values());
        }
    }
    Ok(seeds)
}
