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
use crate::base::{aging_time, route};
use crate::{DEADLINE, Environment, Observation, RETRY_AFTER};

/// How long the transaction that has the table made waits for the leaders of all its partitions, before it holds any item.
const LED_WITHIN: Duration = Duration::from_secs(2);

/// The table of rows.
pub(crate) struct Rows(pub(crate) Arc<TableDescription>);

/// Whether a row has something that has had its time.
pub(crate) fn is_outdated(env: &impl Environment, row: &Row) -> bool {
    let kept = env.settings().transactions.kept;
    row.is_outdated(kept, Timestamp::ZERO.after(aging_time(env, kept)))
}

/// The row that an item is. One that is absent has decided nothing.
fn row_of(item: Option<&SharedItem>) -> Result<Row, ApiError> {
    let row = item.map(|item| Row::of(item.as_ref()).map(|(_, row)| row));
    row.unwrap_or_else(|| Some(Row::default())).ok_or_else(ApiError::internal)
}

impl Rows {
    /// The table, if this node knows it.
    pub(crate) fn known(env: &impl Environment) -> Option<Self> {
        env.view(|view| view.catalog.table(&TableId::TRANSACTIONS).cloned().map(Self))
    }

    /// The table. It is made if there is none.
    ///
    /// # Errors
    /// ServiceUnavailable.
    pub(crate) async fn find(env: &impl Environment) -> Result<Self, ApiError> {
        if let Some(rows) = Self::known(env) {
            return Ok(rows);
        }
        let deadline = env.now() + DEADLINE;
        question::make_table(env, deadline).await.ok_or_else(ApiError::unavailable)?;
        let led_by = env.now() + LED_WITHIN;
        loop {
            match Self::known(env) {
                Some(rows) if rows.0.status == TableStatus::Active || env.now() >= led_by => {
                    return Ok(rows);
                }
                None if env.now() >= deadline => return Err(ApiError::unavailable()),
                Some(_) | None => env.changed(RETRY_AFTER).await,
            }
        }
    }

    /// A row, by a consistent read.
    pub(crate) async fn read(&self, env: &impl Environment, key: RowKey) -> Result<Row, ApiError> {
        let place = Place::Item(row_location(&self.0, key));
        let part = Part { table: self.0.id, consistent: true, place };
        let PartContent::Item(item) = route::read(env, OnePart::Wanted(part)).await? else {
            return Err(ApiError::internal());
        };
        row_of(item.as_ref())
    }

    /// Changes a row, and returns it.
    ///
    /// # Errors
    /// After InternalServerError it may have been changed.
    pub(crate) async fn change(
        &self,
        env: &impl Environment,
        key: RowKey,
        change: RowChange,
    ) -> Result<Row, ApiError> {
        let command = ItemCommand::Row(Box::new(RowCommand::new(&self.0, key, change)));
        row_of(route::write(env, command.into()).await?.attributes())
    }

    /// Cancels the attempt that has an intent with this timestamp, unless it has committed. Returns its commit.
    pub(crate) async fn decide(
        &self,
        env: &impl Environment,
        key: RowKey,
        (attempt, prepared): (AttemptId, Timestamp),
    ) -> Result<Option<Commit>, ApiError> {
        let row = self.change(env, key, RowChange::Cancel(attempt, prepared)).await?;
        match row.outcome(attempt, prepared) {
            Outcome::Committed(commit) => Ok(Some(commit)),
            Outcome::Cancelled => {
                env.note(Observation::AttemptCancelled);
                Ok(None)
            }
            Outcome::Undecided => Err(ApiError::internal()),
        }
    }
}
