//! The node beside Dynoxide, the fastest other DynamoDB that runs here and keeps its data on disk.

use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use super::work::{Gets, NewItems};
use crate::bench::{Bench, say};
use crate::dynamo::{Session, TABLE};
use crate::error::{Error, Result, io};
use crate::figure::{Basis, Figure, Row};
use crate::load::{Fleet, Until, Work};
use crate::process::Server;
use crate::side::Side;
use crate::stats::median;
use crate::stock;

/// See the module.
pub const FIGURE: Figure = Figure {
    name: "peer",
    title: "Beside Dynoxide 3.2",
    how: "32 keep-alive connections ask for 1,000 items of 1 KB, strongly consistent, and then put new ones. In \
          turns Dynoxide, with its SQLite in a file, and the node. Each is asked by 32 threads and then by one, and \
          its higher rate counts. The client checks each reply, and its core \
          can limit the rate of the node; it does not limit the ratio by CPU time.",
    run,
};

/// Where `.ci/dynoxide` puts it.
const PROGRAM: &str = "target/dynoxide/bin/dynoxide";
const CONNECTIONS: usize = 32;
const KEYS: u64 = 1_000;
/// New items begin here.
const NEW: u64 = 1 << 32;

fn run(bench: &Bench) -> Result<Vec<Row>> {
    let servers = [start(bench)?, bench.node(&bench.fresh("peer"))?];
    for server in &servers {
        Session::open(server.address())?.create_table(TABLE)?;
        stock::fill(&mut Fleet::open(server.address(), 1, 0)?, KEYS)?;
    }
    let mut rows = compare(bench, &servers, "GetItem", (0, || Gets { keys: KEYS }))?;
    rows.extend(compare(bench, &servers, "durable PutItem", (NEW, || NewItems))?);
    Ok(rows)
}

/// Both under the same load, which begins with the request of number `first`.
fn compare<W: Work>(
    bench: &Bench,
    [peer, node]: &[Server; 2],
    what: &str,
    (first, work): (u64, impl Fn() -> W),
) -> Result<Vec<Row>> {
    let turn = Duration::from_secs(bench.scale.choose(1, 2, 10));
    let mut peer = Side::open(peer, CONNECTIONS, first, work())?;
    let mut node = Side::open(node, CONNECTIONS, first, work())?;
    peer.warm_up(Until::Elapsed(turn))?;
    node.warm_up(Until::Elapsed(turn))?;
    let (mut by_rate, mut by_cpu) = (Vec::new(), Vec::new());
    for _ in 0..bench.scale.pairs() {
        let (peer, node) = (peer.fastest_turn(turn)?, node.fastest_turn(turn)?);
        by_rate.push(node.outcome.rate() / peer.outcome.rate());
        by_cpu.push(peer.micros / node.micros);
    }
    let note = |side: &Side<'_, W>| {
        format!("{:.0}/s, {:.0} us of CPU each", median(&side.rates), median(&side.micros))
    };
    let note = format!("Dynoxide {}; node {}", note(&peer), note(&node));
    say(&format!("{what}: {note}"));
    Ok(vec![
        Row::sampled(format!("rate of {what}, node / Dynoxide"), "x", Basis::Wall, by_rate)
            .shown()
            .noted(note),
        Row::sampled(format!("CPU of a {what}, Dynoxide / node"), "x", Basis::Cpu, by_cpu).shown(),
    ])
}

fn start(bench: &Bench) -> Result<Server> {
    let free = || TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?.local_addr();
    let address: SocketAddr = free().map_err(io("find a free port"))?;
    let path = PathBuf::from(PROGRAM);
    if !path.is_file() {
        return Err(Error::NoPeer { path });
    }
    let mut command = Command::new(path);
    command.args(["serve", "--log", "quiet", "--port", &address.port().to_string()]);
    command.arg("--db-path").arg(bench.fresh("dynoxide"));
    bench.peer(command, address)
}
