//! The two commands that a transaction has for each of its items.

use std::sync::Arc;

use stator_model::{
    AttemptId, AttributeMap, Commit, Intent, IntentKind, Location, RowKey, SharedItem,
    TableDescription, Timestamp, is_same_item,
};
use stator_protocol::ApiError;

use super::Admission;
use crate::capacity::{CapacityUnits, Charge};
use crate::local_index::LocalIndexes;
use crate::options::ReturnItemCollectionMetrics;
use crate::{Evaluation, ItemCommand, ItemWrite, Written};

/// Evaluates an action and, if it may be done, holds its item with the result.
#[derive(Clone, Debug)]
pub struct Prepare {
    /// A put, an update, a delete or a check.
    action: Box<ItemCommand>,
    /// The attempt.
    pub attempt: AttemptId,
    /// Where it is decided.
    pub row: RowKey,
    /// Its timestamp is to be after this one.
    pub after: Timestamp,
    /// Where it gets its units.
    pub admission: Admission,
}

/// What a prepare answers of its intent.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Held {
    pub(crate) prepared: Timestamp,
    pub(crate) writes: bool,
}

impl Prepare {
    /// `None` for a command that no transaction has.
    pub(crate) fn new(
        action: ItemCommand,
        (attempt, row): (AttemptId, RowKey),
        after: Timestamp,
        admission: Admission,
    ) -> Option<Self> {
        let is_action = !action.is_free() && !matches!(action, ItemCommand::Prepare(_));
        is_action.then(|| Self { action: Box::new(action), attempt, row, after, admission })
    }

    pub(crate) fn action(&self) -> &ItemCommand {
        &self.action
    }

    pub(crate) fn validated_again(self, table: &Arc<TableDescription>) -> Result<Self, ApiError> {
        Ok(Self { action: Box::new(self.action.validated_again(table)?), ..self })
    }

    /// The intent and the answer, if the action found this item and came to this evaluation.
    ///
    /// # Errors
    /// Why the action is refused.
    pub fn intent(
        &self,
        found: Option<&SharedItem>,
        evaluation: Evaluation,
        prepared: Timestamp,
    ) -> Result<(Intent, Written), ApiError> {
        let mut written = evaluation.reply?;
        // In a global table a write counts even if it leaves the item as it is.
        let found = found.filter(|_| self.action.description().global().is_none());
        let is_new = |item: &SharedItem| found.is_none_or(|it| !is_same_item(&**it, &**item));
        let kind = match evaluation.write {
            Some(ItemWrite::Put(item)) if is_new(&item) => IntentKind::Put(item),
            Some(ItemWrite::Delete) => IntentKind::Delete,
            Some(ItemWrite::Put(_)) | None => IntentKind::Check,
        };
        let intent = Intent { attempt: self.attempt, row: self.row, prepared, kind };
        written.consumed.double_table();
        written.held = Some(Held { prepared, writes: intent.writes() });
        Ok((intent, written))
    }
}

/// Ends what an attempt holds of an item. It may come twice, and nothing refuses it.
#[derive(Clone, Debug)]
pub struct Finish {
    pub(crate) table: Arc<TableDescription>,
    pub(crate) location: Location,
    pub(crate) charge: Charge,
    pub(crate) local_indexes: Option<LocalIndexes>,
    /// The attempt.
    pub attempt: AttemptId,
    /// `None`: it never commits, and the item stays as it is.
    pub commit: Option<Commit>,
}

impl Finish {
    /// For the item that lies here.
    pub fn new(
        table: &Arc<TableDescription>,
        location: Location,
        attempt: AttemptId,
        commit: Option<Commit>,
    ) -> Self {
        let (key, metrics) = (AttributeMap::new(), ReturnItemCollectionMetrics::None);
        Self {
            charge: Charge::unasked(table),
            local_indexes: LocalIndexes::of(table, &key, metrics),
            table: Arc::clone(table),
            location,
            attempt,
            commit,
        }
    }

    pub(crate) fn evaluate(&self, intent: Option<&Intent>) -> Evaluation {
        let write = self.commit.and(intent).and_then(|intent| match &intent.kind {
            IntentKind::Check => None,
            IntentKind::Put(item) => Some(ItemWrite::Put(Arc::clone(item))),
            IntentKind::Delete => Some(ItemWrite::Delete),
        });
        let reply = Written::new(None, CapacityUnits::default(), self.charge.clone());
        Evaluation::new(write, Ok(reply))
    }
}
