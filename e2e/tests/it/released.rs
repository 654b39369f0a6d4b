//! What a release wrote is read and written on by every later one: data directories and archives, packed, and what its admin port was asked
//! and answered. `e2e/released/pack` makes them.

pub(crate) mod admin;
mod archive;
pub(crate) mod content;
mod features;
mod pack;

use std::path::{Path, PathBuf};

use stator_e2e::client::client;
use stator_e2e::cluster::Cluster;
use stator_e2e::site::Site;

/// Nodes of the cluster that a release leaves behind.
const NODES: u8 = 3;

/// The folders of all releases.
fn releases() -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder()).expect("there are releases");
    let paths = entries.map(|entry| entry.expect("it can be listed").path());
    let releases: Vec<PathBuf> = paths.filter(|path| path.is_dir()).collect();
    assert!(!releases.is_empty(), "no release is packed");
    releases
}

/// Starts the nodes of a cluster again, on the data of a release.
pub(crate) async fn continue_from(release: &Path, cluster: &mut Cluster) {
    for at in 0..cluster.size() {
        cluster.stop(at).await;
        std::fs::remove_dir_all(cluster.data(at)).expect("the files can go");
        pack::unpack(&release.join(format!("node-{at}.tar.gz")), &cluster.data(at));
    }
    cluster.start_all_again().await;
}

pub(crate) fn folder() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("released")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_data_of_a_node_of_every_release_is_whole_and_written_on() {
    for release in releases() {
        let site = Site::new();
        pack::unpack(&release.join("node.tar.gz"), &site.data());
        let node = site.start().await;
        content::check(&client(&node), &node.endpoint()).await;
        assert!(node.stop().await.success());
        let node = site.start().await;
        content::check_kept(&client(&node)).await;
        drop(node);
        site.assert_quiet();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_data_of_a_cluster_of_every_release_is_whole_and_so_is_its_admin_api() {
    for release in releases() {
        let mut cluster = Cluster::start(NODES).await;
        continue_from(&release, &mut cluster).await;
        let clients = cluster.clients();
        let (first, address) = (clients.first(), cluster.addresses().first().copied());
        let (first, address) = (first.expect("a node"), address.expect("a node"));
        content::check(first, &format!("http://{address}")).await;
        admin::check(address.ip(), &release.join("admin.json")).await;
        cluster.assert_sound();
    }
}
