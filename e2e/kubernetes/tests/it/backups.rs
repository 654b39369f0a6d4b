//! Backups and restores by objects, and a database that comes back from its manifests and its bucket.

use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::api::{DeleteParams, DynamicObject, ListParams};
use kube::runtime::wait::conditions::is_deleted;
use serde_json::{Value, json};

use crate::app::App;
use crate::bucket::{Bucket, put_secrets};
use crate::namespace::{Namespace, in_namespace, readiness, table};
use crate::pool;

#[tokio::test]
async fn tables_come_back_from_backups_and_after_their_cluster_is_lost() {
    in_namespace("e2e-backups", async |namespace| {
        let bucket = Bucket::start(namespace).await;
        put_secrets(namespace, 1).await;
        let schedule = json!({"schedule": "* * * * *", "timeZone": "Europe/Dublin", "tableRef": {"name": "notes"}});
        let manifests = [notes(), bucket.manifest(), object("BackupSchedule", "often", schedule)];
        apply(namespace, &manifests).await;
        namespace.until_ready("ObjectStore", "default").await;
        namespace.until_ready("Table", "notes").await;

        App::start(namespace, "notes", "200").await.succeeds("an application works").await;
        back_up(namespace, "first").await;
        let first = digest(namespace, "notes").await;
        // The last write was before the pod of the digest started.
        let then = Timestamp::now().to_string();
        App::start(namespace, "notes", "stop").await.succeeds("it writes one more item").await;
        let last = digest(namespace, "notes").await;
        assert_ne!(first, last);
        Box::pin(prunes_and_applies_again(namespace, "first")).await;

        let lost = cluster(namespace).await;
        let stored = json!({"cluster": lost, "tableName": "notes", "restoreDateTime": then});
        let sources = [
            ("of-backup", json!({"backupRef": {"name": "first"}})),
            ("of-second", json!({"pointInTime": {"tableName": "notes", "restoreDateTime": then}})),
            ("of-store", json!({"objectStore": stored})),
        ];
        apply(namespace, &sources.each_ref().map(|(name, from)| restored(name, from))).await;
        for (name, _) in &sources {
            namespace.until_ready("Table", name).await;
            assert_eq!(digest(namespace, name).await, first, "{name}");
        }
        Box::pin(refuses_what_cannot_be(namespace)).await;
        Box::pin(leaves_a_backup(namespace, "of-store", &first)).await;
        Box::pin(changes_keys_without_a_restart(namespace)).await;
        let has_backup = |status: &Value| status["lastSuccessfulTime"].is_string();
        namespace.until_status(("BackupSchedule", "often"), "it has made a backup", has_backup).await;
        for manifest in &manifests {
            namespace.assert_no_drift(manifest).await;
        }
        // Once this is available, the bucket has the last write.
        back_up(namespace, "last").await;

        // All disks and the identity of the cluster go with it.
        namespace.delete().await;
        let again = async |namespace: &Namespace| {
            Box::pin(comes_back(namespace, manifests, &lost, [&first, &last])).await;
        };
        Box::pin(in_namespace("e2e-backups-again", again)).await;
    })
    .await;
}

/// Applies the manifests of a lost cluster, whose table had the items `first` in the Backup of that name, and `last` in the end.
async fn comes_back(
    namespace: &Namespace,
    mut manifests: [Value; 3],
    lost: &str,
    [first, last]: [&str; 2],
) {
    put_secrets(namespace, 2).await;
    apply(namespace, &manifests).await;
    apply(namespace, &[backup("first")]).await;
    until_says(namespace, ("Table", "notes"), "ArchiveFound", lost).await;
    until_says(namespace, ("Backup", "first"), "BackupFound", lost).await;

    manifests[1]["spec"]["recoverFrom"] = json!(lost);
    let mut adopted = backup("first");
    adopted["metadata"]["annotations"] = json!({"stator.dev/adopt": "true"});
    apply(
        namespace,
        &[
            manifests[1].clone(),
            adopted,
            restored("of-backup", &json!({"backupRef": {"name": "first"}})),
        ],
    )
    .await;
    namespace.until_ready("Table", "notes").await;
    assert_eq!(digest(namespace, "notes").await, last);
    namespace.until_ready("Table", "of-backup").await;
    assert_eq!(digest(namespace, "of-backup").await, first);
    until_health(namespace, "ArchiveCurrent").await;
}

/// Deletes a Backup and applies it again. It has the items that it had, as the restores after this show.
async fn prunes_and_applies_again(namespace: &Namespace, name: &str) {
    let backups = namespace.ours("Backup");
    let before = backups.get(name).await.expect("it is there");
    let uid = before.uid().expect("an object has a uid");
    backups.delete(name, &DeleteParams::default()).await.expect("a Backup can be deleted");
    namespace.until(backups, "the Backup is deleted", name, is_deleted(&uid)).await;
    apply(namespace, &[backup(name)]).await;
    let status = namespace.until_ready("Backup", name).await.data["status"].take();
    assert_eq!(status["backupId"], before.data["status"]["backupId"]);
    assert!(status["backupExpiryDateTime"].is_null(), "{status}");
}

async fn refuses_what_cannot_be(namespace: &Namespace) {
    let first = json!({"backupRef": {"name": "first"}});
    let mut changed = backup("first");
    changed["spec"]["retention"] = json!("1d");
    let two = json!({"backupRef": {"name": "first"}, "pointInTime": {"tableName": "notes"}});
    for (manifest, why) in [
        (changed, "a Backup cannot be changed"),
        (restored("of-second", &first), "restoreFrom cannot be changed"),
        (restored("of-two", &two), "give one of backupRef, pointInTime and objectStore"),
    ] {
        let refused = namespace.apply(&manifest).await.expect_err(why).to_string();
        assert!(refused.contains(why), "{refused}");
    }
    let mut other_key = restored("other-key", &first);
    other_key["spec"]["attributeDefinitions"][0]["attributeType"] = json!("B");
    apply(namespace, &[other_key]).await;
    until_says(namespace, ("Table", "other-key"), "Unrestorable", "id (S, HASH)").await;
}

/// Deletes a table with `BackupThenDelete`, and restores it under its name.
async fn leaves_a_backup(namespace: &Namespace, name: &str, items: &str) {
    let tables = namespace.ours("Table");
    let uid = tables.get(name).await.expect("it is there").uid().expect("an object has a uid");
    tables.delete(name, &DeleteParams::default()).await.expect("a table can be deleted");
    namespace.until(tables, "the table is deleted", name, is_deleted(&uid)).await;
    let finals = ListParams::default().labels("stator.dev/final-backup");
    let left = namespace.ours("Backup").list(&finals).await.expect("Backups can be listed").items;
    assert_eq!(left[0].data["status"]["backupStatus"], "AVAILABLE");
    apply(namespace, &[restored(name, &json!({"backupRef": {"name": left[0].name_any()}}))]).await;
    let status = namespace.until_ready("Table", name).await.data["status"].take();
    assert_eq!(digest(namespace, name).await, items, "{status}");
}

async fn changes_keys_without_a_restart(namespace: &Namespace) {
    let uids =
        async || pool::nodes(namespace).await.iter().map(ResourceExt::uid).collect::<Vec<_>>();
    let before = uids().await;
    put_secrets(namespace, 2).await;
    let has_key = |status: &Value| status["currentKey"] == 2;
    namespace.until_status(("ObjectStore", "default"), "the nodes have a new key", has_key).await;
    assert_eq!(uids().await, before);
}

/// The table of the application, with point-in-time recovery.
pub(crate) fn notes() -> Value {
    let mut notes = table("notes");
    notes["spec"]["continuousBackups"] = json!({"pointInTimeRecoveryEnabled": true});
    notes
}

pub(crate) fn restored(name: &str, from: &Value) -> Value {
    let mut table = table(name);
    table["spec"]["restoreFrom"] = from.clone();
    table["spec"]["deletionPolicy"] = json!("BackupThenDelete");
    table
}

pub(crate) fn object(kind: &str, name: &str, spec: Value) -> Value {
    json!({"apiVersion": "stator.dev/v1alpha1", "kind": kind, "metadata": {"name": name}, "spec": spec})
}

fn backup(name: &str) -> Value {
    object("Backup", name, json!({"tableRef": {"name": "notes"}}))
}

pub(crate) async fn back_up(namespace: &Namespace, name: &str) {
    apply(namespace, &[backup(name)]).await;
    namespace.until_ready("Backup", name).await;
}

pub(crate) async fn apply(namespace: &Namespace, manifests: &[Value]) {
    for manifest in manifests {
        namespace.apply(manifest).await.expect("it can be applied");
    }
}

/// The id of the cluster.
pub(crate) async fn cluster(namespace: &Namespace) -> String {
    let pool = namespace.until_ready("NodePool", "default").await;
    pool.data["status"]["cluster"].as_str().expect("a pool has a cluster").to_owned()
}

/// The number of a table's items, and a hash of all of them.
pub(crate) async fn digest(namespace: &Namespace, table: &str) -> String {
    let (app, what) = (App::start(namespace, table, "digest").await, format!("{table} is read"));
    let found = Box::pin(app.end(&what)).await;
    assert!(found.is_good, "{}", found.printed);
    print!("           {}", found.printed);
    found.printed
}

/// Waits until an object has this reason, with a message that contains this text. Returns the message.
pub(crate) async fn until_says(
    namespace: &Namespace,
    (kind, name): (&str, &str),
    reason: &str,
    text: &str,
) -> String {
    let says = |object: Option<&DynamicObject>| {
        readiness(object)
            .is_some_and(|it| it["reason"] == reason && it["message"].to_string().contains(text))
    };
    let found = namespace
        .until(namespace.ours(kind), &format!("{kind} {name}: {reason}"), name, says)
        .await;
    let message = readiness(found.as_ref()).and_then(|it| it["message"].as_str());
    message.expect("it has one").to_owned()
}

/// Waits until the condition BackupsHealthy of `notes` has this reason.
pub(crate) async fn until_health(namespace: &Namespace, reason: &str) {
    let is_so = |status: &Value| {
        let mut conditions = status["conditions"].as_array().into_iter().flatten();
        conditions.any(|it| it["type"] == "BackupsHealthy" && it["reason"] == reason)
    };
    namespace.until_status(("Table", "notes"), reason, is_so).await;
}
