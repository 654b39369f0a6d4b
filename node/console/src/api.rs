//! What the pages ask their server.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Router;
use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, Path, State};
use axum::http::header::CONTENT_TYPE;
use axum::http::{StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use futures_util::future::join_all;
use serde::Serialize;
use serde_json::{Value, json};

use crate::{AdminPorts, Shared, files};

/// The largest request of the DynamoDB API.
const REQUEST_BYTES: usize = 16 << 20;

pub(crate) type Answer = Result<Response, Refusal>;

/// A status, and what the user reads.
pub(crate) struct Refusal(pub(crate) StatusCode, pub(crate) String);

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        (self.0, as_json(&json!({"message": self.1}))).into_response()
    }
}

impl<E: std::error::Error> From<E> for Refusal {
    fn from(error: E) -> Self {
        Self(StatusCode::BAD_GATEWAY, error.to_string())
    }
}

pub(crate) fn as_json(value: &impl Serialize) -> Response {
    ([(CONTENT_TYPE, "application/json")], json!(value).to_string()).into_response()
}

pub(crate) fn router() -> Router<Arc<Shared>> {
    Router::new()
        .route("/database", get(database))
        .route("/dynamodb/{operation}", post(dynamodb))
        .route("/v1/{*path}", get(admin))
        .route("/slow", get(slow))
        .route("/history/{after}", get(history))
        .route("/transfers/{id}", get(files::progress))
        .route("/transfers/{id}/upload/{table}", post(files::upload))
        .route("/transfers/{id}/download", post(files::download))
        .layer(DefaultBodyLimit::max(REQUEST_BYTES))
}

impl Shared {
    fn admin(&self) -> Result<&AdminPorts, Refusal> {
        self.database
            .admin
            .as_ref()
            .map_err(|remedy| Refusal(StatusCode::FORBIDDEN, remedy.clone()))
    }
}

async fn database(State(shared): State<Arc<Shared>>) -> Response {
    let (database, endpoint) = (&shared.database, shared.database.client.endpoint());
    database.admin.iter().for_each(|ports| shared.history.keep_sampling(ports));
    as_json(&json!({
        "name": database.name,
        "namespace": database.namespace,
        // A forwarded port is of no use in a command that is copied.
        "endpoint": endpoint.tunnel.is_none().then(|| endpoint.url.origin().ascii_serialization()),
        "region": endpoint.region,
        "withoutAdmin": database.admin.as_ref().err(),
    }))
}

async fn dynamodb(
    State(shared): State<Arc<Shared>>,
    Path(operation): Path<String>,
    body: Bytes,
) -> Answer {
    let (status, body) = shared.database.client.send(&operation, body).await?;
    Ok((status, [(CONTENT_TYPE, "application/json")], body).into_response())
}

async fn admin(State(shared): State<Arc<Shared>>, uri: Uri) -> Answer {
    let path = uri.path_and_query().map_or("/", |path| path.as_str());
    Ok(as_json(&shared.admin()?.any().get::<Value>(path).await?))
}

/// By node; `null` for one that does not answer.
async fn slow(State(shared): State<Arc<Shared>>) -> Answer {
    let nodes = shared.admin()?.each().into_iter();
    let answers = join_all(nodes.map(|(name, node)| async move { (name, node.slow().await.ok()) }));
    Ok(as_json(&BTreeMap::from_iter(answers.await)))
}

async fn history(State(shared): State<Arc<Shared>>, Path(after): Path<u64>) -> Answer {
    shared.history.keep_sampling(shared.admin()?);
    Ok(as_json(&shared.history.after(after)))
}
