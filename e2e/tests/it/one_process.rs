//! `stator-node dev --nodes 3`: one process that is a whole cluster.

use std::net::SocketAddr;
use std::time::Duration;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::types::AttributeValue;
use serde_json::Value;
use stator_e2e::client::{KeyAttribute, make_table};
use stator_e2e::cluster::admin;
use stator_e2e::site::{Node, Site};
use stator_e2e::turns::client_in_turn;

const TABLE: &str = "music";
const KEY: KeyAttribute = KeyAttribute::new("pk", 'S');
const PATIENCE: Duration = Duration::from_secs(30);

/// What the process says behind `http://` in its next line.
async fn address(node: &mut Node, line: &str) -> SocketAddr {
    let text = node.line().await;
    let rest = text.strip_prefix(line).and_then(|rest| rest.trim_start().strip_prefix("http://"));
    let address = rest.and_then(|rest| rest.split(' ').next()?.parse().ok());
    address.unwrap_or_else(|| panic!("{text:?} is not the line of {line}"))
}

/// A client of each node, and where the first answers operators.
pub(crate) async fn clients(node: &mut Node) -> (Vec<Client>, SocketAddr) {
    assert!(node.line().await.starts_with("data "));
    let admin = address(node, "admin").await;
    let mut all = vec![node.address()];
    for name in ["node-1", "node-2"] {
        all.push(address(node, name).await);
    }
    (all.iter().map(|at| client_in_turn(&[*at], PATIENCE)).collect(), admin)
}

async fn put(client: &Client, key: &str) {
    let request = client.put_item().table_name(TABLE);
    let request = request.item(KEY.name, AttributeValue::S(key.to_owned()));
    request.send().await.expect("every node takes writes");
}

async fn has(client: &Client, key: &str) -> bool {
    let request = client.get_item().table_name(TABLE).consistent_read(true);
    let request = request.key(KEY.name, AttributeValue::S(key.to_owned()));
    request.send().await.expect("every node answers reads").item.is_some()
}

/// On how many nodes each partition is.
async fn replicas(at: SocketAddr) -> Vec<usize> {
    let list = |json: &Value, name| json.get(name).and_then(Value::as_array).cloned();
    let answer = admin(&at.to_string(), "partitions").await;
    let partitions = list(&answer, "partitions").expect("there are partitions");
    partitions.iter().map(|it| list(it, "replicas").expect("there are replicas").len()).collect()
}

#[tokio::test]
async fn a_cluster_in_one_process_answers_at_every_port_and_finds_its_data_again() {
    let mut site = Site::new();
    site.add_argument("--nodes");
    site.add_argument("3");
    let mut node = site.start().await;
    let (nodes, admin) = clients(&mut node).await;
    make_table(&nodes[0], TABLE, KEY, None).await;
    assert_eq!(replicas(admin).await, [3]);
    put(&nodes[0], "first").await;
    assert!(has(&nodes[2], "first").await);
    assert!(node.stop().await.success());

    // The second life ends less well.
    for (life, key) in ["second", "third"].into_iter().enumerate() {
        let mut node = site.start().await;
        let (nodes, _) = clients(&mut node).await;
        for client in &nodes {
            assert!(has(client, "first").await);
        }
        assert!(life == 0 || has(&nodes[0], "second").await);
        put(&nodes[1], key).await;
        node.kill().await;
    }
    site.assert_quiet();
}
