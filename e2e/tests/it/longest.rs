//! Requests at the edges of the quotas, one by one: for how long each keeps a thread that others need, and how much memory it takes.
//!
//! Of the threads that small requests need, all CPU time during a request counts. On those for large requests it takes turns
//! with others, so there it counts how long another client's large requests take meanwhile.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::thread;
use std::time::Duration;

use stator_e2e::client::{KeyAttribute, make_table};
use stator_e2e::cluster::Cluster;
use stator_e2e::effort::Effort;
use stator_e2e::run;
use tokio::time::Instant;

use crate::costly::{Costly, TABLE};
use crate::raw::{Connection, SECRET, request};

/// The access keys of the two clients.
const SENDER: &str = "stator-e2e-sender";
const OTHER: &str = "stator-e2e-other";
/// Seeds whose requests once took the longest, or the most memory.
const LONGEST: [u64; 5] = [2687, 2860, 1173, 1191, 1443];
/// Further seeds, times `STATOR_CASES`. They begin at `STATOR_SEED`, or here.
const NEW: u64 = 1;
const FIRST: u64 = 1000;
/// Threads that give way to all others.
const APART: [&str; 3] = ["apart", "log-prepare", "fjall:worker"];
/// The most memory that one request may take. A batch is 16 MiB, as JSON, as items, as commands and in the log.
const MEMORY_MIB: u64 = 512;

/// A seed with a longer time is measured again, twice at most, and its least times count: the machine has pauses of its own.
const DOUBTFUL: Duration = Duration::from_millis(40);

/// What a request took.
#[derive(Clone, Copy)]
struct Taken {
    /// CPU time of the busiest thread that small requests need.
    thread: Duration,
    /// The longest that another client's large request took meanwhile.
    others_wait: Duration,
    mib: u64,
}

#[tokio::test]
async fn requests_at_the_edges_take_little() {
    let mut cluster = Cluster::start(1).await;
    for client in [SENDER, OTHER] {
        cluster.put_access_key((client, SECRET)).await;
    }
    make_table(&cluster.retrying_client(), TABLE, KeyAttribute::new("pk", 'S'), None).await;
    let mut all: BTreeMap<&str, Vec<(Taken, u64)>> = BTreeMap::new();
    let mut repeated = 0;
    let first = std::env::var("STATOR_SEED").map_or(FIRST, |it| it.parse().expect("a number"));
    for seed in LONGEST.into_iter().chain(first..first + run::cases(NEW)) {
        let (names, requests): (Vec<_>, Vec<_>) = requests(seed).into_iter().unzip();
        let mut least = measure(cluster.process(0), cluster.address(0), &requests);
        for _ in 1..run::cases(1).min(3) {
            if least.iter().any(|it| it.thread.max(it.others_wait) > DOUBTFUL) {
                repeated += 1;
                let again = measure(cluster.process(0), cluster.address(0), &requests);
                for (least, again) in least.iter_mut().zip(again) {
                    least.thread = least.thread.min(again.thread);
                    least.others_wait = least.others_wait.min(again.others_wait);
                }
            }
        }
        for (name, taken) in names.into_iter().zip(least) {
            assert!(taken.mib <= MEMORY_MIB, "{name} of seed {seed} took {} MiB", taken.mib);
            all.entry(name).or_default().push((taken, seed));
        }
    }
    println!("seeds were measured again {repeated} times");
    for (name, all) in &all {
        let longest =
            |of: fn(&Taken) -> Duration| all.iter().map(|(it, seed)| (of(it), seed)).max();
        let (thread, others_wait) = (longest(|it| it.thread), longest(|it| it.others_wait));
        let mib = all.iter().map(|(it, seed)| (it.mib, seed)).max();
        println!("{name}, each with its seed: {thread:?}, {others_wait:?}, MiB {mib:?}");
        let [thread, others_wait] =
            [thread, others_wait].map(|it| it.map_or(0, |(it, _)| it.as_millis()));
        let figures: [(&str, &dyn std::fmt::Display); 3] =
            [("request", name), ("thread_ms", &thread), ("others_wait_ms", &others_wait)];
        run::evidence("longest", &figures);
    }
}

fn requests(seed: u64) -> Vec<(&'static str, Vec<u8>)> {
    let costly = Costly::new(seed, SENDER, "one");
    let mut requests = vec![
        ("put", costly.put()),
        ("update", costly.update()),
        ("scan", costly.scan()),
        ("delete", costly.delete()),
        ("batch", costly.batch()),
        ("transaction", costly.transaction()),
    ];
    // It is the same for all seeds.
    requests.extend((seed == LONGEST[0]).then(|| ("too-large", costly.too_large())));
    requests
}

/// Sends the requests alone, and then once more beside those of the other client.
fn measure(process: u32, address: SocketAddr, requests: &[Vec<u8>]) -> Vec<Taken> {
    let mut own = Connection::new(address);
    let alone = |request: &Vec<u8>| {
        let effort = Effort::of(process);
        own.ask(request);
        let thread = effort.longest(|name| !APART.contains(&name));
        Taken { thread, others_wait: Duration::ZERO, mib: effort.memory() >> 10 }
    };
    let mut all: Vec<Taken> = requests.iter().map(alone).collect();
    // Not earlier: the node closes idle connections.
    let mut other = Connection::new(address);
    for (request, taken) in requests.iter().zip(&mut all) {
        taken.others_wait = thread::scope(|scope| {
            let asked = scope.spawn(|| own.ask(request));
            longest_wait(&mut other, || asked.is_finished())
        });
    }
    all
}

/// Sends requests that are large and cost nothing, until something has ended. Returns the longest time that one took.
fn longest_wait(connection: &mut Connection, has_ended: impl Fn() -> bool) -> Duration {
    let large = request(OTHER, "ListTables", &format!("{{{}}}", " ".repeat(130 << 10)));
    let mut longest = Duration::ZERO;
    while !has_ended() {
        let sent = Instant::now();
        assert_eq!(connection.ask(&large), "200");
        longest = longest.max(sent.elapsed());
        // Paces the requests: else they would take half of all turns.
        thread::park_timeout(Duration::from_millis(2));
    }
    longest
}
