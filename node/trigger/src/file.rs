//! The files that an object store gets: gzipped JSON lines in a folder for each hour, as Firehose writes them.

use std::io::Write as _;

use flate2::Compression;
use flate2::write::GzEncoder;
use stator_model::Civil;

use crate::call::id_of;
use crate::{Files, Record};

/// It is the same whenever the same records are sent. The hour is that of the first, in UTC.
pub(crate) fn name(records: &[Record], files: &Files, trigger: &str) -> String {
    let time = records.first().map(|record| record.time).unwrap_or_default();
    let Civil { year, month, day, hour, minute, second } = Civil::from(time);
    let (folder, id) = (files.folder.as_deref().unwrap_or(trigger), id_of(records));
    let stamp = format!("{year:04}-{month:02}-{day:02}-{hour:02}-{minute:02}-{second:02}");
    format!("changes/{folder}/{year:04}/{month:02}/{day:02}/{hour:02}/{stamp}-{id:032x}.json.gz")
}

pub(crate) fn body(records: &[Record]) -> Vec<u8> {
    let mut file = GzEncoder::new(Vec::new(), Compression::fast());
    let mut lines = records.iter().flat_map(|record| [&record.json[..], b"\n"]);
    let written = lines.try_for_each(|part| file.write_all(part));
    written.and_then(|()| file.finish()).expect("memory takes all that is written")
}
