//! Kills two of five nodes, so that one table loses its majority and others do not.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::Value;

use crate::client::{KeyAttribute, make_table};
use crate::cluster::Cluster;
use crate::wait::eventually;

const LIMIT: Duration = Duration::from_secs(60);
/// Any two nodes share one of so many tables.
const TABLES: usize = 10;

/// What is left.
#[derive(Debug)]
pub struct LostMajority {
    /// A table that has no leader.
    pub table: String,
    /// A member that runs.
    pub survivor: usize,
}

impl Cluster {
    /// Makes a table and kills two of its three nodes. The catalog and the tables `kept`, two at most, keep their majority, and
    /// have a leader when this returns.
    ///
    /// # Panics
    /// If no two nodes are such, or something takes too long.
    pub async fn lose_a_majority(&mut self, kept: &[&str]) -> LostMajority {
        let mut groups = vec![self.nodes_where(|node| text(node, "role") == "VOTER").await];
        for table in kept {
            groups.push(self.nodes_of(table).await);
        }
        let (table, dead) = self.table_apart_from(&groups).await;
        for at in dead {
            self.kill(at).await;
        }
        let survivor = (0..self.size()).find(|at| !dead.contains(at)).expect("three are left");
        let client = self.clients().swap_remove(survivor);
        for table in kept {
            let scan = client.scan().table_name(*table).consistent_read(true).limit(1);
            let what = format!("{table} to have a leader");
            eventually(&what, LIMIT, async || scan.clone().send().await.ok()).await;
        }
        let list = async || client.list_tables().send().await.ok();
        eventually("the catalog to have a leader", LIMIT, list).await;
        LostMajority { table, survivor }
    }

    /// Makes tables until one has two nodes that are not both in any of these groups.
    async fn table_apart_from(&self, groups: &[BTreeSet<usize>]) -> (String, [usize; 2]) {
        for table in (0..TABLES).map(|number| format!("candidate-{number}")) {
            make_table(&self.retrying_client(), &table, KeyAttribute::new("pk", 'S'), None).await;
            let nodes = self.nodes_of(&table).await;
            let mut pairs =
                nodes.iter().flat_map(|one| nodes.range(..one).map(|other| [*one, *other]));
            let are_apart = |pair: &[usize; 2]| {
                !groups.iter().any(|group| pair.iter().all(|at| group.contains(at)))
            };
            if let Some(pair) = pairs.find(are_apart) {
                return (table, pair);
            }
        }
        panic!("no table has two nodes that these groups can lose: {groups:?}");
    }

    /// The three members that have the only partition of a table.
    async fn nodes_of(&self, table: &str) -> BTreeSet<usize> {
        eventually(&format!("{table} to have its replicas"), LIMIT, async || {
            let partition = self.partitions(table).await.pop()?;
            let replicas = partition.get("replicas")?.as_array()?;
            let has_replica = |node: &Value| node.get("id").is_some_and(|id| replicas.contains(id));
            Some(self.nodes_where(has_replica).await).filter(|nodes| nodes.len() == 3)
        })
        .await
    }

    async fn nodes_where(&self, passes: impl Fn(&Value) -> bool) -> BTreeSet<usize> {
        let printed = self.admin(0, "nodes").await;
        let nodes = printed.get("nodes").and_then(Value::as_array).expect("they are listed");
        let at = |node| text(node, "name").strip_prefix("node-")?.parse().ok();
        nodes.iter().filter(|node| passes(node)).filter_map(at).collect()
    }
}

fn text<'a>(json: &'a Value, name: &str) -> &'a str {
    json.get(name).and_then(Value::as_str).expect("there is such a text")
}
