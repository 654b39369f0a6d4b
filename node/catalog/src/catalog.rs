//! The state of the catalog, and how changes make it.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;

use rpds::RedBlackTreeMapSync as SharedMap;
use stator_model::transfer::{Job, JobId};
use stator_model::trigger::{Trigger, WaitingTrigger};
use stator_model::vector::VectorIndex;
use stator_model::{
    Backup, BackupId, ClusterId, DescriptionVersion, GlobalIndex, Location, NodeId, ObjectStore,
    PartitionId, RemoteCluster, ReplicaId, TableDescription, TableId, TableStatus, ThroughputMode,
};

use crate::decide::{is_settled, lacks_unique_ids};
use crate::founding::implied_node;
use crate::holdings::{Holding, Holdings};
use crate::{
    AccessKey, AccessKeyId, CatalogRole, Change, Contradiction, Error, FeatureLevel, Meta,
    NodeDescription, NodeState, PartitionDescription,
};

#[cfg(test)]
mod tests;

/// The cluster's metadata at one moment. A clone shares all with its original that neither has changed since, so that the
/// routing map of a node is a clone handed out, and costs the same with ten tables and with ten thousand.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Catalog {
    /// `None` until the cluster is formed.
    meta: Option<Arc<Meta>>,
    tables: SharedMap<TableId, Arc<TableDescription>>,
    /// The same tables; byte order of names is the order of ListTables.
    names: SharedMap<Arc<str>, Arc<TableDescription>>,
    /// The deleted tables that are kept for their streams, by the names that they had.
    deleted: SharedMap<(String, TableId), Arc<TableDescription>>,
    partitions: SharedMap<PartitionId, Arc<PartitionDescription>>,
    /// Partitions that are being split, by their children, which have no records yet.
    splitting: SharedMap<PartitionId, PartitionId>,
    /// Partitions that wait for their parents.
    waiting: SharedMap<PartitionId, Arc<PartitionDescription>>,
    /// The same partitions, table by table, ordered by the start of their ranges.
    ranges: SharedMap<TableId, Arc<Vec<Arc<PartitionDescription>>>>,
    holdings: Holdings,
    /// Never empty once the cluster is formed: the node that formed it is implied while none has a record.
    nodes: BTreeMap<NodeId, Arc<NodeDescription>>,
    access_keys: SharedMap<AccessKeyId, Arc<AccessKey>>,
    object_stores: SharedMap<String, Arc<ObjectStore>>,
    backups: SharedMap<BackupId, Arc<Backup>>,
    /// Those of them that are under way.
    backups_under_way: SharedMap<BackupId, Arc<Backup>>,
    jobs: SharedMap<JobId, Arc<Job>>,
    /// Those of them that have not ended.
    jobs_under_way: SharedMap<JobId, Arc<Job>>,
    /// By the names of their regions.
    remote_clusters: SharedMap<String, Arc<RemoteCluster>>,
    /// The tables that have, or had, members in other regions.
    replicated: SharedMap<TableId, Arc<TableDescription>>,
    /// The tables that have triggers, or a live destination in Kinesis.
    with_triggers: SharedMap<TableId, Arc<TableDescription>>,
    /// The tables whose new records get ids of the older form.
    with_older_ids: SharedMap<TableId, ()>,
    /// By their names.
    waiting_triggers: SharedMap<String, Arc<WaitingTrigger>>,
    /// How many tables have a resource policy, or a stream with one.
    with_policies: usize,
}

impl Catalog {
    /// The catalog that these records make, in any order. No records make a catalog that is not formed.
    ///
    /// # Errors
    /// If a record cannot be read, or records contradict each other.
    pub fn load<K, V>(records: impl IntoIterator<Item = (K, V)>) -> Result<Self, Error>
    where
        K: AsRef<[u8]>,
        V: AsRef<[u8]>,
    {
        let (mut catalog, mut meta) = (Self::default(), None);
        for (key, value) in records {
            let change = Change::decode(key.as_ref(), Some(value.as_ref()))?;
            catalog.refuse_second_name(&change)?;
            match &change {
                // Last: it implies a node only where no record of one is there.
                Change::PutMeta(_) => meta = Some(change),
                Change::PutTable(_)
                | Change::RemoveTable(_)
                | Change::PutPartition(_)
                | Change::RemovePartition(_)
                | Change::PutNode(_)
                | Change::RemoveNode(_)
                | Change::PutObjectStore(_)
                | Change::RemoveObjectStore(_)
                | Change::PutBackup(_)
                | Change::RemoveBackup(_)
                | Change::PutJob(_)
                | Change::RemoveJob(_)
                | Change::PutRemoteCluster(_)
                | Change::RemoveRemoteCluster(_)
                | Change::PutWaitingTrigger(_)
                | Change::RemoveWaitingTrigger(_)
                | Change::PutAccessKey(_)
                | Change::RemoveAccessKey(_) => catalog.apply(&change),
            }
        }
        meta.iter().for_each(|meta| catalog.apply(meta));
        catalog.check()?;
        Ok(catalog)
    }

    /// Makes a change that was decided. Changes of one decision are applied in its order, decisions
    /// in the order in which they were made.
    pub fn apply(&mut self, change: &Change) {
        match change {
            Change::PutMeta(meta) => self.put_meta(meta),
            Change::PutTable(table) => self.put_table(table),
            Change::RemoveTable(id) => self.remove_table(*id),
            Change::PutPartition(partition) => self.put_partition(partition),
            Change::RemovePartition(id) => self.remove_partition(*id),
            Change::PutNode(node) => drop(self.nodes.insert(node.id, Arc::clone(node))),
            Change::RemoveNode(id) => drop(self.nodes.remove(id)),
            Change::PutAccessKey(key) => {
                self.access_keys.insert_mut(key.id.clone(), Arc::clone(key));
            }
            Change::RemoveAccessKey(id) => _ = self.access_keys.remove_mut(id),
            Change::PutObjectStore(store) => {
                self.object_stores.insert_mut(store.name.clone(), Arc::clone(store))
            }
            Change::RemoveObjectStore(name) => _ = self.object_stores.remove_mut(name),
            Change::PutBackup(backup) => self.put_backup(backup),
            Change::RemoveBackup(id) => self.remove_backup(*id),
            Change::PutJob(job) => self.put_job(job),
            Change::RemoveJob(id) => self.remove_job(*id),
            Change::PutRemoteCluster(remote) => {
                self.remote_clusters.insert_mut(remote.region.clone(), Arc::clone(remote));
            }
            Change::RemoveRemoteCluster(region) => _ = self.remote_clusters.remove_mut(region),
            Change::PutWaitingTrigger(waiting) => {
                self.waiting_triggers.insert_mut(waiting.trigger.name.clone(), Arc::clone(waiting));
            }
            Change::RemoveWaitingTrigger(name) => _ = self.waiting_triggers.remove_mut(name),
        }
    }

    /// What the catalog says of itself; `None` until the cluster is formed.
    pub const fn meta(&self) -> Option<&Arc<Meta>> {
        self.meta.as_ref()
    }

    /// The tables that hold the entries of this one's global indexes.
    pub fn indexes_of(
        &self,
        table: &TableDescription,
    ) -> impl Iterator<Item = &Arc<TableDescription>> {
        table.global_indexes.iter().filter_map(|index| self.tables.get(&index.id))
    }

    /// The vector index whose entries are in the table of this id.
    pub fn vector_index(&self, id: TableId) -> Option<(&GlobalIndex, &Arc<VectorIndex>)> {
        self.table(&self.table(&id)?.index_of?)?.vector_indexes().find(|(index, _)| index.id == id)
    }

    /// A table by its id.
    pub fn table(&self, id: &TableId) -> Option<&Arc<TableDescription>> {
        self.tables.get(id)
    }

    /// A table by its name.
    pub fn table_by_name(&self, name: &str) -> Option<&Arc<TableDescription>> {
        self.names.get(name)
    }

    /// All tables, in byte order of their names.
    pub fn tables(&self) -> impl Iterator<Item = &Arc<TableDescription>> {
        self.names.values()
    }

    /// The same, and the tables that clients cannot name, in no order.
    pub fn tables_and_indexes(&self) -> impl Iterator<Item = &Arc<TableDescription>> {
        self.tables.values()
    }

    /// The tables whose names follow `name`, which need not be one of theirs, in byte order.
    pub fn tables_after(&self, name: &str) -> impl Iterator<Item = &Arc<TableDescription>> {
        let after = (Bound::Excluded(name), Bound::Unbounded);
        self.names.range::<str, _>(after).map(|(_, table)| table)
    }

    /// The table with this id, if clients can name it. The remains of a deleted one lack its settings and its policy.
    pub fn named_table(&self, id: &TableId) -> Option<&Arc<TableDescription>> {
        self.table(id).filter(|table| table.is_named())
    }

    /// The deleted tables that are kept for their streams.
    pub fn deleted_tables(&self) -> impl Iterator<Item = &Arc<TableDescription>> {
        self.deleted.values()
    }

    /// The table of this name, and the deleted ones that had it.
    pub fn lives_of<'a>(
        &'a self,
        name: &str,
    ) -> impl Iterator<Item = &'a Arc<TableDescription>> + use<'a> {
        let key = |byte| (name.to_owned(), TableId::from_bytes([byte; 16]));
        let deleted = self.deleted.range(key(0)..=key(u8::MAX)).map(|(_, table)| table);
        self.table_by_name(name).into_iter().chain(deleted)
    }

    /// Whether clients find the streams of a table.
    pub fn shows_streams(&self, table: &TableDescription) -> bool {
        table.status != TableStatus::Deleting
            || !table.is_doomed() && self.has_level(FeatureLevel::STREAMS_OF_DELETED_TABLES)
    }

    /// Whether the cluster is at this level, or above.
    pub fn has_level(&self, level: FeatureLevel) -> bool {
        self.meta().is_some_and(|meta| meta.level >= level)
    }

    /// A partition.
    pub fn partition(&self, id: PartitionId) -> Option<&Arc<PartitionDescription>> {
        self.partitions.get(&id)
    }

    /// Which limits of throughput are enforced.
    pub fn throughput(&self) -> ThroughputMode {
        self.meta().map(|meta| meta.throughput).unwrap_or_default()
    }

    /// The partition of which this one, which has no record yet, is being split off.
    pub fn parent_of(&self, child: PartitionId) -> Option<&Arc<PartitionDescription>> {
        self.partition(*self.splitting.get(&child)?)
    }

    /// The child of a partition that [waits](PartitionDescription::waits_for_parent) for it, if one does.
    pub fn waiting_child(
        &self,
        parent: &PartitionDescription,
    ) -> Option<&Arc<PartitionDescription>> {
        let next = self.locate(parent.table, &Location::from_bytes(parent.range.end.clone()?));
        next.filter(|next| next.waits_for_parent)
    }

    /// The partitions that are being split, or whose children wait for them.
    pub fn unfinished_splits(&self) -> impl Iterator<Item = PartitionId> {
        let parents = self
            .waiting
            .values()
            .filter_map(|it| self.locate_before(it.table, Some(&it.range.start)));
        self.splitting.values().copied().chain(parents.map(|parent| parent.id))
    }

    /// All partitions, in order of their ids.
    pub fn partitions(&self) -> impl Iterator<Item = &Arc<PartitionDescription>> {
        self.partitions.values()
    }

    /// How many partitions there are.
    pub fn partition_count(&self) -> usize {
        self.partitions.size()
    }

    /// A node.
    pub fn node(&self, id: NodeId) -> Option<&Arc<NodeDescription>> {
        self.nodes.get(&id)
    }

    /// The node that has this name; one that is lost has none any more.
    pub fn node_by_name(&self, name: &str) -> Option<&Arc<NodeDescription>> {
        self.nodes().find(|node| node.state != NodeState::Lost && node.name == name)
    }

    /// All nodes, in order of their ids. Not empty once the cluster is formed.
    pub fn nodes(&self) -> impl Iterator<Item = &Arc<NodeDescription>> {
        self.nodes.values()
    }

    /// The access key of this id.
    pub fn access_key(&self, id: &str) -> Option<&Arc<AccessKey>> {
        self.access_keys.get(id)
    }

    /// All access keys, in order of their ids.
    pub fn access_keys(&self) -> impl Iterator<Item = &Arc<AccessKey>> {
        self.access_keys.values()
    }

    /// Whether any table or stream has a resource policy.
    pub const fn has_resource_policies(&self) -> bool {
        self.with_policies > 0
    }

    /// The id of the cluster, once it is formed.
    pub fn cluster(&self) -> Option<ClusterId> {
        self.meta().map(|meta| ClusterId(meta.cluster))
    }

    /// The object store of this name.
    pub fn object_store(&self, name: &str) -> Option<&Arc<ObjectStore>> {
        self.object_stores.get(name)
    }

    /// All object stores, in order of their names.
    pub fn object_stores(&self) -> impl Iterator<Item = &Arc<ObjectStore>> {
        self.object_stores.values()
    }

    /// A backup.
    pub fn backup(&self, id: BackupId) -> Option<&Arc<Backup>> {
        self.backups.get(&id)
    }

    /// All backups, the oldest first.
    pub fn backups(&self) -> impl Iterator<Item = &Arc<Backup>> {
        self.backups.values()
    }

    /// Those that are still being made.
    pub fn backups_under_way(&self) -> impl Iterator<Item = &Arc<Backup>> {
        self.backups_under_way.values()
    }

    /// An export or an import.
    pub fn job(&self, id: JobId) -> Option<&Arc<Job>> {
        self.jobs.get(&id)
    }

    /// All exports and imports, the oldest first.
    pub fn jobs(&self) -> impl DoubleEndedIterator<Item = &Arc<Job>> {
        self.jobs.iter().map(|(_, job)| job)
    }

    /// Those that have not ended.
    pub fn jobs_under_way(&self) -> impl Iterator<Item = &Arc<Job>> {
        self.jobs_under_way.values()
    }

    /// The cluster of this region.
    pub fn remote_cluster(&self, region: &str) -> Option<&Arc<RemoteCluster>> {
        self.remote_clusters.get(region)
    }

    /// All remote clusters, in order of their regions.
    pub fn remote_clusters(&self) -> impl Iterator<Item = &Arc<RemoteCluster>> {
        self.remote_clusters.values()
    }

    /// Whether there is any.
    pub fn has_remote_clusters(&self) -> bool {
        !self.remote_clusters.is_empty()
    }

    /// The tables that have, or had, members in other regions.
    pub fn replicated_tables(&self) -> impl Iterator<Item = &Arc<TableDescription>> {
        self.replicated.values()
    }

    /// The tables that have triggers or a live destination in Kinesis, deleted ones included.
    pub fn tables_with_triggers(&self) -> impl Iterator<Item = &Arc<TableDescription>> {
        self.with_triggers.values()
    }

    /// A table from before [`FeatureLevel::UNIQUE_IDS`] that is due for them.
    pub fn due_for_unique_ids(&self) -> Option<TableId> {
        self.with_older_ids
            .keys()
            .next()
            .copied()
            .filter(|_| self.has_level(FeatureLevel::UNIQUE_IDS))
    }

    /// The triggers whose tables do not exist.
    pub fn waiting_triggers(&self) -> impl Iterator<Item = &Arc<WaitingTrigger>> {
        self.waiting_triggers.values()
    }

    /// All triggers, each with the name of its table, which may not exist. Those on deleted tables do not count.
    pub fn triggers(&self) -> impl Iterator<Item = (&str, &Arc<Trigger>)> {
        let named = self.tables_with_triggers().filter(|table| table.is_named());
        let attached =
            named.flat_map(|table| table.triggers.declared.iter().map(|it| (&*table.name, it)));
        attached.chain(self.waiting_triggers().map(|it| (&*it.table, &it.trigger)))
    }

    /// That of this name.
    pub fn trigger(&self, name: &str) -> Option<(&str, &Arc<Trigger>)> {
        self.triggers().find(|(_, trigger)| trigger.name == name)
    }

    pub(crate) fn backup_count(&self) -> usize {
        self.backups.size()
    }

    /// How many partitions name this node: as one that has a replica, is to get one, or is to give one up. A
    /// node is drained once none does.
    pub fn replicas_on(&self, node: NodeId) -> usize {
        usize::try_from(self.holding(node).named).unwrap_or(usize::MAX)
    }

    pub(crate) fn holding(&self, node: NodeId) -> Holding {
        self.holdings.of(node)
    }

    /// Whether an operator has paused balancing.
    pub fn is_balance_paused(&self) -> bool {
        self.meta().is_some_and(|meta| meta.is_balance_paused)
    }

    /// The voters wanted in the group that replicates the catalog, in order of their nodes. The leader of the
    /// group makes Raft's members follow.
    pub fn voters(&self) -> impl Iterator<Item = (NodeId, ReplicaId)> {
        self.members(CatalogRole::Voter)
    }

    /// The learners wanted in that group: all other nodes that are not lost.
    pub fn learners(&self) -> impl Iterator<Item = (NodeId, ReplicaId)> {
        self.members(CatalogRole::Learner)
    }

    /// Which of the present members of that group are to leave it: those on nodes that are lost or forgotten.
    /// Their ids never come back.
    pub fn leaving(&self, members: impl IntoIterator<Item = ReplicaId>) -> Vec<ReplicaId> {
        let named: BTreeSet<_> = self.voters().chain(self.learners()).map(|(_, id)| id).collect();
        members.into_iter().filter(|id| !named.contains(id)).collect()
    }

    fn members(&self, role: CatalogRole) -> impl Iterator<Item = (NodeId, ReplicaId)> {
        let has_role = move |node: &&Arc<NodeDescription>| {
            node.role == role && (role == CatalogRole::Voter || node.state != NodeState::Lost)
        };
        self.nodes().filter(has_role).map(|node| (node.id, node.replica))
    }

    /// The partitions of a table, in order of their ranges. None if there is no such table.
    pub fn partitions_of(&self, table: TableId) -> &[Arc<PartitionDescription>] {
        self.ranges.get(&table).map_or(&[], |partitions| partitions.as_slice())
    }

    /// Whether a table that is CREATING or UPDATING waits for nothing any more: neither partitions nor indexes.
    pub(crate) fn is_complete(&self, table: &TableDescription) -> bool {
        let is_there = |index: &Arc<TableDescription>| index.status == TableStatus::Active;
        table.loading.is_none()
            && self.partitions_of(table.id).iter().all(|partition| is_settled(partition, table))
            && self.indexes_of(table).all(is_there)
    }

    /// Whether all partitions of a table run under this version of its description, or a later one.
    pub fn runs_under(&self, table: TableId, version: DescriptionVersion) -> bool {
        self.partitions_of(table).iter().all(|partition| partition.version >= version)
    }

    /// The partition that holds a location. `None` if there is no such table, or it is DELETING and
    /// that partition is gone.
    pub fn locate(
        &self,
        table: TableId,
        location: &Location,
    ) -> Option<&Arc<PartitionDescription>> {
        let partitions = self.partitions_of(table);
        let starts_at_or_before =
            |partition: &Arc<PartitionDescription>| partition.range.start <= *location.as_bytes();
        let at = partitions.partition_point(starts_at_or_before).checked_sub(1)?;
        partitions.get(at).filter(|partition| partition.range.contains(location))
    }

    /// The partition that holds the last locations before `end`, or the last of all. `None` as for
    /// [`locate`](Self::locate).
    pub fn locate_before(
        &self,
        table: TableId,
        end: Option<&[u8]>,
    ) -> Option<&Arc<PartitionDescription>> {
        let partitions = self.partitions_of(table);
        let starts_before = |partition: &Arc<PartitionDescription>| {
            end.is_none_or(|end| *partition.range.start < *end)
        };
        let at = partitions.partition_point(starts_before).checked_sub(1)?;
        partitions.get(at).filter(|partition| match (&partition.range.end, end) {
            (None, _) => true,
            (Some(_), None) => false,
            (Some(ends), Some(end)) => **ends >= *end,
        })
    }

    fn put_meta(&mut self, meta: &Arc<Meta>) {
        self.meta = Some(Arc::clone(meta));
        if self.nodes.is_empty() {
            self.nodes.insert(meta.node, Arc::new(implied_node(meta)));
        }
    }

    fn put_backup(&mut self, backup: &Arc<Backup>) {
        self.remove_backup(backup.id);
        self.backups.insert_mut(backup.id, Arc::clone(backup));
        if backup.is_under_way() {
            self.backups_under_way.insert_mut(backup.id, Arc::clone(backup));
        }
    }

    fn remove_backup(&mut self, id: BackupId) {
        self.backups.remove_mut(&id);
        self.backups_under_way.remove_mut(&id);
    }

    fn put_job(&mut self, job: &Arc<Job>) {
        self.remove_job(job.id);
        self.jobs.insert_mut(job.id, Arc::clone(job));
        if job.end.is_none() {
            self.jobs_under_way.insert_mut(job.id, Arc::clone(job));
        }
    }

    fn remove_job(&mut self, id: JobId) {
        self.jobs.remove_mut(&id);
        self.jobs_under_way.remove_mut(&id);
    }

    fn put_table(&mut self, table: &Arc<TableDescription>) {
        self.remove_table(table.id);
        self.tables.insert_mut(table.id, Arc::clone(table));
        self.with_policies += usize::from(!table.settings.policies.0.is_empty());
        if table.replication.is_some() {
            self.replicated.insert_mut(table.id, Arc::clone(table));
        }
        if table.triggers.subscriptions().next().is_some() {
            self.with_triggers.insert_mut(table.id, Arc::clone(table));
        }
        if lacks_unique_ids(table) {
            self.with_older_ids.insert_mut(table.id, ());
        }
        if table.deleted().is_some() {
            self.deleted.insert_mut((table.name.clone(), table.id), Arc::clone(table));
        }
        if table.is_named() {
            self.names.insert_mut(table.name.as_str().into(), Arc::clone(table));
        }
    }

    fn remove_table(&mut self, id: TableId) {
        if let Some(table) = self.tables.get(&id) {
            self.with_policies -= usize::from(!table.settings.policies.0.is_empty());
            if table.is_named() {
                self.names.remove_mut(table.name.as_str());
            }
            self.deleted.remove_mut(&(table.name.clone(), id));
            self.tables.remove_mut(&id);
            self.replicated.remove_mut(&id);
            self.with_triggers.remove_mut(&id);
            self.with_older_ids.remove_mut(&id);
        }
    }

    fn put_partition(&mut self, partition: &Arc<PartitionDescription>) {
        self.remove_partition(partition.id);
        self.partitions.insert_mut(partition.id, Arc::clone(partition));
        self.holdings.count(partition, 1);
        if let Some(split) = &partition.split {
            self.splitting.insert_mut(split.child, partition.id);
        }
        if partition.waits_for_parent {
            self.waiting.insert_mut(partition.id, Arc::clone(partition));
        }
        let Some(ranges) = self.ranges.get_mut(&partition.table) else {
            let first = Arc::new(vec![Arc::clone(partition)]);
            self.ranges.insert_mut(partition.table, first);
            return;
        };
        let ranges = Arc::make_mut(ranges);
        let place = (&partition.range.start, partition.id);
        let at = ranges.partition_point(|other| (&other.range.start, other.id) < place);
        ranges.insert(at, Arc::clone(partition));
    }

    fn remove_partition(&mut self, id: PartitionId) {
        let Some(partition) = self.partitions.get(&id).cloned() else { return };
        self.partitions.remove_mut(&id);
        self.holdings.count(&partition, -1);
        self.waiting.remove_mut(&id);
        if let Some(split) = &partition.split {
            self.splitting.remove_mut(&split.child);
        }
        if let Some(ranges) = self.ranges.get_mut(&partition.table) {
            let ranges = Arc::make_mut(ranges);
            ranges.retain(|other| other.id != id);
            if ranges.is_empty() {
                self.ranges.remove_mut(&partition.table);
            }
        }
    }

    /// Names are unique in the state whatever is applied; on load, a second table of one name is
    /// damage and must not silently hide the first.
    fn refuse_second_name(&self, change: &Change) -> Result<(), Contradiction> {
        let Change::PutTable(table) = change else { return Ok(()) };
        match self.table_by_name(&table.name) {
            Some(other) if other.id != table.id && table.is_named() => {
                Err(Contradiction::NameTwice(table.id))
            }
            Some(_) | None => Ok(()),
        }
    }

    /// Whether the invariants of the crate hold.
    fn check(&self) -> Result<(), Contradiction> {
        let Some(meta) = &self.meta else {
            let empty = self.tables.is_empty()
                && self.partitions.is_empty()
                && self.nodes.is_empty()
                && self.access_keys.is_empty();
            return if empty { Ok(()) } else { Err(Contradiction::NotFormed) };
        };
        for partition in self.partitions.values() {
            let table =
                self.tables.get(&partition.table).ok_or(Contradiction::Orphan(partition.id))?;
            if let Some(id) = partition.with_child().find(|id| *id >= meta.next_partition) {
                return Err(Contradiction::NeverMinted(id));
            }
            if table.status == TableStatus::Active && !partition.ready {
                return Err(Contradiction::NotReady(partition.id));
            }
            let mut members = partition.members().into_iter();
            if let Some((node, _)) = members.find(|(node, _)| !self.nodes.contains_key(node)) {
                return Err(Contradiction::UnknownNode(partition.id, node));
            }
        }
        self.check_nodes(meta)?;
        self.tables.values().try_for_each(|table| self.check_table(table))
    }

    fn check_nodes(&self, meta: &Meta) -> Result<(), Contradiction> {
        let (mut names, mut replicas) = (BTreeSet::new(), BTreeSet::new());
        for node in self.nodes.values() {
            let mine = replicas.insert(node.replica) && node.replica < meta.next_catalog_replica;
            if !mine {
                return Err(Contradiction::CatalogReplica(node.id));
            }
            if node.state == NodeState::Lost {
                continue;
            }
            if !names.insert(&node.name) {
                return Err(Contradiction::NodeNameTwice(node.id));
            }
            if !node.features.contains(meta.level) {
                return Err(Contradiction::NodeLevel(node.id));
            }
        }
        self.voters().next().map(|_| ()).ok_or(Contradiction::NoVoter)
    }

    fn check_table(&self, table: &TableDescription) -> Result<(), Contradiction> {
        let partitions = self.partitions_of(table.id);
        if !cover(partitions, table.status == TableStatus::Deleting) {
            return Err(Contradiction::Ranges(table.id));
        }
        let waits = matches!(table.status, TableStatus::Creating | TableStatus::Updating);
        if waits && self.is_complete(table) {
            return Err(Contradiction::AllReady(table.id));
        }
        Ok(())
    }
}

/// Whether ranges, ordered by their starts, cover the key space once; with `gaps`, at most once.
fn cover(partitions: &[Arc<PartitionDescription>], gaps: bool) -> bool {
    let (Some(first), Some(last)) = (partitions.first(), partitions.last()) else { return false };
    let joined = partitions.array_windows().all(|[left, right]| match &left.range.end {
        Some(end) if gaps => *end <= right.range.start,
        Some(end) => *end == right.range.start,
        None => false,
    });
    joined && (gaps || (first.range.start.is_empty() && last.range.end.is_none()))
}
