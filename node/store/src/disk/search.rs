//! Finding the table file behind a failure.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use fjall::{AbstractTree, Keyspace, LsmError};
use rustix::io::Errno;

use super::tables;
use crate::Error;
use crate::error::{Damage, EngineFailure};

/// How much is read to find out why a worker failed: seconds, in which the process that is about to end
/// does not answer.
const MOST_READ: u64 = 4 << 30;

/// The table files that are known to be damaged, and where. Not on disk: a start looks anew. Until then fjall neither changes a table
/// file nor uses its name again.
#[derive(Debug, Default)]
pub(super) struct Search {
    damaged: Mutex<BTreeMap<PathBuf, u64>>,
    /// Held while files are read for a failure, so that many reads that fail at once search once.
    searching: Mutex<()>,
}

impl Search {
    /// The error of a read of keys from `first` to `last`, or to the last of all: it names the damaged
    /// table, if one is.
    pub(super) fn explain(
        &self,
        keyspace: &Keyspace,
        first: &[u8],
        last: Option<&[u8]>,
        failure: fjall::Error,
    ) -> Error {
        if let fjall::Error::Io(error) | fjall::Error::Storage(LsmError::Io(error)) = &failure
            && !is_damage(error)
        {
            return Error::read(failure);
        }
        let version = keyspace.tree.current_version();
        let covering = version.iter_tables().filter(|table| {
            let range = &table.metadata.key_range;
            last.is_none_or(|last| **range.min() <= *last) && **range.max() >= *first
        });
        let mut files: Vec<_> = covering.map(|table| table.path.to_path_buf()).collect();
        let _searching = self.searching.lock().unwrap_or_else(PoisonError::into_inner);
        files.sort_by_key(|file| !self.is_damaged(file));
        let found = files.into_iter().find_map(|file| Some((self.check(&file).ok()??, file)));
        let source = EngineFailure(failure);
        match found {
            Some((offset, file)) => Error::Unreadable { file, offset, source },
            None => Error::Engine(source),
        }
    }

    /// The error of a write or sync. If it was refused because a worker of fjall has failed before, and
    /// that because a table which it compacts is damaged, it names the table: fjall only says that a
    /// worker failed.
    pub(super) fn explain_write(&self, keyspaces: &[Keyspace], failure: fjall::Error) -> Error {
        let by_worker = matches!(failure, fjall::Error::Poisoned);
        let damaged = by_worker.then(|| self.damaged_table(keyspaces)).flatten();
        damaged.unwrap_or_else(|| Error::write(failure))
    }

    fn damaged_table(&self, keyspaces: &[Keyspace]) -> Option<Error> {
        let mut left = MOST_READ;
        for keyspace in keyspaces {
            for table in keyspace.tree.current_version().iter_tables() {
                left = left.checked_sub(table.metadata.file_size)?;
                let file = table.path.to_path_buf();
                if let Ok(Some(offset)) = self.check(&file) {
                    return Some(Error::Damage { file, offset, problem: Damage::Checksum });
                }
            }
        }
        None
    }

    /// Where a file is damaged. Reads all of it, unless that is known. The caller holds a version that has the file.
    pub(super) fn check(&self, file: &Path) -> io::Result<Option<u64>> {
        if let Some(known) = self.damaged().get(file) {
            return Ok(Some(*known));
        }
        let found = match tables::first_misfit(file) {
            Err(error) if is_damage(&error) => Some(0),
            read => read?,
        };
        self.damaged().extend(found.map(|offset| (file.to_path_buf(), offset)));
        Ok(found)
    }

    pub(super) fn is_damaged(&self, file: &Path) -> bool {
        self.damaged().contains_key(file)
    }

    /// Whether any file is known to be damaged.
    pub(super) fn has_found(&self) -> bool {
        !self.damaged().is_empty()
    }

    /// Forgets all files but these.
    pub(super) fn retain(&self, is_kept: impl Fn(&Path) -> bool) {
        self.damaged().retain(|file, _| is_kept(file));
    }

    fn damaged(&self) -> MutexGuard<'_, BTreeMap<PathBuf, u64>> {
        self.damaged.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Whether a failure says something about the file, and not about the process, such as that it has too many files open.
fn is_damage(error: &io::Error) -> bool {
    use io::ErrorKind::{InvalidData, InvalidInput, NotFound, UnexpectedEof};
    match Errno::from_io_error(error) {
        Some(Errno::IO | Errno::BADMSG) | None => true,
        Some(_) => matches!(error.kind(), NotFound | UnexpectedEof | InvalidData | InvalidInput),
    }
}
