//! Requests that ask for as much as the quotas allow.
//!
//! They are made before they are sent, so that sending takes little of this machine itself.

use stator_e2e::random::Random;

use crate::raw::request;
use edges::Edge;

#[path = "../../../node/fuzz/src/edges.rs"]
mod edges;

/// Bytes of a body, at most.
const BODY: usize = 16 << 20;
/// Bytes of a large item.
const LARGE: usize = 380_000;
/// The table that all of them are about. It has the key `pk` of type S.
pub(crate) const TABLE: &str = "large";

/// What is asked at the edges about one item.
pub(crate) struct Costly {
    client: String,
    key: String,
    edge: Edge,
}

impl Costly {
    /// What `seed` chooses, for a client, about the item `of`.
    pub(crate) fn new(seed: u64, client: &str, of: &str) -> Self {
        let mut random = Random::new(seed);
        let length = random.below(8);
        let choices: Vec<u8> = (0..length).flat_map(|_| random.next().to_le_bytes()).collect();
        Self {
            client: client.to_owned(),
            key: format!(r#""pk":{{"S":"{of}"}}"#),
            edge: Edge::new(&choices, LARGE),
        }
    }

    /// The item is put there.
    pub(crate) fn put(&self) -> Vec<u8> {
        self.about("PutItem", &format!(r#""Item":{}"#, item(&self.key, &self.edge)))
    }

    /// It is deleted under a condition.
    pub(crate) fn delete(&self) -> Vec<u8> {
        let (key, condition) = (&self.key, self.expression("ConditionExpression"));
        self.about("DeleteItem", &format!(r#""Key":{{{key}}},{condition}"#))
    }

    /// Half of it gives way to the other half, under a condition.
    pub(crate) fn update(&self) -> Vec<u8> {
        let (key, condition) = (&self.key, self.expression("ConditionExpression"));
        let update = r#""UpdateExpression":"SET b=a REMOVE c,d""#;
        self.about("UpdateItem", &format!(r#""Key":{{{key}}},{update},{condition}"#))
    }

    /// It is looked for among all.
    pub(crate) fn scan(&self) -> Vec<u8> {
        self.about("Scan", &self.expression("FilterExpression"))
    }

    /// As many like it are put there as one request can have.
    pub(crate) fn batch(&self) -> Vec<u8> {
        let puts = self.many(25, |item| format!(r#"{{"PutRequest":{{"Item":{item}}}}}"#));
        let puts = format!(r#"{{"RequestItems":{{"{TABLE}":[{puts}]}}}}"#);
        request(&self.client, "BatchWriteItem", &puts)
    }

    /// The same for a transaction.
    pub(crate) fn transaction(&self) -> Vec<u8> {
        let puts =
            self.many(10, |item| format!(r#"{{"Put":{{"TableName":"{TABLE}","Item":{item}}}}}"#));
        request(&self.client, "TransactWriteItems", &format!(r#"{{"TransactItems":[{puts}]}}"#))
    }

    /// An item is put there that fills a whole body with one set. That is refused.
    pub(crate) fn too_large(&self) -> Vec<u8> {
        // In no order, and each once.
        let member = |at: u64| format!(r#""{:07}""#, at * 7_654_321 % 10_000_000);
        let members: Vec<String> = (0..(BODY as u64 - 1024) / 10).map(member).collect();
        let (key, members) = (&self.key, members.join(","));
        self.about("PutItem", &format!(r#""Item":{{{key},"a":{{"SS":[{members}]}}}}"#))
    }

    /// Puts of at most so many items like it. Written as JSON an item can take more than its size.
    fn many(&self, most: usize, put: impl Fn(String) -> String) -> String {
        let put = |at: usize| put(item(&format!(r#""pk":{{"S":"{at} in a batch"}}"#), &self.edge));
        let fitting = (BODY - 1024) / (put(10).len() + 1);
        (0..most.min(fitting)).map(put).collect::<Vec<_>>().join(",")
    }

    fn expression(&self, parameter: &str) -> String {
        let Edge { condition, values, .. } = &self.edge;
        format!(r#""{parameter}":"{condition}","ExpressionAttributeValues":{values}"#)
    }

    fn about(&self, operation: &str, parameters: &str) -> Vec<u8> {
        request(&self.client, operation, &format!(r#"{{"TableName":"{TABLE}",{parameters}}}"#))
    }
}

fn item(key: &str, edge: &Edge) -> String {
    format!("{{{key},{}", edge.item.trim_start_matches('{'))
}
