//! What sidecars get beyond the API: see [`stator_protocol::sidecar`].

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use futures_util::stream::{self, StreamExt as _};
use stator_access::{Caller, Origin};
use stator_coordinator::Environment as _;
use stator_coordinator::sidecars::{Exchange, Subscription, cluster_id, routes};
use stator_operation::permission::any_use;
use stator_protocol::ApiError;
use stator_protocol::sidecar::{
    DESCRIBE_ROUTES, Hints, KEEP, LEADER, Mode, NODE, RoutesInput, WATCH, identity,
};
use tokio::sync::watch;

use super::Service as _;
use super::head::{Field, Head};
use super::reply::{Frames, Response};
use crate::clock;
use crate::node::Node;

/// For so long a node that stops has sidecars close their connections, before it closes those that are idle. A write that met a
/// closing connection would be one that may have been done.
const NOTICE: Duration = Duration::from_secs(2);
/// No sidecar keeps an idle connection for longer.
const IDLE_SECONDS: u64 = 90;

/// The sidecars of one node.
pub(super) struct Sidecars {
    node: Arc<Node>,
    /// The port with TLS, if it is not the one that nodes advertise.
    tls_port: OnceLock<u16>,
    /// Until which second some may have a connection.
    connected_until: AtomicU64,
    is_stopping: watch::Sender<bool>,
}

/// A request of a sidecar.
pub(super) struct Visit {
    pub(super) exchange: Exchange,
    /// The body of its answer, if that is a stream.
    frames: Mutex<Option<Frames>>,
}

impl Sidecars {
    pub(super) fn new(node: Arc<Node>) -> Self {
        let (tls_port, connected_until, is_stopping) = Default::default();
        Self { node, tls_port, connected_until, is_stopping }
    }

    /// All nodes have TLS at a second port, with this number.
    pub(super) fn set_tls_port(&self, port: u16) {
        self.tls_port.get_or_init(|| port);
    }

    /// `None` if these are not the headers of a sidecar.
    pub(super) fn visit(&self, head: &Head<'_>) -> Option<Arc<Visit>> {
        let mode = Mode::parse(head.single(Field::SidecarMode)?);
        self.connected_until.store(clock::running().as_secs() + IDLE_SECONDS, Ordering::Relaxed);
        Some(Arc::new(Visit { exchange: Exchange::new(mode), frames: Mutex::default() }))
    }

    /// Answers one of their two operations; `None` if the target names another.
    pub(super) fn answer(
        &self,
        (visit, target, body): (&Visit, &str, &[u8]),
        caller: &Arc<Caller>,
        origin: &Origin,
    ) -> Option<Result<Vec<u8>, ApiError>> {
        match target {
            DESCRIBE_ROUTES => Some(self.describe_routes(body, caller, origin)),
            WATCH => Some(self.watch(visit, Arc::clone(caller)).map(|()| Vec::new())),
            _ => None,
        }
    }

    fn describe_routes(
        &self,
        body: &[u8],
        caller: &Caller,
        origin: &Origin,
    ) -> Result<Vec<u8>, ApiError> {
        let RoutesInput { table_name } =
            serde_json::from_slice(body).map_err(|_| ApiError::unparsable())?;
        let may_use =
            |table: &_| any_use(table, self.node.service(), |it| caller.may_be_allowed(it, origin));
        let mut routes = routes(&*self.node, &table_name, may_use).ok_or_else(|| {
            let user = caller.arn();
            ApiError::access_denied_because(format!("User: {user} may use no table of this name"))
        })?;
        if let Some(port) = self.tls_port.get().filter(|_| origin.is_secure) {
            for node in &mut routes.nodes {
                let host = node.address.rsplit_once(':').map_or("", |(host, _)| host);
                node.address = format!("{host}:{port}");
            }
        }
        serde_json::to_vec(&routes).map_err(|_| ApiError::internal())
    }

    fn watch(&self, visit: &Visit, caller: Arc<Caller>) -> Result<(), ApiError> {
        let subscription = match visit.exchange.mode {
            Mode::Watch(id) => Subscription::open(Arc::clone(&self.node), id),
            Mode::Any | Mode::Leader => None,
        };
        let subscription =
            subscription.ok_or_else(|| ApiError::validation("Watch needs a new subscriber"))?;
        let state = (subscription, caller, Arc::clone(&self.node));
        let frames = stream::unfold(state, |(mut subscription, caller, node)| async move {
            let keeps_rights = || {
                node.unable().is_none()
                    && caller.keeps_rights(|id| node.access_key(id), node.agreed(clock::wall()))
            };
            let frames = Bytes::from(subscription.next(keeps_rights).await?);
            Some((frames, (subscription, caller, node)))
        });
        let mut is_stopping = self.is_stopping.subscribe();
        let stop = async move { _ = is_stopping.wait_for(|is_stopping| *is_stopping).await };
        *visit.frames.lock().unwrap_or_else(PoisonError::into_inner) =
            Some(frames.take_until(stop).boxed());
        Ok(())
    }

    /// Adds what a sidecar gets beside its answer. It `greets` a node by `GET /`.
    pub(super) fn complete(&self, response: &mut Response, visit: &Visit, greets: bool) {
        let Hints { keep, leader } = visit.exchange.hints();
        let added = [
            (KEEP, keep.map(|keep| keep.to_string())),
            (LEADER, leader.map(|leader| leader.to_string())),
            (NODE, greets.then(|| identity(&cluster_id(&*self.node), self.node.id()))),
        ];
        for (name, value) in added {
            if let Some(value) = value {
                response.add(name, value);
            }
        }
        response.reply.close |= *self.is_stopping.borrow();
        response.frames = visit.frames.lock().unwrap_or_else(PoisonError::into_inner).take();
    }

    /// Ends all streams, and gives sidecars the time to turn to other nodes.
    pub(super) async fn take_leave(&self) {
        self.is_stopping.send_replace(true);
        if clock::running().as_secs() < self.connected_until.load(Ordering::Relaxed) {
            tokio::time::sleep(NOTICE).await;
        }
    }
}
