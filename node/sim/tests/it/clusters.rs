//! Clusters of several nodes: the network, clocks and deaths of each follow from one seed.
//!
//! `STATOR_CASES` multiplies how many seeds run, `STATOR_SEED` says which one to replay.

use stator_sim::{Plan, Summary, replay};

use crate::number;
use crate::seeds::{run_all, transactions_were_tried};

/// Seeds of every day.
const SEEDS: u64 = 500;

#[test]
#[expect(clippy::disallowed_methods, reason = "says how much of the world a minute of ours is")]
fn clusters_find_nothing() {
    if let Some(seed) = number("STATOR_SEED") {
        match replay(&Plan::cluster(seed)) {
            Ok((summary, trace)) => {
                trace.iter().for_each(|line| println!("{line}"));
                println!("{summary:#?}");
            }
            Err(failure) => panic!("{failure}"),
        }
        return;
    }
    let begun = std::time::Instant::now();
    let seeds = SEEDS * number("STATOR_CASES").unwrap_or(1).max(1);
    let total = run_all(seeds, Plan::cluster);
    let minutes = begun.elapsed().as_secs_f64() / 60.0;
    let hours = std::time::Duration::from_millis(total.millis).as_secs_f64() / 3600.0;
    println!(
        "evidence: simulated clusters seeds={seeds} splits={} answered={} steps={} followed={} followed_consistently={} compressed={} searched={} unknown={} refused={} \
         undecided={} terms={} snapshots={} joined={} away={} expired={} entries={} held_up={} simulated_hours={hours:.1} hours_a_minute={:.1} violations=0",
        total.splits,
        total.answered,
        total.steps,
        total.followed,
        total.followed_consistently,
        total.compressed,
        total.searched,
        total.unknown,
        total.refused,
        total.undecided,
        total.terms,
        total.snapshots,
        total.joined,
        total.away,
        total.expired,
        total.entries,
        total.held_up,
        hours / minutes
    );
    transactions_were_tried("clusters", seeds, &total);
    assert_busy(seeds, &total);
}

/// The seeds together must have done everything.
fn assert_busy(cases: u64, total: &Summary) {
    assert!(total.answered > cases * 20, "{total:#?}");
    assert!(total.followed > cases / 2 && total.followed_consistently > cases / 5, "{total:#?}");
    assert!(total.compressed > cases / 10 && total.searched > cases / 10, "{total:#?}");
    assert!(total.terms > cases * 3 && total.snapshots > cases / 5, "{total:#?}");
    assert!(total.joined > cases / 10 && total.splits > cases / 2, "{total:#?}");
    assert!(total.away > cases / 10 && total.expired > cases / 8, "{total:#?}");
    assert!(total.entries > cases && total.held_up > cases / 50, "{total:#?}");
    // Clients that hang up leave writes of which nothing is known: some items have more orders than can be tried.
    assert!(total.undecided <= cases / 50, "{total:#?}");
}

/// What a seed does moves with the program; these are few and cost little.
#[test]
fn seeds_that_found_something_once_find_nothing() {
    // A late message of a former leader was refused as impossible; two members handed their group to and fro; a snapshot that came
    // for a partition that went was left behind.
    for seed in [5_545, 7_157, 10_604] {
        if let Err(failure) = replay(&Plan::plain_cluster(seed)) {
            panic!("{failure}");
        }
    }
}

#[test]
fn a_seed_means_the_same_run_of_a_cluster() {
    for seed in 0..10 {
        let runs: Vec<_> = (0..2)
            .map(|_| match replay(&Plan::cluster(seed)) {
                Ok((_, trace)) => trace,
                Err(failure) => failure.trace,
            })
            .collect();
        assert!(runs[0] == runs[1], "seed {seed} went two ways");
        assert!(runs[0].len() > 50);
    }
}
