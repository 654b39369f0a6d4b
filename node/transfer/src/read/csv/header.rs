//! The columns of a CSV file. A header with which no row could be an item is one fault of the file, with
//! its likely cause, and not a fault of each row.

use std::collections::HashSet;

use stator_model::transfer::CsvOptions;
use stator_model::{KeyAttribute, KeyType, limits};

use crate::read::Fault;
use crate::read::fault::shown;

pub(super) struct Header {
    /// Names and types. Spreadsheets save unused columns, whose names are empty.
    pub(super) columns: Vec<(String, KeyType)>,
}

impl Header {
    /// The first `required` of the `keys` must be among the names. `delimiter` is that of the request; a local file has none.
    pub(super) fn new(
        names: &[impl AsRef<str>],
        keys: &[KeyAttribute],
        required: usize,
        delimiter: Option<u8>,
    ) -> Result<Self, Fault> {
        let names: Vec<&str> = names.iter().map(AsRef::as_ref).collect();
        if let Some(key) = keys.iter().take(required).find(|key| !names.contains(&&*key.name)) {
            let (name, cause) = (&key.name, why_missing(&key.name, &names, delimiter));
            return Err(Fault::Header(format!("has no column {name:?} for the key: {cause}")));
        }
        if let [_, others @ ..] = names.as_slice()
            && !others.is_empty()
            && others.iter().all(|name| name.starts_with(' '))
        {
            let cause = "which would be a part of each name and value: remove these spaces";
            return Err(Fault::Header(format!("has a space behind each delimiter, {cause}")));
        }
        let mut seen = HashSet::new();
        if let Some(name) = names.iter().find(|name| !name.is_empty() && !seen.insert(**name)) {
            return Err(Fault::Header(format!("has the column {:?} twice", shown(name))));
        }
        if names.iter().any(|name| name.len() > limits::ATTRIBUTE_NAME_BYTES) {
            return Err(Fault::Header("has a name of more than 65535 bytes".to_owned()));
        }
        let column = |name: &&str| {
            let key = keys.iter().find(|key| key.name == *name);
            ((*name).to_owned(), key.map_or(KeyType::S, |key| key.key_type))
        };
        Ok(Self { columns: names.iter().map(column).collect() })
    }

    /// Whether a row is the header again, as in files that were joined. With one column, it may be an item.
    pub(super) fn is_repeated_by(&self, values: &[&str]) -> bool {
        let values = values.iter().map(|value| value.trim_start_matches('\u{feff}'));
        self.columns.len() > 1 && self.columns.iter().map(|(name, _)| name).eq(values)
    }
}

fn why_missing(key: &str, names: &[&str], delimiter: Option<u8>) -> String {
    let is_like = |name: &str| name.trim().trim_matches('"').eq_ignore_ascii_case(key);
    if let Some(name) = names.iter().find(|name| is_like(name)) {
        return format!("{:?} differs from it in case or spaces", shown(name));
    }
    let columns = format!(
        "its columns are {:?}. The first line must name the columns",
        shown(&names.join(", "))
    );
    let Some(delimiter) = delimiter else { return columns };
    let others = CsvOptions::DELIMITERS.iter().filter(|other| **other != delimiter);
    let separates = |other: &char| names.iter().any(|name| name.split(*other).any(is_like));
    match others.map(|other| char::from(*other)).find(separates) {
        Some(other) => format!("set InputFormatOptions.Csv.Delimiter to {other:?}"),
        None => format!("{columns}, unless HeaderList does"),
    }
}
