//! The partitions of a cluster, as an operator sees and splits them.

use std::time::Duration;

use serde_json::Value;

use crate::cluster::Cluster;
use crate::wait::eventually;

const LIMIT: Duration = Duration::from_secs(120);

/// The partitions of a table, or of `table/index`, in what `stator-node admin partitions` has printed.
pub fn of_table(printed: &Value, table: &str) -> Vec<Value> {
    let all = printed.get("partitions").and_then(Value::as_array).into_iter().flatten();
    all.filter(|it| it.get("table").is_some_and(|name| name == table)).cloned().collect()
}

/// The `bytes`, `readUnits` or `writeUnits` of a partition.
pub fn usage(partition: &Value, of: &str) -> u64 {
    partition.get("usage").and_then(|usage| usage.get(of)?.as_u64()).unwrap_or(0)
}

impl Cluster {
    /// The partitions of a table, as the first member knows them.
    pub async fn partitions(&self, table: &str) -> Vec<Value> {
        of_table(&self.admin(0, "partitions").await, table)
    }

    /// The member that leads a partition of a table: that of this number, counted round.
    ///
    /// # Panics
    /// If it has no leader for too long.
    pub async fn a_leader(&self, table: &str, number: usize) -> usize {
        // A member without a replica does not know the leader, so each try asks the next one.
        let mut members = (0..self.size()).cycle();
        eventually("a leader", LIMIT, async || {
            let printed = self.try_admin(members.next()?, "partitions").await.ok()?;
            let partition = of_table(&printed, table).into_iter().cycle().nth(number)?;
            self.member_with_id(partition.get("leader")?).await
        })
        .await
    }

    /// The member that leads the catalog.
    ///
    /// # Panics
    /// If it has no leader for too long.
    pub async fn catalog_leader(&self) -> usize {
        eventually("a leader of the catalog", LIMIT, async || {
            self.member_with_id(self.admin(0, "status").await.get("catalogLeader")?).await
        })
        .await
    }

    async fn member_with_id(&self, id: &Value) -> Option<usize> {
        let all = self.admin(0, "nodes").await;
        let node = all.get("nodes")?.as_array()?.iter().find(|node| node.get("id") == Some(id))?;
        node.get("name")?.as_str()?.strip_prefix("node-")?.parse().ok()
    }

    /// Has the largest partition of a table split, and does not wait for that.
    ///
    /// # Panics
    /// If it is refused for too long.
    pub async fn begin_split(&self, table: &str) {
        eventually("a split to be planned", LIMIT, async || {
            let largest =
                self.partitions(table).await.into_iter().max_by_key(|it| usage(it, "bytes"))?;
            let id = largest.get("id")?.as_str()?;
            self.try_admin(0, &format!("split {id}")).await.ok()
        })
        .await;
    }

    /// Waits until a table has at least so many partitions, and returns them.
    ///
    /// # Panics
    /// If that takes too long.
    pub async fn until_partitions(&self, table: &str, count: usize) -> Vec<Value> {
        eventually(&format!("{table} to have {count} partitions"), LIMIT, async || {
            Some(self.partitions(table).await).filter(|all| all.len() >= count)
        })
        .await
    }
}
