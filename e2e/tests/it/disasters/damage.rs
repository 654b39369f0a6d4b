//! What the cluster shows and refuses when its store is not what it was.

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};
use stator_e2e::client::make_table;
use stator_e2e::cluster::Cluster;
use stator_e2e::site::Site;
use stator_e2e::stores::Database;
use stator_e2e::stores::moto::Moto;
use stator_e2e::wait::{eventually, until_ok};
use stator_e2e::writers::{PK, SK};

use super::{CONFIGURATION, LIMIT, back_up, id, put_store, run, until_status};
use crate::backups::{Rounds, enable_recovery, files, read_backup, write};
use crate::clients::client_programs;

/// A cluster with the table `orders`, and a store in this folder.
async fn with_orders(nodes: u8, folder: &Path, options: &str) -> Cluster {
    let cluster = Cluster::start_as(&id(1), nodes, CONFIGURATION).await;
    cluster.admin(0, &format!("{} {options}", put_store("default", folder))).await;
    make_table(&cluster.retrying_client(), "orders", PK, Some(SK)).await;
    cluster
}

/// Copies the files that a folder lacks. Nodes may delete some meanwhile, so the exit code does not count.
fn copy_missing(from: &Path, to: &Path) {
    Command::new("cp").arg("-anT").args([from, to]).status().unwrap();
}

/// Waits until the recovery of the table is so, and returns it.
async fn until_recovery(cluster: &Cluster, is_so: fn(&Value) -> bool) -> Value {
    until_ok(LIMIT, async || {
        let recovery = cluster.admin(0, "tables").await["tables"][0]["recovery"].take();
        if is_so(&recovery) { Ok(recovery) } else { Err(recovery.to_string()) }
    })
    .await
}

fn has_gap_and_window(recovery: &Value) -> bool {
    recovery["gap"].is_object() && recovery["window"].is_object()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_without_its_objects_is_damaged_until_they_are_back() {
    let folder = tempfile::tempdir().unwrap();
    let cluster = with_orders(3, folder.path(), "").await;
    write(&cluster.retrying_client(), "orders", 0..5, 1, &mut Rounds::new()).await;
    let backup = back_up(&cluster, "orders").await;
    let (tables, aside) = (folder.path().join(id(1)).join("tables"), folder.path().join("aside"));
    fs::rename(&tables, &aside).unwrap();

    let checked = run(&cluster, "archive check").await;
    let promise = &checked.lines[0]["promises"][0];
    assert!(checked.code == Some(1) && promise["problem"].is_string(), "{checked:?}");
    until_status(&cluster, &backup, "DAMAGED").await;
    assert_eq!(cluster.metric(0, r#"stator_backups_damaged{table="orders"}"#).await, 1.0);
    let newest = r#"stator_backup_newest_timestamp_seconds{table="orders"}"#;
    assert_eq!(cluster.metric(0, newest).await, 0.0);
    let listed = cluster.retrying_client().list_backups().send().await.unwrap();
    assert!(!format!("{listed:?}").contains("Available"), "{listed:?}");

    copy_missing(&aside, &tables);
    until_status(&cluster, &backup, "AVAILABLE").await;
    assert!(cluster.metric(0, newest).await > 0.0);
    let checked = cluster.admin(1, "archive check").await;
    assert_eq!(checked["promises"], json!([{"backup": backup, "problem": null}]));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_window_begins_after_the_changes_that_the_store_has_lost() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = with_orders(1, folder.path(), "").await;
    let client = cluster.retrying_client();
    enable_recovery(&client, "orders").await;
    for round in 1..3 {
        write(&client, "orders", 0..5, round, &mut Rounds::new()).await;
        back_up(&cluster, "orders").await;
    }
    let before = until_recovery(&cluster, |recovery| recovery["window"].is_object()).await;
    // A merge that is under way would bring some back.
    cluster.kill_all().await;
    files(folder.path(), "/log/").iter().for_each(|pack| fs::remove_file(pack).unwrap());
    cluster.start_all_again().await;

    let after = until_recovery(&cluster, has_gap_and_window).await;
    assert!(
        after["window"]["from"].as_u64() > before["window"]["from"].as_u64(),
        "{before} {after}"
    );
    let checked = run(&cluster, "archive check").await;
    let window = checked.lines[0]["promises"].as_array().unwrap().last().cloned();
    assert_eq!(window, Some(json!({"backup": null, "problem": null})), "{checked:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_data_key_that_the_store_has_lost_is_uploaded_again_by_an_idle_node() {
    let (folder, ring) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    fs::write(ring.path().join("1"), "a1".repeat(32)).unwrap();
    let options = format!("--key-ring {}", ring.path().display());
    let mut cluster = with_orders(3, folder.path(), &options).await;
    let (client, mut rounds) = (cluster.retrying_client(), Rounds::new());
    write(&client, "orders", 0..5, 1, &mut rounds).await;
    let backup = back_up(&cluster, "orders").await;
    let keys = files(folder.path(), "/keys/");
    keys.iter().for_each(|key| fs::remove_file(key).unwrap());
    eventually("the keys", LIMIT, async || keys.iter().all(|it| it.exists()).then_some(())).await;

    cluster.kill_all().await;
    cluster.start_all_again().await;
    let arn = format!("arn:aws:dynamodb:us-east-1:000000000000:table/orders/backup/{backup}");
    assert_eq!(read_backup(&client, &arn, "again").await, rounds);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_store_in_use_moves_to_a_copy_and_to_no_other_place() {
    let root = tempfile::tempdir().unwrap();
    let [old, new] = ["old", "new"].map(|name| root.path().join(name));
    let cluster = with_orders(1, &old, "").await;
    let (client, mut rounds) = (cluster.retrying_client(), Rounds::new());
    enable_recovery(&client, "orders").await;
    until_recovery(&cluster, |recovery| recovery["window"].is_object()).await;
    let refusal = async || cluster.try_admin(0, &put_store("default", &new)).await.unwrap_err();
    assert!(refusal().await.contains("does not have the archive of this cluster"));
    copy_missing(&old, &new);
    write(&client, "orders", 0..5, 1, &mut rounds).await;
    let (first, then) = (back_up(&cluster, "orders").await, rounds.clone());
    assert!(refusal().await.contains(&format!("does not have backup {first}")));

    copy_missing(&old, &new);
    cluster.admin(0, &put_store("default", &new)).await;
    fs::rename(&old, root.path().join("gone")).unwrap();
    write(&client, "orders", 3..9, 2, &mut rounds).await;
    until_recovery(&cluster, has_gap_and_window).await;
    for (backup, rounds) in [(first, then), (back_up(&cluster, "orders").await, rounds)] {
        let arn = format!("arn:aws:dynamodb:us-east-1:000000000000:table/orders/backup/{backup}");
        assert_eq!(read_backup(&client, &arn, &format!("of-{backup}")).await, rounds);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_endpoint_of_a_store_in_use_cannot_become_an_empty_server() {
    let programs = client_programs();
    let (mut first, mut second) = tokio::join!(Moto::start(&programs), Moto::start(&programs));
    let ((_, used), (_, empty)) = (first.new_key().await, second.new_key().await);
    let database = Database::start(Site::new()).await;
    database.declare(&empty, "").await;
    database.declare(&used, "").await;
    database.enable_recovery().await;
    let refusal = database.try_declare(&empty, "").await.unwrap_err();
    assert!(refusal.contains("does not have the archive of this cluster"), "{refusal}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_folder_that_the_nodes_do_not_share_does_not_work() {
    // For each process that is its own folder.
    let mut cluster = Cluster::start_as(&id(1), 3, CONFIGURATION).await;
    for at in 0..cluster.size() {
        cluster.kill(at).await;
        let site = cluster.site(at);
        site.work_in(site.path().to_owned());
    }
    cluster.start_all_again().await;
    let own = put_store("default", Path::new("/proc/self/cwd/objects"));
    until_ok(LIMIT, async || {
        let said = run(&cluster, &own).await;
        let problem = said.lines.first().map_or(&Value::Null, |it| &it["problem"]).to_string();
        let is_shown = said.code == Some(1) && problem.contains("is not there on node-1, node-2");
        is_shown.then_some(()).ok_or_else(|| format!("{said:?}"))
    })
    .await;
}
