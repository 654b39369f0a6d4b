//! Nodes in one process that are one database: real disks, threads and sockets.

use std::fs::File;
use std::net::{SocketAddr, TcpListener};
use std::sync::Arc;

use stator_operation::{Operation, Request, ServiceInfo};
use stator_protocol::{ApiError, ErrorCode};
use stator_server::config::Config;
use stator_server::edge::{Apart, Sent, Service};
use stator_server::executor::ExecutorThreads;
use stator_server::metrics::Metrics;
use stator_server::node::member::Candidate;
use stator_server::node::{Node, Running};
use tempfile::TempDir;
use tokio::runtime::Runtime;
use tokio::time::timeout;

use crate::support::{PATIENCE, eventually, reserved_address};

/// The place of a node, and the node while it runs.
struct Place {
    data: TempDir,
    peer: SocketAddr,
    /// The only node that is its seed; `None`: all of them.
    seed: Option<usize>,
    running: Option<(Arc<Node>, Running)>,
    metrics: Option<Metrics>,
}

pub(crate) struct Cluster {
    places: Vec<Place>,
    /// What configurations say beyond what they must.
    more: &'static str,
    executor: ExecutorThreads,
    apart: Runtime,
}

impl Place {
    fn new() -> Self {
        let (data, peer) = (tempfile::tempdir().expect("a directory"), reserved_address());
        Self { data, peer, seed: None, running: None, metrics: None }
    }
}

impl Cluster {
    pub(crate) fn start() -> Self {
        Self::configured("")
    }

    /// A cluster whose configurations say this beyond what they must.
    pub(crate) fn configured(more: &'static str) -> Self {
        let places = (0..3).map(|_| Place::new()).collect();
        let executor = ExecutorThreads::start(5, 2).expect("threads");
        let mut cluster = Self { places, more, executor, apart: Runtime::new().expect("threads") };
        cluster.start_again(&[0, 1, 2]);
        cluster
    }

    /// One more node, which does not form the cluster and which no other has as a seed.
    pub(crate) fn add(&mut self) -> usize {
        self.places.push(Place::new());
        self.places.len() - 1
    }

    fn place(&self, at: usize) -> &Place {
        self.places.get(at).expect("one of the nodes")
    }

    fn place_mut(&mut self, at: usize) -> &mut Place {
        self.places.get_mut(at).expect("one of the nodes")
    }

    fn configuration(&self, at: usize) -> Config {
        let is_seed = |other: &usize| self.place(at).seed.is_none_or(|seed| seed == *other);
        let seeds = (0..self.places.len()).filter(is_seed);
        let seeds: Vec<_> = seeds.map(|seed| format!("\"{}\"", self.place(seed).peer)).collect();
        let text = format!(
            r#"
cluster: {{id: "00112233445566778899aabbccddeeff", initialNodes: [node-0, node-1, node-2]}}
node: {{name: node-{at}, zone: zone-{at}}}
data: "{}"
listen: {{client: "127.0.0.1:8000", peer: "{}", admin: "127.0.0.1:0"}}
seeds: [{}]
{}
"#,
            self.place(at).data.path().display(),
            self.place(at).peer,
            seeds.join(", "),
            self.more
        );
        Config::parse("node.yaml", text.as_bytes(), &|_| None).expect("is valid")
    }

    /// Starts these nodes, and waits until they serve.
    pub(crate) fn start_again(&mut self, which: &[usize]) {
        let open = |at: &usize| {
            let config = self.configuration(*at);
            let listener = TcpListener::bind(config.listen.peer).expect("nobody else has it");
            let service = ServiceInfo {
                region: "local".to_owned(),
                account: "0".repeat(12),
                keys: Default::default(),
            };
            let metrics = Metrics::new().expect("names differ");
            let client = config.listen.client;
            let candidate =
                Candidate::open(&config, service, client, listener, &self.executor, &metrics)
                    .expect("opens");
            (candidate, metrics)
        };
        let candidates: Vec<_> = which.iter().map(open).collect();
        for (at, (mut candidate, metrics)) in which.iter().zip(candidates) {
            let begun = async { timeout(PATIENCE, candidate.begun(|_| ())).await };
            let begun = self.executor.block_on(begun).expect("in time").expect("becomes a member");
            let apart = Apart::new(self.apart.handle().clone());
            let started = candidate.start(begun, &apart).expect("starts");
            let place = self.place_mut(*at);
            (place.running, place.metrics) = (Some(started), Some(metrics));
        }
        for at in which {
            let ready = async { timeout(PATIENCE, self.node(*at).ready()).await };
            self.executor.block_on(ready).expect("serves in time");
        }
    }

    pub(crate) fn node(&self, at: usize) -> &Arc<Node> {
        &self.place(at).running.as_ref().expect("runs").0
    }

    /// The folder of a node's store.
    pub(crate) fn store(&self, at: usize) -> std::path::PathBuf {
        self.place(at).data.path().join("store")
    }

    /// Ends a node as a signal would.
    pub(crate) fn stop(&mut self, at: usize) {
        let (node, running) = self.place_mut(at).running.take().expect("runs");
        self.executor.block_on(node.hand_over());
        drop(node);
        running.stop();
        // The thread that answered last may still be closing the store.
        let lock = self.place(at).data.path().join("store/lock");
        let lock = File::open(lock).expect("there is a store");
        eventually("its store is closed", || lock.try_lock().is_ok());
    }

    pub(crate) fn ask(
        &self,
        at: usize,
        operation: Operation,
        body: &str,
    ) -> Result<String, ApiError> {
        let sent = Sent::new(operation, body.as_bytes());
        let request = Request::parse(operation, sent.body).expect("is valid");
        let reply = self.executor.block_on(self.node(at).call(request, sent))?;
        Ok(String::from_utf8(reply.to_body()).expect("is text"))
    }

    pub(crate) fn create(&self, at: usize, table: &str) {
        let body = format!(
            r#"{{"TableName":"{table}","BillingMode":"PAY_PER_REQUEST",
                "AttributeDefinitions":[{{"AttributeName":"k","AttributeType":"S"}}],
                "KeySchema":[{{"AttributeName":"k","KeyType":"HASH"}}]}}"#
        );
        let reply = self.ask(at, Operation::CreateTable, &body).expect("is new");
        assert!(reply.contains(&format!(r#""TableName":"{table}""#)), "{reply}");
        eventually("the table is active", || {
            self.describe(at, table).expect("is there").contains(r#""ACTIVE""#)
        });
    }

    pub(crate) fn describe(&self, at: usize, table: &str) -> Result<String, ApiError> {
        self.ask(at, Operation::DescribeTable, &format!(r#"{{"TableName":"{table}"}}"#))
    }

    pub(crate) fn put(
        &self,
        at: usize,
        table: &str,
        key: &str,
        value: &str,
    ) -> Result<String, ApiError> {
        let item = format!(r#"{{"k":{{"S":"{key}"}},"v":{{"S":"{value}"}}}}"#);
        let body = format!(r#"{{"TableName":"{table}","Item":{item},"ReturnValues":"ALL_OLD"}}"#);
        self.ask(at, Operation::PutItem, &body)
    }

    pub(crate) fn get(&self, at: usize, table: &str, key: &str) -> String {
        self.read(at, table, key, true)
    }

    fn read(&self, at: usize, table: &str, key: &str, consistent: bool) -> String {
        let key = format!(r#"{{"k":{{"S":"{key}"}}}}"#);
        let body =
            format!(r#"{{"TableName":"{table}","Key":{key},"ConsistentRead":{consistent}}}"#);
        self.ask(at, Operation::GetItem, &body).expect("is read")
    }

    /// How many reads a node's replicas have answered without leading.
    fn read_at_follower(&self, at: usize) -> u64 {
        self.counter(at, "stator_replica_follower_reads_total")
    }

    pub(crate) fn counter(&self, at: usize, name: &str) -> u64 {
        let metrics = self.place(at).metrics.as_ref().expect("runs");
        let text = String::from_utf8(metrics.to_text().expect("encodes")).expect("is text");
        let mut values = text.lines().filter_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
        values.next().expect("is counted").parse().expect("a number")
    }
}

impl Drop for Cluster {
    /// Nodes end before their directories go.
    fn drop(&mut self) {
        for (node, running) in self.places.iter_mut().filter_map(|place| place.running.take()) {
            drop(node);
            running.stop();
        }
    }
}

pub(crate) fn item(key: &str, value: &str) -> String {
    format!(r#"{{"k":{{"S":"{key}"}},"v":{{"S":"{value}"}}}}"#)
}

#[test]
fn what_is_written_at_one_node_is_read_at_all_of_them() {
    let cluster = Cluster::start();
    for at in 0..3 {
        // Tables are led by different nodes.
        let table = format!("table-{at}");
        cluster.create(at, &table);
        let others = [(at + 1) % 3, (at + 2) % 3];
        for reader in others {
            let names = cluster.ask(reader, Operation::ListTables, "{}").expect("is read");
            assert!(names.contains(&table), "{names}");
            assert!(cluster.describe(reader, &table).expect("is known").contains(r#""ACTIVE""#));
        }
        let mut before = String::new();
        for write in 0..9 {
            let value = write.to_string();
            let replaced = cluster.put(write % 3, &table, "k", &value).expect("is written");
            assert!(replaced.contains(&before), "{replaced}");
            before = item("k", &value);
            for reader in 0..3 {
                assert!(cluster.get(reader, &table, "k").contains(&before));
            }
        }
        let scan = format!(r#"{{"TableName":"{table}","ConsistentRead":true}}"#);
        for reader in 0..3 {
            let page = cluster.ask(reader, Operation::Scan, &scan).expect("is read");
            assert!(page.contains(r#""Count":1"#), "{page}");
        }
    }
    let refused = cluster.put(0, "nowhere", "k", "v").expect_err("no such table");
    assert_eq!(refused.code(), ErrorCode::ResourceNotFoundException);
    cluster.ask(1, Operation::DeleteTable, r#"{"TableName":"table-0"}"#).expect("is there");
    for reader in 0..3 {
        eventually("the table is gone", || cluster.describe(reader, "table-0").is_err());
    }
}

#[test]
fn a_node_that_comes_later_joins_and_answers_like_the_others() {
    let mut cluster = Cluster::start();
    cluster.create(0, "before");
    cluster.put(0, "before", "k", "1").expect("is written");
    let new = cluster.add();
    cluster.start_again(&[new]);
    assert!(cluster.get(new, "before", "k").contains(&item("k", "1")));
    cluster.put(new, "before", "k", "2").expect("is written");
    cluster.create(new, "after");
    cluster.put(new, "after", "k", "3").expect("is written");
    // It is a member in its next life, too.
    cluster.stop(new);
    cluster.start_again(&[new]);
    for at in 0..=new {
        assert!(cluster.get(at, "before", "k").contains(&item("k", "2")));
        assert!(cluster.get(at, "after", "k").contains(&item("k", "3")));
    }
}

#[test]
fn one_node_that_is_known_is_enough_to_join_whichever_node_leads() {
    let mut cluster = Cluster::start();
    for seed in 0..3 {
        let new = cluster.add();
        cluster.place_mut(new).seed = Some(seed);
        cluster.start_again(&[new]);
    }
    cluster.create(5, "tab");
    cluster.put(4, "tab", "k", "v").expect("is written");
    assert!(cluster.get(3, "tab", "k").contains(&item("k", "v")));
}

#[test]
fn nodes_end_one_after_the_other_and_nothing_is_lost() {
    let mut cluster = Cluster::start();
    cluster.create(0, "tab");
    for at in 0..3 {
        let other = (at + 1) % 3;
        cluster.put(at, "tab", &format!("before-{at}"), "v").expect("is written");
        cluster.stop(at);
        // It handed over: no election timeout comes first.
        cluster.put(other, "tab", &format!("without-{at}"), "v").expect("two are a majority");
        cluster.start_again(&[at]);
    }
    for at in 0..3 {
        for key in ["before", "without"] {
            for life in 0..3 {
                let key = format!("{key}-{life}");
                assert!(cluster.get(at, "tab", &key).contains(&item(&key, "v")), "{key} at {at}");
            }
        }
    }
}

#[test]
fn a_node_that_comes_back_elsewhere_is_found() {
    let mut cluster = Cluster::start();
    cluster.create(0, "tab");
    for at in 0..3 {
        cluster.stop(at);
        // The others go on, and were never configured with this address.
        cluster.place_mut(at).peer = reserved_address();
        cluster.start_again(&[at]);
    }
    cluster.put(0, "tab", "k", "v").expect("is written");
    assert!(cluster.get(2, "tab", "k").contains(&item("k", "v")));
}

#[test]
fn followers_answer_consistent_reads_that_come_together_and_miss_no_write() {
    let cluster = Cluster::start();
    cluster.create(0, "tab");
    let get = async |at, key: usize| {
        let body =
            format!(r#"{{"TableName":"tab","Key":{{"k":{{"S":"{key}"}}}},"ConsistentRead":true}}"#);
        let sent = Sent::new(Operation::GetItem, body.as_bytes());
        let request = Request::parse(sent.operation, sent.body).unwrap();
        String::from_utf8(cluster.node(at).call(request, sent).await.unwrap().to_body()).unwrap()
    };
    let (mut values, mut round) = (std::collections::BTreeMap::new(), 0);
    eventually("followers have answered many", || {
        round += 1;
        cluster.put(0, "tab", &(round % 16).to_string(), &round.to_string()).unwrap();
        values.insert(round % 16, round);
        let reads = values.keys().map(|key| get(round % 3, *key));
        let replies = cluster.executor.block_on(futures_util::future::join_all(reads));
        for ((key, value), reply) in values.iter().zip(replies) {
            assert!(
                reply.contains(&item(&key.to_string(), &value.to_string())),
                "{value}: {reply}"
            );
        }
        let answered = |at| cluster.counter(at, "stator_replica_follower_consistent_reads_total");
        (0..3).map(answered).sum::<u64>() > 200
    });
}

#[test]
fn a_node_that_is_left_alone_answers_from_its_replicas_for_as_long_as_they_may_be_old() {
    let mut cluster = Cluster::configured("maxStalenessMillis: 600000");
    // Two of them are led by other nodes.
    let tables = ["one", "two", "three"];
    for table in tables {
        cluster.create(0, table);
        cluster.put(0, table, "k", "v").expect("is written");
    }
    let answers_itself = |table: &&str| {
        let before = cluster.read_at_follower(0);
        let has_it = cluster.read(0, table, "k", false).contains(&item("k", "v"));
        has_it && cluster.read_at_follower(0) > before
    };
    eventually("a replica that follows has it", || tables.iter().any(answers_itself));
    let table = tables.into_iter().find(answers_itself).expect("it has it still");
    cluster.stop(1);
    cluster.stop(2);
    assert!(cluster.read(0, table, "k", false).contains(&item("k", "v")));
}
