//! What the status of a `GlobalTable` says: pure functions of the replicas that the nodes report.

use stator_admin::api::{Replica, Replicas};
use stator_model::ReplicaStatus;

use super::plan::{here, lists, missing};
use crate::figures::number;
use crate::kinds::{GlobalTableSpec, GlobalTableStatus, Reason, ReplicaState, Verdict};

/// A shorter lag is shown as 0. Under load there always is some, and each look would write the status.
const USUAL_LAG_MILLIS: u64 = 5_000;

/// Takes over how each replica is. Figures stay as they were until they have doubled or halved.
pub(super) fn figures(there: &Replicas, status: &mut GlobalTableStatus) {
    let state = |replica: &Replica| {
        let before = status.replicas.iter().find(|it| it.region_name == replica.region);
        let is_usual = replica.lag_millis.is_some_and(|lag| lag < USUAL_LAG_MILLIS);
        let figure = |before: Option<i64>, now: Option<u64>| match is_usual {
            true => Some(0),
            false => steadied(before, now.map(number)),
        };
        ReplicaState {
            region_name: replica.region.clone(),
            replica_status: replica.status.clone(),
            lag_seconds: figure(
                before.and_then(|it| it.lag_seconds),
                replica.lag_millis.map(|it| it / 1000),
            ),
            pending_bytes: figure(before.and_then(|it| it.pending_bytes), replica.pending_bytes),
            problem: trouble(replica).map(|verdict| verdict.message),
        }
    };
    let replicas: Vec<ReplicaState> = there.replicas.iter().map(state).collect();
    let is_healthy = |it: &&ReplicaState| {
        it.replica_status == ReplicaStatus::Active.name() && it.problem.is_none()
    };
    status.healthy_replicas = Some(number(replicas.iter().filter(is_healthy).count()));
    status.lag_seconds = replicas.iter().filter_map(|it| it.lag_seconds).max();
    status.replicas = replicas;
}

fn steadied(before: Option<i64>, now: Option<i64>) -> Option<i64> {
    let is_near = |before: &i64| now.is_none_or(|now| now / 2 < *before && before / 2 < now);
    before.filter(is_near).or(now)
}

/// How far the replicas are on their way to what the object says. `listed` is `status.listedRegions`.
pub(super) fn verdict(spec: &GlobalTableSpec, listed: &[String], there: &Replicas) -> Verdict {
    let (here, is_alone) = (here(there), there.replicas.len() == 1);
    if listed.iter().all(|region| region != here) {
        let text = format!(
            "spec.replicas lacks {here}, the region of this database: list it, or set region in the NodePool"
        );
        return Verdict::stalled(Reason::InvalidSpec, text);
    }
    let troubles = || there.replicas.iter().filter_map(trouble);
    let worst = [Reason::CreationFailed, Reason::ClockSkew, Reason::ReplicaUnreachable];
    if let Some(verdict) =
        worst.iter().find_map(|reason| troubles().find(|it| it.reason == *reason))
    {
        return verdict;
    }
    if let Some(first) = spec.replicas.first().filter(|_| there.is_waiting) {
        let text = format!(
            "the table is empty, and waits until {} adds it: apply this GlobalTable there",
            first.region_name
        );
        return Verdict::reconciling(Reason::WaitingForRegion, text);
    }
    let changing = there.replicas.iter().filter(|it| it.status != ReplicaStatus::Active.name());
    let changing = changing.map(|it| format!("{} is {}", it.region, it.status));
    let missing = missing(spec, there).filter(|_| lists(spec, here));
    let changes: Vec<String> =
        changing.chain(missing.map(|it| format!("{it} is to be added"))).collect();
    if !changes.is_empty() {
        return Verdict::reconciling(Reason::ReplicasChanging, changes.join(", "));
    }
    if is_alone {
        return Verdict::ready(
            Reason::Detached,
            format!("the table in {here} has no replica elsewhere"),
        );
    }
    let regions: Vec<&str> = there.replicas.iter().map(|it| it.region.as_str()).collect();
    let text = format!("the table has replicas in {}", regions.join(", "));
    troubles().next().unwrap_or_else(|| Verdict::ready(Reason::Replicating, text))
}

/// What is wrong with a replica, and what to do.
fn trouble(replica: &Replica) -> Option<Verdict> {
    let Replica { region, status, problem, is_clock_skewed, settings_differ, .. } = replica;
    if *status == ReplicaStatus::CreationFailed.name() {
        let why = problem.as_deref().unwrap_or(region);
        let text = format!(
            "{why}; to keep the items in {region} instead, apply this GlobalTable there, and have the table here be new and empty"
        );
        return Some(Verdict::stalled(Reason::CreationFailed, text));
    }
    if *is_clock_skewed {
        let text = format!(
            "writes wait, because the clocks here are ahead of those in {region}: correct the clocks of the hosts"
        );
        return Some(Verdict::stalled(Reason::ClockSkew, text));
    }
    if let Some(problem) = problem {
        let text = format!(
            "{problem}; writes wait for it: see the RemoteCluster {region}, or remove the region if it is lost"
        );
        return Some(Verdict::reconciling(Reason::ReplicaUnreachable, text));
    }
    let text = format!(
        "the table in {region} has other settings ({}): give the Table the same spec in all regions",
        settings_differ.as_ref()?
    );
    Some(Verdict::stalled(Reason::SettingsDiffer, text))
}
