//! One node, and clusters, that run all their tasks: periodic ones, exports, imports and splits by size.

use stator_sim::{Plan, replay};

use crate::number;
use crate::seeds::run_all;

#[test]
fn busy_nodes_find_nothing() {
    campaign("nodes", 60, Plan::busy);
}

#[test]
fn busy_clusters_find_nothing() {
    campaign("clusters", 40, Plan::busy_cluster);
}

fn campaign(of: &str, seeds: u64, plan: fn(u64) -> Plan) {
    if let Some(seed) = number("STATOR_SEED") {
        let (summary, trace) = replay(&plan(seed)).unwrap_or_else(|failure| panic!("{failure}"));
        return println!("{}\n{summary:#?}", trace.join("\n"));
    }
    let seeds = seeds * number("STATOR_CASES").unwrap_or(1).max(1);
    let total = run_all(seeds, plan);
    let (exports, imports, splits) = (total.exports, total.imports, total.splits);
    println!(
        "evidence: simulated busy {of} seeds={seeds} exports={exports} imports={imports} splits={splits} violations=0"
    );
    assert!([exports, imports, splits].iter().all(|count| *count > seeds / 4), "{total:#?}");
}
