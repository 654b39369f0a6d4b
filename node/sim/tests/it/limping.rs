//! Clusters in which nodes half work.

use stator_sim::{Plan, replay};

use crate::number;
use crate::seeds::run_all;

#[test]
fn limping_clusters_find_nothing() {
    if let Some(seed) = number("STATOR_SEED") {
        let (summary, trace) =
            replay(&Plan::limping_cluster(seed)).unwrap_or_else(|failure| panic!("{failure}"));
        return println!("{}\n{summary:#?}", trace.join("\n"));
    }
    let seeds = 50 * number("STATOR_CASES").unwrap_or(1).max(1);
    let served = run_all(seeds, Plan::limping_cluster).served_beside_faults;
    println!("evidence: simulated limping clusters seeds={seeds} served={served} violations=0");
    assert!(served > 5 * seeds, "{served}");
}
