//! A document as JSON: read strictly, and written in one form.

use std::collections::BTreeMap;
use std::fmt;
use std::marker::PhantomData;

use serde::de::value::MapAccessDeserializer;
use serde::de::{Error, IntoDeserializer, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::Malformed;
use crate::statement::is_of_dynamodb;

const NO_JSON: &str = "This policy contains invalid Json";

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "PascalCase", deny_unknown_fields, expecting = "a policy")]
pub(crate) struct Document {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) version: Option<Version>,
    #[serde(skip_serializing_if = "Option::is_none")]
    id: Option<String>,
    #[serde(serialize_with = "as_list")]
    pub(crate) statement: Many<Statement>,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Version {
    #[serde(rename = "2012-10-17")]
    WithVariables,
    #[serde(rename = "2008-10-17")]
    First,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "PascalCase", deny_unknown_fields, expecting = "a statement")]
pub(crate) struct Statement {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) sid: Option<String>,
    pub(crate) effect: Effect,
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "given")]
    pub(crate) principal: Option<Principals>,
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "given")]
    pub(crate) not_principal: Option<Principals>,
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "given")]
    pub(crate) action: Option<Many<String>>,
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "given")]
    pub(crate) not_action: Option<Many<String>>,
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "given")]
    pub(crate) resource: Option<Many<String>>,
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "given")]
    pub(crate) not_resource: Option<Many<String>>,
    /// By operator, then by key.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "given")]
    pub(crate) condition: Option<Members<Members<Many<Scalar>>>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Effect {
    Allow,
    Deny,
}

#[derive(Serialize, Deserialize)]
#[serde(
    untagged,
    deny_unknown_fields,
    expecting = r#"a principal is "*" or {"AWS": ARNs}: services and federated users do not call here"#
)]
pub(crate) enum Principals {
    Everyone(Star),
    Named {
        #[serde(rename = "AWS")]
        aws: Many<String>,
    },
}

#[derive(Serialize, Deserialize)]
pub(crate) enum Star {
    #[serde(rename = "*")]
    Star,
}

/// A value of a condition.
#[derive(Serialize, Deserialize)]
#[serde(untagged, expecting = "a value of a condition is a string, a number or a boolean")]
pub(crate) enum Scalar {
    Text(String),
    Number(serde_json::Number),
    Flag(bool),
}

/// One value, or a list of at least one.
pub(crate) struct Many<T>(pub(crate) Vec<T>);

/// An object in which no name stands twice.
#[derive(Serialize)]
pub(crate) struct Members<T>(pub(crate) BTreeMap<String, T>);

impl Document {
    pub(crate) fn read(text: &str) -> Result<Self, Malformed> {
        // Some editors begin a file with a byte order mark.
        let text = text.trim_start_matches('\u{feff}');
        if !text.trim_start().starts_with('{') {
            return Err(Malformed(format!("{NO_JSON}: a policy is an object, and begins with {{")));
        }
        let mut document: Self =
            serde_json::from_str(text).map_err(|error| unreadable(text, &error))?;
        for statement in &mut document.statement.0 {
            let both = statement.principal.iter_mut().chain(&mut statement.not_principal);
            both.for_each(Principals::name_accounts_by_root);
        }
        Ok(document)
    }

    pub(crate) fn text(&self) -> String {
        serde_json::to_string(self).expect("all names are texts")
    }
}

/// In the words of AWS first.
fn unreadable(text: &str, error: &serde_json::Error) -> Malformed {
    let is_empty = |it: &serde_json::Value| it.as_array().is_some_and(Vec::is_empty);
    Malformed(match serde_json::from_str::<serde_json::Value>(text) {
        Err(error) => format!("{NO_JSON}: {error}"),
        Ok(json) if json.get("Statement").is_some_and(is_empty) => {
            "Could not parse the policy: Statement is empty!".to_owned()
        }
        Ok(_) => {
            let (line, column, why) = (error.line(), error.column(), error.to_string());
            let why = why.rsplit_once(" at line ").map_or(&*why, |(why, _)| why);
            format!("Syntax error at position ({line},{column}): {why}")
        }
    })
}

impl Statement {
    /// Those of `Action` or `NotAction`.
    pub(crate) fn actions(&self) -> impl Iterator<Item = &str> {
        self.action.iter().chain(&self.not_action).flat_map(|all| &all.0).map(String::as_str)
    }

    /// Those of `Resource` or `NotResource`.
    pub(crate) fn resources(&self) -> impl Iterator<Item = &str> {
        self.resource.iter().chain(&self.not_resource).flat_map(|all| &all.0).map(String::as_str)
    }

    /// Whether it can be about an action of DynamoDB.
    pub(crate) fn is_about_dynamodb(&self) -> bool {
        match self.action {
            Some(_) => self.actions().any(is_of_dynamodb),
            None => !self.actions().any(|spared| spared.eq_ignore_ascii_case("dynamodb:*")),
        }
    }
}

impl Principals {
    fn name_accounts_by_root(&mut self) {
        let Self::Named { aws } = self else { return };
        for name in aws.0.iter_mut().filter(|name| crate::is_account(name)) {
            *name = format!("arn:aws:iam::{name}:root");
        }
    }
}

impl fmt::Display for Scalar {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Text(text) => text.fmt(f),
            Self::Number(number) => number.fmt(f),
            Self::Flag(flag) => flag.fmt(f),
        }
    }
}

/// Refuses `null`: a condition that a template has lost must not be taken for none.
fn given<'de, D: Deserializer<'de>, T: Deserialize<'de>>(from: D) -> Result<Option<T>, D::Error> {
    T::deserialize(from).map(Some)
}

fn as_list<S: Serializer, T: Serialize>(many: &Many<T>, to: S) -> Result<S::Ok, S::Error> {
    many.0.serialize(to)
}

impl<T: Serialize> Serialize for Many<T> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match self.0.as_slice() {
            [one] => one.serialize(to),
            all => all.serialize(to),
        }
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Many<T> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_any(OneOrList(PhantomData))
    }
}

/// Unlike an untagged enum, it keeps the errors of `T`, and their lines.
struct OneOrList<T>(PhantomData<T>);

fn one<'de, D: Deserializer<'de>, T: Deserialize<'de>>(from: D) -> Result<Many<T>, D::Error> {
    T::deserialize(from).map(|one| Many(vec![one]))
}

impl<'de, T: Deserialize<'de>> Visitor<'de> for OneOrList<T> {
    type Value = Many<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a value or a list")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Many<T>, A::Error> {
        let mut all = Vec::new();
        while let Some(next) = list.next_element()? {
            all.push(next);
        }
        if all.is_empty() { Err(Error::custom("a list is empty")) } else { Ok(Many(all)) }
    }

    fn visit_map<A: MapAccess<'de>>(self, object: A) -> Result<Many<T>, A::Error> {
        one(MapAccessDeserializer::new(object))
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Many<T>, E> {
        one(text.into_deserializer())
    }

    fn visit_bool<E: Error>(self, flag: bool) -> Result<Many<T>, E> {
        one(flag.into_deserializer())
    }

    fn visit_i64<E: Error>(self, number: i64) -> Result<Many<T>, E> {
        one(number.into_deserializer())
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<Many<T>, E> {
        one(number.into_deserializer())
    }

    fn visit_f64<E: Error>(self, number: f64) -> Result<Many<T>, E> {
        one(number.into_deserializer())
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Members<T> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_map(Self(BTreeMap::new()))
    }
}

impl<'de, T: Deserialize<'de>> Visitor<'de> for Members<T> {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut object: A) -> Result<Self, A::Error> {
        while let Some(name) = object.next_key::<String>()? {
            if self.0.contains_key(&name) {
                return Err(Error::custom(format!("duplicate field `{name}`")));
            }
            self.0.insert(name, object.next_value()?);
        }
        Ok(self)
    }
}
