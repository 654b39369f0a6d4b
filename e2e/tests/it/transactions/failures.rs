//! What the tests of transactions do to a cluster: they split its tables, and its nodes fail in turn.

use std::fmt::Debug;

use aws_sdk_dynamodb::error::{ProvideErrorMetadata, SdkError};
use stator_e2e::client::{make_table, until_active};
use stator_e2e::cluster::Cluster;
use stator_e2e::random::Random;
use stator_e2e::run::kills;
use stator_e2e::wait::eventually;
use stator_e2e::writers::PK;

use crate::cluster::outage::Failure;
use crate::cluster::watch::{LIMIT, Watch};

/// By default each kind of failure happens once.
const KILLS: u64 = 15;
const KILLS_FOR_ONE: u64 = 5;

/// Makes a table whose key is [`PK`], with this many partitions.
pub(super) async fn make_split_table(cluster: &Cluster, name: &str, partitions: usize) {
    make_table(&cluster.retrying_client(), name, PK, None).await;
    for client in &cluster.clients() {
        until_active(client, name).await;
    }
    for count in 2..=partitions {
        cluster.begin_split(name).await;
        cluster.until_partitions(name, count).await;
    }
}

/// Kills, pauses and stops nodes while clients work. Returns how many have failed.
pub(super) async fn fail_in_turn(cluster: &mut Cluster, watch: &Watch, random: &mut Random) -> u64 {
    let rounds = (kills(KILLS) / KILLS_FOR_ONE).max(1);
    for (_, failure) in (0..rounds).zip(Failure::PROCESS.iter().cycle()) {
        let at = random.index(cluster.size());
        watch.until_acknowledged(50 + random.below(100)).await;
        failure.befall(cluster, at).await;
        watch.first_of_each_table().await;
        watch.until_acknowledged(random.below(20)).await;
        failure.mend(cluster, at).await;
    }
    watch.until_acknowledged(50).await;
    rounds
}

/// Fails unless the failure of a node explains an error.
pub(super) fn assert_outage(error: &SdkError<impl ProvideErrorMetadata + Debug>) {
    let is_outage =
        matches!(error.code(), None | Some("InternalServerError" | "ServiceUnavailable"));
    assert!(is_outage, "{error:?}");
}

/// Waits until no transaction holds an item.
pub(super) async fn until_no_intent(cluster: &Cluster) {
    eventually("all intents to end", LIMIT, async || {
        let (mut intents, mut led) = (0.0, 0.0);
        for at in 0..cluster.size() {
            intents += cluster.metric(at, "stator_transaction_intents").await;
            led += cluster.metric(at, "stator_replica_partitions_serving").await;
        }
        // Only leaders count intents. Each of three nodes has all partitions.
        let partitions = cluster.metric(0, "stator_replica_partitions").await;
        (intents == 0.0 && led == partitions).then_some(())
    })
    .await;
}
