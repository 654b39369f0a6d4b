//! The attributes of a key of which there may be several: a global index has up to four to find a partition by, and up to four to sort by
//! ("Multi-attribute keys pattern", developer guide). The key of a table is the simplest of them.
//!
//! What has such a key lies where its values say, one behind the other, each as [`KeyValue::encode_ordered`] has it; the hash is that of all
//! values of the partition key.

use crate::key::encode_partition;
use crate::table::attributes_of;
use crate::{AttributeMap, AttributeValue, HashSecret, KeyAttribute, KeySchema, KeyType, limits};

/// Which attributes find a partition, and which its items are sorted by.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyAttributes {
    /// Those of the partition key (HASH on the wire): one at least, except in a vector index.
    pub partition: Vec<KeyAttribute>,
    /// Those of the sort key (RANGE on the wire), the first before the others.
    pub sort: Vec<KeyAttribute>,
}

impl From<&KeySchema> for KeyAttributes {
    fn from(schema: &KeySchema) -> Self {
        let sort = schema.sort.iter().cloned().collect();
        Self { partition: vec![schema.partition.clone()], sort }
    }
}

impl KeyAttributes {
    /// All of them, those of the partition key first.
    pub fn attributes(&self) -> impl Iterator<Item = &KeyAttribute> {
        self.partition.iter().chain(&self.sort)
    }

    /// Whether a table could have the key: one attribute, and one more at most to sort by.
    pub fn is_simple(&self) -> bool {
        self.partition.len() == 1 && self.sort.len() < 2
    }

    /// The key attributes of an item, alone.
    pub fn of_item(&self, item: &AttributeMap) -> AttributeMap {
        attributes_of(item, self.attributes())
    }

    /// Whether an item has all of them, of the right types and within the limits.
    pub fn are_in(&self, item: &AttributeMap) -> bool {
        let fit = |attributes, most| bytes_in(attributes, item).is_some_and(|bytes| bytes <= most);
        fit(&self.partition, limits::PARTITION_KEY_BYTES) && fit(&self.sort, limits::SORT_KEY_BYTES)
    }

    /// With what the locations of all items begin that have the same key as this one; `None` if it lacks an attribute.
    pub fn place(&self, item: &AttributeMap, secret: &HashSecret) -> Option<Vec<u8>> {
        let value = |attribute: &KeyAttribute| attribute.value_in(item).ok();
        let partition: Vec<_> = self.partition.iter().map(value).collect::<Option<_>>()?;
        // Room for most keys, and that of the item behind them.
        let mut place = Vec::with_capacity(128);
        encode_partition(&partition, secret, &mut place);
        for attribute in &self.sort {
            value(attribute)?.encode_ordered(&mut place);
        }
        Some(place)
    }
}

/// Bytes that an item has in these attributes together, numbers not counted; `None` if one cannot be a key.
pub fn bytes_in(attributes: &[KeyAttribute], item: &AttributeMap) -> Option<usize> {
    let bytes = |attribute: &KeyAttribute| match (item.get(&attribute.name)?, attribute.key_type) {
        (AttributeValue::S(text), KeyType::S) => Some(text.len()).filter(|bytes| *bytes > 0),
        (AttributeValue::B(bytes), KeyType::B) => Some(bytes.len()).filter(|bytes| *bytes > 0),
        (AttributeValue::N(_), KeyType::N) => Some(0),
        _ => None,
    };
    attributes.iter().map(bytes).sum()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Item, KeyValue};

    fn keys(partition: &[&str], sort: &[&str]) -> KeyAttributes {
        let attribute =
            |name: &&str| KeyAttribute { name: (*name).to_owned(), key_type: KeyType::S };
        KeyAttributes {
            partition: partition.iter().map(attribute).collect(),
            sort: sort.iter().map(attribute).collect(),
        }
    }

    fn item(pairs: &[(&str, &str)]) -> Item {
        let pair = |(name, value): &(&str, &str)| {
            ((*name).to_owned(), AttributeValue::S((*value).to_owned()))
        };
        Item::from_pairs(pairs.iter().map(pair).collect()).unwrap()
    }

    #[test]
    fn values_of_a_key_lie_behind_one_another_and_are_distinct() {
        let secret = HashSecret::from_bytes([3; 16]);
        let keys = keys(&["a", "b"], &["c", "d"]);
        let place = |a: &str, b: &str| {
            keys.place(&item(&[("a", a), ("b", b), ("c", "x"), ("d", "y")]), &secret).unwrap()
        };
        assert_eq!(&place("p", "q")[8..], b"p\0\x01q\0\x01x\0\x01y\0\x01");
        assert_ne!(place("pq", "r"), place("p", "qr"));
        assert_ne!(place("pq", "r")[..8], place("p", "qr")[..8], "they have hashes of their own");
        let mut alone = Vec::new();
        KeyValue::S("p".to_owned()).encode_partition(&secret, &mut alone);
        let simple = self::keys(&["a"], &[]);
        assert_eq!(simple.place(&item(&[("a", "p")]), &secret), Some(alone));
    }

    #[test]
    fn attributes_of_one_key_have_its_limit_together() {
        let keys = keys(&["a", "b"], &["c"]);
        let has = |a: usize, b: usize, c: usize| {
            let [a, b, c] = [a, b, c].map(|bytes| "x".repeat(bytes));
            keys.are_in(&item(&[("a", &a), ("b", &b), ("c", &c)]))
        };
        assert!(has(2_000, 48, 1_024));
        assert!(!has(2_000, 49, 1) && !has(1, 1, 1_025) && !has(1, 0, 1));
        assert!(!keys.are_in(&item(&[("a", "x"), ("c", "x")])));
    }
}
