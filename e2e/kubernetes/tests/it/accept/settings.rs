//! Nodes get other settings, one after the other, while an application works.

use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use kube::ResourceExt;
use kube::api::LogParams;
use serde_json::{Value, json};

use crate::app::App;
use crate::namespace::{Namespace, in_namespace, readiness};
use crate::pool;

#[tokio::test]
async fn an_application_misses_nothing_while_nodes_get_other_settings() {
    in_namespace("e2e-settings", async |namespace| {
        let app = App::at_work(namespace).await;
        let requests = json!({"cpu": "15m", "memory": "70Mi"});
        let fields =
            json!({"resources": {"requests": requests}, "template": template(namespace).await});
        pool::change(namespace, fields).await;
        let pool = namespace.until_ready("NodePool", "default").await;
        assert_eq!(readiness(Some(&pool)).expect("it is Ready")["message"], "3 nodes serve");
        for node in pool::nodes(namespace).await {
            let log = LogParams { container: Some("node".to_owned()), ..LogParams::default() };
            let log = namespace.api::<Pod>().logs(&node.name_any(), &log).await.expect("it runs");
            assert!(log.contains("DEBUG"), "{log}");
            let mut containers = node.spec.into_iter().flat_map(|spec| spec.containers);
            let asks = containers.next().and_then(|it| it.resources?.requests?.remove("cpu"));
            assert_eq!(asks, Some(Quantity("15m".to_owned())));
        }
        app.has_missed_nothing().await;
    })
    .await;
}

/// A variable, and a volume that the node shares with a container before it and one beside it. The API server drops the empty values.
async fn template(namespace: &Namespace) -> Value {
    let image = json!(pool::nodes(namespace).await)[0]["spec"]["containers"][0]["image"].take();
    let mounts = json!([{"name": "scratch", "mountPath": "/scratch", "readOnly": false}]);
    let container = |name: &str, arguments: &[&str]| {
        let security =
            json!({"allowPrivilegeEscalation": false, "capabilities": {"drop": ["ALL"]}});
        json!({"name": name, "image": image, "args": arguments, "volumeMounts": mounts, "securityContext": security})
    };
    let env = json!([{"name": "RUST_LOG", "value": "debug"}, {"name": "NO_PROXY", "value": ""}]);
    json!({
        "node": {"env": env, "volumeMounts": mounts},
        "spec": {
            "volumes": [{"name": "scratch", "emptyDir": {}}],
            "initContainers": [container("before", &["--version"])],
            "containers": [container("beside", &["dev", "--in-memory", "--listen=127.0.0.1:0", "--admin-listen=127.0.0.1:0"])],
        },
    })
}
