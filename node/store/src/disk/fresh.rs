//! Makes an empty store quickly.
//!
//! fjall syncs some twenty times for each keyspace that it makes: 0.1 seconds on a fast disk, which a test suite waits for at each start. So
//! an empty store is made in memory, where syncing costs nothing, and copied.

use std::fs::{self, File};
use std::io::{self, Read as _, Write as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::thread;

use super::Options;
use super::format::{self, Format};
use super::open::create;
use crate::Result;

/// A file system in memory, where there is one.
const MEMORY: &str = "/dev/shm";
/// Files are synced by so many threads: the file system then commits several at once.
const THREADS: usize = 8;
/// What `st_blocks` counts.
const BLOCK: u64 = 512;

/// Makes a store in this empty directory and says what it is; `None` if it has to be made the slow way.
///
/// IMPORTANT: `format` is written last, when all else is durable. A directory without it is begun anew.
pub(super) fn make(path: &Path, options: &Options) -> Result<Option<Format>> {
    let Some((format, files)) = copied(path, options) else {
        format::clear_unfinished(path)?;
        return Ok(None);
    };
    sync(&files).map_err(|error| crate::Error::io("syncing", path, error))?;
    format::write(path, &format)?;
    Ok(Some(format))
}

/// What was copied to `path`, files and folders. Whatever is in the way, the slow way says it better.
fn copied(path: &Path, options: &Options) -> Option<(Format, Vec<PathBuf>)> {
    let made = tempfile::Builder::new().prefix("stator-").tempdir_in(MEMORY).ok()?;
    let (db, keyspaces) =
        create(made.path(), options, (&Default::default(), &Default::default())).ok()?;
    let format = Format { keyspaces: keyspaces.iter().map(|keyspace| keyspace.id()).collect() };
    // Ends its threads, which may still write.
    drop((keyspaces, db));
    format::remove_outdated(made.path(), &format).ok()?;
    let mut files = vec![path.to_path_buf()];
    copy(made.path(), path, &mut files).ok()?;
    Some((format, files))
}

fn copy(from: &Path, to: &Path, copied: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let copy = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            fs::create_dir(&copy)?;
            self::copy(&entry.path(), &copy, copied)?;
        } else {
            copy_file(&entry.path(), &copy)?;
        }
        copied.push(copy);
    }
    Ok(())
}

/// A journal has room for much and next to nothing in it: the rest stays a hole.
fn copy_file(from: &Path, to: &Path) -> io::Result<()> {
    let from = File::open(from)?;
    let held = from.metadata()?;
    let mut to = File::create(to)?;
    let mut bytes = Vec::new();
    from.take(held.blocks() * BLOCK).read_to_end(&mut bytes)?;
    to.write_all(&bytes)?;
    to.set_len(held.len())
}

fn sync(files: &[PathBuf]) -> io::Result<()> {
    let sync = |files: &[PathBuf]| files.iter().try_for_each(|file| File::open(file)?.sync_all());
    thread::scope(|scope| {
        let parts = files.chunks(files.len().div_ceil(THREADS));
        let threads: Vec<_> = parts.map(|part| scope.spawn(move || sync(part))).collect();
        let mut ended = threads.into_iter().map(|thread| thread.join());
        ended.try_for_each(|it| it.unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
    })
}
