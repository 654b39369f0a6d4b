//! The status of tasks, for the admin API and for metrics.

use std::time::Duration;

use bytes::Bytes;
use stator_admin::api::{self, Id, NodeTasks, Tasks};
use stator_catalog::{Catalog, FeatureLevel};
use stator_model::{NodeId, UnixMillis};

use crate::archive::Archives;
use crate::base::status::{Running, Status};
use crate::{Environment, Rpc, Shared, Task, storage};

/// Tasks of one node in an answer, at most.
const LISTED: usize = 1_000;
/// How long another node may take to answer.
const PATIENCE: Duration = Duration::from_secs(1);

/// The tasks of this node; those that fail come first.
pub fn of_node(shared: &Shared, catalog: &Catalog, now: UnixMillis) -> Vec<api::Task> {
    let running = shared.state::<Running>().lock().clone();
    let describe = |(task, status): (Task, Status)| {
        let Status { done, total, mut behind_since, failures, trigger: _ } = status;
        if let Task::Upload(table) = task {
            behind_since = shared.state::<Archives>().waits_since(table);
        }
        api::Task {
            kind: task.kind().to_owned(),
            subject: task.subject(catalog),
            done,
            total,
            lag_millis: behind_since.map_or(0, |since| now.0.saturating_sub(since.0)),
            failures: failures.count,
            last_error: failures.last,
        }
    };
    let mut all: Vec<_> = running.into_iter().map(describe).collect();
    all.sort_by_key(|task| task.failures == 0);
    all
}

/// The tasks of all nodes.
pub async fn of_cluster(env: &impl Environment) -> Tasks {
    let (nodes, is_known) = env.view(|view| {
        let nodes: Vec<_> = view.catalog.nodes().map(|it| (it.id, it.name.clone())).collect();
        (nodes, view.catalog.has_level(FeatureLevel::TASKS))
    });
    let ask = |(node, name): (NodeId, String)| async move {
        let answer = match node == env.id() {
            true => Some(answer(env)),
            false if is_known => env.ask(node, Rpc::Tasks, Bytes::new(), PATIENCE).await.ok(),
            false => None,
        };
        let answer = answer.and_then(|bytes| serde_json::from_slice(&bytes).ok());
        let (tasks, more) = answer.map_or((None, false), |(tasks, more)| (Some(tasks), more));
        NodeTasks { node: Id(node), name, tasks, more }
    };
    let mut nodes = env.all(nodes.into_iter().map(ask).collect()).await;
    nodes.sort_by(|one, other| one.name.cmp(&other.name));
    Tasks { nodes }
}

/// Answers another node: the first tasks of this one, and whether there are more.
pub fn answer(env: &impl Environment) -> Bytes {
    let mut tasks = env.view(|view| of_node(env.shared(), &view.catalog, env.wall()));
    tasks.extend(storage::merges(env));
    tasks.sort_by_key(|task| task.failures == 0);
    let more = tasks.len() > LISTED;
    tasks.truncate(LISTED);
    serde_json::to_vec(&(tasks, more)).unwrap_or_default().into()
}
