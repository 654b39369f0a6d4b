//! The rules that hold for objects of every kind.

use std::collections::BTreeSet;

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::Api;
use kube::api::ListParams;
use serde_json::{Value, json};

use crate::backups::{apply, back_up, object, until_says};
use crate::bucket::{Bucket, put_secrets};
use crate::namespace::{Namespace, in_namespace, readiness, table};
use crate::plugin::Shell;
use crate::{operator, pool};

/// An object, and the reason that it has once its database serves.
struct Example {
    manifest: Value,
    reason: &'static str,
}

impl Example {
    fn id(&self) -> (&str, &str) {
        let text = |path| self.manifest.pointer(path).and_then(Value::as_str).expect("it has one");
        (text("/kind"), text("/metadata/name"))
    }
}

fn key(name: &str) -> Value {
    object("AccessKey", name, json!({"policy": {"tables": ["notes"], "actions": ["dynamodb:*"]}}))
}

/// The pool and the table come last: they make the database.
fn examples(bucket: &Bucket) -> Vec<Example> {
    let mut notes = table("notes");
    notes["spec"]["streamSpecification"] =
        json!({"streamEnabled": true, "streamViewType": "NEW_AND_OLD_IMAGES"});
    let of_notes = json!({"tableRef": {"name": "notes"}});
    let schedule = json!({"schedule": "0 0 1 1 *", "tableRef": {"name": "notes"}});
    let remote = json!({"regionName": "far", "clusterId": "0".repeat(32), "address": "127.0.0.1:9", "caCertificate": "-----BEGIN CERTIFICATE-----"});
    let global = json!({"tableRef": {"name": "absent"}, "replicas": [{"regionName": "us-east-1"}, {"regionName": "far"}]});
    let target = json!({"http": {"url": "http://127.0.0.1:9"}, "secretName": "token"});
    let trigger = json!({"tableName": "notes", "startingPosition": "LATEST", "target": target, "enabled": false});
    let migration = json!({"tables": ["notes=moved"], "storage": {"size": "1Gi"}});
    let all = [
        (bucket.manifest(), "StoreReady"),
        (object("Backup", "first", of_notes), "BackupAvailable"),
        (object("BackupSchedule", "yearly", schedule), "Scheduled"),
        (
            object("ClusterRestore", "all", json!({"cluster": "0".repeat(32), "dryRun": true})),
            "Unrestorable",
        ),
        (object("RemoteCluster", "far", remote), "RemoteUnreachable"),
        (object("GlobalTable", "absent", global), "WaitingForTable"),
        (key("web"), "KeyAccepted"),
        (object("Trigger", "changes", trigger), "TriggerDisabled"),
        (object("Migration", "notes", migration), "Following"),
        (object("NodePool", "default", json!({"storage": {"size": "1Gi"}})), "NodesReady"),
        (notes, "TableActive"),
    ];
    all.map(|(manifest, reason)| Example { manifest, reason }).into()
}

#[tokio::test]
async fn objects_of_every_kind_follow_the_same_rules() {
    in_namespace("e2e-kinds", async |namespace| {
        let (shell, bucket) = (Shell::new(namespace).await, Bucket::start(namespace).await);
        let examples = examples(&bucket);
        assert_eq!(
            examples.iter().map(|it| it.id().0.to_owned()).collect::<BTreeSet<_>>(),
            kinds(namespace).await
        );
        put_secrets(namespace, 1).await;
        shell.run("kubectl create secret generic token --from-literal AUTHORIZATION=first").await;
        Box::pin(wait_for_their_database(namespace, &examples)).await;
        Box::pin(are_paused_across_a_restart(namespace, &shell, &examples)).await;
        Box::pin(stall_alone_if_unreadable(namespace, &shell, &examples)).await;
        Box::pin(go_on_beside_a_paused_pool(namespace, &shell)).await;
        Box::pin(a_trigger_pauses_without_its_secret(namespace, &shell)).await;
        Box::pin(leave_no_orphans(namespace, &shell)).await;
        Box::pin(an_old_migration_does_not_begin(namespace, &shell)).await;
    })
    .await;
}

async fn kinds(namespace: &Namespace) -> BTreeSet<String> {
    let all = Api::<CustomResourceDefinition>::all(namespace.client.clone());
    let all = all.list(&ListParams::default()).await.expect("kinds can be listed").into_iter();
    all.filter(|it| it.spec.group == "stator.dev").map(|it| it.spec.names.kind).collect()
}

async fn until_settled(namespace: &Namespace, examples: &[Example]) {
    for example in examples {
        until_says(namespace, example.id(), example.reason, "").await;
    }
}

async fn wait_for_their_database(namespace: &Namespace, examples: &[Example]) {
    for example in examples {
        apply(namespace, std::slice::from_ref(&example.manifest)).await;
        let (kind, name) = example.id();
        let is_seen = |it: Option<&_>| readiness(it).is_some();
        let seen =
            namespace.until(namespace.ours(kind), &format!("{kind} is seen"), name, is_seen).await;
        let conditions = &seen.expect("it is there").data["status"]["conditions"];
        let waits = |it: &Value| it["type"] == "Reconciling" && it["status"] == "True";
        assert!(
            conditions.as_array().is_some_and(|all| all.iter().any(waits)),
            "{kind}: {conditions}"
        );
    }
    until_settled(namespace, examples).await;
}

async fn are_paused_across_a_restart(namespace: &Namespace, shell: &Shell, examples: &[Example]) {
    shell.run("kubectl wait table/moved --for create --timeout 1m").await;
    shell.run("kubectl annotate stator --all stator.dev/paused=true").await;
    operator::restart(namespace).await;
    for example in examples {
        until_says(namespace, example.id(), "Paused", "").await;
    }
    shell.run("kubectl annotate stator --all stator.dev/paused-").await;
    until_settled(namespace, examples).await;
}

async fn stall_alone_if_unreadable(namespace: &Namespace, shell: &Shell, examples: &[Example]) {
    let probe = json!({"exec": {"command": ["true"]}, "failureThreshold": 9_999_999_999_i64});
    let containers = json!([{"name": "beside", "image": "none", "livenessProbe": probe}]);
    let cases = [
        ("AccessKey", "web", json!({"expiresAt": "9999-12-31T23:59:59Z"}), "spec.expiresAt: "),
        (
            "Migration",
            "notes",
            json!({"cutover": {"attempt": 202_701_030_530_i64}}),
            "spec.cutover.attempt: ",
        ),
        (
            "NodePool",
            "default",
            json!({"template": {"spec": {"containers": containers}}}),
            "livenessProbe.failureThreshold: ",
        ),
    ];
    let patch = async |kind: &str, name: &str, spec: &Value| {
        shell
            .run(&format!(
                "kubectl patch {kind}/{name} --type merge --patch '{}'",
                json!({"spec": spec})
            ))
            .await
    };
    for (kind, name, spec, field) in &cases {
        patch(kind, name, spec).await;
        until_says(namespace, (kind, name), "InvalidSpec", field).await;
    }
    operator::restart(namespace).await;
    apply(namespace, &[key("other"), table("beside")]).await;
    namespace.until_ready("AccessKey", "other").await;
    namespace.until_ready("Table", "beside").await;
    shell.prints("kubectl stator status || true", "AccessKey web: InvalidSpec").await;
    shell.run("kubectl delete accesskey/web").await;
    assert!(!shell.run("kubectl stator admin access-key list -o json").await.contains(r#""web""#));

    patch("Migration", "notes", &json!({"cutover": null})).await;
    patch("NodePool", "default", &json!({"template": null})).await;
    apply(namespace, &[key("web")]).await;
    until_settled(namespace, examples).await;
}

async fn go_on_beside_a_paused_pool(namespace: &Namespace, shell: &Shell) {
    pool::annotate(namespace, "stator.dev/paused", "true").await;
    operator::restart(namespace).await;
    back_up(namespace, "second").await;
    shell.prints("kubectl stator admin access-key list -o json", r#""other""#).await;
    shell.run("kubectl delete accesskey/other").await;
    assert!(
        !shell.run("kubectl stator admin access-key list -o json").await.contains(r#""other""#)
    );
    pool::annotate(namespace, "stator.dev/paused", "false").await;
}

async fn a_trigger_pauses_without_its_secret(namespace: &Namespace, shell: &Shell) {
    let enable = async |is_enabled: bool| {
        let patch = json!({"spec": {"enabled": is_enabled}});
        shell.run(&format!("kubectl patch trigger/changes --type merge --patch '{patch}'")).await
    };
    enable(true).await;
    let trigger = ("Trigger", "changes");
    let works = |status: &Value| status["state"].as_str().is_some_and(|it| it != "Disabled");
    namespace.until_status(trigger, "the trigger works", works).await;
    shell.run("kubectl delete secret/token").await;
    enable(false).await;
    until_says(namespace, trigger, "TriggerDisabled", "").await;
    enable(true).await;
    until_says(namespace, trigger, "WaitingForSecret", "").await;
    shell.prints("kubectl stator admin trigger list -o json", "Disabled").await;
}

/// With the annotation they go as they do while no node answers: the nodes do not learn it.
async fn leave_no_orphans(namespace: &Namespace, shell: &Shell) {
    let objects = "trigger/changes accesskey/web table/beside";
    shell
        .run(&format!(
            "kubectl annotate {objects} stator.dev/abandon=true; kubectl delete {objects}"
        ))
        .await;
    for (list, name) in [("trigger list", "changes"), ("access-key list", "web")] {
        let listed = format!("kubectl stator admin {list} -o json");
        shell
            .run(&format!(r#"until all=$({listed}) && [[ $all != *'"{name}"'* ]]; do :; done"#))
            .await;
    }
    until_says(namespace, ("NodePool", "default"), "NodesReady", "without an object: beside").await;
    apply(namespace, &[table("beside")]).await;
    let is_forgotten = |status: &Value| !status.to_string().contains("beside");
    namespace.until_status(("NodePool", "default"), "the table has its object", is_forgotten).await;
}

async fn an_old_migration_does_not_begin(namespace: &Namespace, shell: &Shell) {
    let spec = json!({"tables": ["notes=old"], "cutover": {"attempt": 1}});
    apply(namespace, &[object("Migration", "old", spec)]).await;
    until_says(namespace, ("Migration", "old"), "MigrationFailed", "no volume with a copy").await;
    assert!(!shell.run("kubectl get pods,pvc").await.contains("migration-old"));
}
