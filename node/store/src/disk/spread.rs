//! Has the tables that fjall writes reach the disk little by little.
//!
//! fjall writes a table of many megabytes and syncs it at its end, which keeps the disk busy for as long as all of it takes.
//! The sync of the log stands in the same queue, and clients wait for that one. Here a table is synced whenever it has grown
//! by [`STEP`], so that nothing waits for more at once.
//!
//! Nothing rests on this: what goes wrong here costs time, and fjall syncs every table itself in any case. Only Linux has it.

use std::collections::HashMap;
use std::ffi::OsStr;
use std::fs::File;
use std::mem::MaybeUninit;
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::{self, JoinHandle};

use rustix::fs::inotify::{self, CreateFlags, ReadFlags, Reader, WatchFlags};
use rustix::io::Errno;

/// So many bytes go to the disk at a time: some milliseconds.
const STEP: u64 = 1024 * 1024;
/// Room for many events.
const BUFFER: usize = 16 * 1024;

/// Ends with its store.
pub(super) struct Spread {
    events: Arc<OwnedFd>,
    folders: Vec<i32>,
    thread: Option<JoinHandle<()>>,
}

/// A table that is being written.
struct Table {
    file: File,
    synced: u64,
}

impl Spread {
    /// Follows the tables in these folders; `None` if the system does not let us.
    pub(super) fn start(folders: impl Iterator<Item = PathBuf>) -> Option<Self> {
        let events = Arc::new(inotify::init(CreateFlags::CLOEXEC).ok()?);
        let what = WatchFlags::MODIFY | WatchFlags::CLOSE_WRITE;
        let watch = |path: PathBuf| Some((inotify::add_watch(&*events, &path, what).ok()?, path));
        let folders: HashMap<i32, PathBuf> = folders.filter_map(watch).collect();
        let watched = folders.keys().copied().collect();
        let followed = Arc::clone(&events);
        let thread = thread::Builder::new().name("spread".to_owned());
        let thread = thread.spawn(move || follow(&followed, folders)).ok()?;
        Some(Self { events, folders: watched, thread: Some(thread) })
    }
}

impl Drop for Spread {
    fn drop(&mut self) {
        // The thread gets an event for each, and ends with the last.
        for &folder in &self.folders {
            let _ = inotify::remove_watch(&*self.events, folder);
        }
        self.thread.take().map(JoinHandle::join);
    }
}

fn follow(events: &OwnedFd, mut folders: HashMap<i32, PathBuf>) {
    let mut buffer = [MaybeUninit::uninit(); BUFFER];
    let mut reader = Reader::new(events, &mut buffer);
    let mut tables: HashMap<PathBuf, Table> = HashMap::new();
    while !folders.is_empty() {
        let event = match reader.next() {
            Ok(event) => event,
            Err(Errno::INTR) => continue,
            Err(_) => return,
        };
        if event.events().contains(ReadFlags::QUEUE_OVERFLOW) {
            // The end of a table may be among what was missed. Held open, one that is deleted would keep its space.
            tables.clear();
            continue;
        }
        if event.events().contains(ReadFlags::IGNORED) {
            folders.remove(&event.wd());
            continue;
        }
        let Some((folder, name)) = folders.get(&event.wd()).zip(event.file_name()) else {
            continue;
        };
        let path = folder.join(OsStr::from_bytes(name.to_bytes()));
        if event.events().contains(ReadFlags::CLOSE_WRITE) {
            tables.remove(&path);
        } else {
            // It may be gone already.
            let _ = grown(&path, &mut tables);
        }
    }
}

/// Syncs a table if it has grown by much.
fn grown(path: &Path, tables: &mut HashMap<PathBuf, Table>) -> std::io::Result<()> {
    if !tables.contains_key(path) {
        tables.insert(path.to_owned(), Table { file: File::open(path)?, synced: 0 });
    }
    let Some(table) = tables.get_mut(path) else { return Ok(()) };
    let length = table.file.metadata()?.len();
    if length >= table.synced.saturating_add(STEP) {
        table.file.sync_data()?;
        table.synced = length;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    #[test]
    fn a_table_is_synced_in_steps_and_let_go_at_its_end() {
        let folder = tempfile::tempdir().expect("a folder can be made");
        let path = folder.path().join("1");
        let mut file = File::create(&path).expect("a file can be made");
        let mut tables = HashMap::new();
        let step = vec![7; usize::try_from(STEP).expect("a length")];
        for (bytes, synced) in [(10, 0), (step.len(), STEP + 10), (10, STEP + 10)] {
            file.write_all(&step[..bytes]).expect("it can be written");
            grown(&path, &mut tables).expect("it is there");
            assert_eq!(tables[&path].synced, synced);
        }
    }

    #[test]
    fn it_ends_with_its_store() {
        let folder = tempfile::tempdir().expect("a folder can be made");
        let spread = Spread::start([folder.path().to_owned()].into_iter()).expect("it starts");
        std::fs::write(folder.path().join("1"), "a table").expect("a file can be made");
        drop(spread);
    }
}
