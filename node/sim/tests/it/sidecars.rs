//! A cluster with sidecars.
//!
//! `STATOR_CASES` multiplies how many seeds run, `STATOR_SEED` says which one to replay.

use stator_sim::invariants::sidecars::Figures;
use stator_sim::sidecars::{replay, run};

use crate::number;
use crate::seeds::sum_of;

/// Seeds of every day.
const SEEDS: u64 = 100;

#[test]
fn sidecars_find_nothing() {
    if let Some(seed) = number("STATOR_SEED") {
        let (figures, trace) = replay(seed).unwrap_or_else(|failure| panic!("{failure}"));
        return println!("{}\n{figures:#?}", trace.join("\n"));
    }
    let seeds = SEEDS * number("STATOR_CASES").unwrap_or(1).max(1);
    let total = sum_of(seeds, run, Figures::add);
    let Figures { answers, watched, expiring, shared, stale, acknowledged, .. } = total;
    let Figures { unknown, invalidations, hedged, splits, .. } = total;
    println!(
        "evidence: simulated sidecars seeds={seeds} answers={answers} watched={watched} expiring={expiring} shared={shared} \
         stale={stale} acknowledged={acknowledged} unknown={unknown} invalidations={invalidations} hedged={hedged} \
         splits={splits} violations=0"
    );
    // The seeds together must have done everything.
    assert!([expiring, acknowledged].iter().all(|count| *count > seeds * 10), "{total:#?}");
    assert!(
        [watched, shared, stale, invalidations, hedged].iter().all(|count| *count > seeds),
        "{total:#?}"
    );
    assert!(unknown > seeds / 5 && splits > seeds / 5, "{total:#?}");
}

#[test]
fn a_seed_means_the_same_run_with_sidecars() {
    for seed in [0, 5] {
        let [one, other] =
            [(); 2].map(|()| replay(seed).map_or_else(|failure| failure.trace, |(_, trace)| trace));
        assert!(one == other, "seed {seed} went two ways");
    }
}
