//! A node of a release from feature level 14 on, in its folder `features`. It has compressed tables, a vector index, and a trigger that
//! is paused with records waiting.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use serde_json::{Value, json};
use stator_e2e::cluster::Cluster;
use stator_e2e::features::{self, class};
use stator_e2e::random::Random;
use stator_e2e::scripted::Scripted;
use stator_e2e::wait::{eventually, until_ok};

use super::{admin, continue_from, pack, releases};
use crate::traffic::Connection;

const FOLDER: &str = "features";
/// It is compressed, and has the vector index and the trigger.
const COLD: &str = "cold";
/// It was compressed, and is not any more.
const THAWED: &str = "thawed";
const ITEMS: u64 = 60;
/// So many of them were written after the conversion, and after the trigger was declared.
const LATE: u64 = 5;
const LIMIT: Duration = Duration::from_secs(90);

/// 20 KB, of which an archive takes little.
fn item(key: u64) -> Value {
    let mut random = Random::new(key);
    let text: String =
        (0..20).map(|_| format!("phrase {:02} ", random.below(50)).repeat(100)).collect();
    json!({"id": {"N": key.to_string()}, "at": features::vector(key), "text": {"S": text}})
}

async fn ask(cluster: &Cluster, operation: &str, body: Value) -> Value {
    let mut connection = Connection::open(cluster.address(0)).await.expect("it runs");
    until_ok(LIMIT, async || {
        let answer = connection.call(operation, &body.to_string()).await.expect("it runs");
        if answer.status == 200 { Ok(answer.json()) } else { Err(answer.body) }
    })
    .await
}

async fn put(cluster: &Cluster, table: &str, keys: std::ops::Range<u64>) {
    for key in keys {
        ask(cluster, "PutItem", json!({"TableName": table, "Item": item(key)})).await;
    }
}

async fn create(cluster: &Cluster, table: &str) {
    let body = json!({
        "TableName": table,
        "BillingMode": "PAY_PER_REQUEST",
        "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "N"}],
        "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
        "VectorIndexes": (table == COLD).then(|| [features::vector_index()]),
        "StreamSpecification": {"StreamEnabled": true, "StreamViewType": "KEYS_ONLY"},
    });
    ask(cluster, "CreateTable", body).await;
    put(cluster, table, 0..ITEMS - LATE).await;
}

/// Returns when the conversion has ended.
async fn switch(cluster: &Cluster, table: &str, is_compressed: bool) {
    ask(cluster, "UpdateTable", json!({"TableName": table, "TableClass": class(is_compressed)}))
        .await;
    for is_busy in [true, false] {
        eventually("a conversion to begin and to end", LIMIT, async || {
            let (_, all) = admin::ask(cluster.address(0).ip(), "GET /v1/tasks", &Value::Null).await;
            let mut tasks = all.pointer("/nodes/0/tasks")?.as_array()?.iter();
            let task = tasks.find(|task| task.get("kind") == Some(&json!("table-class")))?;
            ((task.get("total")?.as_u64()? > 0) == is_busy).then_some(())
        })
        .await;
    }
}

async fn declare_trigger(cluster: &Cluster, url: &str, is_enabled: bool) {
    let target = json!({"http": {"url": url}});
    let spec = json!({"tableName": COLD, "startingPosition": "LATEST", "enabled": is_enabled, "target": target});
    let (ip, body) = (cluster.address(0).ip(), json!({"spec": spec}));
    let (status, answer) = admin::ask(ip, "PUT /v1/triggers/changes", &body).await;
    assert_eq!(status, "200", "{answer}");
}

pub(super) async fn pack_into(release: &Path) {
    let mut cluster = Cluster::start(1).await;
    for table in [COLD, THAWED] {
        create(&cluster, table).await;
        switch(&cluster, table, true).await;
    }
    declare_trigger(&cluster, "http://127.0.0.1:9/", false).await;
    put(&cluster, THAWED, ITEMS - LATE..ITEMS).await;
    switch(&cluster, THAWED, false).await;
    put(&cluster, COLD, ITEMS - LATE..ITEMS).await;
    cluster.stop(0).await;
    std::fs::create_dir_all(release.join(FOLDER)).expect("a folder can be made");
    pack::pack(&cluster.data(0), &release.join(FOLDER).join("node-0.tar.gz"));
}

async fn open(folder: &Path) -> Cluster {
    let mut cluster = Cluster::start(1).await;
    continue_from(folder, &mut cluster).await;
    cluster
}

/// How long ago the files in this folder were written.
fn age(folder: &Path) -> Duration {
    let copy = tempfile::tempdir().expect("a folder can be made");
    pack::unpack(&folder.join("node-0.tar.gz"), copy.path());
    let written = copy.path().join("IDENTITY").metadata().and_then(|about| about.modified());
    written.expect("it has a time").elapsed().unwrap_or_default()
}

async fn assert_whole(cluster: &Cluster, items: u64) {
    for (table, key) in (0..items).map(|key| (COLD, key)).chain((0..ITEMS).map(|key| (THAWED, key)))
    {
        let get = json!({"TableName": table, "Key": {"id": {"N": key.to_string()}}});
        assert!(
            ask(cluster, "GetItem", get).await.get("Item") == Some(&item(key)),
            "{table} {key}"
        );
    }
    until_ok(LIMIT, async || {
        let found = ask(cluster, "SearchVectors", features::search(COLD)).await;
        features::finds(&found, 0..items).then_some(()).ok_or(found.to_string())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn compressed_tables_vectors_and_triggers_of_a_release_are_whole_and_written_on() {
    let folders = releases().into_iter().map(|release| release.join(FOLDER));
    let folders: Vec<PathBuf> = folders.filter(|folder| folder.exists()).collect();
    assert!(!folders.is_empty(), "no release has them");
    for folder in folders {
        // A stream keeps its records for a day, so the node first runs an hour after the release has written them.
        let behind = age(&folder).saturating_sub(Duration::from_secs(3_600)).as_secs();
        let mut cluster = Cluster::start(1).await;
        cluster.site(0).set_clock_ahead(-behind.cast_signed());
        continue_from(&folder, &mut cluster).await;
        let calls = Arc::<Mutex<String>>::default();
        let seen = Arc::clone(&calls);
        let service = Scripted::start(move |request| {
            seen.lock().unwrap().push_str(request);
            (200, String::new())
        })
        .await;
        declare_trigger(&cluster, &format!("http://{}/", service.address), true).await;
        let delivered = || calls.lock().unwrap().matches("INSERT").count() as u64;
        eventually("the records that waited", LIMIT, async || (delivered() == LATE).then_some(()))
            .await;
        cluster.stop(0).await;
        cluster.site(0).set_clock_ahead(0);
        cluster.start_again(0).await;
        assert_whole(&cluster, ITEMS).await;

        // New values share the old dictionary first, and then all get a new one.
        put(&cluster, COLD, ITEMS..ITEMS + LATE).await;
        for is_compressed in [false, true] {
            cluster.kill(0).await;
            cluster.start_again(0).await;
            assert_whole(&cluster, ITEMS + LATE).await;
            switch(&cluster, COLD, is_compressed).await;
        }
        assert_whole(&cluster, ITEMS + LATE).await;
        cluster.assert_sound();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_status_names_tables_that_were_compressed_without_checksums_until_they_are_marked() {
    let mut cluster = open(&super::folder().join("9c61f157").join(FOLDER)).await;
    let unchecked =
        async |cluster: &Cluster| cluster.admin(0, "status").await["uncheckedTables"].clone();
    assert_eq!(unchecked(&cluster).await, json!([COLD, THAWED]));
    assert!(cluster.admin_text(0, "status").await.contains("cold, thawed: "));
    assert!(cluster.try_admin(0, "mark-checked cold").await.unwrap_err().contains("raise-level"));

    cluster.admin(0, "raise-level").await;
    create(&cluster, "later").await;
    switch(&cluster, "later", true).await;
    switch(&cluster, COLD, false).await;
    assert_eq!(unchecked(&cluster).await, json!([COLD, THAWED]));
    assert!(cluster.try_admin(0, "mark-checked clod").await.unwrap_err().contains("clod"));
    for _ in 0..2 {
        cluster.admin(0, "mark-checked cold").await;
    }
    cluster.kill(0).await;
    cluster.start_again(0).await;
    assert_eq!(unchecked(&cluster).await, json!([THAWED]));
}
