//! Finding the table file behind a failure.

use std::collections::BTreeMap;
use std::io;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use fjall::{AbstractTree, Keyspace, LsmError};
use rustix::io::Errno;

use super::tables;
use crate::Error;
use crate::error::EngineFailure;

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

    /// Whether a table in these levels is damaged. Reads all tables up to the first that is.
    pub(super) fn finds_in(&self, keyspace: &Keyspace, levels: RangeInclusive<usize>) -> bool {
        first_in(keyspace, levels, |file| self.check(file).ok()?).is_some()
    }

    /// The first table in these levels that is known to be damaged, and where.
    pub(super) fn known_in(
        &self,
        keyspace: &Keyspace,
        levels: RangeInclusive<usize>,
    ) -> Option<(PathBuf, u64)> {
        let known = |file: &Path| self.damaged().get(file).copied();
        self.has_found().then(|| first_in(keyspace, levels, known))?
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

fn first_in(
    keyspace: &Keyspace,
    levels: RangeInclusive<usize>,
    damage: impl Fn(&Path) -> Option<u64>,
) -> Option<(PathBuf, u64)> {
    let version = keyspace.tree.current_version();
    let runs = levels.filter_map(|at| version.level(at)).flat_map(|level| level.iter());
    let mut tables = runs.flat_map(|run| run.iter());
    tables.find_map(|table| damage(&table.path).map(|offset| (table.path.to_path_buf(), offset)))
}

/// Whether a failure says something about the file, and not about the process, such as that it has too many files open.
fn is_damage(error: &io::Error) -> bool {
    use io::ErrorKind::{InvalidData, InvalidInput, NotFound, UnexpectedEof};
    match Errno::from_io_error(error) {
        Some(Errno::IO | Errno::BADMSG) | None => true,
        Some(_) => matches!(error.kind(), NotFound | UnexpectedEof | InvalidData | InvalidInput),
    }
}
