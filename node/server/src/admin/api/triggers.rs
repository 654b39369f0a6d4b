//! The requests of the admin API about triggers.

use axum::Router;
use axum::extract::{Path, Request, State};
use axum::response::Response;
use axum::routing::{delete, get, post};
use stator_coordinator::admin::{Order, TriggerOrder};
use stator_coordinator::triggers::{self, failed};

use super::{BODY_BYTES, Done, NodeLink, answer, carry_out, have_done, node, refuse_pages};

/// The most bytes of a declared trigger: two targets, each with certificates and a Secret.
const TRIGGER_BYTES: usize = 256 * 1024;

pub(super) fn router() -> Router<NodeLink> {
    Router::new()
        .route("/v1/triggers", get(list))
        .route("/v1/triggers/{name}", get(show).put(declare).patch(change).delete(remove))
        .route("/v1/triggers/{name}/resend", get(resend_progress).post(resend_all))
        .route("/v1/triggers/{name}/batches", get(batches))
        .route("/v1/triggers/{name}/batches/{id}", delete(drop_batch))
        .route("/v1/triggers/{name}/batches/{id}/resend", post(resend_one))
}

async fn list(State(link): State<NodeLink>) -> Response {
    answer(async { Ok(triggers::all(&*node(&link)?).await) }.await)
}

async fn show(State(link): State<NodeLink>, Path(name): Path<String>) -> Response {
    answer(async { triggers::probed(&*node(&link)?, &name).await }.await)
}

async fn declare(
    State(link): State<NodeLink>,
    Path(name): Path<String>,
    request: Request,
) -> Response {
    let order = |trigger| Order::Triggers(TriggerOrder::Declare(name, Box::new(trigger)));
    answer(carry_out(&link, request, TRIGGER_BYTES, order).await)
}

async fn change(
    State(link): State<NodeLink>,
    Path(name): Path<String>,
    request: Request,
) -> Response {
    let order = |change| Order::Triggers(TriggerOrder::Change(name, change));
    answer(carry_out(&link, request, BODY_BYTES, order).await)
}

async fn remove(
    State(link): State<NodeLink>,
    Path(name): Path<String>,
    request: Request,
) -> Response {
    let order = refuse_pages(&request).map(|()| Order::Triggers(TriggerOrder::Delete(name)));
    answer(async { have_done(&link, &order?).await }.await)
}

async fn batches(State(link): State<NodeLink>, Path(name): Path<String>) -> Response {
    answer(async { failed::list(&*node(&link)?, &name).await }.await)
}

async fn drop_batch(
    State(link): State<NodeLink>,
    Path((name, id)): Path<(String, String)>,
    request: Request,
) -> Response {
    let node = refuse_pages(&request).and_then(|()| node(&link));
    let dropped = async { failed::delete(&*node?, &name, &id).await }.await;
    answer(dropped.map(|()| {
        tracing::info!(trigger = name, batch = id, "a failed batch is dropped");
        Done {}
    }))
}

async fn resend_progress(State(link): State<NodeLink>, Path(name): Path<String>) -> Response {
    answer(node(&link).map(|node| failed::progress(&*node, &name)))
}

async fn resend_all(
    State(link): State<NodeLink>,
    Path(name): Path<String>,
    request: Request,
) -> Response {
    begin_resend(&link, &request, &name, None)
}

async fn resend_one(
    State(link): State<NodeLink>,
    Path((name, id)): Path<(String, String)>,
    request: Request,
) -> Response {
    begin_resend(&link, &request, &name, Some(id))
}

fn begin_resend(link: &NodeLink, request: &Request, name: &str, id: Option<String>) -> Response {
    answer(refuse_pages(request).and_then(|()| node(link)).and_then(|node| {
        failed::resend(&node, name, id)?.map(tokio::spawn);
        Ok(failed::progress(&*node, name))
    }))
}
