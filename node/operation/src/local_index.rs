//! Local secondary indexes under writes: what a write of an item changes beside the item.
//!
//! An index holds an entry of each item that has the index's sort key. Entries are written with their item,
//! in the same write set, so that no reader finds one without the other. [`LocalIndexes::changes`] is the
//! one place where it is decided what becomes of them, whatever operation wrote the item.
//!
//! Items and entries with one partition key are an item collection. Its size is kept, because there is a
//! limit to it ("Item collections in local secondary indexes", developer guide).

use std::fmt;
use std::sync::Arc;

use stator_model::index::{collection, entry_location};
use stator_model::{
    AttributeMap, IndexEntry, Item, ItemSize, ItemView, KeyType, KeyValue, LocalIndex,
    LocalIndexId, Location, SharedItem, TableDescription, limits,
};
use stator_protocol::{ApiError, JsonWriter};

use crate::capacity::CapacityUnits;
use crate::options::ReturnItemCollectionMetrics;
use crate::{Evaluation, ItemWrite};

/// The local indexes of a table, as a write has to know them.
#[derive(Clone)]
pub(crate) struct LocalIndexes {
    table: Arc<TableDescription>,
    /// The partition key, alone, if the client asks about its item collection.
    metrics_of: Option<Item>,
}

/// What a write changes beside its item.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LocalWrites {
    /// Entries of indexes, as far as they change.
    pub entries: Vec<EntryWrite>,
    /// What the locations of the item's collection begin with.
    pub collection: Vec<u8>,
    /// Bytes of the collection afterwards, items and entries by the service's rule.
    pub collection_bytes: u64,
}

/// What becomes of an entry of an index.
#[derive(Clone, PartialEq, Eq)]
pub struct EntryWrite {
    /// The index.
    pub index: LocalIndexId,
    /// Where the entry lies.
    pub location: Location,
    /// The size of the entry that is there now.
    pub before: Option<ItemSize>,
    /// The entry that takes its place.
    pub after: Option<Item>,
}

impl fmt::Debug for EntryWrite {
    /// Without the entry: contents of items stay out of logs.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("EntryWrite").field("index", &self.index).finish_non_exhaustive()
    }
}

/// What all indexes of a table together become, and what that is charged.
struct Changes {
    entries: Vec<EntryWrite>,
    arms: Vec<(String, CapacityUnits)>,
}

impl LocalIndexes {
    /// Those of `table`, for a write of the item with this key; `None` if it has none.
    pub(crate) fn of(
        table: &Arc<TableDescription>,
        key: &AttributeMap,
        metrics: ReturnItemCollectionMetrics,
    ) -> Option<Self> {
        if table.local_indexes.is_empty() {
            return None;
        }
        let metrics_of = match metrics {
            ReturnItemCollectionMetrics::Size => Some(partition_key(table, key)),
            ReturnItemCollectionMetrics::None => None,
        };
        Some(Self { table: Arc::clone(table), metrics_of })
    }

    /// Whether the client asks about its item collection.
    pub(crate) const fn has_metrics(&self) -> bool {
        self.metrics_of.is_some()
    }

    /// What the request of a write with these indexes asks about its item collection.
    pub(crate) fn wanted(indexes: Option<&Self>) -> ReturnItemCollectionMetrics {
        if indexes.is_some_and(Self::has_metrics) {
            ReturnItemCollectionMetrics::Size
        } else {
            ReturnItemCollectionMetrics::None
        }
    }

    /// What an answer says of an item collection of this size, if the client asks.
    pub(crate) fn metrics(&self, bytes: u64) -> Option<CollectionMetrics> {
        self.metrics_of.clone().map(|key| CollectionMetrics { key, bytes })
    }

    /// What the locations of an item's collection begin with.
    pub(crate) fn collection<'a>(&self, location: &'a Location) -> &'a [u8] {
        let partition = self.table.key_schema.partition.key_type;
        collection(location.as_bytes(), partition).expect("a location holds its partition key")
    }

    /// Whether an item may be put with its entries: together they are not too large ("Local secondary indexes", developer guide).
    ///
    /// # Errors
    /// ValidationException.
    pub(crate) fn check_put(&self, item: &Item, size: ItemSize) -> Result<(), ApiError> {
        if self.fits(item, size) {
            return Ok(());
        }
        Err(ApiError::validation("Item size has exceeded the maximum allowed size"))
    }

    /// Whether an item of this size may become this with its entries.
    ///
    /// # Errors
    /// ValidationException.
    pub(crate) fn check_update(&self, item: &Item, size: ItemSize) -> Result<(), ApiError> {
        if self.fits(item, size) {
            return Ok(());
        }
        Err(ApiError::validation("Item size to update has exceeded the maximum allowed size"))
    }

    fn fits(&self, item: &Item, size: ItemSize) -> bool {
        let entries = self.table.local_indexes.iter().filter_map(|index| {
            index.entry(&self.table.key_schema, item).map(|entry| entry.item.size().0 as usize)
        });
        ItemSize::from_bytes(size.0 as usize + entries.sum::<usize>()).is_allowed()
    }

    /// Completes what a command came to by what it changes beside the item: `before` is the item that it
    /// found, `collection_bytes` the size of its collection.
    pub(crate) fn complete(
        &self,
        location: &Location,
        (before, collection_bytes): (Option<&SharedItem>, u64),
        evaluation: Evaluation,
        may_refuse: bool,
    ) -> Evaluation {
        let Evaluation { write, reply: Ok(mut written), expiry, looked_at, .. } = evaluation else {
            return evaluation;
        };
        let before = before.map(|item| item.as_ref() as &dyn ItemView);
        let after = write.as_ref().map_or(before, ItemWrite::after);
        let changes = self.changes(location, before, after);
        let was = held(before) + changes.entries.iter().map(EntryWrite::bytes_before).sum::<u64>();
        let is = held(after) + changes.entries.iter().map(EntryWrite::bytes_after).sum::<u64>();
        let bytes = (collection_bytes + is).saturating_sub(was);
        if bytes > limits::COLLECTION_BYTES && is > was && may_refuse {
            return Evaluation::refused(ApiError::collection_too_large());
        }
        written.consumed.add_local(changes.arms);
        written.collection = self.metrics(bytes);
        let local = write.is_some().then(|| {
            let collection = self.collection(location).to_vec();
            LocalWrites { entries: changes.entries, collection, collection_bytes: bytes }
        });
        Evaluation { write, local, expiry, reply: Ok(written), looked_at }
    }

    /// What becomes of the entries of the item at `location` if it is `before` and becomes `after`. An
    /// entry that stays as it is is left alone.
    fn changes(
        &self,
        location: &Location,
        before: Option<&dyn ItemView>,
        after: Option<&dyn ItemView>,
    ) -> Changes {
        let mut changes = Changes { entries: Vec::new(), arms: Vec::new() };
        for index in &self.table.local_indexes {
            let entry = |item: Option<&dyn ItemView>| {
                item.and_then(|item| index.entry(&self.table.key_schema, item))
            };
            let partition = self.table.key_schema.partition.key_type;
            changes.add(index, partition, location, entry(before), entry(after));
        }
        changes
    }
}

impl fmt::Debug for LocalIndexes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LocalIndexes").field("table", &self.table.id).finish_non_exhaustive()
    }
}

fn held(item: Option<&dyn ItemView>) -> u64 {
    item.map_or(0, |item| u64::from(item.size().0))
}

fn partition_key(table: &TableDescription, key: &AttributeMap) -> Item {
    let name = &table.key_schema.partition.name;
    let mut partition = Item::new();
    if let Some(value) = key.get(name) {
        partition.insert(name.clone(), value.clone());
    }
    partition
}

impl Changes {
    /// Adds what becomes of an item's entry in one index.
    ///
    /// What an entry is charged ("Local secondary indexes", developer guide): as a write if it comes, goes
    /// or changes where it is; as two if it moves, because it goes there and comes here.
    fn add(
        &mut self,
        index: &LocalIndex,
        partition: KeyType,
        item: &Location,
        before: Option<IndexEntry>,
        after: Option<IndexEntry>,
    ) {
        if before == after {
            return;
        }
        let location = |sort: &KeyValue| {
            entry_location(item, partition, index.id, sort)
                .expect("a location holds its partition key")
        };
        let none = ItemSize::default();
        let mut units = CapacityUnits::default();
        let mut write = |sort: &KeyValue, before: Option<ItemSize>, after: Option<Item>| {
            let is = after.as_ref().map_or(none, ItemView::size);
            units += CapacityUnits::of_write(before.unwrap_or_default(), is);
            let location = location(sort);
            self.entries.push(EntryWrite { index: index.id, location, before, after });
        };
        match (before, after) {
            (Some(before), Some(after)) if before.sort == after.sort => {
                write(&after.sort, Some(before.item.size()), Some(after.item));
            }
            (before, after) => {
                if let Some(before) = before {
                    write(&before.sort, Some(before.item.size()), None);
                }
                if let Some(after) = after {
                    write(&after.sort, None, Some(after.item));
                }
            }
        }
        self.arms.push((index.name.clone(), units));
    }
}

impl EntryWrite {
    fn bytes_before(&self) -> u64 {
        self.before.map_or(0, |size| u64::from(size.0))
    }

    fn bytes_after(&self) -> u64 {
        self.after.as_ref().map_or(0, |entry| u64::from(entry.size().0))
    }
}

/// What an answer says of an item collection, if asked.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct CollectionMetrics {
    /// The partition key.
    key: Item,
    bytes: u64,
}

impl CollectionMetrics {
    /// Its size.
    pub(crate) const fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Writes `ItemCollectionMetrics`: the size is estimated between whole gigabytes.
    pub(crate) fn write(&self, writer: &mut JsonWriter) {
        writer.object(|metrics| {
            metrics.member("ItemCollectionKey").item(&self.key);
            metrics.member("SizeEstimateRangeGB").array(|range| {
                let lower = u32::try_from(self.bytes >> 30).unwrap_or(u32::MAX);
                range.double(f64::from(lower));
                range.double(f64::from(lower) + 1.0);
            });
        });
    }
}

impl fmt::Debug for CollectionMetrics {
    /// Without the key: it stays out of logs.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CollectionMetrics").field("bytes", &self.bytes).finish_non_exhaustive()
    }
}
