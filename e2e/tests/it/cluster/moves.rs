//! Replicas move while clients go on: off a node that is drained, and to where those of a lost node were.

use std::fs;
use std::future::Future;
use std::pin::pin;
use std::time::Duration;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::primitives::Blob;
use aws_sdk_dynamodb::types::{AttributeValue, PutRequest, WriteRequest};
use stator_e2e::client::make_table;
use stator_e2e::cluster::Cluster;
use stator_e2e::random::{Random, seed};
use stator_e2e::run::{cases, evidence};
use stator_e2e::wait::eventually;
use tokio::task::JoinSet;
use tokio::time::{Instant, interval, timeout};

use super::content::PARTITION_KEY;
use super::disks::{nodes, until_repaired};
use super::load::Load;
use super::outage::percentile;

/// One more than a partition has replicas.
const NODES: u8 = 4;
/// The node that goes, and one that is asked meanwhile.
const GOES: usize = 3;
const ASKED: usize = 0;
const MOVE_LIMIT: Duration = Duration::from_secs(120);

/// Tables beside those that are written to, so that a drain takes its time.
const TABLES: usize = 20;

/// The state of the node that goes, and how many replicas it has.
async fn standing(cluster: &Cluster) -> (String, u64) {
    let name = format!("node-{GOES}");
    let nodes = nodes(cluster, ASKED).await;
    let node = nodes.iter().find(|it| it.get("name").is_some_and(|it| *it == *name));
    let node = node.expect("it is a member");
    let state = node.get("state").and_then(|it| it.as_str()).expect("it has a state");
    (state.to_owned(), node.get("replicas").and_then(|it| it.as_u64()).expect("they are counted"))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_drained_node_is_left_with_nothing_and_one_taken_back_half_way_serves_on() {
    let seed = seed();
    println!("STATOR_SEED={seed}");
    let mut random = Random::new(seed);
    let mut cluster = Cluster::start(NODES).await;
    let clients = cluster.clients();
    for (table, client) in (0..TABLES).zip(clients.iter().cycle()) {
        make_table(client, &format!("beside-{table}"), PARTITION_KEY, None).await;
    }
    let load = Load::start(&cluster, &mut random).await;

    let (_, held) = standing(&cluster).await;
    assert!(held > 1, "there is a half way");
    cluster.admin(ASKED, &format!("drain node-{GOES} --no-wait")).await;
    let left = eventually("some replicas to have moved", MOVE_LIMIT, async || {
        let (_, left) = standing(&cluster).await;
        (left < held).then_some(left)
    });
    let left = left.await;
    cluster.admin(ASKED, &format!("activate node-{GOES}")).await;
    eventually("it to have its share again", MOVE_LIMIT, async || {
        let (state, holds) = standing(&cluster).await;
        (state == "ACTIVE" && holds > left.min(held / 2)).then_some(())
    })
    .await;
    load.watch().first_of_each_table().await;

    cluster.admin(ASKED, &format!("drain node-{GOES} --no-wait")).await;
    eventually("nothing to be left there", MOVE_LIMIT, async || {
        (standing(&cluster).await == ("DRAINING".to_owned(), 0)).then_some(())
    })
    .await;
    load.watch().first_of_each_table().await;
    let figures = load.end_and_compare(&cluster).await;
    cluster.assert_sound();
    figures.report("cluster-drained", seed, 1);
}

/// MiB that the tables hold whose replicas are lost, in a run of every day.
const MIB: u64 = 64;
/// Tables that hold them, each with a partition.
const LARGE: usize = 8;
/// Bytes of an item there, and items of a request.
const ITEM: usize = 100 << 10;
const ITEMS: usize = 10;

/// A small write is sent so often, and takes so long to be of interest.
const EVERY: Duration = Duration::from_millis(10);
/// How many of them show how long they take while nothing else happens.
const QUIET: usize = 1_000;

/// Fills one of the tables with as many bytes, none of which can be compressed.
async fn fill(client: Client, table: String, bytes: u64, mut random: Random) {
    let byte = |_| u8::try_from(random.below(256)).expect("is a byte");
    let noise: Vec<u8> = (0..2 * ITEM).map(byte).collect();
    let requests = bytes.div_ceil(u64::try_from(ITEM * ITEMS).expect("is little"));
    for request in 0..requests {
        let put = |item: usize| {
            let value =
                noise.iter().skip(random.index(ITEM)).take(ITEM).copied().collect::<Vec<_>>();
            let put = PutRequest::builder()
                .item(PARTITION_KEY.name, AttributeValue::S(format!("{request}-{item}")))
                .item("value", AttributeValue::B(Blob::new(value)));
            WriteRequest::builder().put_request(put.build().expect("it has an item")).build()
        };
        let mut left: Vec<WriteRequest> = (0..ITEMS).map(put).collect();
        while !left.is_empty() {
            let asked = client.batch_write_item().request_items(&table, left.clone());
            // What a node cannot take at once it gives back, or refuses.
            if let Ok(answer) = asked.send().await {
                let unprocessed = answer.unprocessed_items.and_then(|mut all| all.remove(&table));
                left = unprocessed.unwrap_or_default();
            }
        }
    }
}

/// Sends small writes on a schedule while something else goes on; returns how long each took, the shortest first.
pub(crate) async fn lengths_during(
    client: &Client,
    table: &str,
    every: Duration,
    work: impl Future<Output = ()>,
) -> Vec<Duration> {
    let mut lengths = Vec::new();
    let (mut work, mut schedule) = (pin!(work), interval(every));
    loop {
        tokio::select! {
            biased;
            () = &mut work => break,
            _ = schedule.tick() => {}
        }
        let sent = Instant::now();
        let key = AttributeValue::S(lengths.len().to_string());
        let put = client.put_item().table_name(table).item(PARTITION_KEY.name, key);
        put.send().await.expect("writes go on");
        lengths.push(sent.elapsed());
    }
    lengths.sort_unstable();
    lengths
}

/// The same for a while in which nothing else goes on.
async fn lengths_when_quiet(client: &Client) -> Vec<Duration> {
    let wait = async {
        let mut schedule = interval(EVERY);
        for _ in 0..QUIET {
            schedule.tick().await;
        }
    };
    lengths_during(client, "small", EVERY, wait).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_a_lost_node_held_is_rebuilt_beside_traffic() {
    let seed = seed();
    println!("STATOR_SEED={seed}");
    let mut random = Random::new(seed);
    let mut cluster = Cluster::start(NODES).await;
    let clients = cluster.clients_without_retries();
    let client = clients.get(ASKED).expect("it is a member");
    make_table(client, "small", PARTITION_KEY, None).await;
    let empty = lengths_when_quiet(client).await;

    let mib = cases(MIB);
    let share = (mib << 20) / u64::try_from(LARGE).expect("is little");
    let mut filling = JoinSet::new();
    for (table, client) in (0..LARGE).zip(clients.iter().cycle()) {
        let name = format!("large-{table}");
        make_table(client, &name, PARTITION_KEY, None).await;
        filling.spawn(fill(client.clone(), name, share, random.fork()));
    }
    let limit = MOVE_LIMIT * u32::try_from(cases(1)).expect("is little");
    let filled = timeout(limit, filling.join_all());
    filled.await.expect("the tables can be filled in time");
    // The stores go on to sort what came so fast, for as long again if it is much.
    let quiet = eventually("the disk to be quiet", limit, async || {
        let quiet = lengths_when_quiet(client).await;
        (percentile(&quiet, 99) < 2 * percentile(&empty, 99)).then_some(quiet)
    })
    .await;
    cluster.kill(GOES).await;
    fs::remove_dir_all(cluster.data(GOES)).expect("the files can go");
    let (_, held) = standing(&cluster).await;
    // Whatever it led has to have a leader first: another test measures that.
    eventually("others to lead", MOVE_LIMIT, async || {
        let key = AttributeValue::S("leads".to_owned());
        let put = client.put_item().table_name("small").item(PARTITION_KEY.name, key);
        put.send().await.ok()
    })
    .await;
    cluster.admin(ASKED, &format!("lost node-{GOES} --yes")).await;
    let began = Instant::now();
    let beside =
        lengths_during(client, "small", EVERY, until_repaired(&cluster, ASKED, limit)).await;

    let micros = |lengths: &[Duration], percent| percentile(lengths, percent).as_micros();
    evidence(
        "lost-node-made-anew",
        &[
            ("seed", &seed),
            ("mib_in_tables", &mib),
            ("replicas_lost", &held),
            ("seconds", &began.elapsed().as_secs()),
            ("quiet_p50_us", &micros(&quiet, 50)),
            ("quiet_p99_us", &micros(&quiet, 99)),
            ("beside_p50_us", &micros(&beside, 50)),
            ("beside_p99_us", &micros(&beside, 99)),
            ("writes_beside", &beside.len()),
        ],
    );
    cluster.assert_sound();
}
