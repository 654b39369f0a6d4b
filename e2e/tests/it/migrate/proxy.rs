//! A proxy with the habits that AWS documents, which other servers rarely show.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use axum::Router;
use axum::http::{HeaderMap, StatusCode};
use serde_json::{Value, json};
use stator_e2e::random::{Random, seed};
use tokio::net::TcpListener;

use super::api::Api;

pub(super) struct Proxy {
    pub(super) url: String,
    server: Api,
    random: Mutex<Random>,
    /// The habits that it has shown.
    pub(super) shown: Mutex<BTreeSet<&'static str>>,
    /// An operation that always gets an exception.
    refusal: Mutex<Option<(&'static str, &'static str)>>,
}

fn exception(name: &str) -> (StatusCode, Value) {
    (
        StatusCode::BAD_REQUEST,
        json!({"__type": format!("com.amazonaws.dynamodb.v20120810#{name}"), "message": "by the proxy"}),
    )
}

impl Proxy {
    pub(super) async fn start(server: &Api) -> Arc<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (url, (shown, refusal)) =
            (format!("http://{}", listener.local_addr().unwrap()), Default::default());
        let proxy = Arc::new(Self {
            url,
            server: server.clone(),
            random: Mutex::new(Random::new(seed())),
            shown,
            refusal,
        });
        let shared = Arc::clone(&proxy);
        let handle = async move |headers: HeaderMap, body: String| {
            let operation =
                headers["x-amz-target"].to_str().unwrap().rsplit('.').next().unwrap().to_owned();
            // A request goes on when its client is killed.
            let answer =
                tokio::spawn(async move { shared.answer(&operation, body.parse().unwrap()).await });
            answer
                .await
                .map(|(status, answer)| (status, answer.to_string()))
                .map_err(|_| StatusCode::BAD_GATEWAY)
        };
        tokio::spawn(axum::serve(listener, Router::new().fallback(handle)).into_future());
        proxy
    }

    pub(super) fn refuse(&self, refusal: Option<(&'static str, &'static str)>) {
        *self.refusal.lock().unwrap() = refusal;
    }

    /// At the first chance, and then now and then.
    fn shows(&self, habit: &'static str, one_in: u64) -> bool {
        self.shown.lock().unwrap().insert(habit) || self.random.lock().unwrap().one_in(one_in)
    }

    async fn answer(&self, operation: &str, mut request: Value) -> (StatusCode, Value) {
        if let Some((_, name)) = self.refusal.lock().unwrap().filter(|it| it.0 == operation) {
            return exception(name);
        }
        let mut unprocessed = None;
        match operation {
            _ if self.shows("throttle", 20) => return exception("ThrottlingException"),
            "GetRecords" if self.shows("expired iterator", 100) => {
                return exception("ExpiredIteratorException");
            }
            "GetRecords" if self.shows("no records", 4) => {
                return (
                    StatusCode::OK,
                    json!({"Records": [], "NextShardIterator": request["ShardIterator"]}),
                );
            }
            "Scan" if request.get("ExclusiveStartKey").is_some() && self.shows("no items", 8) => {
                return (
                    StatusCode::OK,
                    json!({"Items": [], "Count": 0, "LastEvaluatedKey": request["ExclusiveStartKey"]}),
                );
            }
            "BatchWriteItem" if self.shows("unprocessed items", 4) => {
                unprocessed = halve(&mut request, "").zip(Some("UnprocessedItems"))
            }
            "BatchGetItem" if self.shows("unprocessed keys", 4) => {
                unprocessed = halve(&mut request, "/Keys").zip(Some("UnprocessedKeys"))
            }
            _ => {}
        }
        let (status, mut answer) = self.server.send(operation, &request).await;
        if let Some((rest, field)) = unprocessed.filter(|_| status.is_success()) {
            if answer[field].as_object().is_some_and(|it| !it.is_empty()) {
                return exception("ProvisionedThroughputExceededException");
            }
            answer[field] = rest;
        }
        if let Some(description) = answer.get_mut("StreamDescription") {
            self.page(description, request.get("ExclusiveStartShardId"));
        }
        (status, answer)
    }

    /// The first page has half of the shards. moto lists its one shard on every page.
    fn page(&self, description: &mut Value, after: Option<&Value>) {
        let shards = description["Shards"].as_array_mut().unwrap();
        shards.retain(|it| it.get("ShardId") != after);
        if after.is_none() && !shards.is_empty() && self.shows("paged shards", 1) {
            shards.truncate(shards.len().div_ceil(2));
            description["LastEvaluatedShardId"] = shards.last().unwrap()["ShardId"].clone();
        }
    }
}

/// Takes half of a batch out of a request, and returns it.
fn halve(request: &mut Value, list: &str) -> Option<Value> {
    let (table, batch) = request["RequestItems"].as_object_mut()?.iter_mut().next()?;
    let mut rest = batch.clone();
    let all = batch.pointer_mut(list)?.as_array_mut().filter(|it| it.len() > 1)?;
    *rest.pointer_mut(list)? = json!(all.split_off(all.len() / 2));
    Some(json!({table: rest}))
}
