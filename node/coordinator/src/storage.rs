//! What the stores of nodes hold of each table, and the compaction of a table on request. Nodes ask each other in JSON.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use stator_admin::api::{self, Failure, Id, NodeStorage, Reason, Storage, StoreUsage, TableUsage};
use stator_catalog::FeatureLevel;
use stator_model::{NodeId, TabletId};
use stator_replica::Published;
use stator_store::{FileBytes, KeyspaceUsage, MergeProgress, Urgency};

use crate::base::nodes::ask_each;
use crate::{DEADLINE, Environment, Rpc};

/// Tables of one node in an answer, at most.
const LISTED: usize = 1_000;

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
enum Question {
    /// For one table, or for all.
    Usage(Option<String>),
    Compact(String),
}

/// What all nodes hold of one table, or of all.
///
/// # Errors
/// If there is no such table, or the feature level is too low.
pub async fn usage(env: &impl Environment, table: Option<String>) -> Result<Storage, Failure> {
    ask_all(env, Question::Usage(table)).await
}

/// Has all nodes compact the keyspaces that hold a table.
///
/// # Errors
/// As [`usage`].
pub async fn compact(env: &impl Environment, table: String) -> Result<Storage, Failure> {
    ask_all(env, Question::Compact(table)).await
}

async fn ask_all(env: &impl Environment, question: Question) -> Result<Storage, Failure> {
    let catalog = env.view(|view| Arc::clone(&view.catalog));
    if !catalog.has_level(FeatureLevel::STORAGE) && !env.is_alone() {
        let message = "this needs feature level 15: upgrade all nodes, then run `stator-node admin raise-level`";
        return Err(Failure::new(Reason::Conflict, message));
    }
    if let Question::Usage(Some(name)) | Question::Compact(name) = &question
        && catalog.table_by_name(name).is_none()
    {
        return Err(Failure::new(Reason::NotFound, format!("there is no table {name}")));
    }
    let question = &Bytes::from(serde_json::to_vec(&question).unwrap_or_default());
    let ask = |(node, name): (NodeId, String)| async move {
        let bytes = match node == env.id() {
            true => Some(answer(env, question)),
            false => env.ask(node, Rpc::Storage, question.clone(), DEADLINE / 2).await.ok(),
        };
        let store = bytes.and_then(|bytes| serde_json::from_slice(&bytes).ok());
        NodeStorage { node: Id(node), name, store }
    };
    Ok(Storage { nodes: ask_each(env, ask).await })
}

/// Answers another node.
pub fn answer(env: &impl Environment, question: &[u8]) -> Bytes {
    let Ok(question) = serde_json::from_slice(question) else { return Bytes::new() };
    let mut tables = env.view(tablets_by_table);
    if let Question::Usage(Some(name)) | Question::Compact(name) = &question {
        tables.retain(|table, _| table == name);
    }
    if let Question::Compact(_) = question {
        let keyspaces: BTreeSet<_> = tables.values().flatten().map(|it| it.keyspace).collect();
        keyspaces.into_iter().for_each(|keyspace| env.engine().compact(keyspace, Urgency::Always));
    }
    let keyspaces = env.engine().keyspace_usage();
    let of_table = |(name, tablets)| table_usage(name, &tablets, &keyspaces);
    let mut tables: Vec<_> = tables.into_iter().map(of_table).collect();
    tables.sort_by_key(|table| Reverse(table.live_bytes + table.dead_bytes));
    tables.truncate(LISTED);
    let FileBytes { live, dead } = keyspaces.iter().map(KeyspaceUsage::bytes).sum();
    let start = env.log_progress().mark().start.0;
    let usage = StoreUsage { start, live_bytes: live, dead_bytes: dead, tables };
    serde_json::to_vec(&usage).unwrap_or_default().into()
}

/// The tablets of a global index are among those of its table.
fn tablets_by_table(view: &Published) -> BTreeMap<String, BTreeSet<TabletId>> {
    let mut tables = BTreeMap::<_, BTreeSet<_>>::new();
    for (handle, table) in view.held() {
        let table = table.index_of.and_then(|id| view.catalog.table(&id)).unwrap_or(table);
        tables.entry(table.name.clone()).or_default().insert(handle.tablet());
    }
    tables
}

fn table_usage(name: String, tablets: &BTreeSet<TabletId>, all: &[KeyspaceUsage]) -> TableUsage {
    let keyspaces =
        || all.iter().filter(|it| tablets.iter().any(|own| own.keyspace == it.keyspace));
    let bytes = |tablet: &TabletId| all.get(usize::from(tablet.keyspace))?.tablets.get(tablet);
    let FileBytes { live, dead } = tablets.iter().filter_map(bytes).copied().sum();
    let merged = |count: fn(&MergeProgress) -> u64| -> u64 {
        keyspaces().flat_map(|keyspace| &keyspace.merges).map(count).sum()
    };
    TableUsage {
        name,
        live_bytes: live,
        dead_bytes: dead,
        is_compacting: keyspaces().any(|keyspace| keyspace.is_compacting),
        merged_percent: (100 * merged(|it| it.done)).checked_div(merged(|it| it.total)),
        problem: keyspaces().find_map(problem),
    }
}

fn problem(keyspace: &KeyspaceUsage) -> Option<String> {
    let obstacle = keyspace.obstacle.as_ref()?;
    Some(format!("keyspace {} cannot be compacted: {obstacle}", keyspace.keyspace))
}

/// The merges of this node as tasks, and each compaction that is prevented as one that fails. The store runs them itself.
pub(crate) fn merges(env: &impl Environment) -> Vec<api::Task> {
    let mut tasks = Vec::new();
    for usage in env.engine().keyspace_usage() {
        let task = |levels: String, done, total, last_error: Option<String>| api::Task {
            kind: "merge".to_owned(),
            subject: format!("keyspace {}{levels}", usage.keyspace),
            done,
            total,
            lag_millis: 0,
            failures: last_error.is_some().into(),
            last_error,
        };
        tasks.extend(problem(&usage).map(|why| task(String::new(), 0, None, Some(why))));
        for &MergeProgress { from, to, done, total } in &usage.merges {
            tasks.push(task(format!(" level {from} to {to}"), done, Some(total), None));
        }
    }
    tasks
}
