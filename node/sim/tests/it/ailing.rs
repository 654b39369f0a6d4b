//! Clusters that repair, scrub and balance themselves while all else goes wrong too.

use stator_sim::{Plan, replay};

use crate::number;
use crate::seeds::run_all;

#[test]
fn ailing_clusters_find_nothing() {
    campaign("ailing", 125 * number("STATOR_CASES").unwrap_or(1).max(1), Plan::ailing_cluster);
}

#[test]
fn wide_clusters_find_nothing() {
    campaign("wide", (number("STATOR_CASES").unwrap_or(1) / 4).max(2), Plan::wide_cluster);
}

fn campaign(kind: &str, seeds: u64, plan: fn(u64) -> Plan) {
    if let Some(seed) = number("STATOR_SEED") {
        let (summary, trace) = replay(&plan(seed)).unwrap_or_else(|failure| panic!("{failure}"));
        return println!("{}\n{summary:#?}", trace.join("\n"));
    }
    let total = run_all(seeds, plan);
    let (answered, damaged, weighed) = (total.answered, total.damaged, total.weighed);
    println!(
        "evidence: simulated {kind} clusters seeds={seeds} answered={answered} damaged={damaged} weighed={weighed} violations=0"
    );
    assert!(total.moved > seeds / 4, "{total:#?}");
    assert!(answered > seeds && damaged > seeds && weighed > seeds / 4, "{total:#?}");
}
