//! Finds the shares of a table.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures_util::future::join_all;
use stator_model::{ArchivedTable, ClusterId};

use super::Cache;
use super::merge::replaced_by;
use crate::archive::lock;
use crate::log::FoundPack;
use crate::names::{self, PackName};
use crate::object::Object;
use crate::{Archive, Error};

/// Directories that are fetched side by side. Each plan waits for those of the last minutes, from all nodes.
const AT_ONCE: usize = 32;
/// Bytes that are asked for first: all of a pack with a few small changes of some hundred tables.
const FIRST_BYTES: usize = 64 << 10;

/// Shared packs, each with what was taken from it, or with its damage.
pub(super) type Taken<T> = Vec<(FoundPack, Result<T, Error>)>;

impl Archive {
    /// Frees the memory of the shared packs that were read.
    pub fn clear_cache(&self) {
        *lock(&self.cache) = Cache::default();
    }

    /// The shares of a table, and all shared packs that cannot be read: any of them may have one.
    pub(crate) async fn shares(&self, table: &ArchivedTable) -> Result<Vec<FoundPack>, Error> {
        let share_of = |pack: &Object| {
            let share = pack.share(table.id);
            share.as_ref().and_then(|it| self.avoided(&it.identity())).map_or(Ok(share), Err)
        };
        let found = |(pack, share): (FoundPack, Result<Option<Object>, Error>)| {
            let share = share.transpose()?.map(Arc::new);
            let says = share.as_ref().ok().and_then(|it| PackName::spanning(it.extents(), false));
            let says = says.unwrap_or(PackName { is_rolled: false, ..pack.says });
            Some(FoundPack { says, share: Some(share), ..pack })
        };
        let mut packs = self.take_from_shared(table.cluster, &share_of).await?;
        let is_deleted = |(pack, share): &(FoundPack, Result<_, _>)| matches!(share, Err(Error::Missing(name)) if *name == pack.listed.name);
        // A later listing has what replaced it.
        if packs.iter().any(is_deleted) {
            packs = self.take_from_shared(table.cluster, &share_of).await?;
        }
        Ok(packs.into_iter().filter_map(found).collect())
    }

    /// Applies `take` to each shared pack of a cluster that is not replaced. A merged pack for which it fails replaces none.
    pub(super) async fn take_from_shared<T>(
        &self,
        cluster: ClusterId,
        take: &impl Fn(&Object) -> Result<T, Error>,
    ) -> Result<Taken<T>, Error> {
        let (merged, mut small) = self.list_shared(cluster).await?;
        // Readers of other tables wait, and then find the packs in the cache.
        let _turn = self.filling_cache.lock().await;
        let mut replaced = BTreeSet::new();
        let note = |pack: &Object| take(pack).inspect(|_| replaced.extend(replaced_by(pack)));
        let mut taken = self.take_from(merged, note).await?;
        small.retain(|pack| !replaced.contains(names::last(&pack.listed.name)));
        let live = taken.iter().map(|(pack, _)| pack).chain(&small);
        let live: BTreeSet<_> = live.map(|pack| pack.listed.name.as_str()).collect();
        lock(&self.cache).retain(|name| live.contains(name));
        taken.extend(self.take_from(small, take).await?);
        Ok(taken)
    }

    /// The merged packs of a cluster, and its other shared packs.
    pub(super) async fn list_shared(
        &self,
        cluster: ClusterId,
    ) -> Result<(Vec<FoundPack>, Vec<FoundPack>), Error> {
        let packs = self.list_packs(&names::shared_log(cluster)).await?;
        Ok(packs.into_iter().partition(|pack| pack.says.is_rolled))
    }

    async fn take_from<T>(
        &self,
        packs: Vec<FoundPack>,
        mut take: impl FnMut(&Object) -> Result<T, Error>,
    ) -> Result<Taken<T>, Error> {
        let mut taken = Vec::new();
        for some in packs.chunks(AT_ONCE) {
            let mut reads = Vec::new();
            for pack in some {
                reads.push(self.open_cached(&pack.listed.name));
            }
            for read in join_all(reads).await {
                match read {
                    Err(error) if error.unreadable().is_none() => return Err(error),
                    read => taken.push(read.and_then(|pack| take(&pack))),
                }
            }
        }
        Ok(packs.into_iter().zip(taken).collect())
    }

    async fn open_cached(&self, name: &str) -> Result<Arc<Object>, Error> {
        if let Some(pack) = lock(&self.cache).get(name) {
            return Ok(pack);
        }
        let pack = Arc::new(self.open_with(name, FIRST_BYTES).await?);
        lock(&self.cache).insert(&pack);
        Ok(pack)
    }
}
