//! The WHERE of a statement about one item: its key, and what else must hold.

use stator_model::{AttributeMap, KeySchema};

use super::StatementError;
use super::reach::key_test;
use crate::{Condition, KeyTest};

/// A WHERE that names one item.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Addressed {
    /// A value for each attribute of the key, of whatever type.
    pub key: AttributeMap,
    /// All these must hold, too.
    pub rest: Vec<Condition>,
}

impl Addressed {
    /// Takes a WHERE apart.
    ///
    /// # Errors
    /// Unless it is a row of ANDs that says of each attribute of the key that it equals one value.
    pub fn new(condition: Option<Condition>, schema: &KeySchema) -> Result<Self, StatementError> {
        let mut it = Self { key: AttributeMap::new(), rest: Vec::new() };
        if let Some(condition) = condition {
            it.add(condition, schema)?;
        }
        if it.key.len() != schema.attributes().count() {
            return Err(StatementError::KeyMissing);
        }
        Ok(it)
    }

    fn add(&mut self, condition: Condition, schema: &KeySchema) -> Result<(), StatementError> {
        if let Condition::And(parts) = condition {
            return parts.into_iter().try_for_each(|part| self.add(part, schema));
        }
        match key_test(&condition) {
            Some((name, KeyTest::Equal(value)))
                if schema.attributes().any(|it| it.name == name) =>
            {
                let before = self.key.insert(name.to_owned(), value.as_ref().clone());
                if before.is_some_and(|before| before != *value) {
                    return Err(StatementError::KeyTwice(name.to_owned()));
                }
            }
            Some(_) | None => self.rest.push(condition),
        }
        Ok(())
    }
}
