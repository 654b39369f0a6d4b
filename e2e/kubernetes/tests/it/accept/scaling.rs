//! Units, nodes, partitions and disks follow the load, with windows of seconds. No manifest changes meanwhile.

use k8s_openapi::api::autoscaling::v2::HorizontalPodAutoscaler;
use k8s_openapi::api::core::v1::{ConfigMap, PersistentVolumeClaim};
use kube::api::{Patch, PatchParams};
use kube::{Api, ResourceExt};
use serde_json::{Value, json};

use super::disks::{grow_claims, growing_pool};
use super::prometheus::{self, Mode};
use crate::app::App;
use crate::chart::{CHART, Release, helm};
use crate::namespace::{Namespace, in_namespace, scaled_table, scaling_reason, write_units};
use crate::{hosts, pool};

const POOL: (&str, &str) = ("NodePool", "default");
const TABLE: (&str, &str) = ("Table", "orders");
const WINDOWS: &str = "--set=autoScaling.interval=5s,autoScaling.scaleOutAfter=10s,autoScaling.scaleInAfter=30s,\
                       autoScaling.nodesScaleInAfter=40s,autoScaling.splitAhead=30s,grafanaDashboard=true";
/// Samples of the longest window, and one more.
const SAMPLES: u32 = 9;

/// The release with short windows, until this is dropped.
struct Hasty(Release);

impl Hasty {
    fn with(prometheus: &str) -> Self {
        let hasty = Self(Release::installed());
        hasty.upgrade(&[WINDOWS, &format!("--set=prometheus.url={prometheus}")]);
        hasty
    }

    fn upgrade(&self, more: &[&str]) {
        let Release { name, home, values } = &self.0;
        helm(&[&["upgrade", name, CHART, home, values, "--wait", "--timeout=3m"], more].concat());
    }

    /// The queries of the dashboard that the chart has installed.
    async fn queries(&self, namespace: &Namespace) -> Vec<String> {
        let home = self.0.home.trim_start_matches("--namespace=");
        let maps: Api<ConfigMap> = Api::namespaced(namespace.client.clone(), home);
        let found =
            maps.list(&kube::api::ListParams::default().labels("grafana_dashboard=1")).await;
        let data = found
            .expect("they can be listed")
            .items
            .pop()
            .and_then(|it| it.data)
            .expect("there is one");
        let dashboard: Value = serde_json::from_str(&data["stator.json"]).expect("JSON");
        let panels = dashboard["panels"].as_array().expect("it has panels").iter();
        let targets =
            panels.flat_map(|panel| panel["targets"].as_array().expect("each has queries"));
        let queries = targets.map(|target| target["expr"].as_str().expect("a query"));
        queries
            .map(|it| it.replace("$namespace", &namespace.name).replace("$__rate_interval", "1m"))
            .collect()
    }
}

impl Drop for Hasty {
    fn drop(&mut self) {
        self.upgrade(&[]);
    }
}

fn without_replicas(mut pool: Value) -> Value {
    pool["spec"].as_object_mut().expect("it has fields").remove("replicas");
    pool
}

async fn apply_all(namespace: &Namespace, manifests: &[Value]) {
    for manifest in manifests {
        namespace.apply(manifest).await.expect("it can be applied");
    }
    namespace.until_ready("Table", "orders").await;
}

async fn until_nodes(namespace: &Namespace, nodes: u32) {
    let serve = |status: &Value| status["replicas"] == nodes && status["readyReplicas"] == nodes;
    namespace.until_status(POOL, &format!("{nodes} nodes serve"), serve).await;
    namespace.until_ready("NodePool", "default").await;
}

/// Waits until both objects give this reason. Returns the units and the nodes that they have then.
async fn until_reason(namespace: &Namespace, reason: &str) -> (i64, Value) {
    let says = |status: &Value| scaling_reason(status) == Some(reason);
    let table = namespace.until_status(TABLE, &format!("the table says {reason}"), says).await;
    let mut pool = namespace.until_status(POOL, "so does the pool", says).await;
    (write_units(&table), pool["desiredReplicas"].take())
}

#[tokio::test]
async fn units_and_nodes_rise_while_a_node_and_prometheus_are_away() {
    in_namespace("e2e-partial", async |namespace| {
        let _release = Hasty::with(&prometheus::url(namespace));
        let mut nodes = without_replicas(pool::with_disks_of("standard"));
        nodes["spec"]["autoScaling"] = json!({"maxReplicas": 6});
        nodes["spec"]["resources"] = json!({"limits": {"cpu": "120m"}, "requests": {"cpu": "50m"}});
        apply_all(namespace, &[nodes, scaled_table("orders", 20)]).await;
        until_reason(namespace, "MetricsUnavailable").await;
        let load = App::start(namespace, "orders", "flood").await;
        namespace.until_status(TABLE, "units rise", |it| write_units(it) > 20).await;
        load.kill().await;

        pool::annotate(namespace, "stator.dev/fence-node", "default-zone-b-0").await;
        let before = until_reason(namespace, "MetricsIncomplete").await;
        assert_eq!(before.1, 3);
        let load = App::start(namespace, "orders", "flood").await;
        namespace
            .until_status(TABLE, "units rise further", |it| write_units(it) > 2 * before.0)
            .await;
        namespace.until_status(POOL, "nodes are added", |it| it["readyReplicas"] == 5).await;
        load.kill().await;
    })
    .await;
}

#[tokio::test]
async fn units_and_nodes_follow_prometheus_up_and_down_and_hold_while_it_lies_is_stale_or_gone() {
    in_namespace("e2e-scaling", async |namespace| {
        let release = Hasty::with(&prometheus::url(namespace));
        let mut nodes = without_replicas(pool::with_disks_of("standard"));
        nodes["spec"]["autoScaling"] = json!({"maxReplicas": 6});
        nodes["spec"]["resources"] = json!({"limits": {"cpu": "120m"}, "requests": {"cpu": "50m"}});
        let manifests = [nodes, scaled_table("orders", 20)];
        apply_all(namespace, &manifests).await;
        prometheus::start(namespace, Mode::Honest).await;
        assert_eq!(until_reason(namespace, "MetricsAvailable").await, (20, json!(3)));

        let load = App::start(namespace, "orders", "flood").await;
        namespace.until_status(TABLE, "units rise", |it| write_units(it) > 1_000).await;
        until_nodes(namespace, 6).await;
        let has_more = |status: &Value| status["partitions"]["count"].as_i64() > Some(1);
        let partitions = namespace.until_status(TABLE, "it has more partitions", has_more).await["partitions"]["count"].take();
        until_reason(namespace, "MetricsAvailable").await;
        let queries = release.queries(namespace).await;
        for query in &queries {
            let is_unused = ["stator_region_", "stator_trigger_"].iter().any(|it| query.contains(it));
            assert_eq!(prometheus::query(namespace, query).is_empty(), is_unused, "{query}");
        }

        prometheus::start(namespace, Mode::Lying).await;
        let doubted = until_reason(namespace, "MetricsImplausible").await;
        // A sample takes ten queries, and one if the first shows that it is stale.
        prometheus::until_asked(namespace, 10 * SAMPLES).await;
        prometheus::start(namespace, Mode::Stale).await;
        load.kill().await;
        prometheus::until_asked(namespace, SAMPLES).await;
        let held = until_reason(namespace, "MetricsStale").await;
        assert!(held.0 >= doubted.0, "{doubted:?} {held:?}");
        prometheus::stop(namespace).await;
        assert_eq!(until_reason(namespace, "MetricsUnavailable").await, held);
        assert!(held.0 > 500 && held.1 == 6, "{held:?}");

        prometheus::start(namespace, Mode::Honest).await;
        namespace.until_status(TABLE, "units fall", |it| write_units(it) < held.0).await;
        until_nodes(namespace, 3).await;
        for manifest in &manifests {
            namespace.assert_no_drift(manifest).await;
        }
        pool::has_one_event(namespace, "nodes from 3 to 6: the use of CPU asks for").await;
        println!("evidence: scaling units={} partitions={partitions} dashboard_queries={}", held.0, queries.len());
    })
    .await;
}

#[tokio::test]
async fn without_prometheus_units_rise_a_growing_partition_is_split_ahead_and_disks_grow() {
    in_namespace("e2e-scraping", async |namespace| {
        let _release = Hasty::with("");
        let mut nodes = growing_pool(namespace).await;
        nodes["spec"]["storage"]["autoGrow"] =
            json!({"thresholdPercent": 60, "stepPercent": 100, "maxSize": "3Gi"});
        // Two items a second at most, of 256: after a minute it has about half of its limit.
        let mut orders = scaled_table("orders", 20);
        orders["spec"]["autoScaling"]["write"]["maxCapacity"] = json!(40);
        orders["spec"]["partitioning"] = json!({"minPartitions": 1, "maxPartitionBytes": "4M"});
        let manifests = [nodes, orders];
        apply_all(namespace, &manifests).await;
        let load = App::start(namespace, "orders", "trickle").await;
        namespace.until_status(TABLE, "units rise", |it| write_units(it) == 40).await;
        pool::has_one_event(namespace, "of orders is split: it has").await;
        load.kill().await;

        let node = pool::nodes(namespace).await.remove(0);
        let claim = namespace
            .api::<PersistentVolumeClaim>()
            .get(&format!("data-{}", node.name_any()))
            .await;
        let volume = json!(claim.expect("it has one").spec)["volumeName"].take();
        hosts::fill_volume(pool::host(&node), volume.as_str().expect("it is bound"), 400);
        // No disk really grows here, so it stays too full until the limit is reached.
        for size in ["2Gi", "3Gi"] {
            grow_claims(namespace, size).await;
        }
        namespace.until_status(POOL, "disks have grown", |it| it["storageSize"] == "3Gi").await;
        namespace.until_ready("NodePool", "default").await;
        for step in ["disks from 1Gi to 2048Mi", "disks from 2048Mi to 3Gi"] {
            pool::has_one_event(namespace, step).await;
        }
        for manifest in &manifests {
            namespace.assert_no_drift(manifest).await;
        }
    })
    .await;
}

#[tokio::test]
async fn an_hpa_sets_the_nodes_of_a_pool_whose_manifest_names_no_number() {
    in_namespace("e2e-hpa", async |namespace| {
        let manifests =
            [without_replicas(pool::with_disks_of("standard")), scaled_table("orders", 20)];
        apply_all(namespace, &manifests).await;
        // The cluster has no API for metrics: the bounds make it scale.
        for nodes in [4, 3] {
            let target =
                json!({"apiVersion": "stator.dev/v1alpha1", "kind": "NodePool", "name": "default"});
            let hpa = json!({
                "apiVersion": "autoscaling/v2",
                "kind": "HorizontalPodAutoscaler",
                "metadata": {"name": "nodes"},
                "spec": {"scaleTargetRef": target, "minReplicas": nodes, "maxReplicas": nodes},
            });
            let all = namespace.api::<HorizontalPodAutoscaler>();
            all.patch("nodes", &PatchParams::apply("e2e"), &Patch::Apply(hpa))
                .await
                .expect("it can be applied");
            until_nodes(namespace, nodes).await;
            namespace.assert_no_drift(&manifests[0]).await;
        }
    })
    .await;
}
