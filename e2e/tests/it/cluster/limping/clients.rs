//! A client at each node and one behind a sidecar. They write all the time, and retry as SDKs do.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::config::Builder;
use aws_sdk_dynamodb::config::endpoint::{Endpoint, EndpointFuture, Params, ResolveEndpoint};
use aws_sdk_dynamodb::config::retry::RetryConfig;
use aws_sdk_dynamodb::types::AttributeValue;
use stator_e2e::client::{ACCESS_KEY, config_without_endpoint};
use stator_e2e::cluster::Cluster;
use stator_e2e::run::cases;
use stator_e2e::site::{Node, Site};
use stator_e2e::wait::eventually;
use tokio::task::JoinSet;
use tokio::time::{Instant, MissedTickBehavior, interval};

use super::{LIMIT, SOUND, TABLE};

const WRITE_EVERY: Duration = Duration::from_millis(25);
const PROBE_EVERY: Duration = Duration::from_millis(200);
/// So many writes of each client show its usual latency.
const USUAL_WRITES: usize = 80;

/// See the module.
pub(super) struct Clients {
    writes: Vec<Writes>,
    ready: Arc<[AtomicBool]>,
    _tasks: JoinSet<()>,
    _sidecar: (Node, Site),
}

/// Those of one client.
#[derive(Clone, Default)]
struct Writes(Arc<Mutex<Vec<Write>>>);

impl Writes {
    fn lock(&self) -> MutexGuard<'_, Vec<Write>> {
        self.0.lock().expect("no client panics")
    }
}

struct Write {
    ended: Instant,
    took: Duration,
    error: Option<String>,
}

/// As a Service of Kubernetes: a client stays with its node while that is ready.
#[derive(Debug)]
struct Service {
    home: usize,
    nodes: Vec<SocketAddr>,
    ready: Arc<[AtomicBool]>,
}

impl ResolveEndpoint for Service {
    fn resolve_endpoint<'a>(&'a self, _params: &'a Params) -> EndpointFuture<'a> {
        let turns = self.nodes.iter().zip(&*self.ready).cycle().skip(self.home);
        let ready = turns.take(self.nodes.len()).find(|(_, ready)| ready.load(Ordering::Relaxed));
        let url = format!("http://{}", ready.expect("some node is always ready").0);
        EndpointFuture::ready(Ok(Endpoint::builder().url(url).build()))
    }
}

impl Clients {
    /// Returns once their usual latency is known.
    pub(super) async fn start(cluster: &Cluster) -> Self {
        let ready: Arc<[_]> = (0..cluster.size()).map(|_| AtomicBool::new(true)).collect();
        let at_node = |home| {
            let service = Service { home, nodes: cluster.addresses(), ready: Arc::clone(&ready) };
            retrying(config_without_endpoint().endpoint_resolver(service))
        };
        let mut site = Site::of_sidecar(&format!("http://{}", cluster.address(SOUND)));
        site.set_variable("AWS_ACCESS_KEY_ID", ACCESS_KEY.0);
        site.set_variable("AWS_SECRET_ACCESS_KEY", ACCESS_KEY.1);
        let sidecar = site.start().await;
        let behind_sidecar = retrying(config_without_endpoint().endpoint_url(sidecar.endpoint()));
        let (mut tasks, mut writes) = (JoinSet::new(), Vec::new());
        for client in (0..cluster.size()).map(at_node).chain([behind_sidecar]) {
            let own = Writes::default();
            tasks.spawn(keep_writing(client, writes.len(), own.clone()));
            writes.push(own);
        }
        eventually("the first writes", LIMIT, async || {
            writes.iter().all(|own| own.lock().len() >= USUAL_WRITES).then_some(())
        })
        .await;
        Self { writes, ready, _tasks: tasks, _sidecar: (sidecar, site) }
    }

    /// Probes the readiness of the nodes until the work is done.
    pub(super) async fn beside<T>(&self, cluster: &Cluster, work: impl Future<Output = T>) -> T {
        let probe = async {
            let mut probes = interval(PROBE_EVERY);
            loop {
                probes.tick().await;
                for (at, ready) in self.ready.iter().enumerate() {
                    ready.store(cluster.is_ready(at).await, Ordering::Relaxed);
                }
            }
        };
        tokio::select! {
            outcome = work => outcome,
            never = probe => never,
        }
    }

    /// The median latency at first, of the client for which that is highest: most writes are forwarded.
    pub(super) fn usual(&self) -> Duration {
        let first = |own: &Writes| median(own.lock().iter().take(USUAL_WRITES));
        self.writes.iter().filter_map(first).max().expect("they have written")
    }

    /// The end of the last whole second since `began` in which a client finished no write, or had a median above the limit.
    pub(super) fn last_bad_second(&self, began: Instant, limit: Duration) -> u64 {
        let is_bad = |second: &u64| {
            let span =
                began + Duration::from_secs(second - 1)..began + Duration::from_secs(*second);
            self.writes.iter().any(|own| {
                let own = own.lock();
                median(own.iter().filter(|it| span.contains(&it.ended))).is_none_or(|it| it > limit)
            })
        };
        (1..=began.elapsed().as_secs()).rfind(is_bad).unwrap_or(0)
    }

    /// Fails if a write has failed in spite of its retries. Returns how many there were.
    pub(super) fn assert_no_errors(&self) -> usize {
        let check = |(at, own): (usize, &Writes)| {
            let own = own.lock();
            let errors: Vec<_> = own.iter().filter_map(|write| write.error.as_ref()).collect();
            assert!(errors.is_empty(), "client {at}: {errors:#?}");
            own.len()
        };
        self.writes.iter().enumerate().map(check).sum()
    }
}

/// With the three attempts of the standard mode. Beside other tests an election may cost one more, so there with the ten of boto3.
fn retrying(config: Builder) -> Client {
    let attempts = if cases(1) > 1 { 3 } else { 10 };
    Client::from_conf(
        config.retry_config(RetryConfig::standard().with_max_attempts(attempts)).build(),
    )
}

async fn keep_writing(client: Client, number: usize, writes: Writes) {
    let mut turns = interval(WRITE_EVERY);
    turns.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        turns.tick().await;
        let (began, key) = (Instant::now(), AttributeValue::S(number.to_string()));
        let outcome = client.put_item().table_name(TABLE).item("id", key).send().await;
        let error = outcome.err().map(|error| format!("{:?}", error.into_service_error()));
        writes.lock().push(Write { ended: Instant::now(), took: began.elapsed(), error });
    }
}

fn median<'a>(writes: impl Iterator<Item = &'a Write>) -> Option<Duration> {
    let mut times: Vec<_> = writes.map(|write| write.took).collect();
    times.sort_unstable();
    times.get(times.len() / 2).copied()
}
