//! Why a node does not do what an operator asks for.

use serde::{Deserialize, Serialize};

/// The answer to a request that is refused.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Refused {
    /// Why.
    pub error: Failure,
}

/// What went wrong, for programs and for people.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[error("{message}")]
pub struct Failure {
    /// For programs.
    pub reason: Reason,
    /// For people: what is wrong, and what to do.
    pub message: String,
}

impl Failure {
    /// A failure with these words.
    pub fn new(reason: Reason, message: impl Into<String>) -> Self {
        Self { reason, message: message.into() }
    }
}

/// What kind of failure it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub enum Reason {
    /// The request is not one of this API.
    BadRequest,
    /// The caller has not shown a certificate of the cluster.
    Forbidden,
    /// There is no such node, partition, store or backup, or not any more.
    NotFound,
    /// The node was changed since: look again and decide again.
    StaleGeneration,
    /// The partition was changed since: look again and decide again.
    StaleEpoch,
    /// The feature level was raised since.
    StaleLevel,
    /// The node is ACTIVE: drain it first, or declare it lost.
    InUse,
    /// Partitions have replicas on the node: wait until they have moved.
    HoldsReplicas,
    /// The node votes in the catalog's group, and no other can take its vote.
    Votes,
    /// The node is lost, and stays so.
    Lost,
    /// The partition's replicas are being changed, or the table is being made or deleted: wait for it.
    UnderWay,
    /// The cluster as it is does not allow it, for another reason.
    Conflict,
    /// The object store is not declared, or cannot be read now: declare it, or wait for it.
    StoreUnavailable,
    /// The object store has a table of this name from another cluster: set its `recoverFrom`.
    ArchiveFound,
    /// The source of a restore is not there, or does not fit the table.
    Unrestorable,
    /// Nothing was done, and nothing can be now: the node is starting, or most nodes are not reached.
    Unavailable,
    /// It is unknown whether it was done. It may be asked for again.
    Unknown,
    /// One that this build does not know.
    #[serde(other)]
    Other,
}

impl Reason {
    /// The status of an answer in HTTP.
    pub const fn status(self) -> u16 {
        match self {
            Self::BadRequest => 400,
            Self::Forbidden => 403,
            Self::NotFound => 404,
            Self::StaleGeneration
            | Self::StaleEpoch
            | Self::StaleLevel
            | Self::InUse
            | Self::HoldsReplicas
            | Self::Votes
            | Self::Lost
            | Self::UnderWay
            | Self::StoreUnavailable
            | Self::ArchiveFound
            | Self::Unrestorable
            | Self::Conflict => 409,
            Self::Unavailable | Self::Unknown => 503,
            Self::Other => 500,
        }
    }
}
