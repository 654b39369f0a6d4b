//! Attribute values and items in their JSON form, read with every rule about them.
//!
//! What the service says of a bad value is a [`ValueError`], one per item: the first one, in the order
//! of the document. Nesting is counted before it is entered, so that recursion ends at a limit
//! whatever the body holds.

use std::collections::HashSet;
use std::hash::Hash;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use serde::de::MapAccess;
use stator_model::item::DuplicateName;
use stator_model::number::NumberError;
use stator_model::pause;
use stator_model::{AttributeMap, AttributeValue, Number, limits};

use crate::shape::{Name, Read, duplicate};
use crate::{ApiError, JsonKind, Member, Scope, Shape, read_members};

/// What is wrong with a value, in the service's words.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ValueError {
    /// No type.
    #[error(
        "Supplied AttributeValue is empty, must contain exactly one of the supported datatypes"
    )]
    Empty,
    /// More than one type.
    #[error(
        "Supplied AttributeValue has more than one datatypes set, must contain exactly one of the \
         supported datatypes"
    )]
    MoreThanOneType,
    /// An N, or a member of an NS, that is no number: its text.
    #[error("The parameter cannot be converted to a numeric value: {0}")]
    NotANumber(String),
    /// A number with more than 38 significant digits.
    #[error("Attempting to store more than 38 significant digits in a Number")]
    TooManyDigits,
    /// A number too large.
    #[error(
        "Number overflow. Attempting to store a number with magnitude larger than supported range"
    )]
    Overflow,
    /// One with the largest exponent that Java has, which it takes for the smallest.
    #[error("{}", Self::Overflow)]
    WrappedOverflow,
    /// A number too close to zero.
    #[error(
        "Number underflow. Attempting to store a number with magnitude smaller than supported range"
    )]
    Underflow,
    /// An SS without members.
    #[error("One or more parameter values were invalid: An string set  may not be empty")]
    EmptyStringSet,
    /// An NS without members.
    #[error("One or more parameter values were invalid: An number set  may not be empty")]
    EmptyNumberSet,
    /// A BS without members.
    #[error("One or more parameter values were invalid: Binary sets should not be empty")]
    EmptyBinarySet,
    /// An SS with a member twice: all members.
    #[error(
        "One or more parameter values were invalid: Input collection [{}] contains duplicates.",
        found_twice(.0, ", ", String::clone)
    )]
    DuplicateStrings(Vec<String>),
    /// An NS with a member twice, by value.
    #[error("One or more parameter values were invalid: Input collection contains duplicates.")]
    DuplicateNumbers,
    /// A BS with a member twice: all members.
    #[error(
        "One or more parameter values were invalid: Input collection [{}]of type BS contains \
         duplicates.", found_twice(.0, ",", |bytes| STANDARD.encode(bytes))
    )]
    DuplicateBinaries(Vec<Bytes>),
    /// A NULL that is false.
    #[error(
        "One or more parameter values were invalid: Null attribute value types must have the value \
         of true"
    )]
    NullNotTrue,
    /// Lists and maps too deep.
    #[error(
        "Nesting Levels have exceeded supported limits: Attributes in the item have nested levels \
         beyond supported limit"
    )]
    TooDeep,
    /// Lists and maps so deep that the service reads the request in another way, and reports this in another form.
    #[error("{}", Self::TooDeep)]
    FarTooDeep,
    /// An attribute without a name.
    #[error("Empty attribute name")]
    EmptyName,
    /// An attribute name longer than the limit.
    #[error("Attribute name is too large, must be less than 65536 bytes")]
    NameTooLong,
}

/// The members as the service shows them that has found one twice: in their order up to that, then as they were sent.
fn found_twice<T: Eq + Hash + Ord>(
    members: &[T],
    separator: &str,
    text: impl Fn(&T) -> String,
) -> String {
    let mut seen = HashSet::new();
    let mut first: Vec<&T> = members.iter().take_while(|member| seen.insert(*member)).collect();
    let rest = members.iter().skip(first.len());
    first.sort_unstable();
    let shown = first.into_iter().chain(rest).map(|member| format!("\"{}\"", text(member)));
    shown.collect::<Vec<_>>().join(separator)
}

impl ValueError {
    fn of_number(error: NumberError, text: &str) -> Self {
        match error {
            NumberError::Syntax => Self::NotANumber(text.to_owned()),
            NumberError::TooManyDigits => Self::TooManyDigits,
            NumberError::Overflow if has_last_exponent(text) => Self::WrappedOverflow,
            NumberError::Overflow => Self::Overflow,
            NumberError::Underflow => Self::Underflow,
        }
    }

    /// Whether operations that envelope their texts envelope this one.
    pub const fn is_enveloped(&self) -> bool {
        match self {
            Self::EmptyStringSet
            | Self::EmptyNumberSet
            | Self::EmptyBinarySet
            | Self::DuplicateStrings(_)
            | Self::DuplicateNumbers
            | Self::DuplicateBinaries(_)
            | Self::NullNotTrue
            | Self::NotANumber(_)
            | Self::TooManyDigits
            | Self::Overflow
            | Self::WrappedOverflow
            | Self::Underflow
            | Self::TooDeep
            | Self::NameTooLong => true,
            Self::Empty | Self::MoreThanOneType | Self::EmptyName | Self::FarTooDeep => false,
        }
    }

    /// The same in the words that BatchWriteItem still has: those of others changed in 2026.
    pub fn in_old_words(&self) -> String {
        match self {
            Self::NotANumber(text) if text.is_empty() => {
                "The parameter cannot be converted to a numeric value".to_owned()
            }
            Self::DuplicateStrings(members) => format!(
                "One or more parameter values were invalid: Input collection [{}] contains duplicates.",
                members.join(", ")
            ),
            Self::WrappedOverflow => Self::Underflow.to_string(),
            Self::DuplicateNumbers => "Input collection contains duplicates".to_owned(),
            Self::DuplicateBinaries(members) => format!(
                "One or more parameter values were invalid: Input collection [{}]of type BS contains \
                 duplicates.",
                members.iter().map(|bytes| STANDARD.encode(bytes)).collect::<Vec<_>>().join(", ")
            ),
            Self::Empty
            | Self::MoreThanOneType
            | Self::NotANumber(_)
            | Self::TooManyDigits
            | Self::Overflow
            | Self::Underflow
            | Self::EmptyStringSet
            | Self::EmptyNumberSet
            | Self::EmptyBinarySet
            | Self::NullNotTrue
            | Self::TooDeep
            | Self::FarTooDeep
            | Self::EmptyName
            | Self::NameTooLong => self.to_string(),
        }
    }
}

fn has_last_exponent(number: &str) -> bool {
    let exponent = number.rsplit_once(['e', 'E']).map(|(_, exponent)| exponent.parse());
    exponent == Some(Ok(i32::MAX))
}

impl From<ValueError> for ApiError {
    fn from(error: ValueError) -> Self {
        Self::validation(error.to_string())
    }
}

/// The attributes of an item or key, or the first thing that is wrong with them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Attributes(pub Result<AttributeMap, ValueError>);

const VALUE_TYPE: &str = "com.amazonaws.dynamodb.v20120810.AttributeValue";

impl Shape for Attributes {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_map(VALUE_TYPE)
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let map = AttributeMap::from_object(object, scope)?;
        Ok(Self(scope.take_refusal().map_or(Ok(map), Err)))
    }
}

/// The attributes of a key, and how the numbers among them are written. Keys that are the same by value
/// are not always taken for the same.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WrittenKey {
    /// The attributes.
    pub attributes: Attributes,
    /// The texts of their numbers, sorted: the order of attributes means nothing.
    pub numbers: Vec<String>,
}

impl Shape for WrittenKey {
    fn mismatch(found: JsonKind) -> String {
        Attributes::mismatch(found)
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        scope.keep_numbers();
        let attributes = Attributes::from_object(object, scope)?;
        let mut numbers = scope.take_numbers();
        numbers.sort_unstable();
        Ok(Self { attributes, numbers })
    }
}

/// Values by names that are not those of attributes, such as placeholders. The values that can be read,
/// and the first name whose value cannot, with what is wrong with that.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NamedValues {
    /// The values, in the order of the document; where one is wrong, something that stands for it.
    pub values: Vec<(String, AttributeValue)>,
    /// The first error.
    pub refused: Option<(String, ValueError)>,
}

impl Shape for NamedValues {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_map(VALUE_TYPE)
    }

    fn from_object<'de, A: MapAccess<'de>>(mut object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        let mut names = HashSet::new();
        while let Some(name) = object.next_key_seed(Name)? {
            if !names.insert(name.to_string()) {
                return Err(scope.mismatch(duplicate(&name)));
            }
            let value = object.next_value_seed(Read::<AttributeValue>::new(scope))?;
            if let (Some(error), None) = (scope.take_refusal(), &it.refused) {
                it.refused = Some((name.to_string(), error));
            }
            it.values.push((name.into_owned(), value));
        }
        Ok(it)
    }
}

/// The same, of values that are only compared with others: they may be deeper than what is stored.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ComparedValues(pub NamedValues);

impl Shape for ComparedValues {
    fn mismatch(found: JsonKind) -> String {
        NamedValues::mismatch(found)
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        scope.taking_deep(|| NamedValues::from_object(object, scope)).map(Self)
    }
}

/// Most items have no more.
const USUAL_ATTRIBUTES: usize = 16;

impl Shape for AttributeMap {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_map(VALUE_TYPE)
    }

    fn from_object<'de, A: MapAccess<'de>>(mut object: A, scope: &Scope) -> Result<Self, A::Error> {
        // A request has few maps as its own members. Deeper ones can be many, and get no spare room.
        let mut pairs = Vec::with_capacity(if scope.depth() <= 2 { USUAL_ATTRIBUTES } else { 0 });
        while let Some(name) = object.next_key_seed(Name)? {
            if name.is_empty() {
                scope.refuse(ValueError::EmptyName);
            } else if name.len() > limits::ATTRIBUTE_NAME_BYTES {
                scope.refuse(ValueError::NameTooLong);
            }
            let value = object.next_value_seed(Read::<AttributeValue>::new(scope))?;
            pairs.push((name.into_owned(), value));
        }
        Self::from_pairs(pairs).map_err(|DuplicateName(name)| scope.mismatch(duplicate(&name)))
    }
}

impl Shape for AttributeValue {
    const IS_DATA: bool = true;

    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("AttributeValue")
    }

    fn from_null(scope: &Scope) -> Result<Self, String> {
        // A null among attributes would be an attribute lost in silence if it meant absence.
        scope.refuse(ValueError::Empty);
        Ok(Self::Null)
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        if scope.enter() > limits::NESTING_LEVELS && !scope.takes_deep() {
            scope.refuse(ValueError::TooDeep);
        }
        let value = read_value(object, scope)?;
        scope.leave();
        Ok(value)
    }
}

/// How deep in a document a value may be that holds others. The service's reader of JSON takes 127 levels, and so does
/// ours; the other values lie two levels below.
const VALUE_DEPTH: usize = 125;

/// Reads the one member of a value.
fn read_value<'de, A: MapAccess<'de>>(
    object: A,
    scope: &Scope,
) -> Result<AttributeValue, A::Error> {
    let mut value: Option<AttributeValue> = None;
    let mut more = false;
    read_members(object, scope, |name, member| {
        let Some(read) = read_typed(name, member, scope)? else {
            return Ok(());
        };
        match &value {
            Some(first) if first.type_name() == read.type_name() => {
                return Err(scope.mismatch(duplicate(name)));
            }
            Some(_) => more = true,
            None => value = Some(read),
        }
        Ok(())
    })?;
    if more {
        scope.refuse(ValueError::MoreThanOneType);
    }
    Ok(value.unwrap_or_else(|| {
        scope.refuse(ValueError::Empty);
        AttributeValue::Null
    }))
}

/// Reads a member of a value by the type that it names; `None` if it names none, or for null.
fn read_typed<'de, A: MapAccess<'de>>(
    name: &str,
    member: Member<'_, A>,
    scope: &Scope,
) -> Result<Option<AttributeValue>, A::Error> {
    Ok(match name {
        "S" => member.value()?.map(AttributeValue::S),
        "N" => member.value()?.map(AttributeValue::N),
        "B" => member.value()?.map(|Blob(bytes)| AttributeValue::B(bytes)),
        "BOOL" => member.value()?.map(AttributeValue::Bool),
        "NULL" => member.value()?.map(|flag: bool| {
            if !flag {
                scope.refuse(ValueError::NullNotTrue);
            }
            AttributeValue::Null
        }),
        "SS" => member.value()?.map(|set| string_set(set, scope)),
        "NS" => member.value()?.map(|set| number_set(set, scope)),
        "BS" => member.value()?.map(|set| binary_set(set, scope)),
        "L" | "M" if scope.depth() > VALUE_DEPTH => {
            scope.refuse_depth();
            member.ignore()?;
            Some(AttributeValue::Null)
        }
        "L" => member.value()?.map(AttributeValue::L),
        "M" => member.value()?.map(AttributeValue::M),
        _ => {
            member.ignore()?;
            None
        }
    })
}

fn string_set(set: Vec<String>, scope: &Scope) -> AttributeValue {
    if set.is_empty() {
        scope.refuse(ValueError::EmptyStringSet);
    } else if has_duplicates(&set) {
        scope.refuse(ValueError::DuplicateStrings(set));
        return AttributeValue::Null;
    }
    AttributeValue::Ss(in_order(set))
}

fn number_set(set: Vec<Number>, scope: &Scope) -> AttributeValue {
    if set.is_empty() {
        scope.refuse(ValueError::EmptyNumberSet);
    } else if has_duplicates(&set) {
        scope.refuse(ValueError::DuplicateNumbers);
    }
    AttributeValue::Ns(in_order(set))
}

fn binary_set(set: Vec<Blob>, scope: &Scope) -> AttributeValue {
    let set: Vec<Bytes> = set.into_iter().map(|Blob(bytes)| bytes).collect();
    if set.is_empty() {
        scope.refuse(ValueError::EmptyBinarySet);
    } else if has_duplicates(&set) {
        scope.refuse(ValueError::DuplicateBinaries(set));
        return AttributeValue::Null;
    }
    AttributeValue::Bs(in_order(set))
}

/// The service returns the members of a set in order, not as they were written.
fn in_order<T: Ord>(mut set: Vec<T>) -> Vec<T> {
    set.sort_unstable_by(|left, right| {
        pause::step();
        left.cmp(right)
    });
    set
}

fn has_duplicates<T: Eq + Hash>(set: &[T]) -> bool {
    let mut seen = HashSet::with_capacity(set.len());
    !set.iter().inspect(|_| pause::step()).all(|member| seen.insert(member))
}

/// On the wire a number is a JSON string; a JSON number is a value of the wrong kind.
impl Shape for Number {
    const IS_DATA: bool = true;

    fn mismatch(found: JsonKind) -> String {
        found.instead_of_scalar("String")
    }

    fn from_text(text: &str, scope: &Scope) -> Result<Self, String> {
        scope.note_number(text);
        Ok(text.parse().unwrap_or_else(|error| {
            scope.refuse(ValueError::of_number(error, text));
            Self::ZERO
        }))
    }
}

/// A binary: strict base64, padded.
struct Blob(Bytes);

impl Shape for Blob {
    const IS_DATA: bool = true;

    fn mismatch(found: JsonKind) -> String {
        match found {
            JsonKind::Array => "Unrecognized collection type class java.nio.ByteBuffer".to_owned(),
            JsonKind::Object => found.instead_of_scalar("ByteBuffer"),
            JsonKind::Null
            | JsonKind::True
            | JsonKind::False
            | JsonKind::Integer
            | JsonKind::Decimal
            | JsonKind::String => {
                "only base-64-encoded strings are convertible to bytes".to_owned()
            }
        }
    }

    fn from_text(text: &str, _scope: &Scope) -> Result<Self, String> {
        if !text.len().is_multiple_of(4) {
            return Err(format!(
                "Base64 encoded length is expected a multiple of 4 bytes but found: {}",
                text.len()
            ));
        }
        match STANDARD.decode(text) {
            Ok(bytes) => Ok(Self(bytes.into())),
            Err(_) => Err("Invalid last non-pad Base64 character dectected".to_owned()),
        }
    }
}

#[cfg(test)]
mod tests;
