//! **A global index is the projection of its table, once it has applied all.** At rest it holds an entry for every item that has
//! its keys, where those say, and no other; each is what the index projects of the item.
//!
//! Reference: "Using Global Secondary Indexes in DynamoDB", developer guide.

use std::collections::{BTreeMap, BTreeSet};

use stator_model::{Item, Location, PartitionId, TableId};
use stator_store::keys::Key;
use stator_store::{StoredItem, own_entries};

use super::agreement::Site;
use crate::violation::Violation;

const NAME: &str = "global_indexes";

/// The items of each table, and the entries of each index.
pub(super) type Items = BTreeMap<TableId, BTreeMap<Location, Item>>;

/// Those that are stored at rest.
pub(super) fn items(sites: &[Site<'_>]) -> Result<Items, Violation> {
    let mut all = Items::new();
    let mut seen: BTreeSet<PartitionId> = BTreeSet::new();
    for (_, picture, engine) in sites {
        // All replicas of a partition hold the same by now.
        for handle in picture.replicas.values().filter(|it| !seen.contains(&it.partition())) {
            let Some(partition) = picture.catalog.partition(handle.partition()) else { continue };
            let items = all.entry(partition.table).or_default();
            let view = engine.snapshot().map_err(|error| broken(&error))?;
            let own = (partition.id, &partition.range);
            for entry in own_entries(&*view, handle.tablet(), own, &[]) {
                let (key, value) = entry.map_err(|error| broken(&error))?;
                if let Ok(Key::Item(location)) = Key::parse(&key) {
                    let item = StoredItem::parse(value).map_err(|error| broken(&error))?;
                    items.insert(location, item.to_item());
                }
            }
        }
        seen.extend(picture.replicas.keys());
    }
    Ok(all)
}

/// Compares all indexes with their tables. Returns how many entries there are.
///
/// # Errors
/// The first violation.
pub fn hold(sites: &[Site<'_>]) -> Result<u64, Violation> {
    let all = items(sites)?;
    let Some((_, picture, _)) = sites.first() else { return Ok(0) };
    let (nothing, mut count) = (BTreeMap::new(), 0);
    for table in picture.catalog.tables() {
        for index in &table.global_indexes {
            let items = all.get(&table.id).unwrap_or(&nothing).values();
            let expected: BTreeMap<Location, Item> = items
                .filter_map(|item| index.entry(&table.key_schema, item))
                .filter_map(|entry| Some((index.location(table, &entry)?, entry)))
                .collect();
            let found = all.get(&index.id).unwrap_or(&nothing);
            compare(found, &expected)
                .map_err(|seen| Violation::new(NAME, format!("{}/{seen}", index.name)))?;
            count += u64::try_from(found.len()).unwrap_or(u64::MAX);
        }
    }
    Ok(count)
}

fn broken(error: &dyn std::fmt::Display) -> Violation {
    Violation::new(NAME, error.to_string())
}

fn compare(
    found: &BTreeMap<Location, Item>,
    expected: &BTreeMap<Location, Item>,
) -> Result<(), String> {
    if let Some((_, entry)) = found.iter().find(|(location, _)| !expected.contains_key(location)) {
        return Err(format!(": an entry of no item: {entry:?}"));
    }
    let differs = expected.iter().find(|(location, entry)| found.get(location) != Some(entry));
    differs.map_or(Ok(()), |(location, entry)| {
        Err(format!(": {:?} is there instead of {entry:?}", found.get(location)))
    })
}
