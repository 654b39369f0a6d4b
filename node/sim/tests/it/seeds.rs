//! `STATOR_CASES` multiplies how many seeds run, `STATOR_SEED` says which one to replay.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};

use stator_sim::invariants::transactions::Figures;
use stator_sim::{Failure, Plan, Summary, replay, run};

use crate::{number, seeds_of_shard};

/// Seeds of every day.
const SEEDS: u64 = 1_500;

pub(crate) fn add(sum: &mut Summary, one: &Summary) {
    sum.steps += one.steps;
    sum.millis += one.millis;
    sum.answered += one.answered;
    sum.unknown += one.unknown;
    sum.served_beside_faults += one.served_beside_faults;
    sum.followed += one.followed;
    sum.followed_consistently += one.followed_consistently;
    sum.compressed += one.compressed;
    sum.searched += one.searched;
    sum.updated += one.updated;
    sum.refused += one.refused;
    sum.held_up += one.held_up;
    sum.undecided += one.undecided;
    sum.aimed += one.aimed;
    sum.disk_operations += one.disk_operations;
    sum.checked += one.checked;
    sum.skipped += one.skipped;
    sum.fell_behind += one.fell_behind;
    sum.expired += one.expired;
    sum.splits += one.splits;
    sum.exports += one.exports;
    sum.imports += one.imports;
    sum.damaged += one.damaged;
    sum.moved += one.moved;
    sum.delivered += one.delivered;
    sum.loaded += one.loaded;
    sum.partial_answers += one.partial_answers;
    sum.weighed += one.weighed;
    sum.entries += one.entries;
    sum.terms += one.terms;
    sum.away += one.away;
    sum.snapshots += one.snapshots;
    sum.joined += one.joined;
    sum.archive.add(one.archive);
    sum.transactions.add(one.transactions);
    for (cause, count) in &one.deaths {
        *sum.deaths.entry(cause.clone()).or_default() += count;
    }
}

/// Makes the runs of these plans: see [`sum_of`].
pub(crate) fn run_all(cases: u64, plan: impl Fn(u64) -> Plan + Sync) -> Summary {
    sum_of(cases, |seed| run(&plan(seed)), |sum, one| add(sum, &one))
}

/// Runs `cases` seeds on all cores; stops at the first failure, or, if `STATOR_GO_ON` is set, prints
/// each and fails with the first in the end.
pub(crate) fn sum_of<T: Default + Send>(
    cases: u64,
    run: impl Fn(u64) -> Result<T, Box<Failure>> + Sync,
    add: fn(&mut T, T),
) -> T {
    let seeds = seeds_of_shard(cases);
    let next = AtomicU64::new(seeds.start);
    let total = Mutex::new(T::default());
    let failed = Mutex::new(None);
    let work = || {
        loop {
            let seed = next.fetch_add(1, Ordering::Relaxed);
            if seed >= seeds.end {
                return;
            }
            match run(seed) {
                Ok(summary) => {
                    add(&mut total.lock().unwrap_or_else(PoisonError::into_inner), summary);
                }
                Err(failure) => {
                    if std::env::var_os("STATOR_GO_ON").is_some() {
                        println!("seed {seed}: {:.400}", failure.violation.to_string());
                    } else {
                        next.store(seeds.end, Ordering::Relaxed);
                    }
                    failed.lock().unwrap_or_else(PoisonError::into_inner).get_or_insert(failure);
                }
            }
        }
    };
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    std::thread::scope(|scope| {
        (0..cores).for_each(|_| {
            scope.spawn(work);
        });
    });
    if let Some(failure) = failed.into_inner().unwrap_or_else(PoisonError::into_inner) {
        panic!("seed {}: {failure}", failure.seed);
    }
    total.into_inner().unwrap_or_else(PoisonError::into_inner)
}

#[test]
fn seeds_find_nothing() {
    if let Some(seed) = number("STATOR_SEED") {
        match replay(&Plan::drawn(seed)) {
            Ok((summary, trace)) => {
                trace.iter().for_each(|line| println!("{line}"));
                println!("{summary:#?}");
            }
            Err(failure) => panic!("{failure}"),
        }
        return;
    }
    let seeds = SEEDS * number("STATOR_CASES").unwrap_or(1).max(1);
    let total = run_all(seeds, Plan::drawn);
    println!(
        "evidence: simulator seeds={seeds} steps={} answered={} updated={} refused={} undecided={} \
         simulated_seconds={} violations=0",
        total.steps,
        total.answered,
        total.updated,
        total.refused,
        total.undecided,
        total.millis / 1000
    );
    transactions_were_tried("a node", seeds, &total);
    assert_busy(seeds, &total);
}

/// Says what became of transactions. The seeds together must have had everything happen to them.
pub(crate) fn transactions_were_tried(of: &str, seeds: u64, total: &Summary) {
    let Figures { transactions, committed, cancelled, abandoned, retried, .. } = total.transactions;
    let Figures { repeated, mismatches, reads, audits, strikes, .. } = total.transactions;
    println!(
        "evidence: simulated transactions of {of} seeds={seeds} transactions={transactions} \
         committed={committed} cancelled={cancelled} abandoned={abandoned} retried={retried} \
         repeated={repeated} mismatches={mismatches} reads={reads} audits={audits} strikes={strikes} \
         violations=0"
    );
    assert!(committed > seeds && reads > seeds && audits > seeds, "{total:#?}");
    let seldom = [cancelled, abandoned, retried, repeated, mismatches, strikes];
    assert!(seldom.iter().all(|count| *count > seeds / 50), "{total:#?}");
}

/// A run that does little finds little: the seeds together must have done everything.
fn assert_busy(cases: u64, total: &Summary) {
    assert!(total.answered > cases * 50, "{total:#?}");
    assert!(total.unknown > cases, "{total:#?}");
    assert!(total.undecided <= cases / 1000, "{total:#?}");
    assert!(total.updated > cases && total.refused > cases / 2, "{total:#?}");
    assert!(total.compressed > cases / 20 && total.searched > cases / 20, "{total:#?}");
    assert!(total.aimed > cases, "{total:#?}");
    assert!(total.skipped > cases && total.fell_behind > cases / 20, "{total:#?}");
    let deaths: &BTreeMap<String, u64> = &total.deaths;
    for cause in [
        "Append Write",
        "Append Sync",
        "Install Write",
        "Destroy Write",
        "Rotate Write",
        "Rotate Rename",
        "Release Write",
        "Prepare Write",
        "Mark Write",
        "Open Write",
        "Open Sync",
        "LogSynced",
        "InstalledSynced",
        "DestroyedSynced",
        "BeforeApply",
        "AfterApply",
        "BeforePersist",
        "AfterPersist",
        "BeforeDrop",
        "AfterDrop",
        "the store",
        "a step",
    ] {
        assert!(deaths.contains_key(cause), "no process died of {cause}: {deaths:#?}");
    }
}

#[test]
fn a_seed_means_the_same_run() {
    for seed in 0..20 {
        let runs: Vec<_> = (0..2)
            .map(|_| match replay(&Plan::drawn(seed)) {
                Ok((_, trace)) => trace,
                Err(failure) => failure.trace,
            })
            .collect();
        assert!(runs[0] == runs[1], "seed {seed} went two ways");
        assert!(runs[0].len() > 50);
    }
}
