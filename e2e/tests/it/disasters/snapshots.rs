//! Disks that are put back from snapshots, by the steps of docs/operations/volume-snapshots.md. A snapshot is a copied directory here.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use stator_e2e::client::make_table;
use stator_e2e::cluster::Cluster;
use stator_e2e::wait::until_ok;
use stator_e2e::writers::{PK, SK};
use tempfile::TempDir;

use super::{CONFIGURATION, LIMIT, back_up, id, put_store, run, until_status, until_uploaded};
use crate::backups::{Rounds, enable_recovery, files, read, write};

const EXIT_DAMAGED: i32 = 65;

/// The disks of all nodes at one moment.
pub(super) struct Snapshot(TempDir);

impl Snapshot {
    pub(super) async fn take(cluster: &mut Cluster) -> Self {
        let snapshot = Self(tempfile::tempdir().unwrap());
        for at in 0..cluster.size() {
            cluster.pause(at).await;
        }
        (0..cluster.size()).for_each(|at| copy(&cluster.data(at), &snapshot.disk(at)));
        cluster.resume_all().await;
        snapshot
    }

    /// The node must not run.
    pub(super) fn put_back(&self, cluster: &Cluster, at: usize) {
        fs::remove_dir_all(cluster.data(at)).unwrap();
        copy(&self.disk(at), &cluster.data(at));
    }

    fn disk(&self, at: usize) -> PathBuf {
        self.0.path().join(at.to_string())
    }
}

fn copy(from: &Path, to: &Path) {
    assert!(Command::new("cp").arg("-a").args([from, to]).status().unwrap().success());
}

/// Waits until a round of housekeeping has refused the archive.
pub(super) async fn until_past_state(cluster: &Cluster) {
    until_ok(LIMIT, async || {
        let status = cluster.admin_text(0, "status").await;
        let is_refusal =
            |line: &str| line.contains("housekeeping") && line.contains("a past state");
        status.lines().any(is_refusal).then_some(()).ok_or(status)
    })
    .await;
}

fn objects(folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    files(folder, "").into_iter().map(|file| (file.clone(), fs::read(file).unwrap())).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_disks_are_put_back_and_the_archive_keeps_what_came_later() {
    let (old, new) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let mut cluster = Cluster::start_as(&id(1), 3, CONFIGURATION).await;
    let (client, mut orders, mut invoices) =
        (cluster.retrying_client(), Rounds::new(), Rounds::new());
    cluster.admin(0, &put_store("default", old.path())).await;
    make_table(&client, "orders", PK, Some(SK)).await;
    enable_recovery(&client, "orders").await;
    write(&client, "orders", 0..10, 1, &mut orders).await;
    until_uploaded(&cluster).await;
    let snapshot = Snapshot::take(&mut cluster).await;

    write(&client, "orders", 5..20, 2, &mut orders.clone()).await;
    make_table(&client, "invoices", PK, Some(SK)).await;
    write(&client, "invoices", 0..5, 2, &mut invoices).await;
    back_up(&cluster, "invoices").await;
    until_uploaded(&cluster).await;
    until_ok(LIMIT, async || {
        let inventory = cluster.admin(0, "archive list").await["inventory"].to_string();
        inventory.contains("invoices").then_some(()).ok_or(inventory)
    })
    .await;
    cluster.kill_all().await;
    let later = objects(old.path());
    (0..3).for_each(|at| snapshot.put_back(&cluster, at));
    cluster.start_all_again().await;

    assert_eq!(read(&client, "orders", None).await, orders);
    write(&client, "orders", 30..35, 3, &mut orders).await;
    until_past_state(&cluster).await;
    let refused = cluster.admin(0, "backup create orders refused").await;
    until_status(&cluster, refused["id"].as_str().unwrap(), "FAILED").await;
    let latest = client.restore_table_to_point_in_time().source_table_name("orders");
    let latest = latest.target_table_name("latest").use_latest_restorable_time(true).send().await;
    assert!(format!("{latest:?}").contains("ArchiveTaken: a past state"), "{latest:?}");
    let check = run(&cluster, "archive check").await;
    assert!(check.code == Some(1) && check.complaints.contains("a past state"), "{check:?}");

    cluster.admin(0, &put_store("default", new.path())).await;
    run(&cluster, &put_store("before", old.path())).await;
    let restore = format!("restore cluster {} --object-store before --table invoices", id(1));
    cluster.admin(0, &restore).await;
    assert_eq!(read(&client, "invoices", None).await, invoices);
    back_up(&cluster, "orders").await;
    assert!(objects(old.path()) == later, "the old archive has changed");
    cluster.kill_all().await;

    let fresh = Cluster::start_as(&id(2), 1, CONFIGURATION).await;
    fresh.admin(0, &put_store("default", new.path())).await;
    fresh.admin(0, &format!("restore cluster {} --table orders", id(1))).await;
    assert_eq!(read(&fresh.retrying_client(), "orders", None).await, orders);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_disk_that_is_put_back_does_not_start_even_without_its_witnesses() {
    let mut cluster = Cluster::start(3).await;
    let (client, mut orders) = (cluster.retrying_client(), Rounds::new());
    make_table(&client, "orders", PK, Some(SK)).await;
    let snapshot = Snapshot::take(&mut cluster).await;
    // So each write needs the answer of node 0.
    cluster.kill(1).await;
    write(&client, "orders", 0..5, 1, &mut orders).await;
    cluster.start_again(1).await;
    cluster.kill(0).await;
    snapshot.put_back(&cluster, 0);

    assert_eq!(cluster.refused_starts(&[0]).await, [Some(EXIT_DAMAGED)]);
    let log = cluster.site(0).log();
    assert!(log.contains("is an older copy") && log.contains("admin replace"), "{log}");
    assert_eq!(read(&client, "orders", None).await, orders);
    cluster.kill(1).await;
    cluster.kill(2).await;
    assert_eq!(cluster.refused_starts(&[0]).await, [Some(EXIT_DAMAGED)]);
}
