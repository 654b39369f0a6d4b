//! The archive in an S3 server, that of moto: outages, new keys, damaged objects, and clusters that share a bucket.

use std::collections::HashSet;
use std::fs;
use std::process::Command;

use serde_json::{Value, json};
use stator_e2e::site::Site;
use stator_e2e::stores::load::Load;
use stator_e2e::stores::moto::{Moto, Objects};
use stator_e2e::stores::{BUCKET, Database, Store, TABLE, next_second};

use crate::clients::{client_programs, output_of};

const HOUR_MILLIS: u64 = 60 * 60 * 1000;

async fn moto() -> (Moto, Store) {
    let mut moto = Moto::start(&client_programs()).await;
    let (_, store) = moto.new_key().await;
    (moto, store)
}

/// A table with items in a base, and a load of it.
async fn archived(store: &Store, series: u8) -> (Database, Load) {
    let (database, mut load) =
        (Database::start(Site::new()).await, Load::new(series, 200, Some(400)));
    database.declare(store, "").await;
    load.write(&database.client, 100).await;
    database.enable_recovery().await;
    (database, load)
}

/// How many items have 16 bytes of their noise in some object.
fn readable(load: &Load, objects: &Objects) -> usize {
    let pieces: HashSet<_> = objects.values().flat_map(|bytes| bytes.windows(16)).collect();
    load.items().filter(|(_, noise)| noise.chunks(16).any(|it| pieces.contains(it))).count()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn writes_go_on_while_the_store_is_stopped_and_the_admin_api_says_since_when_and_why() {
    let (mut moto, store) = moto().await;
    // On a disk that is nearly full, changes wait for a minute only.
    let database = Database::start(Site::in_memory()).await;
    database.declare(&store, "").await;
    database.enable_recovery().await;
    let before = next_second().await;
    moto.ask("stop").await;

    let mut load = Load::new(0, 200, Some(16));
    load.write(&database.client, 1).await;
    let first = next_second().await;
    // An archive counts as behind after a minute.
    let is_behind =
        async || Some(database.recovery().await["behind"].take()).filter(Value::is_object);
    let behind = load
        .during(&database.client, async |_| database.until("the report", is_behind).await)
        .await;
    let since = behind["since"].as_u64().unwrap();
    let [earliest, latest] =
        [before, first].map(|it| u64::try_from(it.to_millis().unwrap()).unwrap());
    assert!((earliest..=latest).contains(&since), "{behind} is not in {earliest}..={latest}");
    assert_eq!((behind["keptUntil"].as_u64().unwrap() - since) / HOUR_MILLIS, 24, "{behind}");
    let why = behind["why"].as_str().unwrap();
    assert!(why.contains(&store.endpoint) && why.contains("Connection refused"), "{why}");
    let (in_outage, expected) = (next_second().await, load.digest());

    load.during(&database.client, async |written| {
        moto.ask("start").await;
        written.more(16).await;
    })
    .await;
    assert_eq!(database.restored(in_outage).await, expected);
    assert_eq!(database.restored(next_second().await).await, load.digest());
    let recovery = database.recovery().await;
    assert_eq!([&recovery["behind"], &recovery["gap"]], [&Value::Null; 2]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn credentials_and_keys_are_rotated_under_load_and_no_item_can_be_read_in_the_bucket() {
    let mut moto = Moto::start(&client_programs()).await;
    let ((old_id, old), (_, new)) = (moto.new_key().await, moto.new_key().await);
    let mut site = Site::new();
    site.add_argument("--nodes=3");
    let (database, ring) = (Database::start(site).await, tempfile::tempdir().unwrap());
    let (with_ring, key) =
        (format!("--key-ring {}", ring.path().display()), |number| ring.path().join(number));
    fs::write(key("1"), "a1".repeat(32)).unwrap();
    database.declare(&old, &with_ring).await;
    let mut load = Load::new(0, 400, Some(100));
    load.write(&database.client, 100).await;
    database.enable_recovery().await;
    load.write(&database.client, 50).await;
    let (under_old_key, expected) = (next_second().await, load.digest());
    database.until_archived(under_old_key).await;

    let needed = async || {
        database.admin("object-store list").await.1["objectStores"][0]["keysNeeded"].take()
    };
    load.during(&database.client, async |written| {
        let refusal = database.try_declare(&old, "").await.unwrap_err();
        assert!(refusal.contains("keyRing.1: the archive needs this key"), "{refusal}");
        fs::write(key("2"), "b2".repeat(32)).unwrap();
        database.declare(&new, &with_ring).await;
        moto.ask(&format!("revoke {old_id}")).await;
        database
            .until("key 1 to be unused", async || (needed().await == json!([2])).then_some(()))
            .await;
        fs::remove_file(key("1")).unwrap();
        database.declare(&new, &with_ring).await;
        written.more(50).await;
    })
    .await;
    assert_eq!(database.restored(under_old_key).await, expected);
    assert_eq!(database.restored(next_second().await).await, load.digest());
    assert_eq!(readable(&load, &moto.objects().await), 0);
    let problem = database.try_declare(&old, &with_ring).await.unwrap_err();
    assert!(problem.contains("InvalidAccessKeyId"), "{problem}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_check_names_each_object_that_is_damaged_or_missing() {
    let (mut moto, store) = moto().await;
    let (database, mut load) = archived(&store, 0).await;
    for _ in 0..3 {
        load.write(&database.client, 30).await;
        database.until_archived(next_second().await).await;
    }
    let second = next_second().await;
    assert_eq!(database.restored(second).await, load.digest());
    let (is_sound, found) = database.admin("archive check").await;
    assert!(is_sound && found["unreadable"] == json!([]), "{found}");

    let objects = moto.objects().await;
    // Without a key ring. So the test of encryption would find an item that can be read.
    assert_eq!(readable(&load, &objects), load.items().count());
    let with_items =
        |part| objects.iter().filter(move |(name, bytes)| name.contains(part) && bytes.len() > 500);
    let (packs, parts): (Vec<_>, Vec<_>) =
        (with_items("/log/").collect(), with_items("/parts/").collect());
    let flipped =
        |bytes: &[u8], at: usize| [&bytes[..at], &[bytes[at] ^ 1], &bytes[at + 1..]].concat();
    let damaged = [
        (packs[0].0, Some(flipped(packs[0].1, packs[0].1.len() - 100))),
        (packs[1].0, Some(flipped(packs[1].1, 20))),
        (packs[2].0, Some(packs[2].1[..packs[2].1.len() - 1].to_vec())),
        (parts[0].0, None),
    ];
    for (name, bytes) in &damaged {
        moto.set(name, bytes.as_deref()).await;
    }
    let (is_sound, found) = database.admin("archive check").await;
    let texts = found["unreadable"].as_array().unwrap();
    assert!(!is_sound && texts.len() == damaged.len(), "{found}");
    for (name, bytes) in &damaged {
        let how = if bytes.is_some() { "damaged" } else { "missing" };
        let text = format!("object {} is {how}", name.strip_prefix("shop/").unwrap());
        assert!(texts.iter().any(|it| it.as_str().unwrap().starts_with(&text)), "{text}: {found}");
    }

    for (name, _) in damaged {
        moto.set(name, Some(&objects[name])).await;
    }
    let (is_sound, found) = database.admin("archive check").await;
    assert!(is_sound, "{found}");
    assert_eq!(database.restored(second).await, load.digest());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_clusters_with_one_prefix_and_one_table_name_restore_their_own_items() {
    let (mut moto, store) = moto().await;
    let ((one, mut first), (other, mut second)) =
        tokio::join!(archived(&store, 1), archived(&store, 2));
    tokio::join!(first.write(&one.client, 200), second.write(&other.client, 200));
    let now = next_second().await;
    assert_ne!(first.digest(), second.digest());
    assert_eq!(
        tokio::join!(one.restored(now), other.restored(now)),
        (first.digest(), second.digest())
    );
    let objects = moto.objects().await;
    let clusters: HashSet<_> = objects.keys().filter_map(|name| name.split('/').nth(1)).collect();
    assert_eq!(clusters.len(), 2, "{clusters:?}");
    for cluster in clusters {
        let (is_sound, found) = one.admin(&format!("archive check --cluster {cluster}")).await;
        assert!(is_sound && found["restorable"][0].is_object(), "{found}");
    }
    one.site().assert_quiet();
    other.site().assert_quiet();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_on_a_copy_of_the_files_of_another_uploads_nothing_and_says_archive_taken() {
    let (mut moto, store) = moto().await;
    let (original, mut load) = archived(&store, 1).await;
    let (site, copy) = (original.stop().await, Site::new());
    assert!(
        Command::new("cp").arg("-a").args([site.data(), copy.data()]).status().unwrap().success()
    );
    let original = Database::on(site).await;
    load.write(&original.client, 50).await;
    original.until_archived(next_second().await).await;

    let (copy, mut other) = (Database::on(copy).await, Load::new(2, 200, Some(400)));
    other.write(&copy.client, 50).await;
    let is_taken = async || copy.site().log().contains("ArchiveTaken: a past state").then_some(());
    copy.until("ArchiveTaken in the log", is_taken).await;
    other.write(&copy.client, 50).await;
    assert_eq!(readable(&other, &moto.objects().await), 0);
    assert_eq!(original.restored(next_second().await).await, load.digest());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_object_of_an_export_has_its_key_of_kms() {
    let mut moto = Moto::start(&client_programs()).await;
    let (id, store) = moto.new_key().await;
    let (database, _) = archived(&store, 1).await;
    let export = database
        .client
        .export_table_to_point_in_time()
        .table_arn(TABLE)
        .s3_bucket(BUCKET)
        .s3_prefix("out");
    let begun =
        export.s3_sse_algorithm("KMS".into()).s3_sse_kms_key_id("alias/lake").send().await.unwrap();
    let describe = database
        .client
        .describe_export()
        .set_export_arn(begun.export_description.unwrap().export_arn);
    let manifest = async || describe.clone().send().await.ok()?.export_description?.export_manifest;
    database.until("the end of the export", manifest).await;
    let script = "import boto3, sys; bucket = boto3.resource('s3', endpoint_url=sys.argv[1]).Bucket('archive'); \
        print({it.Object().ssekms_key_id for it in bucket.objects.filter(Prefix='out')})";
    let (_, secret) = store.credentials.iter().find(|(_, value)| *value != id).unwrap();
    let python = client_programs().join("python");
    let (keys, _) =
        output_of(&python, &["-c", script, moto.endpoint()], moto.endpoint(), (&id, secret)).await;
    assert_eq!(keys.trim(), "{'alias/lake'}");
}
