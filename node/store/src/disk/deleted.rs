//! Gives the space of deleted tables and journals back little by little.
//!
//! A file's space is freed when its last name and its last descriptor have gone, and a disk that discards takes a millisecond for
//! each megabyte or two. fjall deletes tables while it holds a lock that commits need, and a journal of 64 MB holds up the log's
//! sync. So files that fjall is about to delete are kept open here, and cut step by step once they have no name.
//!
//! Nothing rests on this: a file that is missed is freed at once.

use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use fjall::{AbstractTree as _, Keyspace};

use super::sealed::Note;
use crate::journal;

/// So many bytes are freed at a time.
const STEP: u64 = 1024 * 1024;
/// No more files are kept open. A table of many gigabytes that is dropped is freed at once.
const MOST_OPEN: usize = 128;
/// With fewer free bytes a start may need the space of outdated files at once.
const AMPLE_SPACE: u64 = 8 << 30;

/// See the module.
pub(super) struct Deleted {
    directory: PathBuf,
    note: Arc<Note>,
    /// For each keyspace, the version that was seen last, and its tables.
    seen: Vec<(Option<u64>, BTreeSet<Arc<PathBuf>>)>,
    /// Files that are not needed any more, or soon.
    doomed: Vec<(PathBuf, File)>,
    /// Files without a name, and how long they still are.
    nameless: Vec<(File, u64)>,
}

impl Deleted {
    pub(super) fn new(directory: &Path, note: Arc<Note>) -> Self {
        let (seen, doomed, nameless) = Default::default();
        Self { directory: directory.to_owned(), note, seen, doomed, nameless }
    }

    /// Opens the files that fjall is going to delete when it opens the store. A kill during a merge leaves gigabytes of them.
    pub(super) fn keep_outdated(&mut self, files: &[PathBuf], free_bytes: u64) {
        if free_bytes >= AMPLE_SPACE {
            let is_large = |file: &&PathBuf| file.metadata().is_ok_and(|about| about.len() > STEP);
            files.iter().filter(is_large).for_each(|file| self.keep(file));
        }
    }

    /// Opens the tables that merges have replaced since the last call, and finds the files that have lost their names. Returns whether
    /// the tables of a keyspace have changed.
    pub(super) fn look(&mut self, keyspaces: &[Keyspace]) -> bool {
        self.seen.resize_with(keyspaces.len(), Default::default);
        let (mut replaced, mut has_changed) = (Vec::new(), false);
        for (keyspace, (id, tables)) in keyspaces.iter().zip(&mut self.seen) {
            let version = keyspace.tree.current_version();
            if id.replace(version.id()) != Some(version.id()) {
                let now = version.iter_tables().map(|table| Arc::clone(&table.path)).collect();
                replaced.extend(
                    std::mem::replace(tables, now).into_iter().filter(|old| !tables.contains(old)),
                );
                has_changed = true;
            }
        }
        replaced.iter().for_each(|table| self.keep(table));
        // A journal is deleted after a flush, and sealed before one.
        if has_changed {
            let journals = journal::list(&self.directory).unwrap_or_default();
            journals.iter().for_each(|journal| self.keep(&journal.path));
        }
        let gone = self.doomed.extract_if(.., |(path, file)| !is_at(path, file).unwrap_or(false));
        let gone: Vec<_> = gone.filter_map(|(path, file)| nameless(&path, file).ok()?).collect();
        if !gone.is_empty() {
            // IMPORTANT: a journal that was opened to be noted must not end early.
            self.note.wait_for_readers();
            self.nameless.extend(gone);
        }
        has_changed
    }

    /// What is left to cut.
    pub(super) fn nameless_bytes(&self) -> u64 {
        self.nameless.iter().map(|(_, length)| length).sum()
    }

    /// Frees some bytes. Returns whether there were any.
    pub(super) fn step(&mut self) -> bool {
        let Some((file, length)) = self.nameless.pop() else { return false };
        if length > STEP && file.set_len(length - STEP).is_ok() {
            self.nameless.push((file, length - STEP));
        }
        true
    }

    fn keep(&mut self, path: &Path) {
        let has_room = self.doomed.len() + self.nameless.len() < MOST_OPEN;
        if has_room
            && self.doomed.iter().all(|(kept, _)| kept != path)
            && let Ok(file) = File::options().write(true).open(path)
        {
            self.doomed.push((path.to_owned(), file));
        }
    }
}

/// Whether the file still has this name. After a start, a new table may get that of an unfinished one.
fn is_at(path: &Path, file: &File) -> io::Result<bool> {
    Ok(path.metadata()?.ino() == file.metadata()?.ino())
}

/// The file that was at this path and its length, if it may be cut. fjall deletes a table when its last reader has ended.
fn nameless(path: &Path, file: File) -> io::Result<Option<(File, u64)>> {
    let about = file.metadata()?;
    // A copy of the directory may have a link to it.
    if about.nlink() > 0 {
        return Ok(None);
    }
    // IMPORTANT: else a power loss could bring its name back, with a part of it.
    File::open(path.parent().ok_or(io::ErrorKind::NotFound)?)?.sync_all()?;
    Ok(Some((file, about.len())))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn a_file_is_cut_only_when_it_has_no_name_left() {
        let folder = tempfile::tempdir().expect("a folder can be made");
        let note = Note::new(folder.path(), Vec::new()).expect("there is nothing to note");
        let mut deleted = Deleted::new(folder.path(), Arc::new(note));
        let paths = ["kept", "linked", "deleted"].map(|name| folder.path().join(name));
        let files = paths.each_ref().map(|path| {
            let file = File::create(path).expect("a file can be made");
            file.set_len(2 * STEP + 1).expect("there is room");
            deleted.keep(path);
            file
        });
        fs::hard_link(&paths[1], folder.path().join("copy")).expect("a link can be made");
        paths[1..].iter().for_each(|path| fs::remove_file(path).expect("it is there"));
        deleted.look(&[]);
        let mut lengths = Vec::new();
        while deleted.step() {
            lengths.push(
                files.each_ref().map(|file| file.metadata().expect("it is open").len() / STEP),
            );
        }
        assert_eq!(lengths, [[2, 2, 1], [2, 2, 0], [2, 2, 0]]);
        assert_eq!(deleted.doomed.len(), 1);
    }

    #[test]
    fn an_outdated_file_is_cut_if_space_is_ample_and_a_new_one_of_its_name_is_not() {
        for (free_bytes, left) in [(AMPLE_SPACE, STEP), (AMPLE_SPACE - 1, 3 * STEP)] {
            let folder = tempfile::tempdir().expect("a folder can be made");
            let note = Note::new(folder.path(), Vec::new()).expect("there is nothing to note");
            let mut deleted = Deleted::new(folder.path(), Arc::new(note));
            let path = folder.path().join("table");
            let create = || {
                let file = File::create(&path).expect("a file can be made");
                file.set_len(3 * STEP).expect("there is room");
                file
            };
            let old = create();
            deleted.keep_outdated(std::slice::from_ref(&path), free_bytes);
            fs::remove_file(&path).expect("it is there");
            let new = create();
            deleted.look(&[]);
            while deleted.step() {}
            let lengths = [old, new].map(|file| file.metadata().expect("it is open").len());
            assert_eq!(lengths, [left, 3 * STEP]);
        }
    }
}
