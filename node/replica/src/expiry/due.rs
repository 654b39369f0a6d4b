//! Finds the entries of the order of expiry that are due.
//!
//! Partitions that share a tablet have their entries mixed, so one search serves all of them.

use std::ops::Bound;

use stator_model::{Expiry, KeyRange, Location, TabletId, UnixMillis, pause};
use stator_store::{Engine, Error, keys};

/// Entries of other partitions that one search passes, at most.
const PASSED: usize = 4096;

/// A place in the order of expiry. The default is its front.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Position(Vec<u8>);

impl Position {
    /// Before all entries of this second.
    pub fn before(expiry: Expiry) -> Self {
        Self(keys::expiry_bound(expiry).to_vec())
    }
}

/// What one search has found.
#[derive(Debug, Default)]
pub struct Due {
    /// The items that seem to have expired, the oldest first.
    pub entries: Vec<(Expiry, Location)>,
    /// Where the next search goes on; `None` if no more is due.
    pub next: Option<Position>,
}

/// Up to `most` entries of items in these ranges that are due at `now`, from a position on.
///
/// # Errors
/// If the store fails, or holds what it should not.
pub fn due(
    engine: &dyn Engine,
    tablet: TabletId,
    ranges: &[KeyRange],
    from: Position,
    now: UnixMillis,
    most: usize,
) -> Result<Due, Error> {
    let Position(start) = from.max(Position::before(Expiry::first_due(now)));
    let Position(end) = Position::before(Expiry::end_of_due(now));
    let view = engine.snapshot()?;
    let mut entries = Vec::new();
    let mut passed = 0;
    for entry in view.scan(tablet, Bound::Included(&start), Bound::Excluded(&end)) {
        pause::step();
        let (key, _) = entry?;
        let (expiry, location) = keys::expiry_entry(&key)?;
        if ranges.iter().any(|range| range.contains(&location)) {
            entries.push((expiry, location));
        } else {
            passed += 1;
        }
        if entries.len() == most || passed == PASSED {
            return Ok(Due { entries, next: Some(Position([&*key, &[0]].concat())) });
        }
    }
    Ok(Due { entries, next: None })
}
