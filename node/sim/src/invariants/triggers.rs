//! **A trigger delivers every change, and those of an item in their order.** Each record of a stream gets to the target, or to the
//! destination for failures. The first time that happens, all older changes of the item have got there. A target never has more calls at
//! once than it takes. After an initial load the target knows of every item, and has got it before any change of it.
//!
//! Reference: stator-coordinator (`triggers.rs`).

use std::collections::BTreeSet;

use bytes::Bytes;
use stator_model::trigger::{Load, Trigger};
use stator_model::{DescriptionVersion, TableDescription, Timestamp};
use stator_operation::ServiceInfo;
use stator_operation::streams::{Event, EventSource};
use stator_replica::trigger::{self, Position};
use stator_store::Pass;

use super::agreement::Site;
use crate::receiver::Receiver;
use crate::violation::{Verdict, Violation, ensure};

const NAME: &str = "triggers";

/// Whether a trigger is not paused, and has no load that waits for a stream.
pub(crate) fn can_work(table: &TableDescription, trigger: &Trigger) -> bool {
    let waits = matches!(trigger.load, Some(Load::Running(_))) && table.stream().is_none();
    !waits && !trigger.spec.contains(r#""enabled":false"#)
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
    sites.iter().try_for_each(|site| has_all(site, (receiver, &known), service))?;
    sites.iter().try_for_each(|site| has_items(site, receiver, service))?;
    Ok(taken.len() as u64)
}

fn has_all(
    (_, picture, engine): &Site<'_>,
    (receiver, taken): (&Receiver, &BTreeSet<(String, Timestamp)>),
    service: &ServiceInfo,
) -> Verdict {
    for (handle, table) in picture.led() {
        // A deleted table loses its trigger once all is delivered.
        let has_ended = table.triggers.declared.is_empty() && receiver.followed.contains(&table.id);
        if !has_ended && !table.triggers.declared.iter().any(|it| can_work(table, it)) {
            continue;
        }
        let read = trigger::read(
            *engine,
            handle,
            &Position::Changes(Timestamp::ZERO),
            (usize::MAX, usize::MAX),
        );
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

/// For the tables that were loaded, and whose stream has no gap.
fn has_items(
    (_, picture, engine): &Site<'_>,
    receiver: &Receiver,
    service: &ServiceInfo,
) -> Verdict {
    for (handle, table) in picture.led() {
        let has_loaded =
            table.triggers.declared.iter().any(|it| it.load.is_some() && can_work(table, it));
        let Some(stream) = table.stream().filter(|_| has_loaded && table.streams.len() == 1) else {
            continue;
        };
        let all =
            Position::Items(Pass { version: DescriptionVersion::FIRST, next: Some(Bytes::new()) });
        let read = trigger::read(*engine, handle, &all, (usize::MAX, usize::MAX));
        let arn = service.stream_arn(&table.name, stream.enabled);
        for item in read.map_err(|error| Violation::new(NAME, error.to_string()))?.changes {
            let source = EventSource { arn: &arn, time: stream.enabled, mark: None };
            let key = Event::of(&item.logged, table, stream.view, source, "").key;
            let key: serde_json::Value = serde_json::from_slice(&key).unwrap_or_default();
            let item = (arn.clone(), key.to_string());
            let last = receiver.taken.get(&item).and_then(|changes| changes.last());
            ensure(last.is_some() && last != receiver.removed.get(&item), NAME, || {
                format!("the copy lacks {item:?} of {}", handle.partition())
            })?;
        }
    }
    Ok(())
}
