//! The database as users run it, beside PostgreSQL.

mod clients;

use std::process::{Command, Stdio};
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use self::clients::Operation::{self, EventualRead, Query, Read, Write};
use self::clients::{Client, create_tables};
use crate::bench::{Bench, say};
use crate::clock;
use crate::dynamo::Session;
use crate::error::{Error, Result};
use crate::figure::{Basis, Figure, Goal, Row};
use crate::load::{Outcome, Pace, Until, drive};
use crate::postgres::Postgres;
use crate::proc::Usage;
use crate::process::Server;

/// See the module.
pub const FIGURE: Figure = Figure {
    name: "headline",
    title: "Three replicas, signed requests, any node",
    how: "Three durable replicas and the client share one disk and both cores. 64 clients, spread over all nodes, use 100,000 items of ten \
          random fields of 100 bytes, 20 to a partition key. PostgreSQL has two standbys, quorum commit, `jsonb` and prepared statements; \
          only eventual reads are spread over its servers. The two take five turns. CPU and counts are sums over all three nodes. Counts \
          are by `perf`, at 1,000 requests a second; a message is a write to a socket.",
    run,
};

const CLIENTS: usize = 64;
const COUNTED_RATE: f64 = 1_000.0;
const COUNTS: [(&str, &str); 3] = [
    ("context-switches", "context switches"),
    ("raw_syscalls:sys_enter", "system calls"),
    ("sock:sock_send_length", "messages"),
];
/// What a database does this long after a turn is a part of its cost, and does not slow the other.
const REST: Duration = Duration::from_secs(1);

struct Database {
    clients: Vec<Client>,
    processes: Vec<u32>,
    items: u64,
}

struct Turn {
    outcome: Outcome,
    cpu_micros: f64,
}

impl Database {
    fn filled(clients: Vec<Client>, processes: Vec<u32>, items: u64) -> Result<Self> {
        let mut database = Self { clients, processes, items };
        database.drive(Pace::Closed(Until::Requests(items)), &|number| (Write, number))?;
        Ok(database)
    }

    fn drive(
        &mut self,
        pace: Pace,
        request: &(impl Fn(u64) -> (Operation, u64) + Sync),
    ) -> Result<Outcome> {
        let callers = self.clients.iter_mut().map(|client| {
            move |number, due| {
                let (operation, item) = request(number);
                clock::wait_until(due);
                client.call(operation, item).map(|()| clock::now())
            }
        });
        drive(callers, &AtomicU64::new(0), pace)
    }

    fn turn(&mut self, pace: Pace, mix: &[Operation]) -> Result<Turn> {
        // PostgreSQL has processes that come and go.
        let before: Vec<_> =
            self.processes.iter().filter_map(|pid| Some((*pid, Usage::of(*pid).ok()?))).collect();
        let items = self.items;
        let outcome = self
            .drive(pace, &|_| (*fastrand::choice(mix).unwrap_or(&Read), fastrand::u64(..items)))?;
        clock::wait_until(clock::now() + REST);
        let spent =
            before.iter().filter_map(|(pid, before)| Some(Usage::of(*pid).ok()?.since(before)));
        Ok(Turn { cpu_micros: spent.map(|it| it.micros_each(outcome.requests)).sum(), outcome })
    }

    /// No rows if `perf` is missing, or may not count.
    fn count(&mut self, what: &str, operation: Operation) -> Result<Vec<Row>> {
        let (processes, seconds) =
            (self.processes.iter().map(u32::to_string).collect::<Vec<_>>().join(","), 3_u32);
        let mut perf = Command::new("perf");
        perf.args([
            "stat",
            "-x,",
            "-e",
            &COUNTS.map(|it| it.0).join(","),
            "-p",
            &processes,
            "sleep",
            &seconds.to_string(),
        ]);
        let pace = Pace::Scheduled {
            rate: COUNTED_RATE,
            length: Duration::from_secs(seconds.into()) + 2 * REST,
        };
        let output = std::thread::scope(|scope| {
            let counting = scope.spawn(|| {
                clock::wait_until(clock::now() + REST);
                perf.stdin(Stdio::null()).output()
            });
            self.turn(pace, &[operation]).map(|_| counting.join().expect("it does not panic"))
        })?;
        let text = output.map_or_else(
            |error| error.to_string(),
            |it| String::from_utf8_lossy(&it.stderr).into_owned(),
        );
        let row = |(event, name): (&str, &str)| {
            let count: f64 = text
                .lines()
                .find(|line| line.contains(&format!(",{event},")))?
                .split(',')
                .next()?
                .parse()
                .ok()?;
            Some(
                Row::single(
                    format!("{what}: {name}"),
                    "each",
                    Basis::Count,
                    count / COUNTED_RATE / f64::from(seconds),
                )
                .shown(),
            )
        };
        let rows: Vec<_> = COUNTS.into_iter().filter_map(row).collect();
        if rows.len() < COUNTS.len() {
            say(&format!("IMPORTANT: perf has not counted: {text}"));
        }
        Ok(rows)
    }
}

fn run(bench: &Bench) -> Result<Vec<Row>> {
    let (postgres, cluster) = (Postgres::start(bench)?, bench.cluster_on_both("headline")?);
    let (node, primary) = cluster
        .nodes()
        .first()
        .zip(postgres.addresses.first())
        .ok_or(Error::Http("there is no node"))?;
    create_tables(node.address(), *primary)?;
    let items = bench.scale.choose(10_000, 100_000, 100_000);
    bench.cores.on_both(|| {
        say(&format!("filling both with {items} items"));
        let ours = cluster
            .nodes()
            .iter()
            .cycle()
            .take(CLIENTS)
            .map(|it| Ok(Client::Stator(Box::new(Session::open(it.address())?))));
        let ours = Database::filled(
            ours.collect::<Result<_>>()?,
            cluster.nodes().iter().map(Server::pid).collect(),
            items,
        )?;
        let theirs = postgres
            .addresses
            .iter()
            .cycle()
            .take(CLIENTS)
            .map(|any| Client::of_postgres(*primary, *any));
        let theirs = Database::filled(theirs.collect::<Result<_>>()?, postgres.processes(), items)?;
        compare(bench, ours, theirs, &postgres.version)
    })
}

/// A figure of a turn, and the goal for its ratio to that of PostgreSQL.
type Measure = (&'static str, &'static str, Basis, fn(&Turn) -> f64, Option<Goal>);

fn compare(
    bench: &Bench,
    mut ours: Database,
    mut theirs: Database,
    peer: &str,
) -> Result<Vec<Row>> {
    let length = Duration::from_secs(bench.scale.choose(1, 3, 8));
    let (peak, steady) =
        (Pace::Closed(Until::Elapsed(length)), Pace::Scheduled { rate: 2_000.0, length });
    let cpu: Measure = ("CPU", "us", Basis::Cpu, |it| it.cpu_micros, None);
    let rate = |goal| -> Measure { ("rate", "/s", Basis::Wall, |it| it.outcome.rate(), goal) };
    let p50: Measure =
        ("p50", "ms", Basis::Wall, |it| it.outcome.micros(0.5) / 1e3, Goal::at_most(1.0, 1.4));
    let p99: Measure = (
        "p99",
        "ms",
        Basis::Wall,
        |it| it.outcome.micros(0.99) / 1e3,
        Goal::at_most(0.5, f64::INFINITY),
    );
    let workloads: [(&str, Pace, &[Operation], &[Measure]); 5] = [
        ("consistent reads", peak, &[Read], &[rate(Goal::at_least(1.5, 0.9)), cpu]),
        ("eventual reads", peak, &[EventualRead], &[rate(None)]),
        ("Query of 20 items", peak, &[Query], &[rate(None)]),
        ("half and half at 2,000 a second", steady, &[Read, Write], &[p50, p99, cpu]),
        ("writes", peak, &[Write], &[rate(Goal::at_least(2.0, 1.4)), cpu]),
    ];
    let counts = [ours.count("consistent reads", Read)?, ours.count("writes", Write)?];
    let mut rows = Vec::new();
    for (what, pace, mix, measures) in workloads {
        say(what);
        let turns = (0..bench.scale.choose(1, 5, 5))
            .map(|_| Ok((ours.turn(pace, mix)?, theirs.turn(pace, mix)?)));
        let turns = turns.collect::<Result<Vec<_>>>()?;
        for (name, unit, basis, of, goal) in measures {
            let (own, ratios) =
                turns.iter().map(|(ours, theirs)| (of(ours), of(ours) / of(theirs))).unzip();
            rows.push(Row::sampled(format!("{what}: {name}"), unit, *basis, own).shown());
            rows.push(
                Row::sampled(format!("the same / {peer}"), "x", *basis, ratios)
                    .held_to(*goal)
                    .shown(),
            );
        }
    }
    Ok(rows.into_iter().chain(counts.into_iter().flatten()).collect())
}
