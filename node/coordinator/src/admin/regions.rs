//! What operators have the cluster do about remote clusters and the replicas of a table, and what they are shown of both.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use stator_admin::api::{
    DeclareRemote, DeclareReplicas, Failure, REGIONS_LEVEL, Reason, Regions, Remote, Replica,
    Replicas,
};
use stator_catalog::{Command, FeatureLevel, Refusal, RegionCommand};
use stator_model::{
    Link, Member, MemberRefusal, PartitionId, Phase, RemoteCluster, Replication, TableDescription,
    TableStatus, Timestamp,
};

use super::archive::invalid;
use super::{Answer, CATCH_UP_TIME, decide, decided, not_leader, refused, unavailable};
use crate::base::catalog::{NotMade, catch_up, leads_catalog};
use crate::regions::{check_removal, progress, reach, set_members, undeclared};
use crate::{Environment, held, leader_of};

const _: () = assert!(REGIONS_LEVEL == FeatureLevel::REGIONS.get());

/// See the module.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum RegionOrder {
    /// The cluster of this region is to be trusted.
    PutRemote(String, DeclareRemote),
    /// That of this region is to be trusted no more.
    DeleteRemote(String),
    /// The table of this name is to have these replicas.
    DeclareReplicas(String, DeclareReplicas),
}

impl fmt::Display for RegionOrder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::PutRemote(region, it) => write!(f, "region {region:?} is at {:?}", it.address),
            Self::DeleteRemote(region) => write!(f, "region {region:?} is to be trusted no more"),
            Self::DeclareReplicas(table, replicas) => write!(f, "table {table:?}: {replicas:?}"),
        }
    }
}

/// Carries an order out, if the catalog is led here.
pub(super) async fn carry_out(
    here: &impl Environment,
    order: &RegionOrder,
    deadline: Duration,
) -> Answer {
    let command = match order {
        RegionOrder::PutRemote(region, _) if *region == here.service().region => {
            let message = format!(
                "{region} is the region of this cluster: give each cluster a region of its own"
            );
            return Answer::Refused(Failure::new(Reason::Conflict, message));
        }
        RegionOrder::PutRemote(region, declared) => match declared.validate(region) {
            Ok(remote) => RegionCommand::PutRemote(Arc::new(remote)),
            Err(violations) => return Answer::Refused(invalid(violations)),
        },
        RegionOrder::DeleteRemote(region) => RegionCommand::DeleteRemote(region.clone()),
        RegionOrder::DeclareReplicas(name, declared) => {
            return declare(here, name, declared, deadline).await.unwrap_or_else(Answer::Refused);
        }
    };
    decide(here, Command::Region(command), |_| false, deadline).await
}

async fn declare(
    here: &impl Environment,
    name: &str,
    declared: &DeclareReplicas,
    deadline: Duration,
) -> Result<Answer, Failure> {
    let region = &here.service().region;
    declared.validate(region).map_err(invalid)?;
    if !leads_catalog(here, deadline).await {
        return Ok(not_leader(here, leader_of(here, PartitionId::CATALOG)));
    }
    check_removals(here, &*named(here, name)?, declared).await?;
    // A round may have changed it meanwhile.
    let table = named(here, name)?;
    let others = || declared.regions.iter().filter(|it| *it != region);
    if table.replication.is_none() && others().next().is_none() {
        return Ok(decided(here));
    }
    let alone = || Replication::alone(region, table.id);
    let mut members = table.replication.as_deref().cloned().unwrap_or_else(alone);
    for leaving in &declared.remove {
        // One that is not there has left.
        let _ = members.remove(leaving, declared.delete && leaving != region);
    }
    let may_open = others().next().is_some() && !members.has_met_another();
    members.is_open = may_open && (members.is_open || is_empty(here, &table).await?);
    let waits = members.is_open && declared.regions.first() != Some(region);
    for other in
        others().filter(|_| !waits && members.here().phase == Phase::Active).collect::<Vec<_>>()
    {
        let is_declared = here.view(|picture| picture.catalog.remote_cluster(other).is_some());
        match members.add(other) {
            Ok(()) if !is_declared => {
                return Err(Failure::new(Reason::Conflict, undeclared(other)));
            }
            Ok(()) | Err(MemberRefusal::Exists(_)) => {}
            Err(refusal) => return Err(Failure::new(Reason::Conflict, refusal.to_string())),
        }
    }
    match set_members(here, &table, members).await {
        Ok(Ok(_)) => Ok(decided(here)),
        Ok(Err(refusal)) => Err(refused(&refusal)),
        Err(NotMade::NotLeader(leader)) => Ok(not_leader(here, leader)),
        Err(NotMade::Unknown | NotMade::Refused(_)) => Ok(Answer::Unknown),
    }
}

/// Whether no replica that is to leave is protected.
async fn check_removals(
    here: &impl Environment,
    table: &TableDescription,
    declared: &DeclareReplicas,
) -> Result<(), Failure> {
    let mut checks = Vec::new();
    for region in &declared.remove {
        checks.push(check_removal(here, table, region, declared.delete));
    }
    let checked: Result<(), _> = here.all(checks).await.into_iter().collect();
    checked.map_err(|refusal| Failure::new(Reason::Conflict, refusal.to_string()))
}

/// Whether a table has no items, and gets none from elsewhere.
async fn is_empty(here: &impl Environment, table: &TableDescription) -> Result<bool, Failure> {
    let (held, is_all) = held::by_all(here, table).await;
    if !is_all || table.loading.is_some() || table.status == TableStatus::Creating {
        return Err(refused(&Refusal::TableInUse {
            name: table.name.clone(),
            status: table.status,
        }));
    }
    Ok(held.items == 0)
}

fn named(here: &impl Environment, name: &str) -> Result<Arc<TableDescription>, Failure> {
    let missing = || Failure::new(Reason::NotFound, format!("there is no table {name:?}"));
    here.view(|picture| picture.catalog.table_by_name(name).cloned()).ok_or_else(missing)
}

/// This region and all remote clusters, each just probed.
///
/// # Errors
/// If the catalog is not known here.
pub async fn all(here: &impl Environment) -> Result<Regions, Failure> {
    catch_up(here, here.now() + CATCH_UP_TIME).await;
    let catalog = here.view(|picture| Arc::clone(&picture.catalog));
    let cluster = catalog.cluster().ok_or_else(|| unavailable(PartitionId::CATALOG))?.to_string();
    let mut probes = Vec::new();
    for remote in catalog.remote_clusters() {
        probes.push(async move {
            let RemoteCluster { region, cluster, address, accepts_clients, .. } =
                RemoteCluster::clone(remote);
            let problem = reach(here, &region).await.err();
            Remote {
                region,
                cluster: cluster.to_string(),
                address,
                accept_clients: accepts_clients,
                problem,
            }
        });
    }
    Ok(Regions {
        region: here.service().region.clone(),
        cluster,
        remote_clusters: here.all(probes).await,
    })
}

/// The members of a table, and how far behind they are.
///
/// # Errors
/// If there is no table of this name.
pub async fn replicas(here: &impl Environment, name: &str) -> Result<Replicas, Failure> {
    catch_up(here, here.now() + CATCH_UP_TIME).await;
    let table = named(here, name)?;
    let alone = || Replication::alone(&here.service().region, table.id);
    let members = table.replication.as_deref().cloned().unwrap_or_else(alone);
    let mut progress = progress(here, &table, Timestamp::ZERO).await;
    let now = here.wall();
    let replica = |(id, member, link): (_, &Member, &Link)| {
        let progress = progress.remove(&id).unwrap_or_default();
        Replica {
            region: member.region.clone(),
            status: member.status(link).name().to_owned(),
            lag_millis: progress.backlog.map(|it| now.0.saturating_sub(it.since.unwrap_or(now).0)),
            pending_bytes: progress.backlog.map(|it| it.bytes),
            problem: link.problem.clone().or(progress.problem),
            is_clock_skewed: progress.backlog.is_some_and(|it| it.is_clock_skewed),
            settings_differ: link.differs.clone(),
        }
    };
    let replicas = members.members().take(1).chain(members.peers()).map(replica).collect();
    Ok(Replicas { is_waiting: members.is_open && !members.is_global(), replicas })
}
