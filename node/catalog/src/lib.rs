//! The cluster's metadata as a pure state machine: which tables there are, which partitions they
//! have, which range of the key space each partition holds on which replicas, which nodes there are
//! to hold them, the access keys of clients, object stores, backups, exports, imports and remote clusters.
//!
//! The catalog is replicated by a Raft group of its own. A [`Command`] goes to that group's leader,
//! which [decides](Catalog::decide) it against its state: the answer is a typed [`Refusal`], or the
//! [`Change`]s to make. The changes, never the command, are what is replicated; every node
//! [applies](Catalog::apply) them and so has the whole, current map in memory. On disk the state is
//! one record for each table, partition, node, access key, object store and backup, and for the catalog itself ([`Change::encode`]), from which
//! a restarted node [loads](Catalog::load) it.
//!
//! Nothing here does I/O, reads a clock, draws a random number or knows Raft: ids of tables, secrets
//! and the time come in with the command.
//!
//! # Invariants
//! - The ranges of a table that is not DELETING cover the key space, without gap and without overlap.
//!   Partitions of a DELETING table go one by one; at least one is left as long as the table is.
//! - A name belongs to one table at a time, also while that is CREATING or DELETING.
//! - A partition's id is minted from a counter in the same decision that makes the partition, and
//!   never again; a partition belongs to one table for its whole life.
//! - The new partition of a [split](PlannedSplit) has an id from the start, and a record once it can serve. Until then the replicas
//!   of its parent stay, and its table does not become ACTIVE.
//! - A table is ACTIVE only when all its partitions are ready.
//! - Replicas of a partition are on different nodes. Their ids are minted from the partition's counter and
//!   never come back. There are never fewer than three, or than there were.
//! - What the group of a partition may count on is named by the catalog until the group has let it go.
//! - A name belongs to one node at a time, lost ones aside. The last voter of the catalog is never removed,
//!   nor a node that holds a replica.
//! - Every node that is not lost can read and write the cluster's feature level, which never falls.
//! - What belongs to an object of Kubernetes is changed and deleted for that object alone.
//! - Records written by this build are read by every later one; bytes that are not a record are an
//!   [`Error`], never a panic.

mod access_key;
mod archive;
pub mod balance;
mod catalog;
mod change;
mod command;
mod decide;
mod error;
mod evenness;
mod feature;
pub mod forming;
mod founding;
mod holdings;
mod job;
mod membership;
mod node;
mod partition;
mod placement;
mod record;
mod region;
mod replicas;
mod scaling;
mod split;
mod trigger;

pub use access_key::{
    AccessKey, AccessKeyCommand, AccessKeyError, AccessKeyId, Assumers, Grant, Secret, Trust,
};
pub use archive::{ArchiveCommand, ArchiveRefusal, LaterClaim, NewBackup};
pub use catalog::Catalog;
pub use change::Change;
pub use command::{Claim, Command, Decision, IndexRefusal, NewTable, Outcome, Refusal};
pub use decide::{ChangeLimits, INITIAL_PARTITIONS};
pub use error::{Contradiction, Error, RecordKind};
pub use feature::{FeatureLevel, FeatureRange};
pub use founding::{Founding, FoundingError};
pub use job::{JobCommand, JobRefusal, NewJob};
pub use membership::{NewNode, NodeCommand, NodeOutcome, NodeRefusal};
pub use node::{Addresses, CatalogRole, Generation, NodeDescription, NodeState};
pub use partition::{Meta, PartitionDescription, PlannedSplit, ReplicaChange};
pub use placement::REPLICAS;
pub use record::backup::{decode_about, decode_backup, encode_about, encode_backup};
pub use region::{RegionCommand, RegionRefusal};
pub use replicas::{ReplicaCommand, ReplicaRefusal};
pub use scaling::{ReplicaTarget, ScalingCommand, ScalingRefusal, TargetUpdate};
pub use split::{SplitCommand, SplitRefusal};
pub use trigger::{KinesisChange, TriggerCommand, TriggerRefusal};
