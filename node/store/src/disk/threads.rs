//! The threads of a store, beside the one with which fjall flushes. They end with it.

use std::io;
use std::sync::Arc;
use std::thread::{self, JoinHandle};

use super::deleted::Deleted;
use super::merges::{self, Role};
use super::{Store, compactions, upkeep};
use crate::Result;

/// See the module.
pub(super) struct Threads {
    store: Arc<Store>,
    handles: Vec<JoinHandle<()>>,
}

impl Threads {
    pub(super) fn start(store: &Arc<Store>, deleted: Deleted) -> io::Result<Self> {
        let mut threads = Self { store: Arc::clone(store), handles: Vec::new() };
        let merger = |role| threads.spawn("store-merge", move |store| merges::run(store, role));
        let mergers = Role::ALL.into_iter().map(merger).collect::<io::Result<_>>()?;
        store.merges.threads.get_or_init(|| mergers);
        let compactions = threads.spawn("store-estimate", compactions::run)?;
        store.compactions.thread.get_or_init(|| compactions);
        threads.spawn("store-upkeep", |store| upkeep::run(store, deleted))?;
        Ok(threads)
    }

    /// A failure of the work is the end of all writes.
    fn spawn(
        &mut self,
        name: &str,
        work: impl FnOnce(&Store) -> Result<()> + Send + 'static,
    ) -> io::Result<thread::Thread> {
        let store = Arc::clone(&self.store);
        let run = move || work(&store).unwrap_or_else(|error| store.fail(error));
        let handle = thread::Builder::new().name(name.to_owned()).spawn(run)?;
        let thread = handle.thread().clone();
        self.handles.push(handle);
        Ok(thread)
    }
}

impl Drop for Threads {
    fn drop(&mut self) {
        self.store.pace.close();
        for handle in self.handles.drain(..) {
            handle.thread().unpark();
            let _ = handle.join();
        }
    }
}
