//! Items of the SDK as items of the model, which compare as DynamoDB's do: sets in any order, and numbers by value.

use std::collections::{BTreeMap, HashMap};

use aws_sdk_dynamodb::primitives::Blob;
use aws_sdk_dynamodb::types::AttributeValue as TableValue;
use aws_sdk_dynamodbstreams::types::AttributeValue as StreamValue;
use stator_model::{AttributeValue, Item, Number};
use stator_protocol::{Attributes, parse};

use crate::error::{Error, Result};

pub(crate) type SdkItem = HashMap<String, TableValue>;

/// The two crates of the SDK each have a type of their own, with the same variants.
macro_rules! conversion {
    ($name:ident, $Value:ident) => {
        pub(crate) fn $name(item: HashMap<String, $Value>) -> Result<Item> {
            fn value(given: $Value) -> Result<AttributeValue> {
                Ok(match given {
                    $Value::S(text) => AttributeValue::S(text),
                    $Value::N(text) => AttributeValue::N(number(text)?),
                    $Value::B(blob) => AttributeValue::B(blob.into_inner().into()),
                    $Value::Bool(flag) => AttributeValue::Bool(flag),
                    $Value::Null(_) => AttributeValue::Null,
                    $Value::Ss(all) => AttributeValue::Ss(all),
                    $Value::Ns(all) => {
                        AttributeValue::Ns(all.into_iter().map(number).collect::<Result<_>>()?)
                    }
                    $Value::Bs(all) => AttributeValue::Bs(
                        all.into_iter().map(|it| it.into_inner().into()).collect(),
                    ),
                    $Value::L(all) => {
                        AttributeValue::L(all.into_iter().map(value).collect::<Result<_>>()?)
                    }
                    $Value::M(map) => AttributeValue::M($name(map)?),
                    _ => return Err(Error::Unexpected("a value has an unknown type")),
                })
            }
            let pairs = item.into_iter().map(|(name, given)| Ok((name, value(given)?)));
            pairs.collect::<Result<BTreeMap<_, _>>>().map(Item::from)
        }
    };
}

conversion!(from_table, TableValue);
conversion!(from_stream, StreamValue);

fn number(text: String) -> Result<Number> {
    text.parse().map_err(|_| Error::Unexpected("a number is not valid"))
}

pub(crate) fn to_sdk(item: Item) -> SdkItem {
    fn value(given: AttributeValue) -> TableValue {
        match given {
            AttributeValue::S(text) => TableValue::S(text),
            AttributeValue::N(number) => TableValue::N(number.to_string()),
            AttributeValue::B(bytes) => TableValue::B(Blob::new(bytes)),
            AttributeValue::Bool(flag) => TableValue::Bool(flag),
            AttributeValue::Null => TableValue::Null(true),
            AttributeValue::Ss(all) => TableValue::Ss(all),
            AttributeValue::Ns(all) => TableValue::Ns(all.iter().map(Number::to_string).collect()),
            AttributeValue::Bs(all) => TableValue::Bs(all.into_iter().map(Blob::new).collect()),
            AttributeValue::L(all) => TableValue::L(all.into_iter().map(value).collect()),
            AttributeValue::M(map) => TableValue::M(to_sdk(map)),
        }
    }
    item.into_iter().map(|(name, given)| (name, value(given))).collect()
}

/// Reads DynamoDB JSON.
pub(crate) fn from_json(json: &str) -> Option<Item> {
    parse(json.as_bytes()).ok().and_then(|Attributes(item)| item.ok())
}
