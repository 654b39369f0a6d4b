//! What holds of the model, and of the stores, once everything is healed.

use std::collections::BTreeMap;
use std::sync::Arc;

use stator_model::{Phase, Replication, TableDescription, TableId};
use stator_store::keys::Key;
use stator_store::{StoredItem, own_entries};

use super::membership::describe;
use super::writes::{Write, key_at};
use super::{Acknowledged, Made, Model, NAME, Slot, TABLE};
use crate::content::{KeyNumber, UNTIL};
use crate::invariants::agreement::Site;
use crate::violation::{Verdict, Violation, ensure};

impl Model {
    fn slots(&self, table: TableId) -> impl Iterator<Item = (&KeyNumber, &Slot)> {
        self.tables.get(&table).into_iter().flat_map(|table| &table.keys)
    }

    fn slot_of(&self, table: TableId, key: KeyNumber) -> Option<&Slot> {
        self.tables.get(&table)?.keys.get(&key)
    }

    /// Whether each of these tables has the last writes of all its members, or later ones.
    ///
    /// # Errors
    /// The first that it lacks.
    pub fn agree(&self, tables: &[Arc<TableDescription>]) -> Verdict {
        for (ours, theirs) in tables.iter().flat_map(|ours| tables.iter().map(move |it| (ours, it)))
        {
            if !ours.global().is_some_and(|members| has_peer(members, theirs.id)) {
                continue;
            }
            for (key, slot) in self.slots(theirs.id) {
                let Some(wanted) = &slot.last else { continue };
                let found = self.slot_of(ours.id, *key).and_then(|slot| slot.last.as_ref());
                let (rank, own) = (wanted.rank(theirs), found.map(|it| it.rank(ours)));
                let is_same = found.and_then(|it| it.item.as_ref()) == wanted.item.as_ref();
                let has_it = match own.as_ref().cmp(&Some(&rank)) {
                    std::cmp::Ordering::Greater => true,
                    std::cmp::Ordering::Equal => is_same,
                    // One that came after a tombstone was dropped needs none.
                    std::cmp::Ordering::Less => is_same && rank.is_delete,
                };
                ensure(has_it, NAME, || {
                    format!(
                        "{key:?} is {own:?} in {}, and {rank:?} in {}",
                        describe(ours),
                        describe(theirs)
                    )
                })?;
            }
        }
        Ok(())
    }

    /// A tombstone, or an item that has expired, if one of these tables still has any.
    pub fn leftover(&self, tables: &[Arc<TableDescription>]) -> Option<String> {
        tables.iter().find_map(|table| {
            let has_expired = |slot: &Slot| {
                let item = slot.last.as_ref().and_then(|last| last.item.as_ref());
                table.expiry_attribute().is_some() && item.is_some_and(|it| it.get(UNTIL).is_some())
            };
            let (key, _) =
                self.slots(table.id).find(|(_, it)| it.has_tombstone || has_expired(it))?;
            Some(format!("{key:?} has a tombstone, or has expired, in {}", describe(table)))
        })
    }

    /// Whether the nodes of a cluster at rest store what the model says, and no tombstone.
    ///
    /// # Errors
    /// If not.
    pub fn is_stored(&self, sites: &[Site<'_>]) -> Verdict {
        let broken = |error: &dyn std::fmt::Display| Violation::new(NAME, error.to_string());
        let catalog = sites.first().map(|(_, picture, _)| &picture.catalog);
        let Some((catalog, table)) = catalog.and_then(|it| Some((it, it.table_by_name(TABLE)?)))
        else {
            return Ok(());
        };
        let mut stored = BTreeMap::new();
        for partition in catalog.partitions_of(table.id) {
            // All replicas of a partition hold the same by now.
            let site = sites.iter().find_map(|(_, picture, engine)| {
                Some((picture.replicas.get(&partition.id)?, engine))
            });
            let Some((handle, engine)) = site else { continue };
            let view = engine.snapshot().map_err(|error| broken(&error))?;
            for entry in own_entries(&*view, handle.tablet(), (partition.id, &partition.range), &[])
            {
                let (key, value) = entry.map_err(|error| broken(&error))?;
                let key = Key::parse(&key).map_err(|error| broken(&error))?;
                ensure(!matches!(key, Key::Tombstone(_)), NAME, || format!("{key:?} is left"))?;
                if let Key::Item(location) = key {
                    let item = StoredItem::parse(value).map_err(|error| broken(&error))?;
                    let write = Write { stamp: item.header().stamp(), item: Some(item.to_item()) };
                    stored.insert(key_at(table, &location), write);
                }
            }
        }
        let writes =
            self.slots(table.id).filter_map(|(key, slot)| Some((*key, slot.last.clone()?)));
        let wanted: BTreeMap<_, _> = writes.filter(|(_, write)| write.item.is_some()).collect();
        ensure(stored == wanted, NAME, || format!("{stored:?} is stored instead of {wanted:?}"))
    }

    /// Whether all transactions of the tables that are left are done; and if members have waited for each other, whether those that
    /// stayed have got all writes.
    ///
    /// # Errors
    /// The first write that does not count.
    pub fn all_count(&self, tables: &[Arc<TableDescription>], have_waited: bool) -> Verdict {
        for table in tables {
            let known = self.tables.get(&table.id);
            let newest = known.map_or(table.version, |it| it.newest().version);
            for Acknowledged { versions, called, writes, .. } in
                self.transactions.iter().filter(|it| it.table == table.id)
            {
                let versions = *versions.start()..=newest;
                self.is_committed(&Acknowledged {
                    table: table.id,
                    versions,
                    called: *called,
                    writes: writes.clone(),
                })?;
            }
            if have_waited && self.has_stayed(table.id) {
                self.made.iter().try_for_each(|made| self.has_got(table, made))?;
            }
        }
        Ok(())
    }

    /// Whether no region has ever had a table leave.
    fn has_stayed(&self, table: TableId) -> bool {
        let versions = self.tables.values().flat_map(|it| it.versions.values());
        let mut members = versions.flat_map(|it| it.replication.iter().flat_map(|it| it.members()));
        !members
            .any(|(_, it, _)| it.table == Some(table) && matches!(it.phase, Phase::Leaving { .. }))
    }

    /// Whether a table has got a write or a later one, if it was a member where that was made.
    fn has_got(&self, table: &TableDescription, made: &Made) -> Verdict {
        let Some(origin) = self.tables.get(&made.table).map(|it| it.at(made.version)) else {
            return Ok(());
        };
        if !origin
            .global()
            .is_some_and(|it| it.here().phase <= Phase::Active && has_peer(it, table.id))
        {
            return Ok(());
        }
        // An old offer that arrives again may reach another table, which never becomes a member. That one keeps its writes.
        let mut known = table.replication.iter().flat_map(|it| it.members());
        if known.all(|(_, member, _)| member.table != Some(made.table)) {
            return Ok(());
        }
        let latest = self.slot_of(table.id, made.key).and_then(|slot| slot.latest.as_ref());
        let (rank, latest) = (made.write.rank(origin), latest.map(|it| it.rank(table)));
        ensure(latest.as_ref().is_some_and(|it| it.at >= rank.at), NAME, || {
            format!(
                "{:?} has only {latest:?} in {}, and had {rank:?} in {}",
                made.key,
                describe(table),
                describe(origin)
            )
        })
    }
}

fn has_peer(members: &Replication, table: TableId) -> bool {
    members.peers().any(|(_, member, _)| member.table == Some(table))
}
