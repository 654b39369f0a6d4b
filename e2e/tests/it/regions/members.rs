//! Regions leave a global table, and join it again.

use std::time::Duration;

use serde_json::json;
use stator_e2e::random::{Random, seed};
use stator_e2e::regions::{Load, REGIONS, Security, State, World, items};

use crate::released::admin::ask;

const TABLE: &str = "orders";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn regions_leave_with_all_their_writes_and_join_again() {
    let mut world = World::start(&[1, 1, 1], Security::Plain).await;
    a_removed_replica_ships_its_last_writes(&world).await;
    a_detached_table_goes_its_own_way(&world).await;
    a_region_that_is_made_anew_gets_all_that_any_other_has(&mut world).await;
    world.assert_sound();
}

async fn a_removed_replica_ships_its_last_writes(world: &World) {
    let tables = world.global_table::<3>("removed").await;
    let mut all = items(&[]);
    // By another member, and by DeleteTable in its own region.
    for (leaver, rest) in [(2, &[0, 1][..]), (0, &[1])] {
        for other in rest {
            world.link(leaver, *other).set(State::Broken);
        }
        for number in 0..20 {
            let key = format!("{leaver}-{number}");
            tables[leaver].put(&key, "last").await;
            all.insert(key, "last".to_owned());
        }
        if leaver == 2 {
            tables[0].remove(2).await;
        } else {
            tables[0].client.delete_table().table_name("removed").send().await.expect("it goes");
        }
        world.until_shown("removed", (leaver, leaver), |it| it["status"] == "DELETING").await;
        world.set_links(leaver, State::Open);
        tables[leaver].until_gone().await;
        for other in rest {
            assert_eq!(tables[*other].items().await, all, "they are there when the table is gone");
        }
        world.until_members("removed", rest).await;
    }
    assert_eq!(tables[1].describe().await.global_table_version, None);

    tables[1].delete("2-0").await;
    all.remove("2-0");
    tables[1].add(2).await;
    world.until_members("removed", &[1, 2]).await;
    assert_eq!(tables[2].items().await, all);
}

async fn a_detached_table_goes_its_own_way(world: &World) {
    let [first, second, third] = world.global_table("detached").await;
    third.put("shared", "by the third").await;
    world[0].admin(0, &format!("replicas detached --detach {}", REGIONS[2])).await;
    world.until_members("detached", &[0, 1]).await;
    world.until_members("detached", &[2]).await;

    third.put("own", "of the third").await;
    first.put("later", "by the first").await;
    let rest = items(&[("shared", "by the third"), ("later", "by the first")]);
    second.until_items(&rest).await;
    assert_eq!(third.items().await, items(&[("shared", "by the third"), ("own", "of the third")]));

    let refused = first.update_replica("Create", 2).await.expect_err("it has a table");
    super::assert_has(&refused, "already existed as tables");
    third.destroy().await;
    first.add(2).await;
    world.until_members("detached", &[0, 1, 2]).await;
    assert_eq!(third.items().await, rest);
}

async fn a_region_that_is_made_anew_gets_all_that_any_other_has(world: &mut World) {
    let seed = seed();
    println!("STATOR_SEED={seed}");
    let mut random = Random::new(seed);
    let [first, ..] = world.global_table::<3>(TABLE).await;
    let [known, partly_known, lost] = world.global_table("partly").await;
    let mut load = Load::fill(&first, 50).await;
    load.write_in(world, 0, random.fork());
    load.write_in(world, 1, random.fork());

    // One region gets the last writes of the lost one, and the other does not.
    lost.put("deleted", "at first").await;
    known.until_items(&items(&[("deleted", "at first")])).await;
    partly_known.until_items(&items(&[("deleted", "at first")])).await;
    world.link(2, 1).set(State::Broken);
    lost.put("last", "of the lost one").await;
    lost.delete("deleted").await;
    let last = items(&[("last", "of the lost one")]);
    known.until_items(&last).await;
    world[2].kill(0).await;
    load.until_written(20).await;

    world.make_anew(2, 1).await;
    for name in [TABLE, "partly"] {
        world.until_members(name, &[0, 1]).await;
    }
    partly_known.until_items(&last).await;
    world.set_links(2, State::Slow(Duration::from_millis(20)));
    first.add(2).await;
    partly_known.add(2).await;
    world.until_members(TABLE, &[0, 1, 2]).await;
    load.write_in(world, 2, random.fork());
    load.until_written(20).await;
    load.end_and_compare(world, &[0, 1, 2]).await;
    world.until_members("partly", &[0, 1, 2]).await;
    assert_eq!(world.table(2, "partly").items().await, last);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_removed_region_that_is_declared_again_and_returns_detaches_no_other() {
    let mut world = World::start(&[1, 1, 1], Security::Plain).await;
    let [first, second, silent] = world.global_table(TABLE).await;
    world.set_links(2, State::Broken);
    first.remove(2).await;
    world.until_members(TABLE, &[0, 1]).await;
    let (ip, declared) = (world[0].addresses()[0].ip(), json!({"regions": REGIONS[..3]}));
    let (status, answer) = ask(ip, "PUT /v1/tables/orders/replicas", &declared).await;
    assert_eq!(status, "200", "{answer}");

    // One direction, so that it learns of its removal from the offer to join.
    world.link(0, 2).set(State::Open);
    let shown = world.until_shown(TABLE, (0, 2), |it| it["status"] != "CREATING").await;
    assert_eq!(shown["status"], "CREATION_FAILED");
    super::assert_has(&shown["problem"], "of its own: delete that");
    first.put("later", "by the first").await;
    let later = items(&[("later", "by the first")]);
    second.until_items(&later).await;

    silent.client.delete_table().table_name(TABLE).send().await.expect("it is detached");
    world.set_links(2, State::Open);
    world.until_members(TABLE, &[0, 1, 2]).await;
    assert_eq!(silent.items().await, later);
    world.assert_sound();
}
