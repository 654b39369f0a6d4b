//! The requests of the admin API about object stores, backups and restores.

use axum::Router;
use axum::extract::{Path, RawQuery, Request, State};
use axum::response::Response;
use axum::routing::{get, post, put};
use stator_admin::api::{Failure, NewBackup};
use stator_coordinator::admin::{
    ArchiveOrder, Order, backups, check, contents, restore_archived, stores,
};

use super::{
    BODY_BYTES, Done, NodeLink, TABLE_BYTES, after, answer, bad, carry_out, have_done, node, read,
    refuse_pages,
};

pub(super) fn router() -> Router<NodeLink> {
    Router::new()
        .route("/v1/object-stores", get(all_stores))
        .route("/v1/object-stores/{name}", get(store).put(put_store).delete(delete_store))
        .route("/v1/object-stores/{name}/check", post(check_step))
        .route("/v1/object-stores/{name}/backups/{backup}", get(backups_named))
        .route("/v1/object-stores/{name}/clusters", get(clusters))
        .route("/v1/object-stores/{name}/clusters/{id}", get(cluster_contents))
        .route("/v1/tables/{name}/restore", post(restore))
        .route("/v1/tables/{name}/check-restore", post(check_restore))
        .route("/v1/backups", get(all_backups).post(create_backup))
        .route("/v1/backups/{id}", get(backup).delete(delete_backup))
        .route("/v1/backups/{id}/object", put(set_backup_object))
        .route("/v1/tables/{name}/cancel-restore", post(cancel_restore))
        .route("/v1/tables/{name}/release-difference", post(release_difference))
}

async fn all_stores(State(link): State<NodeLink>) -> Response {
    answer(async { stores::all(&*node(&link)?).await }.await)
}

async fn store(State(link): State<NodeLink>, Path(name): Path<String>) -> Response {
    answer(async { stores::one(&*node(&link)?, &name).await }.await)
}

async fn put_store(
    State(link): State<NodeLink>,
    Path(name): Path<String>,
    request: Request,
) -> Response {
    // The error of the parser is dropped: it may quote a secret.
    let shape = r#"an object store is JSON of at most 256 KiB: {"spec": {"uri": "..."}, "credentials": {}, "keyRing": {}}"#;
    let put = async {
        let store = read(request, TABLE_BYTES).await.map_err(|_| bad(shape))?;
        have_done(&link, &Order::Backups(ArchiveOrder::PutStore(name, Box::new(store)))).await
    };
    answer(put.await)
}

async fn delete_store(
    State(link): State<NodeLink>,
    Path(name): Path<String>,
    request: Request,
) -> Response {
    answer(without_body(&link, request, ArchiveOrder::DeleteStore(name)).await)
}

async fn check_step(
    State(link): State<NodeLink>,
    Path(name): Path<String>,
    request: Request,
) -> Response {
    let step = async {
        let step = read(request, BODY_BYTES).await?;
        check::step(&*node(&link)?, &name, &step).await
    };
    answer(step.await)
}

async fn clusters(State(link): State<NodeLink>, Path(name): Path<String>) -> Response {
    answer(async { contents::clusters(&*node(&link)?, &name).await }.await)
}

async fn cluster_contents(
    State(link): State<NodeLink>,
    Path((name, id)): Path<(String, String)>,
    RawQuery(query): RawQuery,
) -> Response {
    let page = async {
        let after = after(query.as_deref(), "table.orders")?;
        contents::page(&*node(&link)?, &name, &id, after).await
    };
    answer(page.await)
}

async fn restore(
    State(link): State<NodeLink>,
    Path(name): Path<String>,
    request: Request,
) -> Response {
    let order = |step| Order::Backups(ArchiveOrder::RestoreArchived(name, step));
    answer(carry_out(&link, request, BODY_BYTES, order).await)
}

async fn check_restore(
    State(link): State<NodeLink>,
    Path(name): Path<String>,
    request: Request,
) -> Response {
    let check = async {
        let step = read(request, BODY_BYTES).await?;
        restore_archived::check(&*node(&link)?, &name, &step).await
    };
    answer(check.await)
}

async fn backups_named(
    State(link): State<NodeLink>,
    Path((store, name)): Path<(String, String)>,
) -> Response {
    answer(async { backups::named(&*node(&link)?, &store, &name).await }.await)
}

async fn all_backups(State(link): State<NodeLink>, RawQuery(query): RawQuery) -> Response {
    let page = async {
        let after = after(query.as_deref(), "01489602797149-73d8d5bc")?;
        backups::page(&*node(&link)?, after).await
    };
    answer(page.await)
}

async fn backup(State(link): State<NodeLink>, Path(id): Path<String>) -> Response {
    answer(async { backups::one(&*node(&link)?, &id).await }.await)
}

async fn create_backup(State(link): State<NodeLink>, request: Request) -> Response {
    let create = async {
        let new: NewBackup = read(request, BODY_BYTES).await?;
        let object = new.object.clone();
        have_done(&link, &Order::Backups(ArchiveOrder::CreateBackup(new))).await?;
        backups::of_object(&*node(&link)?, object)
    };
    answer(create.await)
}

async fn set_backup_object(
    State(link): State<NodeLink>,
    Path(id): Path<String>,
    request: Request,
) -> Response {
    let order = |object| Order::Backups(ArchiveOrder::SetBackupObject(id, object));
    answer(carry_out(&link, request, BODY_BYTES, order).await)
}

async fn delete_backup(
    State(link): State<NodeLink>,
    Path(id): Path<String>,
    request: Request,
) -> Response {
    answer(without_body(&link, request, ArchiveOrder::DeleteBackup(id)).await)
}

async fn cancel_restore(
    State(link): State<NodeLink>,
    Path(name): Path<String>,
    request: Request,
) -> Response {
    answer(without_body(&link, request, ArchiveOrder::CancelRestore(name)).await)
}

async fn release_difference(
    State(link): State<NodeLink>,
    Path(name): Path<String>,
    request: Request,
) -> Response {
    answer(without_body(&link, request, ArchiveOrder::ReleaseDifference(name)).await)
}

async fn without_body(
    link: &NodeLink,
    request: Request,
    order: ArchiveOrder,
) -> Result<Done, Failure> {
    refuse_pages(&request)?;
    have_done(link, &Order::Backups(order)).await
}
