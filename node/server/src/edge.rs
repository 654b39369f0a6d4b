//! The client port: HTTP/1.1 in, one operation per request, JSON out.
//!
//! Owns sockets, limits, timeouts and the order in which a request is checked. It
//! never decides what an operation does: a parsed request goes to a [`Service`], whose reply it
//! writes. Nothing here survives a crash, and nothing here needs to.
//!
//! ```text
//! listen ──► TLS ──► connection: head ──► answer: access key ► body ► signature ► checks ► Service ──► reply
//! ```
//!
//! HTTP is read and written here, and not by hyper: ADR 22 has the reasons.

mod abandoned;
mod answer;
mod body;
mod budget;
mod certificate;
mod chunks;
mod connection;
mod head;
mod limits;
mod listen;
mod record;
mod reply;
mod sidecars;
mod signatures;
mod socket;
mod stopwatch;
mod sts;
mod table_changes;

use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64};

use stator_access::{Caller, Callers};
use stator_admin::api::{Failure, Reset};
use stator_catalog::AccessKey;
pub use stator_coordinator::items::Sent;
use stator_model::RemoteCluster;
use stator_model::UnixMillis;
use stator_operation::{Reply, Request, ServiceInfo, TableKeys};
use stator_policy::DEFAULT_ACCOUNT;
use stator_protocol::ApiError;
use tokio::sync::Notify;

pub use certificate::Certificate;
pub use chunks::{Chunks, MalformedChunk};
pub use head::{Head, Length, Refusal};
pub use limits::Limits;
pub(crate) use listen::accept_failed;
pub(crate) use listen::bind_or_ipv4;
pub use listen::{Listener, Port};
pub(crate) use reply::{CHECKSUM, REQUEST_ID};

use self::budget::Budget;
use self::sidecars::Sidecars;
use self::table_changes::TableChanges;
use crate::config::Audit;
use crate::lines::Lines;
use crate::metrics::Metrics;
use crate::node::Node;
pub use crate::turns::Apart;
use crate::turns::Turns;

/// Whose requests they are: the access key that they name, which is not verified where it is only asked how much they take.
type Client = Arc<str>;

/// The region that a request with this header `Authorization` is signed for.
pub(crate) fn signed_for(authorization: &str) -> Option<&str> {
    credential(authorization)?.nth(2)
}

/// The parts of its credential: key, date, region, and what follows.
fn credential(authorization: &str) -> Option<impl Iterator<Item = &str>> {
    // To search for one character costs a fraction of a search for a word.
    let mut sides =
        memchr::memchr_iter(b'=', authorization.as_bytes()).map(|at| authorization.split_at(at));
    let (_, value) = sides.find(|(before, _)| before.ends_with("Credential"))?;
    Some(value.strip_prefix('=')?.split('/'))
}

/// What answers requests: the node, behind its threads.
pub trait Service: Send + Sync + 'static {
    /// Carries out a request that passed every check that needs no table.
    ///
    /// # Errors
    /// What the client gets instead.
    fn call(
        &self,
        request: Request,
        sent: Sent<'_>,
    ) -> impl Future<Output = Result<Reply, ApiError>> + Send;

    /// Deletes all items of all tables, if it is for tests.
    fn reset(&self) -> impl Future<Output = Option<Result<Reset, Failure>>> + Send {
        std::future::ready(None)
    }

    /// The cluster that answers a request which is signed for a region, if that is another one.
    fn remote_cluster<'a>(
        &self,
        _region: impl FnOnce() -> Option<&'a str>,
    ) -> Option<Arc<RemoteCluster>> {
        None
    }

    /// Has that cluster answer. Returns the body of its answer.
    ///
    /// # Errors
    /// What the client gets instead.
    fn forward(
        &self,
        _remote: &RemoteCluster,
        _sent: Sent<'_>,
    ) -> impl Future<Output = Result<Vec<u8>, ApiError>> + Send {
        std::future::ready(Err(ApiError::internal()))
    }

    /// Why clients should go to another node, if they should.
    fn unable(&self) -> Option<String>;

    /// The time that the nodes agree on, when the clock here shows `wall`.
    fn agreed(&self, wall: UnixMillis) -> UnixMillis {
        wall
    }

    /// The time by which timestamps are given.
    fn steady(&self) -> UnixMillis {
        crate::clock::wall()
    }

    /// The access key of this id, if there is one now.
    fn access_key(&self, id: &str) -> Option<Arc<AccessKey>>;

    /// The roles of this name.
    fn roles(&self, _name: &str) -> Vec<Arc<AccessKey>> {
        Vec::new()
    }
}

impl<S: Service> Service for Arc<S> {
    fn call(
        &self,
        request: Request,
        sent: Sent<'_>,
    ) -> impl Future<Output = Result<Reply, ApiError>> + Send {
        S::call(self, request, sent)
    }

    async fn reset(&self) -> Option<Result<Reset, Failure>> {
        S::reset(self).await
    }

    fn remote_cluster<'a>(
        &self,
        region: impl FnOnce() -> Option<&'a str>,
    ) -> Option<Arc<RemoteCluster>> {
        S::remote_cluster(self, region)
    }

    async fn forward(&self, remote: &RemoteCluster, sent: Sent<'_>) -> Result<Vec<u8>, ApiError> {
        S::forward(self, remote, sent).await
    }

    fn unable(&self) -> Option<String> {
        S::unable(self)
    }

    fn agreed(&self, wall: UnixMillis) -> UnixMillis {
        S::agreed(self, wall)
    }

    fn steady(&self) -> UnixMillis {
        S::steady(self)
    }

    fn access_key(&self, id: &str) -> Option<Arc<AccessKey>> {
        S::access_key(self, id)
    }

    fn roles(&self, name: &str) -> Vec<Arc<AccessKey>> {
        S::roles(self, name)
    }
}

/// The edge of one node.
pub struct Edge<S> {
    service: S,
    limits: Arc<Limits>,
    metrics: Arc<Metrics>,
    budget: Arc<Budget>,
    /// For answers that may be large.
    turns: Arc<Turns<Client>>,
    /// For what takes long.
    apart: Apart,
    table_changes: TableChanges,
    /// The regions that may be signed for; any if there are none. `None`: any credentials are accepted.
    signed_regions: Option<Vec<String>>,
    /// The region and the account, for STS.
    info: ServiceInfo,
    callers: Callers,
    /// The caller of requests whose credentials are neither checked nor known.
    anybody: Arc<Caller>,
    audit: Arc<Audit>,
    /// Of credentials that were rejected.
    rejections: Arc<Lines>,
    /// What `GET /` answers.
    healthy: String,
    /// Of requests that failed.
    lines: Arc<Lines>,
    /// `None`: a sidecar is a client like any other.
    sidecars: Option<Sidecars>,
    /// Whether connections end once they are idle. `stop` wakes them when that begins.
    is_stopping: AtomicBool,
    /// How often the service has become unable. Older connections end likewise.
    dismissals: AtomicU64,
    stop: Notify,
}

impl<S: Service> Edge<S> {
    /// An edge in front of `service`, which calls itself `region`. It accepts any credentials. What takes long is done on the
    /// threads of `apart`.
    pub fn new(
        service: S,
        region: &str,
        limits: Limits,
        metrics: Arc<Metrics>,
        apart: Apart,
    ) -> Self {
        Self {
            service,
            budget: Arc::new(Budget::new(limits.bytes_in_flight)),
            turns: Turns::new(limits.threads / 2),
            apart,
            table_changes: TableChanges::new(),
            limits: Arc::new(limits),
            metrics,
            signed_regions: None,
            info: ServiceInfo {
                region: region.to_owned(),
                account: DEFAULT_ACCOUNT.to_owned(),
                keys: TableKeys::None,
            },
            callers: Callers::new(DEFAULT_ACCOUNT),
            anybody: Arc::new(Caller::unrestricted(DEFAULT_ACCOUNT, "dev")),
            audit: Arc::default(),
            rejections: Arc::default(),
            healthy: format!("healthy: dynamodb.{region}.amazonaws.com "),
            lines: Arc::default(),
            sidecars: None,
            is_stopping: AtomicBool::new(false),
            dismissals: AtomicU64::new(0),
            stop: Notify::new(),
        }
    }

    /// The same, but its callers are in this account.
    #[must_use]
    pub fn in_account(self, account: &str) -> Self {
        Self {
            info: ServiceInfo { account: account.to_owned(), ..self.info },
            callers: Callers::new(account),
            anybody: Arc::new(Caller::unrestricted(account, "dev")),
            ..self
        }
    }

    /// The same, but it accepts only requests signed with an access key of the service, for one of these regions, or for any
    /// if there are none.
    #[must_use]
    pub fn checking_signatures(self, regions: Vec<String>) -> Self {
        Self { signed_regions: Some(regions), ..self }
    }

    /// The same, but the audit log has these requests about items.
    #[must_use]
    pub fn auditing(self, audit: Audit) -> Self {
        Self { audit: Arc::new(audit), ..self }
    }

    /// The same, but sidecars get the routes, hints and invalidations of this node.
    #[must_use]
    pub(crate) fn serving_sidecars(self, node: Arc<Node>) -> Self {
        Self { sidecars: Some(Sidecars::new(node)), ..self }
    }

    /// The service behind it.
    pub const fn service(&self) -> &S {
        &self.service
    }
}
