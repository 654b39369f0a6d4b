//! Global secondary indexes: the items of a table by other keys, in partitions of their own.
//!
//! An entry lies where its keys say, and behind that where its item lies, because several items may have the same:
//!
//! ```text
//! hash64 of the partition key │ partition key │ sort key                   │ the item's partition key and sort key
//! 8 bytes, big endian         │ terminated    │ terminated, if there is one │ terminated, likewise
//! ```
//!
//! Keys of several attributes are [one behind the other](crate::key_attributes). In a vector index without a key, an entry lies where its item does.
//!
//! The form is on disk: it never changes.

use std::sync::Arc;

use crate::vector::{VectorIndex, pack};
use crate::{
    AttributeMap, AttributeValue, Billing, DescriptionVersion, Item, ItemView, KeyAttribute,
    KeyAttributes, KeySchema, Location, OnDemandCaps, PartitionId, Projection, TableDescription,
    TableId, UnitChanges, Warmth,
};

/// A global secondary index of a table, or a vector index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GlobalIndex {
    /// This life of the index. Its partitions belong to a table of this id, which has no name that a client could say.
    pub id: TableId,
    /// Its name, unique in the table.
    pub name: String,
    /// Its keys.
    pub key_schema: KeyAttributes,
    /// Which attributes its entries hold.
    pub projection: Projection,
    /// How it is paid for: as its table is, with units of its own.
    pub billing: Billing,
    /// When these units were changed.
    pub unit_changes: UnitChanges,
    /// The most that it may be asked for on demand.
    pub on_demand: OnDemandCaps,
    /// What it was made ready for, or needed once, beyond what its billing says now.
    pub warm: Option<Warmth>,
    /// `None`: it has all that it should have.
    pub filling: Option<Filling>,
    /// What makes it a vector index, if it is one.
    pub vector: Option<Arc<VectorIndex>>,
}

/// How far an index is that came when items were there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Filling {
    /// The version of the table's description that it came with: an item that is written under that, or a later one, is fed to it.
    pub since: DescriptionVersion,
    /// Partitions of the table with items that it may not have yet.
    pub left: Vec<PartitionId>,
}

impl GlobalIndex {
    /// What it is ready for.
    pub fn warmth(&self) -> Warmth {
        self.warm.unwrap_or_default().max(Warmth::initial(self.billing))
    }

    /// Has it be paid for in another way. It stays ready for what it was ready for.
    pub fn bill(&mut self, billing: Billing) {
        let reached = self.warmth();
        self.billing = billing;
        if self.warmth().max(reached) != self.warmth() {
            self.warm = Some(reached);
        }
    }

    /// The entry of an item of this table; `None` if it lacks a key of the index, and so is not in it.
    pub fn entry(&self, table: &KeySchema, item: &dyn ItemView) -> Option<Item> {
        let mut entry = self.projection.of(item, &|name| self.is_required(table, name));
        if let Some(vector) = &self.vector {
            let value = entry
                .get(&vector.attribute)
                .filter(|_| vector.mismatch(|name| entry.get(name)).is_none())?;
            let packed = pack(&vector.floats(value).ok()?);
            entry.insert(vector.attribute.clone(), AttributeValue::B(packed));
        }
        self.key_schema.are_in(&entry).then_some(entry)
    }

    /// Where the entry with these attributes lies, if they have all its keys.
    pub fn location(&self, table: &TableDescription, entry: &AttributeMap) -> Option<Location> {
        let item = table.key_schema.item_key(entry).ok()?;
        if self.key_schema.partition.is_empty() {
            return Some(item.location(&table.hash_secret));
        }
        let mut bytes = self.key_schema.place(entry, &table.hash_secret)?;
        item.partition.encode_ordered(&mut bytes);
        if let Some(sort) = &item.sort {
            sort.encode_ordered(&mut bytes);
        }
        Some(Location::from_bytes(bytes.into()))
    }

    /// Whether entries have this attribute if their items have it.
    pub fn holds(&self, table: &KeySchema, name: &str) -> bool {
        self.projection.holds(name, &|name| self.is_required(table, name))
    }

    /// Whether entries have this attribute whatever their projection is.
    fn is_required(&self, table: &KeySchema, name: &str) -> bool {
        self.is_key(table, name) || self.vector.as_ref().is_some_and(|it| it.uses(name))
    }

    /// The attributes whose types it defines.
    pub fn defined(&self) -> impl Iterator<Item = &KeyAttribute> {
        self.key_schema.attributes().chain(self.filters())
    }

    /// The inline filters of a vector index.
    pub fn filters(&self) -> impl Iterator<Item = &KeyAttribute> {
        let schema = self.vector.iter().flat_map(|it| &it.schema);
        schema.filter(|it| !self.key_schema.partition.contains(it))
    }

    /// How many attributes count as projected.
    pub fn included(&self) -> usize {
        self.projection.included() + self.vector.iter().count() + self.filters().count()
    }

    /// Whether an attribute is of the key of the table or of the index.
    pub fn is_key(&self, table: &KeySchema, name: &str) -> bool {
        let is_it = |attribute: &KeyAttribute| attribute.name == name;
        self.key_schema.attributes().any(is_it) || table.attributes().any(is_it)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{AttributeValue, HashSecret, KeyType, TableDefinition, UnixMillis};

    fn table() -> TableDescription {
        let attribute = |name: &str| KeyAttribute { name: name.to_owned(), key_type: KeyType::S };
        let key_schema = KeySchema { partition: attribute("pk"), sort: Some(attribute("sk")) };
        let index = GlobalIndex {
            vector: None,
            id: TableId::from_bytes([2; 16]),
            name: "i".to_owned(),
            key_schema: KeyAttributes { partition: vec![attribute("by")], sort: Vec::new() },
            projection: Projection::Include(vec!["more".to_owned()]),
            billing: Billing::PayPerRequest,
            on_demand: OnDemandCaps::default(),
            warm: None,
            unit_changes: UnitChanges::default(),
            filling: None,
        };
        let global_indexes = vec![index];
        let definition = TableDefinition { global_indexes, ..TableDefinition::new(key_schema) };
        let (id, secret) = (TableId::from_bytes([1; 16]), HashSecret::from_bytes([3; 16]));
        definition.into_table(id, "t".to_owned(), secret, UnixMillis(0))
    }

    fn item(pairs: &[(&str, &str)]) -> Item {
        let pair = |(name, value): &(&str, &str)| {
            ((*name).to_owned(), AttributeValue::S((*value).to_owned()))
        };
        Item::from_pairs(pairs.iter().map(pair).collect()).unwrap()
    }

    #[test]
    fn an_index_stays_ready_for_the_most_that_it_was_ready_for() {
        let mut index = table().global_indexes.remove(0);
        let ready = |index: &GlobalIndex| (index.warmth().read, index.warmth().write);
        assert_eq!((ready(&index), index.warm), ((12_000, 4_000), None));
        index.bill(Billing::Provisioned { read: 5, write: 5_000 });
        assert_eq!(ready(&index), (12_000, 5_000));
        index.bill(Billing::Provisioned { read: 5, write: 5 });
        assert_eq!(ready(&index), (12_000, 5_000));
    }

    #[test]
    fn an_entry_holds_keys_and_what_is_projected_and_lies_behind_its_own_key() {
        let table = table();
        let [index] = table.global_indexes.as_slice() else { panic!("one index") };
        let whole = item(&[("pk", "p"), ("sk", "s"), ("by", "b"), ("more", "m"), ("else", "e")]);
        let entry = index.entry(&table.key_schema, &whole).expect("an entry");
        assert_eq!(entry, item(&[("pk", "p"), ("sk", "s"), ("by", "b"), ("more", "m")]));
        let location = index.location(&table, &entry).expect("a place");
        let key = index.key_schema.place(&entry, &table.hash_secret).unwrap();
        let behind = location.as_bytes().strip_prefix(key.as_slice()).expect("its key is first");
        assert_eq!(behind, b"p\0\x01s\0\x01");
        assert_eq!(index.entry(&table.key_schema, &item(&[("pk", "p"), ("sk", "s")])), None);
    }
}
