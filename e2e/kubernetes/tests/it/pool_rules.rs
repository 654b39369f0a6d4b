//! What the API server accepts and refuses of a `NodePool`.

use kube::api::{Patch, PatchParams};
use serde_json::{Value, json};

use crate::namespace::in_namespace;

/// A pool that the operator leaves alone, so that a test can write its status.
fn paused(size: &str) -> Value {
    json!({
        "apiVersion": "stator.dev/v1alpha1",
        "kind": "NodePool",
        "metadata": {"name": "default", "annotations": {"stator.dev/paused": "true"}},
        "spec": {"replicas": 3, "storage": {"size": size}},
    })
}

#[tokio::test]
async fn a_size_that_is_raised_and_put_back_keeps_no_status_from_being_written() {
    in_namespace("e2e-size", async |namespace| {
        for size in ["1Gi", "2Gi", "1Gi"] {
            namespace.apply(&paused(size)).await.expect("no disk has grown yet");
        }
        let grown = Patch::Merge(json!({"status": {"storageSize": "2Gi"}}));
        let pools = namespace.ours("NodePool");
        let written = pools.patch_status("default", &PatchParams::default(), &grown).await;
        written.expect("a status can say what disks there are");
        let growing = |size| {
            let mut pool = paused(size);
            pool["spec"]["storage"]["autoGrow"] = json!({"maxSize": "1Ti"});
            pool
        };
        namespace.apply(&growing("1536Mi")).await.expect("it is more than before");
        let refused = namespace.apply(&growing("1Gi")).await.expect_err("it is less");
        assert!(refused.to_string().contains("disks cannot shrink with autoGrow"), "{refused}");
        namespace.apply(&paused("1Gi")).await.expect("without autoGrow they can");
    })
    .await;
}

#[tokio::test]
async fn quantities_are_taken_and_refused_as_those_of_a_pod() {
    in_namespace("e2e-quantities", async |namespace| {
        let with = |size: &str, requests: Value| {
            let mut pool = paused(size);
            pool["spec"]["resources"] = json!({"requests": requests});
            pool
        };
        for cpu in [json!(0.5), json!(2), json!("250m")] {
            namespace.apply(&with("1.5G", json!({"cpu": cpu}))).await.expect("a pod takes it");
        }
        for (wrong, field) in
            [(with("2Gi", json!({"memory": "4GB"})), "memory"), (with("10GB", json!({})), "size")]
        {
            let refused = namespace.apply(&wrong).await.expect_err(field).to_string();
            assert!(refused.contains(&format!("{field} in body should match")), "{refused}");
        }
    })
    .await;
}

#[tokio::test]
async fn what_nodes_are_found_by_cannot_be_changed_in_their_template() {
    in_namespace("e2e-template", async |namespace| {
        let metadata = |metadata: Value| {
            let mut pool = paused("1Gi");
            pool["spec"]["template"] = json!({"metadata": metadata});
            pool
        };
        let good =
            metadata(json!({"labels": {"team": "shop"}, "annotations": {"example.com/a": "b"}}));
        namespace.apply(&good).await.expect("these are the user's");
        for (wrong, named) in [
            (json!({"labels": {"app.kubernetes.io/name": "x"}}), "app.kubernetes.io/name"),
            (json!({"labels": {"stator.dev/set": "x"}}), "stator.dev/"),
            (json!({"annotations": {"stator.dev/config": "x"}}), "stator.dev/"),
        ] {
            let refused = namespace.apply(&metadata(wrong)).await.expect_err(named).to_string();
            assert!(refused.contains(named), "{refused}");
        }
        let volume = json!({"name": "data", "emptyDir": {}});
        let mount = json!({"name": "files", "mountPath": "/var/lib/stator/log"});
        for wrong in [
            json!({"spec": {"volumes": [volume]}}),
            json!({"spec": {"containers": [{"name": "node"}]}}),
            json!({"spec": {"initContainers": [{"name": "key-a"}]}}),
            json!({"node": {"env": [{"name": "POD_NAME"}]}}),
            json!({"node": {"volumeMounts": [mount]}}),
        ] {
            let mut pool = paused("1Gi");
            pool["spec"]["template"] = wrong;
            let refused = namespace.apply(&pool).await.expect_err("it is taken").to_string();
            assert!(refused.contains("are the "), "{refused}");
        }
        let mut alike = paused("1Gi");
        alike["metadata"]["name"] = json!("other");
        alike["spec"]["zones"] = json!(["Rack.1", "rack-1"]);
        let refused =
            namespace.apply(&alike).await.expect_err("sets would have one name").to_string();
        assert!(refused.contains("zones differ"), "{refused}");
    })
    .await;
}
