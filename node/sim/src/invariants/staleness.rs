//! **No eventually consistent read is older than its bound.** What it found was the item at some moment
//! between [`OLDEST`] before its call and its answer, in an order that explains everything else that clients
//! saw: it might as well be a strongly consistent read that was called earlier. And no replica would answer one
//! that lacks what a leader showed longer ago, whether it is asked or not. None would answer a consistent read that lacks anything.
//! No leader vouches for a follower once another one leads, or names a read index while a follower can show more than it has applied.
//!
//! That holds whichever node answers, whatever clocks do and whichever was stopped or cut off meanwhile.
//!
//! Reference: docs/internals/ARCHITECTURE.md, "The life of a read".

use std::collections::BTreeMap;
use std::time::Duration;

use stator_model::{KeyHash, LogIndex, NodeId, PartitionId};
use stator_replica::{PeerMessage, Published, ReadPoint, STALENESS};

use crate::history::{Get, History, Register, RegisterHistory};
use crate::invariants::registers;
use crate::linear::{Call, Moment};
use crate::violation::{Verdict, Violation, ensure};

const NAME: &str = "staleness";

/// True milliseconds in which no node's clock counts fewer than [`STALENESS`]: the slowest counts nine where
/// ten pass.
pub const OLDEST: u64 = 1_113;

/// Checks every eventually consistent read. `oldest` is for how many milliseconds what it found may have been
/// out of date; `None` where all is in one store.
///
/// # Errors
/// The first that found what was replaced before, or never there.
pub fn hold(history: &History, oldest: Option<u64>) -> Verdict {
    let since = |called| oldest.map_or(called, |millis| history.times.before(called, millis));
    let mut registers = history.registers.iter();
    registers.try_for_each(|(register, calls)| {
        let expires = !history.lasting.contains(&register.table);
        reads_hold((*register, expires), calls, since)
    })
}

fn reads_hold(
    register: (Register, bool),
    history: &RegisterHistory,
    since: impl Fn(Moment) -> Moment,
) -> Verdict {
    let gets = history.gets.iter().cloned();
    let (strong, eventual): (Vec<_>, Vec<_>) = gets.partition(|get| get.operation.consistent);
    let mut history = RegisterHistory { writes: history.writes.clone(), gets: strong };
    // Each by itself: what one replica showed another need not know yet.
    for Call { called, returned, operation: Get { found, .. } } in eventual {
        let operation = Get { consistent: true, found };
        history.gets.push(Call { called: since(called), returned, operation });
        let is_decided = registers::is_decided(register, &history).map_err(|violation| {
            let seen = violation.seen;
            Violation::new(NAME, format!("at {called} a read found {found:?}, and {seen}"))
        })?;
        if !is_decided {
            // Nor would it be with the others.
            return Ok(());
        }
        history.gets.pop();
    }
    Ok(())
}

/// What leaders showed of each partition, and at which time: both rise.
#[derive(Default)]
pub struct Watch {
    shown: BTreeMap<PartitionId, Vec<(u64, LogIndex)>>,
    /// The most that any replica of each partition has applied.
    furthest: BTreeMap<PartitionId, LogIndex>,
    /// The highest term in which each group has had a heartbeat.
    terms: BTreeMap<u64, u64>,
}

impl Watch {
    /// A node sends this, whether it arrives or not.
    ///
    /// # Errors
    /// If it tells a follower that it is complete, although a newer leader may have committed more.
    pub fn sent(&mut self, node: NodeId, message: &PeerMessage) -> Verdict {
        message.heartbeats.iter().try_for_each(|beat| {
            let newest = self.terms.entry(beat.group).or_default();
            *newest = beat.term.max(*newest);
            ensure(beat.echo.is_none() || beat.term == *newest, NAME, || {
                format!(
                    "{node} echoes a stamp of group {} in term {}, and {newest} has a leader",
                    beat.group, beat.term
                )
            })
        })
    }

    /// Looks at the replicas of a node, whose clock shows `now` at this time.
    ///
    /// # Errors
    /// If one would answer, and must not.
    pub fn look(
        &mut self,
        node: NodeId,
        picture: &Published,
        (time, now): (u64, Duration),
    ) -> Verdict {
        for (partition, handle) in picture.replicas.iter() {
            let (shown, applied) = (self.shown.entry(*partition).or_default(), handle.applied());
            if handle.eventual_read_point(|| now, STALENESS) == ReadPoint::Now {
                let old = shown.partition_point(|(at, _)| at + OLDEST <= time);
                let needed = old.checked_sub(1).and_then(|last| shown.get(last));
                let is_there = needed.is_none_or(|(_, index)| *index <= applied);
                ensure(is_there, NAME, || {
                    format!("{node} answers for {partition} at {time} up to {applied}: {needed:?}")
                })?;
            }
            if handle.read_point(|| now) == ReadPoint::Now {
                ensure(shown.last().is_none_or(|(_, index)| *index <= applied), NAME, || {
                    format!(
                        "{node} has a lease of {partition} at {time}, and another leader is beyond {applied}"
                    )
                })?;
            }
            let furthest = self.furthest.entry(*partition).or_insert(applied);
            *furthest = applied.max(*furthest);
            ensure(
                applied == *furthest || handle.read_index(KeyHash(0), now).is_none(),
                NAME,
                || {
                    format!(
                        "{node} names a read index of {partition} at {applied}, and a follower is at {furthest}"
                    )
                },
            )?;
            if handle.is_serving() && shown.last().is_none_or(|(_, index)| *index < applied) {
                shown.push((time, applied));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use stator_model::TableId;

    use super::*;
    use crate::content::{KeyNumber, WriteNumber};
    use crate::history::{Outcome, Write};
    use crate::item::{Content, Shown, WriteKind};

    /// A moment every millisecond: 7 is written at 100, 8 at 200, and a read finds this at `called`.
    fn read_at(called: Moment, found: Option<u64>) -> Verdict {
        let mut history = History::default();
        (0..5_000).for_each(|moment| history.times.note(moment, moment));
        let register = Register { table: TableId::from_bytes([1; 16]), key: KeyNumber(1) };
        for (at, number) in [(100, 7), (200, 8)] {
            let (number, kind) = (WriteNumber(number), WriteKind::Put);
            let outcome = Outcome::Done(Shown::Nothing);
            let write = Write { number, kind, condition: None, outcome };
            history.write(register, at, Some(at + 1), write);
        }
        let found = found.map(|put| Content { put: Some(WriteNumber(put)), ..Content::default() });
        history.get(register, called, called + 1, Get { consistent: false, found });
        hold(&history, Some(OLDEST))
    }

    #[test]
    fn what_was_replaced_is_seen_for_a_while_and_then_no_more() {
        for called in [202, 1_000, 200 + OLDEST] {
            assert_eq!(read_at(called, Some(7)), Ok(()), "{called}");
            assert_eq!(read_at(called, Some(8)), Ok(()), "{called}");
        }
        assert!(read_at(202 + OLDEST, Some(7)).is_err());
        assert_eq!(read_at(202 + OLDEST, Some(8)), Ok(()));
        assert!(read_at(102 + OLDEST, None).is_err());
        assert!(read_at(150, Some(8)).is_err(), "it is not there yet");
        assert!(read_at(300, Some(9)).is_err(), "it was never written");
    }
}
