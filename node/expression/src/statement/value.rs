//! From terms to values, which obey the rules of values in requests.

use std::collections::BTreeMap;
use std::fmt::{self, Display};
use std::hash::Hash;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use stator_model::number::NumberError;
use stator_model::{AttributeMap, AttributeValue, Item, check_set, limits};

use super::StatementError;
use super::term::{Form, Term};

/// Gives terms their meaning, with the parameters of the request.
pub(super) struct Binder {
    /// Each is used once, and then taken.
    parameters: Vec<AttributeValue>,
}

/// Where something lies in a value. Shown as `root.name[0]`.
#[derive(Clone, Copy)]
enum Under<'p> {
    /// The item of an INSERT: each of its attributes is a root.
    Item,
    Root,
    Name(&'p Under<'p>, &'p str),
    Index(&'p Under<'p>, usize),
}

impl Display for Under<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Item | Self::Root | Self::Name(Self::Item, _) => f.write_str("root"),
            Self::Name(map, name) => write!(f, "{map}.{name}"),
            Self::Index(list, index) => write!(f, "{list}[{index}]"),
        }
    }
}

impl Binder {
    pub(super) const fn new(parameters: Vec<AttributeValue>) -> Self {
        Self { parameters }
    }

    /// The value that a term is.
    pub(super) fn value(&mut self, term: &Term<'_>) -> Result<AttributeValue, StatementError> {
        let value = self.value_under(term, Under::Root)?;
        check_levels(&value, limits::NESTING_LEVELS)?;
        Ok(value)
    }

    /// The item of an INSERT.
    pub(super) fn item(&mut self, term: &Term<'_>) -> Result<Item, StatementError> {
        let AttributeValue::M(item) = self.value_under(term, Under::Item)? else {
            return Err(StatementError::NoItem(term.at));
        };
        item.iter().try_for_each(|(_, value)| check_levels(value, limits::NESTING_LEVELS))?;
        Ok(item)
    }

    fn value_under(
        &mut self,
        term: &Term<'_>,
        under: Under<'_>,
    ) -> Result<AttributeValue, StatementError> {
        let no_value =
            |what: &str| Err(StatementError::NoValue(what.to_owned(), under.to_string(), term.at));
        match &term.form {
            Form::Text(text) => Ok(AttributeValue::S(text.clone())),
            Form::Number { is_negative, digits } => {
                let number = format!("{}{digits}", if *is_negative { "-" } else { "" }).parse();
                number.map(AttributeValue::N).map_err(|error| no_number(error, under))
            }
            Form::Word(word @ ("true" | "false")) => Ok(AttributeValue::Bool(*word == "true")),
            Form::Word("null") => Ok(AttributeValue::Null),
            Form::Parameter(number) => {
                let given = self.parameters.get_mut(*number);
                let given = given.ok_or(StatementError::ParameterCount)?;
                Ok(std::mem::replace(given, AttributeValue::Null))
            }
            Form::List => self.elements(term, under).map(AttributeValue::L),
            Form::Bag => set(self.elements(term, under)?, term),
            Form::Map => self.map(term, under).map(AttributeValue::M),
            Form::Name(_) => no_value("Path"),
            Form::Call(name) => no_value(name),
            Form::Word(name) | Form::Operator(name) => no_value(name),
            Form::Is(_) => no_value("IsType"),
        }
    }

    fn elements(
        &mut self,
        term: &Term<'_>,
        under: Under<'_>,
    ) -> Result<Vec<AttributeValue>, StatementError> {
        let element = |(index, part)| self.value_under(part, Under::Index(&under, index));
        term.parts.iter().enumerate().map(element).collect()
    }

    fn map(&mut self, term: &Term<'_>, under: Under<'_>) -> Result<AttributeMap, StatementError> {
        let mut map = BTreeMap::new();
        for [key, value] in term.parts.as_chunks().0 {
            let Form::Text(name) = &key.form else { return Err(StatementError::MapName(key.at)) };
            if name.is_empty() {
                return Err(StatementError::EmptyAttributeName);
            }
            let value = self.value_under(value, Under::Name(&under, name))?;
            if map.insert(name.clone(), value).is_some() {
                return Err(StatementError::NameTwice(name.clone(), key.at));
            }
        }
        Ok(map.into())
    }
}

/// A parameter inside a literal may make a value deeper than either is. `levels` counts the value's own.
fn check_levels(value: &AttributeValue, levels: usize) -> Result<(), StatementError> {
    let below = levels.checked_sub(1).ok_or(StatementError::DeepValue)?;
    if let AttributeValue::L(list) = value {
        list.iter().try_for_each(|value| check_levels(value, below))
    } else if let AttributeValue::M(map) = value {
        map.iter().try_for_each(|(_, value)| check_levels(value, below))
    } else {
        Ok(())
    }
}

fn no_number(error: NumberError, under: Under<'_>) -> StatementError {
    let text = match error {
        NumberError::Syntax => return StatementError::Syntax(""),
        NumberError::TooManyDigits => {
            "Attempting to store more than 38 significant digits in a Number"
        }
        NumberError::Overflow => {
            "Number overflow. Attempting to store a number with magnitude larger than supported range"
        }
        NumberError::Underflow => {
            "Number underflow. Attempting to store a number with magnitude smaller than supported range"
        }
    };
    StatementError::Number(text, under.to_string())
}

/// The set of these values, which are the parts of `bag`. Binaries have no literal, but may be parameters.
fn set(values: Vec<AttributeValue>, bag: &Term<'_>) -> Result<AttributeValue, StatementError> {
    let (mut strings, mut numbers, mut binaries) = (Vec::new(), Vec::new(), Vec::new());
    for (value, part) in values.into_iter().zip(&bag.parts) {
        match value {
            AttributeValue::S(text) => strings.push(text),
            AttributeValue::N(number) => numbers.push(number),
            AttributeValue::B(bytes) => binaries.push(bytes),
            AttributeValue::Bool(_)
            | AttributeValue::Null
            | AttributeValue::Ss(_)
            | AttributeValue::Ns(_)
            | AttributeValue::Bs(_)
            | AttributeValue::L(_)
            | AttributeValue::M(_) => return Err(StatementError::BagMember(part.at)),
        }
    }
    let base64 = |bytes: &Bytes| STANDARD.encode(bytes);
    match (strings.len(), numbers.len(), binaries.len()) {
        (0, 0, 0) => Err(StatementError::EmptyBag),
        (_, 0, 0) => members(strings, String::clone).map(AttributeValue::Ss),
        (0, _, 0) => members(numbers, ToString::to_string).map(AttributeValue::Ns),
        (0, 0, _) => members(binaries, base64).map(AttributeValue::Bs),
        _ => Err(StatementError::MixedBag(bag.at)),
    }
}

/// The members in order, as the service returns them.
fn members<T: Ord + Hash>(
    mut members: Vec<T>,
    shown: impl Fn(&T) -> String,
) -> Result<Vec<T>, StatementError> {
    if check_set(&members).is_err() {
        let all: Vec<String> = members.iter().map(shown).collect();
        return Err(StatementError::MemberTwice(all.join(", ")));
    }
    members.sort_unstable();
    Ok(members)
}
