//! A transaction is admitted or refused as a whole.

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::operation::transact_write_items::builders::TransactWriteItemsFluentBuilder;
use aws_sdk_dynamodb::types::{
    ConditionCheck, Get, ParameterizedStatement, TransactGetItem, TransactWriteItem,
};
use serde_json::Value;
use stator_e2e::client::make_table;
use stator_e2e::cluster::Cluster;
use stator_e2e::wait::eventually;
use stator_e2e::writers::{PK, SK, number, put};

use super::{LIMIT, consumed, make, refusal, spend_burst, units};

const THROTTLED: &str = "ProvisionedThroughputExceeded";

/// A transaction that checks these items, by their tables and partition keys. It costs as much as to write them.
fn checks(
    client: &Client,
    items: &[(&str, u64)],
    condition: &str,
) -> TransactWriteItemsFluentBuilder {
    items.iter().fold(client.transact_write_items(), |request, (table, pk)| {
        let check = ConditionCheck::builder().table_name(*table).condition_expression(condition);
        let check =
            check.key(PK.name, number(*pk)).key(SK.name, number(0)).build().expect("complete");
        request.transact_items(TransactWriteItem::builder().condition_check(check).build())
    })
}

/// The codes of the reasons for which a transaction was cancelled.
fn codes(error: Option<Value>) -> Vec<Value> {
    let reasons = error.as_ref().and_then(|it| it.get("CancellationReasons")?.as_array());
    let reasons = reasons.unwrap_or_else(|| panic!("it was not cancelled: {error:?}"));
    reasons.iter().filter_map(|reason| reason.get("Code").cloned()).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_transaction_passes_on_any_unit_and_uses_none_if_it_is_refused() {
    const ABSENT: &str = "attribute_not_exists(pk)";
    let mut cluster = Cluster::start(3).await;
    let clients = cluster.clients_without_retries();
    let client = &clients[0];
    for table in ["few", "other"] {
        make(client, table, |it| it.provisioned_throughput(units(1))).await;
    }
    spend_burst(client, "few").await;
    cluster.begin_split("few").await;
    cluster.until_partitions("few", 2).await;

    let before = consumed(&cluster, "few", "write").await;
    let items: Vec<_> = (1..100).map(|pk| ("few", pk)).chain([("other", 1)]).collect();
    let large = checks(client, &items, ABSENT).client_request_token("large");
    eventually("198 units to pass on one", LIMIT, async || large.clone().send().await.ok()).await;
    large.send().await.expect("a token that has committed needs no units");

    // Together these would take more than the burst of the other table.
    let items: Vec<_> = (1..100).map(|pk| ("other", pk)).chain([("few", 1)]).collect();
    for _ in 0..3 {
        let codes = codes(refusal(checks(client, &items, ABSENT).send().await));
        assert_eq!(codes, [vec!["None"; 99], vec![THROTTLED]].concat());
    }
    let inserts = ["other", "few"].map(|table| {
        let insert = format!("INSERT INTO {table} VALUE {{'pk': 1, 'sk': 0}}");
        ParameterizedStatement::builder().statement(insert).build().unwrap()
    });
    let inserts = client.execute_transaction().set_transact_statements(Some(inserts.into()));
    assert_eq!(codes(refusal(inserts.send().await)), ["None", THROTTLED]);
    assert_eq!(consumed(&cluster, "few", "write").await - before, 198.0);
    assert_eq!(consumed(&cluster, "other", "write").await, 2.0);

    // A condition that fails pays for the item, whichever node leads.
    put(client, "other", (0, 0), 5).send().await.unwrap();
    for client in &clients {
        let failed = refusal(checks(client, &[("other", 0)], ABSENT).send().await);
        assert_eq!(codes(failed), ["ConditionalCheckFailed"]);
    }
    assert_eq!(consumed(&cluster, "other", "write").await, 2.0 + 5.0 + 3.0 * 10.0);

    // The first item takes 148 units, so this is more than the burst.
    let items = (0..99).map(|pk| ("few", pk)).chain([("other", 1)]);
    let gets = items.fold(client.transact_get_items(), |request, (table, pk)| {
        let get = Get::builder().table_name(table).key(PK.name, number(pk)).key(SK.name, number(0));
        request.transact_items(TransactGetItem::builder().get(get.build().unwrap()).build())
    });
    gets.clone().send().await.unwrap();
    assert_eq!(codes(refusal(gets.send().await)), [vec![THROTTLED; 99], vec!["None"]].concat());
    assert_eq!(consumed(&cluster, "few", "read").await, 148.0 + 98.0 * 2.0);
    assert_eq!(consumed(&cluster, "other", "read").await, 2.0);
    cluster.assert_sound();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn in_the_strict_mode_a_partition_takes_all_its_actions_or_none() {
    let mut cluster = Cluster::start(3).await;
    let client = cluster.client_in_turn(LIMIT);
    make_table(&client, "orders", PK, Some(SK)).await;
    for pk in 0..3 {
        put(&client, "orders", (pk, 0), 390).send().await.unwrap();
    }
    cluster.admin(0, "throughput strict").await;
    let request = checks(&client, &[0, 1, 2].map(|pk| ("orders", pk)), "attribute_exists(pk)");
    let error =
        eventually("a refusal", LIMIT, async || refusal(request.clone().send().await)).await;
    assert_eq!(codes(Some(error)), ["ThrottlingError"; 3]);
    let before = consumed(&cluster, "orders", "write").await;
    eventually("it to pass", LIMIT, async || request.clone().send().await.ok()).await;
    assert_eq!(consumed(&cluster, "orders", "write").await - before, 3.0 * 780.0);
    cluster.assert_sound();
}
