//! An intent as it is stored. Its item and its attempt are in its [key](crate::keys).
//!
//! ```text
//! version 1 │ row      │ prepared │ kind   │ the item that is to come
//! 1 byte    │ 16 bytes │ 8 bytes  │ 1 byte │ attributes, in the form of `stator_model::binary`
//! ```
//!
//! Integers are big endian. Kinds: 0 check, 1 put, 2 delete. Only a put has an item.

use std::sync::Arc;

use bytes::Bytes;
use stator_model::binary::BinaryItem;
use stator_model::{AttemptId, Intent, IntentKind, RowKey, Timestamp};

use crate::record::{Malformed, Problem, Reader};

const RECORD: &str = "intent";
const VERSION: u8 = 1;
const HEADER_BYTES: usize = 26;
const CHECK: u8 = 0;
const PUT: u8 = 1;
const DELETE: u8 = 2;

/// The stored form.
pub fn encode(intent: &Intent) -> Vec<u8> {
    let (kind, item) = match &intent.kind {
        IntentKind::Check => (CHECK, None),
        IntentKind::Put(item) => (PUT, Some(item)),
        IntentKind::Delete => (DELETE, None),
    };
    let mut out = Vec::with_capacity(HEADER_BYTES + item.map_or(0, |it| it.size().0 as usize + 64));
    out.push(VERSION);
    out.extend_from_slice(&intent.row.0);
    out.extend_from_slice(&intent.prepared.bits().to_be_bytes());
    out.push(kind);
    item.inspect(|item| item.put_binary(&mut out));
    out
}

/// Reads the stored form of an intent of this attempt. The item is a copy: it may be kept for long.
///
/// # Errors
/// If the bytes are no intent, or of a later version.
pub fn decode(attempt: AttemptId, value: &[u8]) -> Result<Intent, Malformed> {
    let mut reader = Reader::new(RECORD, value);
    match reader.byte()? {
        VERSION => {}
        version => return Err(reader.malformed_at(0, Problem::Version(version))),
    }
    let row = RowKey(reader.array()?);
    let prepared = Timestamp::from_bits(u64::from_be_bytes(reader.array()?));
    let kind = match reader.byte()? {
        CHECK => IntentKind::Check,
        DELETE => IntentKind::Delete,
        PUT => {
            let malformed = reader.malformed_at(HEADER_BYTES, Problem::Field);
            let item = BinaryItem::parse(Bytes::copy_from_slice(reader.rest()));
            let kind = IntentKind::Put(Arc::new(item.map_err(|_| malformed)?));
            return Ok(Intent { attempt, row, prepared, kind });
        }
        kind => return Err(reader.malformed_at(HEADER_BYTES - 1, Problem::Tag(kind))),
    };
    reader.finish()?;
    Ok(Intent { attempt, row, prepared, kind })
}

#[cfg(test)]
mod tests {
    use stator_model::{AttributeValue, Item};

    use super::*;

    fn intent(kind: IntentKind) -> Intent {
        let prepared = Timestamp::from_bits(0x0102);
        Intent { attempt: AttemptId([1; 16]), row: RowKey([7; 16]), prepared, kind }
    }

    #[test]
    fn each_kind_has_these_bytes_and_is_read_back() {
        let item = Item::from_pairs(vec![("a".to_owned(), AttributeValue::Bool(true))]).unwrap();
        let mut binary = Vec::new();
        stator_model::binary::put_attributes(&item, &mut binary);
        let header = [&[1][..], &[7; 16], &[0, 0, 0, 0, 0, 0, 1, 2]].concat();
        for (kind, end) in [
            (IntentKind::Check, vec![0]),
            (IntentKind::Put(Arc::new(item)), [&[1], &binary[..]].concat()),
            (IntentKind::Delete, vec![2]),
        ] {
            let bytes = encode(&intent(kind));
            assert_eq!(bytes, [&header[..], &end].concat());
            assert_eq!(encode(&decode(AttemptId([1; 16]), &bytes).unwrap()), bytes);
            for length in 0..bytes.len() {
                assert!(decode(AttemptId([1; 16]), &bytes[..length]).is_err(), "{length} bytes");
            }
            assert!(decode(AttemptId([1; 16]), &[&bytes[..], &[0]].concat()).is_err());
        }
    }
}
