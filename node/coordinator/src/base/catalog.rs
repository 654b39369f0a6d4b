//! Proposes commands to the catalog, and waits until the copy of this node has what was decided.

use std::sync::Arc;
use std::time::Duration;

use stator_catalog::{Command, Outcome, Refusal};
use stator_model::{LogIndex, NodeId, PartitionId, TableDescription};
use stator_operation::{DescribedTable, Operation, TableReference, TableStatistics};
use stator_protocol::{ApiError, ErrorCode};
use stator_replica::{CatalogAnswer, CatalogRequest, Event, NotDone};
use tokio::sync::oneshot;

use crate::base::remote;
use crate::{Environment, LeaderAnswer, RETRY_AFTER, ask_leader, committed};

/// The catalog has not made a change.
#[derive(Debug)]
pub enum NotMade {
    /// The client gets this.
    Refused(ApiError),
    /// It is led by another node, if by any.
    NotLeader(Option<NodeId>),
    /// Perhaps it has.
    Unknown,
}

impl From<ApiError> for NotMade {
    fn from(error: ApiError) -> Self {
        Self::Refused(error)
    }
}

impl From<NotMade> for ApiError {
    fn from(reason: NotMade) -> Self {
        match reason {
            NotMade::Refused(error) => error,
            NotMade::NotLeader(_) => Self::unavailable(),
            NotMade::Unknown => Self::internal(),
        }
    }
}

/// Waits until the catalog here has all that was decided anywhere when this was called; `false` if that
/// cannot be said in time.
pub async fn catch_up(env: &impl Environment, deadline: Duration) -> bool {
    // A node that is alone has decided it.
    if env.is_alone() {
        return true;
    }
    let ask = |node| async move {
        let remaining = deadline.saturating_sub(env.now());
        let index = match node == env.id() {
            true => committed(env, deadline).await,
            false => remote::committed(env, node, remaining).await,
        };
        index.map_or(LeaderAnswer::NotLeader(None), LeaderAnswer::Done)
    };
    match ask_leader(env, PartitionId::CATALOG, deadline, ask).await {
        Some(index) => has_catalog_up_to(env, index, deadline).await,
        None => false,
    }
}

/// Whether this node leads the catalog, and has all that was decided.
pub(crate) async fn leads_catalog(env: &impl Environment, deadline: Duration) -> bool {
    match committed(env, deadline).await {
        Some(index) => has_catalog_up_to(env, index, deadline).await,
        None => false,
    }
}

/// Waits until the catalog here has its log up to this index; `false` if it does not in time.
pub async fn has_catalog_up_to(
    env: &impl Environment,
    index: LogIndex,
    deadline: Duration,
) -> bool {
    loop {
        if env.view(|view| view.index) >= index {
            return true;
        }
        if env.now() >= deadline {
            return false;
        }
        env.changed(RETRY_AFTER).await;
    }
}

/// Whether a table may be changed through the API.
pub(crate) fn allow(
    env: &impl Environment,
    operation: Operation,
    reference: &TableReference,
) -> Result<(), ApiError> {
    // The operation has its own error for a table elsewhere.
    reference.local_name(env.service()).map_or(Ok(()), |name| env.may_change(operation, name))
}

/// Has the catalog decide `command`; returns the table that it is about, as it is now.
///
/// # Errors
/// Why it did not.
pub async fn decide(
    env: &impl Environment,
    command: Command,
    refused: impl Fn(&Refusal) -> ApiError,
) -> Result<Arc<TableDescription>, NotMade> {
    match propose(env, command).await? {
        Ok(
            Outcome::Creating(table)
            | Outcome::Updated(table)
            | Outcome::Deleting(table)
            | Outcome::Ready(table),
        ) => Ok(table),
        Ok(
            Outcome::Destroyed { .. }
            | Outcome::Node(_)
            | Outcome::Replicas(_)
            | Outcome::Backup(_)
            | Outcome::Job(_)
            | Outcome::Set,
        ) => Err(ApiError::internal().into()),
        Err(refusal) => Err(refused(&refusal).into()),
    }
}

/// Has the catalog decide `command`, if it is led here.
///
/// # Errors
/// If it did not.
pub async fn propose(
    env: &impl Environment,
    command: Command,
) -> Result<Result<Outcome, Refusal>, NotMade> {
    let (answer, answered) = oneshot::channel();
    let responder = Box::new(move |outcome| drop(answer.send(outcome)));
    if !env.send(Event::Catalog(CatalogRequest { command, responder })) {
        return Err(NotMade::NotLeader(None));
    }
    match answered.await {
        Ok(CatalogAnswer::Done(decided)) => Ok(decided),
        Ok(CatalogAnswer::NotDone(NotDone::Unknown)) | Err(_) => Err(NotMade::Unknown),
        Ok(CatalogAnswer::NotDone(NotDone::NotLeader(leader))) => Err(NotMade::NotLeader(leader)),
        Ok(CatalogAnswer::NotDone(
            NotDone::Stale
            | NotDone::PrefetchTooOld
            | NotDone::NotHere
            | NotDone::Busy
            | NotDone::Throttled,
        )) => Err(NotMade::NotLeader(None)),
    }
}

/// Whether a table is not found that may be there: another node may have made it a moment ago.
pub(crate) fn may_be_behind(env: &impl Environment, error: &ApiError) -> bool {
    let not_found = [
        ErrorCode::ResourceNotFoundException,
        ErrorCode::TableNotFoundException,
        ErrorCode::BackupNotFoundException,
    ];
    !env.is_alone() && not_found.contains(&error.code())
}

/// A table as DescribeTable shows it.
pub(crate) fn described(
    env: &impl Environment,
    table: Arc<TableDescription>,
    held: TableStatistics,
) -> DescribedTable {
    DescribedTable::new(table, held, env.service(), env.wall())
}
