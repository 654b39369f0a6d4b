//! Decisions about remote clusters, and what a table does when its members change.

use std::sync::Arc;

use stator_model::{
    Loading, Phase, RegionId, RemoteCluster, Replication, StreamUpdate, StreamView,
    TableDefinition, TableDescription, TableId, TableOwner, TableStatus, TableUpdate, UnixMillis,
};

use super::archive::set;
use super::{in_use, update};
use crate::region::REMOTE_CLUSTERS;
use crate::{
    Catalog, Change, Decision, FeatureLevel, Outcome, Refusal, RegionCommand, RegionRefusal,
};

#[cfg(test)]
mod tests;

impl Catalog {
    pub(super) fn decide_region(
        &self,
        command: &RegionCommand,
        now: UnixMillis,
    ) -> Result<Decision, Refusal> {
        match command {
            RegionCommand::PutRemote(remote) => self.put_remote(remote),
            RegionCommand::DeleteRemote(region) => {
                let known = self.remote_cluster(region);
                Ok(set(Vec::from_iter(known.map(|_| Change::RemoveRemoteCluster(region.clone())))))
            }
            RegionCommand::SetMembers { table, from, to } => {
                self.set_members(*table, from.as_deref(), to.clone(), now)
            }
        }
    }

    fn put_remote(&self, remote: &Arc<RemoteCluster>) -> Result<Decision, Refusal> {
        self.check_level(true, FeatureLevel::REGIONS)?;
        let mut others = self.remote_clusters().filter(|it| it.region != remote.region);
        let taken = match others.find(|it| it.cluster == remote.cluster) {
            Some(other) => Some(format!("that of region {}", other.region)),
            None => (self.cluster() == Some(remote.cluster)).then(|| "this one".to_owned()),
        };
        match (taken, self.remote_cluster(&remote.region)) {
            (Some(by), _) => Err(RegionRefusal::ClusterTaken(by).into()),
            (None, Some(known)) if known == remote => Ok(set(Vec::new())),
            (None, None) if self.remote_clusters().count() >= REMOTE_CLUSTERS => {
                Err(RegionRefusal::TooManyRemotes.into())
            }
            (None, Some(_) | None) => Ok(set(vec![Change::PutRemoteCluster(Arc::clone(remote))])),
        }
    }

    fn set_members(
        &self,
        id: TableId,
        from: Option<&Replication>,
        mut to: Replication,
        now: UnixMillis,
    ) -> Result<Decision, Refusal> {
        self.check_level(true, FeatureLevel::REGIONS)?;
        let table = self.table(&id).filter(|table| table.replication.as_deref() == from);
        let table = table.filter(|table| table.is_named()).ok_or(RegionRefusal::Stale)?;
        let serves = table.status != TableStatus::Deleting && table.loading.is_none();
        if table.global().is_none() && to.is_global() && !serves {
            return Err(in_use(table));
        }
        let phase = to.here().phase;
        to.detach_if_alone(id);
        let mut updated = with_stream(table, to.is_global(), now)?;
        self.label_apart(&mut updated);
        self.make_ids_unique(&mut updated);
        if from.is_none_or(|from| !from.evaluates_like(&to)) {
            updated.version = table.version.next();
        }
        let is_loading = table.loading == Some(Loading::Replica);
        if is_loading && phase == Phase::Active {
            updated.loading = None;
        }
        // What holds only a part of the items is of no use, and an owner or a protection keeps a table.
        let is_kept =
            table.settings.deletion_protection || matches!(table.owner, TableOwner::Object(_));
        let goes = match is_loading {
            true => phase > Phase::Active || updated.loading.is_some() && !to.is_global(),
            false => phase == Phase::Leaving { deletes: true } && !is_kept,
        };
        updated.replication = Some(Arc::new(to));
        if goes && table.status != TableStatus::Deleting {
            return Ok(self.deleting(updated, now));
        }
        let updated = Arc::new(updated);
        let change = (updated != *table).then(|| Change::PutTable(Arc::clone(&updated)));
        Ok(Decision { changes: Vec::from_iter(change), outcome: Outcome::Updated(updated) })
    }
}

/// The table with a stream, if it is global: that keeps its changes for a day.
fn with_stream(
    table: &TableDescription,
    is_global: bool,
    now: UnixMillis,
) -> Result<TableDescription, Refusal> {
    if !is_global || table.stream().is_some() {
        return Ok(table.clone());
    }
    let stream = Some(StreamUpdate::Enable(StreamView::NewAndOldImages));
    let updated = update::updated(table, &TableUpdate { stream, ..TableUpdate::default() }, now)?;
    let is_creating = table.status == TableStatus::Creating;
    Ok(TableDescription {
        status: if is_creating { table.status } else { updated.status },
        ..updated
    })
}

/// Refuses a client while a member joins or leaves, as the service does. A table that is created or deleted has answers of its own.
pub(super) fn check_steady(table: &TableDescription) -> Result<(), RegionRefusal> {
    let serves = matches!(table.status, TableStatus::Active | TableStatus::Updating);
    let is_under_way = serves && table.global().is_some_and(|it| !it.is_steady());
    if is_under_way { Err(RegionRefusal::UnderWay) } else { Ok(()) }
}

/// A table that is deleted leaves its global table.
pub(super) fn leave(table: &mut TableDescription) {
    if let Some(replication) = table.replication.as_mut().filter(|it| it.is_global()) {
        Arc::make_mut(replication).advance(RegionId::HERE, Phase::Leaving { deletes: true });
        table.version = table.version.next();
    }
}

/// Notes which shared settings of a global table have changed now, so that the other members follow.
pub(super) fn note_changes(
    catalog: &Catalog,
    before: &TableDescription,
    after: &mut TableDescription,
    now: UnixMillis,
) {
    let Some(replication) = before.global() else { return };
    let mut changed = replication.changed;
    let note = |changed: &mut u64, differs: bool| {
        if differs {
            *changed = replication.next_change(*changed, now);
        }
    };
    let indexes = |table: &TableDescription| -> Vec<_> {
        table.global_indexes.iter().map(|it| (it.name.clone(), it.billing, it.on_demand)).collect()
    };
    let (old, new) = (&before.settings, &after.settings);
    let is_billed_alike = (before.billing, old.on_demand, &old.auto_scaling)
        == (after.billing, new.on_demand, &new.auto_scaling);
    note(&mut changed.billing, !is_billed_alike);
    note(&mut changed.indexes, indexes(before) != indexes(after));
    note(&mut changed.time_to_live, before.expiry_attribute() != after.expiry_attribute());
    note(&mut changed.class, old.class != new.class);
    if catalog.has_level(FeatureLevel::REPLICA_SECURITY) {
        note(&mut changed.encryption, old.encryption.is_kms() != new.encryption.is_kms());
    }
    let mut noted = replication.clone();
    let [old, new] = [before, after].map(TableDefinition::of);
    noted.overrides.note(replication.here(), [&old, &new], replication.next_override(now));
    noted.changed = changed;
    after.replication = Some(Arc::new(noted));
}
