//! What the catalog is asked to do, and what it answers.

use std::num::NonZeroU32;
use std::sync::Arc;

use stator_model::clock::ClockStep;
use stator_model::resource_policy::OtherRevision;
use stator_model::transfer::Job;
use stator_model::vector::VectorConflict;
use stator_model::{
    Backup, DescriptionVersion, HashSecret, KeyAttribute, KeyType, Loading, PartitionId,
    Replication, SettingsRefusal, TableDefinition, TableDescription, TableId, TableOwner,
    TableStatus, TableUpdate, ThroughputMode, UnixMillis, limits,
};

use crate::access_key::ACCESS_KEYS;
use crate::{
    AccessKeyCommand, ArchiveCommand, ArchiveRefusal, Change, FeatureLevel, JobCommand, JobRefusal,
    NodeCommand, NodeOutcome, NodeRefusal, PartitionDescription, RegionCommand, RegionRefusal,
    ReplicaCommand, ReplicaRefusal, ScalingCommand, ScalingRefusal, SplitCommand, SplitRefusal,
};

/// What the catalog is asked to do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    /// Make a table and its partitions.
    CreateTable(Box<NewTable>),
    /// Make the table in which transactions are decided, with this secret, unless it is there.
    CreateTransactionTable(HashSecret),
    /// Update a table while it serves.
    UpdateTable {
        /// Its name.
        name: String,
        /// Which caller wants that.
        claim: Claim,
        /// What changes. Validated, as [`NewTable`].
        update: Box<TableUpdate>,
    },
    /// Begin to delete a table, for a client.
    DeleteTable {
        /// Its name.
        name: String,
    },
    /// End the streams of a deleted table, and destroy its partitions.
    PurgeTable(TableId),
    /// The object that owned a table is gone.
    ReleaseTable {
        /// The table's name.
        name: String,
        /// The object: `namespace/name`.
        object: String,
        /// Whether the table goes, too; else it serves on and has no owner.
        delete: bool,
    },
    /// A partition has had its first leader.
    PartitionReady {
        /// The partition.
        partition: PartitionId,
    },
    /// A partition runs under a newer version of its table's description.
    PartitionConfigured {
        /// The partition.
        partition: PartitionId,
        /// The version.
        version: DescriptionVersion,
    },
    /// A global index has applied all items that a partition of its table had when it came.
    IndexFilled {
        /// The partition of the table.
        partition: PartitionId,
        /// The index.
        index: TableId,
    },
    /// Writes were lost that a global index had, or that its table had: another takes its place, and is filled with the items that there are.
    RebuildIndex {
        /// The index.
        index: TableId,
    },
    /// No replica of a partition is left.
    PartitionDestroyed {
        /// The partition.
        partition: PartitionId,
    },
    /// Something about nodes or the feature level.
    Node(NodeCommand),
    /// Something about the replicas of a partition.
    Replicas(ReplicaCommand),
    /// Something about the range of a partition.
    Split(SplitCommand),
    /// Something about an access key.
    AccessKey(AccessKeyCommand),
    /// Something about the auto-scaling of a table.
    Scaling {
        /// Its name.
        table: String,
        /// What is to change.
        command: ScalingCommand,
    },
    /// The table of this name is no longer [unchecked](crate::Catalog::unchecked_tables).
    MarkChecked(String),
    /// Enforce these limits of throughput.
    SetThroughput(ThroughputMode),
    /// Leave these partitions to the [balancer](crate::balance) from now on. Those that are gone are passed over.
    Weigh(Vec<PartitionId>),
    /// Pause balancing, or resume it.
    PauseBalance(bool),
    /// The time of the cluster makes this step.
    AcceptClockStep(ClockStep),
    /// Something about object stores, backups, or a table that is loaded.
    Archive(ArchiveCommand),
    /// Something about an export or an import.
    Job(JobCommand),
    /// Something about a trigger.
    Trigger(crate::TriggerCommand),
    /// The ids of this table's records are to differ from those of all others, if they may and do not yet.
    BeginUniqueIds(TableId),
    /// Something about remote clusters, or the members of a global table.
    Region(RegionCommand),
}

impl Command {
    /// Updates a table for a client.
    pub fn update_table(name: impl Into<String>, update: TableUpdate) -> Self {
        Self::UpdateTable { name: name.into(), claim: Claim::Client, update: update.into() }
    }
}

/// A table to be made. Validated: the catalog checks only what depends on its state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewTable {
    /// The id of this life of the table, random.
    pub id: TableId,
    /// Its name.
    pub name: String,
    /// What it is to be.
    pub definition: TableDefinition,
    /// Whose it is.
    pub owner: TableOwner,
    /// The secret that spreads its partition keys, random.
    pub hash_secret: HashSecret,
    /// With how many partitions it begins, at most [`INITIAL_PARTITIONS`](crate::INITIAL_PARTITIONS).
    pub partitions: NonZeroU32,
    /// From where it gets its first items, if from anywhere.
    pub loading: Option<Loading>,
    /// The global table that it joins, if it is a replica.
    pub replication: Option<Arc<Replication>>,
}

impl NewTable {
    /// A table whose id and secret are these random bits, which must not be guessable.
    pub fn new(
        name: String,
        definition: TableDefinition,
        owner: TableOwner,
        partitions: NonZeroU32,
        random: [u8; 32],
    ) -> Self {
        let (mut id, mut secret) = ([0; 16], [0; 16]);
        let (left, right) = random.split_at(16);
        id.copy_from_slice(left);
        secret.copy_from_slice(right);
        let (id, hash_secret) = (TableId::from_random(id), HashSecret::from_bytes(secret));
        Self {
            id,
            name,
            definition,
            owner,
            hash_secret,
            partitions,
            loading: None,
            replication: None,
        }
    }
}

/// Which caller wants a table changed, and so whose it is from then on.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Claim {
    /// A client, or a caller that counts as one. The table stays whose it is.
    #[default]
    Client,
    /// Another member of a global table has changed it first. It counts as a client, and its change does not travel on.
    Region,
    /// A `Table` object of Kubernetes: the table is its own from now on.
    Object {
        /// Its name: `namespace/name`.
        object: String,
        /// The table that it means. Another one of the same name may have other keys.
        table: TableId,
        /// Whether it may take over what clients made.
        adopt: bool,
    },
}

/// What a command that is not refused comes to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decision {
    /// What to replicate and [apply](crate::Catalog::apply), in this order and all of it or nothing.
    /// Empty if there is nothing to do.
    pub changes: Vec<Change>,
    /// How things stand once the changes are applied.
    pub outcome: Outcome,
}

/// How things stand once a decision is applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The table is CREATING; its partitions are to be made.
    Creating(Arc<TableDescription>),
    /// The table is as it was asked to be.
    Updated(Arc<TableDescription>),
    /// The table is DELETING; its partitions are to be destroyed.
    Deleting(Arc<TableDescription>),
    /// The partition is ready. The table is ACTIVE if it was the last one.
    Ready(Arc<TableDescription>),
    /// The partition is gone.
    Destroyed {
        /// The table that it belonged to.
        table: TableId,
        /// Whether it was the last one, so that the table is gone too.
        last: bool,
    },
    /// Nodes or the feature level are so.
    Node(NodeOutcome),
    /// The partition's replicas and its range are so, or are to become so.
    Replicas(Arc<PartitionDescription>),
    /// The backup is so, or was so until it was deleted.
    Backup(Arc<Backup>),
    /// The export or import is so.
    Job(Arc<Job>),
    /// All else is as it was asked to be.
    Set,
}

/// Why a global index is not made, changed or deleted.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum IndexRefusal {
    /// A vector index does not fit the table.
    #[error(transparent)]
    Vector(#[from] VectorConflict),
    /// An index of a provisioned table has units of its own.
    #[error("index {name:?} would have no units")]
    WithoutUnits {
        /// The index.
        name: String,
        /// Whether it is only being made.
        is_new: bool,
    },
    /// An index of a table on demand has none.
    #[error("index {name:?} would have units, and its table has none")]
    WithUnits {
        /// The index.
        name: String,
    },
    /// An index has this name.
    #[error("there is an index {name:?}")]
    Exists {
        /// The name.
        name: String,
    },
    /// None has.
    #[error("there is no index {name:?}")]
    NotFound {
        /// The name.
        name: String,
        /// The table.
        table: String,
    },
    /// A local index stays as long as its table.
    #[error("index {name:?} is local")]
    Local {
        /// The name.
        name: String,
    },
    /// An index of a table on demand has nothing to change but what it is ready for, and its caps.
    #[error("index {name:?} has no units to change")]
    OnDemand {
        /// The index.
        name: String,
    },
    /// An attribute is a key already, of another type.
    #[error("attribute {:?} is of type {}", is.name, is.key_type.name())]
    Redefined {
        /// What it is.
        is: KeyAttribute,
        /// What it would be.
        wanted: KeyType,
    },
    /// An index never is ready for less than it was.
    #[error("index {name:?} is ready for more")]
    WarmLowered {
        /// The index.
        name: String,
        /// Whether it is reads that would be fewer.
        read: bool,
    },
    /// Another index is being filled.
    #[error("another index is being made")]
    UnderWay,
    /// More indexes than a table may have.
    #[error("a table has {} global indexes at most", limits::GLOBAL_INDEXES)]
    TooMany,
    /// The indexes of a table include too many attributes.
    #[error("all indexes together would include {count} attributes")]
    TooManyIncluded {
        /// How many.
        count: usize,
    },
    /// The index has applied all items of this partition.
    #[error("the index has all that {partition} had")]
    Filled {
        /// The partition.
        partition: PartitionId,
    },
}

/// Why a command is refused. Nothing was changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// The table's status forbids the command. CreateTable: the name is taken, by a table that exists
    /// (ACTIVE), is being created or is being deleted. UpdateTable: it is one of the latter two.
    /// DeleteTable: the table is being created.
    #[error("table {name:?} is {}", status.name())]
    TableInUse {
        /// The table.
        name: String,
        /// Where it is in its life.
        status: TableStatus,
    },
    /// A resource policy is not of the revision that was expected.
    #[error(transparent)]
    Policy(#[from] OtherRevision),
    /// There is no table of this name.
    #[error("there is no table {name:?}")]
    TableNotFound {
        /// The name.
        name: String,
    },
    /// The table has another owner.
    #[error("table {name:?} belongs to {owner}")]
    NotOwner {
        /// The table.
        name: String,
        /// Whose it is.
        owner: TableOwner,
    },
    /// Nodes may still be replaced by older ones, which could not read this.
    #[error("the cluster is at feature level {level}, and this needs {needed}")]
    LevelTooLow {
        /// The present one.
        level: FeatureLevel,
        /// The lowest one that has it.
        needed: FeatureLevel,
    },
    /// The table is protected against deletion.
    #[error("table {name:?} is protected against deletion")]
    DeletionProtected {
        /// The table.
        name: String,
    },
    /// Units are for a table that is PROVISIONED.
    #[error("table {name:?} is on demand")]
    NotProvisioned {
        /// The table.
        name: String,
    },
    /// The units are what they are now.
    #[error("the table has these units: {read} to read, {write} to write")]
    UnitsUnchanged {
        /// ReadCapacityUnits.
        read: u64,
        /// WriteCapacityUnits.
        write: u64,
    },
    /// The table has a stream, and can have one at a time.
    #[error("table {name:?} has a stream")]
    StreamEnabled {
        /// The table.
        name: String,
    },
    /// The table has no stream.
    #[error("table {name:?} has no stream")]
    NoStream {
        /// The table.
        name: String,
    },
    /// Items expire, or do not, as they are asked to.
    #[error("time to live is {} already", if *is_enabled { "enabled" } else { "disabled" })]
    TimeToLiveUnchanged {
        /// Whether they do.
        is_enabled: bool,
    },
    /// Another attribute says when items expire.
    #[error("attribute {is:?} says when items expire")]
    OtherExpiryAttribute {
        /// That attribute.
        is: String,
    },
    /// Whether items expire was changed a short while ago.
    #[error("time to live was changed less than an hour ago")]
    TimeToLiveTooSoon,
    /// Units went down too often.
    #[error("units went down {today} times today")]
    DecreasesSpent {
        /// NumberOfDecreasesToday.
        today: u32,
        /// LastDecreaseDateTime.
        last: UnixMillis,
        /// When they may go down again.
        next: UnixMillis,
    },
    /// A setting cannot be updated so.
    #[error(transparent)]
    Settings(#[from] SettingsRefusal),
    /// Caps are for a table that is on demand.
    #[error("table {name:?} is provisioned")]
    NotOnDemand {
        /// The table.
        name: String,
        /// Whether a cap for reads is among those that were to be changed.
        read: bool,
    },
    /// Something about a global index.
    #[error(transparent)]
    Index(#[from] IndexRefusal),
    /// A table never is ready for less than it was.
    #[error("the table is ready for more")]
    WarmLowered {
        /// Whether it is reads that would be fewer.
        read: bool,
    },
    /// More tags than a table may have.
    #[error("a table cannot have {count} tags")]
    TooManyTags {
        /// How many there would be.
        count: usize,
    },
    /// Another table has this id. Ids are random: draw another one.
    #[error("another table has id {id}")]
    TableIdTaken {
        /// The id.
        id: TableId,
    },
    /// More partitions than a table may begin with.
    #[error("a table cannot begin with {asked} partitions")]
    TooManyPartitions {
        /// How many were asked for.
        asked: NonZeroU32,
    },
    /// All 2^64 ids of partitions are spent.
    #[error("no id is left for a partition")]
    PartitionIdsSpent,
    /// There is no such partition, or not any more.
    #[error("there is no partition {partition}")]
    PartitionNotFound {
        /// The partition.
        partition: PartitionId,
    },
    /// The partition was ready before. Callers that report it twice may ignore this.
    #[error("partition {partition} was ready before")]
    AlreadyReady {
        /// The partition.
        partition: PartitionId,
    },
    /// The partition was known to run under this version, or a newer one.
    #[error("partition {partition} runs under {version}")]
    AlreadyConfigured {
        /// The partition.
        partition: PartitionId,
        /// The version.
        version: DescriptionVersion,
    },
    /// The partition's table is not being deleted, so the partition cannot be gone.
    #[error("partition {partition} belongs to a table that is {}", status.name())]
    NotDeleting {
        /// The partition.
        partition: PartitionId,
        /// Where its table is in its life.
        status: TableStatus,
    },
    /// There are as many access keys as there may be.
    #[error("there are {ACCESS_KEYS} access keys, and there cannot be more")]
    TooManyAccessKeys,
    /// The access key is no longer the one that the new one was made from.
    #[error("the access key was changed at the same time")]
    AccessKeyChanged,
    /// No node gets new replicas: all are DRAINING or LOST.
    #[error("no node gets new replicas")]
    NoPlace,
    /// It was about nodes or the feature level.
    #[error(transparent)]
    Node(NodeRefusal),
    /// It was about the replicas of a partition.
    #[error(transparent)]
    Replicas(ReplicaRefusal),
    /// It was about the range of a partition.
    #[error(transparent)]
    Split(SplitRefusal),
    /// Something about auto-scaling.
    #[error(transparent)]
    Scaling(#[from] ScalingRefusal),
    /// Something about object stores, backups, or a table that is loaded.
    #[error(transparent)]
    Archive(#[from] ArchiveRefusal),
    /// Something about an export or an import.
    #[error(transparent)]
    Job(#[from] JobRefusal),
    /// Something about a trigger.
    #[error(transparent)]
    Trigger(#[from] crate::TriggerRefusal),
    /// Something about remote clusters, or a global table.
    #[error(transparent)]
    Region(#[from] RegionRefusal),
    /// The cluster was not formed yet.
    #[error("the cluster is not formed")]
    NotFormed,
}
