//! Where coordination runs.

use std::num::NonZeroU32;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::{Either, select};
use stator_archive::{Bucket, BucketError, Scratch};
use stator_model::{
    BackupId, NodeId, ObjectStore, PartitionId, Phase, RemoteCluster, StartNumber, Timestamp,
    UnixMillis,
};
use stator_operation::{Operation, ServiceInfo};
use stator_protocol::ApiError;
use stator_replica::{Event, Published};
use stator_store::Engine;

use crate::archive::ArchiveSettings;
use crate::intervals::Intervals;
use crate::regions::RegionSettings;
use crate::shared::Shared;
use crate::splits::SplitCause;
use crate::transactions::TransactionSettings;

/// One node, as the functions of this crate see it.
///
/// IMPORTANT: all that takes time goes through here, or through a channel that the core answers. Else the simulator would stand still.
pub trait Environment: Send + Sync + 'static {
    /// This node.
    fn id(&self) -> NodeId;
    /// Which start of it this is.
    fn start(&self) -> StartNumber;
    /// What ARNs say.
    fn service(&self) -> &ServiceInfo;
    /// How the node is set.
    fn settings(&self) -> &Settings;
    /// What requests know of each other.
    fn shared(&self) -> &Shared;

    /// The store.
    fn engine(&self) -> &dyn Engine;
    /// What was read of a partition; `None` if it could not be read, which is reported as `what`.
    fn readable<T>(
        &self,
        partition: PartitionId,
        what: &'static str,
        read: stator_store::Result<T>,
    ) -> Option<T>;
    /// Looks at the newest picture of the catalog and of the replicas here.
    fn view<T>(&self, look: impl FnOnce(&Published) -> T) -> T;
    /// Hands something to the core; `false` if that has ended.
    fn send(&self, event: Event) -> bool;

    /// A clock that never goes back, and goes on while the machine sleeps: leases are looked at by it.
    fn now(&self) -> Duration;
    /// The time of day.
    fn wall(&self) -> UnixMillis;
    /// Random bits that cannot be guessed.
    fn secret(&self) -> [u8; 32];
    /// With how many partitions a table begins.
    fn first_partitions(&self) -> NonZeroU32;

    /// Waits for so long.
    fn sleep(&self, length: Duration) -> impl Future<Output = ()> + Send;
    /// Waits for a newer picture, or for `limit`.
    fn changed(&self, limit: Duration) -> impl Future<Output = ()> + Send;
    /// Something else may go on here. On a server it does at any time.
    fn step(&self) -> impl Future<Output = ()> + Send {
        std::future::ready(())
    }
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
        question: Question,
        bytes: Bytes,
        remaining: Duration,
    ) -> impl Future<Output = Result<Bytes, Lost>> + Send;

    /// Asks any node of another cluster, which gives it to [`regions::answer`](crate::regions::answer). It may take so long.
    ///
    /// # Errors
    /// Why there is no answer, in words that stay the same as long as the cause does. It is not known what was done.
    fn ask_region(
        &self,
        remote: &RemoteCluster,
        bytes: Bytes,
        limit: Duration,
    ) -> impl Future<Output = Result<Bytes, String>> + Send;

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
    /// Where the disk is nearly full: one of how many records of streams should go before its time.
    fn relief(&self) -> Option<u64>;
    /// Whether a table may be changed through the API: not if it belongs to a manifest.
    ///
    /// # Errors
    /// The refusal, which says what to do instead.
    fn may_change(&self, operation: Operation, table: &str) -> Result<(), ApiError>;
    /// Takes note of something, for logs and metrics.
    fn note(&self, what: Noted);
}

/// How a node is set.
#[derive(Clone, Copy, Debug)]
pub struct Settings {
    /// How old what an eventually consistent read finds may be.
    pub staleness: Duration,
    /// Changes that an index is fed in one go, at most.
    pub fed_at_once: usize,
    /// How often it is noted how far a change log was followed.
    pub position_noted_every: Duration,
    /// Items of one partition that have expired and are deleted at one time, at most.
    pub expired_at_once: usize,
    /// How long streams show changes.
    pub changes_kept: Duration,
    /// Whether they do though the disk is nearly full.
    pub keeps_streams: bool,
    /// Items that one step of [upkeep](crate::upkeep) looks at.
    pub looked_at_once: usize,
    /// A change log of which one step changes so many records may have more that are due.
    pub many_records: usize,
    /// How often background work is done.
    pub intervals: Intervals,
    /// How tables are archived.
    pub archive: ArchiveSettings,
    /// How long the steps of transactions take.
    pub transactions: TransactionSettings,
    /// How often the members of global tables talk, and how long they wait.
    pub regions: RegionSettings,
    /// The shortest period of an incremental export.
    pub shortest_export: Duration,
}

/// What is asked for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Question {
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
}

/// There is no answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lost {
    /// Nothing was done: the node is not reached, or has too much to do.
    NotTaken,
    /// It is not known what was done.
    Unanswered,
}

/// What is worth a line of the log, or counts.
#[derive(Clone, Debug)]
pub enum Noted {
    /// A read was answered by a replica that does not lead.
    ReadAtFollower,
    /// An index has what was changed so long ago.
    IndexFed(Duration),
    /// A write, or an action of a transaction, was refused because a transaction holds its item.
    Conflict,
    /// A write may have been done or not, so its client gets InternalServerError.
    WriteInDoubt {
        /// Its partition, if the catalog here knows it.
        partition: Option<PartitionId>,
        /// The node that had it as the leader.
        leader: NodeId,
        /// What became of it there.
        why: &'static str,
    },
    /// An attempt that was left undecided has been cancelled.
    AttemptCancelled,
    /// An item had expired and was deleted.
    Expired,
    /// Changes from then or before go: they have had their time.
    ChangesOutdated(Timestamp),
    /// Writes were lost when this partition was recovered, so a global index of the table is filled anew.
    IndexRebuilt {
        /// The partition.
        partition: PartitionId,
        /// The name of the table.
        table: String,
    },
    /// This node has had a partition split.
    Split {
        /// The partition.
        partition: PartitionId,
        /// The name of its table or index.
        table: String,
        /// Why.
        cause: SplitCause,
    },
    /// A table is created, changed or let go as an object of Kubernetes asks for.
    TableFollows {
        /// The name of the table.
        table: String,
        /// The object.
        object: String,
    },
    /// Something of a table could not be uploaded. It is tried again.
    ArchiveFailed {
        /// The name of the table.
        table: String,
        /// Why.
        why: String,
        /// Whether the last attempt succeeded.
        is_first: bool,
    },
    /// Changes of a partition were lost before the archive had them.
    ArchiveGap {
        /// The name of its table.
        table: String,
        /// The last moment before the gap.
        from: UnixMillis,
        /// The first one after it.
        to: UnixMillis,
    },
    /// The archive has lost objects of a table. A new base is made.
    ArchiveDamaged {
        /// The name of the table.
        table: String,
        /// What is missing, and what can be restored.
        why: String,
    },
    /// A backup that was available cannot be restored.
    BackupDamaged {
        /// The name of its table.
        table: String,
        /// The backup.
        id: BackupId,
        /// What is missing.
        why: String,
    },
    /// A store could not be kept in order. It is tried again the next time.
    HousekeepingFailed {
        /// The name of the table or of the store.
        about: String,
        /// Why.
        why: String,
    },
    /// A restore does not go on. It is tried again.
    RestoreFailed {
        /// The name of the new table.
        table: String,
        /// Why.
        why: String,
        /// Whether it went on until now.
        is_first: bool,
    },
    /// An export or an import does not go on. It is tried again.
    JobWaits {
        /// Its ARN.
        arn: String,
        /// Why.
        problem: String,
    },
    /// An export or an import ends because its caller lacks a right.
    JobDenied {
        /// Its ARN.
        arn: String,
        /// The caller, and what it may not do.
        why: String,
    },
    /// A table has got a resource policy that does not work as it seems to.
    PolicyWarning {
        /// The table.
        table: String,
        /// What is wrong.
        warning: String,
    },
    /// Another region has got so many writes of a table, the oldest of which was made so long ago.
    Shipped(usize, Option<Duration>),
    /// A member of a global table has come further.
    MemberMoved {
        /// The name of the table.
        table: String,
        /// The region of the member.
        region: String,
        /// How far it is.
        phase: Phase,
    },
    /// Something about a global table is not as it should be.
    RegionTrouble {
        /// The name of the table.
        table: String,
        /// The region that it is about.
        region: String,
        /// What it is, and what happens now.
        what: String,
    },
    /// What a node sent is not understood.
    Misunderstood {
        /// The node.
        from: NodeId,
        /// What it should have been.
        what: &'static str,
        /// What is wrong with it.
        error: String,
    },
}

/// What comes in time; `None` if nothing does.
pub async fn within<F: Future>(
    here: &impl Environment,
    limit: Duration,
    work: F,
) -> Option<F::Output> {
    match select(pin!(work), pin!(here.sleep(limit))).await {
        Either::Left((output, _)) => Some(output),
        Either::Right(((), _)) => None,
    }
}
