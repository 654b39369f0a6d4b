//! The row in which a transaction is decided: an item of the table [`TableId::TRANSACTIONS`].
//!
//! ```text
//! k: the key, 16 bytes      r: version 1 byte │ protobuf
//! ```
//!
//! At most one attempt commits in a row. Those that never may are behind its **fence**: they have an intent that was prepared at that
//! timestamp or before. A row that is absent decides nothing.
//!
//! IMPORTANT: a row is deleted long after its fence, by the timestamps of its own partition, and by these an attempt commits soon after
//! its first prepare or never. So no attempt commits after the row that fenced it has gone, whatever clocks show.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use prost::Message;
use stator_model::binary::BinaryItem;
use stator_model::{
    AttemptId, AttributeValue, Commit, Item, ItemView, KeyValue, Location, PrimaryKey, RowKey,
    SharedItem, TableDescription, TableId, Timestamp, planted, to_item,
};
use stator_protocol::ApiError;

use crate::capacity::{CapacityUnits, Charge};
use crate::{Evaluation, ItemWrite, Written};

mod codec;
#[cfg(test)]
mod tests;

pub(crate) use self::codec::ChangeMessage;
use self::codec::RowMessage;

const VERSION: u8 = 1;
/// Calls whose refusals a row keeps: the last ones.
const REFUSALS: usize = 16;

/// See the module.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Row {
    /// The attempt that has committed.
    pub committed: Option<Committed>,
    /// When that was decided; not before its own timestamp.
    decided: Timestamp,
    fence: Timestamp,
    /// For each call, the last try that was answered that nothing was done.
    refused: Vec<Try>,
    /// When the row was changed last; not before its fence.
    pub written: Timestamp,
}

/// What a row keeps of the attempt that has committed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Committed {
    /// What its finishes say.
    pub commit: Commit,
    /// A hash of its actions.
    pub(crate) digest: [u8; 16],
    /// Its tables, each with the units that a repetition is charged.
    pub tables: Vec<(TableId, CapacityUnits)>,
}

/// One of the requests that an SDK sends for one call of its application.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Try {
    /// A hash of the call's id.
    pub(crate) call: [u8; 16],
    /// From 1 on.
    pub(crate) number: u32,
}

/// What a row says of an intent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// Its attempt has committed.
    Committed(Commit),
    /// It never will.
    Cancelled,
    /// It still may.
    Undecided,
}

/// What is asked of a row. Each may be asked twice.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RowChange {
    /// An attempt commits if it may, and is fenced if not.
    Commit {
        /// The attempt.
        committed: Committed,
        /// The timestamp of its first prepare.
        first: Timestamp,
        /// How long after that it may commit.
        within: Duration,
        /// Its try, if the client says.
        tried: Option<Try>,
    },
    /// An attempt that has an intent with this timestamp is fenced, unless it has committed.
    Cancel(AttemptId, Timestamp),
    /// This try is answered that nothing was done: earlier ones of its call may not commit any more.
    Refuse(Try),
    /// What is older than `kept` goes.
    Forget {
        /// The attempt that has committed, and is known to be finished everywhere.
        finished: Option<AttemptId>,
        /// How long a row stays.
        kept: Duration,
    },
}

impl Try {
    /// The try that these headers name: `amz-sdk-invocation-id`, and `amz-sdk-request` with its `attempt=2; max=3`.
    pub fn of_headers(call: &str, request: &str) -> Option<Self> {
        let number = request.split(';').find_map(|it| it.trim().strip_prefix("attempt="))?;
        Some(Self { call: super::write::hash([call]), number: number.parse().ok()? })
    }

    /// Whether an earlier try may still be on its way.
    pub const fn is_retry(self) -> bool {
        self.number > 1
    }
}

/// Whether so much time lies between two timestamps.
fn has_passed(length: Duration, since: Timestamp, now: Timestamp) -> bool {
    u128::from(now.millis().0.saturating_sub(since.millis().0)) >= length.as_millis()
}

impl Row {
    /// The row that this item is, and its key; `None` if it is none.
    pub fn of(item: &dyn ItemView) -> Option<(RowKey, Self)> {
        let item = to_item(item);
        let (AttributeValue::B(key), AttributeValue::B(row)) = (item.get("k")?, item.get("r")?)
        else {
            return None;
        };
        let message = RowMessage::decode(row.strip_prefix(&[VERSION])?).ok()?;
        Some((RowKey(key.as_ref().try_into().ok()?), message.row()?))
    }

    fn item(&self, key: RowKey) -> SharedItem {
        let row = [&[VERSION][..], &RowMessage::from(self).encode_to_vec()].concat();
        let mut item = Item::new();
        item.insert("k".to_owned(), AttributeValue::B(Bytes::copy_from_slice(&key.0)));
        item.insert("r".to_owned(), AttributeValue::B(row.into()));
        Arc::new(BinaryItem::new(&item, item.size()))
    }

    /// What became of an attempt that has an intent with this timestamp.
    pub fn outcome(&self, attempt: AttemptId, prepared: Timestamp) -> Outcome {
        match self.commit_of(attempt) {
            Some(commit) => Outcome::Committed(commit),
            None if prepared <= self.fence => Outcome::Cancelled,
            None => Outcome::Undecided,
        }
    }

    fn commit_of(&self, attempt: AttemptId) -> Option<Commit> {
        self.committed.as_ref().map(|it| it.commit).filter(|commit| commit.attempt == attempt)
    }

    /// Whether it has something that is older than `kept`.
    pub fn is_outdated(&self, kept: Duration, now: Timestamp) -> bool {
        has_passed(kept, if self.committed.is_some() { self.decided } else { self.written }, now)
    }

    /// What a change with this timestamp makes of it; `None` deletes it.
    fn changed(mut self, change: &RowChange, now: Timestamp) -> Option<Self> {
        match change {
            RowChange::Commit { committed, first, within, tried } => {
                let Commit { attempt, at, .. } = committed.commit;
                if self.commit_of(attempt).is_some() {
                    return Some(self);
                }
                let is_late = has_passed(*within, *first, now) && !planted!(LateCommitTaken);
                let is_taken = self.committed.is_some() && !planted!(TokenNotDecided);
                if is_taken || is_late || *first <= self.fence || self.has_refused(*tried) {
                    self.fence = self.fence.max(at);
                } else {
                    (self.committed, self.decided) = (Some(committed.clone()), now.max(at));
                }
            }
            RowChange::Cancel(attempt, prepared) => {
                if planted!(CancelOverwritesCommit) {
                    self.committed = None;
                }
                if self.outcome(*attempt, *prepared) != Outcome::Undecided {
                    return Some(self);
                }
                self.fence = *prepared;
            }
            RowChange::Refuse(tried) => {
                if self.has_refused(Some(*tried)) {
                    return Some(self);
                }
                self.refused.retain(|it| it.call != tried.call);
                self.refused.push(*tried);
                self.refused.drain(..self.refused.len().saturating_sub(REFUSALS));
            }
            RowChange::Forget { finished, kept } => {
                let is_due = self.is_outdated(*kept, now);
                self.committed.take_if(|it| is_due && Some(it.commit.attempt) == *finished);
                let is_empty = self.committed.is_none() && self.is_outdated(*kept, now);
                return Some(self).filter(|_| !is_empty);
            }
        }
        self.written = self.written.max(now).max(self.fence).max(self.decided);
        Some(self)
    }

    /// Whether a later try of the same call was refused.
    fn has_refused(&self, tried: Option<Try>) -> bool {
        let is_later = |it: &Try, tried: Try| it.call == tried.call && it.number > tried.number;
        tried.is_some_and(|tried| self.refused.iter().any(|it| is_later(it, tried)))
    }
}

/// Changes a row, and answers with it.
#[derive(Clone, Debug)]
pub struct RowCommand {
    pub(crate) table: Arc<TableDescription>,
    pub(crate) location: Location,
    pub(crate) charge: Charge,
    pub(crate) key: RowKey,
    pub(crate) change: RowChange,
}

/// Where a row lies in the table of rows.
pub fn row_location(table: &TableDescription, key: RowKey) -> Location {
    let partition = KeyValue::B(Bytes::copy_from_slice(&key.0));
    PrimaryKey { partition, sort: None }.location(&table.hash_secret)
}

impl RowCommand {
    /// For a row of the table of rows.
    pub fn new(table: &Arc<TableDescription>, key: RowKey, change: RowChange) -> Self {
        let (location, charge) = (row_location(table, key), Charge::unasked(table));
        Self { table: Arc::clone(table), location, charge, key, change }
    }

    pub(crate) fn evaluate(&self, item: Option<&SharedItem>, now: Timestamp) -> Evaluation {
        let before = match item.map(|item| Row::of(item.as_ref())) {
            Some(Some((_, row))) => Some(row),
            Some(None) => return Evaluation::refused(ApiError::internal()),
            None => None,
        };
        let after = before.clone().unwrap_or_default().changed(&self.change, now);
        let item = after.as_ref().map(|row| row.item(self.key));
        let write =
            (after != before).then(|| item.clone().map_or(ItemWrite::Delete, ItemWrite::Put));
        Evaluation::new(
            write,
            Ok(Written::new(item, CapacityUnits::default(), self.charge.clone())),
        )
    }
}
