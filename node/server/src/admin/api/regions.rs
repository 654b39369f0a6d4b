//! The requests of the admin API about other regions and the replicas of a table.

use axum::Router;
use axum::extract::{Path, Request, State};
use axum::response::Response;
use axum::routing::{get, put};
use stator_coordinator::admin::{Order, RegionOrder, regions};

use super::{BODY_BYTES, NodeLink, TABLE_BYTES, answer, carry_out, have_done, node, refuse_pages};

pub(super) fn router() -> Router<NodeLink> {
    Router::new()
        .route("/v1/regions", get(all))
        .route("/v1/regions/{region}", put(put_remote).delete(delete_remote))
        .route("/v1/tables/{name}/replicas", get(replicas).put(declare_replicas))
}

async fn all(State(link): State<NodeLink>) -> Response {
    answer(async { regions::all(&*node(&link)?).await }.await)
}

async fn put_remote(
    State(link): State<NodeLink>,
    Path(region): Path<String>,
    request: Request,
) -> Response {
    let order = |remote| Order::Regions(RegionOrder::PutRemote(region, remote));
    answer(carry_out(&link, request, TABLE_BYTES, order).await)
}

async fn delete_remote(
    State(link): State<NodeLink>,
    Path(region): Path<String>,
    request: Request,
) -> Response {
    let order = refuse_pages(&request).map(|()| Order::Regions(RegionOrder::DeleteRemote(region)));
    answer(async { have_done(&link, &order?).await }.await)
}

async fn replicas(State(link): State<NodeLink>, Path(name): Path<String>) -> Response {
    answer(async { regions::replicas(&*node(&link)?, &name).await }.await)
}

async fn declare_replicas(
    State(link): State<NodeLink>,
    Path(name): Path<String>,
    request: Request,
) -> Response {
    let order = |replicas| Order::Regions(RegionOrder::DeclareReplicas(name, replicas));
    answer(carry_out(&link, request, BODY_BYTES, order).await)
}
