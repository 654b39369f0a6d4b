//! The expressions of a request, from its members to their meanings.
//!
//! All expressions of a request share its placeholders, and each placeholder must be used by one of them.
//! The service checks, in this order: names, values, the expressions one after the other, and last what
//! was not used.

use std::fmt::Display;

use serde::de::MapAccess;
use stator_expression::{
    Condition, ExpressionError, KeyCondition, Kind, Placeholders, Projection, Update,
};
use stator_model::AttributeMap;
use stator_protocol::{ApiError, ComparedValues, Entries, Member, NamedValues, ValueError};

use crate::constraint::enveloped;

/// `ExpressionAttributeNames` and `ExpressionAttributeValues`, as they were read.
#[derive(Default)]
pub(crate) struct PlaceholderMembers {
    names: Option<Entries<String>>,
    values: Option<NamedValues>,
}

/// How an operation words what is wrong with its expressions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Wording {
    /// As it is: reads.
    Bare,
    /// In the form of a model constraint: writes of one item.
    Enveloped,
}

impl Wording {
    /// A text of the family that is enveloped where anything is.
    pub(crate) fn refuse(self, text: impl Display) -> ApiError {
        match self {
            Self::Bare => ApiError::validation(text.to_string()),
            Self::Enveloped => enveloped(text),
        }
    }
}

impl PlaceholderMembers {
    pub(crate) const fn new(names: Option<Entries<String>>, values: Option<NamedValues>) -> Self {
        Self { names, values }
    }

    /// Reads the member if it is one of these, and skips it if it is not.
    pub(crate) fn read<'de, A: MapAccess<'de>>(
        &mut self,
        name: &str,
        member: Member<'_, A>,
    ) -> Result<(), A::Error> {
        match name {
            "ExpressionAttributeNames" => member.set(&mut self.names),
            "ExpressionAttributeValues" => member.set(&mut self.values),
            _ => member.ignore(),
        }
    }

    /// Reads `ExpressionAttributeValues` of an operation that may compare with deeper values than it stores.
    pub(crate) fn read_compared<'de, A: MapAccess<'de>>(
        &mut self,
        member: Member<'_, A>,
    ) -> Result<(), A::Error> {
        let mut values = self.values.take().map(ComparedValues);
        member.set(&mut values)?;
        self.values = values.map(|ComparedValues(values)| values);
        Ok(())
    }

    /// What is wrong with the values, if it is that one of them is far too deep.
    pub(crate) fn too_deep(&self) -> Option<ApiError> {
        let (key, error) = self.values.as_ref()?.refused.as_ref()?;
        (*error == ValueError::FarTooDeep).then(|| refused_value(key, error))
    }

    /// The projection of a read that can have no other expression.
    ///
    /// # Errors
    /// ValidationException.
    pub(crate) fn only_projection(
        self,
        text: Option<&str>,
    ) -> Result<Option<Projection>, ApiError> {
        let mut expressions = self.open(Wording::Bare, &[(Kind::Projection, text.is_some())])?;
        let projection = expressions.projection(text)?;
        expressions.finish()?;
        Ok(projection)
    }

    /// Bytes of all names and values.
    pub(crate) fn bytes(&self) -> usize {
        let names = self.names.iter().flat_map(|Entries(names)| names);
        let values = self.values.iter().flat_map(|named| &named.values);
        let names = names.map(|(placeholder, name)| placeholder.len() + name.len());
        names.chain(values.map(|(placeholder, value)| placeholder.len() + value.size())).sum()
    }

    /// The names, as they were given.
    pub(crate) fn names(&self) -> Option<&Entries<String>> {
        self.names.as_ref()
    }

    /// Begins with a request's expressions. `given` are those that the operation has, and whether the
    /// request gives them.
    ///
    /// # Errors
    /// ValidationException: placeholders without an expression that could use them, and those that are
    /// wrong in themselves.
    pub(crate) fn open(
        self,
        wording: Wording,
        given: &[(Kind, bool)],
    ) -> Result<Expressions, ApiError> {
        if self.names.is_some() && !given.iter().any(|(_, given)| *given) {
            let text = "ExpressionAttributeNames can only be specified when using expressions";
            return Err(wording.refuse(text));
        }
        let names = self.names.map(|Entries(names)| names);
        let Some(NamedValues { values, refused }) = self.values else {
            return Expressions::new(wording, names, None);
        };
        // Any expression but a projection can hold values.
        if !given.iter().any(|(kind, given)| *given && *kind != Kind::Projection) {
            let text = "ExpressionAttributeValues can only be specified when using expressions";
            return Err(wording.refuse(text));
        }
        let values = AttributeMap::from_pairs(values).expect("no name stands twice");
        let expressions = Expressions::new(wording, names, Some(values))?;
        match refused {
            None => Ok(expressions),
            Some((_, error)) if error.is_enveloped() => Err(wording.refuse(error)),
            Some((key, error)) => Err(refused_value(&key, &error)),
        }
    }
}

fn refused_value(key: &str, error: &ValueError) -> ApiError {
    ApiError::validation(format!(
        "ExpressionAttributeValues contains invalid value: {error} for key {key}"
    ))
}

/// The expressions of a request, while they are read one after the other.
#[must_use]
pub(crate) struct Expressions {
    placeholders: Placeholders,
    wording: Wording,
}

impl Expressions {
    fn new(
        wording: Wording,
        names: Option<Vec<(String, String)>>,
        values: Option<AttributeMap>,
    ) -> Result<Self, ApiError> {
        let placeholders = Placeholders::new(names, values);
        let placeholders = placeholders.map_err(|error| wording.refuse(error))?;
        Ok(Self { placeholders, wording })
    }

    /// The condition or filter, if there is one.
    ///
    /// # Errors
    /// ValidationException; so for the others.
    pub(crate) fn condition(
        &mut self,
        kind: Kind,
        text: Option<&str>,
    ) -> Result<Option<Condition>, ApiError> {
        self.parse(text, |text, placeholders| Condition::parse(kind, text, placeholders))
    }

    /// The key condition, if there is one.
    pub(crate) fn key_condition(
        &mut self,
        text: Option<&str>,
    ) -> Result<Option<KeyCondition>, ApiError> {
        self.parse(text, KeyCondition::parse)
    }

    /// The projection, if there is one.
    pub(crate) fn projection(
        &mut self,
        text: Option<&str>,
    ) -> Result<Option<Projection>, ApiError> {
        self.parse(text, Projection::parse)
    }

    /// The update, if there is one.
    pub(crate) fn update(&mut self, text: Option<&str>) -> Result<Option<Update>, ApiError> {
        self.parse(text, Update::parse)
    }

    fn parse<T>(
        &mut self,
        text: Option<&str>,
        parse: impl FnOnce(&str, &mut Placeholders) -> Result<T, ExpressionError>,
    ) -> Result<Option<T>, ApiError> {
        let parsed = text.map(|text| parse(text, &mut self.placeholders)).transpose();
        parsed.map_err(|error| self.wording.refuse(error))
    }

    /// Ends it: all of them were read.
    ///
    /// # Errors
    /// ValidationException: placeholders that none of them uses.
    pub(crate) fn finish(self) -> Result<(), ApiError> {
        self.placeholders.finish().map_err(|error| self.wording.refuse(error))
    }
}
