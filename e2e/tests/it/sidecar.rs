//! `stator-node sidecar` in front of real nodes.

#![expect(clippy::indexing_slicing, reason = "a test fails by a panic")]

mod access;
mod cache;
mod failures;

use std::net::SocketAddr;
use std::time::Duration;

use aws_sdk_dynamodb::Client;
use serde_json::{Value, json};
use stator_e2e::client::{ACCESS_KEY, client, make_table};
use stator_e2e::cluster::Cluster;
use stator_e2e::site::{Node, Site};
use stator_e2e::wait::until_ok;
use stator_e2e::writers::PK;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

/// Far less than the lifetime of a watched answer.
const LIMIT: Duration = Duration::from_secs(60);
/// The headers of an application. Its signature does not count.
const SIGNED: &str = "Host: localhost\r\nAuthorization: AWS4-HMAC-SHA256 \
    Credential=any/20260101/us-east-1/dynamodb/aws4_request, SignedHeaders=host, Signature=00\r\n";

/// A process that serves.
struct Sidecar {
    node: Node,
    site: Site,
    admin: SocketAddr,
}

#[derive(Debug)]
struct Reply {
    status: u16,
    /// In seconds, if it comes from the cache.
    age: Option<u64>,
    body: Value,
}

/// A read: the operation and its request.
type Read = (&'static str, Value);

impl Sidecar {
    /// One in front of the first node, with the access key of the tests.
    async fn start(cluster: &Cluster, options: &str) -> Self {
        Self::with_key(cluster, ACCESS_KEY, options).await
    }

    async fn with_key(cluster: &Cluster, (id, secret): (&str, &str), options: &str) -> Self {
        let mut site = Site::of_sidecar(&format!("http://{}", cluster.addresses()[0]));
        site.set_variable("AWS_ACCESS_KEY_ID", id);
        site.set_variable("AWS_SECRET_ACCESS_KEY", secret);
        Self::at(site, options).await
    }

    async fn at(mut site: Site, options: &str) -> Self {
        options.split_whitespace().for_each(|option| site.add_argument(option));
        let mut node = site.start().await;
        let line = node.line().await;
        let admin = line.strip_prefix("admin http://").and_then(|it| it.parse().ok());
        Self { node, site, admin: admin.expect("it prints its admin address") }
    }

    /// The SDK, without retries.
    fn client(&self) -> Client {
        client(&self.node)
    }

    async fn call(&self, operation: &str, request: &Value) -> Reply {
        self.call_with(SIGNED, operation, request).await
    }

    async fn call_with(&self, headers: &str, operation: &str, request: &Value) -> Reply {
        let body = request.to_string();
        let request = format!(
            "POST / HTTP/1.1\r\n{headers}Connection: close\r\nX-Amz-Target: DynamoDB_20120810.{operation}\r\n\
             Content-Type: application/x-amz-json-1.0\r\nContent-Length: {}\r\n\r\n{body}",
            body.len()
        );
        let answer = exchange(self.node.address(), &request).await;
        let (head, body) = answer.split_once("\r\n\r\n").expect("it is HTTP");
        Reply {
            status: head.split(' ').nth(1).and_then(|it| it.parse().ok()).expect("it has a status"),
            age: head.lines().find_map(|line| line.strip_prefix("age: ")?.parse().ok()),
            body: serde_json::from_str(body).expect("it is JSON"),
        }
    }

    async fn ok(&self, operation: &str, request: &Value) -> Reply {
        let reply = self.call(operation, request).await;
        assert_eq!(reply.status, 200, "{operation} {request}: {reply:?}");
        reply
    }

    /// Repeats a read until its reply is as wanted.
    async fn until(&self, (operation, request): &Read, is_so: impl Fn(&Reply) -> bool) -> Reply {
        until_ok(LIMIT, async || {
            let reply = self.call(operation, request).await;
            if is_so(&reply) { Ok(reply) } else { Err(format!("{request}: {reply:?}")) }
        })
        .await
    }

    /// Repeats reads until all are watched: other answers expire after a second.
    async fn until_watched(&self, reads: &[Read]) {
        until_ok(LIMIT, async || {
            let mut ages = Vec::new();
            for (operation, request) in reads {
                ages.push(self.call(operation, request).await.age);
            }
            if ages.iter().all(|age| *age >= Some(2)) {
                Ok(())
            } else {
                Err(format!("ages {ages:?}"))
            }
        })
        .await;
    }

    async fn metrics(&self) -> String {
        exchange(self.admin, "GET /metrics HTTP/1.0\r\n\r\n").await
    }

    /// The sum of the series of `stator_sidecar_NAME` that have these labels.
    async fn metric(&self, name: &str, labels: &[&str]) -> u64 {
        let (page, name) = (self.metrics().await, format!("stator_sidecar_{name}"));
        let series = page
            .lines()
            .filter(|it| it.starts_with(&name) && labels.iter().all(|label| it.contains(label)));
        series.filter_map(|it| it.rsplit(' ').next()?.parse::<u64>().ok()).sum()
    }
}

impl Reply {
    /// The counter of the item of a GetItem.
    fn count(&self) -> Option<u64> {
        self.body.pointer("/Item/n/N")?.as_str()?.parse().ok()
    }

    fn is_error(&self, name: &str, text: &str) -> bool {
        let message = self.body.get("message").or_else(|| self.body.get("Message"));
        self.body["__type"].as_str().is_some_and(|it| it.ends_with(name))
            && message.and_then(Value::as_str).is_some_and(|it| it.contains(text))
    }
}

async fn exchange(address: SocketAddr, request: &str) -> String {
    let mut stream = TcpStream::connect(address).await.expect("the sidecar listens");
    stream.write_all(request.as_bytes()).await.expect("it reads");
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await.expect("it answers");
    answer
}

/// A cluster with the table `orders`.
async fn cluster(nodes: u8, configuration: &str) -> Cluster {
    let cluster =
        Cluster::start_configured(nodes, &format!("shutdownDelaySeconds: 0\n{configuration}"))
            .await;
    make_table(&cluster.retrying_client(), "orders", PK, None).await;
    cluster
}

fn key(pk: u64) -> Value {
    json!({"pk": {"N": pk.to_string()}})
}

fn get(pk: u64) -> Read {
    ("GetItem", json!({"TableName": "orders", "Key": key(pk)}))
}

/// The request that adds one to the counter of an item.
fn add(pk: u64) -> Value {
    let one = json!({":one": {"N": "1"}});
    json!({"TableName": "orders", "Key": key(pk), "UpdateExpression": "ADD n :one", "ExpressionAttributeValues": one})
}

/// Has a node lead all partitions of `orders`.
async fn lead(cluster: &Cluster, at: usize) {
    for partition in cluster.partitions("orders").await {
        let order = format!("lead {} node-{at}", partition["id"].as_str().expect("it has an id"));
        until_ok(LIMIT, async || cluster.try_admin(at, &order).await).await;
    }
}
