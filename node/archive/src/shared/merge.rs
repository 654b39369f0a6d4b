//! Makes one shared pack of those of some minutes, with the sections of each table joined. So a reader opens few directories, and
//! the roll-up of a table fetches few frames.
//!
//! A pack is deleted only after a new process could read all of the pack that replaces it. Two nodes may merge at the same time.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures_util::future::join_all;
use stator_model::{TableId, UnixMillis, planted};

use crate::archive::AT_ONCE;
use crate::join::Joining;
use crate::log::{FoundPack, FoundSection};
use crate::object::{Draft, Object};
use crate::{Archive, Error, names};

/// How long a pack stays after it was merged. A reader that needs it later makes a new plan. Longer would lengthen each listing.
const REPLACED_MILLIS: u64 = 10 * 60 * 1000;
/// The most packs that become one: their directories take more memory than their bytes.
const MOST_PACKS: usize = 512;

/// The last parts of the names of the packs that a merged pack replaces. Its content has a line for each.
pub(super) fn replaced_by(merged: &Object) -> impl Iterator<Item = String> {
    str::from_utf8(&merged.content).unwrap_or_default().lines().map(str::to_owned)
}

impl Archive {
    /// Merges the shared packs of this cluster, and deletes those that were merged before.
    ///
    /// # Errors
    /// If the store fails. After a damaged pack it goes on with the others, and returns that error in the end.
    pub async fn merge_shared(&self, now: UnixMillis) -> Result<(), Error> {
        let (merged, mut small) = self.list_shared(self.cluster()).await?;
        let (reader, mut damage) = (self.verifier().0, Ok(()));
        for pack in merged.iter().rev() {
            if small.iter().any(|it| it.says.touches(pack.says)) {
                match reader.remove_replaced(pack, &mut small, now).await {
                    Err(error) if error.unreadable().is_some() => damage = Err(error),
                    done => done?,
                }
            }
        }
        for batch in batches(small, self.sizes.rolled as u64) {
            let mut packs = Vec::new();
            for some in batch.chunks(AT_ONCE) {
                let mut reads = Vec::new();
                for pack in some {
                    reads.push(self.open_whole(&pack.listed));
                }
                for read in join_all(reads).await {
                    match read {
                        Err(error) if error.unreadable().is_some() => damage = Err(error),
                        read => packs.push(Arc::new(read?)),
                    }
                }
            }
            if packs.len() > 1 {
                self.merge(&packs).await?;
            }
        }
        damage
    }

    /// Takes the packs that a merged one replaces out of `small`, and deletes them if it is time.
    async fn remove_replaced(
        &self,
        merged: &FoundPack,
        small: &mut Vec<FoundPack>,
        now: UnixMillis,
    ) -> Result<(), Error> {
        let replaced: BTreeSet<_> = replaced_by(&self.open(&merged.listed.name).await?).collect();
        let is_replaced = |pack: &FoundPack| {
            replaced.contains(names::last(&pack.listed.name))
                || planted!(LatePackMergedAway) && pack.says.until <= merged.says.until
        };
        if now.0 >= merged.listed.stored.0 + REPLACED_MILLIS && small.iter().any(is_replaced) {
            // It is the only copy from now on.
            self.open_whole(&merged.listed).await?;
            for pack in &*small {
                if is_replaced(pack) {
                    self.bucket().delete(&pack.listed.name).await?;
                }
            }
        }
        small.retain(|pack| !is_replaced(pack));
        Ok(())
    }

    async fn merge(&self, packs: &[Arc<Object>]) -> Result<(), Error> {
        let mut tables: BTreeMap<TableId, Vec<FoundSection>> = BTreeMap::new();
        for found in packs.iter().flat_map(FoundSection::all_of) {
            if let Some(table) = found.section.table {
                tables.entry(table).or_default().push(found);
            }
        }
        let replaced: Vec<_> = packs.iter().map(|pack| names::last(&pack.name)).collect();
        let mut merged = Draft::of(replaced.join("\n").into());
        for (table, sections) in tables {
            let mut joining = Joining::new(sections);
            while let Some(share) = joining.next(self).await? {
                merged.append(table, share);
            }
        }
        self.put_shares(merged, true).await
    }
}

/// Groups packs that end in the same hour, up to about so many bytes. Those that are alone in their groups are left out.
fn batches(mut packs: Vec<FoundPack>, most_bytes: u64) -> Vec<Vec<FoundPack>> {
    packs.sort_by_key(|pack| pack.says.until);
    let mut batches: Vec<Vec<FoundPack>> = Vec::new();
    for pack in packs {
        let takes_it = |batch: &&mut Vec<FoundPack>| {
            batch.first().is_some_and(|first| first.says.hour() == pack.says.hour())
                && batch.len() < MOST_PACKS
                && batch.iter().map(|it| it.listed.bytes).sum::<u64>() < most_bytes
        };
        match batches.last_mut().filter(takes_it) {
            Some(batch) => batch.push(pack),
            None => batches.push(vec![pack]),
        }
    }
    batches.retain(|batch| batch.len() > 1);
    batches
}
