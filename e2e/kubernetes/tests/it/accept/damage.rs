//! The files of a node are damaged so that it cannot start, while an application works. No user does anything.

use k8s_openapi::api::core::v1::{PersistentVolume, PersistentVolumeClaim};
use kube::{Api, ResourceExt};
use serde_json::json;

use crate::app::App;
use crate::namespace::in_namespace;
use crate::{hosts, pool};

#[tokio::test]
async fn a_node_that_cannot_start_gets_a_new_disk_and_the_old_one_stays_until_then() {
    in_namespace("e2e-damage", async |namespace| {
        let app = App::at_work(namespace).await;
        let node = pool::nodes(namespace).await.swap_remove(0);
        let claims = namespace.api::<PersistentVolumeClaim>();
        let claim = claims.get(&format!("data-{}", node.name_any())).await.unwrap();
        let old = claim.spec.and_then(|it| it.volume_name).expect("the claim is bound");

        hosts::damage_log(pool::host(&node), &old);
        pool::kill(namespace, &node).await;

        let volumes: Api<PersistentVolume> = Api::all(namespace.client.clone());
        let is_kept = |volume: Option<&PersistentVolume>| {
            let volume = json!(volume.expect("the volume outlives its claim"));
            volume["status"]["phase"] == "Released"
                && volume["spec"]["persistentVolumeReclaimPolicy"] == "Retain"
        };
        namespace.until(volumes.clone(), "the old volume is kept", &old, is_kept).await;
        let is_gone = |volume: Option<&PersistentVolume>| volume.is_none();
        namespace.until(volumes, "the old volume is deleted", &old, is_gone).await;
        assert!(pool::nodes(namespace).await.iter().all(pool::serves));
        pool::until_replaced(namespace, &node).await;
        pool::has_one_event(namespace, "has the reclaim policy Delete").await;
        app.has_missed_nothing().await;
    })
    .await;
}
