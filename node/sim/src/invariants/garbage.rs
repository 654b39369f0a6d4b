//! **Nothing of a deleted table is left.** At quiescence the store holds the tablets of the replicas
//! that are there and no others; and there is a replica for every partition and no other. All that is in a tablet
//! belongs to one of the partitions that have it.
//!
//! Reference: stator-store, `Engine::drop_tablets`; stator-replica, `Core::start`.

use std::collections::BTreeSet;
use std::ops::Bound;

use stator_model::{KeyRange, NodeId, PartitionId, TabletId};
use stator_replica::Published;
use stator_store::{Engine, own_entries};

use crate::violation::{Verdict, Violation, ensure};

const NAME: &str = "garbage";

/// Compares tablets, replicas and partitions.
///
/// # Errors
/// The first violation.
pub fn hold(node: NodeId, picture: &Published, engine: &dyn Engine) -> Verdict {
    let partitions = picture.catalog.partitions();
    let here = partitions.filter(|partition| partition.members().iter().any(|(at, _)| *at == node));
    let mut wanted: BTreeSet<_> = here.map(|partition| partition.id).collect();
    wanted.insert(PartitionId::CATALOG);
    let replicas: BTreeSet<_> = picture.replicas.keys().copied().collect();
    ensure(wanted == replicas, NAME, || {
        format!("replicas of {replicas:?} are here, and partitions are {wanted:?}")
    })?;
    let named: BTreeSet<_> = picture.replicas.values().map(|handle| handle.tablet()).collect();
    let found =
        engine.tablets().map_err(|error| Violation::new(NAME, format!("tablets: {error}")))?;
    let found: BTreeSet<_> = found.into_iter().collect();
    let left: Vec<_> = found.difference(&named).collect();
    ensure(left.is_empty(), NAME, || format!("no replica owns {left:?}"))?;
    found.into_iter().try_for_each(|tablet| owned(tablet, picture, engine))
}

/// Whether each entry of a tablet belongs to one partition.
fn owned(tablet: TabletId, picture: &Published, engine: &dyn Engine) -> Verdict {
    let broken = |error: stator_store::Error| Violation::new(NAME, format!("{tablet}: {error}"));
    let view = engine.snapshot().map_err(broken)?;
    let users = picture.replicas.values().filter(|handle| handle.tablet() == tablet);
    let users: Vec<_> = users.map(|handle| handle.partition()).collect();
    let own = |id: &PartitionId| {
        let range = picture.catalog.partition(*id).map(|it| it.range.clone());
        own_entries(&*view, tablet, (*id, &range.unwrap_or(KeyRange::ALL)), &[]).count()
    };
    let owned: usize = users.iter().map(own).sum();
    let all = view.scan(tablet, Bound::Unbounded, Bound::Unbounded).count();
    ensure(owned == all, NAME, || {
        format!("{tablet} has {all} entries, and {owned} of them are of {users:?}")
    })
}
