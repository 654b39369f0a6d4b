//! The archive that a release wrote, with the data directory of its node: `archived.tar.gz`. It is the store of `dev`, in `objects`.

use std::path::{Path, PathBuf};
use std::time::Duration;

use aws_sdk_dynamodb::Client;
use stator_e2e::client::{client, make_table, until_active};
use stator_e2e::cluster::Cluster;
use stator_e2e::site::Site;
use stator_e2e::stores::Database;
use stator_e2e::wait::eventually;
use stator_e2e::writers::{PK, SK};

use super::{pack, releases};
use crate::backups::{
    Rounds, back_up, enable_recovery, files, make_indexed, read, read_backup, restore,
    until_available, write,
};

const FILE: &str = "archived.tar.gz";

/// What both tables have after so many rounds. Each has a backup after the first.
fn rounds(count: u64) -> Rounds {
    (1..=count)
        .flat_map(|round| (10 * round..10 * round + 20).map(move |key| (key, round)))
        .collect()
}

/// Packs `orders`, which has indexes and recovery, and `nightly`, which has neither.
pub(super) async fn pack_into(release: &Path) {
    let site = Site::new();
    let node = site.start().await;
    let client = client(&node);
    make_indexed(&client, "orders").await;
    make_table(&client, "nightly", PK, Some(SK)).await;
    enable_recovery(&client, "orders").await;
    for table in ["orders", "nightly"] {
        write(&client, table, 10..30, 1, &mut Rounds::new()).await;
        until_available(&client, &back_up(&client, table).await).await;
        write(&client, table, 20..40, 2, &mut Rounds::new()).await;
    }
    // That uploads all changes.
    client.describe_continuous_backups().table_name("orders").send().await.expect("it is there");
    assert!(node.stop().await.success());
    pack::pack(&site.data(), &release.join(FILE));
}

fn archives() -> Vec<PathBuf> {
    let all = releases().into_iter().map(|release| release.join(FILE));
    let all: Vec<_> = all.filter(|file| file.exists()).collect();
    assert!(!all.is_empty(), "no archive is packed");
    all
}

async fn assert_backups(client: &Client) {
    let listed = client.list_backups().send().await.expect("they can be listed");
    assert_eq!(listed.backup_summaries().len(), 2);
    for (at, backup) in listed.backup_summaries().iter().enumerate() {
        let arn = backup.backup_arn().expect("it has one");
        assert_eq!(read_backup(client, arn, &format!("backup-{at}")).await, rounds(1));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_node_of_a_release_restores_from_its_archive_and_writes_on() {
    for archive in archives() {
        let site = Site::new();
        pack::unpack(&archive, &site.data());
        let database = Database::on(site).await;
        assert_backups(&database.client).await;
        write(&database.client, "orders", 30..50, 3, &mut Rounds::new()).await;
        restore(&database.client, ("orders", "latest"), None).send().await.unwrap();
        until_active(&database.client, "latest").await;
        assert_eq!(read(&database.client, "latest", None).await, rounds(3));
        assert_eq!(files(&database.site().data().join("objects"), "/formings/").len(), 1);
        let (is_sound, found) = database.admin("archive check orders").await;
        assert!(is_sound, "{found}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_cluster_with_the_same_id_restores_from_the_archive_of_a_release_and_changes_nothing()
{
    for archive in archives() {
        let lost = tempfile::tempdir().unwrap();
        pack::unpack(&archive, lost.path());
        let objects = lost.path().join("objects");
        let id = std::fs::read_dir(&objects).unwrap().next().unwrap().unwrap().file_name();
        let (id, before) = (id.to_str().unwrap(), files(&objects, ""));
        let mut cluster = Cluster::start_as(id, 1, "intervals: {archive: 1s}\n").await;
        let put = format!("object-store put default file://{}", objects.display());
        assert!(cluster.try_admin(0, &put).await.is_err());
        cluster.admin(0, &format!("restore cluster {id}")).await;
        let client = cluster.retrying_client();
        assert_eq!(read(&client, "orders", Some("global")).await, rounds(2));
        assert_eq!(read(&client, "nightly", None).await, rounds(1));
        let has_tried = async || cluster.site(0).log().contains("ArchiveTaken").then_some(());
        eventually("an upload to be refused", Duration::from_secs(60), has_tried).await;
        assert_eq!(files(&objects, ""), before);
    }
}
