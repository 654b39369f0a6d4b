//! From each failure to its alert, in a real Prometheus. `make check` leaves it out, for that takes minutes to build: `.ci/accept alerts`
//! does it.

mod prometheus;

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::types::{AttributeValue, BillingMode, ProvisionedThroughput};
use axum::Router;
use axum::routing::get;
use stator_e2e::client::{KeyAttribute, make_table, retrying};
use stator_e2e::cluster::Cluster;
use stator_e2e::preload::SyncDelay;
use stator_e2e::wait::eventually;
use tokio::net::TcpListener;
use tokio::task::JoinSet;

use self::prometheus::{LIMIT, NAMESPACE, Prometheus};

const TABLE: &str = "orders";
const DATABASE_DOWN: &str = "StatorDatabaseDown";
const NODE_DOWN: &str = "StatorNodeDown";

async fn start() -> Cluster {
    let cluster = Cluster::start(3).await;
    make_table(&cluster.retrying_client(), TABLE, KeyAttribute::new("id", 'S'), None).await;
    cluster
}

/// Sends ten puts a second to the first node, whatever comes of them, until the result is dropped.
fn load(cluster: &Cluster) -> JoinSet<()> {
    let client: Client = cluster.clients_without_retries().remove(0);
    let put = client.put_item().table_name(TABLE).item("id", AttributeValue::S("1".to_owned()));
    let put = put.item("text", AttributeValue::S("x".repeat(20_000)));
    let mut load = JoinSet::new();
    load.spawn(async move {
        let mut pace = tokio::time::interval(Duration::from_millis(100));
        loop {
            pace.tick().await;
            tokio::spawn(put.clone().send());
        }
    });
    load
}

async fn delay_syncs(cluster: &mut Cluster) -> Vec<SyncDelay> {
    cluster.kill_all().await;
    let delays = (0..cluster.size()).map(|at| cluster.site(at).delay_syncs()).collect();
    cluster.start_all_again().await;
    delays
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_that_go_down_one_by_one_raise_alerts_that_stay_when_none_is_left() {
    let mut cluster = start().await;
    let prometheus = Prometheus::start(&cluster, None).await;
    let _load = load(&cluster);
    cluster.kill(2).await;
    let summaries = prometheus.until_firing(NODE_DOWN).await;
    assert_eq!(summaries, ["node-2 in shop is not reached by most other nodes"]);
    prometheus.until_quiet(DATABASE_DOWN).await;

    cluster.kill(1).await;
    assert_eq!(prometheus.until_firing(DATABASE_DOWN).await, ["No node in shop serves"]);
    prometheus.until_firing("StatorRequestsFail").await;
    cluster.kill(0).await;
    prometheus.until_true("max(max_over_time(up[10s])) == 0").await;
    assert_eq!(prometheus.firing(DATABASE_DOWN).await.len(), 1);

    cluster.start_all_again().await;
    for alert in [DATABASE_DOWN, NODE_DOWN, "StatorRequestsFail"] {
        prometheus.until_quiet(alert).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_database_that_is_suspended_or_deleted_is_not_down_while_its_operator_says_so() {
    let operator = |works: u8, reason: Option<&str>| {
        let labels =
            |reason| format!(r#"kind="NodePool",object_namespace="{NAMESPACE}",reason="{reason}""#);
        let pool =
            reason.map(|reason| format!("stator_operator_objects{{{}}} 1\n", labels(reason)));
        format!("stator_operator_works {works}\n{}", pool.unwrap_or_default())
    };
    let page = Arc::new(Mutex::new(operator(1, Some("Ready"))));
    let (listener, served) = (TcpListener::bind("127.0.0.1:0").await.unwrap(), Arc::clone(&page));
    let address = listener.local_addr().unwrap();
    let metrics = get(async move || served.lock().unwrap().clone());
    tokio::spawn(axum::serve(listener, Router::new().route("/metrics", metrics)).into_future());

    let mut cluster = start().await;
    let prometheus = Prometheus::start(&cluster, Some(address)).await;
    cluster.kill_all().await;
    prometheus.until_firing(DATABASE_DOWN).await;
    for on_purpose in [Some("Suspended"), None] {
        *page.lock().unwrap() = operator(1, on_purpose);
        prometheus.until_quiet(DATABASE_DOWN).await;
        *page.lock().unwrap() = operator(0, None);
        prometheus.until_firing(DATABASE_DOWN).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_operator_that_misses_objects_and_a_table_that_differs_are_named() {
    let failures = Arc::new(AtomicU64::new(0));
    let metrics = get(async move || {
        let count = failures.fetch_add(1, Ordering::Relaxed);
        format!(
            "stator_operator_watch_failures_total{{kind=\"Trigger\"}} {count}\n\
             stator_operator_watch_failures_total{{kind=\"Table\"}} 3\n\
             stator_operator_objects{{kind=\"Backup\",reason=\"NotObserved\"}} 1\n\
             stator_archive_differs{{table=\"orders\",range=\"0-f\"}} 1\n"
        )
    });
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(axum::serve(listener, Router::new().route("/metrics", metrics)).into_future());
    let cluster = start().await;
    let prometheus = Prometheus::start(&cluster, Some(address)).await;
    let both = async || {
        Some(prometheus.firing("StatorOperatorMissesObjects").await).filter(|it| it.len() == 2)
    };
    let summaries = eventually("alerts for two kinds", LIMIT, both).await.concat();
    assert!(summaries.contains("kind Trigger") && summaries.contains("kind Backup"), "{summaries}");
    let differs = prometheus.until_firing("StatorArchiveDiffers").await.concat();
    assert!(differs.contains("Table orders") && differs.ends_with("0-f"), "{differs}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_wrong_clock_is_named_and_so_is_a_step_of_all() {
    const ALERT: &str = "StatorClockWrong";
    let mut cluster = start().await;
    cluster.kill_all().await;
    let jumps = [0, 1, 2].map(|at| cluster.site(at).let_clock_jump(3_600));
    cluster.start_all_again().await;
    let prometheus = Prometheus::start(&cluster, None).await;
    jumps[1].set(true);
    let summaries = prometheus.until_firing(ALERT).await;
    assert!(summaries.len() == 1 && summaries[0].contains("of node-1 in shop"), "{summaries:?}");
    jumps.iter().for_each(|jump| jump.set(true));
    let of_all = async || (prometheus.firing(ALERT).await.len() == 3).then_some(());
    eventually("an alert of each node", LIMIT, of_all).await;
    cluster.admin(0, "clock accept").await;
    prometheus.until_quiet(ALERT).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn slow_disks_raise_the_alert_of_latency_and_one_that_hangs_is_named() {
    let mut cluster = start().await;
    let delays = delay_syncs(&mut cluster).await;
    let prometheus = Prometheus::start(&cluster, None).await;
    let _load = load(&cluster);
    delays.iter().for_each(|delay| delay.set(Duration::from_millis(300)));
    prometheus.until_firing("StatorRequestsSlow").await;
    delays.iter().for_each(|delay| delay.set(Duration::ZERO));
    prometheus.until_quiet("StatorRequestsSlow").await;

    delays[1].set(2 * LIMIT);
    let summaries = prometheus.until_firing("StatorDiskHangs").await;
    assert_eq!(summaries, ["The disk of node-1 in shop hangs"]);
    assert!(cluster.site(1).log().contains("a write or sync of the disk hangs"));
    let summaries = prometheus.firing("StatorNodeInTrouble").await;
    let names_it =
        |summary: &String| summary.starts_with("node-1 in shop half works: disk-stalled, since 20");
    assert!(summaries.iter().any(names_it), "{summaries:?}");
    delays[1].set(Duration::ZERO);
    prometheus.until_quiet("StatorNodeInTrouble").await;
    prometheus.until_quiet("StatorDiskHangs").await;
    cluster.assert_sound();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_table_that_lacks_units_raises_the_alert_of_throttling() {
    let cluster = start().await;
    let units = ProvisionedThroughput::builder().read_capacity_units(1).write_capacity_units(1);
    let update = retrying(&cluster.clients()[0]).update_table().table_name(TABLE);
    let update = update.billing_mode(BillingMode::Provisioned);
    update.provisioned_throughput(units.build().unwrap()).send().await.unwrap();
    let prometheus = Prometheus::start(&cluster, None).await;
    let _load = load(&cluster);
    prometheus.until_firing("StatorRequestsThrottled").await;
    assert_eq!(prometheus.firing("StatorRequestsFail").await, [""; 0]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_failed_leader_raises_no_alert_but_many_do_and_the_log_names_them() {
    const ALERT: &str = "StatorFrequentElections";
    const TIMEOUTS: &str = r#"stator_replica_leader_changes_total{cause="timeout"}"#;
    let mut cluster = start().await;
    let prometheus = Prometheus::start(&cluster, None).await;
    let _load = load(&cluster);
    let fail_leader = async |cluster: &mut Cluster| {
        let leader = cluster.a_leader(TABLE, 0).await;
        let others = [1, 2].map(|step| (leader + step) % 3);
        let line = format!(r#"before="node-{leader}" cause="timeout""#);
        let elections =
            |cluster: &mut Cluster| others.map(|at| cluster.site(at).log().matches(&line).count());
        let before = elections(cluster);
        cluster.pause(leader).await;
        eventually("an election", LIMIT, async || (elections(cluster) != before).then_some(()))
            .await;
        cluster.resume(leader).await;
    };
    fail_leader(&mut cluster).await;
    prometheus.until_true(&format!("sum({TIMEOUTS} offset 8s) > 0")).await;
    assert_eq!(prometheus.firing(ALERT).await, [""; 0]);
    eventually("the alert", LIMIT, async || {
        fail_leader(&mut cluster).await;
        prometheus.firing(ALERT).await.pop()
    })
    .await;
}
