//! One node, and clusters, whose tables are archived, backed up and restored.
//!
//! `STATOR_CASES` multiplies how many seeds run, `STATOR_SEED` says which one to replay.

use stator_sim::invariants::archive::Figures;
use stator_sim::{Plan, replay, run};

use crate::number;
use crate::seeds::{run_all, sum_of, transactions_were_tried};

#[test]
fn archives_of_a_node_find_nothing() {
    campaign("a node", 150, Plan::archived);
}

#[test]
fn archives_of_clusters_find_nothing() {
    campaign("clusters", 100, Plan::archived_cluster);
}

#[test]
fn past_clusters_find_nothing() {
    find_nothing("past clusters", Plan::past_cluster);
}

#[test]
fn stepping_clusters_find_nothing() {
    find_nothing("stepping clusters", Plan::stepping_cluster);
}

fn find_nothing(of: &str, plan: fn(u64) -> Plan) {
    if let Some(seed) = number("STATOR_SEED") {
        let replayed = replay(&plan(seed));
        return println!("{}", replayed.unwrap_or_else(|failure| panic!("{failure}")).1.join("\n"));
    }
    let seeds = 25 * number("STATOR_CASES").unwrap_or(1).max(1);
    let proofs = run_all(seeds, plan).archive.proofs;
    println!("evidence: simulated {of} seeds={seeds} proofs={proofs} violations=0");
}

/// A split was read before its partition had begun in the archive. The child began by itself, after the instant of a backup.
#[test]
fn the_first_backup_of_a_table_survives_a_split() {
    if let Err(failure) = run(&Plan::stepping_cluster(4_079)) {
        panic!("{failure}");
    }
}

/// A node whose catalog was behind answered for the time before recovery was disabled, and a backup got an instant in the gap.
#[test]
fn a_backup_counts_no_answer_about_an_earlier_time_in_the_archive() {
    if let Err(failure) = run(&Plan::archived_cluster(2_590)) {
        panic!("{failure}");
    }
}

/// Ten weeks for each of `STATOR_CASES`, and a year at most: that takes a minute for each seed. A replay needs the same number.
#[test]
fn day_after_day_the_window_and_all_backups_restore_and_nothing_else_is_kept() {
    let cases = number("STATOR_CASES").unwrap_or(1).max(1);
    let (seeds, days) = (cases.min(4), (70 * cases).min(365));
    if let Some(seed) = number("STATOR_SEED") {
        let replayed = replay(&Plan::archived_for(seed, days));
        return println!("{}", replayed.unwrap_or_else(|failure| panic!("{failure}")).1.join("\n"));
    }
    let one = |seed| run(&Plan::archived_for(seed, days)).map(|summary| summary.archive);
    let Figures { instants, backups, .. } = sum_of(seeds, one, Figures::add);
    println!(
        "evidence: simulated days seeds={seeds} days={days} instants={instants} backups={backups} violations=0"
    );
    assert!(instants > seeds * days * 6 && backups > seeds * days / 35);
}

fn campaign(of: &str, seeds: u64, plan: fn(u64) -> Plan) {
    if let Some(seed) = number("STATOR_SEED") {
        let (summary, trace) = replay(&plan(seed)).unwrap_or_else(|failure| panic!("{failure}"));
        return println!("{}\n{summary:#?}", trace.join("\n"));
    }
    let seeds = seeds * number("STATOR_CASES").unwrap_or(1).max(1);
    let total = run_all(seeds, plan);
    let Figures {
        instants,
        net_changes,
        refused,
        promises,
        gaps,
        backups,
        restores,
        deleted,
        proofs,
    } = total.archive;
    println!(
        "evidence: simulated archives of {of} seeds={seeds} instants={instants} net_changes={net_changes} \
         refused_instants={refused} promises={promises} gaps={gaps} backups={backups} restores={restores} \
         deleted_objects={deleted} proofs={proofs} splits={} violations=0",
        total.splits
    );
    transactions_were_tried(&format!("{of} with archives"), seeds, &total);
    // The seeds together must have done everything.
    assert!(instants > seeds * 10 && net_changes > seeds && refused > seeds, "{total:#?}");
    assert!(promises > seeds && backups > seeds / 2 && deleted > seeds, "{total:#?}");
    assert!(proofs > seeds / 4, "{total:#?}");
    assert!(gaps > seeds / 20 && restores > seeds / 10 && total.splits > seeds / 2, "{total:#?}");
}

#[test]
fn a_seed_means_the_same_run_with_an_archive() {
    for plan in (0..2).flat_map(|seed| [Plan::archived(seed), Plan::archived_cluster(seed)]) {
        let [one, other] = [(); 2]
            .map(|()| replay(&plan).map_or_else(|failure| failure.trace, |(_, trace)| trace));
        assert!(one == other, "seed {} went two ways", plan.seed);
    }
}
