//! All disks are put back from snapshots. **A past state writes and deletes nothing in the archive.**
//!
//! A seed repeats a run, so two worlds of one plan are equal when they come to rest. One goes on, and stands for the cluster after the
//! snapshot. The other gets its bucket, loses power, and starts again.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::FutureExt as _;
use stator_archive::Bucket;
use stator_catalog::ArchiveCommand;
use stator_coordinator::archive::backups::BackupOrder;
use stator_model::archive::DAY_MILLIS;
use stator_model::{BackupKind, DEFAULT_STORE, RecoveryDays};

use super::World;
use crate::client::{Ask, table_name};
use crate::owner::Wish;
use crate::plan::Loss;
use crate::trace::Trace;
use crate::violation::{Verdict, ensure};

const NAME: &str = "past state";

impl World<'_> {
    /// See the module.
    pub(super) fn put_disks_back(&mut self) -> Verdict {
        let mut later = World::new(self.plan, Trace::silent());
        later.live_until_snapshot()?;
        self.live_until_snapshot()?;
        later.outlive_snapshot()?;
        let archived = later.objects();
        self.replace_objects(&archived);

        // Else its processes would draw the ids of the later ones.
        self.random = later.random.fork();
        self.is_past = true;
        let days = self.random.below(3);
        self.skip(days * DAY_MILLIS);
        for _ in 0..self.random.within(1, 2) {
            (0..self.nodes.len()).for_each(|at| self.crash(at, Loss::Power));
            self.calm_down()?;
            self.settle()?;
            self.write_everywhere()?;
            self.ask_catalog_leader(Wish::Housekeeping)?;
            self.back_up()?;
        }
        let now = self.objects();
        let changed =
            now.keys().chain(archived.keys()).find(|it| now.get(*it) != archived.get(*it));
        ensure(changed.is_none(), NAME, || format!("it has changed the object {changed:?}"))?;
        let is_noted = self.catalog_at(0).is_some_and(|it| !it.later_claims().is_empty());
        ensure(is_noted, NAME, || "its catalog has not noted that".to_owned())
    }

    /// Ends at rest, with a table that is archived.
    fn live_until_snapshot(&mut self) -> Verdict {
        self.form()?;
        self.live()?;
        self.calm_down()?;
        self.settle()?;
        let at = self.draw_member();
        self.ask_at_rest(Ask::Create { name: 0, indexed: false }, at)?;
        self.settle()?;
        let (table, days) = (table_name(0), RecoveryDays::new(1));
        self.ask_catalog_leader(Wish::Command(ArchiveCommand::SetRecovery { table, days }))
    }

    /// Writes, and perhaps restarts a node and makes a backup.
    fn outlive_snapshot(&mut self) -> Verdict {
        if self.random.chance(1, 3) {
            let at = self.draw_member();
            self.crash(at, Loss::Process);
            self.calm_down()?;
            self.settle()?;
        }
        self.write_everywhere()?;
        self.settle()?;
        if self.random.chance(1, 2) { self.back_up() } else { Ok(()) }
    }

    fn back_up(&mut self) -> Verdict {
        let (table, name, store) = (table_name(0), "backup".to_owned(), DEFAULT_STORE.to_owned());
        let order = BackupOrder { table, name, kind: BackupKind::User, store, expires: None };
        self.ask_catalog_leader(Wish::Backup(order))
    }

    fn ask_catalog_leader(&mut self, wish: Wish) -> Verdict {
        self.settle()?;
        self.wish(self.leader_of_catalog().unwrap_or(0), wish);
        self.settle()
    }

    fn default_store(&self) -> Arc<dyn Bucket> {
        self.archived.as_ref().expect("its plan has an archive").stores.folder(DEFAULT_STORE)
    }

    fn objects(&self) -> BTreeMap<String, Bytes> {
        let bucket = self.default_store();
        let (mut objects, mut folders) = (BTreeMap::new(), vec![String::new()]);
        while let Some(folder) = folders.pop() {
            let below = at_once(bucket.folders(&folder));
            folders
                .extend(below.iter().map(|it| format!("{folder}/{it}").trim_matches('/').into()));
            for object in at_once(bucket.list(&folder)) {
                let bytes = at_once(bucket.get(&object.name, 0..object.bytes));
                objects.insert(object.name, bytes);
            }
        }
        objects
    }

    fn replace_objects(&self, objects: &BTreeMap<String, Bytes>) {
        let bucket = self.default_store();
        self.objects().keys().for_each(|name| at_once(bucket.delete(name)));
        objects.iter().for_each(|(name, bytes)| at_once(bucket.put(name, bytes.clone())));
    }
}

fn at_once<T>(request: stator_archive::Pending<'_, T>) -> T {
    request.now_or_never().and_then(Result::ok).expect("a bucket in memory answers at once")
}
