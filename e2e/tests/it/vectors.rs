//! Vector indexes on a cluster, against the exact answer. With `STATOR_EMBEDDINGS` the vectors are the real ones of that file.
#![expect(clippy::indexing_slicing, reason = "a test that misses a member fails")]

use std::time::Duration;

use aws_sdk_dynamodb::Client;
use serde_json::{Value, json};
use stator_e2e::client::make_table;
use stator_e2e::cluster::Cluster;
use stator_e2e::random::{Random, seed};
use stator_e2e::regions::{Security, World};
use stator_e2e::run::evidence;
use stator_e2e::tap::with_body;
use stator_e2e::wait::until_ok;
use stator_e2e::writers::PK;

const SEARCHES: usize = 100;
const LIMIT: Duration = Duration::from_secs(300);

/// The table `docs` with the index `near`. An item has its position as the key, and the last two digits of that as `part`.
struct Rig {
    cluster: Cluster,
    vectors: Vec<Vec<f32>>,
    /// Each with all keys, the nearest first.
    searches: Vec<(Vec<f32>, Vec<usize>)>,
    is_half_deleted: bool,
}

fn list(vector: &[f32]) -> Value {
    vector.iter().map(|it| json!({"N": it.to_string()})).collect()
}

fn number(number: usize) -> Value {
    json!({"N": number.to_string()})
}

/// Numbers from `least` on, up to 1 more.
fn synthetic(count: usize, dimensions: usize, least: f32) -> Vec<Vec<f32>> {
    let mut random = Random::new(seed());
    let mut vector =
        || (0..dimensions).map(|_| least + random.below(10_000) as f32 / 1e4).collect();
    (0..count + SEARCHES).map(|_| vector()).collect()
}

fn embeddings() -> Option<Vec<Vec<f32>>> {
    let bytes = std::fs::read(std::env::var_os("STATOR_EMBEDDINGS")?).expect("the file is there");
    let vector =
        |bytes: &[u8]| bytes.as_chunks().0.iter().map(|it| f32::from_le_bytes(*it)).collect();
    Some(bytes.chunks(4 * 384).take(50_000 + SEARCHES).map(vector).collect())
}

const fn is_in_first_half(key: usize) -> bool {
    (key / 100).is_multiple_of(2)
}

impl Rig {
    /// Half of the items are there before the index. `part` has this role in it.
    async fn start(cluster: Cluster, mut vectors: Vec<Vec<f32>>, role: &str) -> Self {
        let searches = vectors.split_off(vectors.len() - SEARCHES).into_iter().map(|search| {
            let mut keys: Vec<_> = (0..vectors.len()).collect();
            keys.sort_by_cached_key(|key| {
                stator_e2e::oracle::squared_distance(&vectors[*key], &search).to_bits()
            });
            (search, keys)
        });
        let (searches, client) = (searches.collect(), cluster.retrying_client());
        let rig = Self { cluster, vectors, searches, is_half_deleted: false };
        make_table(&client, "docs", PK, None).await;
        let put = |key| json!({"PutRequest": {"Item": {"pk": number(key), "part": number(key % 100), "v": {"L": list(&rig.vectors[key])}}}});
        rig.write(true, put).await;
        let body = json!({
            "TableName": "docs",
            "AttributeDefinitions": [{"AttributeName": "part", "AttributeType": "N"}],
            "VectorIndexUpdates": [{"Create": {
                "IndexName": "near",
                "VectorAttribute": {"AttributeName": "v"},
                "Dimensions": rig.vectors[0].len(),
                "DistanceFunction": "EUCLIDEAN",
                "SearchSchema": [{"AttributeName": "part", "SearchSchemaElementType": role}],
                "Projection": {"ProjectionType": "KEYS_ONLY"},
            }}],
        });
        with_body(&client, body)
            .update_table()
            .table_name("docs")
            .send()
            .await
            .expect("it can be made");
        rig.write(false, put).await;
        rig
    }

    async fn write(&self, first_half: bool, request: impl Fn(usize) -> Value) {
        let keys: Vec<_> =
            (0..self.vectors.len()).filter(|key| is_in_first_half(*key) == first_half).collect();
        let client = self.cluster.retrying_client();
        for batch in keys.chunks(25) {
            until_ok(LIMIT, async || {
                let mut body = json!({});
                body["RequestItems"]["docs"] = batch.iter().map(|key| request(*key)).collect();
                let answer = with_body(&client, body)
                    .batch_write_item()
                    .send()
                    .await
                    .map_err(|it| format!("{it:?}"))?;
                answer
                    .unprocessed_items
                    .unwrap_or_default()
                    .is_empty()
                    .then_some(())
                    .ok_or(String::new())
            })
            .await;
        }
    }

    /// Waits until the index is filled, all replicas have all entries, and their tasks are so.
    async fn until_tasks(&self, is_so: impl Fn(&Value) -> bool) {
        let entries = (self.vectors.len() >> usize::from(self.is_half_deleted)) as u64;
        until_ok(LIMIT, async || {
            let printed = self.cluster.try_admin(0, "tasks").await?;
            let all = printed["nodes"]
                .as_array()
                .into_iter()
                .flatten()
                .filter_map(|it| it["tasks"].as_array());
            let tasks: Vec<_> = all.flatten().filter(|it| it["kind"] == "vectors").collect();
            let total: u64 = tasks.iter().filter_map(|it| it["total"].as_u64()).sum();
            let is_done = total == entries * self.cluster.size().min(3) as u64
                && tasks.iter().all(|it| is_so(it));
            is_done.then_some(()).ok_or(format!("{tasks:?}"))
        })
        .await;
    }

    async fn until_built(&self) {
        self.until_tasks(|it| it["done"] == it["total"]).await;
    }

    /// Recall@10 among so many percent of the items, and the bytes that a search has read on average.
    async fn recall(&self, clients: &[Client], percent: usize) -> (f64, f64) {
        let passes =
            |key: &usize| key % 100 < percent && !(self.is_half_deleted && is_in_first_half(*key));
        let (mut hits, mut bytes) = (0, 0.0);
        for ((search, keys), client) in self.searches.iter().zip(clients.iter().cycle()) {
            let mut body = json!({"TableName": "docs", "IndexName": "near", "TopK": 10, "ReturnConsumedCapacity": "TOTAL"});
            body["SearchVector"] = list(search);
            if percent < 100 {
                body["SearchConditionExpression"] =
                    json!(if percent == 1 { "part = :last" } else { "part <= :last" });
                body["ExpressionAttributeValues"][":last"] = number(percent - 1);
            }
            let send = async || {
                with_body(client, body.clone())
                    .search_vectors()
                    .table_name("docs")
                    .send()
                    .await
                    .map_err(|it| format!("{it:?}"))
            };
            let answer = until_ok(LIMIT / 10, send).await;
            let found: Vec<usize> = answer
                .search_results()
                .iter()
                .filter_map(|it| it.item()?["pk"].as_n().ok()?.parse().ok())
                .collect();
            assert!(found.len() == 10 && found.iter().all(passes), "{found:?}");
            assert!(answer.search_results().is_sorted_by_key(|it| it.score));
            hits += keys
                .iter()
                .copied()
                .filter(passes)
                .take(10)
                .filter(|key| found.contains(key))
                .count();
            bytes += answer
                .consumed_capacity
                .and_then(|it| it.vector_search_request_bytes)
                .expect("it was asked for");
        }
        (hits as f64 / (10 * SEARCHES) as f64, bytes / SEARCHES as f64)
    }

    /// The recall through all nodes, once all is built. Few entries are read then.
    async fn check(&self, percent: usize) -> f64 {
        self.until_built().await;
        let (recall, bytes) = self.recall(&self.cluster.clients(), percent).await;
        assert!(
            recall >= 0.95 && bytes < 200.0 * self.vectors[0].len() as f64,
            "{recall} after {bytes} bytes"
        );
        recall
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_nearest_are_found_with_filters_and_after_deletes_a_split_and_a_kill() {
    let vectors = embeddings().unwrap_or_else(|| synthetic(6_000, 12, -0.5));
    // One node has no replica, and forwards.
    let mut rig = Rig::start(Cluster::start(4).await, vectors, "INLINE_FILTER").await;
    let (plain, half, few) = (rig.check(100).await, rig.check(50).await, rig.check(1).await);
    rig.write(true, |key| json!({"DeleteRequest": {"Key": {"pk": number(key)}}})).await;
    rig.is_half_deleted = true;
    let deleted = rig.check(100).await;

    rig.cluster.begin_split("docs/near").await;
    assert!(rig.recall(&rig.cluster.clients(), 100).await.0 >= 0.95);
    rig.cluster.until_partitions("docs/near", 2).await;
    let (leader, mut others) = (rig.cluster.a_leader("docs/near", 0).await, rig.cluster.clients());
    rig.cluster.kill(leader).await;
    others.remove(leader);
    assert!(rig.recall(&others, 100).await.0 >= 0.95);
    rig.cluster.start_again(leader).await;
    let (killed, count) = (rig.check(100).await, rig.vectors.len());
    evidence(
        "recall",
        &[
            ("vectors", &count),
            ("plain", &plain),
            ("half", &half),
            ("few", &few),
            ("deleted", &deleted),
            ("killed", &killed),
        ],
    );
    rig.cluster.assert_sound();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_search_stays_within_its_hash_value() {
    let rig = Rig::start(Cluster::start(1).await, synthetic(2_000, 12, -0.5), "HASH").await;
    assert!(rig.check(1).await > 0.99);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn vectors_that_differ_by_less_than_their_codes_are_ranked_exactly() {
    let rig =
        Rig::start(Cluster::start(1).await, synthetic(1_000, 2, 500.0), "INLINE_FILTER").await;
    rig.until_built().await;
    assert!(rig.recall(&rig.cluster.clients(), 100).await.0 > 0.99);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_index_that_does_not_fit_is_scanned_and_its_task_says_what_to_do() {
    let cluster = Cluster::start_configured(1, "memory: {vectorsMib: 1}\n").await;
    let rig = Rig::start(cluster, synthetic(3_000, 12, -0.5), "INLINE_FILTER").await;
    rig.until_tasks(|it| {
        it["lastError"].as_str().is_some_and(|it| it.ends_with("memory.vectorsMib"))
    })
    .await;
    let (recall, bytes) = rig.recall(&rig.cluster.clients(), 50).await;
    assert!(recall > 0.99 && bytes > 3_000.0 * 48.0, "{recall} after {bytes} bytes");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replica_in_another_region_builds_the_index_too() {
    let mut world = World::start(&[1, 1], Security::Plain).await;
    let [table, replica] = world.global_table("docs").await;
    let item = json!({"TableName": "docs", "Item": {"k": {"S": "a"}, "v": {"L": list(&[3.0])}}});
    with_body(&table.client, item).put_item().table_name("docs").send().await.unwrap();
    let index = json!({
        "IndexName": "near",
        "VectorAttribute": {"AttributeName": "v"},
        "Dimensions": 1,
        "DistanceFunction": "DOT_PRODUCT",
        "Projection": {"ProjectionType": "ALL"},
    });
    table.update(json!({"VectorIndexUpdates": [{"Create": index}]})).await.unwrap();
    let body =
        json!({"TableName": "docs", "IndexName": "near", "TopK": 5, "SearchVector": list(&[2.0])});
    until_ok(LIMIT / 10, async || {
        let search = with_body(&replica.client, body.clone()).search_vectors().table_name("docs");
        let answer = search.send().await.map_err(|it| format!("{it:?}"))?;
        let scores: Vec<_> = answer.search_results().iter().map(|it| it.score).collect();
        (scores == [6.0]).then_some(()).ok_or(format!("{scores:?}"))
    })
    .await;
    world.assert_sound();
}
