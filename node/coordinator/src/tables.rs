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
use stator_model::{NodeId, PartitionId, TableDescription};
use stator_operation::wire::{ControlAnswer, ControlRequest};
use stator_operation::{
    Alteration, Look, Operation, Reply, Request, TableReference, TableStatistics, create_table,
    delete_table, describe_table, list_tables,
};
use stator_protocol::ApiError;

pub use crate::base::catalog::{NotMade, catch_up, decide, has_catalog_up_to, propose};
use crate::base::catalog::{allow, described, may_be_behind};
use crate::base::{remote, room_or_handover};
use crate::items::Sent;
use crate::{
    DEADLINE, Environment, LeaderAnswer, Lost, Observation, ask_leader, backups, held, regions,
    transfer, triggers,
};

/// How long a look at tables waits for the leader of the catalog: an election, and a little.
const PATIENCE: Duration = Duration::from_secs(4);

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
    match remote::control(here, node, &request).await {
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
            | Look::ReplicaScaling(_)
            | Look::Kinesis(_)
            | Look::DescribeInsights(_)
            | Look::ListInsights(_)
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

async fn create(here: &impl Environment, input: create_table::Input) -> Result<Reply, NotMade> {
    allow(here, Operation::CreateTable, input.table())?;
    room_or_handover(here, PartitionId::CATALOG, DEADLINE).await?;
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
    // A manifest says nothing about these two.
    let is_of_stream =
        matches!(alteration, Alteration::ResourcePolicy(change) if change.is_of_stream());
    if !is_of_stream && !matches!(alteration, Alteration::Kinesis(_)) {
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
        | Alteration::Kinesis(_)
        | Alteration::Insights(_)
        | Alteration::ReplicaScaling(_)
        | Alteration::Scaling(_) => (None, None),
    };
    let command = here.view(|picture| alteration.validate(&picture.catalog, here.service()))?;
    let table = match alteration {
        Alteration::UpdateTable(input) if let Some(update) = input.replicas() => {
            Box::pin(regions::update_replicas(here, input.table().name(), update)).await?
        }
        Alteration::Kinesis(input) if let Some(stream) = input.to_enable() => {
            let problem = Box::pin(triggers::kinesis::problem(here, stream)).await;
            decide(here, input.validate(here.service(), problem)?, |it| alteration.refused(it))
                .await?
        }
        Alteration::UpdateTable(_)
        | Alteration::Kinesis(_)
        | Alteration::Insights(_)
        | Alteration::ReplicaScaling(_)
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
        here.note(Observation::PolicyWarning { table: table.name.clone(), warning });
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
