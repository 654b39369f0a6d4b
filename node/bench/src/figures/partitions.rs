//! What many partitions cost three nodes: while nothing happens, and after one node or all of them died.

use std::net::SocketAddr;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use crate::bench::{Bench, say};
use crate::clock;
use crate::cluster::NODES;
use crate::dynamo::{Requests, Session};
use crate::error::{Error, Result};
use crate::figure::{Basis, Figure, Goal, Row};
use crate::process::Server;

/// See the module.
pub const FIGURE: Figure = Figure {
    name: "partitions",
    how: "Three processes on both cores have tables of one partition each. The share of a core that each node \
          uses while no client sends a request, once the groups sleep. Then a node is killed, and 16 clients of the \
          others write to each table until it takes the write: from the moment of the kill. Last, all three are \
          killed and started again, and the clients ask each table for an item, strongly consistent, until it \
          answers: from the moment when all nodes listen.",
    run,
};

/// Groups sleep long before.
const SETTLE: Duration = Duration::from_secs(30);
/// How long a table may take to answer.
const ANSWER_LIMIT: Duration = Duration::from_secs(60);
const CLIENTS: usize = 16;

fn run(bench: &Bench) -> Result<Vec<Row>> {
    let count = bench.scale.choose(100, 1_000, 1_000);
    let mut cluster = bench.cluster_on_both("partitions")?;
    let tables: Vec<String> = (0..count).map(|number| format!("table-{number:04}")).collect();
    let first = cluster.nodes().first().ok_or(Error::Http("there is no node"))?;
    let mut session = Session::open(first.address())?;
    tables.iter().try_for_each(|table| session.create_table(table))?;
    say(&format!("{count} tables created"));

    clock::wait_until(clock::now() + SETTLE);
    let length = Duration::from_secs(bench.scale.choose(5, 20, 60));
    let before = cluster.nodes().iter().map(Server::usage).collect::<Result<Vec<_>>>()?;
    clock::wait_until(clock::now() + length);
    let mut shares = Vec::new();
    for (node, before) in cluster.nodes().iter().zip(&before) {
        shares.push(100.0 * node.usage()?.since(before).cpu.as_secs_f64() / length.as_secs_f64());
    }
    let repetitions = bench.scale.choose(1, 3, 5);
    let mut written = Vec::new();
    // One after the other: a node that was away leads nothing at first.
    for at in (0..NODES).cycle().take(repetitions) {
        let began = clock::now();
        cluster.kill_one(at)?;
        until_all_answer(cluster.nodes(), &tables, |requests, table| requests.put_key(table, "k"))?;
        let took = seconds_since(began);
        say(&format!("all {count} take a write {took:.2} s after a node died"));
        written.push(took);
        bench.cores.on_both(|| cluster.start_one(at))?;
        clock::wait_until(clock::now() + SETTLE);
    }
    let mut answered = Vec::new();
    for _ in 0..repetitions {
        cluster.kill()?;
        bench.cores.on_both(|| cluster.start())?;
        let began = clock::now();
        until_all_answer(cluster.nodes(), &tables, |requests, table| requests.get_key(table, "k"))?;
        let took = seconds_since(began);
        say(&format!("all {count} answer after {took:.2} s"));
        answered.push(took);
    }
    Ok(vec![
        Row::sampled(
            format!("{count} idle partitions, each node"),
            "% of a core",
            Basis::Cpu,
            shares,
        )
        .held_to(Goal::at_most(2.0, 8.0)),
        Row::sampled(
            format!("until all {count} take a write, after SIGKILL of one node"),
            "s",
            Basis::Wall,
            written,
        )
        .held_to(Goal::at_most(3.0, 3.0)),
        Row::sampled(
            format!("until all {count} answer, after SIGKILL of all"),
            "s",
            Basis::Wall,
            answered,
        )
        .held_to(Goal::at_most(1.0, 3.0)),
    ])
}

fn seconds_since(moment: Instant) -> f64 {
    clock::now().saturating_duration_since(moment).as_secs_f64()
}

/// Has clients send a request to each table until it is answered.
fn until_all_answer(
    nodes: &[Server],
    tables: &[String],
    request: impl for<'a> Fn(&'a mut Requests, &str) -> &'a [u8] + Sync,
) -> Result<()> {
    let left = Mutex::new(tables.iter());
    let next = || left.lock().expect("nobody panics with it").next();
    let ask = &|address: SocketAddr| -> Result<()> {
        let mut session = Session::open(address)?;
        while let Some(table) = next() {
            let answers = clock::poll(ANSWER_LIMIT, || {
                let reply = session.connection.call(request(&mut session.requests, table));
                reply.is_ok_and(|reply| reply.status == 200)
            });
            if !answers {
                let seconds = ANSWER_LIMIT.as_secs();
                return Err(Error::TooLong { what: "the answer of a table", seconds });
            }
        }
        Ok(())
    };
    std::thread::scope(|scope| {
        let addresses = nodes.iter().map(Server::address).cycle().take(CLIENTS);
        let asking: Vec<_> = addresses.map(|address| scope.spawn(move || ask(address))).collect();
        asking.into_iter().try_for_each(|it| it.join().expect("it does not panic"))
    })
}
