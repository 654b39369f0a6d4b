//! What the bucket keeps over time: the whole window of a table, and nothing that no restore reads.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::{Arc, Mutex, PoisonError};

use bytes::Bytes;
use stator_archive::{Bucket, GRACE_MILLIS, Listed, Pending};
use stator_catalog::Catalog;
use stator_model::archive::DAY_MILLIS;
use stator_model::{
    ArchivedTable, BackupState, DEFAULT_STORE, KeyRange, TableDescription, Timestamp, UnixMillis,
    Until,
};

use super::probes::broken;
use super::reading::{Reading, at_once};
use super::{NAME, Watch};
use crate::violation::{Verdict, ensure};

impl Watch {
    /// Reads the first moment of a window that the table's settings promise, and a random one.
    ///
    /// # Errors
    /// If one is refused.
    pub fn has_window(&mut self, table: &TableDescription, window: Range<UnixMillis>) -> Verdict {
        let (archive, table) = (self.open(DEFAULT_STORE), ArchivedTable::of(self.cluster, table));
        // The last seconds may not be closed yet.
        let (first, last) = (window.start.0 + 1, window.end.0 - 10_000);
        for moment in [first, self.random.within(first, last)] {
            let (until, promise) =
                (Timestamp::before(UnixMillis(moment)), format!("{window:?}: {moment}"));
            self.walk(&archive, (&table, KeyRange::ALL), Until::At(until), Some(promise))?;
        }
        Ok(())
    }

    /// Restores the start of a window, its end and all backups, and looks for objects that none of them has read.
    ///
    /// # Errors
    /// If there is one that is a day older than the window.
    pub fn keeps_nothing_else(
        &mut self,
        (catalog, table): (&Catalog, &TableDescription),
        from: UnixMillis,
    ) -> Verdict {
        let bucket = self.stores.folder(DEFAULT_STORE);
        let mut idle = at_once(bucket.list("")).unwrap_or_default();
        idle.retain(|it| it.stored.0 + DAY_MILLIS < from.0);
        if idle.is_empty() {
            return Ok(());
        }
        let watched = Arc::new(Watched { bucket, read: Mutex::default() });
        let through = (Arc::<Watched>::clone(&watched) as _, DEFAULT_STORE);
        let archive = self.stores.open_through(through, self.cluster, &mut self.random);
        let backups = catalog.backups().filter_map(|it| match it.state {
            BackupState::Available(until) => Some(until),
            BackupState::Begun | BackupState::Fixed(_) | BackupState::Failed(_) => None,
        });
        // Retention spares what has left the window a while ago.
        let start = Until::At(Timestamp::before(UnixMillis(from.0 - GRACE_MILLIS)));
        let table = ArchivedTable::of(self.cluster, table);
        for until in backups.chain([start, Until::End]) {
            Reading::walk(&archive, &table, KeyRange::ALL, until).map_err(broken)?;
        }
        let read = watched.read.lock().unwrap_or_else(PoisonError::into_inner);
        let has_items = |name: &str| ["/log/", "/parts/"].iter().any(|it| name.contains(it));
        idle.retain(|it| has_items(&it.name) && !read.contains(&it.name));
        ensure(idle.is_empty(), NAME, || format!("nothing from {from:?} on needs {idle:?}"))
    }
}

/// A bucket that notes what is read.
struct Watched {
    bucket: Arc<dyn Bucket>,
    read: Mutex<BTreeSet<String>>,
}

impl Bucket for Watched {
    fn put<'a>(&'a self, name: &'a str, bytes: Bytes) -> Pending<'a, ()> {
        self.bucket.put(name, bytes)
    }

    fn get<'a>(&'a self, name: &'a str, range: Range<u64>) -> Pending<'a, Bytes> {
        self.read.lock().unwrap_or_else(PoisonError::into_inner).insert(name.to_owned());
        self.bucket.get(name, range)
    }

    fn list<'a>(&'a self, folder: &'a str) -> Pending<'a, Vec<Listed>> {
        self.bucket.list(folder)
    }

    fn folders<'a>(&'a self, folder: &'a str) -> Pending<'a, Vec<String>> {
        self.bucket.folders(folder)
    }

    fn delete<'a>(&'a self, name: &'a str) -> Pending<'a, ()> {
        self.bucket.delete(name)
    }
}
