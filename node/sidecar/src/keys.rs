//! Reads the key attributes of an item in JSON, and passes over all others without keeping them.

use std::borrow::Cow;
use std::fmt;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde::Deserialize;
use serde::de::{self, Deserializer as _, IgnoredAny, MapAccess, Visitor};
use serde_json::value::RawValue;
use stator_model::{AttributeMap, KeyAttributes, KeyValue};

/// The name of a member, which is copied only if it has escapes.
#[derive(Deserialize)]
pub(crate) struct Name<'a>(#[serde(borrow)] pub(crate) Cow<'a, str>);

/// What an item has of a key.
pub(crate) struct Key {
    /// Its key attributes.
    pub(crate) attributes: AttributeMap,
    /// Whether it has others.
    pub(crate) has_more: bool,
}

#[derive(Deserialize)]
enum Scalar {
    S(String),
    N(String),
    B(String),
}

/// `None` if an attribute of the key stands twice, or has a value that no key can have.
pub(crate) fn key_of(item: &RawValue, keys: &KeyAttributes) -> Option<Key> {
    serde_json::Deserializer::from_str(item.get()).deserialize_map(Keys(keys)).ok()
}

struct Keys<'a>(&'a KeyAttributes);

impl<'de> Visitor<'de> for Keys<'_> {
    type Value = Key;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an item")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut item: A) -> Result<Key, A::Error> {
        let mut key = Key { attributes: AttributeMap::new(), has_more: false };
        while let Some(Name(name)) = item.next_key()? {
            if self.0.attributes().all(|attribute| attribute.name != name) {
                item.next_value::<IgnoredAny>()?;
                key.has_more = true;
                continue;
            }
            let value = match item.next_value()? {
                Scalar::S(text) => Some(KeyValue::S(text)),
                Scalar::N(text) => text.parse().ok().map(KeyValue::N),
                Scalar::B(text) => {
                    BASE64_STANDARD.decode(text).ok().map(|it| KeyValue::B(it.into()))
                }
            };
            let value = value.filter(|_| key.attributes.get(&name).is_none());
            let value = value.ok_or_else(|| de::Error::custom("it is no key"))?;
            key.attributes.insert(name.into_owned(), value.into_attribute());
        }
        Ok(key)
    }
}
