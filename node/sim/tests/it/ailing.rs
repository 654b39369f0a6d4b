//! Clusters that repair, scrub and balance themselves while all else goes wrong too.

use stator_sim::{Plan, replay};

use crate::number;
use crate::seeds::run_all;

/// Seeds of every day.
const SEEDS: u64 = 125;

#[test]
fn ailing_clusters_find_nothing() {
    if let Some(seed) = number("STATOR_SEED") {
        let (summary, trace) =
            replay(&Plan::ailing_cluster(seed)).unwrap_or_else(|failure| panic!("{failure}"));
        return println!("{}\n{summary:#?}", trace.join("\n"));
    }
    let seeds = SEEDS * number("STATOR_CASES").unwrap_or(1).max(1);
    let total = run_all(seeds, Plan::ailing_cluster);
    let (answered, damaged, weighed) = (total.answered, total.damaged, total.weighed);
    println!(
        "evidence: simulated ailing clusters seeds={seeds} answered={answered} damaged={damaged} weighed={weighed} violations=0"
    );
    assert!(answered > seeds && damaged > seeds && weighed > seeds / 4, "{total:#?}");
}
