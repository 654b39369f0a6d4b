//! Bytes and load spread over the nodes without a command.

use std::time::Duration;

use serde_json::Value;
use stator_e2e::client::make_table;
use stator_e2e::cluster::Cluster;
use stator_e2e::random::{Random, seed};
use stator_e2e::run::{cases, evidence, short_intervals};
use stator_e2e::wait::until_ok;
use stator_e2e::writers::{PK, Writers, put};
use tokio::time::Instant;

use super::load::Load;

const LIMIT: Duration = Duration::from_secs(180);

fn list<'a>(answer: &'a Value, name: &str) -> &'a [Value] {
    answer.get(name).and_then(Value::as_array).expect("a list")
}

/// Of each node that the plan lists.
fn figures(plan: &Value, name: &str) -> Vec<u64> {
    list(plan, "nodes").iter().filter_map(|node| node.get(name)?.as_u64()).collect()
}

async fn until_plan(cluster: &Cluster, is_so: impl Fn(&Value) -> bool) -> Value {
    until_ok(LIMIT, async || {
        let plan = cluster.try_admin(1, "balance").await?;
        if is_so(&plan) { Ok(plan) } else { Err(plan.to_string()) }
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn large_tables_that_share_their_nodes_are_spread_by_few_moves() {
    let mut cluster = Cluster::start_in_zones(6, "").await;
    cluster.admin(0, "balance --pause").await;
    let (client, items) = (cluster.retrying_client(), cases(50).min(450));
    for table in 0..60 {
        let name = format!("table-{table}");
        make_table(&client, &name, PK, None).await;
        for item in (0..items).filter(|_| table % 10 == 0) {
            put(&client, &name, (item, 1), 100).send().await.unwrap();
        }
    }
    let all = 6 * items * 100_000;
    let before =
        until_plan(&cluster, |plan| figures(plan, "bytes").iter().sum::<u64>() >= 3 * all).await;
    assert_eq!(
        figures(&before, "bytes").iter().filter(|bytes| **bytes == 0).count(),
        3,
        "{before}"
    );
    let text = cluster.admin_text(2, "balance").await;
    println!("{text}");
    assert!(text.contains("% of the disk against 0.00 %") && text.contains("is paused"), "{text}");

    let began = Instant::now();
    cluster.admin(0, "balance --resume").await;
    until_plan(&cluster, |plan| {
        figures(plan, "bytes").iter().filter(|it| **it >= all / 2).count() == 6
    })
    .await;
    let partitions = until_ok(LIMIT, async || {
        let listed = cluster.admin(0, "partitions").await;
        let is_done = list(&listed, "partitions").iter().all(|it| it["change"].is_null());
        if is_done { Ok(listed) } else { Err(listed.to_string()) }
    })
    .await;
    let seconds = began.elapsed().as_secs();
    let large = list(&partitions, "partitions")
        .iter()
        .filter(|it| it["table"].as_str().unwrap().ends_with('0'));
    // Each move raises the epoch.
    let moves: u64 = large.map(|it| it["epoch"].as_u64().unwrap() - 1).sum();
    // Three in each zone are the least. The load of filling the tables may add some.
    assert!((9..=13).contains(&moves), "{moves}");
    cluster.assert_sound();
    evidence("balanced", &[("megabytes", &(items / 10)), ("moves", &moves), ("seconds", &seconds)]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leaders_leave_a_busy_node_except_for_one_that_is_pinned() {
    let cluster = Cluster::start_in_zones(3, &short_intervals("load: 1s")).await;
    cluster.admin(0, "balance --pause").await;
    let client = cluster.retrying_client();
    for table in 1..=3 {
        make_table(&client, &format!("table-{table}"), PK, None).await;
        cluster.admin(0, &format!("lead p{table} node-0")).await;
    }
    cluster.admin(0, "unpin p1").await;
    cluster.admin(0, "unpin p3").await;
    let writers =
        Writers::begin(30, move |at| put(&client, &format!("table-{}", at % 3 + 1), (1, 1), 30));
    let moves_leaders =
        |plan: &Value| list(plan, "moves").iter().filter(|it| it["isLeader"] == true).count() == 2;
    until_plan(&cluster, moves_leaders).await;
    cluster.admin(0, "balance --resume").await;
    let text = until_ok(LIMIT, async || {
        let text = cluster.admin_text(0, "partitions").await;
        let mut leaders: Vec<_> =
            text.lines().skip(1).filter_map(|it| it.split_whitespace().nth(5)).collect();
        leaders.sort_unstable();
        if leaders == ["node-0", "node-1", "node-2"] { Ok(text.clone()) } else { Err(text.clone()) }
    })
    .await;
    assert!(
        text.lines().any(|it| it.starts_with("p2 ") && it.contains("node-0  node-0(pinned)")),
        "{text}"
    );
    assert_eq!(writers.next(1).await.failed, 0);
}

/// Twenty of them in `make accept`.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn many_nodes_serve_through_a_kill_and_scrub_each_other() {
    let seed = seed();
    println!("STATOR_SEED={seed}");
    let nodes = u8::try_from(cases(5).min(20)).unwrap();
    let mut cluster = Cluster::start_in_zones(nodes, "").await;
    let load = Load::start(&cluster, &mut Random::new(seed)).await;
    load.watch().until_acknowledged(200).await;
    cluster.kill(0).await;
    load.watch().first_of_each_table().await;
    assert!(cluster.try_admin(1, "scrub").await.is_err(), "a node is not checked");
    cluster.start_again(0).await;
    let scrub = until_ok(LIMIT, async || cluster.try_admin(1, "scrub").await).await;
    assert!(
        list(&scrub, "nodes").iter().all(|it| list(&it["progress"], "found").is_empty()),
        "{scrub}"
    );
    load.end_and_compare(&cluster).await.report(&format!("cluster-of-{nodes}"), seed, 1);
    cluster.assert_sound();
}
