//! What of a tablet belongs to one partition.
//!
//! A partition that was split off has its data in the tablet of the other half, until one of them moves to another node. Their items lie in
//! different ranges, and all other records name their partition or an item.

use std::ops::Bound;

use bytes::Bytes;
use stator_model::{KeyRange, PartitionId, TabletId};

use crate::keys::{self, KeyKind};
use crate::{ReadView, Result, Value};

/// A part of a tablet: keys from the first to the last, which is outside.
type Stretch = (Vec<u8>, Vec<u8>);

/// The entries of a tablet that belong to a partition with this range, in the order of their keys, from this key on. Those of the catalog's
/// tablet are all its own.
pub fn own_entries<'a>(
    view: &'a dyn ReadView,
    tablet: TabletId,
    (partition, range): (PartitionId, &KeyRange),
    from: &[u8],
) -> impl Iterator<Item = Result<(Bytes, Value)>> + 'a + use<'a> {
    let all = (partition == PartitionId::CATALOG)
        .then(|| view.scan(tablet, Bound::Included(from), Bound::Unbounded));
    let stretches = if all.is_some() { Vec::new() } else { stretches(partition, range) };
    all.into_iter().flatten().chain(entries_in(view, tablet, (stretches, range), from))
}

/// Those of them that are items, or follow from items.
pub fn own_items<'a>(
    view: &'a dyn ReadView,
    tablet: TabletId,
    (partition, range): (PartitionId, &KeyRange),
    from: &[u8],
) -> impl Iterator<Item = Result<(Bytes, Value)>> + 'a + use<'a> {
    use KeyKind::{CollectionSize, ExpiryEntry, Item, LocalIndexEntry, Tombstone};
    let kinds = [Item, LocalIndexEntry, CollectionSize, ExpiryEntry, Tombstone].map(|it| it as u8);
    let mut stretches = stretches(partition, range);
    stretches.retain(|(start, _)| start.first().is_some_and(|kind| kinds.contains(kind)));
    entries_in(view, tablet, (stretches, range), from)
}

fn entries_in<'a>(
    view: &'a dyn ReadView,
    tablet: TabletId,
    (stretches, range): (Vec<Stretch>, &KeyRange),
    from: &[u8],
) -> impl Iterator<Item = Result<(Bytes, Value)>> + 'a + use<'a> {
    let from = from.to_vec();
    let parts = stretches.into_iter().flat_map(move |(start, end)| {
        view.scan(tablet, Bound::Included(&*start.max(from.clone())), Bound::Excluded(&end))
    });
    let range = range.clone();
    // Entries of the order of expiry lie mixed, and so may intents.
    let is_own = move |key: &[u8]| match key.first() {
        Some(&kind) if kind == KeyKind::ExpiryEntry as u8 => {
            keys::expiry_entry(key).is_ok_and(|(_, location)| range.contains(&location))
        }
        Some(&kind) if kind == KeyKind::Intent as u8 => {
            keys::intent(key).is_ok_and(|(location, _)| range.contains(&location))
        }
        Some(_) | None => true,
    };
    parts.filter(move |entry| entry.as_ref().map_or(true, |(key, _)| is_own(key)))
}

fn stretches(partition: PartitionId, range: &KeyRange) -> Vec<Stretch> {
    let located = |kind: KeyKind| {
        let end = range.end.as_deref();
        let end = end.map_or_else(|| vec![kind as u8 + 1], |end| bound(kind, end));
        (bound(kind, &range.start), end)
    };
    let named = |kind: KeyKind| {
        let end = partition.get().checked_add(1).map(|next| bound(kind, &next.to_be_bytes()));
        let end = end.unwrap_or_else(|| vec![kind as u8 + 1]);
        (bound(kind, &partition.get().to_be_bytes()), end)
    };
    vec![
        named(KeyKind::State),
        located(KeyKind::Item),
        named(KeyKind::Counter),
        located(KeyKind::LocalIndexEntry),
        located(KeyKind::CollectionSize),
        named(KeyKind::ChangeRecord),
        (vec![KeyKind::ExpiryEntry as u8], vec![KeyKind::ExpiryEntry as u8 + 1]),
        named(KeyKind::Cursor),
        named(KeyKind::JobState),
        named(KeyKind::Shard),
        located(KeyKind::Tombstone),
        keys::intent_bounds(range),
    ]
}

fn bound(kind: KeyKind, rest: &[u8]) -> Vec<u8> {
    [&[kind as u8], rest].concat()
}

#[cfg(test)]
mod tests {
    use stator_model::{Expiry, Location, Timestamp};

    use super::*;
    use crate::{Batch, Engine, MemoryEngine};

    #[test]
    fn each_key_belongs_to_one_of_the_partitions_that_share_a_tablet() {
        let (left, right) = (PartitionId::new(7), PartitionId::new(8));
        let (low, high) = (KeyRange::of_segment(0, 2), KeyRange::of_segment(1, 2));
        let keys = |partition: PartitionId, hash: u8| {
            let location = Location::from_bytes(Bytes::copy_from_slice(&[hash; 9]));
            let at = Timestamp::from_bits(5);
            vec![
                keys::state_key(partition).to_vec(),
                keys::item_key(&location),
                keys::counter_key(partition, b"count"),
                keys::entry_bound(location.as_bytes()),
                keys::collection_key(location.as_bytes()),
                keys::change_key(partition, at).to_vec(),
                keys::expiry_key(Expiry(u64::from(hash)), &location),
                keys::cursor_key(partition, b"name"),
                keys::job_key(partition, b"name"),
                keys::shard_key(partition, at).to_vec(),
            ]
        };
        let (engine, tablet) = (MemoryEngine::new(), TabletId { keyspace: 1, prefix: 1 << 32 });
        let mut batch = Batch::new();
        for key in keys(left, 0x20).iter().chain(&keys(right, 0xa0)) {
            batch.put(tablet, key, Bytes::new());
        }
        engine.commit(batch).unwrap();
        let view = engine.snapshot().unwrap();
        let own = |partition, range: &KeyRange| -> Vec<Vec<u8>> {
            let entries = own_entries(&*view, tablet, (partition, range), &[]);
            entries.map(|entry| entry.unwrap().0.to_vec()).collect()
        };
        assert_eq!(own(left, &low), keys(left, 0x20));
        assert_eq!(own(right, &high), keys(right, 0xa0));
        assert_eq!(own(PartitionId::CATALOG, &KeyRange::ALL).len(), 20);
        let fourth = &keys(right, 0xa0)[3];
        let from_there = own_entries(&*view, tablet, (right, &high), fourth);
        assert_eq!(from_there.count(), 7);
        let items = own_items(&*view, tablet, (left, &low), &[]).map(|it| it.unwrap().0.to_vec());
        assert_eq!(items.collect::<Vec<_>>(), [1, 3, 4, 6].map(|at| keys(left, 0x20).remove(at)));
    }
}
