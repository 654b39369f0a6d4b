//! What a SELECT has to read, by its WHERE and the key of its table or index.
//!
//! The WHERE is read as an OR of branches: an OR or an IN that is about keys splits it. Every item for which the WHERE holds lies
//! in a branch. A branch may have other items too, so the whole WHERE is the filter of all branches, unless they are exact.

use std::sync::Arc;

use stator_model::{AttributeValue, KeySchema};

use super::StatementError;
use crate::{Comparator, Condition, KeyTest, Operand, limits};

type Value = Arc<AttributeValue>;

/// Tests of the sort key that narrow a branch: two bounds. The filter sees to any others.
const SORT_TESTS: usize = 2;

/// Where the items lie for which a WHERE holds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reach {
    /// Anywhere: a Scan.
    Everything,
    /// In these branches, in the order in which they are written.
    Branches(Vec<Branch>),
}

/// One partition key, and a range of its sort keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Branch {
    /// The partition key, of whatever type.
    pub partition: Value,
    /// What holds for the sort key.
    pub sort: Vec<KeyTest<Value>>,
    /// Whether it says of the keys no more than a key condition can.
    pub is_plain: bool,
    /// Whether the WHERE holds for all its items.
    pub is_exact: bool,
}

/// A branch of a part of the WHERE.
#[derive(Clone, Default)]
struct Draft {
    partition: Option<Value>,
    sort: Vec<KeyTest<Value>>,
    /// Whether it says more of the keys than a key condition can.
    is_intricate: bool,
    /// Whether it says anything that is not noted here.
    says_more: bool,
}

impl Reach {
    /// The reach of a WHERE where the key has these attributes.
    ///
    /// # Errors
    /// If it names too many partition keys, or has too many branches.
    pub fn of(condition: &Condition, keys: &KeySchema) -> Result<Self, StatementError> {
        if !fixes(condition, &keys.partition.name) {
            return Ok(Self::Everything);
        }
        let branch = |draft: Draft| {
            let (is_plain, is_exact) = (!draft.is_intricate, !draft.says_more);
            Some(Branch { partition: draft.partition?, sort: draft.sort, is_plain, is_exact })
        };
        let branches: Option<Vec<_>> = drafts(condition, keys)?.into_iter().map(branch).collect();
        let Some(branches) = branches else { return Ok(Self::Everything) };
        let mut partitions: Vec<&Value> = Vec::new();
        for Branch { partition, .. } in &branches {
            if !partitions.contains(&partition) {
                partitions.push(partition);
            }
        }
        if partitions.len() > limits::SELECTED_PARTITIONS {
            return Err(StatementError::TooManyReads);
        }
        Ok(Self::Branches(branches))
    }
}

/// Whether the condition holds only where the attribute has one of the values that it names.
fn fixes(condition: &Condition, key: &str) -> bool {
    if let Condition::And(parts) = condition {
        parts.iter().any(|part| fixes(part, key))
    } else if let Condition::Or(parts) = condition {
        parts.iter().all(|part| fixes(part, key))
    } else {
        matches!(key_test(condition), Some((name, KeyTest::Equal(_))) if name == key)
            || options(condition).is_some_and(|(name, _)| name == key)
    }
}

fn drafts(condition: &Condition, keys: &KeySchema) -> Result<Vec<Draft>, StatementError> {
    if let Condition::And(parts) = condition {
        return parts.iter().try_fold(vec![Draft::default()], |before, part| {
            let of_part = drafts(part, keys)?;
            check_count(before.len() * of_part.len())?;
            let joined = before.iter().flat_map(|one| of_part.iter().map(|other| one.and(other)));
            Ok(joined.collect())
        });
    }
    if let Condition::Or(parts) = condition {
        let mut all: Vec<Draft> = Vec::new();
        for part in parts {
            for draft in drafts(part, keys)? {
                // Alternatives that narrow nothing are one branch.
                match all.iter_mut().find(|other| other.is_open() && draft.is_open()) {
                    Some(other) => other.is_intricate |= draft.is_intricate,
                    None => all.push(draft),
                }
            }
            check_count(all.len())?;
        }
        return Ok(all);
    }
    let of_test = |name: &str, test| Draft::of_test(name, test, keys);
    let narrow = match (key_test(condition), options(condition)) {
        (Some((name, test)), _) => of_test(name, test).map(|draft| vec![draft]),
        (None, Some((name, values))) => {
            values.into_iter().map(|value| of_test(name, KeyTest::Equal(value))).collect()
        }
        (None, None) => None,
    };
    Ok(narrow.unwrap_or_else(|| {
        let attributes = condition.attributes();
        let is_intricate = keys.attributes().any(|key| attributes.contains(&key.name.as_str()));
        vec![Draft { is_intricate, says_more: true, ..Draft::default() }]
    }))
}

fn check_count(branches: usize) -> Result<(), StatementError> {
    if branches > limits::SELECTED_RANGES { Err(StatementError::TooManyReads) } else { Ok(()) }
}

impl Draft {
    /// The branch of one test, if the key can look that up.
    fn of_test(name: &str, test: KeyTest<Value>, keys: &KeySchema) -> Option<Self> {
        if keys.sort.as_ref().is_some_and(|sort| sort.name == name) {
            return Some(Self { sort: vec![test], ..Self::default() });
        }
        let KeyTest::Equal(value) = test else { return None };
        (keys.partition.name == name).then(|| Self { partition: Some(value), ..Self::default() })
    }

    const fn is_open(&self) -> bool {
        self.partition.is_none() && self.sort.is_empty()
    }

    fn and(&self, other: &Self) -> Self {
        let tests = self.sort.len() + other.sort.len();
        let has_two = self.partition.is_some() && other.partition.is_some();
        Self {
            partition: self.partition.as_ref().or(other.partition.as_ref()).cloned(),
            sort: self.sort.iter().chain(&other.sort).take(SORT_TESTS).cloned().collect(),
            is_intricate: self.is_intricate || other.is_intricate || has_two || tests > 1,
            says_more: self.says_more || other.says_more || has_two || tests > SORT_TESTS,
        }
    }
}

/// The attribute that a predicate is about and what it asks, if a key could look that up.
pub(super) fn key_test(condition: &Condition) -> Option<(&str, KeyTest<Value>)> {
    if let Condition::Between { value, lower, upper } = condition {
        let test = KeyTest::Between { lower: literal(lower)?, upper: literal(upper)? };
        return Some((attribute(value)?, test));
    }
    if let Condition::BeginsWith { value, prefix } = condition {
        return Some((attribute(value)?, KeyTest::BeginsWith(literal(prefix)?)));
    }
    let Condition::Compare { left, comparator, right } = condition else { return None };
    // `1 < k` is `k > 1`.
    let (name, comparator, value) = match attribute(left) {
        Some(name) => (name, *comparator, literal(right)?),
        None => (attribute(right)?, comparator.reversed(), literal(left)?),
    };
    let test = match comparator {
        Comparator::Equal => KeyTest::Equal(value),
        Comparator::NotEqual => return None,
        Comparator::Less => KeyTest::Less(value),
        Comparator::LessOrEqual => KeyTest::LessOrEqual(value),
        Comparator::Greater => KeyTest::Greater(value),
        Comparator::GreaterOrEqual => KeyTest::GreaterOrEqual(value),
    };
    Some((name, test))
}

/// The attribute and the values of an IN that has nothing else.
fn options(condition: &Condition) -> Option<(&str, Vec<Value>)> {
    let Condition::In { value, options } = condition else { return None };
    Some((attribute(value)?, options.iter().map(literal).collect::<Option<_>>()?))
}

fn attribute(operand: &Operand) -> Option<&str> {
    let Operand::Path(path) = operand else { return None };
    (!path.is_nested()).then_some(&path.head)
}

fn literal(operand: &Operand) -> Option<Value> {
    let Operand::Value(value) = operand else { return None };
    Some(Arc::clone(value))
}
