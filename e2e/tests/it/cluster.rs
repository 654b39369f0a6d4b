//! Three processes that are one database: any of them answers for all, and what one of them acknowledged
//! outlives each of them, and all.
//!
//! While writers write, nodes are killed, paused, stopped and cut off in turn, and lose their disks. A request that is not answered may have
//! been carried out, or may still be: a paused node finds it in its connection when it goes on. So every write
//! holds only if no later one of its key was there first, and says what it replaced; each answer is held
//! against what is possible by then. See [`known`].
//!
//! The time until writes are acknowledged again is printed, not asserted: it depends on the machine.

mod balance;
mod content;
mod declared_backups;
pub(crate) mod disks;
mod doubts;
mod handover;
mod known;
mod last_resort;
mod late_writes;
mod leaderless;
mod limping;
mod load;
mod moves;
mod one_database;
pub(crate) mod outage;
mod pages;
mod repair;
mod rolling;
mod tasks;
pub(crate) mod watch;
mod writer;

use stator_e2e::cluster::Cluster;
use stator_e2e::random::{Random, seed};
use stator_e2e::run::{is_root, kills};

use load::Load;
use outage::{Failure, Outages};

const NODES: u8 = 3;
/// Nodes on hosts of their own: two may fail.
const NODES_APART: u8 = 5;

/// A fifth as many nodes of a cluster fail as a single one is killed: each failure costs an election.
const KILLS: u64 = 50;
const KILLS_FOR_ONE: u64 = 5;

/// How often all nodes are killed at once.
const BLACKOUTS: u64 = 3;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn any_node_dies_and_every_acknowledged_write_is_there() {
    let cluster = Cluster::start(NODES).await;
    let rounds = (kills(KILLS) / KILLS_FOR_ONE).max(1);
    let outages = fail_in_turn("cluster", cluster, Failure::PROCESS, rounds).await;
    outages.report();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn links_are_cut_each_way_and_every_acknowledged_write_is_there() {
    if !is_root("make network namespaces") {
        return;
    }
    let cluster = Cluster::start_apart(NODES_APART).await;
    let rounds = (kills(KILLS) / KILLS_FOR_ONE).max(1);
    let outages = fail_in_turn("cluster-links", cluster, Failure::LINKS, rounds).await;
    outages.report();
}

/// Lets one node after the other fail under load and come back, this many times.
async fn fail_in_turn(
    name: &str,
    mut cluster: Cluster,
    failures: &[Failure],
    rounds: u64,
) -> Outages {
    let seed = seed();
    println!("STATOR_SEED={seed}");
    let mut random = Random::new(seed);
    let load = Load::start(&cluster, &mut random).await;
    let mut outages = Outages::default();
    for (at, failure) in Failure::of_each_node(cluster.size(), failures).take(count(rounds)) {
        load.watch().until_acknowledged(random.below(200)).await;
        let began = failure.befall(&mut cluster, at).await;
        outages.note(failure.name(), began, &load.watch().first_of_each_table().await);
        failure.mend(&mut cluster, at).await;
    }
    let figures = load.end_and_compare(&cluster).await;
    cluster.assert_sound();
    figures.report(name, seed, rounds);
    outages
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_nodes_die_at_once_and_every_acknowledged_write_is_there() {
    let seed = seed();
    println!("STATOR_SEED={seed}");
    let mut random = Random::new(seed);
    let mut cluster = Cluster::start(NODES).await;
    let load = Load::start(&cluster, &mut random).await;
    for _ in 0..BLACKOUTS {
        load.watch().until_acknowledged(200 + random.below(200)).await;
        cluster.kill_all().await;
        cluster.start_all_again().await;
        load.watch().first_of_each_table().await;
    }
    let figures = load.end_and_compare(&cluster).await;
    cluster.assert_sound();
    figures.report("cluster-all-killed", seed, BLACKOUTS * u64::from(NODES));
}

fn count(number: u64) -> usize {
    usize::try_from(number).expect("a test is not that long")
}
