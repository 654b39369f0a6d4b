//! The requests of the admin API about deleted tables that are kept for their streams.

use axum::Router;
use axum::extract::{Path, RawQuery, Request, State};
use axum::response::Response;
use axum::routing::{delete, get};
use stator_coordinator::admin::{Order, deleted_tables};

use super::{NodeLink, after, answer, have_done, node, refuse_pages};

pub(super) fn router() -> Router<NodeLink> {
    Router::new()
        .route("/v1/deleted-tables", get(list))
        .route("/v1/deleted-tables/{id}", delete(purge))
}

async fn list(State(link): State<NodeLink>, RawQuery(query): RawQuery) -> Response {
    let page = async {
        let after = after(query.as_deref(), "ID")?.unwrap_or_default();
        Ok(deleted_tables::page(&*node(&link)?, after).await)
    };
    answer(page.await)
}

async fn purge(State(link): State<NodeLink>, Path(id): Path<String>, request: Request) -> Response {
    let order = refuse_pages(&request).map(|()| Order::PurgeTable(id));
    answer(async { have_done(&link, &order?).await }.await)
}
