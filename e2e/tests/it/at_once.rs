//! `dev` as test suites want it: what was asked for is there once it is answered.

use std::collections::HashMap;
use std::net::{Ipv6Addr, SocketAddr, TcpListener, TcpStream};
use std::time::Duration;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::types::{
    AttributeValue, BillingMode, CreateGlobalSecondaryIndexAction, GlobalSecondaryIndex,
    GlobalSecondaryIndexUpdate, KeyType, Projection, ProjectionType, Put, TransactWriteItem,
};
use stator_e2e::client::{KeyAttribute, client, status};
use stator_e2e::cluster::{admin, try_admin};
use stator_e2e::partitions::of_table;
use stator_e2e::run::cases;
use stator_e2e::site::{Node, Site};
use stator_e2e::wait::eventually;

const PK: KeyAttribute = KeyAttribute::new("pk", 'S');
const OWNER: KeyAttribute = KeyAttribute::new("owner", 'S');
const COLOR: KeyAttribute = KeyAttribute::new("color", 'S');

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn tables_and_indexes_are_there_once_they_are_answered() {
    for nodes in [1, 3] {
        let mut site = Site::new();
        site.add_argument("--nodes");
        site.add_argument(nodes.to_string());
        let node = site.start().await;
        let client = client(&node);
        for turn in 0..cases(5) {
            // Of the same name each time: the last one is gone, too.
            create(&client).await;
            put(&client, turn).await;
            assert_eq!(count(&client, "by-owner", "owner").await, 1, "turn {turn}, {nodes} nodes");
            add_index(&client).await;
            assert_eq!(count(&client, "by-color", "color").await, 1, "turn {turn}, {nodes} nodes");
            client.delete_table().table_name("pets").send().await.expect("is there");
            assert_eq!(status(&client, "pets").await, None);
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn an_index_has_a_transaction_once_that_is_answered_also_beside_splits() {
    for nodes in [1, 3] {
        let mut site = Site::new();
        site.add_argument(format!("--nodes={nodes}"));
        let mut node = site.start().await;
        let client = client(&node);
        create(&client).await;
        for turn in 1..=20 {
            assert_eq!(transact(&client, turn, "Ann").await, 50 * turn, "{nodes} nodes");
        }
        let transactions = async {
            for turn in 21.. {
                let found = transact(&client, turn, &format!("owner-{turn}")).await;
                assert_eq!(found, 50, "turn {turn}, {nodes} nodes");
            }
        };
        let address = admin_address(&mut node).await;
        tokio::select! {
            () = transactions => {}
            () = split_into(&address, 16) => {}
        }
    }
}

#[tokio::test]
async fn a_reset_leaves_empty_tables() {
    // Its files go with it.
    let site = Site::new();
    let node = site.start().await;
    let client = client(&node);
    create(&client).await;
    for at in 0..60 {
        put(&client, at).await;
    }
    let address = node.address().to_string();
    let done = serde_json::json!({"tables": 1, "items": 60});
    assert_eq!(admin(&address, "reset").await, done);
    assert_eq!(count(&client, "by-owner", "owner").await, 0);
    put(&client, 0).await;
    assert_eq!(count(&client, "by-owner", "owner").await, 1);
}

#[tokio::test]
async fn localhost_is_both_loopback_addresses() {
    let site = Site::listening("localhost:0");
    let node = site.start().await;
    TcpStream::connect(node.address()).expect("127.0.0.1");
    if TcpListener::bind((Ipv6Addr::LOCALHOST, 0)).is_ok() {
        let address = SocketAddr::from((Ipv6Addr::LOCALHOST, node.address().port()));
        TcpStream::connect(address).expect("::1");
    }
}

fn index(name: &str, key: KeyAttribute) -> GlobalSecondaryIndex {
    let projection = Projection::builder().projection_type(ProjectionType::KeysOnly).build();
    let index = GlobalSecondaryIndex::builder().index_name(name).projection(projection);
    index.key_schema(key.element(KeyType::Hash)).build().expect("complete")
}

async fn create(client: &Client) {
    let request = client.create_table().table_name("pets").billing_mode(BillingMode::PayPerRequest);
    let request =
        request.attribute_definitions(PK.definition()).key_schema(PK.element(KeyType::Hash));
    let request = request.attribute_definitions(OWNER.definition());
    request.global_secondary_indexes(index("by-owner", OWNER)).send().await.expect("is not there");
}

async fn add_index(client: &Client) {
    let projection = Projection::builder().projection_type(ProjectionType::All).build();
    let create = CreateGlobalSecondaryIndexAction::builder().index_name("by-color");
    let create = create.key_schema(COLOR.element(KeyType::Hash)).projection(projection);
    let create = create.build().expect("complete");
    let update = GlobalSecondaryIndexUpdate::builder().create(create).build();
    let request = client.update_table().table_name("pets").global_secondary_index_updates(update);
    request.attribute_definitions(COLOR.definition()).send().await.expect("is ACTIVE");
}

async fn put(client: &Client, at: u64) {
    let attributes = [("pk", at.to_string()), ("owner", "Ann".into()), ("color", "red".into())];
    let item: HashMap<_, _> =
        attributes.map(|(name, value)| (name.to_owned(), AttributeValue::S(value))).into();
    client.put_item().table_name("pets").set_item(Some(item)).send().await.expect("serves");
}

/// Puts 50 new items in one transaction. Returns how many items of their owner the index has then.
async fn transact(client: &Client, turn: i32, owner: &str) -> i32 {
    let owner = AttributeValue::S(owner.to_owned());
    let request = (0..50).fold(client.transact_write_items(), |request, at| {
        let put = Put::builder().table_name("pets");
        let put = put.item("pk", AttributeValue::S(format!("{turn}-{at}")));
        let put = put.item("owner", owner.clone()).build().expect("complete");
        request.transact_items(TransactWriteItem::builder().put(put).build())
    });
    request.send().await.expect("serves");
    let query = client.query().table_name("pets").index_name("by-owner");
    let query = query.key_condition_expression("#k = :v").expression_attribute_names("#k", "owner");
    query.expression_attribute_values(":v", owner).send().await.expect("serves").count()
}

/// The first that the node prints.
async fn admin_address(node: &mut Node) -> String {
    loop {
        if let Some(rest) = node.line().await.strip_prefix("admin  http://") {
            return rest.split(' ').next().expect("there is one").to_owned();
        }
    }
}

/// Splits the table until it has so many partitions.
async fn split_into(address: &str, count: usize) {
    eventually("the splits", Duration::from_secs(120), async || {
        let partitions = of_table(&admin(address, "partitions").await, "pets");
        if partitions.len() >= count {
            return Some(());
        }
        for id in partitions.iter().filter_map(|partition| partition["id"].as_str()) {
            // One that is refused is tried again in the next round.
            let _ = try_admin(address, &format!("split {id}")).await;
        }
        None
    })
    .await;
}

/// How many entries an index has that were all written alike.
async fn count(client: &Client, index: &str, key: &str) -> i32 {
    let value = if key == "owner" { "Ann" } else { "red" };
    let query = client.query().table_name("pets").index_name(index);
    let query = query.key_condition_expression("#k = :v").expression_attribute_names("#k", key);
    let value = AttributeValue::S(value.to_owned());
    query.expression_attribute_values(":v", value).send().await.expect("serves").count()
}
