//! Rows of CSV (RFC 4180). Key columns have the type of their attribute, all others are strings, and an
//! empty column is no attribute.
//!
//! Quotes are read strictly. A lenient reader takes the rows behind a stray quote for a part of one value,
//! and reports nothing.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use stator_model::transfer::CsvOptions;
use stator_model::{AttributeValue, Item, KeyAttribute, KeyType, limits};

use self::header::Header;
use super::fault::shown;
use super::{Fault, Row};
use crate::text::without_apostrophe;

mod header;

/// Columns of a row, empty ones included. Spreadsheets have at most 16,384.
const COLUMNS: usize = 1 << 16;

pub(super) struct Csv {
    delimiter: u8,
    keys: Vec<KeyAttribute>,
    required: usize,
    /// `HeaderList`, until it is checked.
    listed: Option<Vec<String>>,
    header: Option<Header>,
    /// A row with a quote that is open at the end of the last line.
    open: Option<Fields>,
    is_local: bool,
}

/// A row while it is read.
#[derive(Default)]
struct Fields {
    line: u64,
    /// The values, one behind the other, until they are more than an item may have.
    text: Vec<u8>,
    /// Where each one ends.
    ends: Vec<usize>,
    is_quoted: bool,
    fault: Option<Fault>,
}

impl Csv {
    pub(super) fn new(options: &CsvOptions, keys: &[KeyAttribute], required: usize) -> Self {
        Self {
            delimiter: options.delimiter.unwrap_or(b','),
            keys: keys.to_vec(),
            required,
            listed: options.header.clone(),
            header: None,
            open: None,
            is_local: false,
        }
    }

    /// The delimiter is the one with which the header has the partition key, or else the most columns.
    pub(super) fn of_local_file(header: &[u8], keys: &[KeyAttribute], required: usize) -> Self {
        let fit = |delimiter: &u8| {
            let mut fields = Fields::default();
            fields.read(header, *delimiter);
            let names = fields.values().unwrap_or_default();
            (keys.first().is_some_and(|key| names.contains(&&*key.name)), names.len())
        };
        // Of those that fit alike, the last one wins.
        let options =
            CsvOptions { delimiter: b"|\t;,".iter().copied().max_by_key(fit), header: None };
        Self { is_local: true, ..Self::new(&options, keys, required) }
    }

    /// Takes the next line, and returns the row that ends with it.
    pub(super) fn line(&mut self, number: u64, text: &[u8]) -> Option<Row> {
        // Excel reads and writes this line.
        if let (1, [b's', b'e', b'p', b'=', delimiter, b'\r' | b'\n', ..]) = (number, text) {
            self.delimiter = *delimiter;
            return None;
        }
        let mut fields = self.open.take().unwrap_or(Fields { line: number, ..Fields::default() });
        if !fields.read(text, self.delimiter) {
            self.open = Some(fields);
            return None;
        }
        self.row(&fields)
    }

    pub(super) fn too_long(&mut self, number: u64) -> Row {
        let line = self.open.take().map_or(number, |open| open.line);
        Row { line, item: Err(self.of_row_or_header(Fault::TooLong)) }
    }

    /// The row that the end of the file cuts off.
    pub(super) fn end(&mut self) -> Option<Row> {
        let line = self.open.take()?.line;
        let problem = "a quote is not closed, so the rest of the file is a part of this row";
        Some(Row { line, item: Err(syntax(problem.to_owned())) })
    }

    fn row(&mut self, fields: &Fields) -> Option<Row> {
        let item = match fields.values() {
            Ok(values) if values.iter().all(|value| value.trim().is_empty()) => return None,
            Ok(values) if self.is_local => {
                let values: Vec<_> = values.into_iter().map(without_apostrophe).collect();
                self.item(&values).transpose()?
            }
            Ok(values) => self.item(&values).transpose()?,
            Err(fault) => Err(self.of_row_or_header(fault)),
        };
        Some(Row { line: fields.line, item })
    }

    /// Without its header no row can be read: the next one must not be taken for it.
    fn of_row_or_header(&self, fault: Fault) -> Fault {
        if self.header.is_some() || self.listed.is_some() {
            return fault;
        }
        Fault::Header(format!(
            "cannot be read with the delimiter {:?}: {fault}",
            char::from(self.delimiter)
        ))
    }

    /// `None` for the header line.
    fn item(&mut self, values: &[&str]) -> Result<Option<Item>, Fault> {
        if let Some(names) = self.listed.take() {
            self.header =
                Some(Header::new(&names, &self.keys, self.required, Some(self.delimiter))?);
        }
        let Some(header) = &self.header else {
            let requested = (!self.is_local).then_some(self.delimiter);
            self.header = Some(Header::new(values, &self.keys, self.required, requested)?);
            return Ok(None);
        };
        let (found, expected) = (values.len(), header.columns.len());
        if found != expected {
            let delimiter = char::from(self.delimiter);
            return Err(syntax(format!(
                "it has {found} columns and the header has {expected}, with the delimiter {delimiter:?}"
            )));
        }
        if header.is_repeated_by(values) {
            return Err(syntax("it repeats the header".to_owned()));
        }
        let mut pairs = Vec::new();
        for (number, ((name, key_type), text)) in (1..).zip(header.columns.iter().zip(values)) {
            match (name.as_str(), *text) {
                (_, "") => {}
                ("", _) => return Err(syntax(format!("column {number} has a value and no name"))),
                _ => pairs.push((name.clone(), typed(name, *key_type, text)?)),
            }
        }
        Item::from_pairs(pairs).map(Some).map_err(Fault::value)
    }
}

impl Fields {
    /// Reads a line, and returns whether the row ends with it.
    fn read(&mut self, line: &[u8], delimiter: u8) -> bool {
        let ending = line.iter().rev().take_while(|byte| matches!(byte, b'\r' | b'\n')).count();
        let (mut rest, ending) = line.split_at(line.len() - ending);
        loop {
            if !self.is_quoted
                && let [b'"', behind @ ..] = rest
            {
                (self.is_quoted, rest) = (true, behind);
            }
            let was_quoted = self.is_quoted;
            while self.is_quoted {
                let (inside, behind) = cut(rest, b'"');
                self.push(inside);
                match behind {
                    None => {
                        self.push(ending);
                        return false;
                    }
                    Some([b'"', behind @ ..]) => {
                        self.push(b"\"");
                        rest = behind;
                    }
                    Some(behind) => (self.is_quoted, rest) = (false, behind),
                }
            }
            let (plain, behind) = cut(rest, delimiter);
            if was_quoted && !plain.is_empty() {
                let column = self.ends.len() + 1;
                self.fault.get_or_insert_with(|| {
                    syntax(format!(
                        "column {column} goes on behind its closing quote: write a quote in a value twice"
                    ))
                });
            }
            self.push(plain);
            if self.ends.len() < COLUMNS {
                self.ends.push(self.text.len());
            } else {
                self.fault.get_or_insert_with(|| syntax(format!("it has over {COLUMNS} columns")));
            }
            match behind {
                Some(behind) => rest = behind,
                None => return true,
            }
        }
    }

    fn push(&mut self, bytes: &[u8]) {
        // Keys are longer as text than in the item.
        if self.text.len() + bytes.len() <= 2 * limits::ITEM_BYTES {
            self.text.extend_from_slice(bytes);
        } else {
            self.fault.get_or_insert(Fault::TooLarge);
        }
    }

    fn values(&self) -> Result<Vec<&str>, Fault> {
        if let Some(fault) = &self.fault {
            return Err(fault.clone());
        }
        let starts = std::iter::once(&0).chain(&self.ends);
        let value =
            |(start, end): (&usize, &usize)| std::str::from_utf8(self.text.get(*start..*end)?).ok();
        starts.zip(&self.ends).map(value).collect::<Option<_>>().ok_or(Fault::NotUtf8)
    }
}

/// What is before the first `mark`, and what is behind it if there is one.
fn cut(text: &[u8], mark: u8) -> (&[u8], Option<&[u8]>) {
    let (before, rest) = text.split_at(memchr::memchr(mark, text).unwrap_or(text.len()));
    (before, rest.get(1..))
}

fn typed(name: &str, key_type: KeyType, text: &str) -> Result<AttributeValue, Fault> {
    let value = match key_type {
        KeyType::S => return Ok(AttributeValue::S(text.to_owned())),
        KeyType::N => text.trim().parse().map(AttributeValue::N).map_err(|it| it.to_string()),
        KeyType::B => match STANDARD.decode(text.trim()) {
            Ok(bytes) => Ok(AttributeValue::B(bytes.into())),
            Err(_) => Err("not base64".to_owned()),
        },
    };
    value.map_err(|problem| {
        let (key_type, text) = (key_type.name(), shown(text));
        Fault::Value(format!("the key {name} has the type {key_type}, and is {text:?}: {problem}"))
    })
}

const fn syntax(problem: String) -> Fault {
    Fault::Syntax { format: "CSV", problem }
}
