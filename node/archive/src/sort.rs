//! Sorts changes by location and joins those of one item, in bounded memory: what does not fit goes to a temporary file in sorted runs,
//! which are merged as they are read.

use std::cmp::Reverse;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BinaryHeap, VecDeque};
use std::io::{self, Cursor, Read, Seek, SeekFrom, Write};
use std::sync::Arc;

use bytes::Bytes;

use crate::record::Record;
use crate::{Archive, Error};

/// A temporary file. It is gone once it is dropped, or the process ends.
pub trait ScratchFile: Read + Write + Seek + Send + Sync {}

impl<T: Read + Write + Seek + Send + Sync> ScratchFile for T {}

/// Makes temporary files.
pub type Scratch = Arc<dyn Fn() -> io::Result<Box<dyn ScratchFile>> + Send + Sync>;

/// Temporary files in memory.
pub fn in_memory() -> Scratch {
    Arc::new(|| Ok(Box::new(Cursor::new(Vec::new()))))
}

/// What the reader of a run holds in memory is so many times less than the run: so many runs are merged in the memory of one.
const CHUNKS: usize = 1024;

/// Which records become one.
#[derive(Clone, Copy)]
pub(crate) enum Joined {
    /// All of an item.
    Items,
    /// Only repeats of a change. The changes of an item come in the order of their timestamps.
    Repeats,
}

/// Records are sorted by this.
type Key = (Bytes, u64);

impl Joined {
    fn key(self, record: &Record) -> Key {
        match self {
            Self::Items => (record.location.clone(), 0),
            Self::Repeats => (record.location.clone(), record.at),
        }
    }
}

pub(crate) struct Sorter {
    joined: Joined,
    scratch: Scratch,
    most: usize,
    held: BTreeMap<Key, Record>,
    bytes: usize,
    file: Option<Box<dyn ScratchFile>>,
    runs: Vec<Run>,
}

/// Records in the order of their locations.
#[derive(Default)]
struct Run {
    read: VecDeque<Record>,
    /// Where the rest is in the file: offset and length of each chunk.
    chunks: VecDeque<(u64, usize)>,
}

impl Sorter {
    pub(crate) fn new(archive: &Archive, joined: Joined) -> Self {
        let (scratch, most) = (Arc::clone(&archive.scratch), archive.sizes.sorted);
        Self {
            joined,
            scratch,
            most,
            held: BTreeMap::new(),
            bytes: 0,
            file: None,
            runs: Vec::new(),
        }
    }

    pub(crate) fn push(&mut self, record: Record) -> Result<(), Error> {
        let record = record.detached();
        match self.held.entry(self.joined.key(&record)) {
            Entry::Vacant(place) => self.bytes += place.insert(record).bytes(),
            Entry::Occupied(mut known) => {
                self.bytes -= known.get().bytes();
                known.get_mut().join(record);
                self.bytes += known.get().bytes();
            }
        }
        if self.bytes >= self.most {
            self.spill().map_err(failed)?;
        }
        Ok(())
    }

    fn spill(&mut self) -> io::Result<()> {
        let file = match &mut self.file {
            Some(file) => file,
            None => self.file.insert((self.scratch)()?),
        };
        let (mut run, mut chunk) = (Run::default(), Vec::new());
        let mut records = std::mem::take(&mut self.held).into_values().peekable();
        while let Some(record) = records.next() {
            record.append(&mut chunk);
            if chunk.len() >= self.most / CHUNKS || records.peek().is_none() {
                run.chunks.push_back((file.seek(SeekFrom::End(0))?, chunk.len()));
                file.write_all(&chunk)?;
                chunk.clear();
            }
        }
        self.bytes = 0;
        self.runs.push(run);
        Ok(())
    }

    pub(crate) fn finish(mut self) -> Result<Sorted, Error> {
        self.runs.push(Run { read: self.held.into_values().collect(), ..Run::default() });
        let mut sorted = Sorted {
            joined: self.joined,
            file: self.file,
            runs: self.runs,
            next: BinaryHeap::new(),
        };
        (0..sorted.runs.len()).try_for_each(|run| sorted.queue(run)).map_err(failed)?;
        Ok(sorted)
    }
}

/// Records in the order of their locations.
pub(crate) struct Sorted {
    joined: Joined,
    file: Option<Box<dyn ScratchFile>>,
    runs: Vec<Run>,
    /// The next key of each run that has one.
    next: BinaryHeap<Reverse<(Key, usize)>>,
}

impl Sorted {
    /// The location of the next record.
    pub(crate) fn peek(&self) -> Option<&Bytes> {
        self.next.peek().map(|Reverse(((location, _), _))| location)
    }

    pub(crate) fn next(&mut self) -> Result<Option<Record>, Error> {
        let Some(mut record) = self.pop()? else { return Ok(None) };
        let key = self.joined.key(&record);
        while self.next.peek().is_some_and(|Reverse((next, _))| *next == key)
            && let Some(other) = self.pop()?
        {
            record.join(other);
        }
        Ok(Some(record))
    }

    fn pop(&mut self) -> Result<Option<Record>, Error> {
        let Some(Reverse((_, run))) = self.next.pop() else { return Ok(None) };
        let record = self.runs.get_mut(run).and_then(|run| run.read.pop_front());
        self.queue(run).map_err(failed)?;
        Ok(record)
    }

    /// Has the next record of a run wait for its turn.
    fn queue(&mut self, at: usize) -> io::Result<()> {
        let Some(run) = self.runs.get_mut(at) else { return Ok(()) };
        if run.read.is_empty()
            && let Some((file, (offset, length))) = self.file.as_mut().zip(run.chunks.pop_front())
        {
            let mut chunk = vec![0; length];
            file.seek(SeekFrom::Start(offset))?;
            file.read_exact(&mut chunk)?;
            run.read = Record::all_of(chunk.into()).ok_or(io::ErrorKind::InvalidData)?.into();
        }
        self.next.extend(run.read.front().map(|record| Reverse((self.joined.key(record), at))));
        Ok(())
    }
}

fn failed(error: io::Error) -> Error {
    Error::Scratch(error.to_string())
}
