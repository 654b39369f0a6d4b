//! Clusters that repair, scrub and balance themselves while all else goes wrong too.

use stator_sim::{Plan, Summary, replay};

use crate::number;
use crate::seeds::{add, run_all};

/// With thirty nodes, the balancer ends a round before the faults end in about half of the runs. So a campaign goes on with further
/// batches of seeds until it has weighed enough, and fails after so many.
const BATCHES: u64 = 8;
/// From the seeds of one batch to those of the next: more than all shards have.
const BATCH_DISTANCE: u64 = 1_000_000;

#[test]
fn ailing_clusters_find_nothing() {
    campaign("ailing", 125 * number("STATOR_CASES").unwrap_or(1).max(1), Plan::ailing_cluster);
}

#[test]
fn wide_clusters_find_nothing() {
    campaign("wide", (number("STATOR_CASES").unwrap_or(1) / 4).max(2), Plan::wide_cluster);
}

fn campaign(kind: &str, batch_size: u64, plan: fn(u64) -> Plan) {
    if let Some(seed) = number("STATOR_SEED") {
        let (summary, trace) = replay(&plan(seed)).unwrap_or_else(|failure| panic!("{failure}"));
        return println!("{}\n{summary:#?}", trace.join("\n"));
    }
    let mut total = Summary::default();
    let mut seeds = 0;
    for batch in 0..BATCHES {
        add(&mut total, &run_all(batch_size, |seed| plan(batch * BATCH_DISTANCE + seed)));
        seeds += batch_size;
        if total.weighed > seeds / 4 {
            break;
        }
    }
    let (answered, damaged, weighed) = (total.answered, total.damaged, total.weighed);
    println!(
        "evidence: simulated {kind} clusters seeds={seeds} answered={answered} damaged={damaged} weighed={weighed} violations=0"
    );
    assert!(total.moved > seeds / 4, "{total:#?}");
    assert!(answered > seeds && damaged > seeds && weighed > seeds / 4, "{total:#?}");
}
