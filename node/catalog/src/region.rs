//! What the catalog is asked about other clusters, and about the members of global tables.

use std::sync::Arc;

use stator_model::{MemberRefusal, RemoteCluster, Replication, TableId};

/// Remote clusters of a cluster, at most.
pub(crate) const REMOTE_CLUSTERS: usize = 100;

/// See the module.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RegionCommand {
    /// The cluster of this region is so.
    PutRemote(Arc<RemoteCluster>),
    /// The cluster of this region is trusted no more. Its replicas stay members, and are not reached.
    DeleteRemote(String),
    /// The members of a table are so, unless they have changed meanwhile. The table follows: its stream, its status, its version.
    SetMembers {
        /// The table.
        table: TableId,
        /// What the change was made from.
        from: Option<Arc<Replication>>,
        /// What it comes to.
        to: Replication,
    },
}

/// Why a [`RegionCommand`] is refused, or a change of a global table.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RegionRefusal {
    /// There are as many remote clusters as there may be.
    #[error("there are {REMOTE_CLUSTERS} remote clusters, and there cannot be more")]
    TooManyRemotes,
    /// The cluster is this one, or that of another region.
    #[error("the cluster with this id is {0}")]
    ClusterTaken(String),
    /// The members are not as the command expects.
    #[error("the replicas of the table have changed meanwhile")]
    Stale,
    /// A region cannot be added or removed.
    #[error(transparent)]
    Member(#[from] MemberRefusal),
    /// A client changes a table while a member joins or leaves.
    #[error("a replica of the table is being created or deleted")]
    UnderWay,
    /// The stream of a global table stays as it is.
    #[error("a global table keeps its stream")]
    StreamNeeded,
}
