//! The command line of `admin`.

use clap::Subcommand;
use stator_admin::api::{Id, Throughput};
use stator_model::PartitionId;

mod access_key;
mod archive;
mod deleted_tables;
mod regions;
mod triggers;

pub use access_key::{AccessKeyCommand, GrantOptions, TrustOptions};
pub use archive::{
    ArchiveCommand, BackupCommand, LostCluster, PutStore, RestoreCommand, StoreCommand,
};
pub use deleted_tables::DeletedTableCommand;
pub use regions::RegionCommand;
pub use triggers::TriggerCommand;

/// The commands of an operator.
#[derive(Clone, Debug, PartialEq, Eq, Subcommand)]
pub enum AdminCommand {
    /// Show the health of the cluster
    Status,
    /// List the background tasks of all nodes, with their progress and their last error
    Tasks,
    /// Check all files and compare all replicas and archives now, and wait for the result
    ///
    /// What is damaged is rebuilt. The exit code is 1 if something could not be checked or decided, or a table differs from its
    /// archive. Ctrl-C does not stop the scrub.
    Scrub,
    /// Show the live and dead bytes of each table on each node
    Storage,
    /// Free the dead bytes of a table on all nodes now, and wait for that
    ///
    /// Nodes do this by themselves where it pays. It rewrites the table, and all that shares its keyspaces. The exit code is 1 if a node could
    /// not. Ctrl-C does not stop it.
    Compact {
        /// The table
        table: String,
    },
    /// Show how bytes and load are spread, and what is to move and why
    Balance {
        /// Move nothing for evenness until --resume. Repairs go on
        #[arg(long, conflicts_with = "resume")]
        pause: bool,
        /// Balance again
        #[arg(long)]
        resume: bool,
    },
    /// Accept a step of the clocks
    #[command(subcommand)]
    Clock(ClockCommand),
    /// List the nodes
    Nodes,
    /// List the tables, their owners, and to when they can be restored
    Tables,
    /// Stop naming a table as unchecked in `status`, once you have compared its items with a good copy
    ///
    /// Tables that were compressed at feature level 14 had no checksums, and may hold other items than were written.
    MarkChecked {
        /// The table
        table: String,
    },
    /// List and purge the deleted tables whose streams can still be read
    #[command(subcommand)]
    DeletedTable(DeletedTableCommand),
    /// Have changes of tables sent to services, functions, Kafka or Kinesis
    #[command(subcommand)]
    Trigger(TriggerCommand),
    /// List the partitions of tables, and where their replicas are
    Partitions,
    /// List the slowest requests that this node has answered in ten minutes, and where their time went
    Slow,
    /// List the hottest and the most throttled keys of the last minute
    ///
    /// Keys are counted where Contributor Insights are enabled.
    HotKeys {
        /// The table [default: all]
        table: Option<String>,
    },
    /// Move everything off a node, and wait until nothing is left on it
    Drain {
        /// The node
        node: String,
        /// Return at once, and let it go on
        #[arg(long)]
        no_wait: bool,
    },
    /// Stop draining a node, and give it replicas again
    Activate {
        /// The node
        node: String,
    },
    /// Declare that the data of a node is gone for good
    ///
    /// The node never comes back under this identity, even if its disk turns up again. Others take its
    /// place, and a new node may have its name.
    Lost {
        /// The node
        node: String,
        /// Yes, it is gone
        #[arg(long)]
        yes: bool,
    },
    /// Declare a node lost, but only if that loses nothing
    ///
    /// It is refused unless each partition of the node has a healthy majority elsewhere, and while the
    /// replicas of another lost node are rebuilt. Then start the node on an empty disk, and keep the old
    /// one until `status` shows nothing as under-replicated.
    Replace {
        /// The node
        node: String,
    },
    /// Forget a node that is drained or lost and holds nothing
    Remove {
        /// The node
        node: String,
    },
    /// Move a replica of a partition to another node
    Move {
        /// The partition, such as p17
        partition: Id<PartitionId>,
        /// The node that gives its replica up
        from: String,
        /// The node that gets one
        to: String,
    },
    /// Set which limits of throughput the cluster enforces
    Throughput {
        /// Ignore, Enforce (the units of tables) or Strict (also DynamoDB's limits of partitions)
        mode: Throughput,
    },
    /// Split a partition in two
    Split {
        /// The partition, such as p17
        partition: Id<PartitionId>,
    },
    /// Cancel a change of a partition's replicas, and go back to the previous ones
    Cancel {
        /// The partition, such as p17
        partition: Id<PartitionId>,
    },
    /// Move the leadership of a partition to another node, and keep it there until `unpin`
    Lead {
        /// The partition, such as p17; p0 is the catalog
        partition: Id<PartitionId>,
        /// The node
        node: String,
    },
    /// Leave the leadership of a partition to balancing again
    Unpin {
        /// The partition, such as p17
        partition: Id<PartitionId>,
    },
    /// Let nodes write the newest format, once all of them are upgraded. There is no way back
    RaiseLevel {
        /// The level [default: the highest that all nodes allow]
        #[arg(long, value_name = "LEVEL")]
        to: Option<u32>,
    },
    /// Delete all items of all tables of a `stator-node dev`, so that the next test finds none
    ///
    /// Tables, their indexes and settings stay. Without --address it uses 127.0.0.1:8000, the port of `dev` for clients: test suites send
    /// `DELETE /v1/items` there themselves.
    Reset,
    /// List, create, change and revoke access keys and roles
    #[command(subcommand)]
    AccessKey(AccessKeyCommand),
    /// List, declare and forget the object stores that hold archives and backups
    #[command(subcommand)]
    ObjectStore(StoreCommand),
    /// List, create and delete backups
    #[command(subcommand)]
    Backup(BackupCommand),
    /// Bring back a lost cluster, or cancel a restore
    #[command(subcommand)]
    Restore(RestoreCommand),
    /// List and check the archives in an object store
    #[command(subcommand)]
    Archive(ArchiveCommand),
    /// List, trust and forget the clusters of other regions
    #[command(subcommand)]
    Region(RegionCommand),
    /// Show the replicas of a table in all regions, and how far behind they are
    Replicas {
        /// The table
        table: String,
        /// Take the replica of this region out first. It keeps its table, as a table of one region
        #[arg(long, value_name = "REGION")]
        detach: Option<String>,
    },
}

/// The commands about clocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Subcommand)]
pub enum ClockCommand {
    /// Take the time that the clocks show, without waiting
    ///
    /// If they are ahead, items expire and backups are deleted early, and timestamps stay ahead. Check the clocks first.
    Accept,
}
