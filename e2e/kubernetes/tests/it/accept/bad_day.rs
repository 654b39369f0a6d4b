//! Objects and Secrets are pruned, applied again and mistyped, and nothing is Ready that has lost its data.

use k8s_openapi::api::core::v1::Secret;
use kube::ResourceExt;
use kube::runtime::wait::conditions::is_deleted;
use serde_json::{Value, json};

use crate::app::App;
use crate::backups::{apply, back_up, cluster, digest, notes, object, restored, until_says};
use crate::bucket::{Bucket, put_secrets};
use crate::chart::run;
use crate::deletion::is_kept;
use crate::namespace::{Namespace, in_namespace, table};

const NOTES: (&str, &str) = ("Table", "notes");
const STORE: (&str, &str) = ("ObjectStore", "default");

fn kubectl(namespace: &Namespace, command: &str) -> String {
    let arguments: Vec<_> =
        ["--namespace", &namespace.name].into_iter().chain(command.split(' ')).collect();
    run("kubectl", &arguments)
}

/// Fills the table `notes`, which has no recovery. Returns its digest.
async fn fill(namespace: &Namespace, bucket: &Bucket) -> String {
    put_secrets(namespace, 1).await;
    apply(namespace, &[table("notes"), bucket.manifest()]).await;
    namespace.until_ready("Table", "notes").await;
    App::start(namespace, "notes", "120").await.succeeds("an application works").await;
    digest(namespace, "notes").await
}

#[tokio::test]
async fn keys_are_protected_and_missed_and_reach_the_nodes_after_their_store_is_pruned() {
    in_namespace("e2e-keys", async |namespace| {
        let (bucket, mut notes) = (Bucket::start(namespace).await, notes());
        let create_key = format!("create secret generic disk-key --from-literal=1={:064}", 7);
        kubectl(namespace, &create_key);
        put_secrets(namespace, 1).await;
        let keys = json!([{"name": "cluster", "secretName": "disk-key"}]);
        let pool = json!({"storage": {"size": "1Gi"}, "encryption": {"keys": keys}});
        notes["spec"]["deletionProtectionEnabled"] = json!(true);
        apply(namespace, &[notes, object("NodePool", "default", pool), bucket.manifest()]).await;
        namespace.until_ready("Table", "notes").await;
        for (secret, (kind, name)) in [("disk-key", ("NodePool", "default")), ("keys", STORE)] {
            namespace.until_ready(kind, name).await;
            is_kept(namespace.api::<Secret>(), secret).await;
            kubectl(namespace, &format!("annotate secret/{secret} stator.dev/abandon=true"));
            kubectl(namespace, &format!("delete secret/{secret}"));
            until_says(namespace, (kind, name), "KeyMissing", secret).await;
        }
        kubectl(namespace, &create_key);
        namespace.until_ready("NodePool", "default").await;
        is_kept(namespace.api::<Secret>(), "disk-key").await;

        kubectl(namespace, "delete objectstore/default --wait=false");
        until_says(namespace, STORE, "InUse", "the Secret keys is missing").await;
        put_secrets(namespace, 2).await;
        namespace.until_status(STORE, "the nodes have a new key", |it| it["currentKey"] == 2).await;
        is_kept(namespace.api::<Secret>(), "keys").await;
    })
    .await;
}

#[tokio::test]
async fn scheduled_backups_are_verified_and_expire_after_their_schedule_is_renamed() {
    in_namespace("e2e-verify", async |namespace| {
        let bucket = Bucket::start(namespace).await;
        fill(namespace, &bucket).await;
        let spec = json!({"schedule": "* * * * *", "tableSelector": {}, "verify": true, "template": {"retention": "1m"}});
        let first_backup = async |schedule: &str| {
            apply(namespace, &[object("BackupSchedule", schedule, spec.clone())]).await;
            let has_passed = |status: &Value| status["lastVerifiedTime"].is_string();
            namespace.until_status(("BackupSchedule", schedule), "a backup is verified", has_passed).await;
            let command = format!("get backups -l stator.dev/schedule={schedule} -o jsonpath={{.items[0].metadata.name}}");
            let backup = namespace.until_ready("Backup", &kubectl(namespace, &command)).await;
            kubectl(namespace, &format!("delete backupschedule/{schedule}"));
            backup
        };
        let (old, new) = (first_backup("old").await, first_backup("new").await.name_any());
        assert!(old.data["status"]["verification"]["bytes"].as_i64() > Some(0), "{old:?}");
        let uid = old.uid().expect("an object has a uid");
        namespace.until(namespace.ours("Backup"), "the old one expires", &old.name_any(), is_deleted(&uid)).await;

        bucket.damage_items();
        kubectl(namespace, &format!("annotate --overwrite backup/{new} stator.dev/verify=again"));
        until_says(namespace, ("Backup", &new), "BackupDamaged", "/parts/").await;
    })
    .await;
}

#[tokio::test]
async fn a_table_with_only_backups_is_never_ready_without_their_items() {
    in_namespace("e2e-only-backups", async |namespace| {
        let bucket = Bucket::start(namespace).await;
        let items = fill(namespace, &bucket).await;
        back_up(namespace, "first").await;
        Box::pin(rolls_back(namespace, &items)).await;
        back_up(namespace, "last").await;
        let lost = cluster(namespace).await;
        namespace.delete().await;
        let again = async |namespace: &Namespace| {
            Box::pin(comes_back(namespace, &bucket, &lost, &items)).await
        };
        Box::pin(in_namespace("e2e-only-backups-again", again)).await;
    })
    .await;
}

/// Takes `notes` back to the Backup `first`, which has these items.
async fn rolls_back(namespace: &Namespace, items: &str) {
    App::start(namespace, "notes", "stop").await.succeeds("it writes one more item").await;
    let mut wanted = [restored("notes", &json!({"backupRef": {"name": "first"}}))];
    wanted[0]["spec"]["deletionPolicy"] = json!("Retain");
    let apply_anew = async || {
        kubectl(namespace, "delete table/notes");
        apply(namespace, &wanted).await;
    };
    apply_anew().await;
    until_says(namespace, NOTES, "NotRestored", "no record of a restore").await;
    kubectl(
        namespace,
        r#"patch table/notes --type=merge --patch={"spec":{"restoreFrom":null,"deletionPolicy":"BackupThenDelete"}}"#,
    );
    namespace.until_ready("Table", "notes").await;
    // The second object finds the table that the first has restored.
    for _ in 0..2 {
        apply_anew().await;
        let status = namespace.until_ready("Table", "notes").await.data["status"].take();
        let summary = &status["restoreSummary"];
        assert!(summary["sourceBackupId"].is_string(), "{status}");
        assert!(items.contains(&format!("items={} ", summary["restoredItemCount"])), "{status}");
    }
    assert_eq!(digest(namespace, "notes").await, items);
    let events = kubectl(namespace, "get events --field-selector reason=Restored");
    assert!(events.contains("restored from the table notes of the cluster"), "{events}");
}

async fn comes_back(namespace: &Namespace, bucket: &Bucket, lost: &str, items: &str) {
    let schedule = json!({"schedule": "@yearly", "tableSelector": {}});
    apply(namespace, &[table("notes"), object("BackupSchedule", "rare", schedule)]).await;
    until_says(namespace, NOTES, "WaitingForObjectStore", "default").await;
    let mut store = bucket.manifest();
    put_secrets(namespace, 1).await;
    apply(namespace, &[store.clone()]).await;
    until_says(namespace, NOTES, "ArchiveFound", lost).await;

    let restore = async |spec, reason: &str, text: &str| {
        apply(namespace, &[object("ClusterRestore", "all", spec)]).await;
        until_says(namespace, ("ClusterRestore", "all"), reason, text).await;
    };
    restore(json!({"cluster": "0".repeat(32)}), "Unrestorable", lost).await;
    restore(json!({"cluster": lost, "tables": ["nots"]}), "InvalidSpec", "nots").await;
    restore(json!({"cluster": lost, "dryRun": true}), "DryRun", "1 tables would come back").await;
    let listed =
        kubectl(namespace, "get clusterrestore/all -o jsonpath={.status.backups[*].backupName}");
    assert!(listed.starts_with("last ") && listed.ends_with(" first"), "{listed}");
    let list =
        "exec service/dynamodb -- /stator-node admin --config /etc/stator/node.yaml archive list";
    assert!(kubectl(namespace, list).contains(lost));

    store["spec"]["recoverFrom"] = json!(lost);
    apply(namespace, &[store]).await;
    namespace.until_ready("Table", "notes").await;
    assert_eq!(digest(namespace, "notes").await, items);

    // It finds its work done, as one does that was pruned and is applied again.
    restore(json!({"cluster": lost}), "Restored", "1 of 1").await;
    let changed = object("ClusterRestore", "all", json!({"cluster": lost, "latest": true}));
    let refused = namespace.apply(&changed).await.expect_err("its plan is fixed").to_string();
    assert!(refused.contains("the restore has begun"), "{refused}");
}
