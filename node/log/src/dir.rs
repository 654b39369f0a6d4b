//! The file operations that a log needs, and nothing more: what a simulated disk must imitate.

use std::fs::{self, File, OpenOptions};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use crate::codec::disk_length;
use crate::error::Error;
use crate::{horizon, lives, segment};

/// What a disk wants memory, places and lengths to be multiples of, at most.
const DIRECT_BLOCK: usize = 4096;

/// What a file of a log is for, by its name: for callers that count what is done to each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileKind {
    /// A segment: batches go here.
    Segment,
    /// A file that may become a segment.
    Spare,
    /// HORIZON, or LIVES.
    Horizon,
}

impl FileKind {
    /// All of them.
    pub const ALL: [Self; 3] = [Self::Segment, Self::Spare, Self::Horizon];

    /// What the file with this name is for.
    pub fn of(name: &str) -> Self {
        if name.starts_with(segment::SPARE) {
            Self::Spare
        } else if name.starts_with(horizon::NAME) || name.starts_with(lives::NAME) {
            Self::Horizon
        } else {
            Self::Segment
        }
    }
}

/// A directory that holds one log.
pub trait LogDir: Send + Sync {
    /// Where a file lies, for messages; the directory itself for `""`.
    fn path(&self, name: &str) -> PathBuf;

    /// The names of all files, in any order.
    ///
    /// # Errors
    /// If the directory cannot be read.
    fn list(&self) -> Result<Vec<String>, Error>;

    /// Creates a file, or empties the one of that name.
    ///
    /// # Errors
    /// If it cannot be created.
    fn create(&self, name: &str) -> Result<Box<dyn LogFile>, Error>;

    /// Opens an existing file for reading and writing.
    ///
    /// # Errors
    /// If it cannot be opened.
    fn open(&self, name: &str) -> Result<Box<dyn LogFile>, Error>;

    /// Gives a file another name, atomically; a file that had it is gone. Durable after [`sync`](Self::sync).
    ///
    /// # Errors
    /// If it cannot be renamed.
    fn rename(&self, from: &str, to: &str) -> Result<(), Error>;

    /// Removes a file. Durable after [`sync`](Self::sync).
    ///
    /// # Errors
    /// If it cannot be removed.
    fn remove(&self, name: &str) -> Result<(), Error>;

    /// Makes all creations, renames and removals so far durable.
    ///
    /// # Errors
    /// If that failed; nothing is known then.
    fn sync(&self) -> Result<(), Error>;
}

/// An open file of a log.
pub trait LogFile: Send + Sync {
    /// Its length in bytes.
    ///
    /// # Errors
    /// If it cannot be read.
    fn size(&self) -> Result<u64, Error>;

    /// Fills the buffer with the bytes at `offset`.
    ///
    /// # Errors
    /// If they cannot be read, or the file ends before.
    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> Result<(), Error>;

    /// Writes all bytes at `offset`, with one call if the system takes them, making the file longer if
    /// need be. Durable after [`sync`](Self::sync).
    ///
    /// # Errors
    /// If not all could be written.
    fn write_at(&self, offset: u64, bytes: &[u8]) -> Result<(), Error>;

    /// Makes all writes so far durable, the length included: `fdatasync`.
    ///
    /// # Errors
    /// If that failed; which writes are durable is unknown then, and syncing again proves nothing.
    fn sync(&self) -> Result<(), Error>;
}

/// A directory of the file system. It does not lock: its owner makes sure that one process uses it.
#[derive(Debug)]
pub struct RealDir {
    path: PathBuf,
}

impl RealDir {
    /// The directory at this path, created if it is missing.
    ///
    /// # Errors
    /// If it cannot be created.
    pub fn new(path: impl Into<PathBuf>) -> Result<Self, Error> {
        let path = path.into();
        if !path.is_dir() {
            fs::create_dir_all(&path).map_err(io_error("create", &path))?;
            if let Some(parent) = path.parent().filter(|parent| !parent.as_os_str().is_empty()) {
                sync_dir(parent)?;
            }
        }
        Ok(Self { path })
    }

    fn file(&self, name: &str, action: &'static str, how: &OpenOptions) -> Result<RealFile, Error> {
        let path = self.path.join(name);
        let file = how.open(&path).map_err(io_error(action, &path))?;
        Ok(RealFile { file, direct: None, path })
    }
}

fn io_error(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Error {
    let path = path.to_path_buf();
    move |source| Error::Io { action, path, source }
}

fn sync_dir(path: &Path) -> Result<(), Error> {
    File::open(path).and_then(|dir| dir.sync_all()).map_err(io_error("sync the directory", path))
}

impl LogDir for RealDir {
    fn path(&self, name: &str) -> PathBuf {
        if name.is_empty() { self.path.clone() } else { self.path.join(name) }
    }

    fn list(&self) -> Result<Vec<String>, Error> {
        let mut names = Vec::new();
        for entry in fs::read_dir(&self.path).map_err(io_error("list", &self.path))? {
            let entry = entry.map_err(io_error("list", &self.path))?;
            // A name that is not text is not one of ours.
            if let Ok(name) = entry.file_name().into_string() {
                names.push(name);
            }
        }
        Ok(names)
    }

    fn create(&self, name: &str) -> Result<Box<dyn LogFile>, Error> {
        let how = OpenOptions::new().read(true).write(true).create(true).truncate(true).clone();
        Ok(Box::new(self.file(name, "create", &how)?))
    }

    fn open(&self, name: &str) -> Result<Box<dyn LogFile>, Error> {
        let how = OpenOptions::new().read(true).write(true).clone();
        let file = self.file(name, "open", &how)?;
        let direct = Direct::open(&file.path);
        Ok(Box::new(RealFile { direct, ..file }))
    }

    fn rename(&self, from: &str, to: &str) -> Result<(), Error> {
        let from = self.path.join(from);
        fs::rename(&from, self.path.join(to)).map_err(io_error("rename", &from))
    }

    fn remove(&self, name: &str) -> Result<(), Error> {
        let path = self.path.join(name);
        fs::remove_file(&path).map_err(io_error("remove", &path))
    }

    fn sync(&self) -> Result<(), Error> {
        sync_dir(&self.path)
    }
}

#[derive(Debug)]
struct RealFile {
    file: File,
    /// For whole blocks, where the file system can do it.
    direct: Option<Direct>,
    path: PathBuf,
}

/// A file written past the page cache. What goes into the log is synced at once and read again only after a crash, so the
/// cache would be a copy for nothing, and finding what is dirty in it a good part of what a sync costs.
#[derive(Debug)]
struct Direct {
    file: File,
    /// Where a batch lies as the disk wants it.
    aligned: Mutex<Vec<u8>>,
}

impl Direct {
    /// `None` where the file system does not know it, such as one in memory.
    fn open(path: &Path) -> Option<Self> {
        let direct = Self { file: open_direct(path)?, aligned: Mutex::default() };
        // Some say so only when they are asked for a block.
        direct.with_room(DIRECT_BLOCK, |room| direct.file.read_at(room, 0)).ok()?;
        Some(direct)
    }

    fn write_at(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.with_room(bytes.len(), |room| {
            room.copy_from_slice(bytes);
            self.file.write_all_at(room, offset)
        })
    }

    /// Hands out memory that begins where the disk wants it.
    fn with_room<T>(&self, length: usize, run: impl FnOnce(&mut [u8]) -> T) -> T {
        let mut room = self.aligned.lock().unwrap_or_else(PoisonError::into_inner);
        if room.len() < length + DIRECT_BLOCK {
            room.resize(length + DIRECT_BLOCK, 0);
        }
        let begin = room.as_ptr().align_offset(DIRECT_BLOCK);
        run(room.get_mut(begin..begin.saturating_add(length)).unwrap_or_default())
    }
}

#[cfg(all(target_os = "linux", not(portable)))]
fn open_direct(path: &Path) -> Option<File> {
    use std::os::unix::fs::OpenOptionsExt as _;
    let flags = rustix::fs::OFlags::DIRECT.bits().cast_signed();
    OpenOptions::new().read(true).write(true).custom_flags(flags).open(path).ok()
}

#[cfg(any(not(target_os = "linux"), portable))]
const fn open_direct(_: &Path) -> Option<File> {
    None
}

impl LogFile for RealFile {
    fn size(&self) -> Result<u64, Error> {
        let metadata = self.file.metadata().map_err(io_error("tell the length of", &self.path))?;
        Ok(metadata.len())
    }

    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> Result<(), Error> {
        self.file.read_exact_at(buffer, offset).map_err(io_error("read", &self.path))
    }

    fn write_at(&self, offset: u64, bytes: &[u8]) -> Result<(), Error> {
        let is_whole = bytes.len().is_multiple_of(DIRECT_BLOCK)
            && offset.is_multiple_of(disk_length(DIRECT_BLOCK));
        match &self.direct {
            Some(direct) if is_whole => direct.write_at(offset, bytes),
            Some(_) | None => self.file.write_all_at(bytes, offset),
        }
        .map_err(io_error("write to", &self.path))
    }

    fn sync(&self) -> Result<(), Error> {
        self.file.sync_data().map_err(io_error("sync", &self.path))
    }
}
