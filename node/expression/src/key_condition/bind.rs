//! A key condition meets the key of a table or index.

use std::sync::Arc;

use stator_model::{AttributeValue, KeyAttribute, KeyAttributes, KeyType, KeyValue, limits};

use super::{KeyCondition, KeyQuery, KeyTest, SortRange};

/// Why a key condition does not fit the key of a table or index. None of these texts stands behind
/// "1 validation error detected: ".
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum KeyConditionError {
    /// None at all.
    #[error("Conditions can be of length 1 or 2 only")]
    None,
    /// More than the key has attributes.
    #[error(
        "The number of query conditions ({given}) exceeds the number of key attributes defined in the \
         schema ({most})"
    )]
    TooMany {
        /// How many there are.
        given: usize,
        /// How many there can be.
        most: usize,
    },
    /// Attributes of a partition key that has several, without an equality.
    #[error("HASH key attributes {} must have equality conditions specified in the query", names.join(", "))]
    PartitionUnequal {
        /// Those.
        names: Vec<String>,
    },
    /// Attributes of a sort key that has several, without an equality though there is a condition on one behind them.
    #[error(
        "RANGE key attributes {} must have equality conditions specified in the query because a condition is \
         present on key attribute {last}", names.join(", ")
    )]
    SortUnequal {
        /// Those.
        names: Vec<String>,
        /// The last that has a condition.
        last: String,
    },
    /// An attribute of the key has no condition: the partition key, or the sort key when there is a
    /// second condition.
    #[error("Query condition missed key schema element: {name}")]
    Missed {
        /// The attribute.
        name: String,
    },
    /// A partition key that is asked for anything but equality.
    #[error("Query key condition not supported")]
    NotSupported,
    /// A value of another type than the attribute has.
    #[error(
        "One or more parameter values were invalid: Condition parameter type does not match schema \
         type"
    )]
    WrongType,
    /// An empty string or binary, which no key is.
    #[error(
        "One or more parameter values are not valid. The AttributeValue for a key attribute cannot \
         contain an empty {kind} value. Key: {name}"
    )]
    Empty {
        /// The attribute.
        name: String,
        /// "string" or "binary".
        kind: &'static str,
    },
    /// A longer partition key than there can be.
    #[error(
        "One or more parameter values were invalid: Size of hashkey has exceeded the maximum size \
         limit of2048 bytes"
    )]
    PartitionTooLong,
    /// A longer partition key of several attributes than there can be.
    #[error(
        "One or more parameter values were invalid: Aggregated size of all hash keys has exceeded the \
         size limit of 2048 bytes"
    )]
    PartitionsTooLong,
    /// A longer sort key than there can be.
    #[error(
        "One or more parameter values were invalid: Aggregated size of all range keys has exceeded \
         the size limit of 1024 bytes"
    )]
    SortTooLong,
}

type Test = KeyTest<Arc<AttributeValue>>;

impl KeyConditionError {
    /// Whether a key of these attributes can have so many conditions.
    ///
    /// # Errors
    /// [`TooMany`](Self::TooMany).
    pub fn check_count(given: usize, keys: &KeyAttributes) -> Result<(), Self> {
        let most = keys.attributes().count();
        if given > most { Err(Self::TooMany { given, most }) } else { Ok(()) }
    }
}

impl KeyCondition {
    /// What the condition says of a key of these attributes.
    ///
    /// # Errors
    /// If it does not say what the partition key is, says anything of other attributes than those, or
    /// compares with values that no such key has. First how many conditions there are, then the types of their values, then which
    /// attributes they are of and what is asked, then the sizes of the values, the partition key's before the sort key's.
    pub fn bind(self, keys: &KeyAttributes) -> Result<KeyQuery, KeyConditionError> {
        let Self { mut tests } = self;
        KeyConditionError::check_count(tests.len(), keys)?;
        let mut take = |attribute: &KeyAttribute| {
            let at = tests.iter().position(|(name, _)| **name == attribute.name)?;
            Some(tests.swap_remove(at).1)
        };
        let partition: Vec<Option<Test>> = keys.partition.iter().map(&mut take).collect();
        let sort: Vec<Option<Test>> = keys.sort.iter().map(&mut take).collect();
        let has_others = !tests.is_empty();
        let pairs = keys.partition.iter().zip(&partition).chain(keys.sort.iter().zip(&sort));
        pairs
            .into_iter()
            .try_for_each(|(attribute, test)| check_types(attribute, test.as_ref()))?;
        if keys.is_simple() {
            check_simple(keys, (&partition, &sort), has_others)?;
        } else {
            check_several(keys, (&partition, &sort))?;
        }
        if has_others {
            // Of those that have none, the service names the first.
            let asked = sort.iter().take_while(|test| test.is_some()).count();
            return Err(missed(keys.sort.get(asked).or(keys.partition.first()).into_iter()));
        }
        let value = |(attribute, test): (&KeyAttribute, Option<Test>)| match test {
            Some(KeyTest::Equal(value)) => key_value(&value, attribute),
            Some(_) | None => Err(KeyConditionError::NotSupported),
        };
        let partition = keys.partition.iter().zip(partition).map(value);
        let partition = partition.collect::<Result<Vec<_>, _>>()?;
        if partition.iter().map(KeyValue::bytes).sum::<usize>() > limits::PARTITION_KEY_BYTES {
            return Err(match partition.len() {
                1 => KeyConditionError::PartitionTooLong,
                _ => KeyConditionError::PartitionsTooLong,
            });
        }
        let ranges = keys.sort.iter().zip(sort).map_while(|(sort, test)| Some((sort, test?)));
        let ranges = ranges.map(|(sort, test)| test.try_map(|value| key_value(&value, sort)));
        let mut ranges = ranges.collect::<Result<Vec<SortRange>, _>>()?;
        if ranges.iter().map(SortRange::bytes).sum::<usize>() > limits::SORT_KEY_BYTES {
            return Err(KeyConditionError::SortTooLong);
        }
        let range = ranges.pop();
        let equal = |range| if let KeyTest::Equal(value) = range { Some(value) } else { None };
        Ok(KeyQuery { partition, sort: ranges.into_iter().filter_map(equal).collect(), range })
    }
}

fn missed<'a>(mut attributes: impl Iterator<Item = &'a KeyAttribute>) -> KeyConditionError {
    let name = attributes.next().map(|attribute| attribute.name.clone()).unwrap_or_default();
    KeyConditionError::Missed { name }
}

/// Whether a key has what it needs that any table could have.
fn check_simple(
    keys: &KeyAttributes,
    (partition, sort): (&[Option<Test>], &[Option<Test>]),
    has_others: bool,
) -> Result<(), KeyConditionError> {
    match partition {
        [Some(_)] if has_others && sort.iter().all(Option::is_none) => {
            Err(missed(keys.sort.iter()))
        }
        [Some(KeyTest::Equal(_))] => Ok(()),
        [Some(_)] => Err(KeyConditionError::NotSupported),
        _ => Err(missed(keys.partition.iter())),
    }
}

/// Whether a key of several attributes has what it needs: all of the partition key, and of the sort key the first ones, where only the last of
/// them may be a range.
fn check_several(
    keys: &KeyAttributes,
    (partition, sort): (&[Option<Test>], &[Option<Test>]),
) -> Result<(), KeyConditionError> {
    let unequal = |attributes: &[KeyAttribute], tests: &[Option<Test>]| -> Vec<String> {
        let pairs = attributes.iter().zip(tests);
        let unequal = pairs.filter(|(_, test)| !matches!(test, Some(KeyTest::Equal(_))));
        unequal.map(|(attribute, _)| attribute.name.clone()).collect()
    };
    let names = unequal(&keys.partition, partition);
    if !names.is_empty() {
        return Err(KeyConditionError::PartitionUnequal { names });
    }
    let Some(last) = sort.iter().rposition(Option::is_some) else { return Ok(()) };
    let (before, _) = sort.split_at(last);
    match (unequal(&keys.sort, before), keys.sort.get(last)) {
        (names, Some(last)) if !names.is_empty() => {
            Err(KeyConditionError::SortUnequal { names, last: last.name.clone() })
        }
        _ => Ok(()),
    }
}

/// Whether an attribute is compared with values of its own type. No number begins with another.
fn check_types(attribute: &KeyAttribute, test: Option<&Test>) -> Result<(), KeyConditionError> {
    let Some(test) = test else { return Ok(()) };
    let is_typed = |value: &Arc<AttributeValue>| {
        KeyValue::from_attribute(value).is_some_and(|key| key.key_type() == attribute.key_type)
    };
    let is_number = attribute.key_type == KeyType::N;
    let (first, second) = test.values();
    if is_typed(first)
        && second.is_none_or(is_typed)
        && !(is_number && matches!(test, KeyTest::BeginsWith(_)))
    {
        Ok(())
    } else {
        Err(KeyConditionError::WrongType)
    }
}

fn key_value(
    value: &AttributeValue,
    attribute: &KeyAttribute,
) -> Result<KeyValue, KeyConditionError> {
    let key = KeyValue::from_attribute(value).ok_or(KeyConditionError::WrongType)?;
    if key.is_empty() {
        let kind = match attribute.key_type {
            KeyType::S | KeyType::N => "string",
            KeyType::B => "binary",
        };
        return Err(KeyConditionError::Empty { name: attribute.name.clone(), kind });
    }
    Ok(key)
}

impl<V> KeyTest<V> {
    /// The value that it compares with, and the upper bound of a BETWEEN.
    pub const fn values(&self) -> (&V, Option<&V>) {
        match self {
            Self::Equal(value)
            | Self::Less(value)
            | Self::LessOrEqual(value)
            | Self::Greater(value)
            | Self::GreaterOrEqual(value)
            | Self::BeginsWith(value) => (value, None),
            Self::Between { lower, upper } => (lower, Some(upper)),
        }
    }

    /// The same test of other values.
    fn try_map<W, E>(self, mut map: impl FnMut(V) -> Result<W, E>) -> Result<KeyTest<W>, E> {
        Ok(match self {
            Self::Equal(value) => KeyTest::Equal(map(value)?),
            Self::Less(value) => KeyTest::Less(map(value)?),
            Self::LessOrEqual(value) => KeyTest::LessOrEqual(map(value)?),
            Self::Greater(value) => KeyTest::Greater(map(value)?),
            Self::GreaterOrEqual(value) => KeyTest::GreaterOrEqual(map(value)?),
            Self::Between { lower, upper } => {
                KeyTest::Between { lower: map(lower)?, upper: map(upper)? }
            }
            Self::BeginsWith(prefix) => KeyTest::BeginsWith(map(prefix)?),
        })
    }
}

impl SortRange {
    /// Bytes that count for the limit of a sort key: those of the larger bound.
    fn bytes(&self) -> usize {
        let (first, second) = self.values();
        first.bytes().max(second.map_or(0, KeyValue::bytes))
    }

    /// Whether a sort key is in the range. One of another type is in none.
    pub fn contains(&self, key: &KeyValue) -> bool {
        let order = |bound| order(key, bound);
        match self {
            Self::Equal(value) => key == value,
            Self::Less(bound) => order(bound).is_some_and(|order| order.is_lt()),
            Self::LessOrEqual(bound) => order(bound).is_some_and(|order| order.is_le()),
            Self::Greater(bound) => order(bound).is_some_and(|order| order.is_gt()),
            Self::GreaterOrEqual(bound) => order(bound).is_some_and(|order| order.is_ge()),
            Self::Between { lower, upper } => {
                order(lower).is_some_and(|order| order.is_ge())
                    && order(upper).is_some_and(|order| order.is_le())
            }
            Self::BeginsWith(prefix) => begins_with(key, prefix),
        }
    }
}

fn order(left: &KeyValue, right: &KeyValue) -> Option<std::cmp::Ordering> {
    match (left, right) {
        (KeyValue::S(left), KeyValue::S(right)) => Some(left.cmp(right)),
        (KeyValue::N(left), KeyValue::N(right)) => Some(left.cmp(right)),
        (KeyValue::B(left), KeyValue::B(right)) => Some(left.cmp(right)),
        (KeyValue::S(_) | KeyValue::N(_) | KeyValue::B(_), _) => None,
    }
}

fn begins_with(key: &KeyValue, prefix: &KeyValue) -> bool {
    match (key, prefix) {
        (KeyValue::S(key), KeyValue::S(prefix)) => key.starts_with(prefix.as_str()),
        (KeyValue::B(key), KeyValue::B(prefix)) => key.starts_with(prefix),
        (KeyValue::S(_) | KeyValue::N(_) | KeyValue::B(_), _) => false,
    }
}
