//! A node that half works: it is named, others lead, and clients of ready nodes are served. Times are printed, not asserted.

use std::time::Duration;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::types::AttributeValue;
use serde_json::Value;
use stator_e2e::client::{KeyAttribute, make_table};
use stator_e2e::cluster::Cluster;
use stator_e2e::preload::SyncDelay;
use stator_e2e::run::{cases, evidence, is_root};
use stator_e2e::wait::{eventually, until_ok};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout};

use super::NODES;

const TABLE: &str = "limping";
const LIMIT: Duration = Duration::from_secs(180);
/// A write that takes longer is sent again.
const PATIENCE: Duration = Duration::from_secs(1);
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

/// To be called when a fault has begun. Waits until the status has this line, and until each node takes writes or is not ready.
async fn until_harmless(cluster: &Cluster, fault: &str, line: &str) {
    let (began, clients) = (Instant::now(), cluster.clients_without_retries());
    let named = async {
        until_troubles(cluster, |lines| lines.iter().any(|it| it.starts_with(line))).await;
        began.elapsed().as_millis()
    };
    let served = eventually("clients of ready nodes to be served", LIMIT, async || {
        for (at, client) in clients.iter().enumerate().rev() {
            (put(client).await || !cluster.is_ready(at).await).then_some(())?;
        }
        leader(cluster).await.filter(|name| name != "node-0")?;
        Some(began.elapsed().as_millis())
    });
    let (named, served) = tokio::join!(named, served);
    assert!(cluster.is_ready(SOUND).await);
    evidence(fault, &[("named_ms", &named), ("served_ms", &served)]);
}

/// To be called when it has ended. Only the counts of acceptance wait out the probation.
async fn until_well(mut cluster: Cluster, fault: &str) {
    let began = Instant::now();
    for (at, client) in cluster.clients_without_retries().iter().enumerate() {
        cluster.until_ready(at).await;
        eventually("a write", LIMIT, async || put(client).await.then_some(())).await;
    }
    let ready = began.elapsed().as_millis();
    until_troubles(&cluster, <[_]>::is_empty).await;
    eventually("all replicas", LIMIT, async || {
        (under_replicated(&cluster).await == 0).then_some(())
    })
    .await;
    if cases(1) > 1 {
        eventually("its return", LIMIT, async || {
            leader(&cluster).await.filter(|it| it == "node-0")
        })
        .await;
        evidence(fault, &[("ready_ms", &ready), ("leads_s", &began.elapsed().as_secs())]);
    }
    cluster.assert_sound();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_whose_disk_hangs_is_no_replica_and_closes_its_connections() {
    let (cluster, delays) = with_delays().await;
    let mut idle = TcpStream::connect(cluster.address(SICK)).await.unwrap();
    delays[SICK].set(FOR_EVER);
    until_harmless(&cluster, "hung-disk", "node-0: its disk hangs, since ").await;
    assert_eq!(under_replicated(&cluster).await, 1);
    assert_eq!(timeout(LIMIT, idle.read(&mut [0])).await.unwrap().unwrap(), 0);

    let (mut stream, mut reply) =
        (TcpStream::connect(cluster.address(SICK)).await.unwrap(), String::new());
    stream.write_all(b"POST / HTTP/1.1\r\ncontent-length: 2\r\n\r\n{}").await.unwrap();
    timeout(LIMIT, stream.read_to_string(&mut reply)).await.unwrap().unwrap();
    assert!(reply.starts_with("HTTP/1.1 503") && reply.contains("for its disk hangs"), "{reply}");
    let revoked =
        cluster.admin_text(SOUND, &format!("access-key delete {}", put_key(&cluster).await)).await;
    assert!(revoked.contains("have not confirmed that: node-0."), "{revoked}");
    delays[SICK].set(Duration::ZERO);
    until_well(cluster, "hung-disk").await;
}

/// Returns the id of a new access key.
async fn put_key(cluster: &Cluster) -> String {
    let key = until_ok(LIMIT, async || cluster.try_admin(SOUND, "access-key put").await).await;
    key.get("id").and_then(Value::as_str).expect("it has an id").to_owned()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_with_a_slow_disk_serves_and_does_not_lead() {
    let (cluster, delays) = with_delays().await;
    delays[SICK].set(Duration::from_millis(200));
    until_harmless(&cluster, "slow-disk", "node-0: its disk is far slower").await;
    assert!(cluster.is_ready(SICK).await);
    let revoked =
        cluster.admin_text(SOUND, &format!("access-key delete {}", put_key(&cluster).await)).await;
    assert!(revoked.contains("is accepted no more"), "{revoked}");
    delays[SICK].set(Duration::ZERO);
    until_well(cluster, "slow-disk").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn when_all_disks_stall_no_node_leaves() {
    let (cluster, delays) = with_delays().await;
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
    until_well(cluster, "all-disks").await;
}

async fn cut(fault: &str, links: &[(usize, usize)], line: &str) {
    if !is_root("make network namespaces") {
        return;
    }
    let cluster = Cluster::start_apart(NODES).await;
    prepare(&cluster).await;
    links.iter().for_each(|(from, to)| cluster.cut(*from, *to));
    until_harmless(&cluster, fault, line).await;
    links.iter().for_each(|(from, to)| cluster.mend(*from, *to));
    until_well(cluster, fault).await;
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
