//! Two namespaces as two regions, with the same manifests and an application in each.

use std::time::Duration;

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Service;
use kube::ResourceExt;
use kube::api::{DeleteParams, DynamicObject};
use kube::runtime::wait::conditions::is_deleted;
use serde_json::{Value, json};
use tokio::join;
use tokio::time::interval;

use crate::app::App;
use crate::namespace::{Namespace, in_namespace, readiness, table};
use crate::pool;
use crate::step::step;

/// The regions.
pub(crate) const EU: &str = "eu-west-1";
pub(crate) const US: &str = "us-east-2";
/// The table, and its GlobalTable.
pub(crate) const NOTES: &str = "notes";

#[tokio::test]
async fn two_regions_with_the_same_manifests_have_the_same_items() {
    let test = async |eu: &Namespace, us: &Namespace| {
        let remotes = <[Value; 2]>::from(join!(begin(eu, EU), begin(us, US)));
        refuses_what_cannot_be(eu, &remotes[1]).await;
        until_reason(eu, ("GlobalTable", NOTES), "WaitingForRemoteCluster").await;
        until_reason(us, ("GlobalTable", NOTES), "WaitingForRegion").await;
        for namespace in [us, eu] {
            apply(namespace, &remotes).await;
        }
        join!(until_replicating(eu), until_replicating(us));
        let apps = join!(App::start(eu, NOTES, "contest"), App::start(us, NOTES, "contest"));
        let has_both = |digest: &str| digest.contains(" writers=2 ");
        until_digest(eu, "both applications write", has_both).await;
        let written = stop(apps.into()).await;
        until_equal([eu, us], written).await;

        for (namespace, region, other) in [(eu, EU, US), (us, US, EU)] {
            until_reason(namespace, ("RemoteCluster", region), "ThisCluster").await;
            until_reason(namespace, ("RemoteCluster", other), "RemoteReached").await;
            for manifest in manifests(region).iter().chain(&remotes) {
                namespace.assert_no_drift(manifest).await;
            }
            let set =
                namespace.api::<StatefulSet>().get("default").await.expect("the pool has one");
            assert_eq!(set.metadata.generation, Some(1), "nodes have had the port from the start");
        }
        let status = until_replicating(eu).await;
        assert_eq!(status["healthyReplicas"], 2, "{status}");
        assert_eq!(status["replicas"][1]["regionName"], US, "{status}");
    };
    Box::pin(in_regions("e2e-regions", test)).await;
}

async fn refuses_what_cannot_be(namespace: &Namespace, remote: &Value) {
    let [pool, _, global] = &manifests(EU);
    for (manifest, field, value, text) in [
        (global, "consistencyMode", json!("STRONG"), "STRONG is not supported, because"),
        (global, "tableRef", json!({"name": "other"}), "tableRef cannot be changed"),
        (global, "replicas", json!([{"regionName": EU}, {"regionName": EU}]), "listed once"),
        (remote, "regionName", json!("other"), "has the name of its region"),
        (remote, "caCertificate", json!("text"), "certificates in PEM"),
        (remote, "address", json!("no-port"), "spec.address"),
        (pool, "region", json!("other"), "cannot be changed while there is a regionService"),
        (pool, "regionService", json!({"type": "NodePort"}), "needs nodePort and address"),
    ] {
        let mut wrong = manifest.clone();
        wrong["spec"][field] = value;
        let refused = namespace.apply(&wrong).await.expect_err(text).to_string();
        assert!(refused.contains(text), "{refused}");
    }
}

/// Runs a test in a namespace for each region.
pub(crate) async fn in_regions(name: &str, test: impl AsyncFnOnce(&Namespace, &Namespace)) {
    let both = async |eu: &Namespace| {
        Box::pin(in_namespace(&format!("{name}-us"), async |us| Box::pin(test(eu, us)).await))
            .await;
    };
    in_namespace(&format!("{name}-eu"), both).await;
}

fn object(kind: &str, name: &str, spec: &Value) -> Value {
    json!({"apiVersion": "stator.dev/v1alpha1", "kind": kind, "metadata": {"name": name}, "spec": spec})
}

/// The GlobalTable with these regions.
pub(crate) fn global(regions: &[&str]) -> Value {
    let replicas: Vec<Value> = regions.iter().map(|it| json!({"regionName": it})).collect();
    object("GlobalTable", NOTES, &json!({"tableRef": {"name": NOTES}, "replicas": replicas}))
}

/// The NodePool, the Table and the GlobalTable of a region. Only the first names it.
pub(crate) fn manifests(region: &str) -> [Value; 3] {
    let pool = json!({"storage": {"size": "1Gi"}, "region": region, "regionService": {"type": "ClusterIP"}});
    [object("NodePool", "default", &pool), table(NOTES), global(&[EU, US])]
}

pub(crate) async fn apply(namespace: &Namespace, manifests: &[Value]) {
    for manifest in manifests {
        Box::pin(namespace.apply(manifest)).await.expect("a manifest can be applied");
    }
}

/// Applies the manifests of a region. Returns the RemoteCluster that others need for it.
pub(crate) async fn begin(namespace: &Namespace, region: &str) -> Value {
    apply(namespace, &manifests(region)).await;
    remote(namespace).await
}

/// The RemoteCluster that other regions need for this one.
pub(crate) async fn remote(namespace: &Namespace) -> Value {
    let is_known = |status: &Value| status["remoteCluster"]["address"].is_string();
    let status =
        namespace.until_status(("NodePool", "default"), "the pool has an address", is_known).await;
    let spec = &status["remoteCluster"];
    object("RemoteCluster", spec["regionName"].as_str().expect("it has a region"), spec)
}

/// Waits until an object has this reason in its present generation. Returns its status.
pub(crate) async fn until_reason(
    namespace: &Namespace,
    (kind, name): (&str, &str),
    reason: &str,
) -> Value {
    let has = |object: Option<&DynamicObject>| {
        object.zip(readiness(object)).is_some_and(|(object, it)| {
            it["reason"] == reason
                && it["observedGeneration"].as_i64() == object.metadata.generation
        })
    };
    let what = format!("{kind} {name} in {} is {reason}", namespace.name);
    let found = Box::pin(namespace.until(namespace.ours(kind), &what, name, has)).await;
    found.expect("it is there").data["status"].take()
}

pub(crate) async fn until_replicating(namespace: &Namespace) -> Value {
    until_reason(namespace, ("GlobalTable", NOTES), "Replicating").await
}

/// Deletes an object, and waits until it is gone.
pub(crate) async fn delete(namespace: &Namespace, kind: &str, name: &str) {
    let api = namespace.ours(kind);
    let uid = api.get(name).await.expect("it is there").uid().expect("it has a uid");
    api.delete(name, &DeleteParams::default()).await.expect("it can be deleted");
    namespace.until(api, &format!("{kind} {name} is gone"), name, is_deleted(&uid)).await;
}

/// Closes the port of a region again.
pub(crate) async fn close(namespace: &Namespace) {
    pool::change(namespace, json!({"regionService": null})).await;
    let service = namespace.api::<Service>().get_opt("stator-regions").await;
    assert!(service.expect("Services can be read").is_none());
}

/// Stops applications, of which no request may have failed. Returns how many items of their own they have written.
pub(crate) async fn stop<const N: usize>(apps: [App; N]) -> u64 {
    let mut written = 0;
    for app in apps {
        let outcome = Box::pin(app.interrupt()).await;
        assert!(outcome.is_good, "{}", outcome.printed);
        written += outcome.writes() / 2;
    }
    written
}

/// Waits until the digest of the table is so, and returns it.
pub(crate) async fn until_digest(
    namespace: &Namespace,
    what: &str,
    is_so: impl Fn(&str) -> bool,
) -> String {
    let mut looks = interval(Duration::from_millis(500));
    let look = async {
        loop {
            looks.tick().await;
            let app = Box::pin(App::start(namespace, NOTES, "census")).await;
            let found = Box::pin(app.end("its items are read")).await;
            if found.is_good && is_so(&found.printed) {
                return found.printed;
            }
        }
    };
    step(what, Box::pin(look)).await
}

/// Waits until both regions have the same items, with so many that only one application has written.
pub(crate) async fn until_equal([one, other]: [&Namespace; 2], written: u64) {
    let has_all = |digest: &str| digest.starts_with(&format!("own={written} "));
    let what = format!("a region has all {written} items");
    let agree = async {
        loop {
            let (one, other) =
                join!(until_digest(one, &what, has_all), until_digest(other, &what, has_all));
            if one == other {
                return one;
            }
        }
    };
    print!("           {}", step("both have the same items", Box::pin(agree)).await);
}
