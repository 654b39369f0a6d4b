//! One node, and clusters, that have little to do but transactions on few items.
//!
//! `STATOR_CASES` multiplies how many seeds run, `STATOR_SEED` says which one to replay.

use stator_sim::{Plan, replay, run};

use crate::number;
use crate::seeds::{run_all, transactions_were_tried};

#[test]
fn a_contended_node_finds_nothing() {
    campaign("a contended node", 100, Plan::contended);
}

#[test]
fn contended_clusters_find_nothing() {
    campaign("contended clusters", 40, Plan::contended_cluster);
}

/// After a pause, a leader got the answers that commit its split and a message of the next term together, and sent appends in that term.
#[test]
fn a_leader_that_steps_down_as_its_split_commits_sends_no_appends() {
    if let Err(failure) = run(&Plan::contended_cluster(1_466)) {
        panic!("{failure}");
    }
}

fn campaign(of: &str, seeds: u64, plan: fn(u64) -> Plan) {
    if let Some(seed) = number("STATOR_SEED") {
        let (summary, trace) = replay(&plan(seed)).unwrap_or_else(|failure| panic!("{failure}"));
        return println!("{}\n{summary:#?}", trace.join("\n"));
    }
    let seeds = seeds * number("STATOR_CASES").unwrap_or(1).max(1);
    let total = run_all(seeds, plan);
    transactions_were_tried(of, seeds, &total);
    assert!(total.transactions.committed > seeds * 4, "{total:#?}");
}
