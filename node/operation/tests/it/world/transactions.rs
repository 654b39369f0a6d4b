//! Transactions, one at a time: their steps without any that waits or fails.

use std::sync::Arc;
use std::time::Duration;

use stator_catalog::Command;
use stator_model::{AttemptId, HashSecret, ItemSize, Location, RowKey, TableId, Timestamp};
use stator_operation::ItemCommand;
use stator_operation::read::{Part, PartContent, Version, Versioned, Wanted};
use stator_operation::transaction::get::{self, TransactGet};
use stator_operation::transaction::write::{self, TransactWrite};
use stator_operation::transaction::{
    Admission, Finish, Outcome, Row, RowChange, RowCommand, cancelled, row_location,
};
use stator_protocol::ApiError;

use super::World;

const WITHIN: Duration = Duration::from_secs(300);

impl World {
    pub(super) fn transact_write(
        &mut self,
        transaction: &TransactWrite,
    ) -> Result<write::Output, ApiError> {
        let make = Command::CreateTransactionTable(HashSecret::from_bytes([0; 16]));
        self.decide(&make).expect("the level is high enough");
        let rows = Arc::clone(self.catalog.table(&TableId::TRANSACTIONS).expect("it is made"));
        let unique = (self.items.len() as u128).to_be_bytes();
        let (attempt, key) = (AttemptId(unique), transaction.row().unwrap_or(RowKey(unique)));
        let before = self.items.get(&(rows.id, row_location(&rows, key)));
        if let Some(committed) = before.and_then(|it| Row::of(it.as_ref())?.1.committed) {
            if transaction.row().is_some() {
                return transaction.repeated(&committed);
            }
            self.items.remove(&(rows.id, row_location(&rows, key)));
        }
        let prepares = transaction.prepares((attempt, key), Timestamp::ZERO, Admission::Whole);
        let results: Vec<_> = prepares.map(|command| self.write(&command)).collect();
        let (commit, answer) = if results.iter().all(Result::is_ok) {
            let prepared = transaction.prepared(attempt, results.into_iter().flatten().collect());
            let change: RowChange = transaction.commit(&prepared, WITHIN);
            let written =
                self.write(&ItemCommand::Row(RowCommand::new(&rows, key, change).into()))?;
            let (_, row) = written.attributes().and_then(|it| Row::of(it.as_ref())).expect("a row");
            let commit = prepared.committed.commit;
            assert_eq!(row.outcome(attempt, prepared.first), Outcome::Committed(commit));
            (Some(commit), Ok(prepared.output))
        } else {
            (None, Err(cancelled(results.into_iter().map(Result::err).collect())))
        };
        for (table, location) in transaction.items() {
            let finish = Finish::new(table, location.clone(), attempt, commit);
            self.write(&ItemCommand::Finish(finish)).expect("nothing refuses a finish");
        }
        answer
    }

    pub(super) fn transact_get(&self, transaction: &TransactGet) -> Result<get::Output, ApiError> {
        let look = |part: Part| {
            let found = if self.forwards { self.look_up_there(&part) } else { self.look_up(&part) };
            let PartContent::Versioned(found) = found else { panic!("no version") };
            found
        };
        let first: Vec<_> = transaction.first_looks(Some(Admission::Whole)).map(look).collect();
        let second = transaction.second_looks(&first)?.into_iter().map(look).collect();
        transaction.reply(&first, second)
    }

    /// Nothing changes between two looks here.
    pub(super) fn versioned(&self, at: (TableId, Location), wanted: Wanted) -> Versioned {
        let item = self.items.get(&at).cloned();
        let missing = Version::Missing(Default::default(), Default::default());
        let version =
            item.as_ref().map_or(missing, |_| Version::Written(stator_model::Stamp::default()));
        let size = item.as_ref().map_or(ItemSize(0), |item| item.size());
        Versioned { version, size, item: item.filter(|_| wanted == Wanted::Item(version)) }
    }
}
