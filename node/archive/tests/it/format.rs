//! What a release has written, every later one reads: `testdata` has an archive of each format, with plain and encrypted objects.
//! A new format adds a file; none is ever written again.

use std::path::Path;

use bytes::Bytes;
use stator_archive::{Bucket, Error, Promises};
use stator_model::{KeyRange, Until};

use crate::shared::Tables;
use crate::table::{HOUR, Table, done, open};

/// A table whose archive has every kind of object.
fn archived() -> Table {
    let mut table = Table::new(1, &[]);
    table.bases(true);
    table.archive = open(&table.bucket, &[1], 1);
    for step in 0..4 {
        table.wait(2000);
        table.write(2);
        if step == 2 { table.split() } else { table.upload() }
    }
    table.wait(2 * HOUR);
    table.roll_up();
    table.upload();
    table
}

/// Replaces all objects by those of a file. Each line has the name of one, and its bytes.
fn load(table: &Table, file: &str) {
    table.objects("").iter().for_each(|name| done(table.bucket.delete(name)).expect("it goes"));
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata").join(file);
    let text = std::fs::read_to_string(path).expect("it is there");
    for (name, hex) in text.lines().filter_map(|it| it.split_once(' ')) {
        let byte = |at| u8::from_str_radix(&hex[at..at + 2], 16).expect("it is hexadecimal");
        table.replace(name, (0..hex.len()).step_by(2).map(byte).collect());
    }
}

#[test]
fn shared_and_merged_packs_are_read() {
    let mut tables = Tables::new(1, 2, &[1]);
    tables.upload(2);
    tables.merge_after(0).unwrap();
    tables.upload(1);
    load(&tables.all[0], "shared-packs.txt");
    let before = tables.all[0].objects("").len();
    tables.merge_after(HOUR).unwrap();
    assert_eq!(tables.all[0].objects("").len(), before - 2, "the merged pack names two");
    assert_eq!(tables.are_whole(), [true; 2]);
}

#[test]
fn an_archive_of_format_1_is_read() {
    let mut table = archived();
    let end = table.restored(&KeyRange::ALL, Until::End).unwrap();
    assert_eq!(end, table.expected(&KeyRange::ALL, table.highest));
    load(&table, "format-1.txt");
    table.archive = open(&table.bucket, &[1], 2);
    let findings =
        done(table.archive.check(&table.name, &Promises::default(), "", || true)).unwrap();
    assert_eq!((findings.unreadable, findings.verdict.spans.len()), (Vec::new(), 1));
    assert_eq!(table.restored(&KeyRange::ALL, Until::End), Ok(end));
    table.assert_restores(findings.verdict.spans[0].from, 1);
}

#[test]
fn an_object_of_a_later_format_is_refused_and_not_taken_for_damage() {
    let table = archived();
    let name = table.objects("/bases/").remove(0);
    let mut bytes = table.bytes(&name).to_vec();
    bytes[4] = 2;
    let checksum = crc32c::crc32c_append(crc32c::crc32c(&bytes[..10]), &bytes[14..]);
    bytes[10..14].copy_from_slice(&checksum.to_be_bytes());
    table.replace(&name, Bytes::from(bytes));
    assert_eq!(
        table.restored(&KeyRange::ALL, Until::End),
        Err(Error::Newer { object: name, version: 2 })
    );
}
