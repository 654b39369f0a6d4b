//! The part of the admin API about access keys and roles.

use axum::Router;
use axum::extract::{Path, Request, State};
use axum::response::Response;
use axum::routing::{get, post, put};
use serde::de::DeserializeOwned;
use stator_coordinator::admin::Order;

use super::{NodeLink, TABLE_BYTES, answer, bad, have_done, node, read, refuse_pages, starting};

pub(super) fn router() -> Router<NodeLink> {
    Router::new()
        .route("/v1/access-keys", get(list))
        .route("/v1/access-keys/{id}", put(replace).patch(change).delete(delete))
        .route("/v1/access-keys/{id}/explain", post(explain))
}

async fn list(State(link): State<NodeLink>) -> Response {
    answer(async { node(&link)?.access_keys().await.ok_or_else(starting) }.await)
}

async fn replace(
    State(link): State<NodeLink>,
    Path(id): Path<String>,
    request: Request,
) -> Response {
    let form = r#"a new access key is JSON: {"secret": "..."}, and perhaps a "grant""#;
    with_secret(&link, request, form, |new| Order::PutAccessKey(id, Box::new(new))).await
}

async fn change(
    State(link): State<NodeLink>,
    Path(id): Path<String>,
    request: Request,
) -> Response {
    let form = r#"a change of an access key is JSON with the fields that change, such as {"policy": "..."}"#;
    with_secret(&link, request, form, |change| Order::ChangeAccessKey(id, Box::new(change))).await
}

/// The error of the parser may quote the secret, so `form` stands in for it.
async fn with_secret<T: DeserializeOwned>(
    link: &NodeLink,
    request: Request,
    form: &str,
    order: impl FnOnce(T) -> Order,
) -> Response {
    let order = read(request, TABLE_BYTES).await.map(order).map_err(|_| bad(form));
    answer(async { have_done(link, &order?).await }.await)
}

async fn delete(
    State(link): State<NodeLink>,
    Path(id): Path<String>,
    request: Request,
) -> Response {
    // A web page cannot send a DELETE to another address without a preflight request.
    let order = refuse_pages(&request).map(|()| Order::DeleteAccessKey(id));
    answer(async { have_done(&link, &order?).await }.await)
}

async fn explain(
    State(link): State<NodeLink>,
    Path(id): Path<String>,
    request: Request,
) -> Response {
    let asked = read(request, TABLE_BYTES).await;
    answer(async { node(&link)?.explain(&id, &asked?).await }.await)
}
