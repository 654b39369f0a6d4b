//! A node against the second evaluator, under random policies. `requests.json` has requests, and what each demands by AWS's
//! documentation: a node must serve a request exactly if that evaluator allows all its demands.

use std::fs;
use std::net::SocketAddr;

use serde_json::{Value, json};
use stator_e2e::client::{client, until_active};
use stator_e2e::cluster::{admin, free_addresses};
use stator_e2e::random::{Random, seed};
use stator_e2e::run::{cases, evidence};
use stator_e2e::site::Site;
use stator_iam_model::{Answer, Question, evaluate};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use super::{ORDERS, SHOP, document};
use crate::clients::repository;

const USER: &str = "arn:aws:iam::000000000000:user/ada";

/// Actions, resources and conditions that the requests meet, or nearly.
fn statement(random: &mut Random, is_of_resource: bool) -> Value {
    let actions = [
        "*",
        "dynamodb:*",
        "dynamodb:*",
        "dynamodb:*Item",
        "dynamodb:PartiQL*",
        "dynamodb:Batch*",
        // It matches no action, so a resource policy with it is refused.
        if is_of_resource { "dynamodb:Get*" } else { "dynamodb:Transact*" },
        "dynamodb:GetItem",
        "dynamodb:PutItem",
        "dynamodb:ConditionCheckItem",
        "dynamodb:Query",
        "dynamodb:Scan",
        "dynamodb:PartiQLSelect",
        "dynamodb:*Resource",
    ];
    let resources = [
        "*".to_owned(),
        ORDERS.to_owned(),
        format!("{ORDERS}*"),
        format!("{ORDERS}/index/*"),
        ORDERS.replace("orders", "carts"),
        ORDERS.replace("orders", "*"),
    ];
    let keys: [(&str, &[&str]); 10] = [
        ("dynamodb:LeadingKeys", &["ada", "bob", "${aws:username}", "oslo"]),
        ("dynamodb:Attributes", &["pk", "sk", "total", "card", "city"]),
        (
            "dynamodb:Select",
            &["ALL_ATTRIBUTES", "SPECIFIC_ATTRIBUTES", "ALL_PROJECTED_ATTRIBUTES", "COUNT"],
        ),
        ("dynamodb:ReturnValues", &["NONE", "ALL_OLD", "ALL_NEW", "UPDATED_NEW"]),
        ("dynamodb:ReturnConsumedCapacity", &["NONE", "TOTAL"]),
        (
            "dynamodb:EnclosingOperation",
            &["TransactWriteItems", "TransactGetItems", "ExecuteTransaction"],
        ),
        ("dynamodb:FullTableScan", &["true", "false"]),
        ("aws:ResourceTag/team", &["shop", "other"]),
        ("aws:TagKeys", &["stage", "team"]),
        ("aws:SecureTransport", &["true", "false"]),
    ];
    let operators = [
        "ForAllValues:StringEquals",
        "ForAnyValue:StringEquals",
        "ForAllValues:StringNotEquals",
        "ForAnyValue:StringNotEquals",
    ];
    let mut fields = vec![
        ("Effect", json!(if random.one_in(4) { "Deny" } else { "Allow" })),
        (
            if random.one_in(8) { "NotAction" } else { "Action" },
            json!([random.pick(&actions), random.pick(&actions)]),
        ),
        (if random.one_in(8) { "NotResource" } else { "Resource" }, json!(random.pick(&resources))),
    ];
    let mut conditions = Vec::new();
    if !random.one_in(5) {
        let (key, values) = random.pick(&keys);
        let values: Vec<_> = (0..=random.below(4)).map(|_| *random.pick(values)).collect();
        conditions.push((*random.pick(&operators), json!({*key: values})));
    }
    if is_of_resource {
        fields.push(("Principal", json!({"AWS": random.pick(&["*", USER, "000000000000", "arn:aws:iam::000000000000:user/bob"])})));
        // Without it, an Allow for `*` is refused.
        conditions.push(("StringEquals", json!({"aws:PrincipalAccount": "000000000000"})));
    }
    if !conditions.is_empty() {
        fields.push(("Condition", conditions.into_iter().collect()));
    }
    fields.into_iter().collect()
}

fn policy(random: &mut Random, is_of_resource: bool) -> String {
    document(&(0..=random.below(4)).map(|_| statement(random, is_of_resource)).collect())
}

/// `dev` checks no signature, and applies the policies of the key that a request names.
async fn post(node: SocketAddr, key: &str, operation: &str, body: &Value) -> String {
    let body = body.to_string();
    let request = format!(
        "POST / HTTP/1.1\r\nHost: node\r\nConnection: close\r\nContent-Type: application/x-amz-json-1.0\r\n\
         X-Amz-Target: DynamoDB_20120810.{operation}\r\nX-Amz-Date: 20260101T000000Z\r\nContent-Length: {}\r\n\
         Authorization: AWS4-HMAC-SHA256 Credential={key}/20260101/us-east-1/dynamodb/aws4_request, SignedHeaders=host, Signature=0\r\n\r\n{body}",
        body.len()
    );
    let (mut stream, mut answer) =
        (TcpStream::connect(node).await.expect("the node listens"), String::new());
    stream.write_all(request.as_bytes()).await.expect("it is read");
    stream.read_to_string(&mut answer).await.expect("it is answered");
    answer
}

/// A demand is an action, a resource behind `table/`, and the condition keys of DynamoDB.
fn question(demand: &Value, identity: &str, of_orders: Option<&str>) -> Question {
    let (action, resource, keys): (String, String, serde_json::Map<String, Value>) =
        serde_json::from_value(demand.clone()).expect("it is a demand");
    let is_of_orders = resource.starts_with("orders");
    let name = |key: String| if key.contains(':') { key } else { format!("dynamodb:{key}") };
    let words = |text: Value| {
        text.as_str().expect("values are words").split(' ').map(str::to_owned).collect()
    };
    let general = [
        ("aws:username", "ada"),
        ("aws:SecureTransport", "false"),
        ("aws:PrincipalAccount", "000000000000"),
    ]
    .into_iter();
    let general = general
        .chain(is_of_orders.then_some(("aws:ResourceTag/team", "shop")))
        .map(|(key, it)| (key.to_owned(), json!(it)));
    Question {
        principal: USER.to_owned(),
        identity: identity.parse().ok(),
        session: None,
        resource_policy: of_orders.filter(|_| is_of_orders).and_then(|it| it.parse().ok()),
        action: format!("dynamodb:{action}"),
        resource: ORDERS.replace("orders", &resource),
        context: keys
            .into_iter()
            .chain(general)
            .map(|(key, values)| (name(key), words(values)))
            .collect(),
    }
}

#[tokio::test]
async fn a_node_serves_what_the_second_evaluator_allows_and_nothing_else() {
    let (mut site, of_admin, seed) =
        (Site::in_memory(), format!("{}:17402", free_addresses(1)[0]), seed());
    site.add_argument(format!("--admin-listen={of_admin}"));
    let (node, mut random, file) =
        (site.start().await, Random::new(seed), site.path().join("policy.json"));
    let data: Value =
        fs::read_to_string(repository().join("e2e/tests/it/permissions/requests.json"))
            .unwrap()
            .parse()
            .unwrap();
    let as_owner = async |operation: &str, body: &Value| {
        let answer = post(node.address(), "owner", operation, body).await;
        assert!(answer.starts_with("HTTP/1.1 200"), "{operation} {body}: {answer}");
    };
    for table in data["tables"].as_array().unwrap() {
        as_owner("CreateTable", table).await;
        until_active(&client(&node), table["TableName"].as_str().unwrap()).await;
    }
    admin(&of_admin, &format!("access-key put {}", SHOP.0)).await;
    let (mut served, mut denied) = (0, 0);
    for _ in 0..cases(80) {
        let (identity, attached) =
            (policy(&mut random, false), random.one_in(2).then(|| policy(&mut random, true)));
        fs::write(&file, &identity).unwrap();
        admin(
            &of_admin,
            &format!("access-key set {} --name ada --policy {}", SHOP.0, file.display()),
        )
        .await;
        as_owner("DeleteResourcePolicy", &json!({"ResourceArn": ORDERS})).await;
        if let Some(policy) = &attached {
            as_owner("PutResourcePolicy", &json!({"ResourceArn": ORDERS, "Policy": policy, "ConfirmRemoveSelfResourceAccess": true})).await;
        }
        for request in data["requests"].as_array().unwrap() {
            let mut demands = request["demands"].as_array().unwrap().iter();
            let is_allowed = demands
                .all(|it| evaluate(&question(it, &identity, attached.as_deref())) == Answer::Allow);
            let answer = post(
                node.address(),
                SHOP.0,
                request["operation"].as_str().unwrap(),
                &request["body"],
            )
            .await;
            let is_served = !answer.contains("AccessDenied");
            assert!(
                is_served == is_allowed && !answer.contains("Validation"),
                "seed {seed}: {request}\n{identity}\n{attached:?}\n{answer}"
            );
            *(if is_served { &mut served } else { &mut denied }) += 1;
        }
    }
    evidence(
        "random-policies",
        &[("served", &served), ("denied", &denied), ("against_the_evaluator", &0), ("seed", &seed)],
    );
    site.assert_quiet_except(&["resource policy: statement"]);
}
