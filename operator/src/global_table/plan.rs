//! What the nodes are to do about the replicas of a table: a pure function of its object and of the replicas that it has.
//!
//! IMPORTANT: an object removes only a region that it has listed before, and only once. Each cluster gets a change of the manifest at
//! another time: otherwise one would remove what another has just added, again and again.

use stator_admin::api::{DeclareReplicas, Replicas};
use stator_model::ReplicaStatus;

use crate::kinds::{GlobalTableSpec, ReplicaDeletionPolicy};

/// See the module.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Plan {
    /// `None` if the replicas are as the object says, or on their way.
    pub(super) declaration: Option<DeclareReplicas>,
    /// `status.listedRegions` until the nodes have accepted the declaration.
    pub(super) listed_meanwhile: Vec<String>,
    /// The same after that. The region here stays in it: that tells a region that has left from a manifest with a wrong name.
    pub(super) listed_after: Vec<String>,
}

/// Decides. `listed` is `status.listedRegions`.
pub(super) fn next(spec: &GlobalTableSpec, listed: &[String], there: &Replicas) -> Plan {
    let here = here(there);
    let regions: Vec<String> = spec.replicas.iter().map(|it| it.region_name.clone()).collect();
    let mut remove: Vec<String> =
        listed.iter().filter(|it| !regions.contains(it)).cloned().collect();
    let listed_meanwhile = [&regions[..], &remove].concat();
    if !lists(spec, here) {
        remove.retain(|region| region == here);
        let declaration = leave(there).filter(|_| !remove.is_empty());
        return Plan { declaration, listed_meanwhile, listed_after: remove };
    }
    let delete = spec.replica_deletion_policy == Some(ReplicaDeletionPolicy::Delete);
    let is_needed = !remove.is_empty() || missing(spec, there).next().is_some();
    let declaration =
        is_needed.then(|| DeclareReplicas { regions: regions.clone(), remove, delete });
    Plan { declaration, listed_meanwhile, listed_after: regions }
}

/// How the table here leaves, unless it does already. The other regions stay together.
fn leave(there: &Replicas) -> Option<DeclareReplicas> {
    let (here, others) = there.replicas.split_first()?;
    if here.status == ReplicaStatus::Deleting.name() || (others.is_empty() && !there.is_waiting) {
        return None;
    }
    // If another region has removed it first, an older manifest here has tried to add the others again. They never take its last writes.
    let remove = match others.iter().all(|it| it.status == ReplicaStatus::CreationFailed.name()) {
        true => others.iter().map(|it| it.region.clone()).collect(),
        false => vec![here.region.clone()],
    };
    Some(DeclareReplicas { remove, ..DeclareReplicas::default() })
}

/// The region of this cluster.
pub(super) fn here(there: &Replicas) -> &str {
    there.replicas.first().map_or("", |it| &it.region)
}

/// Whether an object lists a region now.
pub(super) fn lists(spec: &GlobalTableSpec, region: &str) -> bool {
    spec.replicas.iter().any(|it| it.region_name == region)
}

/// The regions that an object lists, and that have no replica.
pub(super) fn missing<'a>(
    spec: &'a GlobalTableSpec,
    there: &Replicas,
) -> impl Iterator<Item = &'a str> {
    let regions = spec.replicas.iter().map(|it| it.region_name.as_str());
    regions.filter(|region| there.replicas.iter().all(|it| it.region != *region))
}
