//! Transactions at their limits. The texts of refusals are in the sessions of `node/operation`.

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::error::ProvideErrorMetadata;
use aws_sdk_dynamodb::types::{AttributeValue, Get, Put, TransactGetItem, TransactWriteItem};
use stator_e2e::client::{KeyAttribute, client, make_table};
use stator_e2e::site::Site;

const TABLE: &str = "limits";
const KEY: KeyAttribute = KeyAttribute::new("k", 'S');
/// What the names of an item and its key count for.
const OWN_BYTES: usize = 5;

fn key(number: usize) -> AttributeValue {
    AttributeValue::S(format!("{number:03}"))
}

/// Puts items of these sizes by one transaction; the message of its refusal.
async fn write(client: &Client, sizes: &[usize], token: &str) -> Result<(), String> {
    let put = |(number, size): (usize, &usize)| {
        let put = Put::builder().table_name(TABLE).item(KEY.name, key(number));
        let put = put.item("v", AttributeValue::S("x".repeat(size - OWN_BYTES)));
        TransactWriteItem::builder().put(put.build().expect("complete")).build()
    };
    let request = client.transact_write_items().client_request_token(token);
    let request = request.set_transact_items(Some(sizes.iter().enumerate().map(put).collect()));
    request.send().await.map(drop).map_err(|it| it.message().unwrap_or_default().to_owned())
}

/// How many of the first items one transaction finds; the message of its refusal.
async fn read(client: &Client, count: usize) -> Result<usize, String> {
    let get = |number| {
        let get = Get::builder().table_name(TABLE).key(KEY.name, key(number));
        TransactGetItem::builder().get(get.build().expect("complete")).build()
    };
    let request =
        client.transact_get_items().set_transact_items(Some((0..count).map(get).collect()));
    let answer = request.send().await.map_err(|it| it.message().unwrap_or_default().to_owned())?;
    Ok(answer.responses().iter().filter(|response| response.item.is_some()).count())
}

#[track_caller]
fn assert_refused<T: std::fmt::Debug>(result: Result<T, String>, text: &str) {
    assert!(result.as_ref().is_err_and(|message| message.contains(text)), "{result:?}");
}

// Rule: transaction.constraints, transaction.size
#[tokio::test]
async fn a_transaction_has_100_actions_4_megabytes_and_a_token_of_36_characters() {
    let site = Site::new();
    let node = site.start().await;
    let client = client(&node);
    make_table(&client, TABLE, KEY, None).await;
    for count in [99, 100] {
        write(&client, &vec![10; count], &count.to_string()).await.unwrap();
        assert_eq!(read(&client, count).await, Ok(count));
    }
    assert_refused(write(&client, &[10; 101], "many").await, "less than or equal to 100");
    assert_refused(read(&client, 101).await, "less than or equal to 100");

    for length in [35, 36] {
        write(&client, &[10], &"ü".repeat(length)).await.unwrap();
    }
    assert_refused(write(&client, &[10], &"ü".repeat(37)).await, "less than or equal to 36");

    let sizes = |total: usize| [vec![400_000; 10], vec![total - 4_000_000]].concat();
    for total in [(4 << 20) - 1, 4 << 20] {
        write(&client, &sizes(total), &total.to_string()).await.unwrap();
        assert_eq!(read(&client, 11).await, Ok(11));
    }
    assert_refused(write(&client, &sizes((4 << 20) + 1), "large").await, "Payload Size: 4194305");
    let value = AttributeValue::S("x".repeat((4 << 20) + 1 - 4_000_000 - OWN_BYTES));
    let put = client.put_item().table_name(TABLE).item(KEY.name, key(10)).item("v", value);
    put.send().await.unwrap();
    assert_refused(read(&client, 11).await, "Payload Size: 4194305");
    site.assert_quiet();
}

// Rule: transaction.token
#[tokio::test]
async fn a_token_outlives_its_node_and_clients_do_not_see_where_it_is_kept() {
    let site = Site::new();
    let node = site.start().await;
    make_table(&client(&node), TABLE, KEY, None).await;
    write(&client(&node), &[10, 10], "once").await.unwrap();
    node.kill().await;

    let node = site.start().await;
    let client = client(&node);
    assert_eq!(read(&client, 2).await, Ok(2));
    client.delete_item().table_name(TABLE).key(KEY.name, key(0)).send().await.unwrap();
    write(&client, &[10, 10], "once").await.unwrap();
    assert_eq!(read(&client, 2).await, Ok(1));
    assert_refused(write(&client, &[10, 11], "once").await, "different request parameters");
    assert_eq!(client.list_tables().send().await.unwrap().table_names(), [TABLE]);
    site.assert_no_panic();
}
