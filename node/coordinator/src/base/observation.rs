//! What the coordinator reports to its node, for logs and metrics.

use std::time::Duration;

use stator_model::{BackupId, NodeId, PartitionId, Phase, Timestamp, UnixMillis};

/// What is worth a line of the log, or counts.
#[derive(Clone, Debug)]
pub enum Observation {
    /// Records of a trigger were given up, or deleted before it had read them.
    RecordsMissed {
        /// Its name.
        trigger: String,
        /// How many.
        count: u64,
        /// What became of them, and why.
        what: String,
    },
    /// An eventually consistent read was answered by a replica that does not lead.
    ReadAtFollower,
    /// A consistent one was.
    ConsistentReadAtFollower,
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
    /// A new base differs from the one before it and the changes since.
    ArchiveDiffers {
        /// The name of the table.
        table: String,
        /// The hashes of its partition.
        range: String,
        /// How many items differ.
        items: u64,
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
        /// Whether it is the first failure of its kind since the last success.
        is_first: bool,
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
        /// Whether it is the first failure of its kind since the last success.
        is_first: bool,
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
    /// A replica here is damaged. It serves no more, unless it is the last copy.
    ReplicaDamaged {
        /// Its partition.
        partition: PartitionId,
        /// What was found.
        why: String,
    },
    /// A damaged replica here has been replaced.
    ReplicaRebuilt(PartitionId),
    /// The replicas of a partition that is led here differ, as this says.
    Diverged(String),
    /// A task has failed, and is retried. The same failure is not reported again.
    TaskFailed {
        /// Its kind and its subject.
        task: String,
        /// Why.
        why: String,
    },
    /// A task has succeeded after failures.
    TaskRecovered {
        /// Its kind and its subject.
        task: String,
        /// How many there were.
        failures: u64,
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

/// Why a partition is split.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SplitCause {
    /// It holds too much.
    Size,
    /// It is asked for too much.
    Heat,
    /// Its table is to have more partitions.
    Count,
}

impl SplitCause {
    /// All of them.
    pub const ALL: [Self; 3] = [Self::Size, Self::Heat, Self::Count];

    /// Its name in logs and metrics.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Size => "size",
            Self::Heat => "heat",
            Self::Count => "count",
        }
    }
}
