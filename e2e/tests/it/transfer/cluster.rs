//! Jobs in a cluster of three nodes, whose catalog loses its leader.

use stator_e2e::cluster::Cluster;

use super::*;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_next_leader_of_the_catalog_completes_an_export_and_an_import() {
    let (folder, cluster) = (tempfile::tempdir().unwrap(), Cluster::start(3).await);
    cluster.admin(0, &format!("object-store put default file://{}", folder.path().display())).await;
    let objects = folder.path().to_owned();
    let mut rig = Rig { client: cluster.retrying_client(), objects, host: cluster };
    rig.write("_started", "");
    let table = rig.large("source").await;

    // Each again, if it was complete before the kill.
    let export = loop {
        let leader = rig.host.catalog_leader().await;
        let arn = rig.export_under_way(&table).await;
        rig.host.kill(leader).await;
        let killed = now();
        let export = rig.export_ended(&arn).await;
        rig.host.start_again(leader).await;
        if export.end_time > Some(killed) {
            break export;
        }
    };
    let items = rig.items("source").await;
    assert_eq!(rig.records(&export).len(), items.len());
    for attempt in 0.. {
        let (copy, leader) = (format!("copy-{attempt}"), rig.host.catalog_leader().await);
        let arn = import_begun(rig.import_of(&export, &copy)).await;
        rig.import_is(&arn, |it| it.imported_item_count > 0).await;
        rig.host.kill(leader).await;
        let killed = now();
        let import = rig.import_ended(&arn).await;
        assert_eq!(Some(import.imported_item_count), export.item_count);
        assert!(rig.items(&copy).await == items);
        rig.host.start_again(leader).await;
        if import.end_time > Some(killed) {
            break;
        }
    }
    rig.host.assert_sound();
}
