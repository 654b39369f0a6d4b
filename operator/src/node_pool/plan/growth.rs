//! How disks become larger.
//!
//! First the claims grow, then the StatefulSet, so that new nodes get disks of the new size. Kubernetes does not change that field of a
//! set: the set is deleted without its pods, and created again.

use std::cmp::Ordering;

use super::PoolAction;
use crate::kinds::{Reason, Verdict};
use crate::node_pool::observed::{Disk, Observed};
use crate::quantity::compare;

/// See the module.
pub(super) struct Grown {
    pub(super) actions: Vec<PoolAction>,
    /// What the pool waits for.
    pub(super) verdict: Option<Verdict>,
}

/// Decides how all disks get this size, except those that are to go: their class may not let them grow.
pub(super) fn grow(size: &str, unwanted: &[&Disk], observed: &Observed) -> Grown {
    let is_less = |it: &str| compare(it, size) == Some(Ordering::Less);
    // A claim without a volume gets the size that it requests, and can grow from then on.
    let stays = |disk: &&Disk| unwanted.iter().all(|it| it.node != disk.node);
    let there =
        || observed.disks.iter().filter(stays).filter_map(|it| Some((it, it.capacity.as_deref()?)));
    let small = there().filter(|(disk, _)| is_less(&disk.requested));
    let mut actions: Vec<PoolAction> = small
        .map(|(disk, _)| PoolAction::GrowDisk { node: disk.node.clone(), size: size.to_owned() })
        .collect();
    if actions.is_empty() {
        let old = observed.sets.iter().filter(|set| !set.is_deleted && is_less(&set.disk));
        actions = old.map(|set| PoolAction::RecreateSet { set: set.name.clone() }).collect();
    }
    let growing = there().filter(|(_, capacity)| is_less(capacity)).count();
    let text = || format!("disks that grow to {size}: {growing}");
    let is_done = actions.is_empty() && growing == 0;
    let verdict = (!is_done).then(|| Verdict::reconciling(Reason::DisksGrowing, text()));
    Grown { actions, verdict }
}
