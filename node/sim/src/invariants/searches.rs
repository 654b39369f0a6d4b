//! **A search finds the items that are there, the nearest first.** At rest each node answers with the distances of just those items of a
//! table that have a vector, whatever its graphs were built from.
//!
//! Reference: stator-replica, `vectors`.

use std::collections::BTreeMap;

use serde_json::Value;
use stator_model::{AttributeValue, Item};
use stator_operation::Reply;
use stator_protocol::ApiError;

use super::agreement::Site;
use super::global_indexes;
use crate::content::VECTOR;
use crate::violation::{Verdict, Violation, ensure};

const NAME: &str = "searches";

/// More than a table has.
pub const TOP: usize = 100;

/// For each table with a vector index, the distances of its items from 0, rising.
///
/// # Errors
/// If a store cannot be read.
pub fn expected(sites: &[Site<'_>]) -> Result<BTreeMap<String, Vec<f64>>, Violation> {
    let all = global_indexes::items(sites)?;
    let distance = |item: &Item| {
        let AttributeValue::N(write) = item.get(VECTOR).and(item.get("write"))? else {
            return None;
        };
        write.to_string().parse::<f64>().ok()
    };
    let tables = sites.first().into_iter().flat_map(|(_, picture, _)| picture.catalog.tables());
    let searchable =
        tables.filter(|table| table.loading.is_none() && table.vector_indexes().count() > 0);
    let distances = searchable.map(|table| {
        let items = all.get(&table.id).into_iter().flat_map(BTreeMap::values);
        let mut distances: Vec<_> = items.filter_map(distance).collect();
        distances.sort_by(f64::total_cmp);
        (table.name.clone(), distances)
    });
    Ok(distances.collect())
}

/// Compares the answer to a search with those.
///
/// # Errors
/// If they differ, or there is none.
pub fn hold(table: &str, expected: &[f64], answer: Option<Result<Reply, ApiError>>) -> Verdict {
    let scores = |reply: &Reply| -> Option<Vec<f64>> {
        let body: Value = serde_json::from_slice(&reply.to_body()).ok()?;
        body.get("SearchResults")?.as_array()?.iter().map(|it| it.get("Score")?.as_f64()).collect()
    };
    let found = answer.map(|answer| answer.map(|reply| scores(&reply)));
    let is_right = matches!(&found, Some(Ok(Some(found))) if found == expected);
    ensure(is_right, NAME, || format!("{table} has {expected:?}, and a search finds {found:?}"))
}
