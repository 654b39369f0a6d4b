//! The format of all objects.
//!
//! ```text
//! "STAR" │ version │ encrypted │ length of the directory │ CRC32C │ data key │ salt     │ directory │ frames
//! 4      │ 1       │ 1         │ 4                       │ 4      │ 16 bytes │ 32 bytes │
//! ```
//!
//! Integers are big endian. Key and salt are there only if it is encrypted. The checksum is that of all else up to the end of the
//! directory, which has those of the frames. The directory comes first, so that one request reads it, and all of a small object.
//! Directory and frames are each compressed by zstd, and then encrypted. A frame holds [records](Record), each behind its length.

use std::io::Write as _;
use std::ops::Range;

use bytes::{Buf, BufMut, Bytes};
use prost::Message;
use stator_model::{KeyRange, TableId, Timestamp, pause};

use crate::keys::Cipher;
use crate::record::Record;
use crate::{Error, names};

const MAGIC: &[u8; 4] = b"STAR";
const VERSION: u8 = 1;
const CHECKSUM_AT: usize = 10;
const HEAD_BYTES: usize = 14;
const SEAL_BYTES: usize = 48;
/// The most bytes of a directory or a frame, compressed or not.
const LONGEST: usize = 64 << 20;
/// So many bytes are compressed without a pause: one block of zstd.
const COMPRESSED_AT_ONCE: usize = 128 << 10;
/// The number under which the directory is encrypted. Frames have their places.
const DIRECTORY: u64 = u64::MAX;
/// The fastest level of zstd.
const LEVEL: i32 = 1;

#[derive(Clone, PartialEq, Message)]
struct Directory {
    #[prost(message, repeated, tag = "1")]
    frames: Vec<Frame>,
    /// Their frames follow each other.
    #[prost(message, repeated, tag = "2")]
    sections: Vec<Heading>,
    /// All that an object without frames holds. In a merged pack: what it replaces.
    #[prost(bytes = "bytes", tag = "3")]
    content: Bytes,
}

#[derive(Clone, Copy, PartialEq, Message)]
struct Frame {
    #[prost(uint32, tag = "1")]
    bytes: u32,
    #[prost(fixed32, tag = "2")]
    checksum: u32,
}

#[derive(Clone, PartialEq, Message)]
struct Heading {
    #[prost(bytes = "bytes", tag = "1")]
    start: Bytes,
    #[prost(bytes = "bytes", optional, tag = "2")]
    end: Option<Bytes>,
    #[prost(fixed64, tag = "3")]
    after: u64,
    #[prost(fixed64, tag = "4")]
    until: u64,
    #[prost(uint32, tag = "5")]
    frames: u32,
    /// The id of its table in a shared pack, else empty.
    #[prost(bytes = "vec", tag = "6")]
    table: Vec<u8>,
}

/// A range of keys during a stretch of time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Extent {
    pub(crate) range: KeyRange,
    pub(crate) after: Timestamp,
    pub(crate) until: Timestamp,
}

/// Records of an object: the changes in an extent, or the items of its range.
#[derive(Clone, Debug)]
pub(crate) struct Section {
    pub(crate) extent: Extent,
    pub(crate) frames: Range<usize>,
    /// Only in a shared pack.
    pub(crate) table: Option<TableId>,
}

/// With what an object is encrypted.
pub(crate) struct Seal {
    pub(crate) key: [u8; 16],
    pub(crate) salt: [u8; 32],
}

/// An object that is being made.
#[derive(Clone)]
pub(crate) struct Draft {
    frame_bytes: usize,
    /// Compressed.
    frames: Vec<Vec<u8>>,
    open: Vec<u8>,
    sections: Vec<Section>,
    /// Of all records, before they are compressed.
    bytes: usize,
    pub(crate) content: Bytes,
}

impl Draft {
    pub(crate) const fn new(frame_bytes: usize) -> Self {
        Self {
            frame_bytes,
            frames: Vec::new(),
            open: Vec::new(),
            sections: Vec::new(),
            bytes: 0,
            content: Bytes::new(),
        }
    }

    /// One that holds nothing but this.
    pub(crate) fn of(content: Bytes) -> Self {
        Self { content, ..Self::new(0) }
    }

    pub(crate) const fn bytes(&self) -> usize {
        self.bytes
    }

    pub(crate) fn extents(&self) -> impl Iterator<Item = &Extent> {
        self.sections.iter().map(|section| &section.extent)
    }

    /// Adds a record to the section that is ended next.
    pub(crate) fn push(&mut self, record: &Record) {
        let before = self.open.len();
        record.append(&mut self.open);
        self.bytes += self.open.len() - before;
        pause::point();
        if self.open.len() >= self.frame_bytes {
            self.end_frame();
        }
    }

    /// The records since the last section are those of this extent.
    pub(crate) fn end_section(&mut self, extent: Extent) {
        self.end_frame();
        let first = self.sections.last().map_or(0, |section| section.frames.end);
        self.sections.push(Section { extent, frames: first..self.frames.len(), table: None });
    }

    /// Adds the sections of another draft as those of a table.
    pub(crate) fn append(&mut self, table: TableId, other: Self) {
        let mut frames = other.frames.into_iter();
        for section in other.sections {
            let first = self.frames.len();
            self.frames.extend(frames.by_ref().take(section.frames.len()));
            let frames = first..self.frames.len();
            self.sections.push(Section { frames, table: Some(table), ..section });
        }
        self.bytes += other.bytes;
    }

    fn end_frame(&mut self) {
        if !self.open.is_empty() {
            self.frames.push(compress(&self.open));
            self.open.clear();
        }
    }

    /// The bytes of the object.
    pub(crate) fn finish(self, sealing: Option<(Seal, Cipher)>) -> Bytes {
        let seal = |number, bytes| {
            pause::point();
            match &sealing {
                Some((_, cipher)) => cipher.seal(number, bytes),
                None => bytes,
            }
        };
        let frames: Vec<_> = (0..).zip(self.frames).map(|(at, frame)| seal(at, frame)).collect();
        let frame = |it: &Vec<u8>| Frame { bytes: count(it.len()), checksum: crc32c::crc32c(it) };
        let heading = |Section { extent: Extent { range, after, until }, frames, table }| Heading {
            start: range.start,
            end: range.end,
            after: after.bits(),
            until: until.bits(),
            frames: count(frames.len()),
            table: table.map(|id| id.as_bytes().to_vec()).unwrap_or_default(),
        };
        let directory = Directory {
            frames: frames.iter().map(frame).collect(),
            sections: self.sections.into_iter().map(heading).collect(),
            content: self.content,
        };
        let directory = seal(DIRECTORY, compress(&directory.encode_to_vec()));
        let mut rest =
            sealing.as_ref().map_or_else(Vec::new, |(it, _)| [&it.key[..], &it.salt].concat());
        rest.extend_from_slice(&directory);
        let mut bytes = MAGIC.to_vec();
        bytes.reserve(HEAD_BYTES + rest.len() + frames.iter().map(Vec::len).sum::<usize>());
        bytes.extend([VERSION, u8::from(sealing.is_some())]);
        bytes.put_u32(count(directory.len()));
        bytes.put_u32(crc32c::crc32c_append(crc32c::crc32c(&bytes), &rest));
        for more in std::iter::once(&rest).chain(&frames) {
            pause::point();
            bytes.extend_from_slice(more);
        }
        bytes.into()
    }
}

fn count(length: usize) -> u32 {
    u32::try_from(length).expect("objects have megabytes")
}

fn compress(bytes: &[u8]) -> Vec<u8> {
    let in_pieces = || {
        let room = Vec::with_capacity(zstd::zstd_safe::compress_bound(bytes.len()));
        let mut encoder = zstd::Encoder::new(room, LEVEL)?;
        // IMPORTANT: readers need the length that this puts into the frame.
        encoder.set_pledged_src_size(Some(bytes.len() as u64))?;
        for piece in bytes.chunks(COMPRESSED_AT_ONCE) {
            pause::point();
            encoder.write_all(piece)?;
        }
        encoder.finish()
    };
    let mut compressed = in_pieces().expect("anything can be compressed");
    compressed.shrink_to_fit();
    compressed
}

fn damaged(name: &str, problem: &'static str) -> Error {
    Error::Damaged { object: name.to_owned(), problem }
}

/// How many bytes of an object that begins so are needed for its [`Head`].
pub(crate) fn head_bytes(name: &str, first: &[u8]) -> Result<usize, Error> {
    let Some(([_, is_encrypted, length @ ..], _)) =
        first.strip_prefix(MAGIC).and_then(<[u8]>::split_first_chunk::<6>)
    else {
        return Err(damaged(name, "it does not begin like an object of an archive"));
    };
    let length = Some(u32::from_be_bytes(*length) as usize).filter(|length| *length <= LONGEST);
    let length = length.ok_or_else(|| damaged(name, "its directory is too long"))?;
    Ok(HEAD_BYTES + if *is_encrypted == 0 { 0 } else { SEAL_BYTES } + length)
}

/// An object up to the end of its directory, whose checksum fits.
pub(crate) struct Head {
    pub(crate) seal: Option<Seal>,
    directory: Bytes,
    /// All that was read of the object.
    first: Bytes,
    frames_at: usize,
}

impl Head {
    pub(crate) fn read(name: &str, first: Bytes) -> Result<Self, Error> {
        let frames_at = head_bytes(name, &first)?;
        if first.len() < frames_at {
            return Err(damaged(name, "it is cut short"));
        }
        let mut rest = first.slice(..frames_at);
        let mut fields = rest.split_to(CHECKSUM_AT);
        if rest.get_u32() != crc32c::crc32c_append(crc32c::crc32c(&fields), &rest) {
            return Err(damaged(name, "the checksum of its directory does not fit"));
        }
        fields.advance(MAGIC.len());
        let (version, is_encrypted) = (fields.get_u8(), fields.get_u8() != 0);
        if version != VERSION {
            return Err(Error::Newer { object: name.to_owned(), version });
        }
        let seal = is_encrypted.then(|| {
            let mut seal = Seal { key: [0; 16], salt: [0; 32] };
            rest.copy_to_slice(&mut seal.key);
            rest.copy_to_slice(&mut seal.salt);
            seal
        });
        Ok(Self { seal, directory: rest, first, frames_at })
    }

    /// Reads the directory, with the cipher that the seal names.
    pub(crate) fn open(self, name: &str, cipher: Option<Cipher>) -> Result<Object, Error> {
        let directory = unpack(name, cipher.as_ref(), DIRECTORY, &self.directory)?;
        let senseless = || damaged(name, "its directory makes no sense");
        let Directory { frames, sections, content } =
            Directory::decode(directory).map_err(|_| senseless())?;
        let mut next = 0_usize;
        let section = |it: Heading| {
            let frames = next..next.saturating_add(it.frames as usize);
            next = frames.end;
            let (after, until) = (Timestamp::from_bits(it.after), Timestamp::from_bits(it.until));
            Section {
                extent: Extent { range: KeyRange { start: it.start, end: it.end }, after, until },
                frames,
                table: it.table.try_into().ok().map(TableId::from_bytes),
            }
        };
        let sections = sections.into_iter().map(section).collect();
        if next != frames.len() || frames.iter().any(|frame| frame.bytes as usize > LONGEST) {
            return Err(senseless());
        }
        let mut end = self.frames_at as u64;
        let place = |frame: Frame| {
            let start = end;
            end += u64::from(frame.bytes);
            (start..end, frame.checksum)
        };
        let frames = frames.into_iter().map(place).collect();
        let is_whole = self.first.len() as u64 >= end;
        let fetched =
            self.first.get(self.frames_at..).filter(|_| is_whole).map(Bytes::copy_from_slice);
        let name = name.to_owned();
        Ok(Object {
            name,
            share_of: None,
            sections,
            content,
            first_frame: 0,
            frames,
            cipher,
            fetched,
        })
    }
}

/// An object whose directory is read, or the share that one table has of it.
pub(crate) struct Object {
    pub(crate) name: String,
    pub(crate) share_of: Option<TableId>,
    pub(crate) sections: Vec<Section>,
    pub(crate) content: Bytes,
    /// The number of the first of `frames`.
    first_frame: usize,
    /// Where each is, and its checksum.
    frames: Vec<(Range<u64>, u32)>,
    cipher: Option<Cipher>,
    /// The bytes of all these frames, if they came with the directory.
    fetched: Option<Bytes>,
}

impl Object {
    /// Its name, or that of the share. A damaged frame does not spoil the shares of other tables.
    pub(crate) fn identity(&self) -> String {
        self.share_of.map_or_else(|| self.name.clone(), |table| names::share(&self.name, table))
    }

    pub(crate) fn extents(&self) -> impl Iterator<Item = &Extent> {
        self.sections.iter().map(|section| &section.extent)
    }

    pub(crate) fn frames(&self) -> Range<usize> {
        self.first_frame..self.first_frame + self.frames.len()
    }

    /// Where its frames are in the stored object.
    pub(crate) fn place(&self) -> Range<u64> {
        let ends = self.frames.first().zip(self.frames.last());
        ends.map_or(0..0, |((first, _), (last, _))| first.start..last.end)
    }

    /// Bytes of memory that it takes, about.
    pub(crate) fn memory(&self) -> usize {
        let bytes = self.content.len() + self.fetched.as_ref().map_or(0, Bytes::len);
        size_of::<Self>() + size_of_val(&*self.sections) + size_of_val(&*self.frames) + bytes
    }

    /// What a shared pack has of a table. It does not hold on to the frames of other tables.
    pub(crate) fn share(&self, table: TableId) -> Option<Self> {
        let sections = self.sections.iter().filter(|section| section.table == Some(table));
        let sections: Vec<_> = sections.cloned().collect();
        let frames = sections.first()?.frames.start..sections.last()?.frames.end;
        let share = Self {
            name: self.name.clone(),
            share_of: Some(table),
            sections,
            content: Bytes::new(),
            first_frame: frames.start,
            frames: self.frames.get(frames)?.to_vec(),
            cipher: self.cipher.clone(),
            fetched: None,
        };
        let fetched = self.fetched(&share.place()).as_deref().map(Bytes::copy_from_slice);
        Some(Self { fetched, ..share })
    }

    /// The bytes of a frame if they are here, or else where they are.
    pub(crate) fn find(&self, frame: usize) -> Result<Bytes, Range<u64>> {
        let place = self.frame(frame).map_or(0..0, |(place, _)| place.clone());
        self.fetched(&place).ok_or(place)
    }

    /// The records in the bytes of a frame.
    pub(crate) fn records(&self, frame: usize, bytes: &[u8]) -> Result<Vec<Record>, Error> {
        self.check_frame(frame, bytes)?;
        let bytes = unpack(&self.name, self.cipher.as_ref(), frame as u64, bytes)?;
        Record::all_of(bytes).ok_or_else(|| damaged(&self.name, "a frame makes no sense"))
    }

    /// Fails unless all its frames are here, and their checksums fit.
    pub(crate) fn check_whole(&self) -> Result<(), Error> {
        self.frames().try_for_each(|frame| {
            pause::point();
            let bytes = self.find(frame).map_err(|_| damaged(&self.name, "it is cut short"))?;
            self.check_frame(frame, &bytes)
        })
    }

    fn check_frame(&self, frame: usize, bytes: &[u8]) -> Result<(), Error> {
        let fits =
            self.frame(frame).is_some_and(|(_, checksum)| *checksum == crc32c::crc32c(bytes));
        fits.then_some(())
            .ok_or_else(|| damaged(&self.name, "the checksum of a frame does not fit"))
    }

    fn frame(&self, number: usize) -> Option<&(Range<u64>, u32)> {
        self.frames.get(number.checked_sub(self.first_frame)?)
    }

    fn fetched(&self, place: &Range<u64>) -> Option<Bytes> {
        let at = |offset: u64| usize::try_from(offset.checked_sub(self.place().start)?).ok();
        Some(self.fetched.as_ref()?.slice(at(place.start)?..at(place.end)?))
    }
}

fn unpack(name: &str, cipher: Option<&Cipher>, number: u64, bytes: &[u8]) -> Result<Bytes, Error> {
    let opened = cipher.map(|cipher| {
        cipher.open(number, bytes).ok_or_else(|| damaged(name, "it was changed or renamed"))
    });
    let opened = opened.transpose()?;
    let bytes = opened.as_deref().unwrap_or(bytes);
    let length = zstd::zstd_safe::get_frame_content_size(bytes).ok().flatten();
    let length = length.and_then(|it| usize::try_from(it).ok()).filter(|it| *it <= LONGEST);
    let plain = length.and_then(|length| zstd::bulk::decompress(bytes, length).ok());
    plain.map(Bytes::from).ok_or_else(|| damaged(name, "it cannot be decompressed"))
}
