//! **Items are linearizable.** Every acknowledged write happened at one moment between call and
//! answer, every strongly consistent read, every item that a write shows and every refusal of a condition
//! saw the writes before it; a write that was refused never happened, one without an answer happened once
//! or never. Hence nothing acknowledged is lost, nothing is invented, no two win what only one can, no
//! condition is refused that held all the while, and an item of a deleted table never reappears in a
//! later life of the name (each life has registers of its own).
//!
//! What eventually consistent reads may see says [`staleness`](super::staleness).
//!
//! Reference: docs/internals/ARCHITECTURE.md, "The life of a write", "The life of a read"; Herlihy and Wing,
//! "Linearizability", 1990.

use std::collections::BTreeMap;

use crate::content::{WriteNumber, has_expired};
use crate::history::{History, Outcome, Register, RegisterHistory, Write};
use crate::item::{Condition, Content, Field, Shown, WriteKind};
use crate::linear::{Call, Model, Moment, check};
use crate::violation::{Violation, ensure};

const NAME: &str = "registers";

/// Checks every register; returns for how many the search was given up.
///
/// # Errors
/// The first violation.
pub fn hold(history: &History) -> Result<u64, Violation> {
    history.registers.iter().try_fold(0, |undecided, (register, calls)| {
        let expires = !history.lasting.contains(&register.table);
        Ok(undecided + u64::from(!is_decided((*register, expires), calls)?))
    })
}

/// Whether it could be decided that a register holds, whose items may expire or not.
pub(super) fn is_decided(
    (register, expires): (Register, bool),
    history: &RegisterHistory,
) -> Result<bool, Violation> {
    let calls = prepare((register, expires), history)?;
    match check(&Cell, &calls) {
        Ok(()) => Ok(true),
        Err(stuck) if stuck.undecided => Ok(false),
        Err(stuck) => {
            let call = calls.get(stuck.stuck);
            let seen = format!(
                "{register:?}: no order explains the answers; {} of {} can be ordered, then {call:?} \
                 fits nowhere. The register's history: {calls:#?}",
                stuck.ordered,
                calls.len()
            );
            Err(Violation::new(NAME, seen))
        }
    }
}

#[derive(Clone, Debug)]
enum Operation {
    Write {
        number: WriteNumber,
        kind: WriteKind,
        condition: Option<Condition>,
        shown: Shown,
    },
    /// The condition did not hold, perhaps for the item that is shown.
    Refusal {
        condition: Condition,
        item: Option<Option<Content>>,
    },
    Read(Option<Content>),
    /// What this write put had expired, and is deleted.
    Expiry(WriteNumber),
}

/// An item.
struct Cell;

impl Model for Cell {
    type Value = Option<Content>;
    type Operation = Operation;

    fn initial(&self) -> Self::Value {
        None
    }

    fn step(&self, value: &Self::Value, operation: &Operation) -> Option<Self::Value> {
        let before = *value;
        match *operation {
            Operation::Write { number, kind, condition, shown } => {
                let after = kind.applied(before, number);
                let may = condition.is_none_or(|condition| condition.holds(before));
                (may && shown.fits(kind, before, after)).then_some(after)
            }
            Operation::Refusal { condition, item } => {
                let fits = !condition.holds(before) && item.is_none_or(|item| item == before);
                fits.then_some(before)
            }
            Operation::Read(found) => (found == before).then_some(before),
            Operation::Expiry(number) => (before?.put == Some(number)).then_some(None),
        }
    }

    fn only_looks(&self, operation: &Operation) -> bool {
        match operation {
            Operation::Refusal { .. } | Operation::Read(_) => true,
            Operation::Write { .. } | Operation::Expiry(_) => false,
        }
    }
}

/// The calls that the search has to order. Writes that were refused must not have been seen. A write
/// without an answer that left its number where another saw it happened before the first that saw it
/// returned. A PutItem that none saw needs no place, unless one later saw so little of the item that
/// it may have been there unseen: whatever follows it in an order either replaces it or would have seen it. So does the
/// condition of a write without an answer, at any time.
/// All others stay open: what they leave may be taken away again by parts.
///
/// An item that was put and has expired may be deleted at any time from then on, or never.
fn prepare(
    (register, expires): (Register, bool),
    history: &RegisterHistory,
) -> Result<Vec<Call<Operation>>, Violation> {
    let seen = first_seen(history);
    let glanced = history.writes.iter().filter(|call| sees_a_part(&call.operation));
    let glanced = glanced.map(|call| call.returned.unwrap_or(Moment::MAX)).max().unwrap_or(0);
    let mut calls = Vec::with_capacity(history.writes.len() + history.gets.len());
    for Call { called, returned, operation } in &history.writes {
        let Write { number, kind, condition, outcome } = *operation;
        let seen = seen.get(&number).copied();
        let is_expiring = expires && kind == WriteKind::Put && has_expired(number);
        let write = |shown| Operation::Write { number, kind, condition, shown };
        let (returned, operation) = match (outcome, condition) {
            (Outcome::Done(shown), _) => (*returned, write(shown)),
            (Outcome::Unknown, _) if seen.is_some() => (seen, write(Shown::Nothing)),
            (Outcome::Unknown, _)
                if kind == WriteKind::Put && *called > glanced && !is_expiring =>
            {
                continue;
            }
            (Outcome::Unknown, _) => (None, write(Shown::Nothing)),
            (Outcome::Refused(_) | Outcome::NotDone, condition) => {
                ensure(seen.is_none(), NAME, || {
                    format!("{register:?}: {number:?} was refused and yet seen at {seen:?}")
                })?;
                let (Outcome::Refused(item), Some(condition)) = (outcome, condition) else {
                    continue;
                };
                (*returned, Operation::Refusal { condition, item })
            }
        };
        calls.push(Call { called: *called, returned, operation });
        if is_expiring && matches!(outcome, Outcome::Done(_) | Outcome::Unknown) {
            let operation = Operation::Expiry(number);
            calls.push(Call { called: *called, returned: None, operation });
        }
    }
    let strong = history.gets.iter().filter(|get| get.operation.consistent);
    calls.extend(strong.map(|Call { called, returned, operation }| Call {
        called: *called,
        returned: *returned,
        operation: Operation::Read(operation.found),
    }));
    Ok(calls)
}

/// Whether the answer depends on the item and does not show all of it.
const fn sees_a_part(write: &Write) -> bool {
    match write.outcome {
        Outcome::Refused(item) => item.is_none(),
        Outcome::Done(Shown::FieldOld(_) | Shown::FieldNew(_)) => true,
        Outcome::Done(Shown::Nothing | Shown::Old(_) | Shown::New(_)) | Outcome::Unknown => {
            write.condition.is_some()
        }
        Outcome::NotDone => false,
    }
}

/// The writes whose numbers are in an item.
fn writes_in(item: Option<Content>) -> impl Iterator<Item = WriteNumber> {
    let item = item.unwrap_or_default();
    [item.put, item.version, item.first].into_iter().flatten()
}

/// The writes whose numbers the answer to this one shows, or proves to be there.
fn writes_seen_by(write: &Write) -> Vec<WriteNumber> {
    let mut seen: Vec<WriteNumber> = match write.outcome {
        Outcome::Refused(item) => writes_in(item.flatten()).collect(),
        Outcome::Done(Shown::FieldOld(value) | Shown::FieldNew(value)) => {
            let holds_numbers = matches!(write.kind.field(), Some(Field::Version | Field::First));
            value.filter(|_| holds_numbers).map(WriteNumber).into_iter().collect()
        }
        Outcome::Done(shown) => writes_in(shown.item()).collect(),
        Outcome::NotDone | Outcome::Unknown => Vec::new(),
    };
    if let (Outcome::Done(_), Some(Condition::Version(expected))) = (write.outcome, write.condition)
    {
        seen.extend(expected);
    }
    // A write that shows what it left itself proves nothing that its answer does not.
    seen.retain(|number| *number != write.number);
    seen
}

/// By write: when the first that saw it returned.
fn first_seen(history: &RegisterHistory) -> BTreeMap<WriteNumber, Moment> {
    let read = history.gets.iter().flat_map(|get| {
        writes_in(get.operation.found).map(|number| (number, get.returned)).collect::<Vec<_>>()
    });
    let shown = history.writes.iter().flat_map(|call| {
        let seen = writes_seen_by(&call.operation).into_iter();
        seen.map(|number| (number, call.returned)).collect::<Vec<_>>()
    });
    let mut first = BTreeMap::new();
    for (write, returned) in read.chain(shown) {
        if let Some(returned) = returned {
            let earliest = first.entry(write).or_insert(returned);
            *earliest = returned.min(*earliest);
        }
    }
    first
}

#[cfg(test)]
mod tests;
