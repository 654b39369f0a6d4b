//! Items as text for people and their tools: JSON and CSV. Numbers keep all their digits.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use stator_model::{AttributeValue, Item};
use stator_protocol::JsonWriter;

fn json(write: impl FnOnce(&mut JsonWriter)) -> String {
    let mut writer = JsonWriter::new();
    write(&mut writer);
    String::from_utf8(writer.into_bytes()).unwrap_or_default()
}

/// An item as requests have it.
pub fn dynamodb_json(item: &Item) -> String {
    json(|writer| writer.item(item))
}

/// An item without types: a set is an array, and a binary is a string in Base64.
pub fn plain_json(item: &Item) -> String {
    json(|writer| write_map(writer, item))
}

fn write_map(writer: &mut JsonWriter, map: &Item) {
    writer.object(|members| {
        map.iter().for_each(|(name, value)| write_value(members.member(name), value))
    });
}

fn write_value(writer: &mut JsonWriter, value: &AttributeValue) {
    match value {
        AttributeValue::S(text) => writer.text(text),
        AttributeValue::N(number) => writer.json(&number.to_string()),
        AttributeValue::B(bytes) => writer.text(&BASE64_STANDARD.encode(bytes)),
        AttributeValue::Bool(flag) => writer.flag(*flag),
        AttributeValue::Null => writer.json("null"),
        AttributeValue::Ss(all) => writer.array(|list| all.iter().for_each(|it| list.text(it))),
        AttributeValue::Ns(all) => {
            writer.array(|list| all.iter().for_each(|it| list.json(&it.to_string())))
        }
        AttributeValue::Bs(all) => {
            writer.array(|list| all.iter().for_each(|it| list.text(&BASE64_STANDARD.encode(it))))
        }
        AttributeValue::L(all) => {
            writer.array(|list| all.iter().for_each(|it| write_value(list, it)))
        }
        AttributeValue::M(map) => write_map(writer, map),
    }
}

/// A value in a cell: a string or a binary without quotes, and all else as plain JSON.
pub fn cell(value: &AttributeValue) -> String {
    if let AttributeValue::S(text) = value {
        return text.clone();
    }
    json(|writer| write_value(writer, value)).trim_matches('"').to_owned()
}

/// The first line of a CSV file. Excel needs its byte order mark to read UTF-8.
pub fn csv_header(columns: &[String]) -> String {
    format!("\u{feff}{}", csv_line(columns.iter().map(|name| csv_text(name))))
}

/// The line of an item.
pub fn csv_row(columns: &[String], item: &Item) -> String {
    csv_line(columns.iter().map(|name| match item.get(name) {
        None => String::new(),
        Some(AttributeValue::N(number)) => number.to_string(),
        Some(value) => csv_text(&cell(value)),
    }))
}

fn csv_line(cells: impl Iterator<Item = String>) -> String {
    cells.collect::<Vec<_>>().join(",") + "\r\n"
}

/// Always in quotes: spreadsheets also split at semicolons and tabs. An apostrophe keeps them from running a formula.
fn csv_text(text: &str) -> String {
    format!("\"{}{}\"", if needs_apostrophe(text) { "'" } else { "" }, text.replace('"', "\"\""))
}

/// Also true if it has one already, so that [`without_apostrophe`] gives each text back.
fn needs_apostrophe(text: &str) -> bool {
    text.trim_start_matches(['\'', ' ']).starts_with(['=', '+', '-', '@', '\t', '\r', '\n'])
}

pub(crate) fn without_apostrophe(text: &str) -> &str {
    text.strip_prefix('\'').filter(|rest| needs_apostrophe(rest)).unwrap_or(text)
}
