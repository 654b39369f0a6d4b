//! A write of another region, as it comes to a global table. No operation of the API: nodes do it by themselves.

use std::sync::Arc;

use stator_model::binary::BinaryItem;
use stator_model::{
    AttributeMap, ItemView as _, LastWrite, Location, Phase, RegionId, TableDescription, to_item_of,
};
use stator_protocol::ApiError;

use crate::capacity::{CapacityUnits, Charge};
use crate::local_index::LocalIndexes;
use crate::options::ReturnItemCollectionMetrics;
use crate::{Evaluation, ItemWrite, Written, keys};

/// Puts or deletes an item, unless a later write of it is there. It may come twice, and in any order.
#[derive(Clone, Debug)]
pub struct Merge {
    pub(crate) table: Arc<TableDescription>,
    pub(crate) location: Location,
    pub(crate) charge: Charge,
    pub(crate) local_indexes: Option<LocalIndexes>,
    /// The item; for a delete, its key.
    pub(crate) item: BinaryItem,
    /// The write.
    pub write: LastWrite,
    /// The member that has shipped it.
    pub from: RegionId,
}

impl Merge {
    /// Checks what a member has shipped.
    ///
    /// # Errors
    /// ResourceNotFoundException if the table takes nothing from that member; ValidationException if it cannot have the item.
    pub fn new(
        table: &Arc<TableDescription>,
        from: RegionId,
        write: LastWrite,
        item: BinaryItem,
    ) -> Result<Self, ApiError> {
        // IMPORTANT: nothing of a member that is gone. The others pass on what they have of it, once.
        let takes = table.global().is_some_and(|members| {
            members.here().phase <= Phase::Active
                && members.peers().any(|(id, ..)| id == from)
                && members.member(write.stamp.region).is_some()
        });
        if !takes {
            return Err(ApiError::table_not_found());
        }
        // The partition goes beyond the stamp: there must be room behind it.
        if !item.size().is_allowed() || write.stamp.at.bits() >> 63 != 0 {
            return Err(ApiError::validation("no table can have this item"));
        }
        let schema = &table.key_schema;
        let key = to_item_of(&item, &|name| schema.attributes().any(|it| it.name == name));
        let metrics = ReturnItemCollectionMetrics::None;
        Ok(Self {
            location: keys::of_item(&key, schema)?.location(&table.hash_secret),
            charge: Charge::unasked(table),
            local_indexes: LocalIndexes::of(table, &AttributeMap::new(), metrics),
            table: Arc::clone(table),
            item,
            write,
            from,
        })
    }

    pub(crate) fn evaluate(&self, found: Option<LastWrite>) -> Evaluation {
        let is_taken = self.table.global().is_some_and(|it| it.takes(self.write, found));
        let write = is_taken.then(|| match self.write.is_delete {
            true => ItemWrite::Delete,
            false => ItemWrite::Put(Arc::new(self.item.clone())),
        });
        let reply = Written::new(None, CapacityUnits::default(), self.charge.clone());
        Evaluation::new(write, Ok(reply))
    }
}
