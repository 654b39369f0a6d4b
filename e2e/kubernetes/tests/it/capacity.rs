//! Partitions and throughput, as objects ask for them.

use kube::api::{Patch, PatchParams};
use kube::core::DynamicObject;
use serde_json::{Value, json};

use crate::namespace::{
    Namespace, in_namespace, is_ready, scaled_table, scaling_reason, table, write_units,
};
use crate::pool;

#[tokio::test]
async fn partitions_throughput_and_auto_scaling_are_as_the_objects_say() {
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
        scaled_units_are_in_the_status_alone(namespace).await;
        the_number_of_nodes_has_one_owner(namespace).await;
    })
    .await;
}

async fn scaled_units_are_in_the_status_alone(namespace: &Namespace) {
    let (mut scaled, object) = (scaled_table("scaled", 5), ("Table", "scaled"));
    namespace.apply(&scaled).await.expect("a table can be applied");
    let is_raised = |status: &Value| write_units(status) == 20 && scaling_reason(status).is_some();
    namespace.until_status(object, "its units are within their bounds", is_raised).await;
    namespace.assert_no_drift(&scaled).await;
    scaled["spec"]["autoScaling"] =
        json!({"mode": "Recommend", "write": {"minCapacity": 30, "maxCapacity": 40}});
    namespace.apply(&scaled).await.expect("a table can be changed");
    let recommends =
        |status: &Value| status["provisionedThroughput"]["recommendedWriteCapacityUnits"] == 30;
    assert_eq!(
        write_units(&namespace.until_status(object, "more are recommended", recommends).await),
        20
    );
    scaled["spec"].as_object_mut().expect("it has fields").remove("autoScaling");
    namespace.apply(&scaled).await.expect("a table can be changed");
    let is_plain = |status: &Value| write_units(status) == 0 && scaling_reason(status).is_none();
    namespace.until_status(object, "nothing is scaled any more", is_plain).await;
    namespace.until_ready("Table", "scaled").await;
}

async fn the_number_of_nodes_has_one_owner(namespace: &Namespace) {
    pool::edit(namespace, json!({"autoScaling": {"maxReplicas": 6}})).await;
    let has_begun = |status: &Value| status["desiredReplicas"] == 3;
    namespace.until_status(("NodePool", "default"), "auto-scaling has the nodes", has_begun).await;
    let more = Patch::Merge(json!({"spec": {"replicas": 5}}));
    let scaled =
        namespace.ours("NodePool").patch_scale("default", &PatchParams::default(), &more).await;
    let refusal = scaled.expect_err("it has another owner").to_string();
    assert!(refusal.contains("autoScaling sets the number of nodes"), "{refusal}");
}
