//! Tags as requests say them ("Tagging restrictions in DynamoDB", developer guide).

use serde::de::MapAccess;
use stator_model::definition::{TagDraft, TagFault};
use stator_model::{TableDraft, Tags};
use stator_protocol::{ApiError, JsonKind, Scope, Shape, read_members};

use crate::create_table::faults;

/// `Tag`.
#[derive(Default)]
pub(crate) struct Tag {
    key: Option<String>,
    value: Option<String>,
}

impl Shape for Tag {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("Tag")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "Key" => member.set(&mut it.key),
            "Value" => member.set(&mut it.value),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}

impl From<Tag> for TagDraft {
    fn from(Tag { key, value }: Tag) -> Self {
        Self { key, value }
    }
}

impl From<(String, String)> for Tag {
    fn from((key, value): (String, String)) -> Self {
        Self { key: Some(key), value: Some(value) }
    }
}

/// The tags, each by a key of its own, as many as a table may have.
///
/// # Errors
/// ValidationException for the first that cannot be.
pub(crate) fn checked(given: Vec<Tag>) -> Result<Tags, ApiError> {
    let tags = given.into_iter().map(TagDraft::from).collect();
    let draft = TableDraft { tags, ..TableDraft::default() };
    draft.check_tags().map_err(|found| faults::error(&draft, &found))
}

/// Whether tags can have these keys. One may be there several times.
///
/// # Errors
/// As [`checked`].
pub(crate) fn check_keys(keys: &[String]) -> Result<(), ApiError> {
    let tags = keys.iter().map(|key| TagDraft { key: Some(key.clone()), value: None }).collect();
    let draft = TableDraft { tags, ..TableDraft::default() };
    draft.check_tag_keys().map_err(|found| faults::error(&draft, &found))
}

/// The error if a table would have more tags than a table may have.
pub(crate) fn too_many() -> ApiError {
    ApiError::validation("Number of Tags exceed the current limit for the provided ResourceArn")
}

/// The error of a tag that cannot be.
pub(crate) fn error(tag: Option<&TagDraft>, fault: TagFault) -> ApiError {
    let key = || tag.and_then(|tag| tag.key.as_deref()).unwrap_or("null");
    let value = || tag.and_then(|tag| tag.value.as_deref()).unwrap_or("null");
    ApiError::validation(match fault {
        TagFault::Key => format!("The Tag Key provided is invalid, Key: {}", key()),
        TagFault::Reserved => format!("Tag Key cannot be prefixed with aws:, Key: {}", key()),
        TagFault::Value => format!("The Tag Value provided is invalid, Value: {}", value()),
        TagFault::Twice => {
            format!("Duplicate Tag Keys provided as input: Duplicate Tag Key found {}", key())
        }
    })
}
