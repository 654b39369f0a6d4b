//! Shows live and dead bytes, and follows the compaction of a table.

use std::collections::BTreeMap;
use std::process::ExitCode;
use std::time::Duration;

use stator_admin::api::{NodeStorage, Storage, TableUsage};

use super::error::Error;
use super::{AdminCli, EXIT_FAILED, report, show};

const LOOK_EVERY: Duration = Duration::from_millis(500);
/// Progress is shown in steps of so many percent.
const STEP: u64 = 10;

impl AdminCli {
    pub(super) async fn compact(&self, name: &str) -> Result<ExitCode, Error> {
        let asked = self.client.begin_compaction(name).await?;
        let (mut now, mut shown, mut problems) = (asked.clone(), String::new(), BTreeMap::new());
        loop {
            // A node keeps a problem only for a minute.
            let problem_of = |node: &NodeStorage| Some((node.name.clone(), problem(node, &now)?));
            problems.extend(asked.nodes.iter().filter_map(problem_of));
            let progress = progress(&now);
            if progress.is_empty() {
                break;
            }
            if progress != shown {
                report(&format!("compacting on {progress}"));
            }
            shown = progress;
            tokio::time::sleep(LOOK_EVERY).await;
            now = self.client.compaction(name).await?;
        }
        self.show(&now, || table(&now));
        for (node, problem) in &problems {
            report(&format!("{node}: {problem}"));
        }
        Ok(if problems.is_empty() { ExitCode::SUCCESS } else { EXIT_FAILED.into() })
    }
}

fn tables(node: &NodeStorage) -> impl Iterator<Item = &TableUsage> {
    node.store.iter().flat_map(|store| &store.tables)
}

/// Why a node that was asked may not have compacted.
fn problem(asked: &NodeStorage, now: &Storage) -> Option<String> {
    let start = |node: &NodeStorage| node.store.as_ref().map(|store| store.start);
    let is_same = |node: &&NodeStorage| node.node == asked.node && start(node) == start(asked);
    match now.nodes.iter().find(is_same).filter(|node| node.store.is_some()) {
        Some(node) => tables(node).find_map(|table| table.problem.clone()),
        None => Some("it does not answer, or has restarted: compact again when it is back".into()),
    }
}

/// The nodes that still compact; empty if there is none.
fn progress(storage: &Storage) -> String {
    let of_node = |node: &NodeStorage| {
        let percent = tables(node).find(|table| table.is_compacting)?.merged_percent;
        let percent = percent.map(|percent| format!(" ({} %)", percent / STEP * STEP));
        Some(format!("{}{}", node.name, percent.unwrap_or_default()))
    };
    storage.nodes.iter().filter_map(of_node).collect::<Vec<_>>().join(", ")
}

pub(super) fn table(storage: &Storage) -> String {
    let head = ["NODE", "TABLE", "LIVE MIB", "DEAD MIB", "NOTE"];
    let mut rows = vec![head.map(str::to_owned).to_vec()];
    for node in &storage.nodes {
        let row = |table: &str, bytes: Option<[u64; 2]>, note: &str| {
            let mib = bytes.map(|bytes| bytes.map(|bytes| (bytes >> 20).to_string()));
            let [live, dead] = mib.unwrap_or_default();
            [&*node.name, table, &live, &dead, note].map(show::or_dash).to_vec()
        };
        rows.push(match &node.store {
            Some(store) => row("(all)", Some([store.live_bytes, store.dead_bytes]), ""),
            None => row("(all)", None, "does not answer"),
        });
        for table in tables(node) {
            let state = if table.is_compacting { "compacting" } else { "" };
            let note = table.problem.as_deref().unwrap_or(state);
            rows.push(row(&table.name, Some([table.live_bytes, table.dead_bytes]), note));
        }
    }
    show::table(rows)
}

#[cfg(test)]
mod tests {
    use stator_admin::api::{Id, StoreUsage};
    use stator_model::NodeId;

    use super::*;

    fn node(start: Option<u32>, problem: Option<&str>) -> NodeStorage {
        let table = TableUsage { problem: problem.map(str::to_owned), ..TableUsage::default() };
        let store =
            start.map(|start| StoreUsage { start, tables: vec![table], ..Default::default() });
        NodeStorage { node: Id(NodeId::new(1)), name: "node-0".to_owned(), store }
    }

    #[test]
    fn a_compaction_counts_only_at_the_process_that_was_asked() {
        let has_failed = |asked, now| problem(&asked, &Storage { nodes: vec![now] }).is_some();
        assert!(!has_failed(node(Some(1), None), node(Some(1), None)));
        assert!(has_failed(node(Some(1), None), node(Some(1), Some("no room"))));
        for (asked, now) in [(Some(1), Some(2)), (Some(1), None), (None, Some(1)), (None, None)] {
            assert!(has_failed(node(asked, None), node(now, None)), "{asked:?} {now:?}");
        }
    }
}
