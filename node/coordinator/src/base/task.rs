//! All that a node does in the background. [`tasks`](crate::tasks) says when each is wanted, and runs it.

use stator_catalog::Catalog;
use stator_model::transfer::JobId;
use stator_model::{BackupId, DescriptionVersion, PartitionId, RegionId, TableId};

/// A node runs each at most once at a time. Most go on for as long as the node leads what they are about.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr, strum::VariantNames,
)]
#[strum(serialize_all = "kebab-case")]
pub enum Task {
    /// Feeds the changes of a partition to a global index.
    Feed(PartitionId, TableId),
    /// Carries out the planned split of a partition.
    Split(PartitionId),
    /// Plans splits of partitions that are too large or too hot.
    WatchSplits,
    /// Deletes items that have expired.
    Expiry,
    /// Trims change logs, and gives their space back.
    Upkeep,
    /// Ends transactions that their nodes have left undecided.
    AbandonedTransactions,
    /// Deletes the old rows of transactions.
    TransactionRows,
    /// Drops the old watches of sidecars.
    SidecarWatches,
    /// Uploads the partitions of a table that are led here.
    Upload(TableId),
    /// Fills a partition of a table that is restored.
    Restore(PartitionId),
    /// Completes a backup.
    Backup(BackupId),
    /// Rolls up and checks the archive, and deletes what is not needed.
    Housekeeping,
    /// Keeps the log mark of this node in the object stores that are in use.
    Claims,
    /// Stores the data keys of this node again if a bucket loses them.
    DataKeys,
    /// Keeps the inventory of the cluster in its archive.
    Inventory,
    /// Merges the packs that tables share.
    MergePacks,
    /// Carries out an export or an import.
    Job(JobId),
    /// Deletes the old records of exports and imports.
    ExpireJobs,
    /// Ships the writes of a partition of a table to another region.
    Ship(TableId, PartitionId, RegionId),
    /// Keeps the members of a global table in agreement.
    Members(TableId),
    /// Drops the tombstones of global tables.
    Tombstones,
    /// Marks the replicas in damaged files, and follows their repair.
    Repair,
    /// Reads the files of this node, and compares the replicas of partitions.
    Scrub,
    /// Moves leaders and replicas by bytes and load.
    Balance,
    /// Delivers the changes of a partition for the trigger that began with this version of the table.
    Trigger(PartitionId, DescriptionVersion),
    /// Ends the initial loads of triggers, and takes triggers off deleted tables whose changes they have delivered.
    FinishTriggers,
    /// Has tables from before feature level 15 give their records ids that no other table has.
    UniqueIds,
    /// Decides whether a step of the clocks is accepted.
    Clock,
    /// Compresses or expands the replicas here whose table has another class.
    TableClass,
    /// Keeps the replicas of vector indexes in memory.
    Vectors,
    /// Moves replicas out of a keyspace that is too large.
    Spread,
}

/// Where a task runs on a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Thread {
    /// On the threads of requests. It never computes for long.
    Requests,
    /// On that which reads through the records of partitions.
    Upkeep,
    /// On that which compresses for the archive.
    Archive,
    /// On that of exports and imports, so that they delay no upload.
    Transfer,
    /// On that of triggers, which encodes their records.
    Triggers,
}

impl Thread {
    /// All of them.
    pub const ALL: [Self; 5] =
        [Self::Requests, Self::Upkeep, Self::Archive, Self::Transfer, Self::Triggers];
}

impl Task {
    /// The names of all kinds.
    pub const KINDS: &[&str] = <Self as strum::VariantNames>::VARIANTS;

    /// The name of its kind, in logs, metrics and the admin API.
    pub fn kind(self) -> &'static str {
        self.into()
    }

    /// What it is about, for people; empty if it is about the whole node or cluster.
    pub(crate) fn subject(self, catalog: &Catalog) -> String {
        let table = |id| catalog.table(&id).map_or_else(|| id.to_string(), |it| it.name.clone());
        match self {
            Self::Feed(partition, index) => format!("{} {partition}", table(index)),
            Self::Split(id) | Self::Restore(id) => with_table(catalog, id),
            Self::Trigger(id, since) => {
                let table = catalog.partition(id).and_then(|it| catalog.table(&it.table));
                format!("{} {id}", table.map(|it| it.trigger_name(since)).unwrap_or_default())
            }
            Self::Upload(id) | Self::Members(id) => table(id),
            Self::Backup(id) => id.to_string(),
            Self::Job(id) => catalog
                .job(id)
                .map_or_else(|| id.to_string(), |it| format!("{} {id}", it.table.name)),
            Self::Ship(id, partition, peer) => {
                let members = catalog.table(&id).and_then(|it| it.global());
                let member = members.and_then(|all| all.peers().find(|it| it.0 == peer));
                let region = member.map(|it| it.1.region.clone()).unwrap_or_default();
                format!("{} {partition} to {region}", table(id))
            }
            Self::WatchSplits
            | Self::Expiry
            | Self::Upkeep
            | Self::AbandonedTransactions
            | Self::TransactionRows
            | Self::SidecarWatches
            | Self::Housekeeping
            | Self::Claims
            | Self::Clock
            | Self::FinishTriggers
            | Self::UniqueIds
            | Self::DataKeys
            | Self::Inventory
            | Self::MergePacks
            | Self::ExpireJobs
            | Self::Balance
            | Self::Repair
            | Self::Scrub
            | Self::Vectors
            | Self::Spread
            | Self::TableClass
            | Self::Tombstones => String::new(),
        }
    }
}

/// A partition for people: the name of its table, and its id.
pub(crate) fn with_table(catalog: &Catalog, id: PartitionId) -> String {
    let table = catalog.partition(id).and_then(|partition| catalog.table(&partition.table));
    table.map_or_else(|| id.to_string(), |table| format!("{} {id}", table.name))
}
