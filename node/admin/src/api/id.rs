//! Ids in JSON and on command lines: the text that logs have for them, such as `n3` or `p17`.
//!
//! Ids of nodes are random, and longer than what programs keep of a number in JSON.

use std::fmt;
use std::str::FromStr;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use stator_model::{NodeId, PartitionId};

/// An id that is a text in JSON.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Id<I>(pub I);

/// Ids that have a text.
pub trait Named: fmt::Display {
    /// What its text begins with.
    const PREFIX: char;

    /// The id with this number.
    fn numbered(raw: u64) -> Self;
}

impl Named for NodeId {
    const PREFIX: char = 'n';

    fn numbered(raw: u64) -> Self {
        Self::new(raw)
    }
}

impl Named for PartitionId {
    const PREFIX: char = 'p';

    fn numbered(raw: u64) -> Self {
        Self::new(raw)
    }
}

/// A text that is no id.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("an id is {prefix:?} and a number, such as {prefix}17")]
pub struct IdError {
    prefix: char,
}

impl<I: Named> FromStr for Id<I> {
    type Err = IdError;

    fn from_str(text: &str) -> Result<Self, IdError> {
        let number = text.strip_prefix(I::PREFIX).and_then(|number| number.parse().ok());
        let id = number.map(I::numbered);
        // One text for each id: no zeros and no plus in front.
        id.filter(|id| id.to_string() == text).map(Self).ok_or(IdError { prefix: I::PREFIX })
    }
}

impl<I: fmt::Display> fmt::Display for Id<I> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl<I: fmt::Display> fmt::Debug for Id<I> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl<I: fmt::Display> Serialize for Id<I> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&self.0)
    }
}

impl<'de, I: Named> Deserialize<'de> for Id<I> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(D::Error::custom)
    }
}

#[cfg(feature = "schema")]
impl<I: Named> schemars::JsonSchema for Id<I> {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> std::borrow::Cow<'static, str> {
        format!("Id{}", I::PREFIX).into()
    }

    fn json_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
        schemars::json_schema!({"type": "string", "pattern": format!("^{}[0-9]+$", I::PREFIX)})
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_are_the_texts_of_logs_and_nothing_else() {
        let node = Id(NodeId::new(u64::MAX));
        assert_eq!(node.to_string().parse(), Ok(node));
        assert_eq!("p17".parse(), Ok(Id(PartitionId::new(17))));
        for bad in ["", "n", "17", "p17", "n017", "n+1", "n-1", "n18446744073709551616", "n1 "] {
            assert!(bad.parse::<Id<NodeId>>().is_err(), "{bad:?}");
        }
    }
}
