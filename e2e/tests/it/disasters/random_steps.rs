//! Random steps of an operator. After each: what a fresh check calls restorable, a new process restores exactly from the bucket alone,
//! and Stator itself has made nothing unrestorable.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use serde_json::{Value, json};
use stator_e2e::client::{make_table, until_active};
use stator_e2e::cluster::Cluster;
use stator_e2e::random::{Random, seed};
use stator_e2e::run::cases;
use stator_e2e::wait::{eventually, until_ok};
use stator_e2e::writers::{PK, SK};
use tempfile::TempDir;

use super::snapshots::{Snapshot, until_past_state};
use super::{CONFIGURATION, LIMIT, back_up, id, put_store, run, until_uploaded};
use crate::backups::{Rounds, enable_recovery, files, read, write};
use crate::released::admin::ask;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    BackUp,
    Rehearse,
    LoseAllDisks,
    ReuseTheId,
    RemoveAnObject,
    ChangeThePlace,
    RotateKeys,
    Restart,
    LetADayPass,
    PutDisksBack,
    JumpTheClock,
    Scrub,
}

const STEPS: [Step; 12] = [
    Step::BackUp,
    Step::Rehearse,
    Step::LoseAllDisks,
    Step::ReuseTheId,
    Step::RemoveAnObject,
    Step::ChangeThePlace,
    Step::RotateKeys,
    Step::Restart,
    Step::LetADayPass,
    Step::PutDisksBack,
    Step::JumpTheClock,
    Step::Scrub,
];

/// A backup, by the id of its cluster and its own.
type Named = (String, String);

struct World {
    random: Random,
    /// Has the folders `objects` and `ring`.
    root: TempDir,
    cluster: Cluster,
    id: String,
    /// Counts ids, keys and tables.
    numbers: u64,
    items: Rounds,
    /// What each backup has.
    backups: BTreeMap<Named, Rounds>,
    /// Those that the last check called restorable.
    restorable: BTreeSet<Named>,
}

impl World {
    async fn new(seed: u64) -> Self {
        let (root, id) = (tempfile::tempdir().unwrap(), id(1));
        fs::create_dir(root.path().join("ring")).unwrap();
        fs::write(root.path().join("ring/1"), "a1".repeat(32)).unwrap();
        let cluster = Cluster::start_as(&id, 1, CONFIGURATION).await;
        let (items, backups, restorable) = Default::default();
        let random = Random::new(seed);
        let mut world = Self { random, root, cluster, id, numbers: 1, items, backups, restorable };
        world.begin().await;
        world
    }

    fn number(&mut self) -> u64 {
        self.numbers += 1;
        self.numbers
    }

    fn objects(&self) -> PathBuf {
        self.root.path().join("objects")
    }

    fn put_store(&self, folder: &str) -> String {
        let ring = self.root.path().join("ring");
        format!(
            "{} --key-ring {}",
            put_store("default", &self.root.path().join(folder)),
            ring.display()
        )
    }

    /// Another cluster, with the same store.
    async fn other(&self, id: &str) -> Cluster {
        let cluster = Cluster::start_as(id, 1, CONFIGURATION).await;
        run(&cluster, &self.put_store("objects")).await;
        cluster
    }

    /// Gives a new cluster its store, its table and a backup.
    async fn begin(&mut self) {
        self.cluster.admin(0, &self.put_store("objects")).await;
        make_table(&self.cluster.retrying_client(), "orders", PK, Some(SK)).await;
        if self.random.below(3) > 0 {
            enable_recovery(&self.cluster.retrying_client(), "orders").await;
        }
        self.items.clear();
        self.back_up().await;
    }

    /// Goes on with a new cluster of another id.
    async fn begin_anew(&mut self) {
        self.cluster.kill_all().await;
        self.id = id(self.number());
        self.cluster = Cluster::start_as(&self.id, 1, CONFIGURATION).await;
        self.begin().await;
    }

    async fn back_up(&mut self) {
        let (from, round) = (self.random.below(10), self.number());
        let client = self.cluster.retrying_client();
        write(&client, "orders", from..from + 5, round, &mut self.items).await;
        // So that the backup needs shared packs.
        until_uploaded(&self.cluster).await;
        let backup = (self.id.clone(), back_up(&self.cluster, "orders").await);
        self.backups.insert(backup.clone(), self.items.clone());
        self.restorable.insert(backup);
    }

    async fn take(&mut self, step: Step) {
        match step {
            Step::BackUp => self.back_up().await,
            Step::Scrub => {
                // It waits for a new base if an object was removed.
                until_ok(LIMIT, async || self.cluster.try_admin(0, "scrub").await).await;
            }
            Step::Rehearse => {
                let number = self.number();
                let rehearsal = self.other(&id(number)).await;
                let said = run(&rehearsal, &format!("restore cluster {}", self.id)).await;
                let is_restorable = self.restorable.iter().any(|(cluster, _)| *cluster == self.id);
                assert!(said.code == Some(0) || !is_restorable, "{said:?}");
                if said.code == Some(0) {
                    let restored = read(&rehearsal.retrying_client(), "orders", None).await;
                    let expected = self.expected(&said.lines[0]["tables"][0]["state"]);
                    assert!(expected.is_none_or(|it| *it == restored), "{restored:?} {said:?}");
                }
            }
            Step::LoseAllDisks => self.begin_anew().await,
            Step::PutDisksBack => {
                let snapshot = Snapshot::take(&mut self.cluster).await;
                self.back_up().await;
                self.cluster.kill_all().await;
                snapshot.put_back(&self.cluster, 0);
                self.age_objects();
                self.cluster.start_all_again().await;
                until_past_state(&self.cluster).await;
                self.begin_anew().await;
            }
            Step::JumpTheClock => {
                self.cluster.kill_all().await;
                let jump = self.cluster.site(0).let_clock_jump(400 * 24 * 3_600);
                self.cluster.start_all_again().await;
                jump.set(true);
                self.back_up().await;
                self.until_kept_in_order().await;
                jump.set(false);
            }
            Step::ReuseTheId => self.reuse_the_id().await,
            Step::RemoveAnObject => {
                let object = self.random.pick(&files(&self.objects(), "")).clone();
                println!("  {}", object.display());
                // A node may have deleted it meanwhile.
                let _ = fs::remove_file(object);
                self.restorable.clear();
            }
            Step::ChangeThePlace => {
                self.back_up().await;
                let refusal =
                    self.cluster.try_admin(0, &self.put_store("empty")).await.unwrap_err();
                assert!(refusal.contains("the new place does not have"), "{refusal}");
            }
            Step::RotateKeys => {
                let number = self.number();
                let key = self.root.path().join(format!("ring/{number}"));
                fs::write(key, format!("{number:064x}")).unwrap();
                self.cluster.admin(0, &self.put_store("objects")).await;
            }
            Step::Restart => {
                self.cluster.kill_all().await;
                self.cluster.start_all_again().await;
            }
            Step::LetADayPass => {
                self.age_objects();
                self.until_kept_in_order().await;
            }
        }
    }

    /// The items of the state that the restore of the cluster has picked; `None` if the last writes are lost.
    fn expected(&self, state: &Value) -> Option<&Rounds> {
        if let Some(backup) = state["backup"].as_str() {
            return Some(&self.backups[&(self.id.clone(), backup.to_owned())]);
        }
        // No write follows the last backup.
        let last = self.backups.last_key_value();
        last.filter(|(name, _)| self.restorable.contains(name)).map(|(_, items)| items)
    }

    /// A cluster with the id of a lost or a running one tries to back a table up, while all objects are old enough to be deleted.
    async fn reuse_the_id(&mut self) {
        let ids: Vec<_> = self.backups.keys().map(|(cluster, _)| cluster.clone()).collect();
        let id = self.random.pick(&ids).clone();
        self.age_objects();
        let mut namesake = self.other(&id).await;
        make_table(&namesake.retrying_client(), "orders", PK, Some(SK)).await;
        namesake.admin(0, "backup create orders nightly").await;
        let has_tried =
            |line: &str| line.contains("kept in order") && line.contains("ArchiveTaken");
        eventually("the namesake to give up", LIMIT, async || {
            (namesake.site(0).log().lines().filter(|line| has_tried(line)).count() > 1)
                .then_some(())
        })
        .await;
    }

    fn age_objects(&self) {
        for file in files(&self.objects(), "").iter().filter_map(|it| fs::File::open(it).ok()) {
            let stored = file.metadata().and_then(|it| it.modified()).unwrap();
            file.set_modified(stored - Duration::from_hours(24)).unwrap();
        }
    }

    /// Waits for a round of retention: it deletes the old record of a backup that never was, after all tables.
    async fn until_kept_in_order(&self) {
        let record = self.objects().join(&self.id).join("backups/00000000000001-00000001");
        fs::create_dir_all(record.parent().unwrap()).unwrap();
        fs::write(&record, "").unwrap();
        eventually("a round of retention", LIMIT, async || (!record.exists()).then_some(())).await;
    }

    async fn check(&mut self) {
        let number = self.number();
        let fresh = self.other(&id(number)).await;
        // The running cluster checks too, with all that it has in memory.
        let own = run(&self.cluster, "archive check").await;
        assert!(own.lines.iter().all(|table| table["difference"].is_null()), "{own:?}");
        let promises = own.lines.iter().flat_map(|it| it["promises"].as_array().unwrap());
        let kept = promises.filter(|it| it["problem"].is_null() && it["backup"].is_string());
        let named = |cluster: &str, backup: &Value| {
            (cluster.to_owned(), backup.as_str().unwrap().to_owned())
        };
        let mut restorable: BTreeSet<_> = kept.map(|it| named(&self.id, &it["backup"])).collect();
        for contents in run(&fresh, "archive list").await.lines {
            for backup in contents["backups"].as_array().unwrap() {
                let name = named(contents["cluster"].as_str().unwrap(), &backup["id"]);
                restorable.extend((backup["status"] == "AVAILABLE").then_some(name));
            }
        }
        let lost: Vec<_> = self.restorable.difference(&restorable).collect();
        assert!(lost.is_empty(), "Stator has made these unrestorable: {lost:?}");
        for (at, name) in restorable.iter().enumerate() {
            let table = format!("restored-{at}");
            restore(&fresh, &table, name).await;
            assert_eq!(
                read(&fresh.retrying_client(), &table, None).await,
                self.backups[name],
                "{name:?}"
            );
        }
        self.restorable = restorable;
        self.cluster.assert_sound();
    }
}

async fn restore(cluster: &Cluster, table: &str, (of, backup): &Named) {
    let key = |name, role| json!({"attributeName": name, "keyType": role});
    let number = |name| json!({"attributeName": name, "attributeType": "N"});
    let declared = json!({
        "object": format!("shop/{table}"),
        "spec": {
            "billingMode": "PAY_PER_REQUEST",
            "keySchema": [key(PK.name, "HASH"), key(SK.name, "RANGE")],
            "attributeDefinitions": [number(PK.name), number(SK.name)],
        },
        "restoreFrom": {"table": "orders", "cluster": of, "state": {"backup": backup}},
    });
    let request = format!("PUT /v1/tables/{table}");
    let (status, answer) = ask(cluster.address(0).ip(), &request, &declared).await;
    assert_eq!(status, "200", "{of} {backup}: {answer}");
    until_active(&cluster.retrying_client(), table).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_a_check_calls_restorable_comes_back_and_stator_destroys_nothing() {
    let seed = seed();
    println!("STATOR_SEED={seed}");
    let mut world = World::new(seed).await;
    for _ in 0..cases(1) {
        // Each kind once, in any order, and some more.
        let mut steps = STEPS.to_vec();
        steps.extend([(); 6].map(|()| *world.random.pick(&STEPS)));
        while !steps.is_empty() {
            let step = steps.swap_remove(world.random.index(steps.len()));
            println!("{step:?}");
            world.take(step).await;
            world.check().await;
        }
    }
}
