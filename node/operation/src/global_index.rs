//! What a write is charged for the entries of global indexes. They are written later, elsewhere: see [`feed`](crate::feed).

use stator_model::{
    Access, AttributeMap, Billing, Exceeded, GlobalIndex, Item, ItemView, TableDescription, TableId,
};
use stator_protocol::ApiError;

use crate::capacity::CapacityUnits;

/// The name of the first of `some` indexes whose entries change if an item is `before` and becomes `after`.
pub(crate) fn first_of<'a>(
    some: &[TableId],
    table: &'a TableDescription,
    before: Option<&dyn ItemView>,
    after: Option<&dyn ItemView>,
) -> Option<&'a GlobalIndex> {
    let changes = |index: &&GlobalIndex| {
        let entry = |item: Option<&dyn ItemView>| index.entry(&table.key_schema, item?);
        some.contains(&index.id) && entry(before) != entry(after)
    };
    table.global_indexes.iter().find(changes)
}

/// The error of a write for which an index is too far behind. If the index has a limit, that is taken for the cause.
pub(crate) fn held_up(table: &TableDescription, index: &GlobalIndex) -> ApiError {
    let exceeded = match (table.billing, index.on_demand.write) {
        (Billing::Provisioned { .. }, _) => Exceeded::Provisioned,
        (Billing::PayPerRequest, Some(_)) => Exceeded::MaxOnDemand,
        (Billing::PayPerRequest, None) => Exceeded::KeyRange,
    };
    ApiError::throttled(table.billing, (&table.name, Some(&index.name)), Access::Write, exceeded)
}

/// What a write takes of each index if an item is `before` and becomes `after`: as a write if its entry comes, goes or changes where it is, as
/// two if it moves ("Using Global Secondary Indexes", developer guide).
pub(crate) fn arms(
    table: &TableDescription,
    before: Option<&dyn ItemView>,
    after: Option<&dyn ItemView>,
) -> Vec<(String, CapacityUnits)> {
    let arm = |index: &GlobalIndex| {
        let entry =
            |item: Option<&dyn ItemView>| item.and_then(|it| index.entry(&table.key_schema, it));
        let key = |entry: &Item| -> AttributeMap { index.key_schema.of_item(entry) };
        let size = |entry: Option<&Item>| entry.map(ItemView::size).unwrap_or_default();
        let (before, after) = (entry(before), entry(after));
        if before == after {
            return None;
        }
        let (is, was) = (size(after.as_ref()), size(before.as_ref()));
        let moves = before.as_ref().zip(after.as_ref()).is_some_and(|(it, is)| key(it) != key(is));
        let mut units = CapacityUnits::default();
        if moves {
            units += CapacityUnits::of_write(was, was);
            units += CapacityUnits::of_write(is, is);
        } else {
            units += CapacityUnits::of_write(was, is);
        }
        Some((index.name.clone(), units))
    };
    table.secondary_indexes().filter_map(arm).collect()
}
