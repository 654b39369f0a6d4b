//! Clusters in which consistent reads at followers race with writes of their item.

use stator_sim::{Plan, replay};

use crate::number;
use crate::seeds::run_all;

#[test]
fn racing_clusters_find_nothing() {
    if let Some(seed) = number("STATOR_SEED") {
        let (summary, trace) =
            replay(&Plan::racing_cluster(seed)).unwrap_or_else(|failure| panic!("{failure}"));
        return println!("{}\n{summary:#?}", trace.join("\n"));
    }
    let seeds = 60 * number("STATOR_CASES").unwrap_or(1).max(1);
    let total = run_all(seeds, Plan::racing_cluster);
    let followed = total.followed_consistently;
    println!("evidence: simulated racing reads seeds={seeds} followed={followed} violations=0");
    assert!(followed > seeds * 10 && total.undecided <= seeds / 10, "{total:#?}");
}
