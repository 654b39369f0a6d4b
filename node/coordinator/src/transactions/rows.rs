//! The rows of transactions, wherever their partitions are led.

use std::sync::Arc;
use std::time::Duration;

use stator_model::{
    AttemptId, Commit, RowKey, SharedItem, TableDescription, TableId, TableStatus, Timestamp,
};
use stator_operation::ItemCommand;
use stator_operation::read::{Part, PartContent, Place};
use stator_operation::transaction::{Outcome, Row, RowChange, RowCommand, row_location};
use stator_protocol::ApiError;
use stator_route::OnePart;

use super::question;
use crate::archive::agreed;
use crate::{DEADLINE, Environment, Noted, RETRY_AFTER, items};

/// How long the transaction that has the table made waits for the leaders of all its partitions, before it holds any item.
const LED_WITHIN: Duration = Duration::from_secs(2);

/// The table of rows.
pub(super) struct Rows(pub(super) Arc<TableDescription>);

/// Whether a row has something that has had its time.
pub(super) fn is_outdated(here: &impl Environment, row: &Row) -> bool {
    row.is_outdated(here.settings().transactions.kept, Timestamp::ZERO.after(agreed(here)))
}

/// The row that an item is. One that is absent has decided nothing.
fn row_of(item: Option<&SharedItem>) -> Result<Row, ApiError> {
    let row = item.map(|item| Row::of(item.as_ref()).map(|(_, row)| row));
    row.unwrap_or_else(|| Some(Row::default())).ok_or_else(ApiError::internal)
}

impl Rows {
    /// The table, if this node knows it.
    pub(super) fn known(here: &impl Environment) -> Option<Self> {
        here.view(|picture| picture.catalog.table(&TableId::TRANSACTIONS).cloned().map(Self))
    }

    /// The table. It is made if there is none.
    ///
    /// # Errors
    /// ServiceUnavailable.
    pub(super) async fn find(here: &impl Environment) -> Result<Self, ApiError> {
        if let Some(rows) = Self::known(here) {
            return Ok(rows);
        }
        let deadline = here.now() + DEADLINE;
        question::make_table(here, deadline).await.ok_or_else(ApiError::unavailable)?;
        let led_by = here.now() + LED_WITHIN;
        loop {
            match Self::known(here) {
                Some(rows) if rows.0.status == TableStatus::Active || here.now() >= led_by => {
                    return Ok(rows);
                }
                None if here.now() >= deadline => return Err(ApiError::unavailable()),
                Some(_) | None => here.changed(RETRY_AFTER).await,
            }
        }
    }

    /// A row, by a consistent read.
    pub(super) async fn read(&self, here: &impl Environment, key: RowKey) -> Result<Row, ApiError> {
        let place = Place::Item(row_location(&self.0, key));
        let part = Part { table: self.0.id, consistent: true, place };
        let PartContent::Item(item) = items::read(here, OnePart::Wanted(part)).await? else {
            return Err(ApiError::internal());
        };
        row_of(item.as_ref())
    }

    /// Changes a row, and returns it.
    ///
    /// # Errors
    /// After InternalServerError it may have been changed.
    pub(super) async fn change(
        &self,
        here: &impl Environment,
        key: RowKey,
        change: RowChange,
    ) -> Result<Row, ApiError> {
        let command = ItemCommand::Row(Box::new(RowCommand::new(&self.0, key, change)));
        row_of(items::write(here, command.into()).await?.attributes())
    }

    /// Cancels the attempt that has an intent with this timestamp, unless it has committed. Returns its commit.
    pub(super) async fn decide(
        &self,
        here: &impl Environment,
        key: RowKey,
        (attempt, prepared): (AttemptId, Timestamp),
    ) -> Result<Option<Commit>, ApiError> {
        let row = self.change(here, key, RowChange::Cancel(attempt, prepared)).await?;
        match row.outcome(attempt, prepared) {
            Outcome::Committed(commit) => Ok(Some(commit)),
            Outcome::Cancelled => {
                here.note(Noted::AttemptCancelled);
                Ok(None)
            }
            Outcome::Undecided => Err(ApiError::internal()),
        }
    }
}
