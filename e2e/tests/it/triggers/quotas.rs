//! Servers with the limits of Kinesis, SQS, SNS and EventBridge, which moto lacks: the size of a call and of a message, a quota of bytes
//! that refuses single entries, characters that are not allowed, and a round trip of 20 ms.

use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use aws_sdk_dynamodb::types::AttributeValue;
use axum::Router;
use axum::extract::DefaultBodyLimit;
use axum::http::StatusCode;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD as BASE64;
use serde_json::{Value, json};
use stator_e2e::triggers::{LIMIT, TABLE, change};
use stator_e2e::wait::until_ok;
use tokio::net::TcpListener;
use tokio::time::{Instant, sleep};

use super::Dev;

const ROUND_TRIP: Duration = Duration::from_millis(20);
const MIB: usize = 1 << 20;

#[derive(Clone, Copy, PartialEq)]
enum Kind {
    Kinesis,
    Sqs,
    Sns,
    EventBridge,
}

struct Server {
    kind: Kind,
    /// It takes 1 MiB a second, as a shard does. Its quota is whole again at this moment.
    whole_at: Instant,
    throttled: u64,
    stored: Vec<Value>,
}

impl Server {
    fn messages(&self, request: &str) -> Vec<String> {
        let json: Value = serde_json::from_str(request).unwrap_or_default();
        let each = |list: &str, field: &str| -> Vec<String> {
            let entries = json.get(list).and_then(Value::as_array).into_iter().flatten();
            entries.map(|entry| entry[field].as_str().expect("it is a text").to_owned()).collect()
        };
        let decoded =
            |data| String::from_utf8(BASE64.decode(data).expect("base64")).expect("UTF-8");
        match self.kind {
            Kind::Kinesis => each("Records", "Data").into_iter().map(decoded).collect(),
            Kind::Sqs => each("Entries", "MessageBody"),
            Kind::EventBridge => each("Entries", "Detail"),
            Kind::Sns => {
                let form =
                    reqwest::Url::parse(&format!("http://form/?{request}")).expect("it is a form");
                form.query_pairs()
                    .filter(|(name, _)| name.ends_with(".Message"))
                    .map(|it| it.1.into())
                    .collect()
            }
        }
    }

    fn answer(&mut self, request: &str) -> (StatusCode, String) {
        let messages = self.messages(request);
        let (most, bytes, (code, why)) = match self.kind {
            Kind::Kinesis => (
                500,
                5 * MIB,
                ("ValidationException", "Member must have length less than or equal to 1048576"),
            ),
            Kind::Sqs => (
                10,
                MIB,
                ("BatchRequestTooLong", "Batch requests cannot be longer than 1048576 bytes"),
            ),
            Kind::Sns => (
                10,
                256 << 10,
                (
                    "BatchRequestTooLong",
                    "The length of all the messages put together is more than the limit",
                ),
            ),
            Kind::EventBridge => (
                10,
                999_999,
                (
                    "ValidationException",
                    "Total size of the entries in the request is over the limit",
                ),
            ),
        };
        assert!(messages.len() <= most, "a call has {} entries", messages.len());
        if messages.iter().map(String::len).sum::<usize>() > bytes
            || messages.iter().any(|it| it.len() > MIB)
        {
            let body = match self.kind {
                Kind::Sns => format!(
                    "<ErrorResponse><Error><Code>{code}</Code><Message>{why}</Message></Error></ErrorResponse>"
                ),
                Kind::Kinesis | Kind::Sqs | Kind::EventBridge => {
                    json!({"__type": format!("com.amazonaws#{code}"), "message": why}).to_string()
                }
            };
            return (StatusCode::BAD_REQUEST, body);
        }
        let results: Vec<_> =
            messages.iter().map(|message| self.take(message)).enumerate().collect();
        (StatusCode::OK, self.results(&results))
    }

    /// Returns the code of its refusal.
    fn take(&mut self, message: &str) -> Option<&'static str> {
        if matches!(self.kind, Kind::Sqs | Kind::Sns) && message.contains(['\u{fffe}', '\u{ffff}'])
        {
            return Some("InvalidMessageContents");
        }
        let whole_at = self.whole_at.max(Instant::now())
            + Duration::from_secs_f64(message.len() as f64 / MIB as f64);
        if whole_at > Instant::now() + Duration::from_secs(1) {
            self.throttled += 1;
            return Some("ThrottlingException");
        }
        self.whole_at = whole_at;
        self.stored.push(serde_json::from_str(message).expect("a record is JSON"));
        None
    }

    fn results(&self, results: &[(usize, Option<&str>)]) -> String {
        let by_position = |success: &str| -> Value {
            results
                .iter()
                .map(|(_, code)| {
                    code.map_or(json!({success: "1"}), |code| json!({"ErrorCode": code}))
                })
                .collect()
        };
        let those =
            |has_failed| results.iter().filter(move |(_, code)| code.is_some() == has_failed);
        let by_id = |has_failed| -> Value {
            those(has_failed)
                .map(|(id, code)| json!({"Id": id.to_string(), "Code": code.unwrap_or_default()}))
                .collect()
        };
        let members = |has_failed| -> String {
            let member = |(id, code): &(usize, Option<&str>)| {
                format!("<member><Id>{id}</Id><Code>{}</Code></member>", code.unwrap_or_default())
            };
            those(has_failed).map(member).collect()
        };
        match self.kind {
            Kind::Kinesis => json!({"Records": by_position("SequenceNumber")}).to_string(),
            Kind::EventBridge => json!({"Entries": by_position("EventId")}).to_string(),
            Kind::Sqs => json!({"Successful": by_id(false), "Failed": by_id(true)}).to_string(),
            Kind::Sns => format!(
                "<PublishBatchResponse><PublishBatchResult><Failed>{}</Failed><Successful>{}</Successful></PublishBatchResult></PublishBatchResponse>",
                members(true),
                members(false)
            ),
        }
    }
}

async fn assert_a_backlog_drains(kind: Kind, [name, field, arn]: [&str; 3]) {
    let server = Arc::new(Mutex::new(Server {
        kind,
        whole_at: Instant::now(),
        throttled: 0,
        stored: Vec::new(),
    }));
    let (shared, listener) =
        (Arc::clone(&server), TcpListener::bind("127.0.0.1:0").await.expect("a port is free"));
    let endpoint = format!("http://{}", listener.local_addr().expect("it has one"));
    let service = Router::new().fallback(async move |request: String| {
        sleep(ROUND_TRIP).await;
        shared.lock().expect("no call panics").answer(&request)
    });
    tokio::spawn(axum::serve(listener, service.layer(DefaultBodyLimit::disable())).into_future());

    let dev = Dev::start().await;
    let put = async |key: String, count: u64, text: String| {
        let item = [
            ("pk", AttributeValue::S(key)),
            ("n", AttributeValue::N(count.to_string())),
            ("text", AttributeValue::S(text)),
        ];
        let item = HashMap::from(item.map(|(name, value)| (name.to_owned(), value)));
        dev.0
            .client
            .put_item()
            .table_name(TABLE)
            .set_item(Some(item))
            .send()
            .await
            .expect("it fits");
    };
    // In JSON it has 1.2 MB.
    put("huge".to_owned(), 1, "\u{1}".repeat(200_000)).await;
    for number in 0..60 {
        put(
            format!("item-{}", number % 20),
            number / 20 + 1,
            "\u{ffff}".to_owned() + &"x".repeat(30_000),
        )
        .await;
    }
    dev.apply(
        &json!({"target": {name: {field: arn, "endpoint": endpoint}}, "maximumRetryAttempts": 0}),
        &json!({}),
    )
    .await;
    let changes = until_ok(LIMIT, async || {
        let changes: Vec<_> =
            server.lock().expect("no call panics").stored.iter().map(change).collect();
        let count = BTreeSet::from_iter(&changes).len();
        (count == 60).then_some(changes).ok_or_else(|| format!("it has {count} changes"))
    })
    .await;
    assert!(server.lock().expect("no call panics").throttled > 0, "the quota was reached");
    if kind == Kind::Kinesis || arn.ends_with(".fifo") {
        let mut by_item = changes;
        by_item.sort_by(|one, other| one.0.cmp(&other.0));
        assert!(by_item.len() == 60 && by_item.is_sorted(), "each once, and in order: {by_item:?}");
    }
    dev.until_listed(|it| it["discardedRecords"] == 1 && it["state"] == "Enabled").await;
}

#[tokio::test]
async fn a_backlog_drains_into_kinesis() {
    assert_a_backlog_drains(
        Kind::Kinesis,
        ["kinesis", "streamARN", "arn:aws:kinesis:here-1:1:stream/s"],
    )
    .await;
}

#[tokio::test]
async fn a_backlog_drains_into_sqs() {
    assert_a_backlog_drains(Kind::Sqs, ["sqs", "queueARN", "arn:aws:sqs:here-1:1:q.fifo"]).await;
}

#[tokio::test]
async fn a_backlog_drains_into_sns() {
    assert_a_backlog_drains(Kind::Sns, ["sns", "topicARN", "arn:aws:sns:here-1:1:t"]).await;
}

#[tokio::test]
async fn a_backlog_drains_into_event_bridge() {
    assert_a_backlog_drains(
        Kind::EventBridge,
        ["eventBridge", "eventBusARN", "arn:aws:events:here-1:1:event-bus/b"],
    )
    .await;
}
