//! The nodes of a release are replaced by the present ones, one after the other, while clients go on. `make check` leaves it out,
//! for the release has to be built first: `.ci/accept upgrade` does that.

use std::env;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::types::AttributeValue;
use stator_e2e::client::{ACCESS_KEY, KeyAttribute, client, make_table};
use stator_e2e::cluster::Cluster;
use stator_e2e::run::evidence;
use stator_e2e::site::Site;
use stator_e2e::wait::eventually;
use tokio::task::JoinSet;

const NODES: u8 = 3;
const TABLE: &str = "Orders";
const CLIENTS: usize = 4;
/// Orders that are made with each mix of versions.
const ORDERS: usize = 400;
const LIMIT: Duration = Duration::from_secs(120);

/// The `stator-node` of a release.
fn released() -> PathBuf {
    env::var_os("STATOR_RELEASED")
        .expect("STATOR_RELEASED names the binary of a release, as `.ci/with-release` sets it")
        .into()
}

/// Writes an item, and reads it.
async fn order(client: &Client, key: String) -> Result<(), String> {
    let key = AttributeValue::S(key);
    let put = client.put_item().table_name(TABLE).item("id", key.clone());
    put.send().await.map_err(|error| format!("{error:?}"))?;
    let get = client.get_item().table_name(TABLE).key("id", key).consistent_read(true);
    let found = get.send().await.map_err(|error| format!("{error:?}"))?;
    found.item.map(drop).ok_or_else(|| "it is not there".to_owned())
}

/// Replaces the nodes in this order. Returns how many orders were made.
async fn upgrade(nodes: impl Iterator<Item = usize>) -> usize {
    let mut cluster = Cluster::start_by(&released(), NODES).await;
    make_table(&cluster.retrying_client(), TABLE, KeyAttribute::new("id", 'S'), None).await;
    let (is_over, count) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicUsize::new(0)));
    let mut clients = JoinSet::new();
    for at in 0..CLIENTS {
        let client = cluster.retrying_client();
        let (is_over, count) = (Arc::clone(&is_over), Arc::clone(&count));
        clients.spawn(async move {
            let mut failed = Vec::new();
            while !is_over.load(Ordering::Relaxed) {
                let number = count.fetch_add(1, Ordering::Relaxed);
                failed.extend(order(&client, format!("{at}-{number}")).await.err());
            }
            failed
        });
    }
    let next_orders = async || {
        let enough = count.load(Ordering::Relaxed) + ORDERS;
        let is_enough = async || (count.load(Ordering::Relaxed) >= enough).then_some(());
        eventually("orders to be made", LIMIT, is_enough).await;
    };
    next_orders().await;
    for at in nodes {
        cluster.upgrade(at).await;
        next_orders().await;
    }
    // From here on they write what the release cannot read.
    cluster.admin(0, "raise-level").await;
    next_orders().await;
    is_over.store(true, Ordering::Relaxed);
    let failed: Vec<String> = clients.join_all().await.into_iter().flatten().collect();
    let count = count.load(Ordering::Relaxed);
    assert!(failed.is_empty(), "{} of {count} failed: {failed:#?}", failed.len());
    let scan = cluster.retrying_client().scan().table_name(TABLE).consistent_read(true);
    let pages = scan.into_paginator().items().send().collect::<Result<Vec<_>, _>>().await;
    assert_eq!(pages.expect("it can be scanned").len(), count, "every order is there");
    cluster.assert_sound();
    count
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_sidecar_serves_in_front_of_a_release_and_while_that_is_replaced() {
    let mut cluster = Cluster::start_by(&released(), NODES).await;
    let mut site = Site::of_sidecar(&format!("http://{}", cluster.addresses()[0]));
    site.set_variable("AWS_ACCESS_KEY_ID", ACCESS_KEY.0);
    site.set_variable("AWS_SECRET_ACCESS_KEY", ACCESS_KEY.1);
    let sidecar = site.start().await;
    make_table(&cluster.retrying_client(), TABLE, KeyAttribute::new("id", 'S'), None).await;
    for at in (0..usize::from(NODES)).rev() {
        order(&client(&sidecar), format!("before-{at}")).await.unwrap();
        cluster.upgrade(at).await;
        order(&client(&sidecar), format!("after-{at}")).await.unwrap();
    }
    cluster.assert_sound();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_request_fails_while_a_release_is_replaced_in_either_order() {
    let nodes = 0..usize::from(NODES);
    let up = upgrade(nodes.clone()).await;
    let down = upgrade(nodes.rev()).await;
    evidence("rolling-upgrade", &[("orders", &up), ("the-other-way", &down)]);
}
