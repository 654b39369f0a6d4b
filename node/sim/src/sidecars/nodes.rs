//! What the edge of a node does for a sidecar.

use std::sync::Arc;

use bytes::Bytes;
use stator_coordinator::items::{self, Sent};
use stator_coordinator::sidecars::{Exchange, Subscription, routes};
use stator_operation::{Operation, Request};
use stator_protocol::sidecar::{DESCRIBE_ROUTES, Mode, NodeRoute, SubscriberId};
use stator_protocol::{ApiError, Target};
use stator_sidecar::{Answer, Call};
use tokio::sync::mpsc::UnboundedSender;

use super::application::TABLE;
use crate::environment::Surroundings;
use crate::flight;
use crate::node::new_node;

/// Answers a request, as one of so many nodes.
pub(super) async fn answer(
    here: Arc<Surroundings>,
    call: Call,
    mode: Mode,
    nodes: usize,
) -> Answer {
    let exchange = Exchange::new(mode);
    let body = match &*call.target {
        DESCRIBE_ROUTES => describe_routes(&here, nodes),
        _ => carry_out(here, &call, &exchange).await,
    };
    let answer = body.map_or_else(Answer::from, |body| Answer::new(200, body.into()));
    Answer { hints: exchange.hints(), ..answer }
}

/// These nodes have no addresses: the links go by their ids.
fn describe_routes(here: &Surroundings, nodes: usize) -> Result<Vec<u8>, ApiError> {
    let mut routes = routes(here, TABLE, |_| true).ok_or_else(ApiError::access_denied)?;
    let nodes = (0..nodes).map(new_node);
    routes.nodes =
        nodes.map(|it| NodeRoute { id: it.id.get(), address: it.name, zone: it.zone }).collect();
    serde_json::to_vec(&routes).map_err(|_| ApiError::internal())
}

async fn carry_out(
    here: Arc<Surroundings>,
    call: &Call,
    exchange: &Exchange,
) -> Result<Vec<u8>, ApiError> {
    let operation = Operation::from_target(Target::parse(Some(&call.target))?)?;
    let request = Request::parse(operation, &call.body)?;
    let reply = if let Request::Items(request) = request {
        let sent = Sent { sidecar: Some(exchange), ..Sent::new(operation, &call.body) };
        items::answer(&*here, request, sent).await
    } else {
        flight::answer(here, request, (operation, call.body.to_vec())).await
    };
    reply.map(|reply| reply.to_body())
}

/// Sends frames until either end closes the stream.
pub(super) async fn watch(
    here: Arc<Surroundings>,
    id: SubscriberId,
    sender: UnboundedSender<Bytes>,
) {
    let Some(mut subscription) = Subscription::open(here, id) else { return };
    while subscription.next(|| true).await.is_some_and(|frames| sender.send(frames.into()).is_ok())
    {
    }
}
