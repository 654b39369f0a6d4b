//! What the other clients do.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};

use rustix::process::setpriority_process;

use crate::costly::{Costly, TABLE};
use crate::raw::{Connection, request};

/// Their access keys.
pub(super) const CLIENTS: [&str; 4] =
    ["stator-e2e-other-0", "stator-e2e-other-1", "stator-e2e-other-2", "stator-e2e-other-3"];
/// About how many items each asks.
const ITEMS: u64 = 6;
/// Connections of each that have begun something and do not go on.
const UNFINISHED: usize = 16;
/// Connections of each that say nothing, at each port. Two clients have as many as the peer port has places.
const SILENT: usize = 64;
/// By how much their threads give way (`nice`).
const GIVING_WAY: i32 = 10;
/// Bodies of 15 MiB that two clients send without their end. The second leaves the first with more than its share of the node's
/// budget, which has 224 MiB for large requests.
const HELD_BODIES: [usize; 2] = [11, 2];
/// So many more the second may send until that is so.
const MORE_BODIES: usize = 12;

/// One way to take much of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Trouble {
    /// Conditions with hundreds of questions, each client about an item of its own.
    Conditions,
    /// The same, all about one item.
    OneItem,
    /// Filters with as many questions.
    Filters,
    /// Batches of as many large items as a request can have.
    Batches,
    /// Tables that come and go.
    Tables,
    /// Bodies of 16 MiB that are announced and never sent.
    Bodies,
    /// Answers of a megabyte that are never read.
    Answers,
    /// Connections that say nothing, at the admin port and at the peer port.
    Silence,
    /// Requests that get 503, one after the other.
    Refusals,
    /// Scans of a table without a leader.
    Leaderless,
}

/// The node that is troubled.
pub(super) struct Target {
    pub(super) client: SocketAddr,
    /// Its ports for peers and operators.
    pub(super) inner: [SocketAddr; 2],
    /// A table without a leader, if there is one.
    pub(super) leaderless: Option<String>,
}

/// The clients of two troubles.
#[derive(Default)]
pub(super) struct Others {
    pub(super) senders: Vec<Sender>,
    /// What they have begun beside that.
    unfinished: Vec<Connection>,
}

/// A connection that sends requests again and again.
pub(super) struct Sender {
    connection: Connection,
    requests: Vec<Vec<u8>>,
}

impl Trouble {
    /// Those that need no dead nodes.
    pub(super) const ANYWHERE: [Self; 9] = {
        use Trouble::{
            Answers, Batches, Bodies, Conditions, Filters, OneItem, Refusals, Silence, Tables,
        };
        [Conditions, OneItem, Filters, Batches, Tables, Bodies, Answers, Silence, Refusals]
    };

    /// Each of those with itself and with each other.
    pub(super) fn pairs() -> Vec<[Self; 2]> {
        let with_earlier =
            |(at, one)| Self::ANYWHERE.into_iter().take(at + 1).map(move |other| [one, other]);
        Self::ANYWHERE.into_iter().enumerate().flat_map(with_earlier).collect()
    }
}

impl Others {
    /// Two clients begin each of the troubles.
    pub(super) fn begin(troubles: [Trouble; 2], target: &Target) -> Self {
        let mut others = Self::default();
        let clients = || (0..).zip(CLIENTS).zip(troubles.into_iter().cycle());
        for ((number, name), trouble) in clients() {
            others.add(trouble, (number, name), target);
        }
        let refused: Vec<_> = clients().filter(|(_, it)| *it == Trouble::Refusals).collect();
        if let [((_, first), _), ((_, second), _), ..] = refused.as_slice() {
            others.flood([first, second], refused.len(), target.client);
        }
        others
    }

    fn add(&mut self, trouble: Trouble, (number, name): (u64, &str), target: &Target) {
        let about = if let Trouble::OneItem = trouble { "of all" } else { name };
        let costly = (0..ITEMS).map(|item| Costly::new(ITEMS * number + item, name, about));
        let scan = |table: &str, is_consistent: bool| {
            let body = format!(r#"{{"TableName":"{table}","ConsistentRead":{is_consistent}}}"#);
            request(name, "Scan", &body)
        };
        let address = target.client;
        match trouble {
            Trouble::Conditions | Trouble::OneItem => {
                let requests = |it: Costly| [vec![it.put()], vec![it.delete(); 5]].concat();
                self.repeat(address, costly.flat_map(requests));
            }
            Trouble::Filters => self.repeat(address, costly.flat_map(|it| [it.put(), it.scan()])),
            Trouble::Batches => self.repeat(address, costly.map(|it| it.batch())),
            Trouble::Tables => {
                let tables = (0..ITEMS).map(|table| format!("table-{number}-{table}"));
                self.repeat(address, tables.flat_map(|table| life_of_a_table(name, &table)));
            }
            Trouble::Bodies => self.leave(address, UNFINISHED, &without_end(name, 16 << 20, 0)),
            Trouble::Answers => {
                let mut connection = Connection::new(address);
                for at in 0..4 {
                    connection.ask(&Costly::new(at, name, &format!("{at} to scan")).put());
                }
                self.leave(address, UNFINISHED, &scan(TABLE, false));
            }
            Trouble::Silence => target.inner.into_iter().for_each(|it| self.leave(it, SILENT, &[])),
            Trouble::Leaderless => {
                let table = target.leaderless.as_deref().expect("nodes are dead");
                self.leave(address, UNFINISHED, &scan(table, true));
            }
            Trouble::Refusals => {}
        }
    }

    /// The two clients use up the first one's share of the budget. Then so many connections send its requests.
    fn flood(&mut self, clients: [&str; 2], senders: usize, address: SocketAddr) {
        let held = |client| without_end(client, 16 << 20, 15 << 20);
        for (client, count) in clients.into_iter().zip(HELD_BODIES) {
            self.leave(address, count, &held(client));
        }
        let large = request(clients[0], "ListTables", &format!("{{{}}}", " ".repeat(65 << 10)));
        // The node may have read them in another order, and refused one.
        let mut connection = Connection::new(address);
        let is_refused = (0..MORE_BODIES).any(|_| {
            let is_refused = (0..100).any(|_| connection.ask(&large) == "503");
            if !is_refused {
                self.leave(address, 1, &held(clients[1]));
            }
            is_refused
        });
        assert!(is_refused, "the budget has room for all of this");
        for _ in 0..senders {
            self.repeat(address, std::iter::once(large.clone()));
        }
    }

    fn repeat(&mut self, address: SocketAddr, requests: impl Iterator<Item = Vec<u8>>) {
        let connection = Connection::new(address);
        self.senders.push(Sender { connection, requests: requests.collect() });
    }

    /// Opens so many connections, sends these bytes on each, and leaves them so.
    fn leave(&mut self, address: SocketAddr, count: usize, bytes: &[u8]) {
        for _ in 0..count {
            let mut connection = Connection::new(address);
            connection.send(bytes);
            self.unfinished.push(connection);
        }
    }
}

impl Sender {
    /// Sends its requests, one after the other. It gives way to all others, as if it were on another machine.
    pub(super) fn go_on(&mut self, has_ended: &AtomicBool) {
        setpriority_process(None, GIVING_WAY).expect("a thread may give way");
        for request in self.requests.iter().cycle() {
            if has_ended.load(Ordering::Relaxed) {
                return;
            }
            self.connection.ask(request);
        }
    }
}

/// A request with a body of `declared` bytes, of which only `sent` are there.
fn without_end(client: &str, declared: usize, sent: usize) -> Vec<u8> {
    let mut all = request(client, "PutItem", &" ".repeat(declared));
    all.truncate(all.len() - (declared - sent));
    all
}

fn life_of_a_table(client: &str, table: &str) -> [Vec<u8>; 3] {
    let table = format!(r#""TableName":"{table}""#);
    let keys = r#""KeySchema":[{"AttributeName":"pk","KeyType":"HASH"}],"AttributeDefinitions":[{"AttributeName":"pk","AttributeType":"S"}]"#;
    let create = format!(r#"{{{table},"BillingMode":"PAY_PER_REQUEST",{keys}}}"#);
    let ask = |operation| request(client, operation, &format!("{{{table}}}"));
    [request(client, "CreateTable", &create), ask("DescribeTable"), ask("DeleteTable")]
}
