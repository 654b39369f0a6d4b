//! **What has expired goes, and nothing else does.** At rest no item is there that has expired, in a table whose items do, and
//! every item that says when has its entry in the order of expiry. That nothing else goes say the [registers](super::registers).
//!
//! Reference: stator-replica, `expiry`.

use std::collections::BTreeSet;

use stator_model::{Expiry, Location, UnixMillis};
use stator_replica::Published;
use stator_store::keys::{self, Key};
use stator_store::{Engine, StoredItem, own_entries};

use crate::violation::{Verdict, Violation, ensure};

const NAME: &str = "expiry";

/// Checks every partition here.
///
/// # Errors
/// The first violation.
pub fn hold(picture: &Published, engine: &dyn Engine, now: UnixMillis) -> Verdict {
    let broken = |error: &dyn std::fmt::Display| Violation::new(NAME, error.to_string());
    let view = engine.snapshot().map_err(|error| broken(&error))?;
    for partition in picture.catalog.partitions() {
        let table = picture.catalog.table(&partition.table);
        let attribute = table.and_then(|table| table.expiry_attribute());
        let (Some(attribute), Some(handle)) = (attribute, picture.replicas.get(&partition.id))
        else {
            continue;
        };
        let (mut entries, mut items) = (BTreeSet::new(), Vec::<(Expiry, Location)>::new());
        let own = (partition.id, &partition.range);
        for entry in own_entries(&*view, handle.tablet(), own, &[]) {
            let (key, value) = entry.map_err(|error| broken(&error))?;
            if let Ok(entry) = keys::expiry_entry(&key) {
                entries.insert(entry);
            }
            if let Ok(Key::Item(location)) = Key::parse(&key) {
                let item = StoredItem::parse(value).map_err(|error| broken(&error))?;
                items.extend(Expiry::of(&item, attribute).map(|expiry| (expiry, location)));
            }
        }
        for (expiry, location) in items {
            let seen =
                |what| format!("{}: an item that expires at {expiry:?} {what}", partition.id);
            ensure(!expiry.is_due(now), NAME, || seen("is there"))?;
            ensure(entries.contains(&(expiry, location)), NAME, || seen("has no entry"))?;
        }
    }
    Ok(())
}
