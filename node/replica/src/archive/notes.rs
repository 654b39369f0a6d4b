//! What a partition notes about the archive, among its cursors.
//!
//! ```text
//! "archive/" │ version since which the table is archived, 8 bytes │ p   progress: version 1 byte │ protobuf
//!                                                                 │ b   the last base, likewise
//!                                                                 │ l   up to where records are deleted: a cursor
//!                                                                 │ s │ timestamp   a split: a pass, with the end of the range before it
//! ```
//!
//! So what is left of an earlier time in the archive is never taken for this one's.

use std::ops::Bound;

use bytes::Bytes;
use prost::Message;
use stator_model::binary::{Malformed, Problem, Reader};
use stator_model::{Archiving, KeyRange, PartitionId, TabletId, Timestamp, planted};
use stator_store::{Error, Pass, ReadView, cursor, keys};

use crate::entry::Effect;

const NAME: &[u8] = b"archive/";
const VERSION: u8 = 1;

/// How far a partition's changes are in the archive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Progress {
    /// All up to this timestamp,
    pub until: Timestamp,
    /// and after this one.
    pub opened: Timestamp,
    /// Where the log ended before it was opened anew, if it was.
    pub gap: Option<Timestamp>,
    /// Bytes of these changes.
    pub bytes: u64,
    /// How often the partition had gone on without a majority by then.
    pub line: u64,
    /// A hash of where the archive is.
    pub place: u64,
}

impl Progress {
    /// The same after the archive has lost the instants between two timestamps; `None` if it does not claim them.
    pub fn without(self, from: Timestamp, to: Timestamp) -> Option<Self> {
        (self.opened < to && to <= self.until).then_some(Self {
            opened: to,
            gap: Some(from),
            ..self
        })
    }

    /// Where it goes on if the records up to `lost` are gone.
    #[must_use]
    pub fn despite(self, lost: Timestamp) -> Self {
        let gap = Some(self.gap.filter(|_| self.until == self.opened).unwrap_or(self.until));
        if lost <= self.until {
            self
        } else {
            Self { until: lost, opened: lost, gap, bytes: 0, ..self }
        }
    }
}

/// The last base of a partition's range.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BaseNote {
    /// [`Progress::opened`] at that time: after a gap it serves no more.
    pub opened: Timestamp,
    /// When it was finished. [`Timestamp::ZERO`]: it is the parent's, and the partition is to make its own.
    pub at: Timestamp,
    /// [`Progress::bytes`] at that time.
    pub bytes: u64,
    /// When the items were last found equal to the archive.
    pub proved: Option<Timestamp>,
}

/// Both kinds of notes. A base has the first three fields and the last, and its moment as the first.
#[derive(Clone, Copy, PartialEq, Message)]
struct Note {
    #[prost(fixed64, tag = "1")]
    until: u64,
    #[prost(fixed64, tag = "2")]
    opened: u64,
    #[prost(uint64, tag = "3")]
    bytes: u64,
    #[prost(fixed64, optional, tag = "4")]
    gap: Option<u64>,
    #[prost(uint64, tag = "5")]
    line: u64,
    #[prost(fixed64, tag = "6")]
    place: u64,
    /// From feature level 15 on.
    #[prost(fixed64, optional, tag = "7")]
    proved: Option<u64>,
}

/// The notes of one partition.
#[derive(Clone, Copy)]
pub(crate) struct Notes {
    partition: PartitionId,
    archiving: Archiving,
}

impl Notes {
    pub(crate) const fn new(partition: PartitionId, archiving: Archiving) -> Self {
        Self { partition, archiving }
    }

    fn key(self, rest: &[u8]) -> Bytes {
        let since = self.archiving.since.get().to_be_bytes();
        keys::cursor_key(self.partition, &[NAME, &since, rest].concat()).into()
    }

    fn get(
        self,
        view: &dyn ReadView,
        tablet: TabletId,
        name: &[u8],
    ) -> Result<Option<Note>, Error> {
        Ok(view.get(tablet, &self.key(name))?.map(|value| decode(&value)).transpose()?)
    }

    fn set(self, name: &[u8], note: Note) -> Effect {
        Effect {
            key: self.key(name),
            value: Some([&[VERSION][..], &note.encode_to_vec()].concat().into()),
        }
    }

    pub(crate) fn progress(
        self,
        view: &dyn ReadView,
        tablet: TabletId,
    ) -> Result<Option<Progress>, Error> {
        let progress = |Note { until, opened, bytes, gap, line, place, proved: _ }| Progress {
            until: Timestamp::from_bits(until),
            opened: Timestamp::from_bits(opened),
            gap: gap.map(Timestamp::from_bits),
            bytes,
            line,
            place,
        };
        Ok(self.get(view, tablet, b"p")?.map(progress))
    }

    pub(crate) fn set_progress(self, progress: &Progress) -> Effect {
        let Progress { until, opened, gap, bytes, line, place } = *progress;
        let (until, opened, gap) = (until.bits(), opened.bits(), gap.map(Timestamp::bits));
        self.set(b"p", Note { until, opened, bytes, gap, line, place, proved: None })
    }

    /// The base that goes with this progress.
    pub(crate) fn base(
        self,
        view: &dyn ReadView,
        tablet: TabletId,
        progress: Option<&Progress>,
    ) -> Result<Option<BaseNote>, Error> {
        let base = self.get(view, tablet, b"b")?.map(|note| BaseNote {
            opened: Timestamp::from_bits(note.opened),
            at: Timestamp::from_bits(note.until),
            bytes: note.bytes,
            proved: note.proved.map(Timestamp::from_bits),
        });
        Ok(base.filter(|base| progress.is_some_and(|it| it.opened == base.opened)))
    }

    pub(crate) fn set_base(self, base: &BaseNote) -> Effect {
        let BaseNote { opened, at, bytes, proved } = *base;
        let (until, opened, proved) = (at.bits(), opened.bits(), proved.map(Timestamp::bits));
        self.set(b"b", Note { until, opened, bytes, proved, ..Note::default() })
    }

    pub(crate) fn lost(self, view: &dyn ReadView, tablet: TabletId) -> Result<Timestamp, Error> {
        let value = view.get(tablet, &self.key(b"l"))?;
        Ok(value.map(|value| cursor::decode(&value)).transpose()?.unwrap_or_default())
    }

    pub(crate) fn set_lost(self, until: Timestamp) -> Effect {
        Effect { key: self.key(b"l"), value: Some(Bytes::copy_from_slice(&cursor::encode(until))) }
    }

    fn split_key(self, at: Timestamp) -> Bytes {
        self.key(&[&b"s"[..], &at.bits().to_be_bytes()].concat())
    }

    /// When the partition was split, and where its range ended until then; the oldest first.
    pub(crate) fn splits(
        self,
        view: &dyn ReadView,
        tablet: TabletId,
    ) -> Result<Vec<(Timestamp, Option<Bytes>)>, Error> {
        let (from, end) = (self.key(b"s"), self.key(b"t"));
        let mut splits = Vec::new();
        for record in view.scan(tablet, Bound::Included(&from), Bound::Excluded(&end)) {
            let (key, value) = record?;
            let at = key.last_chunk().map_or(0, |bits| u64::from_be_bytes(*bits));
            splits.push((Timestamp::from_bits(at), Pass::decode(&value)?.next));
        }
        Ok(splits)
    }

    pub(crate) fn forget_split(self, at: Timestamp) -> Effect {
        Effect { key: self.split_key(at), value: None }
    }

    /// What the child of a split goes on with.
    pub(crate) fn inheritance(
        self,
        view: &dyn ReadView,
        tablet: TabletId,
    ) -> Result<Inheritance, Error> {
        let progress = self.progress(view, tablet)?;
        Ok(Inheritance {
            parent: self,
            progress,
            base: self.base(view, tablet, progress.as_ref())?,
        })
    }
}

/// What a parent had noted shortly before it is split.
pub(crate) struct Inheritance {
    parent: Notes,
    progress: Option<Progress>,
    base: Option<BaseNote>,
}

impl Inheritance {
    pub(crate) const fn has_begun(&self) -> bool {
        self.progress.is_some()
    }

    /// The notes of both, when a partition with this range is split then. The parent's log has all that was written before.
    pub(crate) fn effects(
        &self,
        range: &KeyRange,
        at: Timestamp,
        child: PartitionId,
    ) -> Vec<Effect> {
        let before = Pass { version: self.parent.archiving.since, next: range.end.clone() };
        let value = Some(before.encode()).filter(|_| !planted!(SectionForgotten));
        let mut effects = vec![Effect { key: self.parent.split_key(at), value }];
        let child = Notes { partition: child, ..self.parent };
        if let Some(progress) = self.progress {
            effects.push(child.set_progress(&Progress {
                until: at,
                bytes: 0,
                line: 0,
                ..progress
            }));
            let base = self.base.map(|base| BaseNote { at: Timestamp::ZERO, bytes: 0, ..base });
            effects.extend(base.map(|base| child.set_base(&base)));
        }
        effects
    }
}

/// The notes of a partition from earlier times in the archive.
pub(crate) fn leftovers(
    view: &dyn ReadView,
    (partition, tablet): (PartitionId, TabletId),
    archiving: Option<Archiving>,
) -> Result<Vec<Bytes>, Error> {
    let from = keys::cursor_key(partition, NAME);
    let since = archiving.map_or(u64::MAX, |it| it.since.get());
    let end = [&from[..], &since.to_be_bytes()].concat();
    // The id of an index, which names its cursor, has 16 bytes.
    let is_note = |key: &Bytes| key.len() > end.len();
    let records = view.scan(tablet, Bound::Included(&from), Bound::Excluded(&end));
    let keys: Result<Vec<_>, _> = records.map(|record| record.map(|(key, _)| key)).collect();
    Ok(keys?.into_iter().filter(is_note).collect())
}

fn decode(value: &[u8]) -> Result<Note, Malformed> {
    let mut reader = Reader::new("note about the archive", value);
    match reader.byte()? {
        VERSION => {
            let malformed = reader.malformed_at(1, Problem::Field);
            Note::decode(reader.rest()).map_err(|_| malformed)
        }
        version => Err(reader.malformed_at(0, Problem::Version(version))),
    }
}

#[cfg(test)]
mod tests {
    use stator_model::DescriptionVersion;

    use super::*;

    #[test]
    fn the_bytes_never_change() {
        let archiving = Archiving { since: DescriptionVersion::new(2), recovery_enabled: None };
        let [until, opened, gap] = [5, 4, 3].map(Timestamp::from_bits);
        let progress = Progress { until, opened, gap: Some(gap), bytes: 6, line: 7, place: 8 };
        let Effect { key, value } =
            Notes::new(PartitionId::new(1), archiving).set_progress(&progress);
        assert_eq!(key, &b"\x07\0\0\0\0\0\0\0\x01archive/\0\0\0\0\0\0\0\x02p"[..]);
        let golden = b"\x01\x09\x05\0\0\0\0\0\0\0\x11\x04\0\0\0\0\0\0\0\x18\x06\
            \x21\x03\0\0\0\0\0\0\0\x28\x07\x31\x08\0\0\0\0\0\0\0";
        assert_eq!(value.unwrap(), &golden[..]);
        let base = BaseNote { opened, at: until, bytes: 6, proved: Some(gap) };
        let value = Notes::new(PartitionId::new(1), archiving).set_base(&base).value;
        assert_eq!(value.unwrap(), [&golden[..21], b"\x39\x03\0\0\0\0\0\0\0"].concat());
        assert!(decode(b"").is_err() && decode(b"\x02").is_err() && decode(b"\x01\x09").is_err());
    }
}
