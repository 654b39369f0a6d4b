//! Two and three clusters with a global table.
//!
//! `STATOR_CASES` multiplies how many seeds run, `STATOR_SEED` says which one to replay.

use stator_sim::invariants::regions::Figures;
use stator_sim::regions::{replay, run};

use crate::number;
use crate::seeds::sum_of;

/// Seeds of every day.
const SEEDS: u64 = 100;

#[test]
fn regions_find_nothing() {
    if let Some(seed) = number("STATOR_SEED") {
        let (figures, trace) = replay(seed).unwrap_or_else(|failure| panic!("{failure}"));
        return println!("{}\n{figures:#?}", trace.join("\n"));
    }
    let seeds = SEEDS * number("STATOR_CASES").unwrap_or(1).max(1);
    let total = sum_of(seeds, run, Figures::add);
    let Figures { acknowledged, merged, ties, expired, swept, joined, left, copies, .. } = total;
    let Figures { lost, deaths, splits, proofs, slowest, steps, .. } = total;
    println!(
        "evidence: simulated regions seeds={seeds} acknowledged={acknowledged} merged={merged} ties={ties} \
         expired={expired} swept={swept} joined={joined} left={left} copies={copies} lost={lost} \
         deaths={deaths} splits={splits} proofs={proofs} slowest_millis={slowest} steps={steps} violations=0"
    );
    // The seeds together must have done everything.
    assert!(acknowledged > seeds * 20 && merged > seeds * 10, "{total:#?}");
    assert!([expired, swept, joined].iter().all(|count| *count > seeds), "{total:#?}");
    let seldom = [ties, left, copies, lost, deaths, splits, proofs];
    assert!(seldom.iter().all(|count| *count > seeds / 20), "{total:#?}");
}

#[test]
fn a_seed_means_the_same_run_with_regions() {
    for seed in [0, 4] {
        let [one, other] =
            [(); 2].map(|()| replay(seed).map_or_else(|failure| failure.trace, |(_, trace)| trace));
        assert!(one == other, "seed {seed} went two ways");
    }
}
