//! The chart and the nodes of a release are upgraded to those of this checkout, while an application works.

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;

use super::disks::small_disks;
use crate::app::App;
use crate::chart::{CHART, Release, helm, run};
use crate::namespace::in_namespace;
use crate::pool;
use crate::step::step;

/// Makes the release's images, and prints where its chart is.
const RELEASED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../cluster/released");

#[tokio::test]
async fn an_application_misses_nothing_while_the_first_release_is_upgraded() {
    upgrade_from("76f98db").await;
}

#[tokio::test]
async fn nor_while_the_last_release_is_upgraded() {
    upgrade_from("9c61f157").await;
}

async fn upgrade_from(commit: &str) {
    in_namespace(&format!("e2e-upgrade-{commit}"), async |namespace| {
        let Release { name, home, values } = Release::installed();
        let old = step("the release is built", async { run(RELEASED, &[commit]) }).await;
        let old = old.trim();
        helm(&["uninstall", &name, &home, "--wait"]);
        // It looks after no other namespace: nodes cannot go back to it.
        let only = format!(
            "--set=operator.image.tag=released,node.image.tag=released,watchNamespaces={{{}}}",
            namespace.name
        );
        let install = ["install", &name, old, &home, &values, &only, "--wait", "--timeout=3m"];
        step("it is installed", async { helm(&install) }).await;
        // The nodes of the first release start on no disk with a folder `lost+found`, as the others of this cluster have.
        let _disks = small_disks(namespace).await;
        let pool = pool::with_disks_of(&namespace.name);
        namespace.apply(&pool).await.expect("a pool can be applied");
        let app = App::at_work(namespace).await;
        let is_old = |node: &Pod| image(node).ends_with(":released");
        assert!(pool::nodes(namespace).await.iter().all(is_old), "the old nodes serve");

        let upgrade = ["upgrade", &name, CHART, &home, &values, "--wait", "--timeout=3m"];
        step("it is upgraded", async { helm(&upgrade) }).await;
        for node in pool::nodes(namespace).await {
            let is_new = |pod: Option<&Pod>| pod.is_some_and(|it| !is_old(it) && pool::serves(it));
            let what = format!("{} runs with this version", node.name_any());
            namespace.until(namespace.api(), &what, &node.name_any(), is_new).await;
        }
        namespace.until_ready("NodePool", "default").await;
        namespace.until_ready("Table", "notes").await;
        app.has_missed_nothing().await;
    })
    .await;
}

fn image(node: &Pod) -> &str {
    let container = node.spec.as_ref().and_then(|spec| spec.containers.first());
    container.and_then(|it| it.image.as_deref()).unwrap_or_default()
}
