//! **Nothing is forgotten and nothing waits for ever.** Without faults a node becomes ready, every request
//! is answered and every table leaves CREATING and DELETING within [`STEPS`] steps of the scheduler; and
//! when every queue is empty the core has nothing left to hand out, because its thread would not wake to
//! ask.
//!
//! Reference: stator-replica (`Core::flush`), stator-server (`threads/core.rs`: the core blocks on its queue).

use stator_catalog::ChangeLimits;
use stator_model::TableStatus;
use stator_replica::Published;

use crate::plan::Plan;
use crate::violation::{Verdict, Violation, ensure};

const NAME: &str = "progress";

/// Far more than any run needs to come to rest.
pub const STEPS: u64 = 20_000;

/// Those of all nodes of a run together. Each item of a transaction looks for its leader again and again, also through the seconds
/// in which a node waits for a snapshot that was lost.
pub fn steps(plan: &Plan) -> u64 {
    let times = if plan.transactions.is_some() { 4 } else { 1 };
    times * STEPS * u64::try_from(plan.nodes).unwrap_or(u64::MAX)
}

/// The core handed this out though nothing had happened.
pub fn forgotten(what: &str) -> Violation {
    Violation::new(NAME, format!("all queues were empty, and the core still had {what}"))
}

/// The run did not come to rest.
pub fn stuck(what: &str) -> Violation {
    Violation::new(NAME, format!("after {STEPS} steps without a fault {what}"))
}

/// A request got an answer that only an overloaded node gives, though nothing was wrong.
pub fn refused(what: &str) -> Violation {
    Violation::new(NAME, format!("a healthy node answered {what}"))
}

/// No table is on its way, and no replica: all are where they are best on these nodes.
///
/// # Errors
/// If one is.
pub fn hold(picture: &Published) -> Verdict {
    ensure(picture.ready, NAME, || "the node is not ready".to_owned())?;
    let changes = picture.catalog.partitions().filter(|it| it.is_changing() || it.waits_for_parent);
    let changes: Vec<_> = changes.map(|partition| partition.id).collect();
    ensure(changes.is_empty(), NAME, || {
        format!("{changes:?} are still to change, or to be split")
    })?;
    let away = picture.catalog.nodes().find(|node| node.away.is_some());
    ensure(away.is_none(), NAME, || format!("{away:?} is still taken to be away"))?;
    let due = picture.catalog.due(ChangeLimits::ONE_AT_A_TIME);
    ensure(due.is_empty(), NAME, || format!("this is still due: {due:?}"))?;
    let backup = picture.catalog.backups_under_way().next();
    ensure(backup.is_none(), NAME, || {
        format!("{:?} is still under way", backup.map(|it| (it.id, &it.state)))
    })?;
    picture.catalog.tables_and_indexes().try_for_each(|table| {
        let is_closed = table.deleted().is_some()
            && picture.catalog.runs_under(table.id, table.target_version());
        ensure(table.status == TableStatus::Active || is_closed, NAME, || {
            format!("{:?} is still {}", table.name, table.status.name())
        })?;
        let partial = table.global_indexes.iter().find(|index| index.filling.is_some());
        ensure(partial.is_none(), NAME, || format!("{:?} still lacks {partial:?}", table.name))
    })
}
