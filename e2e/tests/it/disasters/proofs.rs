//! All replicas are equally wrong, or the archive is. Stores are edited while their nodes are stopped, so that all checksums fit.

use std::fs;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::primitives::DateTime;
use aws_sdk_dynamodb::types::AttributeValue::{self, N, S, Ss};
use fjall::{Database, KeyspaceCreateOptions, PersistMode};
use serde_json::Value;
use stator_e2e::client::{make_table, until_active};
use stator_e2e::cluster::Cluster;
use stator_e2e::wait::until_ok;
use stator_e2e::writers::{PK, SK};
use tempfile::TempDir;

use super::{CONFIGURATION, LIMIT, back_up, id, put_store, run, until_uploaded};
use crate::backups::{enable_recovery, next_second};

const DIFFERS: &str =
    r#"stator_archive_differs{range="0000000000000000-ffffffffffffffff",table="orders"}"#;

async fn start() -> (Cluster, Client, TempDir) {
    let (cluster, root) =
        (Cluster::start_as(&id(1), 3, CONFIGURATION).await, tempfile::tempdir().unwrap());
    let client = cluster.retrying_client();
    cluster.admin(0, &put_store("default", &root.path().join("objects"))).await;
    make_table(&client, "orders", PK, Some(SK)).await;
    for key in 0..20 {
        put(&client, key, &format!("order {key:02} is paid")).await;
    }
    enable_recovery(&client, "orders").await;
    until_uploaded(&cluster).await;
    (cluster, client, root)
}

fn zero() -> AttributeValue {
    N("0".to_owned())
}

async fn put(client: &Client, key: u64, text: &str) {
    let put = client.put_item().table_name("orders").item(PK.name, N(key.to_string()));
    put.item(SK.name, zero()).item("text", S(text.to_owned())).send().await.unwrap();
}

async fn get(client: &Client, table: &str, key: u64) -> String {
    let get = client.get_item().table_name(table).key(PK.name, N(key.to_string()));
    let item = get.key(SK.name, zero()).consistent_read(true).send().await.unwrap().item.unwrap();
    item["text"].as_s().unwrap().clone()
}

fn find(bytes: &[u8], text: &str) -> Option<usize> {
    bytes.windows(text.len()).position(|window| window == text.as_bytes())
}

/// Stops all nodes, and replaces or deletes the one record of each store that `is_meant`.
async fn edit_stores(
    cluster: &mut Cluster,
    is_meant: impl Fn(&[u8]) -> bool,
    edit: impl Fn(Vec<u8>) -> Option<Vec<u8>>,
) {
    // All replicas have applied everything once their digests are taken.
    run(cluster, "scrub").await;
    for at in 0..cluster.size() {
        cluster.stop(at).await;
        let store = Database::builder(cluster.data(at).join("store")).open().unwrap();
        let mut edited = 0;
        for name in store.list_keyspace_names() {
            let keyspace = store.keyspace(&name, KeyspaceCreateOptions::default).unwrap();
            let records = keyspace.iter().map(|record| record.into_inner().unwrap());
            for (key, value) in records.filter(|(_, value)| is_meant(value)).collect::<Vec<_>>() {
                match edit(value.to_vec()) {
                    Some(value) => keyspace.insert(key, value).unwrap(),
                    None => keyspace.remove(key).unwrap(),
                }
                edited += 1;
            }
        }
        store.persist(PersistMode::SyncAll).unwrap();
        assert_eq!(edited, 1);
    }
}

async fn ship_order_7_without_a_write(cluster: &mut Cluster) {
    let ship = |mut value: Vec<u8>| {
        let at = find(&value, "paid").unwrap();
        value[at..at + 4].copy_from_slice(b"sent");
        Some(value)
    };
    edit_stores(cluster, |value| find(value, "order 07").is_some(), ship).await;
    cluster.start_all_again().await;
}

async fn until_difference(cluster: &Cluster) -> Value {
    until_ok(LIMIT, async || {
        let status = cluster.admin(0, "status").await;
        Some(status["differences"][0].clone()).filter(Value::is_object).ok_or(status.to_string())
    })
    .await
}

/// Repeats a scrub that has met an election.
async fn until_scrub_differs(cluster: &Cluster) {
    until_ok(LIMIT, async || {
        let said = run(cluster, "scrub").await;
        let text = format!("{said:?}");
        assert_eq!(said.code, Some(1), "{text}");
        text.contains("orders p1 differs from its archive in 1 of").then_some(()).ok_or(text)
    })
    .await;
}

async fn proved(cluster: &Cluster) -> Option<i64> {
    cluster.admin(0, "tables").await["tables"][0]["recovery"]["proved"].as_i64()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_scrub_finds_an_item_that_all_replicas_have_wrong_and_the_archive_keeps_the_right_one() {
    let (mut cluster, client, _root) = start().await;
    for members in [["a", "b"], ["b", "a"]] {
        let put = client.put_item().table_name("orders").item(PK.name, N("99".to_owned()));
        put.item(SK.name, zero())
            .item("set", Ss(members.map(str::to_owned).into()))
            .send()
            .await
            .unwrap();
    }
    assert_eq!(proved(&cluster).await, None);
    let began = next_second().await.to_millis().ok();
    until_ok(LIMIT, async || cluster.try_admin(0, "scrub").await).await;
    assert!(proved(&cluster).await >= began);
    let backup = back_up(&cluster, "orders").await;

    ship_order_7_without_a_write(&mut cluster).await;
    assert_eq!(get(&client, "orders", 7).await, "order 07 is sent");
    until_scrub_differs(&cluster).await;
    cluster.kill_all().await;
    cluster.start_all_again().await;
    let difference = until_difference(&cluster).await;
    assert_eq!(
        difference["keys"],
        serde_json::json!([format!(r#"{{"{}":{{"N":"7"}},"{}":{{"N":"0"}}}}"#, PK.name, SK.name)])
    );
    assert_eq!(difference["range"], "0000000000000000-ffffffffffffffff");
    assert!(cluster.admin_text(0, "status").await.contains("admin archive release orders"));
    assert_eq!(cluster.metric(0, DIFFERS).await, 1.0);
    assert_eq!(run(&cluster, "archive check").await.code, Some(1));
    assert!((0..3).all(|at| !cluster.site(at).log().contains(r#""N":"7""#)));

    let restore = || client.restore_table_to_point_in_time().source_table_name("orders");
    let second = DateTime::from_millis(difference["second"].as_i64().unwrap());
    restore().target_table_name("older").restore_date_time(second).send().await.unwrap();
    restore().target_table_name("latest").use_latest_restorable_time(true).send().await.unwrap();
    let arn = cluster.admin(0, "backup list").await["backups"][0]["arn"].take();
    assert!(arn.as_str().unwrap().ends_with(&backup));
    let from_backup = client.restore_table_from_backup().backup_arn(arn.as_str().unwrap());
    from_backup.target_table_name("saved").send().await.unwrap();
    for (table, state) in [("older", "paid"), ("saved", "paid"), ("latest", "sent")] {
        until_active(&client, table).await;
        assert_eq!(get(&client, table, 7).await, format!("order 07 is {state}"), "{table}");
    }

    put(&client, 7, "order 07 is paid").await;
    for _twice in 0..2 {
        assert_eq!(run(&cluster, "archive release orders").await.code, Some(0));
    }
    assert!(run(&cluster, "archive release odrers").await.complaints.contains("no table"));
    until_ok(LIMIT, async || cluster.try_admin(0, "scrub").await).await;
    assert_eq!(run(&cluster, "archive check").await.code, Some(0));
    assert!(cluster.admin(0, "status").await["differences"].is_null());
    cluster.assert_sound();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_next_base_finds_it_without_a_command_unless_proofs_are_off() {
    let (mut cluster, _client, root) = start().await;
    let store = put_store("default", &root.path().join("objects"));
    cluster.admin(0, &format!("{store} --no-proofs")).await;
    ship_order_7_without_a_write(&mut cluster).await;
    until_ok(LIMIT, async || cluster.try_admin(0, "scrub").await).await;
    assert_eq!(proved(&cluster).await, None);

    cluster.admin(0, &store).await;
    // A base is due after 32 MiB of changes.
    let (client, text) = (cluster.retrying_client(), "x".repeat(300_000));
    for round in 0..70 {
        put(&client, 100, &format!("{round}{text}")).await;
    }
    assert!(until_difference(&cluster).await["keys"][0].as_str().unwrap().contains(r#""7""#));
    cluster.assert_sound();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_change_that_is_missing_from_a_pack_is_found_though_a_later_one_has_replaced_it() {
    let (mut cluster, client, root) = start().await;
    let [objects, away] = ["objects", "away"].map(|name| root.path().join(name));
    // A node that is writing makes the folder again.
    fs::rename(&objects, &away).unwrap();
    while fs::write(&objects, "no folder").is_err() {
        let _ = fs::remove_dir_all(&objects);
    }
    put(&client, 3, "order 03 is packed").await;
    put(&client, 3, "order 03 is sent").await;
    let is_first = |value: &[u8]| find(value, "packed").and(find(value, "paid")).is_some();
    edit_stores(&mut cluster, is_first, |_| None).await;
    fs::remove_file(&objects).unwrap();
    fs::rename(&away, &objects).unwrap();
    cluster.start_all_again().await;

    until_scrub_differs(&cluster).await;
    assert!(until_difference(&cluster).await["keys"][0].as_str().unwrap().contains(r#""3""#));
    cluster.assert_sound();
}
