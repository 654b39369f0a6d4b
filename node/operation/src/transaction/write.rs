//! A transaction that writes, once it is validated: the commands of an attempt, and its answer.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use sha2::{Digest as _, Sha256};
use stator_model::{Access, AttemptId, Commit, Location, RowKey, TableDescription, Timestamp};
use stator_protocol::{ApiError, JsonWriter};

use super::tables::Tables;
use super::{Admission, Committed, Prepare, RowChange, Try};
use crate::capacity::{CapacityUnits, Consumed};
use crate::{ItemCommand, Written, wire};

/// A transaction that writes.
#[derive(Debug)]
pub struct TransactWrite {
    /// Puts, updates, deletes and checks, each of another item.
    actions: Vec<ItemCommand>,
    /// Its row and a hash of its actions, if it has a token.
    token: Option<(RowKey, [u8; 16])>,
    /// Which try it is, if the client says.
    pub tried: Option<Try>,
}

/// An attempt that holds all its items.
#[derive(Debug)]
pub struct Prepared {
    /// What it commits as.
    pub committed: Committed,
    /// The timestamp of its first prepare.
    pub first: Timestamp,
    /// The answer, if it commits.
    pub output: Output,
}

/// The first half of the SHA-256 of these parts, each behind its length.
pub(super) fn hash(parts: impl IntoIterator<Item = impl AsRef<[u8]>>) -> [u8; 16] {
    let mut hasher = Sha256::new();
    for part in parts {
        hasher.update((part.as_ref().len() as u64).to_be_bytes());
        hasher.update(part);
    }
    hasher.finalize().first_chunk().copied().unwrap_or_default()
}

impl TransactWrite {
    /// These actions, with a token of this operation: each has its own.
    pub(crate) fn new(actions: Vec<ItemCommand>, operation: &str, token: Option<&str>) -> Self {
        let digest = || hash(actions.iter().map(wire::meaning));
        let token = token.map(|token| (RowKey(hash([operation, token])), digest()));
        Self { actions, token, tried: None }
    }

    /// The row of its token, if it has one.
    pub fn row(&self) -> Option<RowKey> {
        self.token.map(|(row, _)| row)
    }

    /// Its items, in the order of its actions.
    pub fn items(&self) -> impl Iterator<Item = (&Arc<TableDescription>, &Location)> {
        self.actions.iter().map(|action| (action.description(), action.location()))
    }

    /// The prepares of an attempt, in the same order. They get timestamps after this one.
    pub fn prepares(
        &self,
        attempt: (AttemptId, RowKey),
        after: Timestamp,
        admission: Admission,
    ) -> impl Iterator<Item = ItemCommand> {
        self.actions.iter().map(move |action| {
            let prepare = Prepare::new(action.clone(), attempt, after, admission);
            ItemCommand::Prepare(prepare.expect("a transaction is made of actions"))
        })
    }

    /// What follows from the answers to all prepares.
    pub fn prepared(&self, attempt: AttemptId, answers: Vec<Written>) -> Prepared {
        let held = || answers.iter().filter_map(|answer| answer.held);
        let first = held().map(|it| it.prepared).min().unwrap_or_default();
        let at = held().map(|it| it.prepared).max().unwrap_or_default();
        let writes = held().filter(|it| it.writes).count().try_into().unwrap_or(u8::MAX);
        let (mut tables, mut repeated) = (Tables::new(Access::Write), BTreeMap::new());
        for (action, Written { consumed, collection, .. }) in self.actions.iter().zip(answers) {
            *repeated.entry(action.table()).or_default() += as_read(consumed.parts().0);
            tables.add((action.table(), action.charge()), consumed, collection);
        }
        let digest = self.token.map(|(_, digest)| digest).unwrap_or_default();
        let commit = Commit { attempt, at, writes };
        let committed = Committed { commit, digest, tables: repeated.into_iter().collect() };
        Prepared { committed, first, output: Output { tables } }
    }

    /// What its row is asked, once all is prepared.
    pub fn commit(&self, prepared: &Prepared, within: Duration) -> RowChange {
        let (committed, tried) = (prepared.committed.clone(), self.token.and(self.tried));
        RowChange::Commit { committed, first: prepared.first, within, tried }
    }

    /// The answer if another request has committed with its token: nothing is done again, and that is charged as a read.
    ///
    /// # Errors
    /// IdempotentParameterMismatchException if that had other actions.
    pub fn repeated(&self, committed: &Committed) -> Result<Output, ApiError> {
        if self.token.is_none_or(|(_, digest)| digest != committed.digest) {
            return Err(ApiError::token_mismatch());
        }
        let mut tables = Tables::new(Access::Read);
        let mut units: BTreeMap<_, _> = committed.tables.iter().copied().collect();
        for action in &self.actions {
            let consumed = Consumed::from(units.remove(&action.table()).unwrap_or_default());
            tables.add((action.table(), action.charge()), consumed, None);
        }
        Ok(Output { tables })
    }
}

/// What a transaction takes to read the item that it takes so much to write: the same for 4 KB as that for 1 KB.
const fn as_read(written: CapacityUnits) -> CapacityUnits {
    const LEAST_HALVES: u32 = 4;
    CapacityUnits::of_halves(written.halves().div_ceil(4 * LEAST_HALVES) * LEAST_HALVES)
}

/// What a transaction answers that has committed.
#[derive(Clone, Debug)]
pub struct Output {
    pub(crate) tables: Tables,
}

impl Output {
    /// Writes the body.
    pub fn write_json(&self, writer: &mut JsonWriter) {
        writer.object(|reply| self.tables.write_members(reply));
    }
}
