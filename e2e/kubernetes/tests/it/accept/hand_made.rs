//! After the loss of its namespace: a table whose only Backup was made by hand, and one that a Migration in Git has once filled.

use serde_json::json;

use crate::app::App;
use crate::backups::{apply, back_up, cluster, digest, object, until_says};
use crate::bucket::{Bucket, put_secrets};
use crate::namespace::{Namespace, in_namespace, streamed_table, table};
use crate::plugin::Shell;

/// The name of the table follows.
const CREATE: &str = "aws dynamodb create-table --billing-mode PAY_PER_REQUEST --key-schema AttributeName=id,KeyType=HASH \
                      --attribute-definitions AttributeName=id,AttributeType=S --table-name";

#[tokio::test]
async fn it_does_not_come_back_empty_although_its_store_is_late() {
    in_namespace("e2e-hand-made", async |namespace| {
        let bucket = Bucket::start(namespace).await;
        let manifests = [bucket.manifest(), table("notes")];
        put_secrets(namespace, 1).await;
        apply(namespace, &manifests).await;
        back_up(namespace, "by-hand").await;
        let lost = cluster(namespace).await;
        namespace.delete().await;
        let again = async |namespace: &Namespace| {
            apply(namespace, &manifests).await;
            until_says(namespace, ("Table", "notes"), "WaitingForObjectStore", "").await;
            put_secrets(namespace, 1).await;
            until_says(namespace, ("Table", "notes"), "ArchiveFound", &lost).await;

            // An application creates the table.
            let shell = Shell::new(namespace).await;
            shell.run("kubectl delete table/notes").await;
            shell.run(&format!("kubectl stator env -- {CREATE} notes")).await;
            apply(
                namespace,
                &[object("ClusterRestore", "all", json!({"cluster": lost, "dryRun": true}))],
            )
            .await;
            let is_named =
                |status: &serde_json::Value| status.to_string().contains("deletionPolicy");
            namespace
                .until_status(("ClusterRestore", "all"), "the dry run names it", is_named)
                .await;
        };
        Box::pin(in_namespace("e2e-hand-made", again)).await;
    })
    .await;
}

#[tokio::test]
async fn a_finished_migration_brings_no_old_items_back() {
    in_namespace("e2e-old-source", async |namespace| {
        let bucket = Bucket::start(namespace).await;
        put_secrets(namespace, 1).await;
        apply(namespace, &[bucket.manifest(), streamed_table("source")]).await;
        namespace.until_ready("Table", "source").await;
        App::start(namespace, "source", "100").await.succeeds("the source is filled").await;
        let spec = json!({"tables": ["source=notes"], "storage": {"size": "1Gi"}});
        let mut migration = object("Migration", "notes", spec);
        apply(namespace, std::slice::from_ref(&migration)).await;
        until_says(namespace, ("Migration", "notes"), "Following", "").await;
        migration["spec"]["cutover"] = json!({"attempt": 1, "quietSeconds": 1});
        apply(namespace, std::slice::from_ref(&migration)).await;
        until_says(namespace, ("Migration", "notes"), "CutOver", "").await;
        let mut notes = table("notes");
        notes["metadata"]["annotations"] = json!({"stator.dev/adopt": "true"});
        notes["spec"]["continuousBackups"] = json!({"pointInTimeRecoveryEnabled": true});
        Shell::new(namespace).await.run("kubectl delete table/notes --ignore-not-found").await;
        apply(namespace, std::slice::from_ref(&notes)).await;
        namespace.until_ready("Table", "notes").await;
        App::start(namespace, "notes", "300").await.succeeds("the table is written on").await;
        back_up(namespace, "last").await;
        let (lost, items) = (cluster(namespace).await, digest(namespace, "notes").await);
        namespace.delete().await;

        let again = async |namespace: &Namespace| {
            put_secrets(namespace, 1).await;
            apply(namespace, &[bucket.manifest(), migration, notes]).await;
            until_says(
                namespace,
                ("Migration", "notes"),
                "MigrationFailed",
                "no volume with a copy",
            )
            .await;
            until_says(namespace, ("Table", "notes"), "ArchiveFound", &lost).await;
            let shell = Shell::new(namespace).await;
            assert!(!shell.run("kubectl get pods,pvc").await.contains("migration-"));
            let spec = json!({"cluster": lost, "tables": ["notes"]});
            apply(namespace, &[object("ClusterRestore", "all", spec)]).await;
            namespace.until_ready("Table", "notes").await;
            assert_eq!(digest(namespace, "notes").await, items);
        };
        Box::pin(in_namespace("e2e-old-source", again)).await;
    })
    .await;
}
