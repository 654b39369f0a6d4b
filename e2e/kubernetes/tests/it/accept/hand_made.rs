//! A table whose only Backup was made by hand, and so is in no manifest, after the loss of its namespace.

use crate::backups::{apply, back_up, cluster, until_says};
use crate::bucket::{Bucket, put_secrets};
use crate::namespace::{Namespace, in_namespace, table};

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
        };
        Box::pin(in_namespace("e2e-hand-made", again)).await;
    })
    .await;
}
