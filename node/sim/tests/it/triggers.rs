//! Clusters whose tables have triggers, with targets that fail in every way.

use stator_sim::{Plan, Summary, replay};

use crate::number;
use crate::seeds::run_all;

#[test]
fn triggering_clusters_find_nothing() {
    if let Some(seed) = number("STATOR_SEED") {
        let (summary, trace) =
            replay(&Plan::triggering_cluster(seed)).unwrap_or_else(|failure| panic!("{failure}"));
        return println!("{}\n{summary:#?}", trace.join("\n"));
    }
    let seeds = 80 * number("STATOR_CASES").unwrap_or(1).max(1);
    let total = run_all(seeds, Plan::triggering_cluster);
    let Summary { delivered, loaded, partial_answers, splits, .. } = total;
    println!(
        "evidence: simulated triggers seeds={seeds} delivered={delivered} loaded={loaded} partial_answers={partial_answers} splits={splits} violations=0"
    );
    assert!(delivered > seeds * 10 && splits > seeds, "{total:#?}");
    assert!(loaded > seeds / 2 && partial_answers > seeds / 4, "{total:#?}");
}
