//! Syncs a small file once a second. So the pace of a disk is known without writes, and is measured alike on all nodes.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::thread;
use std::time::Duration;

use stator_replica::health::DiskPace;

use crate::clock;
use crate::workload::{Part, Workload};

const EVERY: Duration = Duration::from_secs(1);

/// See the module. Its thread ends when this is dropped. Nothing waits for that, for its sync may hang.
pub(super) struct Probe(Arc<Shared>);

#[derive(Default)]
struct Shared {
    /// Since the last sync. A node without others never asks.
    is_asked: AtomicBool,
    calls: Part,
    last_sync: Mutex<Duration>,
}

impl Probe {
    /// In a file without a name.
    pub(super) fn start(folder: &Path) -> io::Result<Self> {
        let shared = Arc::<Shared>::default();
        let (folder, seen) = (folder.to_owned(), Arc::downgrade(&shared));
        thread::Builder::new().name("probe".to_owned()).spawn(move || run(&folder, &seen))?;
        Ok(Self(shared))
    }

    /// By the probe, and by the calls for which clients wait.
    pub(super) fn pace(&self, workload: &Workload, now: Duration) -> DiskPace {
        self.0.is_asked.store(true, Ordering::Relaxed);
        let calls = workload.disk_calls().map(|(_, since)| since);
        let oldest = calls.into_iter().chain([self.0.calls.at_disk_since()]).flatten().min();
        DiskPace {
            waiting: oldest.map_or(Duration::ZERO, |since| now.saturating_sub(since)),
            last_sync: *self.0.last_sync.lock().unwrap_or_else(PoisonError::into_inner),
        }
    }
}

fn run(folder: &Path, shared: &Weak<Shared>) {
    let mut file = None;
    while let Some(shared) = shared.upgrade() {
        let began = clock::running();
        // A disk that is full or fails is noticed by the log and the store.
        if shared.is_asked.swap(false, Ordering::Relaxed)
            && shared.calls.at_disk(began, || sync(folder, &mut file)).is_ok()
        {
            let took = clock::running().saturating_sub(began);
            *shared.last_sync.lock().unwrap_or_else(PoisonError::into_inner) = took;
        }
        drop(shared);
        thread::park_timeout(EVERY);
    }
}

fn sync(folder: &Path, file: &mut Option<File>) -> io::Result<()> {
    let file = match file {
        Some(file) => file,
        None => file.insert(tempfile::tempfile_in(folder)?),
    };
    file.write_all_at(&[1; 4096], 0)?;
    file.sync_data()
}
