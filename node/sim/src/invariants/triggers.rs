//! **A trigger delivers every change, and those of an item in their order.** Each record of a stream gets to the target, or to the
//! destination for failures. The first time that happens, all older changes of the item have got there. A target never has more calls at
//! once than it takes.
//!
//! Reference: stator-coordinator (`triggers.rs`).

use std::collections::BTreeSet;

use stator_model::Timestamp;
use stator_operation::ServiceInfo;
use stator_replica::trigger;

use super::agreement::Site;
use crate::receiver::Receiver;
use crate::violation::{Verdict, Violation, ensure};

const NAME: &str = "triggers";

/// Whether the settings of a trigger pause it.
pub(crate) fn is_paused(spec: &str) -> bool {
    spec.contains(r#""enabled":false"#)
}

/// Checks a world at rest. Returns how many records were taken.
///
/// # Errors
/// The first violation.
pub(crate) fn hold(
    sites: &[Site<'_>],
    receiver: &Receiver,
    service: &ServiceInfo,
) -> Result<u64, Violation> {
    ensure(receiver.overrun.is_none(), NAME, || {
        format!("{:?} has had too many calls at once", receiver.overrun)
    })?;
    for (item, changes) in &receiver.taken {
        ensure(changes.is_sorted(), NAME, || {
            format!("the changes of {item:?} came in the order {changes:?}")
        })?;
    }
    let all = receiver
        .taken
        .iter()
        .flat_map(|((stream, _), all)| all.iter().map(|at| (stream.clone(), *at)));
    let taken: Vec<_> = all.collect();
    let known = taken.iter().cloned().collect();
    sites.iter().try_for_each(|site| has_all(site, &known, service))?;
    Ok(taken.len() as u64)
}

fn has_all(
    (_, picture, engine): &Site<'_>,
    taken: &BTreeSet<(String, Timestamp)>,
    service: &ServiceInfo,
) -> Verdict {
    for (handle, table) in picture.led() {
        if table.triggers.declared.iter().all(|it| is_paused(&it.spec)) {
            continue;
        }
        let read = trigger::read(*engine, handle, Timestamp::ZERO, (usize::MAX, usize::MAX));
        for change in read.map_err(|error| Violation::new(NAME, error.to_string()))?.changes {
            let stream = change
                .shard
                .map(|it| it.stream)
                .filter(|it| table.streams.iter().any(|known| known.enabled == *it));
            let wanted =
                stream.map(|stream| (service.stream_arn(&table.name, stream), change.logged.at));
            let is_taken = wanted.as_ref().is_none_or(|it| taken.contains(it));
            ensure(is_taken, NAME, || {
                format!("{wanted:?} of {} was never taken", handle.partition())
            })?;
        }
    }
    Ok(())
}
