//! Empties all tables, for tests that begin anew: `dev` alone does.
//!
//! Items are read and deleted as a client does it, so that indexes and streams learn of it. Tables, their settings and indexes stay.

use std::sync::Arc;

use futures_util::future::join_all;
use serde::Deserialize;
use serde_json::{Map, Value, json};
use stator_admin::api::{Failure, Reason, Reset};
use stator_model::TableStatus;
use stator_operation::{Operation, Request};
use stator_protocol::ApiError;

use crate::edge::{Sent, Service};
use crate::node::Node;

/// Deletes of one request.
const DELETES: usize = 25;

/// Deletes every item of every table that serves.
pub(crate) async fn reset(node: &Arc<Node>) -> Result<Reset, Failure> {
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
