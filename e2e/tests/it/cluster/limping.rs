//! A node that half works: it is named, others lead, and clients of ready nodes are served. Times are printed, not asserted.

mod clients;

use std::time::Duration;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::types::AttributeValue;
use serde_json::Value;
use stator_e2e::client::{KeyAttribute, make_table};
use stator_e2e::cluster::Cluster;
use stator_e2e::preload::SyncDelay;
use stator_e2e::regions::State;
use stator_e2e::run::{cases, evidence, is_root};
use stator_e2e::wait::{eventually, until_ok};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::{Instant, interval, timeout};

use self::clients::Clients;
use super::NODES;

const TABLE: &str = "limping";
const LIMIT: Duration = Duration::from_secs(180);
/// A write that takes longer is sent again.
const PATIENCE: Duration = Duration::from_secs(1);
/// Clients count as served after so many good seconds. Acceptance watches for longer, for the node steps back only later.
const GOOD_SECONDS: u64 = 4;
const WATCHED_SECONDS: u64 = 25;
const FOR_EVER: Duration = Duration::from_secs(3_600);
/// It leads the table at first.
const SICK: usize = 0;
/// It is asked for the status.
const SOUND: usize = 2;

async fn put(client: &Client) -> bool {
    let put = client.put_item().table_name(TABLE).item("id", AttributeValue::S("1".to_owned()));
    timeout(PATIENCE, put.send()).await.is_ok_and(|answer| answer.is_ok())
}

async fn until_troubles(cluster: &Cluster, is_so: impl Fn(&[String]) -> bool) {
    until_ok(LIMIT, async || {
        let status = cluster.admin_text(SOUND, "status").await;
        let trouble = |line: &str| Some(line.trim().strip_prefix("trouble")?.trim().to_owned());
        let troubles: Vec<_> = status.lines().filter_map(trouble).collect();
        is_so(&troubles).then_some(()).ok_or(status)
    })
    .await;
}

async fn under_replicated(cluster: &Cluster) -> u64 {
    let status = cluster.admin(SOUND, "status").await;
    status.pointer("/partitions/underReplicated").and_then(Value::as_u64).expect("it is counted")
}

async fn leader(cluster: &Cluster) -> Option<String> {
    let partitions = cluster.admin_text(SOUND, "partitions").await;
    let row = partitions.lines().find(|line| line.contains(TABLE))?;
    row.split_whitespace().nth(5).filter(|name| *name != "-").map(str::to_owned)
}

async fn prepare(cluster: &Cluster) {
    make_table(&cluster.retrying_client(), TABLE, KeyAttribute::new("id", 'S'), None).await;
    until_ok(LIMIT, async || cluster.try_admin(SOUND, "lead p1 node-0").await).await;
    until_troubles(cluster, <[_]>::is_empty).await;
}

async fn with_delays() -> (Cluster, Vec<SyncDelay>) {
    let mut cluster = Cluster::start(NODES).await;
    cluster.kill_all().await;
    let delays = (0..cluster.size()).map(|at| cluster.site(at).delay_syncs()).collect();
    cluster.start_all_again().await;
    prepare(&cluster).await;
    (cluster, delays)
}

/// How long it took from the start of a fault until it was named, and until clients were served again.
struct Onset {
    fault: &'static str,
    named_ms: u128,
    served_s: u64,
}

/// To be called when a fault has begun. Waits until the status has this line, another node leads, and all clients are served again.
async fn until_harmless(
    cluster: &Cluster,
    clients: &Clients,
    fault: &'static str,
    line: &str,
) -> Onset {
    // Only acceptance has a machine that is quiet enough to compare latencies.
    let (limit, watched) =
        if cases(1) > 1 { (2 * clients.usual(), WATCHED_SECONDS) } else { (PATIENCE, 0) };
    let began = Instant::now();
    let harmless = async {
        until_troubles(cluster, |lines| lines.iter().any(|it| it.starts_with(line))).await;
        let named_ms = began.elapsed().as_millis();
        eventually("another leader", LIMIT, async || {
            leader(cluster).await.filter(|it| it != "node-0")
        })
        .await;
        let served = eventually("clients to be served", LIMIT, async || {
            let served = clients.last_bad_second(began, limit);
            (began.elapsed().as_secs() >= watched.max(served + GOOD_SECONDS)).then_some(served)
        });
        Onset { fault, named_ms, served_s: served.await }
    };
    let onset = clients.beside(cluster, harmless).await;
    assert!(cluster.is_ready(SOUND).await);
    onset
}

/// To be called when it has ended. Returns how long it took until all nodes were ready.
async fn until_well(cluster: &Cluster) -> Duration {
    let began = Instant::now();
    for (at, client) in cluster.clients_without_retries().iter().enumerate() {
        eventually("a ready node that takes a write", LIMIT, async || {
            (cluster.is_ready(at).await && put(client).await).then_some(())
        })
        .await;
    }
    let ready = began.elapsed();
    until_troubles(cluster, <[_]>::is_empty).await;
    eventually("all replicas", LIMIT, async || {
        (under_replicated(cluster).await == 0).then_some(())
    })
    .await;
    ready
}

/// Likewise, and no client has had an error since before the fault. Only the counts of acceptance wait out the probation.
async fn until_well_for(clients: Clients, mut cluster: Cluster, onset: Onset) {
    let ended = Instant::now();
    let ready = clients.beside(&cluster, until_well(&cluster)).await;
    if cases(1) > 1 {
        let leads = async || leader(&cluster).await.filter(|name| name == "node-0");
        clients.beside(&cluster, eventually("its return", LIMIT, leads)).await;
        evidence(
            onset.fault,
            &[
                ("named_ms", &onset.named_ms),
                ("served_s", &onset.served_s),
                ("ready_ms", &ready.as_millis()),
                ("leads_s", &ended.elapsed().as_secs()),
            ],
        );
    }
    clients.assert_no_errors();
    cluster.assert_sound();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_whose_disk_hangs_is_no_replica_and_closes_its_connections() {
    let (cluster, delays) = with_delays().await;
    let clients = Clients::start(&cluster).await;
    let mut idle = TcpStream::connect(cluster.address(SICK)).await.unwrap();
    delays[SICK].set(FOR_EVER);
    let onset =
        until_harmless(&cluster, &clients, "hung-disk", "node-0: its disk hangs, since ").await;
    assert_eq!(under_replicated(&cluster).await, 1);
    let read = clients.beside(&cluster, timeout(LIMIT, idle.read(&mut [0]))).await;
    assert_eq!(read.unwrap().unwrap(), 0);
    let unready = async || (!cluster.is_ready(SICK).await).then_some(());
    clients.beside(&cluster, eventually("the node to be unready", LIMIT, unready)).await;

    let (mut stream, mut reply) =
        (TcpStream::connect(cluster.address(SICK)).await.unwrap(), String::new());
    stream.write_all(b"POST / HTTP/1.1\r\ncontent-length: 2\r\n\r\n{}").await.unwrap();
    timeout(LIMIT, stream.read_to_string(&mut reply)).await.unwrap().unwrap();
    assert!(reply.starts_with("HTTP/1.1 503") && reply.contains("for its disk hangs"), "{reply}");
    let revoked = clients.beside(&cluster, revoke_a_key(&cluster)).await;
    assert!(revoked.contains("have not confirmed that: node-0."), "{revoked}");
    delays[SICK].set(Duration::ZERO);
    until_well_for(clients, cluster, onset).await;
}

/// Returns what the command prints.
async fn revoke_a_key(cluster: &Cluster) -> String {
    let key = until_ok(LIMIT, async || cluster.try_admin(SOUND, "access-key put").await).await;
    let id = key.get("id").and_then(Value::as_str).expect("it has an id");
    cluster.admin_text(SOUND, &format!("access-key delete {id}")).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_with_a_slow_disk_serves_and_does_not_lead() {
    let (cluster, delays) = with_delays().await;
    let clients = Clients::start(&cluster).await;
    delays[SICK].set(Duration::from_millis(200));
    let onset =
        until_harmless(&cluster, &clients, "slow-disk", "node-0: its disk is far slower").await;
    assert!(cluster.is_ready(SICK).await);
    let revoked = revoke_a_key(&cluster).await;
    assert!(revoked.contains("is accepted no more"), "{revoked}");
    delays[SICK].set(Duration::ZERO);
    until_well_for(clients, cluster, onset).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn when_all_disks_stall_no_node_leaves() {
    let (mut cluster, delays) = with_delays().await;
    let (began, client) = (Instant::now(), cluster.clients_without_retries().remove(SOUND));
    delays.iter().for_each(|delay| delay.set(FOR_EVER));
    while began.elapsed() < Duration::from_secs(30) {
        assert!(!put(&client).await);
        for at in 0..cluster.size() {
            assert!(cluster.is_ready(at).await, "node {at} after {:?}", began.elapsed());
        }
    }
    until_troubles(&cluster, |lines| {
        lines.iter().filter(|it| it.contains("its disk hangs")).count() == 3
    })
    .await;
    delays.iter().for_each(|delay| delay.set(Duration::ZERO));
    until_well(&cluster).await;
    cluster.assert_sound();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_with_slow_links_neither_leads_nor_serves() {
    let (cluster, link) = Cluster::start_behind_link(NODES).await;
    prepare(&cluster).await;
    let clients = Clients::start(&cluster).await;
    link.set(State::Slow(Duration::from_millis(200)));
    let onset =
        until_harmless(&cluster, &clients, "slow-links", "node-0: its links are far slower").await;
    let unready = async || (!cluster.is_ready(SICK).await).then_some(());
    clients.beside(&cluster, eventually("the node to be unready", LIMIT, unready)).await;
    link.set(State::Open);
    until_well_for(clients, cluster, onset).await;
}

/// The load is that of the tests and builds that run beside it.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_busy_machine_is_no_reason_to_move_leaders() {
    let mut cluster = Cluster::start(NODES).await;
    prepare(&cluster).await;
    let (clients, mut loads) = (Clients::start(&cluster).await, Vec::new());
    let watch = async {
        let mut seconds = interval(Duration::from_secs(1));
        for _ in 0..cases(10) {
            seconds.tick().await;
            let averages = std::fs::read_to_string("/proc/loadavg").unwrap();
            loads.push(averages.split(' ').next().unwrap().parse::<f32>().unwrap());
        }
    };
    clients.beside(&cluster, watch).await;
    let logs: String = (0..cluster.size()).map(|at| cluster.site(at).log()).collect();
    let bars_leading = |line: &&str| {
        let causes = ["slow-disk", "slow-links", "disk-stalled", "link-cut"];
        line.contains("is in trouble") && causes.iter().any(|cause| line.contains(cause))
    };
    let moves: Vec<_> = logs.lines().filter(bars_leading).collect();
    assert!(moves.len() <= 2, "{moves:#?}");
    loads.sort_by(f32::total_cmp);
    let (minutes, load, writes) =
        (loads.len() / 60, loads[loads.len() / 2], clients.assert_no_errors());
    evidence(
        "busy-machine",
        &[("minutes", &minutes), ("load", &load), ("writes", &writes), ("moves", &moves.len())],
    );
    cluster.assert_sound();
}

async fn cut(fault: &'static str, links: &[(usize, usize)], line: &str) {
    if !is_root("make network namespaces") {
        return;
    }
    let cluster = Cluster::start_apart(NODES).await;
    prepare(&cluster).await;
    let clients = Clients::start(&cluster).await;
    links.iter().for_each(|(from, to)| cluster.cut(*from, *to));
    let onset = until_harmless(&cluster, &clients, fault, line).await;
    links.iter().for_each(|(from, to)| cluster.mend(*from, *to));
    until_well_for(clients, cluster, onset).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_third_node_leads_when_a_link_is_cut() {
    cut("cut-link", &[(0, 1), (1, 0)], "node-0: its link to node-1 is cut").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn so_it_does_when_the_link_is_cut_one_way() {
    cut("one-way", &[(0, 1)], "node-0: its link to node-1 is cut").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_is_cut_off_is_not_ready() {
    cut("cut-off", &[(0, 1), (1, 0), (0, 2), (2, 0)], "node-0: it sends nothing").await;
}
