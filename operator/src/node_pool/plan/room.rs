//! Whether the data fits on smaller disks.

use crate::kinds::{Reason, Verdict};
use crate::layout::Set;
use crate::node_pool::observed::Observed;
use crate::quantity;

const MEBIBYTE: u64 = 1 << 20;
/// What a node needs besides its data and a merge: its log and journals, and the reserve for them.
const FIXED_BYTES: u64 = 768 * MEBIBYTE;
/// Balancing lets a disk be so many percent of another.
const UNEVEN_PERCENT: u64 = 115;

/// Why disks must not get this size, if they must not.
pub(super) fn lacks(sets: &[Set], size: &str, observed: &Observed) -> Option<Verdict> {
    if observed.disks.iter().all(|disk| disk.capacity.is_none()) {
        return None;
    }
    let shares: Option<Vec<u64>> = sets.iter().map(|set| share(set, observed)).collect();
    let Some(data) = shares.and_then(|all| all.into_iter().max()) else {
        let text =
            "disks shrink once all nodes say how much data they have, which needs feature level 15";
        return Some(Verdict::reconciling(Reason::DisksMoving, text));
    };
    // The largest merge writes all data again before the old files go.
    let needed = data.saturating_mul(2).saturating_add(FIXED_BYTES);
    // In whole gibibytes, so that the text does not change with each write.
    let least = needed.div_ceil(1 << 30);
    let text = format!(
        "disks of {size} have no room for the data of a node and its largest merge, so nothing moves: set storage.size to {least}Gi or \
         more, or add nodes"
    );
    (quantity::bytes(size)? < needed).then(|| Verdict::stalled(Reason::DisksTooSmall, text))
}

/// The most bytes that a node of this set will have. Replicas stay in their zone.
fn share(set: &Set, observed: &Observed) -> Option<u64> {
    let cluster = observed.cluster.as_ref()?;
    let names = observed.disks.iter().map(|disk| &disk.node);
    let members = names.filter(|it| set.ordinal(it).is_some() && observed.member(it).is_some());
    let all: u64 = members.map(|it| cluster.live_bytes.get(it)).sum::<Option<u64>>()?;
    let nodes = u64::try_from(set.replicas).ok()?.max(1);
    Some((all / nodes * UNEVEN_PERCENT / 100).min(all))
}
