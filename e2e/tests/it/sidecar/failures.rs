//! Leaders that move and die, and a cluster that is away. Nothing here retries but the sidecar.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

use serde_json::json;
use stator_e2e::cluster::Cluster;
use stator_e2e::run::{evidence, kills};
use stator_e2e::wait::{eventually, until_ok};
use tokio::task::JoinSet;

use super::{LIMIT, Sidecar, add, cluster, get, key, lead};

const COUNTERS: u64 = 6;

#[derive(Default)]
struct Load {
    ends: AtomicBool,
    writes: AtomicU64,
    unknown: AtomicU64,
}

/// How many requests of an operation a node has got.
async fn requests(cluster: &Cluster, at: usize, operation: &str) -> f64 {
    let page = cluster.metrics(at).await;
    let lines = page
        .lines()
        .filter(|it| it.starts_with("stator_server_requests_total") && it.contains(operation));
    lines.filter_map(|it| it.rsplit(' ').next()?.parse::<f64>().ok()).sum()
}

/// Adds to one counter and reads it, again and again. Any error but that of a write with an unknown end fails the test.
async fn count(sidecar: Arc<Sidecar>, load: Arc<Load>, pk: u64) {
    let (mut done, mut unknown) = (0, 0);
    while !load.ends.load(Relaxed) {
        let reply = sidecar.call("UpdateItem", &add(pk)).await;
        if reply.status == 200 {
            done += 1;
            load.writes.fetch_add(1, Relaxed);
        } else {
            assert!(reply.is_error("InternalServerError", ""), "{reply:?}");
            unknown += 1;
            load.unknown.fetch_add(1, Relaxed);
        }
        for is_consistent in [false, true] {
            let mut request = get(pk).1;
            request["ConsistentRead"] = is_consistent.into();
            let count = sidecar.ok("GetItem", &request).await.count().unwrap_or(0);
            assert!(
                (done..=done + unknown).contains(&count),
                "{count}, after {done} and {unknown} unknown"
            );
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_that_is_killed_costs_only_the_writes_that_it_had_and_none_is_done_twice() {
    let mut cluster = cluster(3, "").await;
    let (sidecar, load) = (Arc::new(Sidecar::start(&cluster, "").await), Arc::new(Load::default()));
    let mut counters = JoinSet::new();
    for pk in 0..COUNTERS {
        counters.spawn(count(Arc::clone(&sidecar), Arc::clone(&load), pk));
    }
    let mut progress = async || {
        let enough = load.writes.load(Relaxed) + 100;
        eventually("more writes", LIMIT, async || {
            assert!(counters.try_join_next().is_none(), "a counter has failed");
            (load.writes.load(Relaxed) >= enough).then_some(())
        })
        .await;
    };
    progress().await;
    let failures = kills(3);
    // The first node is the endpoint, too.
    for at in (0..3).cycle().take(usize::try_from(failures).unwrap()) {
        lead(&cluster, at).await;
        progress().await;
        cluster.kill(at).await;
        progress().await;
        cluster.start_again(at).await;
    }
    progress().await;
    load.ends.store(true, Relaxed);
    counters.join_all().await;
    let (writes, unknown) = (load.writes.load(Relaxed), load.unknown.load(Relaxed));
    assert!(unknown <= 2 * COUNTERS * failures, "{unknown} writes have an unknown end");
    evidence(
        "sidecar-failover",
        &[
            ("kills", &failures),
            ("writes", &writes),
            ("unknown_writes", &unknown),
            ("other_errors", &0),
            ("done_twice", &0),
        ],
    );
    cluster.assert_sound();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn requests_go_straight_to_the_leader_wherever_it_moves() {
    let cluster = cluster(3, "").await;
    let sidecar = Sidecar::start(&cluster, "").await;
    let updates = async |at| requests(&cluster, at, "UpdateItem").await;
    for at in [1, 2, 0] {
        until_ok(LIMIT, async || {
            lead(&cluster, at).await;
            let before = updates(at).await;
            for pk in 0..20 {
                sidecar.ok("UpdateItem", &add(pk)).await;
            }
            let got = updates(at).await - before;
            if got >= 20.0 { Ok(()) } else { Err(format!("node {at} got {got} of 20")) }
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cached_reads_go_on_without_the_cluster_until_they_are_too_old() {
    let mut cluster = cluster(1, "").await;
    let (patient, strict) =
        (Sidecar::start(&cluster, "").await, Sidecar::start(&cluster, "--max-age 5s").await);
    patient.ok("UpdateItem", &add(1)).await;
    patient.until_watched(&[get(1)]).await;
    strict.until_watched(&[get(1)]).await;
    cluster.kill_all().await;
    eventually("an answer that counts as stale", LIMIT, async || {
        assert_eq!(patient.ok("GetItem", &get(1).1).await.count(), Some(1));
        (patient.metric("answers_total", &["\"stale\""]).await > 0).then_some(())
    })
    .await;
    let update = add(1);
    let too_old = get(1);
    let (refused, _) = tokio::join!(
        patient.call("UpdateItem", &update),
        strict.until(&too_old, |it| {
            assert!(it.age <= Some(5), "{it:?}");
            it.is_error("ServiceUnavailable", "")
        })
    );
    assert!(refused.is_error("ServiceUnavailable", "Nothing was changed"), "{refused:?}");

    cluster.start_all_again().await;
    strict.ok("UpdateItem", &add(1)).await;
    patient.until(&get(1), |it| it.count() == Some(2)).await;
    assert!(patient.node.stop().await.success());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_endpoint_stands_in_for_nodes_that_are_out_of_reach() {
    // As behind a forwarded port: nothing listens where the node says that it does.
    let nowhere = stator_e2e::cluster::free_addresses(1)[0];
    let cluster = cluster(1, &format!("advertise: {{client: \"{nowhere}:17400\"}}\n")).await;
    let (reader, writer) = (Sidecar::start(&cluster, "").await, Sidecar::start(&cluster, "").await);
    reader.until_watched(&[get(1)]).await;
    writer.ok("UpdateItem", &add(1)).await;
    reader.until(&get(1), |it| it.count() == Some(1)).await;
    assert_eq!(reader.metric("sent_total", &["\"node\"", "\"answered\""]).await, 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn reads_return_to_the_zone_while_other_items_get_transactions() {
    let cluster = cluster(3, "").await;
    let sidecar = Sidecar::start(&cluster, "--zone zone-1 --cache-mib 0").await;
    until_ok(LIMIT, async || {
        lead(&cluster, 0).await;
        sidecar.ok("TransactWriteItems", &json!({"TransactItems": [{"Update": add(1)}]})).await;
        let before = requests(&cluster, 1, "GetItem").await;
        for _ in 0..20 {
            sidecar.ok("GetItem", &get(2).1).await;
        }
        let got = requests(&cluster, 1, "GetItem").await - before;
        if got >= 20.0 { Ok(()) } else { Err(format!("the follower got {got} of 20")) }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn other_nodes_stand_in_for_an_endpoint_that_hangs_and_the_log_says_so() {
    let mut cluster = cluster(3, "").await;
    let sidecar = Sidecar::start(&cluster, "").await;
    // So the sidecar also knows the node of the endpoint by its own address.
    lead(&cluster, 0).await;
    eventually("a request that goes straight to a node", LIMIT, async || {
        sidecar.ok("UpdateItem", &add(1)).await;
        (sidecar.metric("sent_total", &["\"node\"", "\"answered\""]).await > 0).then_some(())
    })
    .await;
    lead(&cluster, 1).await;
    cluster.pause(0).await;
    sidecar.ok("Scan", &json!({"TableName": "orders"})).await;
    let batch = json!({"RequestItems": {"orders": [{"PutRequest": {"Item": key(2)}}]}});
    for _ in 0..6 {
        sidecar.ok("BatchWriteItem", &batch).await;
    }
    let (log, address) = (sidecar.site.log(), cluster.address(0).to_string());
    assert!(
        log.lines().any(|it| it.contains("gets no requests") && it.contains(&address)),
        "{log}"
    );

    cluster.resume(0).await;
    let at_endpoint =
        async || sidecar.metric("sent_total", &["\"endpoint\"", "\"answered\""]).await;
    let before = at_endpoint().await;
    eventually("the endpoint to get requests again", LIMIT, async || {
        sidecar.call("BatchWriteItem", &batch).await;
        (at_endpoint().await > before).then_some(())
    })
    .await;
}
