//! Many lightly written tables share their packs, and come back from them at each stage.

use std::collections::BTreeMap;
use std::path::Path;

use stator_e2e::client::make_table;
use stator_e2e::cluster::Cluster;
use stator_e2e::run::{cases, evidence};
use stator_e2e::wait::eventually;
use stator_e2e::writers::{PK, SK};

use super::{CONFIGURATION, LIMIT, id, put_store, run, until_uploaded};
use crate::backups::{Rounds, enable_recovery, files, read, write};

const ROUNDS: u64 = 4;

/// Restores all tables into a new cluster, and compares them.
async fn assert_restores(number: u64, folder: &Path, tables: &BTreeMap<String, Rounds>) {
    let cluster = Cluster::start_as(&id(number), 1, "shutdownDelaySeconds: 0\n").await;
    cluster.admin(0, &put_store("default", folder)).await;
    cluster.admin(0, &format!("restore cluster {} --latest", id(1))).await;
    let client = cluster.retrying_client();
    for (name, rounds) in tables {
        let mut restored = read(&client, name, None).await;
        restored.remove(&super::MARKER);
        assert_eq!(restored, *rounds, "{name}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tables_share_packs_until_each_has_its_hour_in_one() {
    let folder = tempfile::tempdir().unwrap();
    let [shared, own] = ["log", "tables"].map(|name| folder.path().join(id(1)).join(name));
    let mut cluster = Cluster::start_as(&id(1), 3, CONFIGURATION).await;
    cluster.admin(0, &put_store("default", folder.path())).await;
    let client = cluster.retrying_client();
    let mut tables: BTreeMap<_, _> =
        (0..cases(20)).map(|number| (format!("shop-{number}"), Rounds::new())).collect();
    for name in tables.keys() {
        make_table(&client, name, PK, Some(SK)).await;
        enable_recovery(&client, name).await;
    }
    until_uploaded(&cluster).await;
    let before = files(&own, ".pack").len();
    for round in 1..=ROUNDS {
        for (name, rounds) in &mut tables {
            write(&client, name, round..round + 2, round, rounds).await;
        }
        if round == 2 {
            cluster.kill(1).await;
            cluster.start_again(1).await;
        }
        until_uploaded(&cluster).await;
    }
    assert_eq!(files(&own, ".pack").len(), before, "no table has stored a pack of its own");
    eventually("a merge", LIMIT, async || files(&shared, ".rolled").pop()).await;
    cluster.kill_all().await;
    assert_restores(2, folder.path(), &tables).await;

    let old = files(&shared, "");
    (0..cluster.size()).for_each(|at| cluster.site(at).set_clock_ahead(3 * 60 * 60));
    cluster.start_all_again().await;
    cluster.admin(0, "clock accept").await;
    let are_gone = async || old.iter().all(|pack| !pack.exists()).then_some(());
    eventually("the shared packs to go", LIMIT * 5, are_gone).await;
    let checked = run(&cluster, "archive check").await;
    assert_eq!(checked.code, Some(0), "{checked:?}");
    cluster.assert_sound();
    cluster.kill_all().await;
    assert_restores(3, folder.path(), &tables).await;
    let rolled = files(&own, ".rolled").len();
    // The writes may have fallen into two hours, and a new leader of the catalog may repeat some work.
    assert!((tables.len()..3 * tables.len()).contains(&rolled), "{rolled}");
    evidence("shared-packs", &[("tables", &tables.len()), ("packs_of_the_roll-up", &rolled)]);
}
