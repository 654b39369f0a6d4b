//! The rules that hold for objects of every kind.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::ListParams;
use kube::{Api, ResourceExt};
use serde_json::{Value, json};

use crate::backups::{apply, back_up, object, until_says};
use crate::bucket::{Bucket, put_secrets};
use crate::namespace::{Namespace, in_namespace, readiness, streamed_table, table};
use crate::plugin::Shell;
use crate::{operator, pool};

/// An object, and the reason that it has once its database serves.
pub(super) struct Example {
    pub(super) manifest: Value,
    reason: &'static str,
}

impl Example {
    pub(super) fn id(&self) -> (&str, &str) {
        let text = |path| self.manifest.pointer(path).and_then(Value::as_str).expect("it has one");
        (text("/kind"), text("/metadata/name"))
    }
}

fn key(name: &str) -> Value {
    object("AccessKey", name, json!({"policy": {"tables": ["notes"], "actions": ["dynamodb:*"]}}))
}

/// The pool and the table come last: they make the database.
pub(super) fn examples(bucket: &Bucket) -> Vec<Example> {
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
        (streamed_table("notes"), "TableActive"),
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
            kinds(namespace).await.into_keys().collect()
        );
        create_secrets(namespace, &shell).await;
        Box::pin(wait_for_their_database(namespace, &examples)).await;
        Box::pin(are_paused_across_a_restart(namespace, &shell, &examples)).await;
        Box::pin(stall_alone_if_unreadable(namespace, &shell, &examples)).await;
        Box::pin(go_on_beside_a_paused_pool(namespace, &shell)).await;
        Box::pin(lose_only_what_they_declare_if_pruned(namespace, &shell, &examples)).await;
        Box::pin(a_trigger_pauses_without_its_secret(namespace, &shell)).await;
        Box::pin(leave_no_orphans(namespace, &shell)).await;
        Box::pin(go_when_their_database_returns(namespace, &shell, &bucket)).await;
    })
    .await;
}

pub(super) async fn create_secrets(namespace: &Namespace, shell: &Shell) {
    put_secrets(namespace, 1).await;
    shell.run("kubectl create secret generic token --from-literal AUTHORIZATION=first").await;
}

/// All kinds, each with what it says that pruning destroys.
async fn kinds(namespace: &Namespace) -> BTreeMap<String, String> {
    let all = Api::<CustomResourceDefinition>::all(namespace.client.clone());
    let all = all.list(&ListParams::default()).await.expect("kinds can be listed").into_iter();
    let declared = |it: CustomResourceDefinition| {
        (it.spec.names.kind.clone(), it.annotations()["stator.dev/pruning-destroys"].clone())
    };
    all.filter(|it| it.spec.group == "stator.dev").map(declared).collect()
}

/// What the objects stand for, in a form that changes if it is made anew.
pub(super) async fn belongings(shell: &Shell) -> BTreeMap<&'static str, String> {
    let mut all = BTreeMap::new();
    for (what, script) in [
        ("access key", "kubectl get accesskey/web -o jsonpath={.status.accessKeyId}"),
        ("backup", "kubectl get backup/first -o jsonpath={.status.backupId}"),
        ("cluster", "kubectl get nodepool/default -o jsonpath={.status.cluster}"),
        ("volumes", "kubectl get pvc -o jsonpath={.items[*].metadata.uid}"),
        (
            "table",
            "kubectl stator env -- aws dynamodb describe-table --table-name notes --query 'Table.[TableId,LatestStreamArn]'",
        ),
        ("item", "kubectl stator sql \"SELECT * FROM notes WHERE id = 'kept'\""),
    ] {
        let printed = shell.run(script).await;
        assert!(!printed.trim().is_empty(), "{what}");
        all.insert(what, printed);
    }
    all
}

/// One after the other, except that a pool goes only after its tables. The position of a trigger has a test of its own.
async fn lose_only_what_they_declare_if_pruned(
    namespace: &Namespace,
    shell: &Shell,
    examples: &[Example],
) {
    shell.run("kubectl stator sql \"INSERT INTO notes VALUE {'id': 'kept'}\"").await;
    let (declared, mut before) = (kinds(namespace).await, belongings(shell).await);
    for example in examples {
        let (kind, name) = example.id();
        if kind == "NodePool" {
            shell.run("kubectl delete table/notes table/beside").await;
            // The object that shows the table of the Migration would protect it.
            shell.run("kubectl annotate nodepool/default stator.dev/abandon=true").await;
            shell.run("kubectl delete nodepool/default --cascade=foreground").await;
            apply(namespace, &[example.manifest.clone(), table("beside")]).await;
        } else {
            shell.run(&format!("kubectl delete {kind}/{name}")).await;
        }
        apply(namespace, &examples.iter().map(|it| it.manifest.clone()).collect::<Vec<_>>()).await;
        until_settled(namespace, examples).await;
        let after = belongings(shell).await;
        for (what, _) in after.iter().filter(|(what, now)| before[*what] != **now) {
            assert!(declared[kind].starts_with(&format!("The {what}, at once")), "{kind}: {what}");
        }
        before = after;
    }
}

/// Those without a sweep wait for the nodes; the others are removed when those return, whether their objects have waited or not.
async fn go_when_their_database_returns(namespace: &Namespace, shell: &Shell, bucket: &Bucket) {
    let mut other = bucket.manifest();
    other["metadata"]["name"] = json!("other");
    other["spec"]["uri"] = json!("s3://backups/other");
    let target = json!({"http": {"url": "http://127.0.0.1:9"}});
    let trigger = json!({"tableName": "notes", "startingPosition": "LATEST", "target": target});
    apply(namespace, &[other, key("late"), object("Trigger", "late", trigger)]).await;
    namespace.until_ready("ObjectStore", "other").await;
    namespace.until_ready("AccessKey", "late").await;
    until_says(namespace, ("Trigger", "late"), "TriggerFailing", "").await;
    shell.run("kubectl annotate backup/second trigger/late stator.dev/delete-now=true").await;

    pool::change(namespace, json!({"suspend": true})).await;
    let objects = "objectstore/other backup/second remotecluster/far accesskey/late trigger/late";
    shell.run(&format!("kubectl delete --wait=false {objects}")).await;
    for object in [("ObjectStore", "other"), ("Backup", "second"), ("RemoteCluster", "far")] {
        until_says(namespace, object, "WaitingForNodes", "as soon as the nodes know").await;
    }
    pool::change(namespace, json!({"suspend": false})).await;
    shell.run(&format!("kubectl wait --for delete --timeout 2m {objects}")).await;
    for (list, name) in [
        ("object-store", "other"),
        ("backup", "second"),
        ("access-key", "late"),
        ("trigger", "late"),
    ] {
        let listed = shell.run(&format!("kubectl stator admin {list} list -o json")).await;
        assert!(!listed.contains(&format!("{name:?}")), "{listed}");
    }
}

pub(super) async fn until_settled(namespace: &Namespace, examples: &[Example]) {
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
    let often = json!({"schedule": "* * * * *", "tableRef": {"name": "notes"}});
    apply(namespace, &[object("BackupSchedule", "often", often)]).await;
    let has_run = |status: &Value| status["lastSuccessfulTime"].is_string();
    namespace
        .until_status(("BackupSchedule", "often"), "a scheduled backup is made", has_run)
        .await;
    shell.run("kubectl delete backupschedule/often").await;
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
    for (list, name) in [("trigger list", "e2e-kinds/changes"), ("access-key list", "web")] {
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
