//! Three regions with certificates write the same keys, while links fail, leaders are killed and partitions split.

use std::time::Duration;

use aws_sdk_dynamodb::types::TableStatus;
use stator_e2e::client::status;
use stator_e2e::cluster::Cluster;
use stator_e2e::random::{Random, seed};
use stator_e2e::regions::{LIMIT, Load, Security, State, World};
use stator_e2e::run::{cases, evidence};
use stator_e2e::wait::{eventually, until_ok};

const TABLE: &str = "orders";
/// The regions of three nodes. The third has one.
const LARGE: [usize; 2] = [0, 1];
/// Items of 1 KB that are there before the first replica.
const ITEMS: u64 = 600;
/// Bytes after which the link goes silent in the first copy.
const PART_OF_COPY: usize = 100_000;
/// Writes of each region during a failure, and after it.
const WRITES: u64 = 25;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_regions_write_the_same_keys_and_agree_whatever_fails() {
    let seed = seed();
    println!("STATOR_SEED={seed}");
    let mut random = Random::new(seed);
    let mut world = World::start(&[3, 3, 1], Security::Certificates).await;
    let first = world.table(0, TABLE);
    first.create().await;
    let mut load = Load::fill(&first, ITEMS).await;
    load.write_in(&world, 0, random.fork());

    world.link(0, 1).set(State::SilentAfter(PART_OF_COPY));
    first.add(1).await;
    let is_silent = async || (world.link(0, 1).state() == State::Silent).then_some(());
    eventually("a part of the copy to arrive", LIMIT, is_silent).await;
    assert_eq!(status(&world.client(1), TABLE).await, Some(TableStatus::Creating));
    let killed = kill_leaders(&mut world, &mut random).await;
    // What is under way is lost.
    world.link(0, 1).set(State::Broken);
    load.until_written(WRITES).await;
    world.link(0, 1).set(State::Open);
    world.until_members(TABLE, &LARGE).await;
    start_again(&mut world, killed).await;
    load.write_in(&world, 1, random.fork());

    // Any member adds a replica.
    world.table(1, TABLE).add(2).await;
    world.until_members(TABLE, &[0, 1, 2]).await;
    load.write_in(&world, 2, random.fork());

    let rounds = cases(1);
    for round in 0..rounds {
        for state in [State::Slow(Duration::from_millis(150)), State::Silent, State::Broken] {
            let at = random.index(3);
            world.set_links(at, state);
            load.until_written(WRITES).await;
            world.set_links(at, State::Open);
        }
        flap(&world, &load, random.index(3)).await;
        // The last writes before a split wait in the log of the parent.
        if round < 5 {
            world.set_links(0, State::Broken);
            split(&world[0]).await;
            world.set_links(0, State::Open);
            split(&world[1]).await;
        }
        let killed = kill_leaders(&mut world, &mut random).await;
        load.until_written(WRITES).await;
        start_again(&mut world, killed).await;
    }
    load.until_written(WRITES).await;
    let writes = load.end_and_compare(&world, &[0, 1, 2]).await;
    world.assert_sound();
    evidence(
        "global-tables",
        &[("seed", &seed), ("writes", &writes), ("kills", &(2 * rounds + 2))],
    );
}

/// Breaks the links of a region and opens them, again and again.
async fn flap(world: &World, load: &Load, at: usize) {
    for state in [State::Broken, State::Open].repeat(8) {
        world.set_links(at, state);
        load.until_written(2).await;
    }
}

async fn split(cluster: &Cluster) {
    let before = cluster.partitions(TABLE).await.len();
    cluster.begin_split(TABLE).await;
    cluster.until_partitions(TABLE, before + 1).await;
}

/// Kills in each large region the leader of the catalog, or of a partition of the table. Returns the nodes.
async fn kill_leaders(world: &mut World, random: &mut Random) -> [usize; 2] {
    let mut killed = [0; 2];
    for at in LARGE {
        let cluster = &world[at];
        let is_of_catalog = random.one_in(3);
        killed[at] = until_ok(LIMIT, async || {
            let leader = match is_of_catalog {
                true => cluster.admin(0, "status").await["catalogLeader"].take(),
                false => random.pick(&cluster.partitions(TABLE).await)["leader"].clone(),
            };
            let nodes = cluster.admin(0, "nodes").await;
            let mut nodes = nodes["nodes"].as_array().into_iter().flatten();
            let name = nodes.find(|it| it["id"] == leader).and_then(|it| it["name"].as_str());
            let number = name.and_then(|name| name.strip_prefix("node-")?.parse().ok());
            number.ok_or_else(|| "there is no leader".to_owned())
        })
        .await;
        world[at].kill(killed[at]).await;
    }
    killed
}

async fn start_again(world: &mut World, killed: [usize; 2]) {
    for at in LARGE {
        world[at].start_again(killed[at]).await;
    }
}
