//! Files of exports and imports, through the public surface.

mod csv;
mod files;
mod local;
mod records;
mod written;

use stator_model::transfer::{Compression, InputFormat};
use stator_model::{Item, KeyAttribute, KeyType};
use stator_protocol::JsonWriter;
use stator_transfer::{Reader, Row, Step};

/// Of a table with the key `id` and an index with the keys `n` and `b`.
fn keys() -> [KeyAttribute; 3] {
    let keys = [("id", KeyType::S), ("n", KeyType::N), ("b", KeyType::B)];
    keys.map(|(name, key_type)| KeyAttribute { name: name.to_owned(), key_type })
}

fn reader(format: &InputFormat, compression: Compression) -> Reader {
    Reader::new(format, compression, &keys(), 1)
}

fn rows_of<'a>(mut reader: Reader, mut pieces: impl Iterator<Item = &'a [u8]>) -> Vec<Row> {
    let mut rows = Vec::new();
    loop {
        match reader.step() {
            Step::Row(row) => rows.push(row),
            Step::Busy => {}
            Step::Hungry => match pieces.next() {
                Some(piece) => reader.feed(piece),
                None => reader.end(),
            },
            Step::End => return rows,
        }
    }
}

/// The rows of a file, which are the same whether it comes whole or byte by byte.
fn rows(format: &InputFormat, compression: Compression, file: &[u8]) -> Vec<Row> {
    let whole = rows_of(reader(format, compression), std::iter::once(file));
    assert_eq!(rows_of(reader(format, compression), file.chunks(1)), whole);
    whole
}

fn items(rows: Vec<Row>) -> Vec<Item> {
    rows.into_iter().map(|row| row.item.expect("the row is good")).collect()
}

/// Each row as `LINE ITEM` or `LINE FAULT`.
fn shown(rows: &[Row]) -> Vec<String> {
    let text = |row: &Row| match &row.item {
        Ok(item) => {
            let mut json = JsonWriter::new();
            json.item(item);
            String::from_utf8_lossy(&json.into_bytes()).replace('"', "")
        }
        Err(fault) => fault.to_string(),
    };
    rows.iter().map(|row| format!("{} {}", row.line, text(row))).collect()
}

#[track_caller]
fn check(format: &InputFormat, file: impl AsRef<[u8]>, expected: &[&str]) {
    assert_eq!(shown(&rows(format, Compression::None, file.as_ref())), expected);
}
