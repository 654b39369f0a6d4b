//! The database as users run it, beside PostgreSQL and the last release.

mod clients;
mod database;

use std::time::Duration;

use self::clients::Operation::{self, EventualRead, Query, Read, Write};
use self::database::{COUNTED_RATE, Database, Turn};
use crate::bench::{Bench, say};
use crate::cluster::NODES;
use crate::error::Result;
use crate::figure::{Basis, Figure, Goal, Row};
use crate::load::{Pace, Until};
use crate::postgres::Postgres;

/// See the module.
pub const FIGURE: Figure = Figure {
    name: "headline",
    title: "Three replicas, signed requests, any node",
    how: "Three durable replicas and the client share one disk and both cores. 64 clients, spread over all nodes, use 100,000 items of ten \
          random fields of 100 bytes, 20 to a partition key. PostgreSQL has two standbys, quorum commit, `jsonb` and prepared statements; \
          only eventual reads are spread over its servers. The release is the node that `STATOR_RELEASED` names, built without a \
          profile. After 300,000 reads that warm their caches, they take five turns. Stator splits its table under this load. CPU and counts are sums over all three nodes. System \
          calls and messages, which are writes to a socket, are counted by `perf`.",
    run,
};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Rival {
    Postgres,
    Release,
}

/// A figure of a turn: its name, unit and basis, and how it is read.
type Measure = (&'static str, &'static str, Basis, fn(&Turn) -> f64);

const RATE: Measure = ("rate", "/s", Basis::Wall, |it| it.outcome.rate());
const CPU: Measure = ("CPU", "us", Basis::Cpu, |it| it.cpu_micros);
const P50: Measure = ("p50", "ms", Basis::Wall, |it| it.outcome.micros(0.5) / 1e3);
const P99: Measure = ("p99", "ms", Basis::Wall, |it| it.outcome.micros(0.99) / 1e3);
const SWITCHES: Measure = ("context switches", "each", Basis::Count, |it| it.switches);

struct Workload {
    name: &'static str,
    pace: Pace,
    mix: &'static [Operation],
    /// Each with the goal for its ratio to that of a rival.
    measures: Vec<(Measure, Rival, Option<Goal>)>,
}

fn workloads(length: Duration) -> [Workload; 7] {
    use Rival::{Postgres, Release};
    let (peak, steady) =
        (Pace::Closed(Until::Elapsed(length)), |rate| Pace::Scheduled { rate, length });
    let workload = |name, pace, mix, measures| Workload { name, pace, mix, measures };
    let switches = || vec![(SWITCHES, Release, Goal::at_most(0.4, 0.65))];
    let reads =
        vec![(RATE, Postgres, Goal::at_least(1.5, 0.9)), (CPU, Release, Goal::at_most(0.5, 0.75))];
    let writes =
        vec![(RATE, Postgres, Goal::at_least(2.0, 1.4)), (CPU, Release, Goal::at_most(0.55, 0.8))];
    let latencies = vec![
        (P50, Postgres, Goal::at_most(1.0, 1.4)),
        (P99, Postgres, Goal::at_most(0.5, f64::INFINITY)),
        (CPU, Postgres, None),
    ];
    [
        workload("consistent reads", peak, &[Read], reads),
        // Before the workloads that the release does not get: they would split only our table further.
        workload("writes", peak, &[Write], writes),
        workload("eventual reads", peak, &[EventualRead], vec![(RATE, Postgres, None)]),
        workload("Query of 20 items", peak, &[Query], vec![(RATE, Postgres, None)]),
        workload("half and half at 2,000 a second", steady(2_000.0), &[Read, Write], latencies),
        workload("1,000 reads a second", steady(COUNTED_RATE), &[Read], switches()),
        workload("1,000 writes a second", steady(COUNTED_RATE), &[Write], switches()),
    ]
}

fn run(bench: &Bench) -> Result<Vec<Row>> {
    let (postgres, cluster) = (Postgres::start(bench, NODES)?, bench.cluster_on_both("headline")?);
    let release = std::env::var_os("STATOR_RELEASED")
        .map(|node| bench.other_cluster(node.as_ref()))
        .transpose()?;
    let items = bench.scale.choose(10_000, 100_000, 100_000);
    bench.cores.on_both(|| {
        let mut rivals = vec![(Rival::Postgres, Database::of_postgres(&postgres, items)?)];
        if let Some(release) = &release {
            rivals.push((Rival::Release, Database::of_stator("the last release", release, items)?));
        }
        let (mut ours, mut rows) =
            (Database::of_stator("this build", &cluster, items)?, Vec::new());
        for workload in workloads(Duration::from_secs(bench.scale.choose(1, 3, 8))) {
            say(workload.name);
            rows.extend(compare(&workload, bench.scale.choose(1, 5, 5), &mut ours, &mut rivals)?);
            if let (Pace::Scheduled { .. }, [operation]) = (workload.pace, workload.mix) {
                rows.extend(ours.count(workload.name, *operation)?);
            }
        }
        Ok(rows)
    })
}

fn compare(
    workload: &Workload,
    turns: usize,
    ours: &mut Database,
    rivals: &mut [(Rival, Database)],
) -> Result<Vec<Row>> {
    let Workload { name: what, pace, mix, measures } = workload;
    let concerned = rivals.iter_mut().filter(|(rival, _)| measures.iter().any(|it| it.1 == *rival));
    let mut rivals: Vec<_> =
        concerned.map(|(rival, database)| (*rival, database, Vec::new())).collect();
    let (mut own, mut rows) = (Vec::new(), Vec::new());
    for _ in 0..turns {
        own.push(ours.turn(*pace, mix)?);
        for (_, database, theirs) in &mut rivals {
            theirs.push(database.turn(*pace, mix)?);
        }
    }
    for ((name, unit, basis, of), rival, goal) in measures {
        rows.push(
            Row::sampled(format!("{what}: {name}"), unit, *basis, own.iter().map(of).collect())
                .shown(),
        );
        if let Some((_, database, theirs)) = rivals.iter().find(|it| it.0 == *rival) {
            let ratios =
                own.iter().zip(theirs).map(|(ours, theirs)| of(ours) / of(theirs)).collect();
            rows.push(
                Row::sampled(format!("the same / {}", database.name), "x", *basis, ratios)
                    .held_to(*goal)
                    .shown(),
            );
        }
    }
    Ok(rows)
}
