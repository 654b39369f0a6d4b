//! Changes the members of a table, at the leader of the catalog.

use std::sync::Arc;

use stator_catalog::{
    Claim, Command, FeatureLevel, Outcome, Refusal, RegionCommand, RegionRefusal,
};
use stator_model::{Replication, TableDefinition, TableDescription, TableStatus};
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
    let (from, to) = (table.replication.clone(), storable(here, to));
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

/// Members without what they have learned from a cluster at a higher feature level.
pub(super) fn storable(here: &impl Environment, mut members: Replication) -> Replication {
    if !here.view(|view| view.catalog.has_level(FeatureLevel::REPLICA_SETTINGS)) {
        members.overrides.0.clear();
    }
    members
}

/// Changes the members as UpdateTable asks. Returns the table after that.
pub(crate) async fn update_replicas(
    here: &impl Environment,
    name: &str,
    updates: &[ReplicaUpdate],
) -> Result<Arc<TableDescription>, NotMade> {
    if !leads_catalog(here, here.now() + DEADLINE).await {
        return Err(NotMade::NotLeader(leader_of(here, stator_model::PartitionId::CATALOG)));
    }
    let table = changeable(here, name, updates)?;
    let of_member = |refusal| refused(&RegionRefusal::Member(refusal).into());
    match updates {
        [ReplicaUpdate::Create(region, _)] => check_free(here, region, name).await?,
        [ReplicaUpdate::Delete(region)] => {
            check_removal(here, &table, region, true).await.map_err(of_member)?
        }
        _ => {}
    }
    for _ in 0..TRIES {
        let table = changeable(here, name, updates)?;
        let alone = || Replication::alone(&here.service().region, table.id);
        let mut members = table.replication.as_deref().cloned().unwrap_or_else(alone);
        let definition = TableDefinition::of(&table);
        for update in updates {
            update.apply(&mut members, &definition, here.wall()).map_err(of_member)?;
        }
        let has_settings = members.may_disassociate || !members.overrides.0.is_empty();
        here.view(|view| view.catalog.check_level(has_settings, FeatureLevel::REPLICA_SETTINGS))
            .map_err(|refusal| refused(&refusal))?;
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
    updates: &[ReplicaUpdate],
) -> Result<Arc<TableDescription>, ApiError> {
    let table = here.view(|picture| picture.catalog.table_by_name(name).cloned());
    let table = table.ok_or_else(|| ApiError::named_table_not_found(name))?;
    Claim::Client.owner_of(&table).map_err(|refusal| refused(&refusal))?;
    updates.iter().try_for_each(|update| update.check(&table, here.service()))?;
    let is_steady =
        table.status == TableStatus::Active && table.global().is_none_or(|it| it.is_steady());
    match (table.status, updates) {
        (status @ (TableStatus::Creating | TableStatus::Deleting), _) => {
            Err(refused(&Refusal::TableInUse { name: name.to_owned(), status }))
        }
        (_, [ReplicaUpdate::Create(..) | ReplicaUpdate::Disassociate(_)]) if !is_steady => {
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
