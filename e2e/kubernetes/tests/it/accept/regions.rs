//! A global table whose link fails, whose region is lost, and whose manifests change in one region after the other.

use kube::api::DynamicObject;
use serde_json::{Value, json};
use tokio::join;

use crate::app::App;
use crate::namespace::{Namespace, in_namespace, readiness, table};
use crate::pool;
use crate::regions::{
    EU, NOTES, US, apply, begin, close, delete, global, in_regions, manifests, remote, stop,
    until_digest, until_equal, until_reason, until_replicating,
};

const GLOBAL: (&str, &str) = ("GlobalTable", NOTES);

#[tokio::test]
async fn regions_agree_after_their_link_was_slow_cut_and_flapping_and_after_one_was_lost() {
    let test = async |eu: &Namespace, us: &Namespace| {
        let (mut to_eu, mut to_us) = join!(begin(eu, EU), begin(us, US));
        us.until_ready("Table", NOTES).await;
        // Both are in the region that stays.
        let links = [link(us, &mut to_eu).await, link(us, &mut to_us).await];
        let order = async |order| _ = join!(links[0].order(order), links[1].order(order));
        apply(us, &[to_eu.clone()]).await;
        apply(eu, &[to_us.clone()]).await;
        join!(until_replicating(eu), until_replicating(us));
        let apps = join!(App::start(eu, NOTES, "contest"), App::start(us, NOTES, "contest"));

        order("slow").await;
        until_digest(eu, "writes pass a slow link", |it| it.contains(" writers=2 ")).await;
        let calm = until_replicating(eu).await;
        order("cut").await;
        for namespace in [eu, us] {
            until_reason(namespace, GLOBAL, "ReplicaUnreachable").await;
            let waits = |status: &Value| {
                status["lagSeconds"].as_i64() >= Some(5)
                    && status["replicas"][1]["pendingBytes"].as_i64() > Some(0)
            };
            namespace.until_status(GLOBAL, "its status shows what waits", waits).await;
        }
        until_reason(eu, ("RemoteCluster", US), "RemoteUnreachable").await;
        order("flap").await;
        let written = stop(apps.into()).await;
        until_equal([eu, us], written).await;
        let is_calm = |status: &Value| status["replicas"] == calm["replicas"];
        eu.until_status(GLOBAL, "its status is as before", is_calm).await;

        // The region that is listed first, with all its disks and its identity.
        eu.delete().await;
        let app = App::start(us, NOTES, "contest").await;
        until_reason(us, GLOBAL, "ReplicaUnreachable").await;
        let again = async |eu: &Namespace| {
            let anew = begin(eu, EU).await;
            assert_ne!(anew["spec"]["clusterId"], to_eu["spec"]["clusterId"]);
            apply(eu, &[to_us]).await;
            eu.until_ready("Table", NOTES).await;
            apply(us, &[anew]).await;
            join!(until_replicating(eu), until_replicating(us));
            let more = stop([app]).await;
            until_equal([eu, us], written + more).await;
        };
        Box::pin(in_namespace(&eu.name, again)).await;
    };
    Box::pin(in_regions("e2e-link", test)).await;
}

#[tokio::test]
async fn a_database_that_serves_gets_a_second_region_and_leaves_it_again() {
    let test = async |eu: &Namespace, us: &Namespace| {
        let ([with_port, notes, _], [other, ..]) = (manifests(EU), manifests(US));
        let mut plain = with_port.clone();
        plain["spec"].as_object_mut().expect("it has a spec").remove("regionService");
        apply(eu, &[plain, notes]).await;
        apply(us, &[other]).await;
        eu.until_ready("Table", NOTES).await;
        eu.until_ready("NodePool", "default").await;
        let app = App::start(eu, NOTES, "contest").await;

        // One manifest rules, and the other region gets its Table later.
        apply(eu, &[with_port, global(&[EU, US]), remote(us).await]).await;
        apply(us, &[remote(eu).await]).await;
        until_replicating(eu).await;
        eu.until_ready("NodePool", "default").await;
        apply(us, &[table(NOTES), global(&[EU, US])]).await;
        us.until_ready("Table", NOTES).await;
        until_replicating(us).await;

        Box::pin(settings_differ(eu, us)).await;
        Box::pin(renews_its_authority(eu, us)).await;
        let written = stop([app]).await;
        until_equal([eu, us], written).await;

        // Without its object the table stays global.
        delete(eu, "GlobalTable", NOTES).await;
        apply(eu, &[global(&[EU, US])]).await;
        until_replicating(eu).await;

        // The change reaches one region first.
        apply(eu, &[global(&[EU])]).await;
        until_reason(eu, GLOBAL, "Detached").await;
        until_reason(us, GLOBAL, "CreationFailed").await;
        apply(us, &[global(&[EU])]).await;
        until_reason(us, GLOBAL, "Detached").await;
        until_equal([eu, us], written).await;

        delete(eu, "RemoteCluster", US).await;
        let is_refused =
            |status: &Value| status.to_string().contains("does not trust this cluster");
        us.until_status(("RemoteCluster", EU), "the trust is taken back", is_refused).await;
        close(eu).await;
    };
    Box::pin(in_regions("e2e-second", test)).await;
}

async fn settings_differ(eu: &Namespace, us: &Namespace) {
    let mut expiring = [table(NOTES)];
    expiring[0]["spec"]["timeToLive"] = json!({"enabled": true, "attributeName": "until"});
    apply(eu, &expiring).await;
    until_reason(us, GLOBAL, "SettingsDiffer").await;
    apply(us, &expiring).await;
    join!(until_replicating(eu), until_replicating(us));
}

/// Follows the steps of the manual. Afterwards the other region trusts only the new authority.
async fn renews_its_authority(eu: &Namespace, us: &Namespace) {
    let before = remote(eu).await["spec"]["caCertificate"].take();
    let before = before.as_str().expect("a text");
    pool::annotate(eu, "stator.dev/renew-authority", "now").await;
    let status = until_reason(eu, ("NodePool", "default"), "AuthorityNotCopied").await;
    apply(us, &[remote(eu).await]).await;
    until_reason(us, ("RemoteCluster", EU), "RemoteReached").await;
    let message = status["conditions"][0]["message"].as_str().expect("it says what to do");
    let (_, name) = message.rsplit_once('=').expect("it names the annotation");
    pool::annotate(eu, "stator.dev/authority-copied", name).await;
    let signs = |pool: Option<&DynamicObject>| {
        readiness(pool)
            .is_some_and(|it| it["message"].to_string().contains("certificate of the new one"))
    };
    eu.until(eu.ours("NodePool"), "the new authority signs", "default", signs).await;
    let is_forgotten = |status: &Value| {
        status["remoteCluster"]["caCertificate"].as_str().is_some_and(|it| !it.contains(before))
    };
    eu.until_status(("NodePool", "default"), "the old one is forgotten", is_forgotten).await;
    apply(us, &[remote(eu).await]).await;
    until_reason(us, ("RemoteCluster", EU), "RemoteReached").await;
}

/// Puts a proxy before the address of a RemoteCluster.
async fn link(namespace: &Namespace, remote: &mut Value) -> App {
    let address = &mut remote["spec"]["address"];
    let proxy = App::start(namespace, address.as_str().expect("a text"), "link").await;
    *address = json!(format!("{}:7100", proxy.address().await));
    proxy
}
