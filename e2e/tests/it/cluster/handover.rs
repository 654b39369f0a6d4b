//! Leaders are handed over on request, as before a planned stop, and a client that never tries again sees a pause at most.

use std::time::Duration;

use stator_e2e::client::make_table;
use stator_e2e::cluster::Cluster;
use stator_e2e::run::{cases, evidence};

use super::NODES;
use super::content::PARTITION_KEY;
use super::disks::leaders;
use super::moves::lengths_during;
use super::outage::percentile;

const TABLE: &str = "handed-over";
/// Writes follow each other this soon, or as soon as they are answered.
const EVERY: Duration = Duration::from_millis(1);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_write_fails_while_leaders_are_handed_over() {
    let mut cluster = Cluster::start(NODES).await;
    let clients = cluster.clients_without_retries();
    let client = clients.first().expect("there are nodes");
    make_table(client, TABLE, PARTITION_KEY, None).await;
    let all = leaders(&cluster, 0).await;
    let (partition, _) = all.last().expect("a table has a partition").clone();

    // How long the longest write beside each hand-over took.
    let mut pauses = Vec::new();
    for turn in 0..usize::try_from(cases(20)).expect("there are few") {
        let to = turn % cluster.size();
        let ask = async {
            cluster.admin(0, &format!("lead {partition} node-{to}")).await;
        };
        pauses.extend(lengths_during(client, TABLE, EVERY, ask).await.last());
    }
    pauses.sort_unstable();
    evidence(
        "planned-handover",
        &[
            ("handovers", &pauses.len()),
            ("longest_write_p50_ms", &percentile(&pauses, 50).as_millis()),
            ("longest_write_p99_ms", &percentile(&pauses, 99).as_millis()),
            ("max_ms", &percentile(&pauses, 100).as_millis()),
        ],
    );
    cluster.assert_sound();
}
