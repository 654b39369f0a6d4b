//! A member loses most of its disks, or all of them; and one is of an earlier release.

use aws_sdk_dynamodb::types::PointInTimeRecoverySpecification;
use serde_json::json;
use stator_e2e::client::until_active;
use stator_e2e::regions::{LIMIT, Security, World, items};
use stator_e2e::wait::until_ok;

use super::assert_has;
use crate::released;

const TABLE: &str = "orders";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_that_has_accepted_a_loss_leaves_and_gets_its_writes_back_when_it_joins_again() {
    let mut world = World::start(&[3, 1], Security::Plain).await;
    let [recovered, other] = world.global_table(TABLE).await;
    recovered.put("before", "all nodes have it").await;
    until_ok(LIMIT, async || {
        let get = world[0].clients()[2].scan().table_name(TABLE).send().await;
        get.ok().filter(|page| page.count == 1).ok_or_else(|| "node 2 lacks it".to_owned())
    })
    .await;
    world[0].kill(2).await;
    recovered.put("after", "only the lost nodes have it").await;
    let all = items(&[("before", "all nodes have it"), ("after", "only the lost nodes have it")]);
    other.until_items(&all).await;
    for at in [0, 1] {
        world[0].kill(at).await;
        std::fs::remove_dir_all(world[0].data(at)).unwrap();
    }
    let arguments = ["--lost", "node-0", "--lost", "node-1", "--accept-loss", world.id(0)];
    world[0].recover(2, &arguments).await.unwrap();
    for at in [2, 0, 1] {
        world[0].start_again(at).await;
    }

    world.until_members(TABLE, &[0]).await;
    world.until_members(TABLE, &[1]).await;
    assert!(!recovered.items().await.contains_key("after"));
    let logs: String = (0..3).map(|at| world[0].site(at).log()).collect();
    assert_has(&logs, "delete it, and add the region again");

    recovered.destroy().await;
    other.add(0).await;
    world.until_members(TABLE, &[0, 1]).await;
    assert_eq!(recovered.items().await, all);
    world.assert_sound();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_table_that_is_restored_from_the_archive_of_a_lost_region_is_no_member() {
    let (mut world, folder) =
        (World::start(&[1, 1], Security::Plain).await, tempfile::tempdir().unwrap());
    let store = format!("object-store put default file://{}", folder.path().display());
    world[1].admin(0, &store).await;
    let [first, second] = world.global_table(TABLE).await;
    let recovery = PointInTimeRecoverySpecification::builder().point_in_time_recovery_enabled(true);
    let update = second.client.update_continuous_backups().table_name(TABLE);
    update.point_in_time_recovery_specification(recovery.build().unwrap()).send().await.unwrap();
    first.put("merged", "from elsewhere").await;
    second.put("own", "from here").await;
    let archived = items(&[("merged", "from elsewhere"), ("own", "from here")]);
    second.until_items(&archived).await;
    // A backup is available once the archive has all before it.
    world[1].admin(0, &format!("backup create {TABLE} last")).await;
    until_ok(LIMIT, async || {
        let listed = world[1].admin(0, "backup list").await;
        (listed["backups"][0]["status"] == "AVAILABLE")
            .then_some(())
            .ok_or_else(|| listed.to_string())
    })
    .await;

    until_ok(LIMIT, async || world[1].try_admin(0, "scrub").await).await;
    assert!(world[1].admin(0, "status").await["differences"].is_null());

    let lost = world.id(1).to_owned();
    world[1].kill(0).await;
    first.delete("own").await;
    world.make_anew(1, 1).await;
    world[1].admin(0, &format!("{store} --recover-from {lost}")).await;
    let declared = json!({"object": "shop/orders", "spec": {
        "billingMode": "PAY_PER_REQUEST",
        "attributeDefinitions": [{"attributeName": "k", "attributeType": "S"}],
        "keySchema": [{"attributeName": "k", "keyType": "HASH"}],
        "continuousBackups": {"pointInTimeRecoveryEnabled": true},
    }});
    let (ip, restored) = (world[1].addresses()[0].ip(), world.table(1, TABLE));
    until_ok(LIMIT, async || {
        let (_, answer) = released::admin::ask(ip, "PUT /v1/tables/orders", &declared).await;
        answer["error"].is_null().then_some(()).ok_or_else(|| answer.to_string())
    })
    .await;
    until_active(&restored.client, TABLE).await;
    world.until_members(TABLE, &[0]).await;
    world.until_members(TABLE, &[1]).await;
    assert_eq!(restored.items().await, archived);
    assert_has(&first.update_replica("Create", 1).await.unwrap_err(), "already existed as tables");

    let release = json!({"object": "shop/orders", "fate": "Delete"});
    released::admin::ask(ip, "POST /v1/tables/orders/release", &release).await;
    restored.until_gone().await;
    first.add(1).await;
    world.until_members(TABLE, &[0, 1]).await;
    assert_eq!(restored.items().await, items(&[("merged", "from elsewhere")]));
    world.assert_sound();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_of_an_earlier_release_takes_part_once_its_level_is_raised() {
    let mut world = World::start_strangers(&[3, 1], Security::Plain).await;
    released::continue_from(&released::folder().join("76f98db"), &mut world[0]).await;
    let refused = world.declare((0, 1), (world.id(1), None), "").await.unwrap_err();
    assert_has(&refused, "and this needs 10");
    world.trust(1, 0).await;
    let new = world.table(1, "new");
    new.create().await;
    assert_has(
        &new.update_replica("Create", 0).await.unwrap_err(),
        "it does not trust this cluster",
    );

    until_ok(LIMIT, async || world[0].try_admin(0, "raise-level --to 10").await).await;
    world.trust(0, 1).await;
    world.until_reached(1).await;
    // Items that the release has written have no stamps.
    let names = world.client(0).list_tables().send().await.unwrap().table_names.unwrap();
    let scan = async |at: usize, name: &str| {
        let pages = world.client(at).scan().table_name(name).consistent_read(true).into_paginator();
        pages.items().send().collect::<Result<Vec<_>, _>>().await.unwrap()
    };
    let mut compared = 0;
    for name in &names {
        match world.table(0, name).update_replica("Create", 1).await {
            Ok(()) => world.until_members(name, &[0, 1]).await,
            Err(refused) => {
                assert_has(&refused, "Pay-Per-Request or AutoScaled");
                continue;
            }
        }
        let (old, copy) = (scan(0, name).await, scan(1, name).await);
        assert!(old.len() == copy.len() && old.iter().all(|item| copy.contains(item)), "{name}");
        compared += old.len();
    }
    assert!(compared > 0);
    world.assert_sound();
}
