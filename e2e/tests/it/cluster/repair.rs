//! Bits flip in the files of one node, while clients read and write there.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::types::AttributeValue::{N, S};
use stator_e2e::client::make_table;
use stator_e2e::cluster::Cluster;
use stator_e2e::random::{Random, seed};
use stator_e2e::run::{cases, evidence};
use stator_e2e::wait::until_ok;
use stator_e2e::writers::{PK, Writers, put};

const TABLES: u64 = 3;
const ITEMS: u64 = 150;
/// Kilobytes of each.
const UNITS: usize = 20;
/// Files come after a mebibyte, and reads miss the cache.
const MEMORY: &str = "memory: {cacheMib: 1, writeBufferMib: 8}\n";
const LIMIT: Duration = Duration::from_secs(120);
const DAMAGED: &str = "stator_replica_damaged_total";

fn name(table: u64) -> String {
    format!("table-{}", table % TABLES)
}

/// The large files of a store's tables.
fn files(data: &Path) -> Vec<PathBuf> {
    let entries = |folder: PathBuf| fs::read_dir(folder).into_iter().flatten().flatten();
    let tables =
        entries(data.join("store/keyspaces")).flat_map(|it| entries(it.path().join("tables")));
    let large = tables.filter(|it| it.metadata().is_ok_and(|it| it.len() > 200_000));
    let mut found: Vec<_> = large.map(|it| it.path()).collect();
    found.sort();
    found
}

/// `None` if the file is gone.
fn flip(path: &Path, random: &mut Random) -> Option<()> {
    flip_at(path, random.below(fs::metadata(path).ok()?.len()), random)
}

fn flip_at(path: &Path, at: u64, random: &mut Random) -> Option<()> {
    let (file, mut byte) = (File::options().read(true).write(true).open(path).ok()?, [0]);
    file.read_exact_at(&mut byte, at).ok()?;
    file.write_all_at(&[byte[0] ^ 1 << random.below(8)], at).ok()
}

/// Compares all items with what was put.
async fn scan_all(client: &Client, consistent: bool) {
    for table in 0..TABLES {
        let pages =
            client.scan().table_name(name(table)).consistent_read(consistent).into_paginator();
        let items: Vec<_> =
            pages.items().send().try_collect().await.expect("no client gets an error");
        let number =
            |item: &std::collections::HashMap<_, aws_sdk_dynamodb::types::AttributeValue>| {
                item.get(PK.name).and_then(|it| it.as_n().ok()?.parse::<u64>().ok()).expect("a key")
            };
        let filled: Vec<_> = items.iter().filter(|item| number(item) < ITEMS).collect();
        assert_eq!(filled.len() as u64, ITEMS);
        for item in filled {
            let expected = put(client, "", (number(item), table), UNITS);
            assert!(expected.get_item().as_ref() == Some(item), "a wrong item {}", number(item));
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn replicas_that_are_all_damaged_in_different_items_repair_each_other() {
    damage_all_replicas(Scrubs::AfterReads).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn replicas_that_are_all_damaged_repair_each_other_while_scrubs_are_repeated() {
    damage_all_replicas(Scrubs::BesideReads).await;
}

enum Scrubs {
    AfterReads,
    BesideReads,
}

async fn damage_all_replicas(when: Scrubs) {
    let mut cluster = Cluster::start_in_zones(3, MEMORY).await;
    let (client, mut random) = (cluster.retrying_client(), Random::new(seed()));
    make_table(&client, "table", PK, None).await;
    // Nothing repeats, so that no compression makes the files small.
    let mut text = || {
        (0..UNITS << 10)
            .map(|_| char::from(b'0' + u8::try_from(random.below(75)).expect("is small")))
            .collect()
    };
    let texts: Vec<String> = (0..3 * ITEMS).map(|_| text()).collect();
    for (key, text) in texts.iter().enumerate() {
        let put = client.put_item().table_name("table").item(PK.name, N(key.to_string()));
        put.item("text", S(text.clone())).send().await.expect("it is stored");
    }
    let mut damaged = Vec::new();
    for at in 0..3 {
        cluster.stop(at).await;
    }
    // All have their items in the same order, some fifty in a file. So other places have other items, also on encrypted disks.
    for (at, sevenths) in [[1, 2], [3, 4], [5, 6]].into_iter().enumerate() {
        let file = files(&cluster.data(at)).swap_remove(0);
        let bytes = fs::metadata(&file).expect("it is there").len();
        for seventh in sevenths {
            flip_at(&file, bytes * seventh / 7, &mut random).expect("it is there");
        }
        damaged.push(file);
    }
    cluster.start_all_again().await;
    let writer = client.clone();
    let writers = Writers::begin(30, move |at| put(&writer, "table", (1_000 + at % 7, 0), 1));

    let scans = until_ok(LIMIT, async || {
        let pages = client.scan().table_name("table").consistent_read(true).into_paginator();
        pages.items().send().try_collect().await.map_err(|error| format!("{error:?}"))
    });
    let scrubs = until_ok(LIMIT, async || {
        cluster.try_admin(0, "scrub").await?;
        let left = damaged.iter().find(|file| file.exists());
        left.map_or(Ok(()), |file| Err(file.display().to_string()))
    });
    let (all, ()) = match when {
        Scrubs::AfterReads => (scans.await, scrubs.await),
        Scrubs::BesideReads => tokio::join!(scans, scrubs),
    };
    let found: BTreeSet<_> = all.iter().filter_map(|item| item.get("text")?.as_s().ok()).collect();
    assert!(texts.iter().all(|text| found.contains(text)));
    assert_eq!(writers.next(1).await.failed, 0);
    for at in 0..3 {
        assert_eq!(cluster.metric(at, "stator_replica_diverged_total").await, 0.0);
    }
    cluster.assert_sound();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_damaged_file_fails_no_request_and_leaves_the_disk() {
    let seed = seed();
    println!("STATOR_SEED={seed}");
    let (mut cluster, mut random) = (Cluster::start_in_zones(3, MEMORY).await, Random::new(seed));
    let client = cluster.clients().swap_remove(0);
    for table in 0..TABLES {
        make_table(&client, &name(table), PK, None).await;
        for item in 0..ITEMS {
            put(&client, &name(table), (item, table), UNITS).send().await.unwrap();
        }
    }
    let writer = client.clone();
    let writers = Writers::begin(30, move |at| put(&writer, &name(at), (ITEMS + at % 7, 0), 1));
    let (rounds, mut by_scrub) = (cases(8).min(200), 0);
    for round in 0..rounds {
        // The damaged replica leads in every second round.
        for partition in 1..=TABLES {
            let lead = format!("lead p{partition} node-{}", round % 2);
            until_ok(LIMIT, async || cluster.try_admin(0, &lead).await).await;
        }
        let before = cluster.metric(0, DAMAGED).await;
        let file = until_ok(LIMIT, async || {
            let file = random.pick(&files(&cluster.data(0))).clone();
            flip(&file, &mut random).map(|()| file).ok_or_else(String::new)
        })
        .await;
        scan_all(&client, round % 2 == 0).await;
        // The bit may lie where no read comes. The scrub of the week finds it then.
        if cluster.metric(0, DAMAGED).await == before {
            by_scrub += 1;
            let _ = cluster.try_admin(1, "scrub").await;
        }
        until_ok(LIMIT, async || {
            let status = cluster.admin_text(1, "status").await;
            let is_repaired = !file.exists() && !status.contains("failing task");
            is_repaired.then_some(()).ok_or(format!("{}: {status}", file.display()))
        })
        .await;
    }
    scan_all(&client, false).await;
    let tally = writers.next(1).await;
    assert_eq!((tally.failed, tally.throttled), (0, 0));
    let scrub = until_ok(LIMIT, async || cluster.try_admin(2, "scrub").await).await.to_string();
    assert_eq!(scrub.matches(r#""found":[]"#).count(), 3, "{scrub}");
    let rebuilt = cluster.metric(0, "stator_replica_rebuilt_total").await;
    assert!(rebuilt > 0.0 && rebuilt == cluster.metric(0, DAMAGED).await && by_scrub < rounds);
    cluster.assert_sound();
    evidence(
        "damaged-replicas",
        &[("damages", &rounds), ("by_scrub", &by_scrub), ("rebuilt", &rebuilt), ("errors", &0)],
    );
}
