//! Requests about tables.
//!
//! The node that leads the catalog decides changes of tables, wherever they are asked for: the request goes
//! there as its client sent it, once, and its reply comes back. It is given out only when the catalog here says
//! the same, so that the next request here finds what the reply says.
//!
//! A request that looks at tables sees at least what had been decided anywhere when it came, as long as a
//! majority can be asked; else what is known here.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use stator_catalog::{Command, Outcome, Refusal};
use stator_model::{LogIndex, NodeId, PartitionId, TableDescription};
use stator_operation::wire::{ControlAnswer, ControlRequest};
use stator_operation::{
    Alteration, DescribedTable, Look, Operation, Reply, Request, TableReference, TableStatistics,
    create_table, delete_table, describe_table, list_tables,
};
use stator_protocol::ApiError;
use stator_replica::{CatalogAnswer, CatalogRequest, Event, NotDone};
use tokio::sync::oneshot;

use crate::items::{Sent, may_be_behind};
use crate::{
    DEADLINE, Environment, LeaderAnswer, Lost, Noted, RETRY_AFTER, ask_leader, backups, committed,
    elsewhere, held, leader_of, regions, transfer,
};

/// How long a look at tables waits for the leader of the catalog: an election, and a little.
const PATIENCE: Duration = Duration::from_secs(4);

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

/// Has the catalog change tables, wherever it is led.
///
/// # Errors
/// What the client gets instead.
pub async fn change(
    here: &impl Environment,
    request: Request,
    sent: Sent<'_>,
) -> Result<Reply, ApiError> {
    let deadline = here.now() + DEADLINE;
    // The policy of the table may have been attached a moment ago, by way of another node.
    if sent.guard.is_some() && !catch_up(here, deadline).await {
        return Err(ApiError::unavailable());
    }
    judge(here, &request, sent)?;
    let requester = sent
        .guard
        .filter(|_| matches!(request, Request::Transfer(_)))
        .and_then(|it| it.requester());
    if here.is_alone() {
        return Ok(change_here(here, request, requester).await?);
    }
    let ask = |node| {
        let (request, requester) = (request.clone(), requester.clone());
        async move {
            let made = match node == here.id() {
                true => change_here(here, request, requester).await,
                false => change_at(here, node, (sent, requester), deadline).await,
            };
            match made {
                Err(NotMade::NotLeader(leader)) => LeaderAnswer::NotLeader(leader),
                made => LeaderAnswer::Done(made.map_err(ApiError::from)),
            }
        }
    };
    let made = ask_leader(here, PartitionId::CATALOG, deadline, ask).await;
    made.unwrap_or_else(|| Err(ApiError::unavailable()))
}

fn judge(here: &impl Environment, request: &Request, sent: Sent<'_>) -> Result<(), ApiError> {
    here.view(|picture| {
        sent.judge(&picture.catalog, here.service(), |it| it.control(sent.operation, request))
    })
}

/// Has another node decide, and waits until the catalog here has it.
async fn change_at(
    here: &impl Environment,
    node: NodeId,
    (sent, requester): (Sent<'_>, Option<String>),
    deadline: Duration,
) -> Result<Reply, NotMade> {
    let remaining = deadline.saturating_sub(here.now());
    let (operation, body) = (sent.operation, Bytes::copy_from_slice(sent.body));
    let request = ControlRequest { remaining, operation, body, requester };
    match elsewhere::control(here, node, &request).await {
        Ok(ControlAnswer::Decided { index, reply }) => {
            // If that takes too long it is true all the same.
            has_catalog_up_to(here, index, deadline).await;
            Ok(Reply::Forwarded(reply?))
        }
        Ok(ControlAnswer::NotLeader(leader)) => Err(NotMade::NotLeader(leader)),
        Ok(ControlAnswer::Unknown) | Err(Lost::Unanswered) => Err(NotMade::Unknown),
        Err(Lost::NotTaken) => Err(NotMade::NotLeader(None)),
    }
}

/// Has the catalog change tables, if it is led here.
///
/// # Errors
/// Why it did not.
pub async fn change_here(
    here: &impl Environment,
    request: Request,
    requester: Option<String>,
) -> Result<Reply, NotMade> {
    match request {
        Request::CreateTable(input) => create(here, input).await,
        Request::DeleteTable(input) => delete(here, input).await,
        Request::Alter(alteration) => alter(here, &alteration).await,
        Request::BackupChange(change) => Box::pin(backups::change(here, change)).await,
        Request::Transfer(start) => transfer::start(here, &start, requester).await,
        Request::DescribeTable(_)
        | Request::ListTables(_)
        | Request::Look(_)
        | Request::BackupLook(_)
        | Request::Items(_)
        | Request::Stream(_) => Err(ApiError::internal().into()),
    }
}

/// Answers what the catalog says.
///
/// # Errors
/// What the client gets instead.
pub async fn look_at(
    here: &impl Environment,
    request: Request,
    sent: Sent<'_>,
) -> Result<Reply, ApiError> {
    let is_current = !depends_on_tables(&request) || catch_up(here, here.now() + PATIENCE).await;
    judge(here, &request, sent)?;
    let reply = match request {
        Request::DescribeTable(input) => describe(here, &input).await,
        Request::ListTables(input) => Ok(list(here, &input)),
        Request::Look(look) => {
            here.view(|picture| look.reply(&picture.catalog, here.service(), here.wall()))
        }
        Request::BackupLook(look) => backups::look_at(here, &look).await,
        Request::CreateTable(_)
        | Request::DeleteTable(_)
        | Request::Alter(_)
        | Request::BackupChange(_)
        | Request::Transfer(_)
        | Request::Items(_)
        | Request::Stream(_) => Err(ApiError::internal()),
    };
    match reply {
        Err(error) if !is_current && may_be_behind(here, &error) => Err(ApiError::unavailable()),
        reply => reply,
    }
}

const fn depends_on_tables(request: &Request) -> bool {
    match request {
        Request::Look(Look::DescribeLimits(_) | Look::DescribeEndpoints(_)) => false,
        Request::Look(
            Look::DescribeTimeToLive(_)
            | Look::ListTagsOfResource(_)
            | Look::GetResourcePolicy(_)
            | Look::ListStreams(_)
            | Look::Disabled(_)
            | Look::GetResources(_)
            | Look::Transfer(_)
            | Look::Scaling(_),
        )
        | Request::DescribeTable(_)
        | Request::BackupLook(_)
        | Request::ListTables(_) => true,
        // They do not look.
        Request::CreateTable(_)
        | Request::DeleteTable(_)
        | Request::Alter(_)
        | Request::BackupChange(_)
        | Request::Transfer(_)
        | Request::Items(_)
        | Request::Stream(_) => false,
    }
}

/// Waits until the catalog here has all that was decided anywhere when this was called; `false` if that
/// cannot be said in time.
pub async fn catch_up(here: &impl Environment, deadline: Duration) -> bool {
    // A node that is alone has decided it.
    if here.is_alone() {
        return true;
    }
    let ask = |node| async move {
        let remaining = deadline.saturating_sub(here.now());
        let index = match node == here.id() {
            true => committed(here, deadline).await,
            false => elsewhere::committed(here, node, remaining).await,
        };
        index.map_or(LeaderAnswer::NotLeader(None), LeaderAnswer::Done)
    };
    match ask_leader(here, PartitionId::CATALOG, deadline, ask).await {
        Some(index) => has_catalog_up_to(here, index, deadline).await,
        None => false,
    }
}

/// Whether this node leads the catalog, and has all that was decided.
pub(crate) async fn leads_catalog(here: &impl Environment, deadline: Duration) -> bool {
    match committed(here, deadline).await {
        Some(index) => has_catalog_up_to(here, index, deadline).await,
        None => false,
    }
}

/// Waits until the catalog here has its log up to this index; `false` if it does not in time.
pub async fn has_catalog_up_to(
    here: &impl Environment,
    index: LogIndex,
    deadline: Duration,
) -> bool {
    loop {
        if here.view(|picture| picture.index) >= index {
            return true;
        }
        if here.now() >= deadline {
            return false;
        }
        here.changed(RETRY_AFTER).await;
    }
}

async fn create(here: &impl Environment, input: create_table::Input) -> Result<Reply, NotMade> {
    allow(here, Operation::CreateTable, input.table())?;
    if leader_of(here, PartitionId::CATALOG) == Some(here.id()) {
        here.has_room()?;
    }
    let command = input.validate(here.service(), here.secret(), here.first_partitions())?;
    let table = decide(here, command, create_table::refused).await?;
    warn_of_policies(here, &table);
    let described = described(here, table, TableStatistics::default());
    Ok(Reply::CreateTable(create_table::Output::new(described)))
}

async fn delete(here: &impl Environment, input: delete_table::Input) -> Result<Reply, NotMade> {
    allow(here, Operation::DeleteTable, input.table())?;
    // Counted first: once the deletion is decided, the replicas that could say are on their way out.
    let before = counted(here, input.table()).await;
    let command = input.validate(here.service())?;
    let table = decide(here, command, delete_table::refused).await?;
    let held = before.map(|(_, held)| held).unwrap_or_default();
    Ok(Reply::DeleteTable(delete_table::Output::new(described(here, table, held))))
}

async fn alter(here: &impl Environment, alteration: &Alteration) -> Result<Reply, NotMade> {
    if !matches!(alteration, Alteration::ResourcePolicy(change) if change.is_of_stream()) {
        allow(here, alteration.operation(), alteration.table())?;
    }
    let (before, held) = match alteration {
        Alteration::UpdateTable(input) => counted(here, input.table()).await.unzip(),
        Alteration::ResourcePolicy(change) => {
            (here.view(|picture| change.table(&picture.catalog, here.service())), None)
        }
        // These answer nothing of the table.
        Alteration::UpdateTimeToLive(_)
        | Alteration::TagResource(_)
        | Alteration::UntagResource(_)
        | Alteration::Scaling(_) => (None, None),
    };
    let command = here.view(|picture| alteration.validate(&picture.catalog, here.service()))?;
    let table = match alteration {
        Alteration::UpdateTable(input) if let Some(update) = input.replicas() => {
            Box::pin(regions::update_replicas(here, input.table().name(), update)).await?
        }
        Alteration::UpdateTable(_)
        | Alteration::UpdateTimeToLive(_)
        | Alteration::TagResource(_)
        | Alteration::UntagResource(_)
        | Alteration::ResourcePolicy(_)
        | Alteration::Scaling(_) => decide(here, command, |it| alteration.refused(it)).await?,
    };
    if let Alteration::ResourcePolicy(_) = alteration {
        warn_of_policies(here, &table);
    }
    let described = described(here, table, held.unwrap_or_default());
    let described = match before {
        Some(before) => described.changed_from(before),
        None => described,
    };
    Ok(alteration.reply(described, here.service()))
}

/// The API of DynamoDB has no place for a warning.
fn warn_of_policies(here: &impl Environment, table: &TableDescription) {
    let service = here.service();
    for warning in table.settings.policies.warnings(&table.name, &service.region, &service.account)
    {
        here.note(Noted::PolicyWarning { table: table.name.clone(), warning });
    }
}

/// Whether a table may be changed through the API.
pub(crate) fn allow(
    here: &impl Environment,
    operation: Operation,
    reference: &TableReference,
) -> Result<(), ApiError> {
    // The operation has its own error for a table elsewhere.
    reference.local_name(here.service()).map_or(Ok(()), |name| here.may_change(operation, name))
}

/// Has the catalog decide `command`; returns the table that it is about, as it is now.
///
/// # Errors
/// Why it did not.
pub async fn decide(
    here: &impl Environment,
    command: Command,
    refused: impl Fn(&Refusal) -> ApiError,
) -> Result<Arc<TableDescription>, NotMade> {
    match propose(here, command).await? {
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
    here: &impl Environment,
    command: Command,
) -> Result<Result<Outcome, Refusal>, NotMade> {
    let (answer, answered) = oneshot::channel();
    let responder = Box::new(move |outcome| drop(answer.send(outcome)));
    if !here.send(Event::Catalog(CatalogRequest { command, responder })) {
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

async fn describe(
    here: &impl Environment,
    input: &describe_table::Input,
) -> Result<Reply, ApiError> {
    input.table().local_name(here.service())?;
    let found = counted(here, input.table()).await;
    let described = found.map(|(table, held)| described(here, table, held));
    Ok(Reply::DescribeTable(input.reply(described)?))
}

/// The table that an operation on tables means, whatever its status, and what it and its indexes hold, as far as that can be said
/// now.
async fn counted(
    here: &impl Environment,
    reference: &TableReference,
) -> Option<(Arc<TableDescription>, TableStatistics)> {
    let name = reference.local_name(here.service()).ok()?;
    let table = here.view(|picture| picture.catalog.table_by_name(name).cloned())?;
    let (held, _is_all) = held::by_all(here, &table).await;
    Some((table, held))
}

fn list(here: &impl Environment, input: &list_tables::Input) -> Reply {
    here.view(|picture| {
        let after = picture.catalog.tables_after(input.start());
        Reply::ListTables(input.reply(after.map(|table| table.name.as_str())))
    })
}

pub(crate) fn described(
    here: &impl Environment,
    table: Arc<TableDescription>,
    held: TableStatistics,
) -> DescribedTable {
    DescribedTable::new(table, held, here.service(), here.wall())
}
