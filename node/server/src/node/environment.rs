//! What the coordination of requests runs on here: the store, the core, clocks and the other nodes.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::sync::{Arc, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join_all;
use stator_archive::{Bucket, BucketError, Scratch};
use stator_catalog::balance::Disk;
use stator_coordinator::{Environment, Lost, Observation, Rpc, Settings, Shared};
use stator_model::lives::LogProgress;
use stator_model::{NodeId, ObjectStore, PartitionId, RemoteCluster, UnixMillis};
use stator_operation::{Operation, ServiceInfo};
use stator_protocol::ApiError;
use stator_replica::{Event, Published};
use stator_store::Engine;
use stator_trigger::{Answer, Call, Target};
use stator_trigger_client::Clients;

use super::{Node, threads};
use crate::regions::Kind;
use crate::{clock, random};

/// With how many partitions a table begins: one serves a node on its own, and more follow by splits.
pub(crate) const PARTITIONS: NonZeroU32 = NonZeroU32::MIN;

impl Environment for Node {
    fn id(&self) -> NodeId {
        self.id
    }

    fn log_progress(&self) -> Arc<LogProgress> {
        Arc::clone(&self.log_progress)
    }

    fn service(&self) -> &ServiceInfo {
        &self.service
    }

    fn settings(&self) -> &Settings {
        &self.settings
    }

    fn shared(&self) -> &Shared {
        &self.shared
    }

    fn engine(&self) -> &dyn Engine {
        &*self.engine
    }

    fn report_unreadable(
        &self,
        partition: PartitionId,
        what: &'static str,
        error: &stator_store::Error,
    ) {
        threads::report_unreadable(partition, what, error);
    }

    fn view<T>(&self, look: impl FnOnce(&Published) -> T) -> T {
        look(&self.picture.load())
    }

    fn send(&self, event: Event) -> bool {
        self.events.send(event).is_ok()
    }

    fn now(&self) -> Duration {
        clock::running()
    }

    fn wall(&self) -> UnixMillis {
        clock::steady(&self.clock)
    }

    fn system_time(&self) -> UnixMillis {
        clock::wall()
    }

    fn secret(&self) -> [u8; 32] {
        random::secret()
    }

    fn first_partitions(&self) -> NonZeroU32 {
        PARTITIONS
    }

    fn sleep(&self, length: Duration) -> impl Future<Output = ()> + Send {
        tokio::time::sleep(length)
    }

    fn yield_now(&self) -> impl Future<Output = ()> + Send {
        // In a task of the executor this wakes it at once, so that it goes to the end of the queue.
        tokio::task::yield_now()
    }

    fn changed(&self, limit: Duration) -> impl Future<Output = ()> + Send {
        self.picture.changed(limit)
    }

    fn is_busy(&self) -> bool {
        self.busy.is_busy()
    }

    async fn read_apart<T: Send + 'static>(
        &self,
        read: impl FnOnce(&dyn Engine) -> T + Send + 'static,
    ) -> Option<T> {
        let engine = Arc::clone(&self.engine);
        tokio::task::spawn_blocking(move || read(&*engine)).await.ok()
    }

    fn all<F>(&self, work: Vec<F>) -> impl Future<Output = Vec<F::Output>> + Send
    where
        F: Future + Send,
        F::Output: Send,
    {
        join_all(work)
    }

    fn is_alone(&self) -> bool {
        self.others.is_none()
    }

    fn is_up(&self, node: NodeId) -> bool {
        self.others.as_ref().is_some_and(|others| others.peers().is_up(node))
    }

    async fn ask(
        &self,
        node: NodeId,
        question: Rpc,
        bytes: Bytes,
        remaining: Duration,
    ) -> Result<Bytes, Lost> {
        match &self.others {
            Some(others) => others.ask(node, question, bytes, remaining).await,
            None => Err(Lost::NotTaken),
        }
    }

    async fn ask_region(
        &self,
        remote: &RemoteCluster,
        bytes: Bytes,
        limit: Duration,
    ) -> Result<Bytes, String> {
        self.dial(remote, (Kind::Tables, &bytes), limit).await
    }

    fn call(&self, target: &Arc<Target>, call: &Call) -> impl Future<Output = Answer> + Send {
        self.shared.state::<Clients>().call(target, call, clock::wall().0 / 1_000)
    }

    fn kinesis(&self) -> Option<(String, BTreeMap<String, String>)> {
        let set = |name: &str| {
            std::env::var(format!("STATOR_KINESIS_{name}")).ok().filter(|it| !it.is_empty())
        };
        let entry = |name| Some((format!("AWS_{name}"), set(name)?));
        Some((
            set("ENDPOINT")?,
            ["ACCESS_KEY_ID", "SECRET_ACCESS_KEY", "SESSION_TOKEN"]
                .into_iter()
                .filter_map(entry)
                .collect(),
        ))
    }

    fn own_store(&self) -> Option<Arc<ObjectStore>> {
        self.own_store.get()?.declared()
    }

    fn connect(&self, store: &ObjectStore) -> Result<Arc<dyn Bucket>, BucketError> {
        let in_memory = self.own_store.get().and_then(|own| own.in_memory(store));
        in_memory.map_or_else(|| stator_bucket::connect(store), Ok)
    }

    fn scratch(&self) -> Scratch {
        Arc::clone(&self.scratch)
    }

    fn has_room(&self) -> Result<(), ApiError> {
        self.space.check(clock::running())
    }

    fn disk(&self) -> Option<Disk> {
        self.space.left_soon().map(|(left, size)| Disk { size, left })
    }

    fn relief(&self) -> Option<u64> {
        self.forecast.lock().unwrap_or_else(PoisonError::into_inner).relief()
    }

    fn may_change(&self, operation: Operation, table: &str) -> Result<(), ApiError> {
        self.owners.allow(operation, table)
    }

    fn note(&self, what: Observation) {
        match what {
            Observation::ReadAtFollower => self.metrics.read_at_follower(),
            Observation::ConsistentReadAtFollower => self.metrics.consistent_read_at_follower(),
            Observation::IndexFed(after) => self.metrics.index_fed(after),
            Observation::Expired => self.metrics.expired(),
            Observation::Conflict => self.metrics.conflict(),
            Observation::WriteInDoubt { partition, leader, why } => {
                let sum_up = |count| tracing::warn!(count, "more writes are in doubt");
                if self.doubts.may_write(sum_up) {
                    let partition = partition.map(tracing::field::display);
                    tracing::warn!(partition, %leader, why, "a write is in doubt");
                }
            }
            Observation::AttemptCancelled => self.metrics.attempt_cancelled(),
            Observation::ChangesOutdated(_) => {}
            Observation::IndexRebuilt { partition, table } => tracing::warn!(
                %partition,
                table,
                "writes were lost when this was recovered: a global index is rebuilt, and cannot be read until then"
            ),
            Observation::Split { partition, table, cause } => {
                tracing::info!(%partition, table, cause = cause.name(), "a partition is split");
                self.metrics.split(cause);
            }
            Observation::TableFollows { table, object } => {
                tracing::info!(
                    table,
                    object,
                    "a table is made, changed or let go as its object says"
                );
            }
            Observation::ArchiveFailed { table, why, is_first } => {
                self.archive_metrics.failed();
                if is_first {
                    tracing::warn!(
                        table,
                        why,
                        "the archive is behind: uploads are tried again, and writes go on"
                    );
                }
            }
            Observation::ArchiveGap { table, from, to } => {
                self.archive_metrics.gap();
                tracing::error!(table, %from, %to, "the archive has a gap: these instants cannot be restored");
            }
            Observation::ArchiveDamaged { table, why } => {
                self.archive_metrics.gap();
                tracing::error!(table, why, "the archive has lost objects: a new base is made");
            }
            Observation::ArchiveDiffers { table, range, items } => {
                tracing::error!(
                    table,
                    range,
                    items,
                    "a table differs from its archive: `admin status` has keys, and says what to do"
                );
            }
            Observation::BackupDamaged { table, id, why } => {
                tracing::error!(table, backup = %id, why, "a backup cannot be restored: bring its objects back, or make another");
            }
            Observation::HousekeepingFailed { about, why, is_first } => {
                self.archive_metrics.housekeeping_failed();
                if is_first {
                    tracing::warn!(
                        about,
                        why,
                        "the archive cannot be kept in order: it is tried again within an hour"
                    );
                }
            }
            Observation::RestoreFailed { table, why, is_first } => {
                self.archive_metrics.failed();
                if is_first {
                    tracing::warn!(
                        table,
                        why,
                        "a restore waits: it is tried again until it is cancelled"
                    );
                }
            }
            Observation::JobDenied { arn, why } => crate::audit::job_denied(&arn, &why),
            Observation::PolicyWarning { table, warning } => tracing::warn!(table, "{warning}"),
            Observation::JobWaits { arn, problem, is_first } => {
                self.archive_metrics.failed();
                if is_first {
                    tracing::warn!(
                        arn,
                        problem,
                        "an export or import waits: it is tried again for a day"
                    );
                }
            }
            Observation::ReplicaDamaged { partition, why } => {
                tracing::error!(%partition, why, "a replica is damaged: it is rebuilt from a healthy one, if there is one");
                self.metrics.damaged();
            }
            Observation::ReplicaRebuilt(partition) => {
                tracing::info!(%partition, "a damaged replica has been replaced");
                self.metrics.rebuilt();
            }
            Observation::Diverged(what) => {
                tracing::error!("{what}");
                self.metrics.diverged();
            }
            Observation::RecordsMissed { trigger, count, what } => {
                tracing::warn!(
                    trigger,
                    count,
                    what,
                    "the target of a trigger has not got some records"
                );
            }
            Observation::TaskFailed { task, why } => {
                tracing::info!(task, why, "a task fails, and is retried");
            }
            Observation::TaskRecovered { task, failures } => {
                tracing::info!(task, failures, "a task works again");
            }
            Observation::Shipped(writes, after) => self.region_metrics.shipped(writes, after),
            Observation::MemberMoved { table, region, phase } => {
                tracing::info!(
                    table,
                    region,
                    ?phase,
                    "a replica of a global table has come further"
                );
            }
            Observation::RegionTrouble { table, region, what } => {
                tracing::warn!(table, region, "{what}")
            }
            Observation::Misunderstood { from, what, error } => {
                tracing::error!(node = %from, error, "{what} of a peer is not understood");
            }
        }
    }
}
