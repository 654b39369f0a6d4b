//! Empties all tables, for tests that begin anew: `dev` alone does.
//!
//! Items are read and deleted as a client does it, so that indexes and streams learn of it. Tables, their settings and indexes stay.
//! Triggers get nothing of it, and drop what waits: else one test would see the records of another.

use std::sync::Arc;

use futures_util::future::join_all;
use serde::Deserialize;
use serde_json::{Map, Value, json};
use stator_admin::api::trigger::{TriggerChange, TriggerSpec};
use stator_admin::api::{Failure, Reason, Reset};
use stator_coordinator::admin::{Order, TriggerOrder, operate};
use stator_model::TableStatus;
use stator_operation::{Operation, Request};
use stator_protocol::ApiError;
use tokio::sync::Mutex;

use crate::edge::{Sent, Service};
use crate::node::Node;

/// Deletes of one request.
const DELETES: usize = 25;

static ONE_AT_A_TIME: Mutex<()> = Mutex::const_new(());

/// Deletes every item of every table that serves.
pub(crate) async fn reset(node: &Arc<Node>) -> Result<Reset, Failure> {
    let node = Arc::clone(node);
    // Apart from the request: a client that leaves must not leave triggers paused.
    let work = tokio::spawn(async move {
        let _one_at_a_time = ONE_AT_A_TIME.lock().await;
        behind_triggers(&node).await
    });
    work.await.unwrap_or_else(|_| Err(Failure::new(Reason::Unavailable, "the node ends")))
}

async fn behind_triggers(node: &Arc<Node>) -> Result<Reset, Failure> {
    let is_enabled = |spec: &str| {
        serde_json::from_str(spec).is_ok_and(|it: TriggerSpec| it.enabled != Some(false))
    };
    let triggers: Vec<(String, bool)> = node.look(|catalog| {
        let own = catalog.triggers().filter(|(_, trigger)| trigger.object.is_none());
        own.map(|(_, trigger)| (trigger.name.clone(), is_enabled(&trigger.spec))).collect()
    });
    let order = async |order| operate(&**node, &Order::Triggers(order)).await;
    let enable = |name: &String, is_on| {
        order(TriggerOrder::Change(name.clone(), TriggerChange::Enabled(is_on)))
    };
    let emptied = async {
        for (name, _) in &triggers {
            enable(name, false).await?;
            // This makes a new version of the table, so no leader takes a delete before it knows of the pause.
            order(TriggerOrder::SkipAll(name.clone())).await?;
        }
        let emptied = empty_all(node).await;
        for (name, _) in &triggers {
            order(TriggerOrder::SkipAll(name.clone())).await?;
        }
        emptied
    };
    let mut emptied = emptied.await;
    for (name, _) in triggers.iter().filter(|(_, was_enabled)| *was_enabled) {
        emptied = enable(name, true).await.and(emptied);
    }
    emptied
}

async fn empty_all(node: &Arc<Node>) -> Result<Reset, Failure> {
    let emptied = join_all(names(node).into_iter().map(|table| empty(node, table))).await;
    emptied.into_iter().try_fold(Reset::default(), |all, items| match items {
        Ok(items) => Ok(Reset { tables: all.tables + 1, items: all.items + items }),
        Err(error) => {
            let why = error.message().unwrap_or("an error of the node").to_owned();
            Err(Failure::new(Reason::Unavailable, format!("not all is deleted, ask again: {why}")))
        }
    })
}

fn names(node: &Node) -> Vec<String> {
    node.look(|catalog| {
        let serve = [TableStatus::Active, TableStatus::Updating];
        let tables = catalog.tables_after("");
        tables.filter(|it| serve.contains(&it.status)).map(|it| it.name.clone()).collect()
    })
}

/// What is read of answers.
#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
struct Answer {
    items: Vec<Value>,
    last_evaluated_key: Option<Value>,
    unprocessed_items: Map<String, Value>,
}

/// Deletes what this table has; returns how many items that was.
async fn empty(node: &Node, table: String) -> Result<u64, ApiError> {
    let keys: Vec<String> = node.look(|catalog| {
        let table = catalog.table_by_name(&table);
        let keys = table.into_iter().flat_map(|it| it.key_schema.attributes());
        keys.map(|it| it.name.to_string()).collect()
    });
    let names: Map<_, _> =
        (0..).zip(&keys).map(|(at, name)| (format!("#{at}"), json!(name))).collect();
    let projection = names.keys().map(String::as_str).collect::<Vec<_>>().join(", ");
    let (mut start, mut count) = (None, 0);
    loop {
        let scan = json!({
            "TableName": table, "ConsistentRead": true, "ExclusiveStartKey": start,
            "ProjectionExpression": projection, "ExpressionAttributeNames": names,
        });
        let page = ask(node, Operation::Scan, &scan).await?;
        count += page.items.len() as u64;
        let deletes = page.items.chunks(DELETES).map(|keys| delete(node, &table, keys));
        join_all(deletes).await.into_iter().collect::<Result<(), _>>()?;
        start = page.last_evaluated_key;
        if start.is_none() {
            return Ok(count);
        }
    }
}

async fn delete(node: &Node, table: &str, keys: &[Value]) -> Result<(), ApiError> {
    let deletes: Vec<_> = keys.iter().map(|key| json!({"DeleteRequest": {"Key": key}})).collect();
    let mut rest = Map::from_iter([(table.to_owned(), Value::Array(deletes))]);
    while !rest.is_empty() {
        let batch = json!({ "RequestItems": rest });
        rest = ask(node, Operation::BatchWriteItem, &batch).await?.unprocessed_items;
    }
    Ok(())
}

async fn ask(node: &Node, operation: Operation, body: &Value) -> Result<Answer, ApiError> {
    let body = body.to_string().into_bytes();
    let request = Request::parse(operation, &body)?;
    let reply = node.call(request, Sent::new(operation, &body)).await?;
    serde_json::from_slice(&reply.to_body()).map_err(|_| ApiError::internal())
}
