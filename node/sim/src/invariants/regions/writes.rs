//! What a committed entry does to the keys of a table, and the order of writes.

use stator_model::{AttributeValue, Item, Location, RegionId, Stamp, TableDescription, Timestamp};
use stator_store::keys::Key;
use stator_store::{ChangeRecord, Malformed, StoredItem, Tombstone};

use super::NUMBER;
use crate::content::KeyNumber;
use crate::invariants::transactions::Effects;

/// A write of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Write {
    /// As its table has it.
    pub(super) stamp: Stamp,
    /// What it has left.
    pub(super) item: Option<Item>,
}

/// Where a write stands among those of all regions. The greater one wins.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Rank {
    pub(super) at: Timestamp,
    pub(super) region: String,
    pub(super) life: u32,
    pub(super) is_delete: bool,
}

impl Write {
    /// Its rank, by the members of its table.
    pub(super) fn rank(&self, table: &TableDescription) -> Rank {
        let members = table.replication.as_deref();
        let floor = members.filter(|_| self.stamp.region == RegionId::HERE).map(|it| it.floor);
        let member = members.and_then(|it| it.member(self.stamp.region));
        let (region, life) = member.map(|it| (it.region.clone(), it.life)).unwrap_or_default();
        let at = self.stamp.at.max(floor.unwrap_or_default());
        Rank { at, region, life, is_delete: self.item.is_none() }
    }

    /// The number of the item that it has left.
    pub(super) fn number(&self) -> Option<u64> {
        number(self.item.as_ref()?.get(NUMBER)?)
    }
}

/// What an entry does to a key.
pub(super) enum Change {
    /// It is written. The record says by what, if there is one.
    Write(Write, Option<Box<ChangeRecord>>),
    /// Its item is deleted without a tombstone.
    Erase,
    /// Its tombstone is dropped.
    Sweep,
}

/// What an entry of this table does, in order.
pub(super) fn changes(
    entry: Effects,
    table: &TableDescription,
) -> Result<Vec<(KeyNumber, Change)>, Malformed> {
    let (mut all, mut tombstone) = (Vec::new(), None);
    for (key, value) in entry.effects {
        let (location, change) = match (Key::parse(&key)?, value) {
            (Key::Tombstone(location), None) => (location, Change::Sweep),
            (Key::Item(location), None) => {
                let write = tombstone.take().map(|stamp| Write { stamp, item: None });
                (location, write.map_or(Change::Erase, |write| Change::Write(write, None)))
            }
            (Key::Item(location), Some(value)) => {
                let item = StoredItem::parse(value.into())?;
                let write = Write { stamp: item.header().stamp(), item: Some(item.to_item()) };
                (location, Change::Write(write, None))
            }
            // It comes right before the delete of its item, and the record right after a write.
            (Key::Tombstone(_), Some(value)) => {
                tombstone = Some(Tombstone::decode(&value)?.stamp);
                continue;
            }
            (Key::ChangeRecord(..), Some(value)) => {
                if let Some((_, Change::Write(_, record))) = all.last_mut() {
                    *record = Some(Box::new(ChangeRecord::decode(&value.into())?));
                }
                continue;
            }
            _ => continue,
        };
        all.push((key_at(table, &location), change));
    }
    Ok(all)
}

/// The key that lies here.
pub(super) fn key_at(table: &TableDescription, location: &Location) -> KeyNumber {
    let key = table.key_schema.key_at(location).unwrap_or_default();
    let number = key.get("sk").or(key.get("pk")).and_then(number);
    KeyNumber(number.expect("clients write no other keys"))
}

/// A number, or that with which a text ends.
fn number(value: &AttributeValue) -> Option<u64> {
    if let AttributeValue::S(text) = value {
        return text.rsplit('-').next()?.parse().ok();
    }
    if let AttributeValue::N(number) = value { number.to_string().parse().ok() } else { None }
}
