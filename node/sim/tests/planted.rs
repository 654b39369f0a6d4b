//! Defects made on purpose: each is armed in turn, and a check must find it, or the simulator proves nothing.
//!
//! `docs/internals/planted-defects.md` says which check found which. It is written here, and it is where the search
//! begins: with the run that found the defect last. What a seed does moves with the program; where that run
//! finds nothing any more, the search goes on through all seeds.
//!
//! A program of its own, because it silences panics. `make planted` runs it alone. `STATOR_PLANTED` names the only one to look for, and
//! has the run printed that finds it; `STATOR_REWRITE=1` writes the page anew.

#![cfg(debug_assertions)]

use std::panic;
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, PoisonError};

use stator_model::planted::{Defect, arm};
use stator_sim::violation::Violation;
use stator_sim::{Plan, forming, regions, replay, run, sidecars, units};

/// Seeds of each world that are tried. Every day there are fewer, and all defects were found by 2,000; what a
/// change of the program moves beyond them is no reason to fail.
const SEEDS: u64 = 10_000;

const HEAD: &str = "\
# Planted defects

Whoever looks for defects must find them, or proves nothing. So each of these can be made on purpose: it breaks one
rule, at the place where that rule is kept; there the code says `planted!(Name)`. Only a build with debug assertions has
them, never a release. `make planted` arms one after the other and runs the simulator until a check finds it.

The last column names the run and its seed: a single node, a cluster, nodes that are forming a cluster, the units of a
table, clusters in several regions, or a cluster with sidecars.
`archived` runs have archived tables, `busy` runs also exports, imports and all periodic tasks, `ailing` runs damage, scrubs and balancing, `triggering` runs triggers, `racing` runs little but writes and consistent reads of one item, `limping` runs one node that half works, `past` runs disks that are put back, `stepping` runs clocks that are far off, `contended` runs little but transactions, and `plain` runs no transactions. A plain cluster also changes no class.
`stopped` means that the node ended itself, by a check of its own, although nothing had failed; `panic` that an
assertion in it did not hold; `replies` that a client got what cannot be; `forming` that there were two clusters, or
none; `units` that a table got too many, or too few; `limping` that a fault was not named, or clients were not served; `past state` that such disks changed the archive; `clock steps` that a node took a wrong time, or no right one. Every other check is explained in the file of its name in
`node/sim/src/invariants`. `STATOR_REWRITE=1 make planted` writes this page.

| defect | what is done wrong | found by | run |
|---|---|---|---|
";

/// What a seed decides.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum World {
    Units,
    Forming,
    Node,
    Cluster,
    ContendedNode,
    ContendedCluster,
    PlainNode,
    PlainCluster,
    ArchivedNode,
    ArchivedCluster,
    BusyNode,
    BusyCluster,
    AilingCluster,
    TriggeringCluster,
    RacingCluster,
    LimpingCluster,
    PastCluster,
    SteppingCluster,
    Regions,
    Sidecars,
}

impl World {
    /// All of them; those first that take least.
    const ALL: [Self; 20] = [
        Self::Forming,
        Self::Units,
        Self::Node,
        Self::ArchivedNode,
        Self::Cluster,
        Self::ArchivedCluster,
        Self::BusyNode,
        Self::BusyCluster,
        Self::AilingCluster,
        Self::TriggeringCluster,
        Self::RacingCluster,
        Self::ContendedNode,
        Self::ContendedCluster,
        Self::PlainNode,
        Self::PlainCluster,
        Self::Regions,
        Self::Sidecars,
        Self::LimpingCluster,
        Self::PastCluster,
        Self::SteppingCluster,
    ];

    const fn name(self) -> &'static str {
        match self {
            Self::Forming => "forming",
            Self::Units => "units",
            Self::Node => "node",
            Self::Cluster => "cluster",
            Self::ContendedNode => "contended-node",
            Self::ContendedCluster => "contended-cluster",
            Self::PlainNode => "plain-node",
            Self::PlainCluster => "plain-cluster",
            Self::ArchivedNode => "archived-node",
            Self::ArchivedCluster => "archived-cluster",
            Self::BusyNode => "busy-node",
            Self::BusyCluster => "busy-cluster",
            Self::AilingCluster => "ailing-cluster",
            Self::TriggeringCluster => "triggering-cluster",
            Self::RacingCluster => "racing-cluster",
            Self::LimpingCluster => "limping-cluster",
            Self::PastCluster => "past-cluster",
            Self::SteppingCluster => "stepping-cluster",
            Self::Regions => "regions",
            Self::Sidecars => "sidecars",
        }
    }

    fn plan(self, seed: u64) -> Option<Plan> {
        match self {
            Self::Forming | Self::Units | Self::Regions | Self::Sidecars => None,
            Self::Node => Some(Plan::drawn(seed)),
            Self::Cluster => Some(Plan::cluster(seed)),
            Self::ContendedNode => Some(Plan::contended(seed)),
            Self::ContendedCluster => Some(Plan::contended_cluster(seed)),
            Self::PlainNode => Some(Plan::plain(seed)),
            Self::PlainCluster => {
                let mut plan = Plan::plain_cluster(seed);
                plan.features.switches_class = false;
                Some(plan)
            }
            Self::ArchivedNode => Some(Plan::archived(seed)),
            Self::ArchivedCluster => Some(Plan::archived_cluster(seed)),
            Self::BusyNode => Some(Plan::busy(seed)),
            Self::BusyCluster => Some(Plan::busy_cluster(seed)),
            Self::AilingCluster => Some(Plan::ailing_cluster(seed)),
            Self::TriggeringCluster => Some(Plan::triggering_cluster(seed)),
            Self::RacingCluster => Some(Plan::racing_cluster(seed)),
            Self::LimpingCluster => Some(Plan::limping_cluster(seed)),
            Self::PastCluster => Some(Plan::past_cluster(seed)),
            Self::SteppingCluster => Some(Plan::stepping_cluster(seed)),
        }
    }
}

/// A run that found a defect.
struct Finding {
    defect: Defect,
    world: World,
    seed: u64,
    violation: Violation,
}

impl Finding {
    fn by(defect: Defect, world: World, seed: u64) -> Option<Self> {
        let violation = match world.plan(seed) {
            None if world == World::Units => units::run(seed).err(),
            None if world == World::Regions => regions::run(seed).err().map(|it| it.violation),
            None if world == World::Sidecars => sidecars::run(seed).err().map(|it| it.violation),
            None => forming::run(seed).err(),
            Some(plan) => run(&plan).err().map(|failure| failure.violation),
        };
        violation.map(|violation| Self { defect, world, seed, violation })
    }

    /// Its row of the page.
    fn row(&self) -> String {
        let (world, seed) = (self.world.name(), self.seed);
        format!("{} {} | {world} {seed} |", begin_of_row(self.defect), self.violation.invariant)
    }
}

fn begin_of_row(defect: Defect) -> String {
    format!("| `{defect:?}` | {} |", defect.wrong())
}

/// The run that found the defect when the page was written.
fn remembered(page: &str, defect: Defect) -> Option<(World, u64)> {
    let begin = format!("| `{defect:?}` |");
    let row = page.lines().find(|line| line.starts_with(&begin))?;
    let (world, seed) = row.trim_end_matches(" |").rsplit_once("| ")?.1.split_once(' ')?;
    let world = World::ALL.into_iter().find(|it| it.name() == world)?;
    Some((world, seed.parse().ok()?))
}

/// Arms the defect in this thread and runs seeds until one finds it.
fn search(page: &str, defect: Defect) -> Option<Finding> {
    arm(Some(defect));
    let last = remembered(page, defect);
    let all = (0..SEEDS).flat_map(|seed| World::ALL.map(|world| (world, seed)));
    // Some defects show only in one world, or seldom. So every other run is in the world that found it last.
    let likely = |seed| last.filter(|_| seed < SEEDS).map(|(world, _)| (world, seed));
    let in_turns = all.zip(0..).flat_map(|(run, seed)| likely(seed).into_iter().chain([run]));
    let mut runs = last.into_iter().chain(in_turns);
    let found = runs.find_map(|(world, seed)| Finding::by(defect, world, seed));
    arm(None);
    found
}

/// Searches for all of these on all cores, in their order.
fn search_all(page: &str, defects: &[Defect]) -> Vec<Finding> {
    let (next, all) = (AtomicUsize::new(0), Mutex::new(Vec::new()));
    let work = || {
        while let Some(defect) = defects.get(next.fetch_add(1, Ordering::Relaxed)) {
            let found = search(page, *defect);
            match &found {
                None => println!("planted: {defect:?} was found by nothing"),
                Some(found) => {
                    let seen = found.violation.to_string();
                    let seen = seen.lines().next().unwrap_or_default();
                    println!(
                        "planted: {defect:?} by {} {}: {seen:.200}",
                        found.world.name(),
                        found.seed
                    );
                }
            }
            all.lock().unwrap_or_else(PoisonError::into_inner).extend(found);
        }
    };
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    std::thread::scope(|scope| {
        (0..cores).for_each(|_| {
            scope.spawn(work);
        });
    });
    let mut all = all.into_inner().unwrap_or_else(PoisonError::into_inner);
    all.sort_by_key(|found| defects.iter().position(|defect| *defect == found.defect));
    all
}

#[test]
fn every_planted_defect_is_found() {
    let path =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/internals/planted-defects.md");
    let page = std::fs::read_to_string(&path).unwrap_or_default();
    let only = std::env::var("STATOR_PLANTED").ok();
    let is_wanted =
        |defect: &Defect| only.as_ref().is_none_or(|only| *only == format!("{defect:?}"));
    let wanted: Vec<Defect> = Defect::ALL.iter().copied().filter(is_wanted).collect();
    assert!(!wanted.is_empty(), "there is no defect {only:?}");
    // A panic is a way to be found, and there are many.
    let hook = panic::take_hook();
    panic::set_hook(Box::new(|_| ()));
    let found = search_all(&page, &wanted);
    panic::set_hook(hook);
    let is_found = |defect: &&Defect| found.iter().any(|found| found.defect == **defect);
    let missed: Vec<_> = wanted.iter().filter(|defect| !is_found(defect)).collect();
    assert!(missed.is_empty(), "{SEEDS} seeds of each world did not find {missed:?}");
    if only.is_some() {
        return found.iter().for_each(show);
    }
    if std::env::var_os("STATOR_REWRITE").is_some_and(|value| value == "1") {
        let rows: String = found.iter().map(|found| found.row() + "\n").collect();
        return std::fs::write(&path, format!("{HEAD}{rows}")).expect("is written");
    }
    let (head, rows) = page.split_at_checked(HEAD.len()).unwrap_or_default();
    let is_listed = |(row, defect): (&str, &Defect)| row.starts_with(&begin_of_row(*defect));
    let same = head == HEAD
        && rows.lines().count() == Defect::ALL.len()
        && rows.lines().zip(Defect::ALL).all(is_listed);
    assert!(same, "{}: STATOR_REWRITE=1 make planted writes it anew", path.display());
    let moved = found.iter().filter(|found| !rows.lines().any(|row| row == found.row())).count();
    if moved > 0 {
        println!("planted: {moved} are found by other runs now; STATOR_REWRITE=1 remembers them");
    }
}

/// Prints the run.
fn show(found: &Finding) {
    arm(Some(found.defect));
    let replayed = match found.world.plan(found.seed) {
        None if found.world == World::Regions => regions::replay(found.seed).err(),
        None if found.world == World::Sidecars => sidecars::replay(found.seed).err(),
        None => None,
        Some(plan) => replay(&plan).err(),
    };
    arm(None);
    match replayed {
        Some(failure) => println!("{failure}"),
        None => println!("{}", found.violation),
    }
}
