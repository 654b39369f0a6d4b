//! The chart and the nodes of a release are upgraded to those of this checkout, while an application works.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;

use super::disks::small_disks;
use super::kinds::{self, Example};
use crate::app::App;
use crate::bucket::Bucket;
use crate::chart::{CHART, Release, helm, run};
use crate::namespace::{Namespace, in_namespace};
use crate::plugin::Shell;
use crate::pool;
use crate::step::step;

/// Makes the release's images, and prints where its chart is.
const RELEASED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../cluster/released");

/// Prints a line for each pod of a node that was ever scheduled.
const RESTARTS: &str =
    "kubectl get events --field-selector reason=Scheduled -o name | grep /default-";
/// Prints the name and the uid of each object that an upgrade must keep.
const OBJECTS: &str = "kubectl get stator,statefulsets,services,secrets,configmaps,pvc --no-headers -o custom-columns=:kind,:metadata.name,:metadata.uid | tr -s ' '";

#[tokio::test]
async fn an_application_misses_nothing_while_the_first_release_is_upgraded() {
    upgrade_from("76f98db", false).await;
}

#[tokio::test]
async fn nor_while_the_last_release_is_upgraded_with_objects_of_every_kind() {
    upgrade_from("9c61f157", true).await;
}

async fn upgrade_from(commit: &str, has_all_kinds: bool) {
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
        let shell = Shell::new(namespace).await;
        let others =
            if has_all_kinds { Some(Others::apply(namespace, &shell).await) } else { None };
        let is_old = |node: &Pod| image(node).ends_with(":released");
        assert!(pool::nodes(namespace).await.iter().all(is_old), "the old nodes serve");

        let restarts = shell.run(RESTARTS).await.lines().count();
        let upgrade = ["upgrade", &name, CHART, &home, &values, "--wait", "--timeout=3m"];
        step("it is upgraded", async { helm(&upgrade) }).await;
        for node in pool::nodes(namespace).await {
            let is_new = |pod: Option<&Pod>| pod.is_some_and(|it| !is_old(it) && pool::serves(it));
            let what = format!("{} runs with this version", node.name_any());
            namespace.until(namespace.api(), &what, &node.name_any(), is_new).await;
        }
        namespace.until_ready("NodePool", "default").await;
        namespace.until_ready("Table", "notes").await;
        if let Some(others) = others {
            others.assert_unchanged(namespace, &shell).await;
        }
        assert_eq!(
            shell.run(RESTARTS).await.lines().count(),
            restarts + 3,
            "each node starts once"
        );
        app.has_missed_nothing().await;
    })
    .await;
}

/// An object of each kind, and what they stand for.
struct Others {
    _bucket: Bucket,
    examples: Vec<Example>,
    belongings: BTreeMap<&'static str, String>,
    objects: String,
}

impl Others {
    async fn apply(namespace: &Namespace, shell: &Shell) -> Self {
        let bucket = Bucket::start(namespace).await;
        let mut examples = kinds::examples(&bucket);
        examples.retain(|it| it.id().0 != "NodePool");
        kinds::create_secrets(namespace, shell).await;
        // The table first: the Migration of that release does not wait for its stream.
        examples.rotate_right(1);
        for example in &examples {
            namespace.apply(&example.manifest).await.expect("it can be applied");
            kinds::until_settled(namespace, std::slice::from_ref(example)).await;
        }
        shell.run("kubectl stator sql \"INSERT INTO notes VALUE {'id': 'kept'}\"").await;
        let (belongings, objects) = (kinds::belongings(shell).await, shell.run(OBJECTS).await);
        Self { _bucket: bucket, examples, belongings, objects }
    }

    async fn assert_unchanged(self, namespace: &Namespace, shell: &Shell) {
        kinds::until_settled(namespace, &self.examples).await;
        assert_eq!(kinds::belongings(shell).await, self.belongings);
        let now = shell.run(OBJECTS).await;
        assert!(self.objects.lines().all(|it| now.contains(it)), "{}\n{now}", self.objects);
    }
}

fn image(node: &Pod) -> &str {
    let container = node.spec.as_ref().and_then(|spec| spec.containers.first());
    container.and_then(|it| it.image.as_deref()).unwrap_or_default()
}
