//! Packing what a release leaves behind, and unpacking it.

use std::path::Path;
use std::process::Command;

use stator_e2e::client::client;
use stator_e2e::cluster::Cluster;
use stator_e2e::site::Site;

use super::{NODES, admin, archive, content, features, folder};

fn tar(arguments: &[&str], archive: &Path, data: &Path) {
    let mut tar = Command::new("tar");
    let status = tar.args(arguments).arg("-f").arg(archive).arg("-C").arg(data).arg(".").status();
    assert!(status.is_ok_and(|status| status.success()), "tar {}", archive.display());
}

/// Puts the files of an archive into a new folder.
pub(super) fn unpack(archive: &Path, data: &Path) {
    std::fs::create_dir_all(data).expect("a folder can be made");
    tar(&["-xz"], archive, data);
}

/// Files are preallocated, and mostly zeros. Copied as holes, these take no space in an archive, nor on a disk afterwards.
pub(super) fn pack(data: &Path, archive: &Path) {
    let copy = data.with_file_name("copy");
    let copied = Command::new("cp").args(["-a", "--sparse=always"]).args([data, &copy]).status();
    assert!(copied.is_ok_and(|status| status.success()), "the files can be copied");
    tar(&["--sparse", "--owner=0", "--group=0", "-cz"], archive, &copy);
}

/// Packs what the binary in `STATOR_NODE` writes, as the release that `STATOR_RELEASE` names: `e2e/released/pack` sets both. It makes what
/// the other tests read, and does nothing among them.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_release_is_packed() {
    let Ok(name) = std::env::var("STATOR_RELEASE") else {
        return println!("skipped: it makes a fixture, when `e2e/released/pack` runs it");
    };
    let folder = folder().join(name);
    std::fs::create_dir_all(&folder).expect("a folder can be made");

    let site = Site::new();
    let node = site.start().await;
    content::write(&client(&node)).await;
    assert!(node.stop().await.success());
    pack(&site.data(), &folder.join("node.tar.gz"));

    archive::pack_into(&folder).await;
    features::pack_into(&folder).await;

    let mut cluster = Cluster::start_configured(NODES, "").await;
    let clients = cluster.clients();
    content::write(clients.first().expect("a node")).await;
    let address = cluster.addresses().first().copied().expect("a node");
    admin::record(address.ip(), &folder.join("admin.json")).await;
    for at in 0..cluster.size() {
        cluster.stop(at).await;
    }
    for at in 0..cluster.size() {
        pack(&cluster.data(at), &folder.join(format!("node-{at}.tar.gz")));
    }
}
