//! The archive in the servers that people run, while these are in trouble. `make check` leaves it out, for they have to be installed
//! first: `.ci/accept stores` does that.

mod emulators;
mod program;
mod relay;
mod s3;

use std::time::Duration;

use stator_e2e::disk::Disk;
use stator_e2e::run::evidence;
use stator_e2e::site::Site;
use stator_e2e::stores::load::Load;
use stator_e2e::stores::{Database, Store, next_second};
use tokio::time::Instant;

use crate::relay::Relay;
use crate::s3::Server;

/// For how long the rate of writes is measured in a trouble, and between two.
const IN_TROUBLE: Duration = Duration::from_secs(8);
const CALM: Duration = Duration::from_secs(4);
const KEYS: u64 = 10_000;

#[derive(Clone, Copy, Debug)]
enum Trouble {
    Killed,
    Stopped,
    Throttled,
    Full,
    WrongCredentials,
}

/// A database, and the server of its archive.
struct Rig {
    /// That of the node. On one that is nearly full, changes wait for a minute only.
    _disk: Disk,
    database: Database,
    relay: Relay,
    server: Server,
}

impl Rig {
    async fn begin(&mut self, trouble: Trouble) {
        let mut store = self.server.store.clone();
        match trouble {
            Trouble::Killed => self.server.program.kill().await,
            Trouble::Stopped => self.server.program.pause(true),
            Trouble::Throttled => {
                store.endpoint.clone_from(&self.relay.endpoint);
                self.database.declare(&store, "").await;
                self.relay.throttle(true);
            }
            Trouble::Full => self.server.disk.burden(None),
            Trouble::WrongCredentials => {
                store.credentials.last_mut().expect("it has a secret").1.push('x');
                let problem = self.database.try_declare(&store, "").await.expect_err("it is wrong");
                assert!(problem.contains("403 Forbidden"), "{problem}");
            }
        }
    }

    async fn end(&mut self, trouble: Trouble) {
        match trouble {
            Trouble::Killed => self.server.program.start().await,
            Trouble::Stopped => self.server.program.pause(false),
            Trouble::Throttled => self.relay.throttle(false),
            Trouble::Full => self.server.disk.relieve(),
            Trouble::WrongCredentials => {}
        }
        self.database.declare(&self.server.store, "").await;
    }
}

/// Each rate is compared with the mean of those before and after its trouble. It is reported: no time is asserted.
async fn through_all_troubles(name: &str, server: Server) {
    use Trouble::{Full, Killed, Stopped, Throttled, WrongCredentials};
    let relay = Relay::start(&server.store.endpoint, |bytes| bytes).await;
    let site = Site::new();
    let disk = Disk::mount(&site.data(), "6g");
    let mut rig = Rig { _disk: disk, database: Database::start(site).await, relay, server };
    let (client, mut load) = (rig.database.client.clone(), Load::new(0, KEYS, None));
    rig.database.declare(&rig.server.store, "").await;
    rig.database.enable_recovery().await;
    load.write(&client, KEYS / 4).await;
    let mut before = load.during(&client, async |written| written.rate(CALM).await).await;
    let (mut ratios, mut states) = (Vec::new(), Vec::new());
    for trouble in [Killed, Stopped, Throttled, Full, WrongCredentials] {
        let rate = load.during(&client, async |written| {
            rig.begin(trouble).await;
            written.rate(IN_TROUBLE).await
        });
        let (rate, second) = (rate.await, next_second().await);
        states.push((second, load.digest()));
        assert!(!rig.database.has_archived(second).await, "{trouble:?} has no effect");
        let ended = Instant::now();
        let after = load.during(&client, async |written| {
            rig.end(trouble).await;
            rig.database.until_archived(second).await;
            rig.database.until_archived(next_second().await).await;
            (ended.elapsed(), written.rate(CALM).await)
        });
        let (took, after) = after.await;
        println!(
            "{name} {trouble:?}: {before:.0}, {rate:.0}, {after:.0} writes/s; caught up in {took:.1?}"
        );
        ratios.push(2.0 * rate / (before + after));
        before = after;
    }
    states.push((next_second().await, load.digest()));
    for (second, expected) in &states {
        assert_eq!(rig.database.restored(*second).await, *expected, "at {second}");
    }
    assert_sound(&rig.database).await;
    let ratios: Vec<_> = ratios.iter().map(|ratio| format!("{ratio:.2}")).collect();
    let rates = format!("{name}_rate_killed/stopped/throttled/full/wrong_credentials");
    let figures = (ratios.join("/"), load.written(), states.len());
    evidence(name, &[(&rates, &figures.0), ("writes", &figures.1), ("equal_restores", &figures.2)]);
}

async fn assert_sound(database: &Database) {
    let (is_sound, found) = database.admin("archive check").await;
    let spans = found.get("restorable").and_then(|it| it.as_array()).map(Vec::len);
    assert!(is_sound && spans == Some(1), "{found}");
    database.site().assert_no_panic();
}

/// A base, packs, a restore and a check.
async fn round_trip(name: &str, store: &Store) {
    let (database, mut load) = (Database::start(Site::new()).await, Load::new(0, KEYS, None));
    database.declare(store, "").await;
    load.write(&database.client, 1_000).await;
    database.enable_recovery().await;
    load.write(&database.client, 1_000).await;
    let expected = load.digest();
    assert_eq!(database.restored(next_second().await).await, expected);
    assert_sound(&database).await;
    evidence(name, &[(&format!("{name}_items_restored"), &expected.items)]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn writes_go_on_and_every_second_is_restored_while_seaweedfs_is_in_trouble() {
    through_all_troubles("SeaweedFS", Server::seaweedfs().await).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn writes_go_on_and_every_second_is_restored_while_garage_is_in_trouble() {
    through_all_troubles("Garage", Server::garage().await).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_table_comes_back_from_azurite() {
    let (_program, store) = emulators::azurite().await;
    round_trip("Azurite", &store).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_table_comes_back_from_fake_gcs_server() {
    let (_program, _relay, store) = emulators::fake_gcs_server().await;
    round_trip("fake-gcs-server", &store).await;
}
