//! Expiry: the service deletes an item whose time has come ("Using time to live (TTL) in DynamoDB", developer guide). No
//! operation of the API: nodes do it by themselves.
//!
//! Where items expire, each that says when has an entry in the order of expiry, so that no node has to search all items for those
//! whose time has come. An entry is a hint and no more: what the item says when it is looked at decides. So a write that moved the
//! moment meanwhile has won, and an entry may be there that fits no item; but none may be missing.

use std::sync::Arc;

use stator_model::{
    AttributeMap, Expiry, ItemView, Location, SharedItem, TableDescription, UnixMillis, planted,
};

use crate::capacity::{CapacityUnits, Charge};
use crate::local_index::LocalIndexes;
use crate::options::ReturnItemCollectionMetrics;
use crate::{Evaluation, ItemWrite, Written};

/// Deletes the item that lies here if it has expired.
#[derive(Clone, Debug)]
pub struct ExpireItem {
    pub(crate) table: Arc<TableDescription>,
    pub(crate) location: Location,
    /// The entry for which the item is looked at. It goes if it is not the item's.
    pub(crate) entry: Expiry,
    /// See [`Self::without_entry`]. It is not sent to other nodes.
    pub(crate) has_entry: bool,
    pub(crate) charge: Charge,
    pub(crate) local_indexes: Option<LocalIndexes>,
}

/// What becomes of an item's entry in the order of expiry.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ExpiryWrites {
    /// The one that goes.
    pub before: Option<Expiry>,
    /// The one that comes.
    pub after: Option<Expiry>,
}

impl ExpireItem {
    /// Looks at the item behind an entry of this table.
    pub fn new(table: &Arc<TableDescription>, location: Location, entry: Expiry) -> Self {
        let (key, metrics) = (AttributeMap::new(), ReturnItemCollectionMetrics::None);
        Self {
            charge: Charge::unasked(table),
            local_indexes: LocalIndexes::of(table, &key, metrics),
            table: Arc::clone(table),
            location,
            entry,
            has_entry: true,
        }
    }

    /// The item is older than the order of expiry, so the deletion of its entry is saved. If it has one after all, that stays as a hint.
    #[must_use]
    pub fn without_entry(self) -> Self {
        Self { has_entry: false, ..self }
    }

    /// Answers with the item if it is deleted. Nothing is charged for it.
    pub fn evaluate(&self, current: Option<SharedItem>, now: UnixMillis) -> Evaluation {
        let expiry = self.table.expiry_attribute().zip(current.as_ref());
        let expiry = expiry.and_then(|(attribute, item)| Expiry::of(item.as_ref(), attribute));
        let is_due = match planted!(ExpiryNotLookedAt) {
            true => current.is_some(),
            false => expiry == Some(self.entry) && self.entry.is_due(now),
        };
        let deleted = current.filter(|_| is_due);
        let write = deleted.is_some().then_some(ItemWrite::Delete);
        let reply = Written::new(deleted, CapacityUnits::default(), self.charge.clone());
        let stale = Some(self.entry).filter(|entry| expiry != Some(*entry));
        let writes = ExpiryWrites { before: stale, after: None };
        Evaluation { expiry: writes, ..Evaluation::new(write, Ok(reply)) }
    }
}

impl ExpiryWrites {
    /// What becomes of the entry if this item is `before` and becomes `after`.
    pub(crate) fn of(
        attribute: &str,
        before: Option<&dyn ItemView>,
        after: Option<&dyn ItemView>,
    ) -> Self {
        let expiry = |item: Option<&dyn ItemView>| Expiry::of(item?, attribute);
        match (expiry(before), expiry(after)) {
            (before, after) if before == after => Self::default(),
            (before, after) => Self { before, after },
        }
    }
}
