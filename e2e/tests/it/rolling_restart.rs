//! Nodes are restarted one after the other behind a load balancer that learns of it late, as that of Kubernetes does.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::types::AttributeValue;
use stator_e2e::client::{KeyAttribute, make_table};
use stator_e2e::cluster::Cluster;
use stator_e2e::run::evidence;
use stator_e2e::wait::eventually;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::task::JoinSet;

const NODES: u8 = 3;
const TABLE: &str = "Orders";
/// Where nodes of a cluster of tests answer probes.
const ADMIN_PORT: u16 = 17_402;
/// How often a node is asked whether it is ready, and how many times it has to say no.
const PERIOD: Duration = Duration::from_secs(1);
const FAILURES: usize = 2;
const CLIENTS: usize = 4;
/// How long a node may take to be among those that are asked.
const LIMIT: Duration = Duration::from_secs(60);

/// Knows which nodes are asked: those that said they were ready when they were last probed, or before.
struct Balancer {
    nodes: Vec<(IpAddr, AtomicBool)>,
    next: AtomicUsize,
}

impl Balancer {
    /// The next node that gets a connection.
    fn pick(&self) -> usize {
        let turns = std::iter::repeat_with(|| self.next.fetch_add(1, Ordering::Relaxed));
        let mut nodes = turns.take(1_000).map(|turn| turn % self.nodes.len());
        let asked = |at: &usize| self.nodes.get(*at).is_some_and(|it| it.1.load(Ordering::Relaxed));
        nodes.find(asked).expect("a node is ready")
    }

    /// Probes a node again and again.
    async fn follow(self: Arc<Self>, at: usize) {
        let (ip, asked) = self.nodes.get(at).expect("there is this node");
        let mut failures = 0;
        let mut probes = tokio::time::interval(PERIOD);
        loop {
            probes.tick().await;
            let is_ready = is_ready(*ip).await.unwrap_or(false);
            failures = if is_ready { 0 } else { failures + 1 };
            if is_ready || failures >= FAILURES {
                asked.store(is_ready, Ordering::Relaxed);
            }
        }
    }

    fn asks(&self, at: usize) -> bool {
        self.nodes.get(at).is_some_and(|it| it.1.load(Ordering::Relaxed))
    }
}

async fn is_ready(ip: IpAddr) -> std::io::Result<bool> {
    let mut stream = TcpStream::connect(SocketAddr::from((ip, ADMIN_PORT))).await?;
    stream.write_all(b"GET /readyz HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n").await?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await?;
    Ok(answer.starts_with("HTTP/1.1 200 "))
}

/// Writes an item and reads it, each by a connection of its own.
async fn order(new_client: impl Fn() -> Client, key: String) -> Result<(), String> {
    let key = AttributeValue::S(key);
    let put = new_client().put_item().table_name(TABLE).item("id", key.clone());
    put.send().await.map_err(|error| format!("{error:?}"))?;
    let get = new_client().get_item().table_name(TABLE).key("id", key).consistent_read(true);
    let found = get.send().await.map_err(|error| format!("{error:?}"))?;
    found.item.map(drop).ok_or_else(|| "it is not there".to_owned())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rolling_restart_fails_no_request_though_each_has_a_new_connection() {
    let mut cluster = Cluster::start_configured(NODES, "").await;
    let clients = cluster.clients_without_retries();
    make_table(clients.first().expect("a node"), TABLE, KeyAttribute::new("id", 'S'), None).await;
    let nodes = cluster.addresses().iter().map(|it| (it.ip(), AtomicBool::new(true))).collect();
    let balancer = Arc::new(Balancer { nodes, next: AtomicUsize::new(0) });
    let mut tasks = JoinSet::new();
    for at in 0..cluster.size() {
        tasks.spawn(Arc::clone(&balancer).follow(at));
    }
    let is_over = Arc::new(AtomicBool::new(false));
    let configs: Arc<[_]> = clients.iter().map(|client| client.config().clone()).collect();
    let mut orders = JoinSet::new();
    for client in 0..CLIENTS {
        let (balancer, is_over) = (Arc::clone(&balancer), Arc::clone(&is_over));
        let configs = Arc::clone(&configs);
        orders.spawn(async move {
            let (mut slowest, mut failed, mut count) = (Duration::ZERO, Vec::new(), 0);
            while !is_over.load(Ordering::Relaxed) {
                let new_client = || {
                    let config = configs.get(balancer.pick()).expect("there is this node");
                    // What keeps connections is the HTTP client.
                    let http = aws_smithy_http_client::Builder::new().build_http();
                    Client::from_conf(config.to_builder().http_client(http).build())
                };
                let began = tokio::time::Instant::now();
                if let Err(error) = order(new_client, format!("{client}-{count}")).await {
                    failed.push(error);
                }
                slowest = slowest.max(began.elapsed());
                count += 1;
            }
            (count, failed, slowest)
        });
    }
    for at in 0..cluster.size() {
        cluster.stop(at).await;
        cluster.start_again(at).await;
        eventually("the node to be asked again", LIMIT, async || balancer.asks(at).then_some(()))
            .await;
    }
    is_over.store(true, Ordering::Relaxed);
    let done = orders.join_all().await;
    let count: usize = done.iter().map(|(count, ..)| count).sum();
    let failed: Vec<&String> = done.iter().flat_map(|(_, failed, _)| failed).collect();
    let slowest = done.iter().map(|(.., slowest)| slowest.as_millis()).max().expect("clients");
    evidence("rolling-restart", &[("orders", &count), ("slowest-ms", &slowest)]);
    assert!(failed.is_empty(), "{} of {count} failed: {failed:#?}", failed.len());
    assert!(count > 100, "only {count} were made");
    cluster.assert_sound();
}
