//! A cluster with one table, its model, and the requests that change both.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::{Value, json};
use stator_e2e::cluster::Cluster;
use stator_e2e::consumer::Consumer;
use stator_e2e::features::{self, Features};
use stator_e2e::random::Random;
use stator_e2e::wait::until_ok;
use tempfile::TempDir;

use super::model::{self, Items, KEYS, Phrases, Version};
use crate::encryption::keys;
use crate::released::admin;
use crate::traffic::Connection;
use crate::traffic::wire::Answer;

pub(super) const LIMIT: Duration = Duration::from_secs(120);
/// One more than a partition has replicas, so that they can move.
pub(super) const NODES: usize = 4;
pub(super) const LOCAL: &str = "local";
const INTERVALS: &str = "intervals: {expiry: 1s, upkeep: 1s, load: 1s}\n";

pub(super) struct World {
    pub(super) cluster: Cluster,
    pub(super) random: Random,
    /// A restore goes on with another name.
    pub(super) table: String,
    pub(super) items: Items,
    pub(super) phrases: Phrases,
    /// The stream's reader, and the keys that were written since it was enabled.
    pub(super) stream: Option<(Consumer, BTreeSet<u64>)>,
    pub(super) follower_reads: f64,
    /// Counts versions.
    writes: u64,
    /// The seed and its steps so far.
    story: String,
    _folders: [TempDir; 2],
}

/// The elements of a list in an answer.
pub(super) fn list<'a>(answer: &'a Value, pointer: &str) -> &'a [Value] {
    answer.pointer(pointer).and_then(Value::as_array).map_or(&[], Vec::as_slice)
}

/// A text in an answer.
pub(super) fn text<'a>(answer: &'a Value, pointer: &str) -> &'a str {
    answer.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
}

pub(super) fn definitions(attributes: &[(&str, &str)]) -> Value {
    attributes
        .iter()
        .map(|(name, kind)| json!({"AttributeName": name, "AttributeType": kind}))
        .collect()
}

fn schema([hash, range]: [&str; 2]) -> Value {
    json!([{"AttributeName": hash, "KeyType": "HASH"}, {"AttributeName": range, "KeyType": "RANGE"}])
}

/// An index with all attributes, which is as large as the table.
pub(super) fn index(name: &str, keys: [&str; 2]) -> Value {
    json!({"IndexName": name, "KeySchema": schema(keys), "Projection": {"ProjectionType": "ALL"}})
}

impl World {
    pub(super) async fn new(seed: u64) -> Self {
        let (mut random, features) = (Random::new(seed), Features::of(seed));
        let ((keys, encryption), objects) = (keys(), tempfile::tempdir().expect("there is room"));
        let more = if features.is_encrypted { &encryption } else { "shutdownDelaySeconds: 0\n" };
        let nodes = u8::try_from(NODES).expect("there are few");
        let cluster = Cluster::start_configured(nodes, &format!("{more}{INTERVALS}")).await;
        cluster
            .admin(0, &format!("object-store put default file://{}", objects.path().display()))
            .await;
        let has_local = random.one_in(3);
        let mut attributes = vec![("pk", "N"), ("sk", "N")];
        attributes.extend(has_local.then_some(("shelf", "S")));
        let table = json!({
            "BillingMode": "PAY_PER_REQUEST",
            "TableClass": features::class(features.switches_class),
            "AttributeDefinitions": definitions(&attributes),
            "KeySchema": schema(["pk", "sk"]),
            "LocalSecondaryIndexes": has_local.then(|| [index(LOCAL, ["pk", "shelf"])]),
            "VectorIndexes": features.has_vectors.then(|| [features::vector_index()]),
        });
        let mut world = Self {
            cluster,
            phrases: Phrases::new(&mut random),
            random,
            table: "table-0".to_owned(),
            items: Items::new(),
            stream: None,
            follower_reads: 0.0,
            writes: 0,
            story: format!("STATOR_SEED={seed}"),
            _folders: [keys, objects],
        };
        world.ask("CreateTable", table).await;
        world.until_active().await;
        world.enable_recovery().await;
        world.change_much().await;
        world
    }

    /// The scrub at the end then compares the table with its archive.
    pub(super) async fn enable_recovery(&self) {
        let enabled = json!({"PointInTimeRecoveryEnabled": true});
        self.ask("UpdateContinuousBackups", json!({"PointInTimeRecoverySpecification": enabled}))
            .await;
    }

    /// Notes a step, for the report of a failure.
    pub(super) fn begin(&mut self, step: &str) {
        self.story += &format!(", {step}");
    }

    /// Sends a node a request about the table, once.
    pub(super) async fn send(&self, at: usize, operation: &str, mut body: Value) -> Answer {
        if let Some(members) = body.as_object_mut().filter(|_| !operation.starts_with("Batch")) {
            members.entry("TableName").or_insert_with(|| json!(self.table));
        }
        let mut connection = Connection::open(self.cluster.address(at)).await.expect("it runs");
        connection.call(operation, &body.to_string()).await.expect("it runs")
    }

    /// Sends the first node a request until it succeeds: the table may still be changing, or a leader.
    pub(super) async fn ask(&self, operation: &str, body: Value) -> Value {
        until_ok(LIMIT, async || {
            let answer = self.send(0, operation, body.clone()).await;
            if answer.status == 200 {
                Ok(answer.json())
            } else {
                Err(format!("{operation}: {}", answer.body))
            }
        })
        .await
    }

    /// What the admin API of a node says.
    pub(super) async fn admin(&self, at: usize, path: &str) -> Value {
        admin::ask(self.cluster.address(at).ip(), &format!("GET /v1/{path}"), &Value::Null).await.1
    }

    pub(super) async fn describe(&self) -> Value {
        self.ask("DescribeTable", json!({})).await
    }

    /// Waits until all nodes have the table and its indexes as ACTIVE.
    pub(super) async fn until_active(&self) {
        for at in 0..NODES {
            until_ok(LIMIT, async || {
                let Answer { status, body } = self.send(at, "DescribeTable", json!({})).await;
                let changes =
                    ["CREATING", "UPDATING", "DELETING"].iter().any(|it| body.contains(it));
                if status == 200 && !changes { Ok(()) } else { Err(body) }
            })
            .await;
        }
    }

    pub(super) async fn change_data(&mut self) {
        match self.random.below(5) {
            0 => self.change_much().await,
            1..=2 => self.change_a_little().await,
            _ => {}
        }
    }

    /// Gives all items other notes, and deletes some.
    async fn change_much(&mut self) {
        self.begin("(much)");
        self.writes += 1;
        let (version, gone) = (Version { note: self.writes, state: 0 }, self.random.below(20));
        let writes = (0..KEYS).map(|key| (key, (key % 20 != gone).then_some(version)));
        self.write(writes.collect()).await;
    }

    /// Changes a few bytes of a few items.
    pub(super) async fn change_a_little(&mut self) {
        self.begin("(little)");
        self.writes += 1;
        let (state, count) = (self.writes, 1 + self.random.index(3));
        let items = self.items.iter().skip(self.random.index(self.items.len() - count)).take(count);
        self.write(items.map(|(key, old)| (*key, Some(Version { state, ..*old }))).collect()).await;
    }

    async fn write(&mut self, writes: Vec<(u64, Option<Version>)>) {
        for batch in writes.chunks(25) {
            let request = |(key, version): &(u64, Option<Version>)| match version {
                Some(version) => json!({"PutRequest": {"Item": self.phrases.item(*key, *version)}}),
                None => json!({"DeleteRequest": {"Key": model::key(*key)}}),
            };
            let mut left = json!({&self.table: batch.iter().map(request).collect::<Value>()});
            until_ok(LIMIT, async || {
                let answer = self.ask("BatchWriteItem", json!({"RequestItems": left})).await;
                left = answer.get("UnprocessedItems").cloned().unwrap_or_default();
                (left == json!({})).then_some(()).ok_or("some items are not taken".to_owned())
            })
            .await;
        }
        writes.into_iter().for_each(|(key, version)| self.note_write(key, version));
    }

    /// Changes the model.
    pub(super) fn note_write(&mut self, key: u64, version: Option<Version>) {
        let before = match version {
            Some(version) => self.items.insert(key, version),
            None => self.items.remove(&key),
        };
        if let Some((_, written)) = self.stream.as_mut().filter(|_| before != version) {
            written.insert(key);
        }
    }

    /// Compares the digests of all replicas. Returns how many consistent reads followers have answered.
    pub(super) async fn finish(mut self) -> f64 {
        let scrub = until_ok(LIMIT, async || self.cluster.try_admin(0, "scrub").await).await;
        assert_eq!(scrub.to_string().matches(r#""found":[]"#).count(), NODES, "{scrub}");
        let status = self.cluster.admin(0, "status").await;
        assert!(status.get("differences").is_none(), "{status}");
        self.cluster.assert_sound();
        self.follower_reads
    }
}

impl Drop for World {
    fn drop(&mut self) {
        if std::thread::panicking() {
            println!("it failed after: {}", self.story);
        }
    }
}
