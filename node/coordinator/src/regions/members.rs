//! Changes the members of a table, at the leader of the catalog.

use std::sync::Arc;

use stator_catalog::{Claim, Command, Outcome, Refusal, RegionCommand, RegionRefusal};
use stator_model::{Replication, TableDescription, TableStatus};
use stator_operation::update_table::{ReplicaUpdate, already_existed, refused};
use stator_protocol::ApiError;

use super::message::{Asked, Verdict};
use super::{ANSWER_TIME, ask, check_removal};
use crate::base::catalog::{NotMade, leads_catalog, propose};
use crate::{DEADLINE, Environment, Observation, leader_of};

/// How often a change for a client is made anew, because a round has changed the members meanwhile.
const TRIES: usize = 5;

/// Has the members of a table be these, unless they have changed since it was described so. Returns the table after that.
pub(crate) async fn set_members(
    here: &impl Environment,
    table: &Arc<TableDescription>,
    to: Replication,
) -> Result<Result<Arc<TableDescription>, Refusal>, NotMade> {
    let from = table.replication.clone();
    if from.as_deref() == Some(&to) {
        return Ok(Ok(Arc::clone(table)));
    }
    let before = |id| from.as_ref().and_then(|from| from.member(id)).map(|it| it.phase);
    let moved = to.members().filter(|(id, it, _)| from.is_some() && before(*id) != Some(it.phase));
    let moved: Vec<_> = moved.map(|(_, it, _)| (it.region.clone(), it.phase)).collect();
    let command = RegionCommand::SetMembers { table: table.id, from, to };
    let (Outcome::Updated(table) | Outcome::Deleting(table)) =
        (match propose(here, Command::Region(command)).await? {
            Ok(outcome) => outcome,
            Err(refusal) => return Ok(Err(refusal)),
        })
    else {
        return Err(NotMade::Unknown);
    };
    for (region, phase) in moved {
        here.note(Observation::MemberMoved { table: table.name.clone(), region, phase });
    }
    Ok(Ok(table))
}

/// Has a region join or leave, as UpdateTable asks. Returns the table after that.
pub(crate) async fn update_replicas(
    here: &impl Environment,
    name: &str,
    update: &ReplicaUpdate,
) -> Result<Arc<TableDescription>, NotMade> {
    if !leads_catalog(here, here.now() + DEADLINE).await {
        return Err(NotMade::NotLeader(leader_of(here, stator_model::PartitionId::CATALOG)));
    }
    let table = changeable(here, name, update)?;
    let of_member = |refusal| refused(&RegionRefusal::Member(refusal).into());
    match update {
        ReplicaUpdate::Create(region) => check_free(here, region, name).await?,
        ReplicaUpdate::Delete(region) => {
            check_removal(here, &table, region, true).await.map_err(of_member)?
        }
    }
    for _ in 0..TRIES {
        let table = changeable(here, name, update)?;
        let alone = || Replication::alone(&here.service().region, table.id);
        let mut members = table.replication.as_deref().cloned().unwrap_or_else(alone);
        let changed = match update {
            ReplicaUpdate::Create(region) => members.add(region),
            ReplicaUpdate::Delete(region) => members.remove(region, true),
        };
        changed.map_err(of_member)?;
        match set_members(here, &table, members).await? {
            Err(Refusal::Region(RegionRefusal::Stale)) => {}
            decided => return Ok(decided.map_err(|refusal| refused(&refusal))?),
        }
    }
    Err(refused(&RegionRefusal::Stale.into()).into())
}

/// The table of this name, if a client may change its members so. A replica can be deleted while it is made.
fn changeable(
    here: &impl Environment,
    name: &str,
    update: &ReplicaUpdate,
) -> Result<Arc<TableDescription>, ApiError> {
    let table = here.view(|picture| picture.catalog.table_by_name(name).cloned());
    let table = table.ok_or_else(|| ApiError::named_table_not_found(name))?;
    Claim::Client.owner_of(&table).map_err(|refusal| refused(&refusal))?;
    update.check(&table, here.service())?;
    let is_steady =
        table.status == TableStatus::Active && table.global().is_none_or(|it| it.is_steady());
    match (table.status, update) {
        (status @ (TableStatus::Creating | TableStatus::Deleting), _) => {
            Err(refused(&Refusal::TableInUse { name: name.to_owned(), status }))
        }
        (_, ReplicaUpdate::Create(_)) if !is_steady => {
            Err(refused(&RegionRefusal::UnderWay.into()))
        }
        (TableStatus::Active | TableStatus::Updating, _) => Ok(table),
    }
}

/// Whether the cluster of a region answers, and has no table of this name.
async fn check_free(here: &impl Environment, region: &str, name: &str) -> Result<(), ApiError> {
    let failed = |why| ApiError::validation(format!("Cannot create a replica: {why}"));
    let answer =
        ask(here, region, Asked::Probe(name.to_owned()), ANSWER_TIME).await.map_err(failed)?;
    match answer.verdict {
        Some(Verdict::NoTable(_)) => Ok(()),
        Some(Verdict::Done(_)) => Err(already_existed(name)),
        Some(Verdict::Busy(_)) => Err(ApiError::unavailable_because(answer.problem(region))),
        Some(Verdict::Refused(_) | Verdict::Ahead(_)) | None => Err(failed(answer.problem(region))),
    }
}
