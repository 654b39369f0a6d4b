//! Nodes that form a cluster by the thousand.

use stator_sim::forming::{Seen, run};

use crate::{number, seeds_of_shard};

/// Seeds of every day.
const SEEDS: u64 = 1_500;
/// A node on a new disk asked before a report said that its cluster is there.
const KEPT: [u64; 1] = [7371];

#[test]
fn whatever_fails_there_is_one_cluster_and_all_nodes_are_in_it() {
    let one = number("STATOR_SEED");
    let cases = SEEDS * number("STATOR_CASES").unwrap_or(1).max(1);
    let mut total = Seen::default();
    for seed in one.map_or(seeds_of_shard(cases), |seed| seed..seed + 1).chain(KEPT) {
        match run(seed) {
            Ok(seen) => total.add(&seen),
            Err(violation) => panic!("STATOR_SEED={seed}: {violation}"),
        }
    }
    println!("{total:?}");
    let Seen { restarts, wipes, asked_again, joined, declared_lost, bound, quorums_lost } = total;
    let counts = [restarts, wipes, asked_again, joined, declared_lost, bound, quorums_lost];
    let met = counts.iter().all(|count| *count > 0);
    assert!(met || one.is_some(), "the seeds meet every turn that forming can take");
}
