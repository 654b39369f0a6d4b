//! Whether transactions have committed as often as their answers and their tokens say.

use std::collections::BTreeMap;

use super::{Commits, Figures, NAME};
use crate::history::Times;
use crate::linear::Moment;
use crate::lists::{Change, Fate, Form, Lists};
use crate::violation::{Violation, ensure};

/// Checks every transaction, where tokens last so many milliseconds for certain.
///
/// # Errors
/// The first violation.
pub(super) fn hold(
    lists: &Lists,
    commits: &Commits,
    (times, kept): (&Times, u64),
) -> Result<Figures, Violation> {
    // A row is written after its call began, and is kept from then on.
    let may_have_ended = |since: Moment, at: Moment| times.between(since, at) >= kept;
    let mut by_token: BTreeMap<u64, Vec<(Moment, u64, Moment)>> = BTreeMap::new();
    let mut figures =
        Figures { reads: lists.reads.len() as u64, audits: lists.audits, ..Figures::default() };
    for (number, change) in lists.changes.iter().filter(|(_, it)| it.form != Form::Plain) {
        let moments: Vec<Moment> =
            commits.get(number).into_iter().flatten().map(|it| it.1).collect();
        let wrong = |what| format!("{number} {what}: commits at {moments:?}, {change:#?}");
        let possible = count(change, Fate::Done) + count(change, Fate::Unknown);
        ensure(moments.len() as u64 <= possible, NAME, || wrong("was refused, and is done"))?;
        let is_done = |by: Moment| moments.first().is_some_and(|at| *at <= by);
        ensure(change.acknowledged().is_none_or(is_done), NAME, || wrong("is not done"))?;
        let last = change.tries.last();
        let last = last.filter(|it| matches!(it.operation, Fate::Cancelled | Fate::Mismatch));
        if let Some((refused, first)) = last.and_then(|it| it.returned).zip(moments.first()) {
            // A mismatch lasts as long as the token of the other transaction, which is older.
            let other = change.token().and_then(|token| lists.changes.get(&token));
            let owner = other.filter(|_| count(change, Fate::Mismatch) > 0).unwrap_or(change);
            let has_ended = may_have_ended(owner.called(), refused.max(*first));
            ensure(has_ended, NAME, || wrong("was cancelled, and is done"))?;
        }
        if let Some(token) = change.token() {
            let all = by_token.entry(token).or_default();
            all.extend(moments.iter().map(|at| (*at, *number, change.called())));
        }
        let successes = change.tries.iter().filter(|it| it.operation == Fate::Done);
        figures.repeated += successes.filter(|it| is_done(it.called)).count() as u64;
        figures.transactions += 1;
        figures.committed += moments.len() as u64;
        figures.cancelled += count(change, Fate::Cancelled);
        figures.mismatches += count(change, Fate::Mismatch);
        figures.retried += change.tries.len().saturating_sub(1) as u64;
    }
    for (token, all) in &mut by_token {
        all.sort_unstable();
        for [(_, one, called), (at, other, _)] in all.array_windows() {
            ensure(may_have_ended(*called, *at), NAME, || {
                format!("token {token} has committed {one}, and commits {other} at {at}")
            })?;
        }
    }
    for (number, change) in lists.changes.iter().filter(|(_, it)| count(it, Fate::Mismatch) > 0) {
        let mut all = change.token().and_then(|token| by_token.get(&token)).into_iter().flatten();
        ensure(all.any(|(_, other, _)| other != number), NAME, || {
            format!("no other transaction has committed with the token of {number}: {change:#?}")
        })?;
    }
    Ok(figures)
}

fn count(change: &Change, fate: Fate) -> u64 {
    change.tries.iter().filter(|it| it.operation == fate).count() as u64
}
