//! The disk of one node is replaced by an empty one, or becomes full: the other nodes continue, and nothing is lost.

use std::fs::{self, File};
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use aws_sdk_dynamodb::types::{AttributeValue, InputFormat};
use serde_json::Value;
use stator_e2e::client::{KeyAttribute, make_table, table_request};
use stator_e2e::cluster::Cluster;
use stator_e2e::disk::Disk;
use stator_e2e::random::{Random, seed};
use stator_e2e::run::is_root;
use stator_e2e::wait::{eventually, until_ok};

use super::NODES;
use super::load::Load;
use crate::backups::{back_up, until_available};
use crate::transfer::import_request;

/// Replicas and votes are replaced one after the other.
const REPAIR_LIMIT: Duration = Duration::from_secs(120);
/// Room for a node, the reserve that it keeps, and what else takes space.
const SMALL: &str = "1g";
/// Less than a node keeps free.
const LITTLE: u64 = 100 << 20;
/// The node with the small disk.
const FULL: usize = 0;

/// A field of each node, from `stator-node admin nodes`.
pub(crate) async fn nodes(cluster: &Cluster, asked: usize) -> Vec<Value> {
    let nodes = cluster.admin(asked, "nodes").await;
    nodes.pointer("/nodes").and_then(Value::as_array).expect("there are nodes").clone()
}

/// Waits until every partition, and the catalog, has as many members as before.
pub(crate) async fn until_repaired(cluster: &Cluster, asked: usize, limit: Duration) {
    eventually("everything to be replicated again", limit, async || {
        let status = cluster.admin(asked, "status").await;
        let is_none = |count| status.pointer(count).and_then(Value::as_u64) == Some(0);
        let is_whole = is_none("/partitions/underReplicated") && is_none("/partitions/changing");
        let nodes = nodes(cluster, asked).await;
        let votes = |it: &&Value| {
            let says = |field, value: &str| it.get(field).is_some_and(|said| said == value);
            says("role", "VOTER") && says("state", "ACTIVE")
        };
        let is_safe = nodes.iter().filter(votes).count() == usize::from(NODES);
        (is_whole && is_safe).then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_disk_is_replaced_by_an_empty_one_and_every_acknowledged_write_is_there() {
    let seed = seed();
    println!("STATOR_SEED={seed}");
    let mut random = Random::new(seed);
    let mut cluster = Cluster::start(NODES).await;
    let load = Load::start(&cluster, &mut random).await;
    for at in 0..cluster.size() {
        load.watch().until_acknowledged(200).await;
        cluster.kill(at).await;
        fs::remove_dir_all(cluster.data(at)).expect("the files can go");
        let asked = (at + 1) % cluster.size();
        cluster.admin(asked, &format!("lost node-{at} --yes")).await;
        cluster.start_again(at).await;
        until_repaired(&cluster, asked, REPAIR_LIMIT).await;
    }
    let figures = load.end_and_compare(&cluster).await;
    cluster.assert_sound();
    figures.report("cluster-disks-replaced", seed, u64::from(NODES));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_with_a_damaged_log_says_so_and_is_replaced_alone() {
    let mut cluster = Cluster::start(NODES).await;
    let load = Load::start(&cluster, &mut Random::new(seed())).await;
    load.watch().until_acknowledged(200).await;
    cluster.kill(0).await;
    for file in fs::read_dir(cluster.data(0).join("log")).unwrap() {
        File::options().write(true).open(file.unwrap().path()).unwrap().set_len(40).unwrap();
    }
    assert_eq!(cluster.refused_starts(&[0]).await, [Some(65)]);
    assert!(cluster.site(0).log().contains("`stator-node admin replace NAME`"));

    until_ok(REPAIR_LIMIT, async || cluster.try_admin(2, "replace node-0").await).await;
    let refusal = cluster.try_admin(2, "replace node-1").await.unwrap_err();
    assert!(
        refusal.contains("node-0") && refusal.contains("one node is replaced at a time"),
        "{refusal}"
    );
    fs::remove_dir_all(cluster.data(0)).unwrap();
    cluster.start_again(0).await;
    until_repaired(&cluster, 1, REPAIR_LIMIT).await;
    load.end_and_compare(&cluster).await;
    cluster.assert_sound();
}

/// Moves the files of a node to a small disk of their own.
async fn move_to_small_disk(cluster: &mut Cluster, at: usize) -> Disk {
    cluster.stop(at).await;
    let data = cluster.data(at);
    let disk = Disk::mount(&data.with_file_name("small"), SMALL);
    let moved = disk.path().join("data");
    let copied = Command::new("cp").arg("-a").args([&data, &moved]).status();
    assert!(copied.is_ok_and(|status| status.success()), "the files can be copied");
    fs::remove_dir_all(&data).expect("the files can go");
    std::os::unix::fs::symlink(Path::new(&moved), &data).expect("the link can be made");
    cluster.start_again(at).await;
    disk
}

/// Each partition and its leader.
pub(crate) async fn leaders(cluster: &Cluster, asked: usize) -> Vec<(String, Option<Value>)> {
    let answer = cluster.admin(asked, "partitions").await;
    let partitions = answer.pointer("/partitions").and_then(Value::as_array);
    let leader = |it: &Value| {
        let id = it.get("id").and_then(Value::as_str).expect("a partition has an id");
        (id.to_owned(), it.get("leader").cloned())
    };
    partitions.expect("there are partitions").iter().map(leader).collect()
}

/// Has a node lead every partition.
async fn lead_all(cluster: &Cluster, at: usize) {
    for (partition, _) in leaders(cluster, at).await {
        cluster.admin(at, &format!("lead {partition} node-{at}")).await;
    }
    eventually("one node to lead everything", REPAIR_LIMIT, async || {
        let leaders = leaders(cluster, at).await;
        let (_, first) = leaders.first()?;
        leaders.iter().all(|(_, leader)| leader == first && leader.is_some()).then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_disk_stops_no_table() {
    if !is_root("mount file systems") {
        return;
    }
    let seed = seed();
    println!("STATOR_SEED={seed}");
    let mut random = Random::new(seed);
    let mut cluster = Cluster::start(NODES).await;
    let load = Load::start(&cluster, &mut random).await;
    let disk = move_to_small_disk(&mut cluster, FULL).await;
    load.watch().first_of_each_table().await;

    lead_all(&cluster, FULL).await;

    // Nearly full: other nodes take new data, and clients of this node notice nothing.
    disk.burden(Some(disk.left().saturating_sub(LITTLE) >> 20));
    load.watch().first_of_each_table().await;
    let name = Value::from(format!("node-{FULL}"));
    let own = nodes(&cluster, FULL).await.into_iter().find(|it| it.get("name") == Some(&name));
    let own = own.and_then(|it| it.get("id").cloned());
    let leaders = leaders(&cluster, FULL).await;
    assert!(leaders.iter().all(|(_, leader)| *leader != own), "{leaders:?}");

    // Full: the node may have to end, and the others continue.
    disk.burden(None);
    load.watch().until_acknowledged(500).await;
    load.watch().first_of_each_table().await;
    disk.relieve();
    if !cluster.is_running(FULL) {
        cluster.bury(FULL);
        cluster.start_again(FULL).await;
    }
    let figures = load.end_and_compare(&cluster).await;
    cluster.assert_sound();
    figures.report("cluster-disk-full", seed, 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_follower_that_a_quorum_needs_does_not_fill_its_disk_to_the_end() {
    if !is_root("mount file systems") {
        return;
    }
    let mut cluster = Cluster::start(NODES).await;
    make_table(&cluster.retrying_client(), "Notes", KeyAttribute::new("id", 'S'), None).await;
    let disk = move_to_small_disk(&mut cluster, FULL).await;
    cluster.kill(2).await;
    let client = cluster.clients_without_retries().remove(1);
    let key = |id: u32| AttributeValue::S(id.to_string());
    let put = async |id| {
        let answer = client.put_item().table_name("Notes").item("id", key(id)).send().await;
        answer.map_err(|error| format!("{error:?}"))
    };
    // A delete of an absent item needs no entry.
    let mut stored = 1..500;
    for id in 0..stored.end {
        until_ok(REPAIR_LIMIT, async || put(id).await).await;
    }
    let mut delete = async || {
        let id = stored.next().expect("an item is left");
        client.delete_item().table_name("Notes").key("id", key(id)).send().await
    };
    let leave = |bytes: u64| disk.burden(Some(disk.left().saturating_sub(bytes) >> 20));

    leave(3 * LITTLE / 2);
    eventually("new data to be refused", REPAIR_LIMIT, async || {
        put(0).await.err().filter(|error| error.contains("Too many nodes of this partition"))
    })
    .await;
    delete().await.expect("deletes go on");

    leave(LITTLE / 2);
    eventually("the node to take no entries", REPAIR_LIMIT, async || delete().await.err()).await;
    let get = client.get_item().table_name("Notes").key("id", key(0));
    assert!(get.consistent_read(true).send().await.expect("reads go on").item.is_some());

    disk.relieve();
    until_ok(REPAIR_LIMIT, async || put(0).await).await;
    cluster.assert_sound();
    drop(cluster);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_request_is_refused_while_a_leader_with_a_full_disk_hands_over() {
    if !is_root("mount file systems") {
        return;
    }
    let mut cluster = Cluster::start(NODES).await;
    let key = KeyAttribute::new("id", 'S');
    let (store, client) = (tempfile::tempdir().unwrap(), cluster.retrying_client());
    cluster.admin(0, &format!("object-store put default file://{}", store.path().display())).await;
    make_table(&client, "Notes", key, None).await;
    let backup = back_up(&client, "Notes").await;
    until_available(&client, &backup).await;
    let disk = move_to_small_disk(&mut cluster, FULL).await;
    let order = format!("lead p0 node-{FULL}");
    until_ok(REPAIR_LIMIT, async || cluster.try_admin(FULL, &order).await).await;
    lead_all(&cluster, FULL).await;

    disk.burden(Some(disk.left().saturating_sub(LITTLE) >> 20));
    eventually("the node to notice", REPAIR_LIMIT, async || {
        nodes(&cluster, FULL).await.into_iter().find(|it| it["diskFull"] == true)
    })
    .await;
    let clients = cluster.clients_without_retries();
    let put = |at: usize| {
        let put = clients[at].put_item().table_name("Notes");
        put.item("id", AttributeValue::S(at.to_string())).send()
    };
    let create = table_request(&clients[FULL], "Later", key, None).send();
    let restore = clients[FULL].restore_table_from_backup().backup_arn(backup);
    let restore = restore.target_table_name("Restored").send();
    let import = import_request(&clients[FULL], "Imported", "notes/", InputFormat::Csv).send();
    let (local, forwarded, created, restored, imported) =
        tokio::join!(put(FULL), put(FULL + 1), create, restore, import);
    let errors = (local.err(), forwarded.err(), created.err(), restored.err(), imported.err());
    assert!(matches!(errors, (None, None, None, None, None)), "{errors:?}");
    cluster.assert_sound();
    drop(cluster);
}
