//! Partitions and throughput, as objects ask for them.

use kube::core::DynamicObject;
use serde_json::json;

use crate::namespace::{in_namespace, is_ready, table};
use crate::pool;

#[tokio::test]
async fn a_table_is_split_and_a_cluster_changes_its_mode_as_the_objects_say() {
    in_namespace("e2e-capacity", async |namespace| {
        let mut orders = table("orders");
        for least in [1, 4] {
            orders["spec"]["partitioning"] =
                json!({"minPartitions": least, "maxPartitionBytes": "1Gi"});
            namespace.apply(&orders).await.expect("a table can be applied");
            let is_so = |table: Option<&DynamicObject>| {
                is_ready(table)
                    && table.is_some_and(|it| it.data["status"]["partitions"]["count"] == least)
            };
            let what = format!("orders has {least} partitions");
            namespace.until(namespace.ours("Table"), &what, "orders", is_so).await;
        }
        pool::change(namespace, json!({"throughput": "Strict"})).await;
        pool::has_one_event(namespace, "the cluster enforces throughput as spec.throughput says")
            .await;
    })
    .await;
}
