//! A record of the change log: what a write made of an item.
//!
//! ```text
//! version 1 │ origin  │ flags  │ length of the old image │ oldest intent │ commit   │ stamp    │ old image │ new image
//! 1 byte    │ 2 bytes │ 1 byte │ 4 bytes                 │ 8 bytes       │ 25 bytes │ 10 bytes │ attributes each, as in `stator_model::binary`
//! ```
//!
//! Integers are big endian. Flags: 1 there is an old image, 2 there is a new one, 4 the write was the service's own,
//! 8 there is an oldest intent, 16 there is a commit: its attempt, its timestamp and how many items it changed, 32 the item is as
//! it was, 64 there is a stamp: its timestamp and its region. When the write was made its [key](crate::keys) says. An image is the whole item or, where no stream or index needs more, its key.

use bytes::Bytes;
use stator_model::binary::BinaryItem;
use stator_model::{AttemptId, Commit, ItemView, RegionId, Stamp, Timestamp};

use crate::Value;
use crate::record::{Malformed, Problem, Reader};

const RECORD: &str = "change record";
const VERSION: u8 = 1;
const OLD: u8 = 1;
const NEW: u8 = 2;
const SERVICE: u8 = 4;
const INTENT: u8 = 8;
const COMMIT: u8 = 16;
const UNCHANGED: u8 = 32;
const STAMP: u8 = 64;
/// Bytes that every record begins with.
const HEADER_BYTES: usize = 8;

/// A record. Without an old image the item was not there before; without a new one it is gone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangeRecord {
    /// What it has to do with other regions.
    pub regions: Regions,
    /// Whether no client asked for it: the item had expired.
    pub by_service: bool,
    /// What it has to do with transactions.
    pub transactions: Transactions,
    /// The item before.
    pub old: Option<BinaryItem>,
    /// The item after.
    pub new: Option<BinaryItem>,
}

/// What a record says of transactions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Transactions {
    /// When the oldest intent was prepared that may still write, if there is one. No later record counts before that.
    pub oldest_intent: Option<Timestamp>,
    /// The transaction that made the write, if one did. The write counts at its timestamp, which is before the record's own.
    pub commit: Option<Commit>,
}

/// What a record says of the regions of a global table.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Regions {
    /// The member from which the write came.
    pub origin: RegionId,
    /// The item is as it was. Only other regions read the record: the write counts there. If no item is there, the old image is its key.
    pub is_unchanged: bool,
    /// For the delete of an item that has expired, the stamp of that item.
    pub expired: Option<Stamp>,
}

/// The stored form.
pub fn encode(
    by_service: bool,
    (Transactions { oldest_intent, commit }, regions): (Transactions, Regions),
    old: Option<&dyn ItemView>,
    new: Option<&dyn ItemView>,
) -> Vec<u8> {
    let size = |image: Option<&dyn ItemView>| image.map_or(0, |it| it.size().0 as usize + 32);
    let mut out = Vec::with_capacity(HEADER_BYTES + size(old) + size(new));
    let flag = |is_set: bool, flag: u8| if is_set { flag } else { 0 };
    out.push(VERSION);
    out.extend_from_slice(&regions.origin.0.to_be_bytes());
    let images = flag(old.is_some(), OLD) | flag(new.is_some(), NEW);
    let transactions = flag(oldest_intent.is_some(), INTENT) | flag(commit.is_some(), COMMIT);
    let global = flag(regions.is_unchanged, UNCHANGED) | flag(regions.expired.is_some(), STAMP);
    out.push(images | flag(by_service, SERVICE) | transactions | global);
    out.extend_from_slice(&[0; 4]);
    if let Some(prepared) = oldest_intent {
        out.extend_from_slice(&prepared.bits().to_be_bytes());
    }
    if let Some(Commit { attempt, at, writes }) = commit {
        out.extend_from_slice(&attempt.0);
        out.extend_from_slice(&at.bits().to_be_bytes());
        out.push(writes);
    }
    if let Some(Stamp { at, region }) = regions.expired {
        out.extend_from_slice(&at.bits().to_be_bytes());
        out.extend_from_slice(&region.0.to_be_bytes());
    }
    let start = out.len();
    if let Some(old) = old {
        old.put_binary(&mut out);
    }
    let length = u32::try_from(out.len() - start).expect("an item has 400 KB");
    if let Some(place) = out.get_mut(HEADER_BYTES - 4..HEADER_BYTES) {
        place.copy_from_slice(&length.to_be_bytes());
    }
    if let Some(new) = new {
        new.put_binary(&mut out);
    }
    out
}

impl ChangeRecord {
    /// The error for a record whose images lack the key of their table.
    pub fn without_key(value: &[u8]) -> Malformed {
        Reader::new(RECORD, value).malformed_at(HEADER_BYTES, Problem::Field)
    }

    /// Reads the stored form, from end to end.
    ///
    /// # Errors
    /// If the bytes are not a record, or of a later version.
    pub fn decode(value: &Value) -> Result<Self, Malformed> {
        let mut reader = Reader::new(RECORD, value);
        match reader.byte()? {
            VERSION => {}
            version => return Err(reader.malformed_at(0, Problem::Version(version))),
        }
        let origin = RegionId(u16::from_be_bytes(reader.array()?));
        let flags = reader.byte()?;
        let old_bytes = u32::from_be_bytes(reader.array()?) as usize;
        let malformed = reader.malformed_at(HEADER_BYTES, Problem::Field);
        if flags & !(OLD | NEW | SERVICE | INTENT | COMMIT | UNCHANGED | STAMP) != 0
            || flags & (OLD | NEW) == 0
        {
            return Err(malformed);
        }
        let oldest_intent = (flags & INTENT != 0).then(|| timestamp(&mut reader)).transpose()?;
        let commit = (flags & COMMIT != 0).then(|| commit(&mut reader)).transpose()?;
        let expired = (flags & STAMP != 0).then(|| stamp(&mut reader)).transpose()?;
        let images = Bytes::copy_from_slice(reader.rest());
        if old_bytes > images.len() || (flags & OLD == 0) != (old_bytes == 0) {
            return Err(malformed);
        }
        let new = images.slice(old_bytes..);
        if flags & NEW == 0 && !new.is_empty() {
            return Err(malformed);
        }
        let image = |flag: u8, bytes: Bytes| {
            let item = (flags & flag != 0).then(|| BinaryItem::parse(bytes));
            item.transpose().map_err(|_| malformed)
        };
        Ok(Self {
            regions: Regions { origin, is_unchanged: flags & UNCHANGED != 0, expired },
            by_service: flags & SERVICE != 0,
            transactions: Transactions { oldest_intent, commit },
            old: image(OLD, images.slice(..old_bytes))?,
            new: image(NEW, new)?,
        })
    }
}

fn timestamp(reader: &mut Reader<'_>) -> Result<Timestamp, Malformed> {
    reader.array().map(|bits| Timestamp::from_bits(u64::from_be_bytes(bits)))
}

fn stamp(reader: &mut Reader<'_>) -> Result<Stamp, Malformed> {
    Ok(Stamp { at: timestamp(reader)?, region: RegionId(u16::from_be_bytes(reader.array()?)) })
}

fn commit(reader: &mut Reader<'_>) -> Result<Commit, Malformed> {
    Ok(Commit {
        attempt: AttemptId(reader.array()?),
        at: timestamp(reader)?,
        writes: reader.byte()?,
    })
}

#[cfg(test)]
mod tests {
    use stator_model::{AttributeValue, Item};

    use super::*;

    fn item(value: &str) -> Item {
        let pair = ("k".to_owned(), AttributeValue::S(value.to_owned()));
        Item::from_pairs(vec![pair]).expect("one name")
    }

    #[test]
    fn the_bytes_never_change() {
        let (old, new) = (item("a"), item("bc"));
        let modified =
            [1, 0, 0, 3, 0, 0, 0, 6, 1, 1, b'k', 1, 1, b'a', 1, 1, b'k', 1, 2, b'b', b'c'];
        assert_eq!(encode(false, Default::default(), Some(&old), Some(&new)), modified);
        let removed = [1, 0, 0, 5, 0, 0, 0, 6, 1, 1, b'k', 1, 1, b'a'];
        assert_eq!(encode(true, Default::default(), Some(&old), None), removed);
        let image = |item: &Item| {
            let mut bytes = Vec::new();
            item.put_binary(&mut bytes);
            Some(BinaryItem::parse(bytes.into()).expect("an item"))
        };
        let read = ChangeRecord::decode(&modified.as_slice().into()).expect("a record");
        assert_eq!((read.by_service, &read.old, &read.new), (false, &image(&old), &image(&new)));
        let read = ChangeRecord::decode(&removed.as_slice().into()).expect("a record");
        assert_eq!((read.by_service, &read.old, &read.new), (true, &image(&old), &None));
    }

    #[test]
    fn what_is_said_of_transactions_comes_before_the_images() {
        let commit = Commit { attempt: AttemptId([9; 16]), at: Timestamp::from_bits(6), writes: 3 };
        let transactions =
            Transactions { oldest_intent: Some(Timestamp::from_bits(5)), commit: Some(commit) };
        let bytes = [
            &[1, 0, 0, 25, 0, 0, 0, 6, 0, 0, 0, 0, 0, 0, 0, 5][..],
            &[9; 16],
            &[0, 0, 0, 0, 0, 0, 0, 6, 3, 1, 1, b'k', 1, 1, b'a'],
        ]
        .concat();
        assert_eq!(
            encode(false, (transactions, Regions::default()), Some(&item("a")), None),
            bytes
        );
        let read = ChangeRecord::decode(&bytes.as_slice().into()).expect("a record");
        assert_eq!((read.transactions, read.old.is_some()), (transactions, true));
    }

    #[test]
    fn what_is_said_of_regions_comes_before_the_images() {
        let expired = Some(Stamp { at: Timestamp::from_bits(5), region: RegionId(7) });
        let regions = Regions { origin: RegionId(2), is_unchanged: true, expired };
        let bytes = [1, 0, 2, 97, 0, 0, 0, 6, 0, 0, 0, 0, 0, 0, 0, 5, 0, 7, 1, 1, b'k', 1, 1, b'a'];
        assert_eq!(
            encode(false, (Transactions::default(), regions), Some(&item("a")), None),
            bytes
        );
        assert_eq!(
            ChangeRecord::decode(&bytes.as_slice().into()).map(|it| it.regions),
            Ok(regions)
        );
    }

    #[test]
    fn what_is_no_record_is_refused() {
        let whole = encode(false, Default::default(), Some(&item("a")), Some(&item("b")));
        for length in 0..whole.len() {
            let cut = whole.get(..length).expect("shorter");
            assert!(ChangeRecord::decode(&cut.into()).is_err(), "{length} bytes");
        }
        for (at, byte) in [(0, 9), (3, 0), (3, 1), (3, 2), (3, 8), (3, 131), (7, 200)] {
            let mut wrong = whole.clone();
            wrong[at] = byte;
            assert!(ChangeRecord::decode(&wrong.as_slice().into()).is_err(), "{byte} at {at}");
        }
    }
}
