//! Clocks that are wrong.

#![cfg(target_os = "linux")]

use std::path::Path;

use aws_sdk_dynamodb::types::{AttributeValue, TimeToLiveSpecification};
use serde_json::Value;
use stator_e2e::client::{make_table, until_active};
use stator_e2e::cluster::Cluster;
use stator_e2e::preload::ClockJump;
use stator_e2e::wait::until_ok;
use stator_e2e::writers::{PK, SK};

use super::{CONFIGURATION, LIMIT, back_up, id, put_store, until_uploaded};
use crate::backups::{Rounds, enable_recovery, next_second, read, restore, write};

const HOURS_6: i64 = 6 * 3_600;

/// A cluster whose clocks can jump, with an archived table.
async fn archiving(size: u8, folder: &Path) -> (Cluster, Vec<ClockJump>) {
    let mut cluster = Cluster::start_as(&id(1), size, CONFIGURATION).await;
    cluster.kill_all().await;
    let jumps = (0..cluster.size()).map(|at| cluster.site(at).let_clock_jump(HOURS_6)).collect();
    cluster.start_all_again().await;
    cluster.admin(0, &put_store("default", folder)).await;
    make_table(&cluster.retrying_client(), "orders", PK, Some(SK)).await;
    enable_recovery(&cluster.retrying_client(), "orders").await;
    (cluster, jumps)
}

async fn until_clocks(cluster: &Cluster, is_so: impl Fn(&Value) -> bool) {
    for at in 0..cluster.size() {
        until_ok(LIMIT, async || {
            let clocks = cluster.admin(at, "status").await["clocks"].take();
            is_so(&clocks).then_some(()).ok_or_else(|| clocks.to_string())
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_wrong_clock_is_named_and_a_passing_jump_of_all_deletes_and_dates_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let (mut cluster, jumps) = archiving(3, folder.path()).await;
    let (client, mut items) = (cluster.retrying_client(), Rounds::new());
    make_table(&client, "sessions", PK, None).await;
    let expiry = TimeToLiveSpecification::builder().enabled(true).attribute_name("expires");
    let update = client.update_time_to_live().table_name("sessions");
    update.time_to_live_specification(expiry.build().unwrap()).send().await.unwrap();
    let now = next_second().await.secs();
    let number = |value: i64| AttributeValue::N(value.to_string());
    let session = async |expires| {
        let put = client.put_item().table_name("sessions").item(PK.name, number(expires));
        put.item("expires", number(expires)).send().await.unwrap();
    };
    session(now + 3_600).await;

    jumps[0].set(true);
    until_clocks(&cluster, |clocks| clocks["wrong"][0]["aheadMillis"].is_number()).await;
    assert!(cluster.admin_text(1, "status").await.contains("node-0 is 6h"));
    write(&cluster.clients_without_retries()[0], "orders", 0..3, 1, &mut items).await;

    jumps.iter().for_each(|jump| jump.set(true));
    until_clocks(&cluster, |clocks| clocks["stepMillis"].is_number()).await;
    cluster.kill_all().await;
    cluster.start_all_again().await;
    assert!(cluster.metric(0, "stator_server_clock_step_seconds").await > 21_000.0);
    write(&client, "orders", 3..6, 2, &mut items).await;
    session(now - 60).await;
    until_ok(LIMIT, async || {
        let left = client.scan().table_name("sessions").consistent_read(true).send().await.unwrap();
        let is_only_valid = left.count == 1 && left.items()[0][PK.name] == number(now + 3_600);
        is_only_valid.then_some(()).ok_or(format!("{left:?}"))
    })
    .await;

    // The restart has left steady time behind. The order comes while the leader's last messages from the others have the wrong time.
    let leader = cluster.catalog_leader().await;
    jumps[leader].set(false);
    until_clocks(&cluster, |clocks| clocks["wrong"][0]["aheadMillis"].is_number()).await;
    jumps.iter().for_each(|jump| jump.set(false));
    cluster.admin(leader, "clock accept").await;
    until_clocks(&cluster, Value::is_null).await;
    // The old one has taken the time of the answers.
    let client = cluster.retrying_client();
    write(&client, "orders", 6..9, 3, &mut items).await;
    let second = next_second().await;
    write(&client, "orders", 0..9, 4, &mut Rounds::new()).await;
    until_uploaded(&cluster).await;
    restore(&client, ("orders", "restored"), Some(second)).send().await.unwrap();
    until_active(&client, "restored").await;
    assert_eq!(read(&client, "restored", None).await, items);
    cluster.assert_sound();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn after_a_wrong_time_was_accepted_its_seconds_are_refused_and_a_lost_cluster_has_all_items()
{
    let folder = tempfile::tempdir().unwrap();
    let (mut cluster, jumps) = archiving(1, folder.path()).await;
    let (client, mut items) = (cluster.retrying_client(), Rounds::new());
    jumps[0].set(true);
    cluster.admin(0, "clock accept").await;
    back_up(&cluster, "orders").await;
    jumps[0].set(false);
    cluster.admin(0, "clock accept").await;
    assert!(cluster.admin_text(0, "status").await.contains("timestamps are ahead until"));

    make_table(&client, "later", PK, Some(SK)).await;
    enable_recovery(&client, "later").await;
    for table in ["orders", "later"] {
        write(&client, table, 0..5, 1, &mut items).await;
        back_up(&cluster, table).await;
    }
    let second = next_second().await;
    let refused = restore(&client, ("orders", "restored"), Some(second)).send().await;
    assert!(format!("{refused:?}").contains("the clocks made a step"), "{refused:?}");
    until_ok(LIMIT, async || {
        let inventory = cluster.admin(0, "archive list").await["inventory"].to_string();
        inventory.contains("later").then_some(()).ok_or(inventory)
    })
    .await;
    cluster.kill_all().await;

    let new = Cluster::start_as(&id(2), 1, CONFIGURATION).await;
    new.admin(0, &put_store("default", folder.path())).await;
    let said = new.admin_text(0, &format!("restore cluster {}", id(1))).await;
    assert!(said.contains("the clocks made a step"), "{said}");
    for table in ["orders", "later"] {
        assert_eq!(read(&new.retrying_client(), table, None).await, items, "{table}");
    }
}
