//! Backups and restores go on after a crash, under a new leader, and across a split.

use std::fs;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::types::{BackupStatus, TableStatus};
use stator_e2e::client::{client, make_table, until_active, until_gone};
use stator_e2e::cluster::Cluster;
use stator_e2e::site::Site;
use stator_e2e::stores::Database;
use stator_e2e::wait::eventually;
use stator_e2e::writers::{PK, SK, number, put};

use super::{
    LIMIT, ROUND, Rounds, back_up, backup_status, delete, enable_recovery, files, flip_a_bit,
    make_indexed, next_second, read, read_backup, restore, until_available, write,
};

/// Items of 100 KB: so many are two parts of a base.
const LARGE_ITEMS: u64 = 100;

async fn write_large(client: &Client, table: &str) -> Rounds {
    for key in 0..LARGE_ITEMS {
        let put = put(client, table, (key, 0), 100).item(ROUND.name, number(1));
        put.send().await.expect("the item can be put");
    }
    (0..LARGE_ITEMS).map(|key| (key, 1)).collect()
}

/// The store holds each up halfway, so that the kill comes at a known step.
#[tokio::test]
async fn a_backup_and_a_restore_go_on_after_kill_9() {
    let mut site = Site::new();
    site.add_argument("--eventual");
    let logged = async |text: &str| {
        eventually(text, LIMIT, async || site.log().contains(text).then_some(())).await;
    };
    let node = site.start().await;
    let (before, objects) = (client(&node), site.data().join("objects"));
    make_table(&before, "orders", PK, Some(SK)).await;
    // That of the empty table shows where its archive is.
    until_available(&before, &back_up(&before, "orders").await).await;
    let bases = files(&objects, "/bases/").pop().unwrap();
    let bases = bases.parent().unwrap();
    fs::remove_dir_all(bases).unwrap();
    fs::remove_dir_all(bases.with_file_name("parts")).unwrap();
    fs::write(bases, "no folder").unwrap();

    let then = write_large(&before, "orders").await;
    let arn = back_up(&before, "orders").await;
    delete(&before, "orders", 0..3, &mut then.clone()).await;
    logged("the archive is behind").await;
    assert!(files(&objects, "/parts/").len() > 1, "the parts are stored, but not their list");
    assert_eq!(backup_status(&before, &arn).await, BackupStatus::Creating);
    node.kill().await;
    fs::remove_file(bases).unwrap();

    let node = site.start().await;
    let between = client(&node);
    until_available(&between, &arn).await;
    let last_parts = files(&objects, "/000001");
    last_parts.iter().for_each(|part| flip_a_bit(part));
    let request = between.restore_table_from_backup().backup_arn(&arn).target_table_name("again");
    request.send().await.unwrap();
    logged("a restore waits").await;
    let table = between.describe_table().table_name("again").send().await.unwrap().table.unwrap();
    assert_eq!(table.table_status, Some(TableStatus::Creating));
    assert!(table.item_count > Some(0), "{table:?}");
    node.kill().await;
    last_parts.iter().for_each(|part| flip_a_bit(part));

    let node = site.start().await;
    let after = client(&node);
    until_active(&after, "again").await;
    assert_eq!(read(&after, "again", None).await, then);
    let table = after.describe_table().table_name("again").send().await.unwrap().table.unwrap();
    assert_eq!(table.item_count, Some(LARGE_ITEMS.cast_signed()), "none is counted twice");
    site.assert_no_panic();
}

#[tokio::test]
async fn a_restore_that_waits_halfway_says_why_and_is_cancelled() {
    let mut site = Site::new();
    site.add_argument("--eventual");
    let database = Database::on(site).await;
    let client = &database.client;
    make_table(client, "orders", PK, Some(SK)).await;
    let then = write_large(client, "orders").await;
    let arn = back_up(client, "orders").await;
    until_available(client, &arn).await;
    let last_parts = files(&database.site().data().join("objects"), "/000001");
    last_parts.iter().for_each(|part| flip_a_bit(part));
    let request = client.restore_table_from_backup().backup_arn(&arn).target_table_name("again");
    request.send().await.unwrap();
    let says_why = async || database.admin("tables").await.1.to_string().contains("/000001");
    eventually("the restore to wait", LIMIT, async || says_why().await.then_some(())).await;

    assert!(database.admin("restore cancel again").await.0);
    until_gone(client, "again").await;
    client.delete_backup().backup_arn(&arn).send().await.expect("the backup is not in use");
    make_table(client, "again", PK, Some(SK)).await;
    assert_eq!(read(client, "again", None).await, Rounds::new());
    assert_eq!(read(client, "orders", None).await, then);
    database.site().assert_no_panic();
}

/// The member that leads the first partition of a table, if that is known.
async fn leader_of(cluster: &Cluster, table: &str) -> Option<usize> {
    let leader = cluster.partitions(table).await.first()?.get("leader")?.clone();
    let nodes = cluster.admin(0, "nodes").await;
    let node = nodes.get("nodes")?.as_array()?.iter().find(|it| it.get("id") == Some(&leader))?;
    node.get("name")?.as_str()?.strip_prefix("node-")?.parse().ok()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_restores_seconds_from_before_and_after_a_split_and_a_dead_leader() {
    let bucket = tempfile::tempdir().unwrap();
    let mut cluster = Cluster::start(3).await;
    cluster.admin(0, &format!("object-store put default file://{}", bucket.path().display())).await;
    let (client, mut rounds) = (cluster.retrying_client(), Rounds::new());
    make_indexed(&client, "orders").await;
    write(&client, "orders", 0..40, 1, &mut rounds).await;
    enable_recovery(&client, "orders").await;
    write(&client, "orders", 30..60, 2, &mut rounds).await;
    let first = (rounds.clone(), next_second().await);

    let partitions = cluster.partitions("orders").await.len();
    cluster.begin_split("orders").await;
    write(&client, "orders", 50..80, 3, &mut rounds).await;
    cluster.until_partitions("orders", partitions + 1).await;
    let (at_backup, arn) = (rounds.clone(), back_up(&client, "orders").await);
    delete(&client, "orders", 0..20, &mut rounds).await;

    // It has not uploaded the last writes, and does not come back.
    let leader = eventually("a leader", LIMIT, async || leader_of(&cluster, "orders").await).await;
    cluster.kill(leader).await;
    write(&client, "orders", 10..50, 4, &mut rounds).await;
    let second = (rounds.clone(), next_second().await);
    delete(&client, "orders", 40..70, &mut rounds).await;

    let wanted = [
        ("first", Some(first.1), first.0),
        ("second", Some(second.1), second.0),
        ("latest", None, rounds),
    ];
    for (target, second, _) in &wanted {
        restore(&client, ("orders", target), *second).send().await.unwrap();
    }
    until_available(&client, &arn).await;
    assert_eq!(read_backup(&client, &arn, "backup").await, at_backup);
    for (target, _, rounds) in &wanted {
        until_active(&client, target).await;
        assert_eq!(&read(&client, target, None).await, rounds, "{target}");
        let has_all =
            async || (&read(&client, target, Some("global")).await == rounds).then_some(());
        eventually("the index to have all items", LIMIT, has_all).await;
    }
    cluster.assert_sound();
}
