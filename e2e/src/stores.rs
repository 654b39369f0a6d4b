//! A database that archives to a real object store, and what tests ask of it.
//!
//! A [`Store`] always has credentials and an endpoint on this machine: without them a node would ask a cloud.

pub mod load;
pub mod moto;

use std::process::Output;
use std::time::{Duration, SystemTime};

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::primitives::DateTime;
use aws_sdk_dynamodb::types::{PointInTimeRecoverySpecification, TableStatus};
use serde_json::Value;
use tokio::process::Command;

use self::load::Digest;
use crate::client::{client, make_table, status};
use crate::cluster::Cluster;
use crate::site::{Node, Site, binary};
use crate::writers::PK;

/// The table that is archived.
pub const TABLE: &str = "orders";
/// The bucket that every server of the tests has.
pub const BUCKET: &str = "archive";
/// How long to wait for an archive or a restore, unless the table is large.
pub const LIMIT: Duration = Duration::from_secs(180);

/// How a node reaches an object store.
#[derive(Clone, Debug)]
pub struct Store {
    /// `s3`, `gs` or `az`.
    pub scheme: &'static str,
    /// The URL of its server.
    pub endpoint: String,
    /// By the names of the cloud's variables.
    pub credentials: Vec<(&'static str, String)>,
}

impl Store {
    /// An S3 server, and an access key of it.
    pub fn s3(endpoint: &str, (id, secret): (&str, &str)) -> Self {
        let credentials = [("AWS_ACCESS_KEY_ID", id), ("AWS_SECRET_ACCESS_KEY", secret)];
        let credentials = credentials.map(|(name, value)| (name, value.to_owned())).to_vec();
        Self { scheme: "s3", endpoint: endpoint.to_owned(), credentials }
    }
}

/// A node on its own that has the table [`TABLE`].
#[derive(Debug)]
pub struct Database {
    // Before the site: a process ends before its files go.
    node: Node,
    site: Site,
    admin: String,
    /// Its client.
    pub client: Client,
    /// How long to wait for its archive, or for a restore.
    pub limit: Duration,
}

impl Database {
    /// Starts `dev` on an empty place, and makes its table.
    ///
    /// # Panics
    /// If it does not serve.
    pub async fn start(site: Site) -> Self {
        let database = Self::on(site).await;
        make_table(&database.client, TABLE, PK, None).await;
        database
    }

    /// Starts `dev` on the files that are there.
    ///
    /// # Panics
    /// If it does not serve.
    pub async fn on(site: Site) -> Self {
        let mut node = site.start().await;
        assert!(node.line().await.starts_with("data "));
        let line = node.line().await;
        let admin = line.split_whitespace().find_map(|word| word.strip_prefix("http://"));
        let admin = admin.expect("it prints the address for operators").to_owned();
        Self { client: client(&node), node, site, admin, limit: LIMIT }
    }

    /// Starts `serve` with these lines at the end of its configuration, and makes its table. It has no object store.
    ///
    /// # Panics
    /// If it does not serve.
    pub async fn serve(more: &str) -> Self {
        let (node, site, admin) = Cluster::start_configured(1, more).await.into_only();
        let client = client(&node);
        make_table(&client, TABLE, PK, None).await;
        Self { client, node, site, admin: admin.to_string(), limit: LIMIT }
    }

    /// Replaces the process of [`serve`](Self::serve) by a new one.
    ///
    /// # Panics
    /// If it does not serve.
    pub async fn serve_again(self) -> Self {
        let (admin, limit) = (self.admin.clone(), self.limit);
        let site = self.stop().await;
        let node = site.start().await;
        Self { client: client(&node), node, site, admin, limit }
    }

    /// Ends it, and returns its files.
    ///
    /// # Panics
    /// If it has panicked, or ends with a failure.
    pub async fn stop(self) -> Site {
        assert!(self.node.stop().await.success());
        self.site.assert_no_panic();
        self.site
    }

    /// Its files and its log.
    pub const fn site(&self) -> &Site {
        &self.site
    }

    /// The number of its process.
    pub fn process(&self) -> u32 {
        self.node.process()
    }

    /// The URL for clients.
    pub fn endpoint(&self) -> String {
        self.node.endpoint()
    }

    /// `host:port` of its admin API.
    pub fn admin_address(&self) -> &str {
        &self.admin
    }

    /// Runs `stator-node admin`, and returns what it prints, also if it fails: null if it succeeds without a word.
    ///
    /// # Panics
    /// If it prints anything else than JSON.
    pub async fn admin(&self, ask: &str) -> (bool, Value) {
        let output = self.run_admin(ask, &[]).await;
        if output.status.success() && output.stdout.is_empty() {
            return (true, Value::Null);
        }
        let printed = serde_json::from_slice(&output.stdout);
        (output.status.success(), printed.unwrap_or_else(|_| panic!("{ask}: {output:?}")))
    }

    async fn run_admin(&self, ask: &str, variables: &[(&str, String)]) -> Output {
        let mut command = Command::new(binary());
        command.args(["admin", "--json", "--address", &self.admin]).args(ask.split_whitespace());
        command.envs(variables.iter().cloned()).env_remove("AWS_SESSION_TOKEN");
        command.kill_on_drop(true).output().await.expect("the binary can be started")
    }

    /// Declares the store `default` until it works: a server may listen before it can store anything.
    pub async fn declare(&self, store: &Store, options: &str) {
        let works =
            async || self.try_declare(store, options).await.map_err(|why| println!("{why}")).ok();
        self.until("the store to work", works).await;
    }

    /// Declares it once, with packs of a second and these further options.
    ///
    /// # Errors
    /// What is printed if it is refused, or if it is declared and does not work.
    pub async fn try_declare(&self, store: &Store, options: &str) -> Result<(), String> {
        let Store { scheme, endpoint, credentials } = store;
        let ask = format!(
            "object-store put default {scheme}://{BUCKET}/shop --endpoint {endpoint} --region us-east-1 \
             --credentials-from-env --upload-every 1s {options}"
        );
        let Output { status, stdout, stderr } = self.run_admin(&ask, credentials).await;
        let printed = || String::from_utf8_lossy(&[stdout, stderr].concat()).into_owned();
        status.success().then_some(()).ok_or_else(printed)
    }

    /// Enables point-in-time recovery, and waits until the archive has all items.
    ///
    /// # Panics
    /// If it is refused, or takes too long.
    pub async fn enable_recovery(&self) {
        let enabled = PointInTimeRecoverySpecification::builder();
        let enabled = enabled.point_in_time_recovery_enabled(true).build().expect("complete");
        let update = self.client.update_continuous_backups().table_name(TABLE);
        update.point_in_time_recovery_specification(enabled).send().await.expect("it is enabled");
        self.until("the first base", async || {
            self.recovery().await.get("window").filter(|it| it.is_object()).map(drop)
        })
        .await;
    }

    /// What the admin API says of the recovery of the table.
    ///
    /// # Panics
    /// If the table has none.
    pub async fn recovery(&self) -> Value {
        let (_, printed) = self.admin("tables").await;
        let mut tables = printed.get("tables").and_then(Value::as_array).into_iter().flatten();
        let table = tables.find(|it| it.get("name").is_some_and(|name| name == TABLE));
        table.and_then(|it| it.get("recovery")).expect("the table has recovery").clone()
    }

    /// Whether the archive has this second.
    ///
    /// # Panics
    /// If the table cannot be described.
    pub async fn has_archived(&self, second: DateTime) -> bool {
        let described = self.client.describe_continuous_backups().table_name(TABLE).send().await;
        let described = described.expect("it is described").continuous_backups_description;
        let recovery = described.and_then(|it| it.point_in_time_recovery_description);
        recovery.and_then(|it| it.latest_restorable_date_time).is_some_and(|it| it >= second)
    }

    /// Waits until it does.
    pub async fn until_archived(&self, second: DateTime) {
        self.until("the archive to catch up", async || {
            self.has_archived(second).await.then_some(())
        })
        .await;
    }

    /// Begins to restore a second into a new table.
    ///
    /// # Errors
    /// Why it is refused.
    pub async fn begin_restore(&self, second: DateTime, target: &str) -> Result<(), String> {
        let restore = self.client.restore_table_to_point_in_time().source_table_name(TABLE);
        let begun = restore.target_table_name(target).restore_date_time(second).send().await;
        begun.map(drop).map_err(|error| error.into_service_error().to_string())
    }

    /// What the table had at a second, by a restore. The new table is deleted again.
    ///
    /// # Panics
    /// If it cannot be restored.
    pub async fn restored(&self, second: DateTime) -> Digest {
        let target = format!("restored-{}", second.secs());
        self.until_archived(second).await;
        self.begin_restore(second, &target).await.expect("the second can be restored");
        self.until_active(&target).await;
        self.take(&target).await
    }

    /// Waits until a table has all its items.
    ///
    /// # Panics
    /// If that takes too long.
    pub async fn until_active(&self, table: &str) {
        self.until(&format!("{table} to be ACTIVE"), async || {
            (status(&self.client, table).await == Some(TableStatus::Active)).then_some(())
        })
        .await;
    }

    /// Reads a table, and deletes it.
    ///
    /// # Panics
    /// If either is refused.
    pub async fn take(&self, table: &str) -> Digest {
        let digest = Digest::of_table(&self.client, table).await;
        self.client.delete_table().table_name(table).send().await.expect("it can be deleted");
        digest
    }

    /// As [`eventually`](crate::wait::eventually), for probes that cost a process or an upload.
    ///
    /// # Panics
    /// After the limit.
    pub async fn until<T>(&self, what: &str, mut probe: impl AsyncFnMut() -> Option<T>) -> T {
        let mut turns = tokio::time::interval(Duration::from_millis(250));
        turns.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        crate::wait::eventually(what, self.limit, async || {
            turns.tick().await;
            probe().await
        })
        .await
    }
}

/// A second that begins after all that was done so far, and before all that is done next.
#[expect(clippy::disallowed_methods, reason = "a client names a second by its own clock")]
pub async fn next_second() -> DateTime {
    let now = || DateTime::from(SystemTime::now());
    let second = DateTime::from_secs(now().secs() + 1);
    let has_begun = async || (now() > second).then_some(second);
    crate::wait::eventually("the next second", LIMIT, has_begun).await
}
