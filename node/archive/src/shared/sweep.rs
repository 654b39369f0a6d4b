//! Deletes the shared packs of which no table needs its share any more.

use std::collections::{BTreeMap, BTreeSet};

use stator_model::{TableId, UnixMillis, planted};

use crate::object::Object;
use crate::{Archive, Error, GRACE_MILLIS, Listed, names};

/// The shares that roll-ups have just found in the packs of their tables. Make a new one for each round.
#[derive(Debug, Default)]
pub struct RolledShares(BTreeMap<String, BTreeSet<TableId>>);

impl RolledShares {
    pub(crate) fn insert(&mut self, pack: String, table: TableId) {
        self.0.entry(pack).or_default().insert(table);
    }

    fn contains(&self, pack: &str, table: TableId) -> bool {
        self.0.get(pack).is_some_and(|it| it.contains(&table) || planted!(SharedPackSweptEarly))
    }
}

impl Archive {
    /// Deletes each shared pack of this cluster whose shares are all rolled up, or of tables of which nothing is needed.
    ///
    /// # Errors
    /// If the store fails. A damaged pack stays while it may be needed, for it may be repaired; its error is returned in the end.
    pub async fn sweep_shared(
        &self,
        rolled: &RolledShares,
        is_needed: impl Fn(TableId) -> bool,
        now: UnixMillis,
    ) -> Result<(), Error> {
        let unrolled = |pack: &Object| {
            let tables = pack.sections.iter().filter_map(|section| section.table);
            Ok(tables.filter(|table| !rolled.contains(&pack.name, *table)).collect::<Vec<_>>())
        };
        let mut damage = None;
        for (pack, tables) in self.take_from_shared(self.cluster(), &unrolled).await? {
            let Listed { name, stored, .. } = &pack.listed;
            let is_old = now.0 >= stored.0 + GRACE_MILLIS;
            match tables.map(|all| all.into_iter().find(|table| !is_old || is_needed(*table))) {
                Ok(None) => self.bucket().delete(name).await?,
                Ok(Some(table)) => damage = self.avoided(&names::share(name, table)).or(damage),
                Err(error) => damage = Some(error),
            }
        }
        damage.map_or(Ok(()), Err)
    }
}
