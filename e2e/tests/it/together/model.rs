//! What the table holds. All of an item follows from its key and its version, so one that was never written shows at once.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use stator_e2e::features;
use stator_e2e::random::Random;

/// With a tenth of them deleted, they still have the mebibyte that a dictionary needs.
pub(super) const KEYS: u64 = 400;
/// Phrases of a note, of 400 bytes each.
const PHRASES: usize = 8;

/// What an item is like. Another version never has another length.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Version {
    /// Decides its long note.
    pub(super) note: u64,
    /// Decides its keys in indexes, and its vector.
    pub(super) state: u64,
}

/// The items by their keys.
pub(super) type Items = BTreeMap<u64, Version>;

/// What notes are made of. Items share it, so a dictionary pays.
pub(super) struct Phrases(Vec<String>);

impl Phrases {
    pub(super) fn new(random: &mut Random) -> Self {
        let mut phrase = || (0..25).map(|_| format!("{:016x}", random.next())).collect();
        Self((0..100).map(|_| phrase()).collect())
    }

    pub(super) fn item(&self, key: u64, version: Version) -> Value {
        let Version { note, state } = version;
        let mut random = Random::new(note << 16 | key);
        let text: String = (0..PHRASES).map(|_| random.pick(&self.0).as_str()).collect();
        json!({
            "pk": {"N": (key / 4).to_string()},
            "sk": {"N": key.to_string()},
            "version": {"S": format!("{note:04}.{state:04}")},
            "shelf": {"S": format!("shelf-{}", (key + state) % 7)},
            "at": features::vector(distance(key, version)),
            "note": {"S": text},
        })
    }

    /// The key and the version of an item.
    ///
    /// # Errors
    /// If no write has made it.
    pub(super) fn identify(&self, item: &Value) -> Result<(u64, Version), String> {
        let read = || {
            let (note, state) = item.pointer("/version/S")?.as_str()?.split_once('.')?;
            let version = Version { note: note.parse().ok()?, state: state.parse().ok()? };
            Some((item.pointer("/sk/N")?.as_str()?.parse().ok()?, version))
        };
        // A replica that is behind may still have an item that has expired.
        let mut lasting = item.clone();
        lasting.as_object_mut().map(|attributes| attributes.remove("expires"));
        let is_whole = |(key, version): &(u64, Version)| self.item(*key, *version) == lasting;
        read()
            .filter(is_whole)
            .ok_or_else(|| format!("no write has made {:.400}", item.to_string()))
    }
}

pub(super) fn key(key: u64) -> Value {
    json!({"pk": {"N": (key / 4).to_string()}, "sk": {"N": key.to_string()}})
}

/// That of an item's vector from 0.
pub(super) const fn distance(key: u64, version: Version) -> u64 {
    1_000_001 + (key * 7_919 + version.state * 104_729) % 400_000 * 2
}

/// The first key at which two sets of items differ.
pub(super) fn compare(found: &Items, expected: &Items) -> Result<(), String> {
    let differing = (0..KEYS).find(|key| found.get(key) != expected.get(key));
    differing.map_or(Ok(()), |key| {
        Err(format!("item {key} is {:?}, and not {:?}", found.get(&key), expected.get(&key)))
    })
}
