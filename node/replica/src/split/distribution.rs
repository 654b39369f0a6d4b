//! How the bytes of a partition are distributed over its range: where to cut it in half, and how much lies behind a border.
//!
//! A small partition is read. Of a large one only the first and last keys of the store's files count, so that the cost has a limit.

use std::ops::Bound;

use bytes::Bytes;
use stator_model::KeyRange;
use stator_store::{Engine, FileSpan, Result, keys};

use crate::ReplicaHandle;

/// Files show the distribution well enough if they hold so many bytes of the range.
const ENOUGH_BYTES: u64 = 128 << 20;
/// Or so many items.
const ENOUGH_ITEMS: u64 = 1_000_000;
/// Into how many equal parts a file is taken to fall.
const PARTS: u64 = 32;
/// Points that are kept of a partition that is read, at most.
const POINTS: usize = 4096;

/// See the module.
#[derive(Debug)]
pub struct Distribution {
    range: KeyRange,
    /// Locations in their order, each with the bytes that lie from there to the next.
    points: Vec<(Bytes, u64)>,
}

/// A fraction, from none to all.
#[derive(Clone, Copy, Debug)]
pub struct Share {
    part: u64,
    whole: u64,
}

impl Share {
    /// This part of a counter, which may have wrapped below zero.
    pub(crate) fn of(self, counter: u64) -> u64 {
        let part = i128::from(counter.cast_signed()) * i128::from(self.part);
        let part = part.checked_div(self.whole.into()).and_then(|it| i64::try_from(it).ok());
        part.unwrap_or(0).cast_unsigned()
    }
}

impl Distribution {
    /// That of a replica's items. May take a second.
    ///
    /// # Errors
    /// If the store fails.
    pub fn read(engine: &dyn Engine, handle: &ReplicaHandle) -> Result<Self> {
        let range = handle.range();
        if let Some(estimate) = Self::of_files(&range, &engine.files(handle.tablet())) {
            return Ok(estimate);
        }
        let (view, (start, end)) = (engine.snapshot()?, keys::item_bounds(&range));
        let (mut points, mut apart) = (Vec::<(Bytes, u64)>::new(), 1);
        let items = view.scan(handle.tablet(), Bound::Included(&start), Bound::Excluded(&end));
        for (count, item) in items.enumerate() {
            let (key, value) = item?;
            if count == POINTS * apart {
                let pairs = points.as_chunks().0.iter();
                points = pairs.map(|[(at, bytes), (_, more)]| (at.clone(), bytes + more)).collect();
                apart *= 2;
            }
            if count % apart == 0 {
                let location = keys::item_location(&key).unwrap_or_default();
                points.push((Bytes::copy_from_slice(location), 0));
            }
            if let Some((_, bytes)) = points.last_mut() {
                *bytes += value.len() as u64;
            }
        }
        Ok(Self { range, points })
    }

    /// What these files show; `None` if they hold too little of the range.
    fn of_files(range: &KeyRange, files: &[FileSpan]) -> Option<Self> {
        let (mut points, mut items) = (Vec::new(), 0);
        for file in files {
            let ends = keys::item_location(&file.first).zip(keys::item_location(&file.last));
            let Some((first, last)) = ends else { continue };
            for location in between(first, last).filter(|location| range.holds(location)) {
                points.push((location, file.bytes / PARTS));
                items += file.values / PARTS;
            }
        }
        points.sort_unstable();
        let found = Self { range: range.clone(), points };
        (found.bytes_from(&[]) >= ENOUGH_BYTES || items >= ENOUGH_ITEMS).then_some(found)
    }

    /// The border that comes closest to halving the bytes; `None` if none has items on both sides. It lies between two item collections if
    /// those have to be kept whole.
    pub fn median(&self, keeps_collections: bool) -> Option<Bytes> {
        let whole = self.bytes_from(&[]);
        let mut before = 0;
        let borders = self.points.array_windows().filter_map(|[(last, bytes), (location, _)]| {
            before += bytes;
            let hash = KeyRange::of_hash(location).start;
            // A hash is short, and shows no key to operators.
            let border = if hash > last || keeps_collections { hash } else { location.clone() };
            (border > last).then(|| (whole.abs_diff(2 * before), border))
        });
        borders
            .filter(|(_, border)| self.range.cut(border).is_some())
            .min()
            .map(|(_, border)| border)
    }

    /// What part of the bytes lies from a border on.
    pub fn share_from(&self, border: &[u8]) -> Share {
        Share { part: self.bytes_from(border), whole: self.bytes_from(&[]) }
    }

    fn bytes_from(&self, border: &[u8]) -> u64 {
        let behind = self.points.iter().filter(|(location, _)| **location >= *border);
        behind.map(|(_, bytes)| bytes).sum()
    }
}

/// [`PARTS`] locations at equal distances from the first on.
fn between<'a>(first: &'a [u8], last: &[u8]) -> impl Iterator<Item = Bytes> + use<'a> {
    let common = first.iter().zip(last).take_while(|(one, other)| one == other).count();
    let number = |location: &[u8]| {
        let bytes = location.iter().skip(common).copied().chain([0; 8]).take(8);
        bytes.fold(0, |number, byte| number << 8 | u64::from(byte))
    };
    let (from, step) = (number(first), number(last).saturating_sub(number(first)) / PARTS);
    (0..PARTS).map(move |part| {
        first.iter().take(common).copied().chain((from + part * step).to_be_bytes()).collect()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn location(hash: u64, rest: &[u8]) -> Bytes {
        [&hash.to_be_bytes(), rest].concat().into()
    }

    fn file(first: &[u8], last: &[u8], mebibytes: u64) -> FileSpan {
        let (first, last) = (keys::item_bound(first).into(), keys::item_bound(last).into());
        FileSpan { first, last, values: 1_000, bytes: mebibytes << 20 }
    }

    #[test]
    fn files_show_where_half_of_the_bytes_lie() {
        let at = |hash: u64| location(hash << 56, b"");
        let files = [file(&at(0), &at(32), 400), file(&at(32), &at(160), 200)];
        let all = Distribution::of_files(&KeyRange::ALL, &files).unwrap();
        assert_eq!(all.median(true), Some(at(24)));
        assert_eq!(all.share_from(&at(96)).of(600), 100);
        assert_eq!(all.share_from(&at(96)).of((-6_i64).cast_unsigned()).cast_signed(), -1);
        let little = KeyRange { start: at(96), end: None };
        assert!(Distribution::of_files(&little, &files).is_none(), "100 MiB are read");
    }

    #[test]
    fn one_item_collection_is_cut_unless_it_has_local_indexes() {
        let (first, last) = (location(7, b"key-a"), location(7, b"key-z"));
        let one = Distribution::of_files(&KeyRange::ALL, &[file(&first, &last, 200)]).unwrap();
        assert!(one.median(false).unwrap().starts_with(&location(7, b"key-m")));
        assert_eq!(one.median(true), None);
    }
}
