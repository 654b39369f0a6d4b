//! Where coordination runs.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::{Either, select};
use stator_archive::{Bucket, BucketError, Scratch};
use stator_catalog::balance::Disk;
use stator_model::lives::LogProgress;
use stator_model::{NodeId, ObjectStore, PartitionId, RemoteCluster, UnixMillis};
use stator_operation::{Operation, ServiceInfo};
use stator_protocol::ApiError;
use stator_replica::{Event, Published};
use stator_store::Engine;
use stator_trigger::{Answer, Call, Target};

use crate::base::damage;
use crate::{Observation, Settings, Shared};

/// One node, as the functions of this crate see it.
///
/// IMPORTANT: all that takes time goes through here, or through a channel that the core answers. Else the simulator would stand still.
pub trait Environment: Send + Sync + 'static {
    /// This node.
    fn id(&self) -> NodeId;
    /// Its lives, and how far its log is synced.
    fn log_progress(&self) -> Arc<LogProgress>;
    /// What ARNs say.
    fn service(&self) -> &ServiceInfo;
    /// How the node is set.
    fn settings(&self) -> &Settings;
    /// What requests know of each other.
    fn shared(&self) -> &Shared;

    /// The store.
    fn engine(&self) -> &dyn Engine;
    /// Reports that a partition could not be read, as `what`. Ends the process if the error is fatal.
    fn report_unreadable(
        &self,
        partition: PartitionId,
        what: &'static str,
        error: &stator_store::Error,
    );
    /// What was read of a partition; `None` if it could not be read, which is reported as `what`.
    fn readable<T>(
        &self,
        partition: PartitionId,
        what: &'static str,
        read: stator_store::Result<T>,
    ) -> Option<T>
    where
        Self: Sized,
    {
        let report = |error: &stator_store::Error| {
            self.report_unreadable(partition, what, error);
            damage::mark_undecodable(self, error);
        };
        read.inspect_err(report).ok()
    }
    /// Looks at the newest view of the catalog and of the replicas here.
    fn view<T>(&self, look: impl FnOnce(&Published) -> T) -> T;
    /// Hands something to the core; `false` if that has ended.
    fn send(&self, event: Event) -> bool;

    /// A clock that never goes back, and goes on while the machine sleeps: leases are looked at by it.
    fn now(&self) -> Duration;
    /// The time of day by which timestamps are given: steady time.
    fn wall(&self) -> UnixMillis;
    /// What the clock of the machine shows, right or wrong.
    fn system_time(&self) -> UnixMillis;
    /// Random bits that cannot be guessed.
    fn secret(&self) -> [u8; 32];
    /// With how many partitions a table begins.
    fn first_partitions(&self) -> NonZeroU32;

    /// Waits for so long.
    fn sleep(&self, length: Duration) -> impl Future<Output = ()> + Send;
    /// Waits for a newer view, or for `limit`.
    fn changed(&self, limit: Duration) -> impl Future<Output = ()> + Send;
    /// Something else may go on here. On a server it does at any time.
    fn step(&self) -> impl Future<Output = ()> + Send {
        std::future::ready(())
    }
    /// Lets the requests go on first that are ready to.
    fn yield_now(&self) -> impl Future<Output = ()> + Send;
    /// Whether requests need most of the node's time, so that work which can wait should take little.
    fn is_busy(&self) -> bool;
    /// Reads much of the store, on a thread that no request needs. `None` if the node ends first.
    fn read_apart<T: Send + 'static>(
        &self,
        read: impl FnOnce(&dyn Engine) -> T + Send + 'static,
    ) -> impl Future<Output = Option<T>> + Send;

    /// Does all of these side by side.
    fn all<F>(&self, work: Vec<F>) -> impl Future<Output = Vec<F::Output>> + Send
    where
        F: Future + Send,
        F::Output: Send;

    /// Whether this node is the whole cluster.
    fn is_alone(&self) -> bool;
    /// Whether another node is reached.
    fn is_up(&self, node: NodeId) -> bool;
    /// Asks another node; the answer is of use for so long.
    fn ask(
        &self,
        node: NodeId,
        question: Rpc,
        bytes: Bytes,
        remaining: Duration,
    ) -> impl Future<Output = Result<Bytes, Lost>> + Send;

    /// Asks any node of another cluster, which gives it to `regions::answer`. It may take so long.
    ///
    /// # Errors
    /// Why there is no answer, in words that stay the same as long as the cause does. It is not known what was done.
    fn ask_region(
        &self,
        remote: &RemoteCluster,
        bytes: Bytes,
        limit: Duration,
    ) -> impl Future<Output = Result<Bytes, String>> + Send;

    /// Calls the target of a trigger, for as long as that takes.
    fn call(&self, target: &Arc<Target>, call: &Call) -> impl Future<Output = Answer> + Send;
    /// Where the streams of Kinesis are that clients may enable, and the entries of a Secret for them; `None` if an operator has named no place.
    fn kinesis(&self) -> Option<(String, BTreeMap<String, String>)>;

    /// The default object store that the node was started with. One of the catalog takes its place.
    fn own_store(&self) -> Option<Arc<ObjectStore>>;
    /// The client of an object store. Sends no request.
    ///
    /// # Errors
    /// If its settings make no sense.
    fn connect(&self, store: &ObjectStore) -> Result<Arc<dyn Bucket>, BucketError>;
    /// Temporary files.
    fn scratch(&self) -> Scratch;

    /// Whether there is room for more data.
    ///
    /// # Errors
    /// ServiceUnavailable, which says why.
    fn has_room(&self) -> Result<(), ApiError>;
    /// The disk of the store, if it has one.
    fn disk(&self) -> Option<Disk>;
    /// Where the disk is nearly full: one of how many records of streams should go before its time.
    fn relief(&self) -> Option<u64>;
    /// Whether a table may be changed through the API: not if it belongs to a manifest.
    ///
    /// # Errors
    /// The refusal, which says what to do instead.
    fn may_change(&self, operation: Operation, table: &str) -> Result<(), ApiError>;
    /// Takes note of something, for logs and metrics.
    fn note(&self, what: Observation);
}

/// What is asked for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rpc {
    /// To carry out a command on an item.
    Write,
    /// To look up a part of a read.
    Read,
    /// To change tables.
    Control,
    /// Up to where the catalog is committed. Of the node that leads it.
    Catalog,
    /// To have the catalog note what the sender is.
    Register,
    /// What replicas hold.
    Held,
    /// To carry out a command of an operator.
    Operate,
    /// To ask the sender nothing more, for it ends. The answer is empty.
    Leave,
    /// To take what an index is fed.
    Feed,
    /// What replicas hold and serve, one by one.
    Loads,
    /// For units of a table or index. Of the node that has its bank.
    Units,
    /// How far the archive of a table is.
    Archive,
    /// To make the table of rows, or to finish the transactions of a partition.
    Transactions,
    /// How far the partitions of a global table have shipped, or to take in what another region knows of its members.
    Regions,
    /// The status of its tasks.
    Tasks,
    /// To scrub, or for the digest of a replica.
    Scrub,
    /// For its disk and its replicas, or for the plan of the balancer.
    Balance,
    /// For a lease on a target, the position of a trigger, or the status of all.
    Triggers,
    /// For the hottest keys of a table or an index.
    HotKeys,
    /// What the sender must have applied to answer consistent reads.
    ReadIndexes,
    /// For the live and dead bytes of its store, or to compact a table.
    Storage,
}

/// There is no answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lost {
    /// Nothing was done: the node is not reached, or has too much to do.
    NotTaken,
    /// It is not known what was done.
    Unanswered,
}

/// What comes in time; `None` if nothing does.
pub async fn within<F: Future>(
    env: &impl Environment,
    limit: Duration,
    work: F,
) -> Option<F::Output> {
    match select(pin!(work), pin!(env.sleep(limit))).await {
        Either::Left((output, _)) => Some(output),
        Either::Right(((), _)) => None,
    }
}
