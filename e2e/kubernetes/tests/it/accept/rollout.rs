//! `helm upgrade` gives a new image to one database at a time.

use std::collections::BTreeSet;
use std::time::Duration;

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{ApiResource, DynamicObject, GroupVersionKind, ListParams, Patch, PatchParams};
use kube::{Api, ResourceExt};
use serde_json::{Value, json};
use tokio::time::interval;

use crate::chart::{CHART, Release, helm};
use crate::namespace::{Namespace, in_namespace, readiness, table};
use crate::step::step;
use crate::{operator, pool};

const LOOK_EVERY: Duration = Duration::from_millis(500);

#[tokio::test]
async fn databases_are_upgraded_one_at_a_time_in_their_windows_and_none_after_one_that_fails() {
    in_namespace("e2e-rollout-a", async |one| {
        in_namespace("e2e-rollout-b", async |other| Box::pin(upgrade([one, other])).await).await;
    })
    .await;
}

async fn upgrade(both: [&Namespace; 2]) {
    let [one, _] = both;
    let Release { name, home, values } = Release::installed();
    let install = |more: &[&str]| {
        helm(&[&["upgrade", &name, CHART, &home, &values, "--wait", "--timeout=3m"], more].concat())
    };
    pause_others(one, Some("true")).await;
    for namespace in both {
        namespace.apply(&table("notes")).await.expect("a table can be applied");
    }
    for namespace in both {
        namespace.until_ready("Table", "notes").await;
        namespace.until_ready("NodePool", "default").await;
    }

    install(&["--set=node.image.tag=missing"]);
    let (failing, waiting) = step("one database fails, and the other waits", stopped(both)).await;
    let nodes = uids(waiting).await;
    operator::kill(one).await;
    operator::leader(one).await;
    // Its status is written anew, by the next operator.
    pool::change(waiting, json!({"holdFeatureLevel": true})).await;
    let condition = ready(waiting).await;
    assert_eq!(condition["reason"], "UpgradeQueued");
    assert!(condition["message"].to_string().contains(&failing.name), "{condition}");
    assert!(!tags(waiting).await.contains("missing"));
    assert_eq!(uids(waiting).await, nodes);

    let leap_day = json!({"schedule": "0 0 29 2 *", "duration": "1m"});
    pool::change(waiting, json!({"upgradeWindow": leap_day})).await;
    let next = pool::next_image();
    let (repository, tag) = next.rsplit_once(':').expect("it has a tag");
    install(&[&format!("--set=node.image.repository={repository},node.image.tag={tag}")]);
    pool::until_some(failing, "a node of the first has the image", |node| image(node) == next)
        .await;
    failing.until_ready("NodePool", "default").await;
    // A reconciliation that is surely later.
    pool::change(waiting, json!({"upgradeWindow": {"timeZone": "Asia/Tokyo"}})).await;
    assert!(ready(waiting).await["message"].to_string().contains("window that opens at"));
    assert_eq!(uids(waiting).await, nodes);
    pool::edit(waiting, json!({"upgradeWindow": {"schedule": "* * * * *"}})).await;
    let is_begun = async {
        let mut looks = interval(LOOK_EVERY);
        while !tags(waiting).await.contains(tag) {
            looks.tick().await;
        }
    };
    step("the second database begins", is_begun).await;
    assert_runs(failing, &next).await;
    pool::until_some(waiting, "a node of it has the image", |node| image(node) == next).await;
    waiting.until_ready("NodePool", "default").await;
    assert_runs(waiting, &next).await;

    for namespace in both {
        namespace.delete().await;
    }
    install(&[]);
    pause_others(one, None).await;
}

/// The database whose nodes cannot run, and the one that waits for it.
async fn stopped([one, other]: [&Namespace; 2]) -> (&Namespace, &Namespace) {
    let mut looks = interval(LOOK_EVERY);
    loop {
        looks.tick().await;
        for (failing, waiting) in [(one, other), (other, one)] {
            if ready(failing).await["reason"] == "NodeCannotRun"
                && ready(waiting).await["reason"] == "UpgradeQueued"
            {
                return (failing, waiting);
            }
        }
    }
}

async fn ready(namespace: &Namespace) -> Value {
    let pool = namespace.ours("NodePool").get("default").await.expect("it is there");
    readiness(Some(&pool)).cloned().unwrap_or_default()
}

async fn uids(namespace: &Namespace) -> Vec<Option<String>> {
    pool::nodes(namespace).await.iter().map(ResourceExt::uid).collect()
}

fn image(node: &Pod) -> Value {
    json!(node)["spec"]["containers"][0]["image"].take()
}

async fn assert_runs(namespace: &Namespace, wanted: &str) {
    let nodes = pool::nodes(namespace).await;
    let serving = nodes.iter().filter(|node| image(node) == wanted && pool::serves(node));
    assert_eq!(serving.count(), 3, "{}", namespace.name);
}

/// The tags of the images that new pods would get.
async fn tags(namespace: &Namespace) -> BTreeSet<String> {
    let sets = namespace.api::<StatefulSet>().list(&ListParams::default()).await;
    let tag = |set: StatefulSet| {
        let image = set.spec.template.spec?.containers.into_iter().next()?.image?;
        Some(image.rsplit_once(':')?.1.to_owned())
    };
    sets.expect("they can be listed").into_iter().filter_map(tag).collect()
}

/// The databases of samples and of other tests must not get an image from which they cannot go back.
async fn pause_others(namespace: &Namespace, value: Option<&str>) {
    let kind = GroupVersionKind::gvk("stator.dev", "v1alpha1", "NodePool");
    let all: Api<DynamicObject> =
        Api::all_with(namespace.client.clone(), &ApiResource::from_gvk(&kind));
    let change = Patch::Merge(json!({"metadata": {"annotations": {"stator.dev/paused": value}}}));
    for pool in all.list(&ListParams::default()).await.expect("pools can be listed") {
        let home = Namespace { name: pool.namespace().expect("it has one"), ..namespace.clone() };
        // Its namespace may just be deleted.
        let _ =
            home.ours("NodePool").patch(&pool.name_any(), &PatchParams::default(), &change).await;
    }
}
