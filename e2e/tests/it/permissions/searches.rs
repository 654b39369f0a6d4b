//! `stator:SearchHashValues` limits a search to one tenant, which `LeadingKeys` does not.

use serde_json::{Value, json};
use stator_e2e::client::ACCESS_KEY;
use stator_e2e::cluster::Cluster;
use stator_e2e::features::{self, NEAR};
use stator_e2e::provider::Provider;
use stator_e2e::wait::until_ok;

use super::{DENIED, LIMIT, document};
use crate::released::{continue_from, folder};
use crate::traffic::Connection;

const HASH: &str = "stator:SearchHashValues";

/// Has the key of the tests allow all on all tables, under a condition. Returns its warnings, or why it is refused.
async fn limit(cluster: &Cluster, operator: &str, key: &str) -> Result<String, String> {
    let condition = json!({operator: {key: "tenant-1"}});
    let statement =
        json!({"Effect": "Allow", "Action": "dynamodb:*", "Resource": "*", "Condition": condition});
    let files = Provider::new();
    let policy = files.save("policy.json", &document(&statement));
    cluster
        .try_admin(0, &format!("access-key set {} --policy {}", ACCESS_KEY.0, policy.display()))
        .await?;
    Ok(cluster.admin_text(0, "access-key list").await)
}

/// Searches an index, and waits until the answer has this text.
async fn until_found(cluster: &Cluster, index: &str, condition: Option<&str>, wanted: &str) {
    let values = condition.map(|it| {
        let tenants = [(":one", "tenant-1"), (":two", "tenant-2")].into_iter();
        let named = tenants.filter(|(name, _)| it.contains(name));
        named.map(|(name, tenant)| (name, json!({"S": tenant}))).collect::<Value>()
    });
    let body = json!({
        "TableName": "notes", "IndexName": index, "SearchVector": [{"N": "0"}], "TopK": 9,
        "SearchConditionExpression": condition, "ExpressionAttributeValues": values,
    });
    let mut connection = Connection::open(cluster.address(0)).await.expect("it runs");
    until_ok(LIMIT, async || {
        let answer = connection.call("SearchVectors", &body.to_string()).await.expect("it runs");
        if answer.body.contains(wanted) { Ok(()) } else { Err(format!("{body}: {}", answer.body)) }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_search_is_limited_by_its_hash_value_and_leading_keys_get_a_warning() {
    let cluster = Cluster::start(3).await;
    let mut divided = features::vector_index();
    divided["IndexName"] = json!("divided");
    divided["SearchSchema"] =
        json!([{"AttributeName": "tenant", "SearchSchemaElementType": "HASH"}]);
    let table = json!({
        "TableName": "notes",
        "BillingMode": "PAY_PER_REQUEST",
        "AttributeDefinitions": [{"AttributeName": "tenant", "AttributeType": "S"}],
        "KeySchema": [{"AttributeName": "tenant", "KeyType": "HASH"}],
        "VectorIndexes": [features::vector_index(), divided],
    });
    let put = |tenant| json!({"TableName": "notes", "Item": {"tenant": {"S": tenant}, "at": features::vector(1)}});
    let mut connection = Connection::open(cluster.address(0)).await.unwrap();
    for (operation, body) in
        [("CreateTable", table), ("PutItem", put("tenant-1")), ("PutItem", put("tenant-2"))]
    {
        until_ok(LIMIT, async || {
            let answer = connection.call(operation, &body.to_string()).await.unwrap();
            if answer.status == 200 { Ok(()) } else { Err(answer.body) }
        })
        .await;
    }

    let listed =
        limit(&cluster, "ForAllValues:StringEquals", "dynamodb:LeadingKeys").await.unwrap();
    assert!(listed.contains("LeadingKeys does not limit SearchVectors"), "{listed}");
    until_found(&cluster, "divided", Some("tenant = :two"), "tenant-2").await;
    for operator in ["StringEquals", "ForAllValues:StringEquals"] {
        let listed = limit(&cluster, operator, HASH).await.unwrap();
        assert!(!listed.contains("warning"), "{listed}");
        until_found(&cluster, "divided", Some("tenant = :one"), "tenant-1").await;
        for condition in ["tenant = :two", ":two = tenant", "tenant = :one OR tenant = :two"] {
            until_found(&cluster, "divided", Some(condition), DENIED).await;
        }
        until_found(&cluster, NEAR, None, DENIED).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_key_is_refused_while_a_node_may_not_know_it() {
    let mut cluster = Cluster::start(1).await;
    continue_from(&folder().join("9c61f157/features"), &mut cluster).await;
    assert!(limit(&cluster, "StringEquals", HASH).await.unwrap_err().contains("raise-level"));
    cluster.admin(0, "raise-level").await;
    limit(&cluster, "StringEquals", HASH).await.unwrap();
}
