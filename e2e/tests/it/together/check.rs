//! Compares everything that can be read with the model. An index or a follower may be behind for a while. An item that no write has
//! made, an error of the server and a damaged replica fail at once.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use stator_e2e::features;
use stator_e2e::partitions::of_table;
use stator_e2e::read_paths::CONSISTENT_READS;
use stator_e2e::wait::until_ok;
use tokio::task::JoinSet;

use super::model::{self, Items, KEYS};
use super::steps::GLOBAL;
use super::world::{LIMIT, LOCAL, NODES, World, list, text};
use crate::traffic::Connection;

const EVENTUAL_READS: &str = "stator_replica_follower_reads_total";
/// Consistent reads at each node.
const GETS: u64 = 8;

impl World {
    pub(super) async fn check(&mut self) {
        let table = self.describe().await;
        let has = |indexes: &str| !list(&table, &format!("/Table/{indexes}")).is_empty();
        let consistent = until_ok(LIMIT, async || self.scan(0, None, true).await).await;
        model::compare(&consistent, &self.items).expect("a consistent Scan");
        for at in 0..NODES {
            self.check_replicas(at, &self.table, None).await;
            if has("LocalSecondaryIndexes") {
                self.check_replicas(at, &self.table, Some(LOCAL)).await;
            }
            if has("GlobalSecondaryIndexes") {
                self.check_replicas(at, &format!("{}/{GLOBAL}", self.table), Some(GLOBAL)).await;
            }
            if has("VectorIndexes") {
                self.check_search(at).await;
            }
            self.check_gets(at).await;
            assert_eq!(self.cluster.metric(at, "stator_replica_damaged_total").await, 0.0);
        }
        self.check_stream().await;
    }

    /// The answer to a read, or why it is to be sent again.
    async fn read(&self, at: usize, operation: &str, body: Value) -> Result<Value, String> {
        let answer = self.send(at, operation, body).await;
        assert_ne!(answer.status, 500, "{operation} at node {at}: {}", answer.body);
        if answer.status == 200 { Ok(answer.json()) } else { Err(answer.body) }
    }

    fn identify(&self, items: &[Value]) -> Items {
        let identify = |item| self.phrases.identify(item).unwrap_or_else(|why| panic!("{why}"));
        items.iter().map(identify).collect()
    }

    async fn scan(
        &self,
        at: usize,
        index: Option<&str>,
        consistent: bool,
    ) -> Result<Items, String> {
        let (mut items, mut count, mut start) = (Items::new(), 0, None);
        loop {
            let body = json!({"IndexName": index, "ConsistentRead": consistent, "ExclusiveStartKey": start});
            let page = self.read(at, "Scan", body).await?;
            items.extend(self.identify(list(&page, "/Items")));
            count += list(&page, "/Items").len();
            start = page.get("LastEvaluatedKey").cloned();
            if start.is_none() {
                return if count == items.len() {
                    Ok(items)
                } else {
                    Err("an item is there twice".into())
                };
            }
        }
    }

    /// Scans at a node until the answer is right, and each follower there has given its part. `partitioned` is the table or the global index.
    async fn check_replicas(&self, at: usize, partitioned: &str, index: Option<&str>) {
        let node = self.admin(at, "status").await.get("node").cloned().unwrap_or_default();
        let follows = |partition: &&Value| {
            list(partition, "/replicas").contains(&node) && partition.get("leader") != Some(&node)
        };
        until_ok(LIMIT, async || {
            let before = self.cluster.metric(at, EVENTUAL_READS).await;
            let found = self.scan(at, index, false).await?;
            model::compare(&found, &self.items)
                .map_err(|why| format!("{index:?} at node {at}: {why}"))?;
            let answered = self.cluster.metric(at, EVENTUAL_READS).await - before;
            let followers = of_table(&self.admin(at, "partitions").await, partitioned);
            let followers = followers.iter().filter(follows).count() as f64;
            (answered >= followers)
                .then_some(())
                .ok_or(format!("a follower on node {at} does not answer"))
        })
        .await;
    }

    async fn check_search(&self, at: usize) {
        until_ok(LIMIT, async || {
            let found = self.read(at, "SearchVectors", features::search(&self.table)).await?;
            let distances = self.items.iter().map(|(key, version)| model::distance(*key, *version));
            features::finds(&found, distances)
                .then_some(())
                .ok_or(format!("node {at} finds {found}"))
        })
        .await;
    }

    /// A follower answers only consistent reads that come together. So these are sent while the node is paused.
    async fn check_gets(&mut self, at: usize) {
        let (first, mut gets) = (self.random.below(KEYS - GETS), JoinSet::new());
        let mut connections = Vec::new();
        for _ in 0..GETS {
            connections.push(Connection::open(self.cluster.address(at)).await.expect("it runs"));
        }
        let before = self.cluster.metric(at, CONSISTENT_READS).await;
        self.cluster.pause(at).await;
        for (key, mut connection) in (first..).zip(connections) {
            let body =
                json!({"TableName": self.table, "Key": model::key(key), "ConsistentRead": true});
            gets.spawn(async move { (key, connection.call("GetItem", &body.to_string()).await) });
        }
        tokio::task::yield_now().await;
        self.cluster.resume(at).await;
        for (key, answer) in gets.join_all().await {
            let answer = answer.expect("it runs");
            assert_ne!(answer.status, 500, "GetItem at node {at}: {}", answer.body);
            if answer.status == 200 {
                let found =
                    self.identify(Vec::from_iter(answer.json().get("Item").cloned()).as_slice());
                let expected = self.items.range(key..=key).map(|(key, it)| (*key, *it)).collect();
                model::compare(&found, &expected).expect("a consistent GetItem");
            }
        }
        self.follower_reads += self.cluster.metric(at, CONSISTENT_READS).await - before;
    }

    /// The last record of each item that was written has that item as it is now.
    async fn check_stream(&mut self) {
        let Some((consumer, written)) = &mut self.stream else { return };
        let expected = written.iter().map(|key| {
            let item = self.items.get(key).map(|version| self.phrases.item(*key, *version));
            (
                key.to_string(),
                item.map(|it| ["/version/S", "/note/S"].map(|at| text(&it, at).to_owned())),
            )
        });
        let expected: BTreeMap<_, _> = expected.collect();
        until_ok(LIMIT, async || {
            consumer.catch_up().await;
            let changes = consumer.records().iter().filter_map(|record| record.dynamodb.as_ref());
            let last = changes.filter_map(|change| {
                let key = change.keys.as_ref()?.get("sk")?.as_n().ok()?.clone();
                let parts = change.new_image.as_ref().map(|image| {
                    let text = |name| image.get(name)?.as_s().ok().cloned();
                    ["version", "note"].map(|name| text(name).unwrap_or_default())
                });
                Some((key, parts))
            });
            (last.collect::<BTreeMap<_, _>>() == expected)
                .then_some(())
                .ok_or("the stream differs".to_owned())
        })
        .await;
    }
}
