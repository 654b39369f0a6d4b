//! Many tables in one namespace, and the requests that they cause while nothing changes.

use std::time::Duration;

use k8s_openapi::api::core::v1::{Namespace as Object, Pod};
use k8s_openapi::api::flowcontrol::v1::FlowSchema;
use kube::api::{ListParams, Patch, PatchParams};
use kube::{Api, Resource, ResourceExt};
use serde_json::json;
use tokio::time::{Instant, interval, sleep};

use crate::app::App;
use crate::counters::Counters;
use crate::namespace::{Namespace, in_namespace, is_ready, table};
use crate::operator;
use crate::step::step;

const TABLES: u32 = 200;

/// How long nothing changes.
pub(super) const IDLE: Duration = Duration::from_secs(60);

/// How many objects a NodePool in three zones consists of. The operator reads all of them when it reconciles the pool.
const OBJECTS_OF_A_POOL: f64 = 25.0;

/// The name under which the API server counts requests of operators, except those for their Lease.
const FLOW: &str = "stator-e2e";

#[tokio::test]
async fn two_hundred_tables_are_ready_and_cost_nothing() {
    in_namespace("e2e-many-tables", async |namespace| {
        let app = App::at_work(namespace).await;
        let began = Instant::now();
        for number in 0..TABLES {
            let table = table(&format!("table-{number}"));
            namespace.apply(&table).await.expect("a table can be applied");
        }
        step("200 tables are Ready", all_are_ready(namespace)).await;
        let ready_after = began.elapsed().as_secs();
        app.has_missed_nothing().await;

        // An operator reconciles every object when it starts. The first one has something to write: how many items the application wrote.
        step("the namespaces of earlier tests are gone", others_are_gone(namespace)).await;
        count_requests(namespace).await;
        has_looked(namespace).await;
        let before = requests(namespace).await;
        let leader = has_looked(namespace).await;
        let looked = requests(namespace).await;
        step("nothing happens", sleep(IDLE)).await;
        let idle = requests(namespace).await - looked;

        let counters = operator::counters(namespace, &leader).await;
        let writes = counters.sum("stator_operator_writes_total", "");
        let pools = counters.sum("stator_operator_reconciles_total", "kind=\"NodePool\"");
        let start = looked - before;
        println!(
            "evidence: operator-at-rest tables={TABLES} ready_after_seconds={ready_after} \
             api_requests_of_a_new_operator={start} api_requests_a_minute={idle} writes={writes}"
        );
        assert_eq!(writes, 0.0, "nothing changed");
        let objects = f64::from(TABLES) + pools * OBJECTS_OF_A_POOL;
        assert!(start + idle <= objects, "more than one request for each of {objects} objects");
    })
    .await;
}

pub(super) async fn all_are_ready(namespace: &Namespace) {
    let tables = namespace.ours("Table");
    let is_slow = async || {
        let found = tables.list(&ListParams::default()).await.expect("tables can be listed");
        !found.iter().all(|table| is_ready(Some(table)))
    };
    let mut looks = interval(Duration::from_secs(1));
    while is_slow().await {
        looks.tick().await;
    }
}

/// The operator works on a namespace for as long as it is being deleted.
pub(super) async fn others_are_gone(namespace: &Namespace) {
    let all: Api<Object> = Api::all(namespace.client.clone());
    for other in all.list(&ListParams::default()).await.expect("namespaces can be listed") {
        if other.metadata.deletion_timestamp.is_some() {
            Namespace { name: other.name_any(), ..namespace.clone() }.delete().await;
        }
    }
}

/// Restarts all operators, and waits until one has reconciled all tables.
async fn has_looked(namespace: &Namespace) -> Pod {
    operator::restart(namespace).await;
    let leader = operator::leader(namespace).await;
    let looks = async || {
        let counters = operator::counters(namespace, &leader).await;
        counters.sum("stator_operator_reconciles_total", "kind=\"Table\"")
    };
    step("it has looked at all tables", async {
        let mut pace = interval(Duration::from_secs(1));
        while looks().await <= f64::from(TABLES) {
            pace.tick().await;
        }
    })
    .await;
    leader
}

/// Has the API server count the requests of operators. It counts by flow, so this gives them their own flow.
async fn count_requests(namespace: &Namespace) {
    let operator = operator::leader(namespace).await;
    let account = operator.spec.as_ref().and_then(|spec| spec.service_account_name.clone());
    let account = json!({"name": account, "namespace": operator.namespace()});
    let groups = ["stator.dev", "", "apps", "policy", "networking.k8s.io", "events.k8s.io"];
    let namespaces: Api<Object> = Api::all(namespace.client.clone());
    let home = namespaces.get(&namespace.name).await.expect("the namespace is there");
    let flow = json!({
        "apiVersion": "flowcontrol.apiserver.k8s.io/v1",
        "kind": "FlowSchema",
        // It is deleted with the namespace.
        "metadata": {"name": FLOW, "ownerReferences": [home.owner_ref(&())]},
        "spec": {
            "matchingPrecedence": 50,
            "priorityLevelConfiguration": {"name": "workload-low"},
            "rules": [{
                "subjects": [{"kind": "ServiceAccount", "serviceAccount": account}],
                "resourceRules": [{
                    "verbs": ["*"], "apiGroups": groups, "resources": ["*"], "clusterScope": true, "namespaces": ["*"],
                }],
            }],
        },
    });
    let flows: Api<FlowSchema> = Api::all(namespace.client.clone());
    let made = flows.patch(FLOW, &PatchParams::apply("e2e"), &Patch::Apply(flow)).await;
    made.expect("a flow can be made");
}

/// How many requests of operators the API server has answered.
async fn requests(namespace: &Namespace) -> f64 {
    let counters = Counters::read(&namespace.client, "/metrics").await;
    let flow = format!("flow_schema=\"{FLOW}\"");
    counters.sum("apiserver_flowcontrol_dispatched_requests_total", &flow)
}
