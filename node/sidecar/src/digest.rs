//! The keys of the cache: 128 bits of a keyed hash of a request.
//!
//! The order of the members of an object does not count, since the SDKs for Go and Rust shuffle them. Nor does white space.

use std::borrow::Cow;
use std::fmt;
use std::hash::Hasher as _;

use serde::de::{self, DeserializeSeed, Deserializer, MapAccess, SeqAccess, Visitor};
use siphasher::sip128::{Hasher128 as _, SipHasher13};

use crate::keys::Name;

/// See the module.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Digest(u128);

/// Makes digests under one secret key.
pub(crate) struct Digester(SipHasher13);

impl Digester {
    pub(crate) fn new(key: u128) -> Self {
        Self(SipHasher13::new_with_key(&key.to_le_bytes()))
    }

    /// `None` if the body is no JSON, or has a member twice: then their order may count.
    pub(crate) fn of_request(&self, operation: &str, region: &str, body: &[u8]) -> Option<Digest> {
        let (mut hasher, mut names) = (self.0, Vec::with_capacity(16));
        put(&mut hasher, b'o', operation.as_bytes());
        put(&mut hasher, b'r', region.as_bytes());
        let mut json = serde_json::Deserializer::from_slice(body);
        Value { fresh: &self.0, hasher: &mut hasher, names: &mut names }
            .deserialize(&mut json)
            .ok()?;
        json.end().ok()?;
        Some(Digest(hasher.finish128().into()))
    }

    /// That of one item of a batch.
    pub(crate) fn of_item(&self, region: &str, table: &str, location: &[u8]) -> Digest {
        let mut hasher = self.0;
        for part in [region.as_bytes(), table.as_bytes(), location] {
            put(&mut hasher, b'i', part);
        }
        Digest(hasher.finish128().into())
    }
}

/// With its kind and length, so that no two sequences are the same bytes.
fn put(hasher: &mut SipHasher13, kind: u8, bytes: &[u8]) {
    hasher.write_u64((bytes.len() as u64) << 8 | u64::from(kind));
    hasher.write(bytes);
}

/// Puts one value into a hasher.
struct Value<'a, 'de> {
    fresh: &'a SipHasher13,
    hasher: &'a mut SipHasher13,
    /// Those of the objects that are open.
    names: &'a mut Vec<Cow<'de, str>>,
}

impl Value<'_, '_> {
    fn put<E>(self, kind: u8, bytes: &[u8]) -> Result<(), E> {
        put(self.hasher, kind, bytes);
        Ok(())
    }
}

impl<'de> DeserializeSeed<'de> for Value<'_, 'de> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, json: D) -> Result<(), D::Error> {
        json.deserialize_any(self)
    }
}

/// Numbers with a fraction are refused: no read has one.
impl<'de> Visitor<'de> for Value<'_, 'de> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a part of a read")
    }

    fn visit_unit<E>(self) -> Result<(), E> {
        self.put(b'0', &[])
    }

    fn visit_bool<E>(self, value: bool) -> Result<(), E> {
        self.put(b'b', &[value.into()])
    }

    fn visit_u64<E>(self, value: u64) -> Result<(), E> {
        self.put(b'n', &value.to_le_bytes())
    }

    fn visit_str<E>(self, value: &str) -> Result<(), E> {
        self.put(b's', value.as_bytes())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<(), A::Error> {
        let Self { fresh, hasher, names } = self;
        put(hasher, b'[', &[]);
        while list.next_element_seed(Value { fresh, hasher, names })?.is_some() {}
        put(hasher, b']', &[]);
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut object: A) -> Result<(), A::Error> {
        let Self { fresh, hasher, names } = self;
        let (first, mut sum) = (names.len(), 0_u128);
        while let Some(Name(name)) = object.next_key()? {
            let mut member = *fresh;
            put(&mut member, b':', name.as_bytes());
            object.next_value_seed(Value { fresh, hasher: &mut member, names })?;
            sum = sum.wrapping_add(member.finish128().into());
            names.push(name);
        }
        let own = names.get_mut(first..).unwrap_or_default();
        own.sort_unstable();
        if own.array_windows().any(|[one, next]| one == next) {
            return Err(de::Error::custom("a member stands twice"));
        }
        names.truncate(first);
        put(hasher, b'{', &sum.to_le_bytes());
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn of(body: &str) -> Option<Digest> {
        Digester::new(7).of_request("GetItem", "local", body.as_bytes())
    }

    #[test]
    fn order_spaces_and_escapes_do_not_count() {
        let plain = of(r#"{"a":{"x":"1","y":[true,null]},"b":2}"#);
        assert!(plain.is_some());
        assert_eq!(plain, of(r#" {"b": 2, "\u0061": {"y": [true, null], "x": "\u0031"}} "#));
    }

    #[test]
    fn all_else_does() {
        let bodies = [
            r#"{"a":"1","b":"2"}"#,
            r#"{"a":"2","b":"1"}"#,
            r#"{"a":1,"b":"2"}"#,
            r#"{"a":{"b":"2"}}"#,
            r#"{"a":{},"b":"2"}"#,
            r#"{"a":["1","2"]}"#,
            r#"{"a":["2","1"]}"#,
            r#"{"a":["12"]}"#,
            r#"{"a":[["1"],"2"]}"#,
            r#"{"a":[["1","2"]]}"#,
            "{}",
        ];
        let others = [("Query", "local", 7), ("GetItem", "other", 7), ("GetItem", "local", 8)];
        let others =
            others.map(|(name, region, key)| Digester::new(key).of_request(name, region, b"{}"));
        let all: BTreeSet<_> = bodies.map(of).into_iter().chain(others).flatten().collect();
        assert_eq!(all.len(), bodies.len() + others.len());
    }

    #[test]
    fn what_could_mean_two_things_has_none() {
        let deep = "[".repeat(1_000) + &"]".repeat(1_000);
        for body in [r#"{"a":1,"b":{"a":1},"a":2}"#, r#"{"a":1.0}"#, "{} {}", "", &deep] {
            assert_eq!(of(body), None, "{body}");
        }
    }
}
