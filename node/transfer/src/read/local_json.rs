//! A record of a local JSON file. The partition key shows which form it has, because a key is never an object:
//!
//! | record | form |
//! |---|---|
//! | `{"id": "a"}` | plain JSON |
//! | `{"id": {"S": "a"}}` | DynamoDB JSON |
//! | `{"Item": …}`, `{"PutRequest": …}` | a record in a wrapper, as in exports |
//! | `{"Items": […]}`, `{"ANY": […]}` | several, as `aws dynamodb scan` prints and `batch-write-item` reads them |

use std::collections::BTreeMap;

use serde_json::value::RawValue;
use stator_model::{Item, KeyAttribute, KeyType};
use stator_protocol::JsonWriter;

use super::{Fault, Row, json};

/// More levels than any item has.
const DEPTH: usize = 34;
/// Those of `{"RequestItems": {"TABLE": [{"PutRequest": {"Item": …`.
const WRAPPERS: usize = 4;

type Members<'a> = BTreeMap<String, &'a RawValue>;

/// The rows of a record that begins on this line. The first of the `keys` is the partition key.
pub(super) fn rows(record: &str, mut line: u64, keys: &[KeyAttribute]) -> Vec<Row> {
    let mut found = Vec::new();
    unwrap(record, keys, WRAPPERS, &mut found);
    let mut counted = 0;
    let row = |(text, item): (&str, _)| {
        // Each text is a part of the record.
        let start = text.as_ptr().addr().saturating_sub(record.as_ptr().addr());
        line += record.get(counted..start).map_or(0, |it| it.matches('\n').count() as u64);
        counted = start;
        Row { line, item }
    };
    found.into_iter().map(row).collect()
}

fn unwrap<'a>(
    text: &'a str,
    keys: &[KeyAttribute],
    wrappers: usize,
    found: &mut Vec<(&'a str, Result<Item, Fault>)>,
) {
    let members: Members<'_> = match parse(text) {
        Ok(members) => members,
        Err(fault) => return found.push((text, Err(fault))),
    };
    let key = keys.first().map_or("", |key| &key.name);
    let named =
        ["Item", "Items", "PutRequest", "RequestItems"].iter().find_map(|name| members.get(*name));
    let only_list = members.values().find(|it| members.len() == 1 && it.get().starts_with('['));
    let inner = named.or(only_list).map(|it| it.get()).filter(|_| wrappers > 0);
    let item = match (members.get(key), inner) {
        (Some(key), _) if key.get().starts_with('{') => typed(text),
        (Some(_), _) => plain(&members, keys),
        (None, Some(inner)) => {
            let list = parse::<Vec<&RawValue>>(inner);
            let records = list
                .map_or_else(|_| vec![inner], |all| all.into_iter().map(RawValue::get).collect());
            return records.into_iter().for_each(|it| unwrap(it, keys, wrappers - 1, found));
        }
        (None, None) if members.contains_key("Keys") => Err(Fault::Incremental),
        (None, None) => {
            Err(Fault::value(format!("the record has no attribute {key:?} for the key")))
        }
    };
    found.push((text, item));
}

fn parse<'a, T: serde::Deserialize<'a>>(text: &'a str) -> Result<T, Fault> {
    let fault = |error| Fault::Syntax {
        format: "JSON",
        problem: super::fault::shown(&format!("{error} of the row")),
    };
    serde_json::from_str(text).map_err(fault)
}

fn typed(attributes: &str) -> Result<Item, Fault> {
    json::item(&format!("{{\"Item\":{attributes}}}"))
}

/// By way of DynamoDB JSON, whose reader checks all values.
fn plain(members: &Members<'_>, keys: &[KeyAttribute]) -> Result<Item, Fault> {
    let mut writer = JsonWriter::new();
    write_map(&mut writer, members, keys, DEPTH)?;
    typed(&String::from_utf8_lossy(&writer.into_bytes()))
}

fn write_map(
    writer: &mut JsonWriter,
    members: &Members<'_>,
    keys: &[KeyAttribute],
    depth: usize,
) -> Result<(), Fault> {
    let mut written = Ok(());
    writer.object(|map| {
        written = members.iter().try_for_each(|(name, value)| {
            let is_binary = keys.iter().any(|key| key.name == *name && key.key_type == KeyType::B);
            write_value(map.member(name), value.get(), if is_binary { "B" } else { "S" }, depth)
        });
    });
    written
}

fn write_value(
    writer: &mut JsonWriter,
    text: &str,
    string_type: &str,
    depth: usize,
) -> Result<(), Fault> {
    let depth = depth
        .checked_sub(1)
        .ok_or_else(|| Fault::value("values are nested more than 32 levels deep"))?;
    let mut written = Ok(());
    writer.object(|value| match text.as_bytes().first() {
        Some(b'"') => value.member(string_type).json(text),
        Some(b't' | b'f') => value.member("BOOL").json(text),
        Some(b'n') => value.member("NULL").flag(true),
        Some(b'{') => {
            written = parse(text).and_then(|map| write_map(value.member("M"), &map, &[], depth))
        }
        Some(b'[') => value.member("L").array(|list| {
            let write = |all: Vec<&RawValue>| {
                all.iter().try_for_each(|it| write_value(list, it.get(), "S", depth))
            };
            written = parse(text).and_then(write);
        }),
        Some(_) | None => value.member("N").text(text),
    });
    written
}
