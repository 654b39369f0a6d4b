//! Whichever node a client asks, it is the same database.

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::types::{AttributeValue, TableDescription};
use stator_e2e::client::{make_table, until_gone};
use stator_e2e::cluster::Cluster;

use super::NODES;
use super::content::{PARTITION_KEY, item, state};

#[tokio::test]
async fn what_is_done_at_one_node_is_seen_at_all_at_once() {
    let mut cluster = Cluster::start(NODES).await;
    let clients = cluster.clients_without_retries();
    let others = clients.iter().cycle().skip(1);
    for (at, (client, other)) in clients.iter().zip(others).enumerate() {
        let table = format!("made-at-{at}");
        make_table(client, &table, PARTITION_KEY, None).await;
        let description = describe(client, &table).await;
        for reader in &clients {
            assert_eq!(tables(reader).await, [table.as_str()]);
            assert_eq!(describe(reader, &table).await, description);
        }
        write_and_read(&clients, &table).await;
        let request = other.delete_table().table_name(&table);
        request.send().await.expect("another node can drop it");
        for reader in &clients {
            until_gone(reader, &table).await;
            assert!(tables(reader).await.is_empty());
        }
    }
    cluster.assert_sound();
}

/// Writes one key through each node in turn, and reads each write from every node.
async fn write_and_read(clients: &[Client], table: &str) {
    for (write, writer) in (1..=30).zip(clients.iter().cycle()) {
        let request = writer.put_item().table_name(table).set_item(Some(item("key", write)));
        request.send().await.expect("every node takes writes");
        for reader in clients {
            let request = reader.get_item().table_name(table).consistent_read(true);
            let request = request.key("pk", AttributeValue::S("key".to_owned()));
            let output = request.send().await.expect("every node answers reads");
            assert_eq!(state("key", output.item.as_ref()).write, write);
        }
    }
}

async fn tables(client: &Client) -> Vec<String> {
    let output = client.list_tables().send().await.expect("tables can be listed");
    output.table_names.unwrap_or_default()
}

async fn describe(client: &Client, table: &str) -> TableDescription {
    let output = client.describe_table().table_name(table).send().await;
    output.expect("every node knows the table").table.expect("a description")
}
