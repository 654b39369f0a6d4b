//! What an object grants, in the words of the admin API.

use kube::ResourceExt as _;
use serde_json::json;
use stator_admin::api::{Assumers, Grant};
use stator_policy::{Kind, Policy};

use crate::kinds::{AccessKey, KeyPolicy};

/// Actions that reach beyond the tables. That is allowed only if they are named without a wildcard: lists show the names of all tables.
const WITHOUT_TABLE: [&str; 5] = [
    "dynamodb:DescribeEndpoints",
    "dynamodb:DescribeLimits",
    "dynamodb:ListBackups",
    "dynamodb:ListStreams",
    "dynamodb:ListTables",
];

/// As the nodes report it, so that the two can be compared.
///
/// # Errors
/// What is wrong with the policy.
pub(super) fn of(object: &AccessKey) -> Result<Grant, String> {
    let policy = Policy::parse(&document(&object.spec.policy), Kind::Identity);
    Ok(Grant {
        name: Some(object.name_any()),
        policy: Some(
            policy.map_err(|problem| format!("spec.policy: {problem}"))?.text().to_owned(),
        ),
        tags: object.spec.tags.clone().unwrap_or_default(),
        expires: object
            .spec
            .expires_at
            .as_ref()
            .map(|end| end.0.as_millisecond().try_into().unwrap_or(0)),
        trust: None,
        assumers: object.spec.assumable_by.clone().map(|it| Assumers {
            names: it.access_keys,
            session_tags: it.session_tags.unwrap_or_default(),
        }),
    })
}

fn document(policy: &KeyPolicy) -> String {
    if let Some(document) = &policy.document {
        return document.clone();
    }
    let arns = |table| ["", "/*"].map(|rest| format!("arn:aws:dynamodb:*:*:table/{table}{rest}"));
    let resources: Vec<String> = policy.tables.iter().flatten().flat_map(arns).collect();
    let mut statements = vec![
        json!({"Sid": "Tables", "Effect": "Allow", "Action": policy.actions, "Resource": resources}),
    ];
    let others: Vec<_> =
        policy.actions.iter().flatten().filter(|it| WITHOUT_TABLE.contains(&it.as_str())).collect();
    if !others.is_empty() {
        statements
            .push(json!({"Sid": "Lists", "Effect": "Allow", "Action": others, "Resource": "*"}));
    }
    json!({"Version": "2012-10-17", "Statement": statements}).to_string()
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    fn granted(policy: Value) -> Result<Value, String> {
        let object =
            AccessKey::new("shop", serde_json::from_value(json!({"policy": policy})).unwrap());
        Ok(serde_json::from_str(&of(&object)?.policy.unwrap()).unwrap())
    }

    #[test]
    fn tables_and_actions_become_a_document() {
        let policy = granted(
            json!({"tables": ["orders"], "actions": ["dynamodb:*", "dynamodb:ListTables"]}),
        )
        .unwrap();
        let arn = "arn:aws:dynamodb:*:*:table/orders";
        assert_eq!(policy["Statement"][0]["Resource"], json!([arn, format!("{arn}/*")]));
        assert_eq!(
            policy["Statement"][1],
            json!({"Sid": "Lists", "Effect": "Allow", "Action": "dynamodb:ListTables", "Resource": "*"})
        );
    }

    #[test]
    fn a_wrong_document_is_refused_with_its_field() {
        let problem =
            granted(json!({"document": r#"{"Statement": {"Effect": "Allow", "Resource": "*"}}"#}))
                .unwrap_err();
        assert_eq!(problem, "spec.policy: statement 1: Missing required field Action");
    }
}
