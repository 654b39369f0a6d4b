//! Items beside those of the writers. They make a table large enough for a dictionary, and have its vectors.

use std::time::Duration;

use serde_json::{Value, json};
use stator_e2e::features::{self, Features};
use stator_e2e::random::Random;
use stator_e2e::site::Node;
use stator_e2e::wait::until_ok;

use crate::traffic::Connection;

const ITEMS: u64 = 24;
const LIMIT: Duration = Duration::from_secs(60);

/// That of one table.
pub(crate) struct Ballast {
    table: String,
    features: Features,
    random: Random,
    /// For each item, the number of its last write.
    writes: Vec<u64>,
}

fn key(at: usize) -> Value {
    json!({"pk": {"S": "ballast"}, "sk": {"S": at.to_string()}})
}

/// About 50 KB.
fn item(at: usize, write: u64) -> Value {
    let text = format!("item {at} has write {write}. ").repeat(2_100);
    json!({"pk": {"S": "ballast"}, "sk": {"S": at.to_string()}, "at": features::vector(write), "text": {"S": text}})
}

/// Sends a request until it succeeds: the table may still be changing.
async fn ask(node: &Node, operation: &str, body: &Value) -> Value {
    let mut connection = Connection::open(node.address()).await.expect("the node runs");
    until_ok(LIMIT, async || {
        let answer = connection.call(operation, &body.to_string()).await.expect("the node runs");
        if answer.status == 200 { Ok(answer.json()) } else { Err(answer.body) }
    })
    .await
}

impl Ballast {
    pub(crate) fn new(table: String, features: Features, random: Random) -> Self {
        let count = if features.switches_class || features.has_vectors { ITEMS } else { 0 };
        Self { table, features, random, writes: (0..count).collect() }
    }

    pub(crate) async fn set_up(&self, node: &Node) {
        for (at, write) in self.writes.iter().enumerate() {
            ask(node, "PutItem", &json!({"TableName": self.table, "Item": item(at, *write)})).await;
        }
        if self.features.has_vectors {
            let updates = json!([{"Create": features::vector_index()}]);
            ask(
                node,
                "UpdateTable",
                &json!({"TableName": self.table, "VectorIndexUpdates": updates}),
            )
            .await;
            ask(node, "SearchVectors", &features::search(&self.table)).await;
        }
    }

    /// Writes an item, and draws the class. A conversion then runs into the next kill, or the next start.
    pub(crate) async fn change(&mut self, node: &Node) {
        let at = self.random.index(self.writes.len().max(1));
        let Some(write) = self.writes.get_mut(at) else { return };
        *write += ITEMS;
        ask(node, "PutItem", &json!({"TableName": self.table, "Item": item(at, *write)})).await;
        if self.features.switches_class {
            let class = features::class(!self.random.one_in(3));
            ask(node, "UpdateTable", &json!({"TableName": self.table, "TableClass": class})).await;
        }
    }

    /// Returns how many items it compared.
    pub(crate) async fn compare(&self, node: &Node, defects: &mut Vec<String>) -> u64 {
        for (at, write) in self.writes.iter().enumerate() {
            let get = json!({"TableName": self.table, "Key": key(at), "ConsistentRead": true});
            if ask(node, "GetItem", &get).await.get("Item") != Some(&item(at, *write)) {
                defects.push(format!("{}: ballast {at} is not that of write {write}", self.table));
            }
        }
        if self.features.has_vectors {
            until_ok(LIMIT, async || {
                let found = ask(node, "SearchVectors", &features::search(&self.table)).await;
                let is_right = features::finds(&found, self.writes.iter().copied());
                is_right.then_some(()).ok_or(format!("a search of {} finds {found}", self.table))
            })
            .await;
        }
        self.writes.len() as u64
    }
}
