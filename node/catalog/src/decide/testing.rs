//! A cluster in a test: its catalog, and groups that do what it says, one step at a time.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use stator_model::{
    HashSecret, KeyAttribute, KeySchema, KeyType, NodeId, PartitionId, ReplicaId, StartNumber,
    TableDefinition, TableId, TableOwner, UnixMillis,
};

use crate::{
    Addresses, Catalog, Change, Command, Decision, FeatureLevel, FeatureRange, Founding, Meta,
    NewNode, NewTable, NodeCommand, NodeState, PartitionDescription, Refusal, ReplicaCommand,
};

pub(super) const NOW: UnixMillis = UnixMillis(1_700_000_000_000);

type Members = BTreeSet<(NodeId, ReplicaId)>;

/// The catalog of one node, all of whose members know this much.
pub(super) fn formed(level: FeatureLevel) -> Catalog {
    let mut catalog = Catalog::default();
    for change in Catalog::form([7; 16], NodeId::new(1), ReplicaId::new(1)) {
        catalog.apply(&change);
    }
    let meta = Meta { level, ..Meta::clone(catalog.meta().unwrap()) };
    catalog.apply(&Change::PutMeta(Arc::new(meta)));
    catalog
}

/// A cluster whose nodes are 1, 2 and so on.
#[derive(Clone)]
pub(super) struct Cluster {
    pub(super) catalog: Catalog,
    /// The members that Raft has; a group does not lose its quorum here, whatever is lost.
    pub(super) groups: BTreeMap<PartitionId, Members>,
    /// All replicas that ever were.
    ever: BTreeMap<PartitionId, Members>,
    tables: u8,
}

impl Cluster {
    /// With one node in each of these zones.
    pub(super) fn new(zones: &[&str]) -> Self {
        let nodes = (1..).zip(zones).map(|(id, zone)| new_node(id, zone)).collect();
        let mut catalog = Catalog::default();
        let founding = Founding { cluster: [9; 16], nodes };
        for change in founding.changes(ReplicaId::new(1)).unwrap() {
            catalog.apply(&change);
        }
        Self { catalog, groups: BTreeMap::new(), ever: BTreeMap::new(), tables: 0 }
    }

    /// Decides, applies what was decided, and checks what must be true then.
    pub(super) fn run(&mut self, command: &Command) -> Result<(), Refusal> {
        let Decision { changes, .. } = self.catalog.decide(command, NOW)?;
        let before = self.catalog.clone();
        changes.iter().for_each(|change| self.catalog.apply(change));
        self.check(&before);
        Ok(())
    }

    pub(super) fn join(&mut self, zone: &str) {
        let id = self.catalog.nodes().last().unwrap().id.next();
        let new = Box::new(new_node(id.get(), zone));
        self.run(&Command::Node(NodeCommand::Register(new))).unwrap();
    }

    pub(super) fn set_state(&mut self, node: u64, state: NodeState) -> Result<(), Refusal> {
        let node = self.catalog.node(NodeId::new(node)).unwrap();
        let (node, generation) = (node.id, node.generation);
        self.run(&Command::Node(NodeCommand::SetState { node, generation, state }))
    }

    /// The leader of the catalog says that a node is away, or back.
    pub(super) fn set_away(&mut self, node: u64, is_away: bool) -> Result<(), Refusal> {
        let node = self.catalog.node(NodeId::new(node)).unwrap();
        let (node, generation, silence) = (node.id, node.generation, Duration::from_secs(1));
        self.run(&Command::Node(match is_away {
            true => NodeCommand::Away { node, generation, silence },
            false => NodeCommand::Back { node, generation },
        }))
    }

    /// Makes a table whose partitions are ready.
    pub(super) fn create(&mut self, partitions: u32) -> Result<(), Refusal> {
        let table = new_table(self.tables, partitions);
        let id = table.id;
        self.run(&Command::CreateTable(Box::new(table)))?;
        self.tables += 1;
        for partition in self.catalog.partitions_of(id).to_vec() {
            self.run(&Command::PartitionReady { partition: partition.id }).unwrap();
            self.groups.insert(partition.id, partition.replicas.iter().copied().collect());
        }
        Ok(())
    }

    pub(super) fn partition(&self, id: u64) -> &PartitionDescription {
        self.catalog.partition(PartitionId::new(id)).unwrap()
    }

    /// The nodes that a partition has replicas on, in order.
    pub(super) fn nodes_of(&self, id: u64) -> Vec<u64> {
        let replicas = self.partition(id).replicas.iter();
        let nodes: BTreeSet<u64> = replicas.map(|(node, _)| node.get()).collect();
        nodes.into_iter().collect()
    }

    pub(super) fn change(
        &mut self,
        id: u64,
        add: Option<u64>,
        remove: Option<u64>,
    ) -> Result<(), Refusal> {
        let epoch = self.partition(id).epoch;
        let (add, remove) = (add.map(NodeId::new), remove.map(NodeId::new));
        let partition = PartitionId::new(id);
        self.run(&Command::Replicas(ReplicaCommand::Change { partition, epoch, add, remove }))
    }

    pub(super) fn cancel(&mut self, id: u64) -> Result<(), Refusal> {
        let (partition, epoch) = (PartitionId::new(id), self.partition(id).epoch);
        self.run(&Command::Replicas(ReplicaCommand::Cancel { partition, epoch }))
    }

    /// One step of the leader of a group: adds a member, else removes one, else reports. Whether there was one.
    pub(super) fn lead(&mut self, id: u64) -> bool {
        let partition = self.partition(id).clone();
        let (target, group) = (partition.target(), self.groups.get_mut(&partition.id).unwrap());
        let node = |id| self.catalog.node(id).unwrap();
        let missing: Vec<_> = target.iter().filter(|it| !group.contains(it)).copied().collect();
        let lost = |id| node(id).state == NodeState::Lost;
        if let Some(new) = missing.iter().find(|(id, _)| !lost(*id) && node(*id).away.is_none()) {
            return group.insert(*new);
        }
        // One that is away may still come, and so may a new one; an old one that is lost never will.
        if missing.iter().any(|it| !lost(it.0) || !partition.replicas.contains(it)) {
            return false;
        }
        if let Some(old) = group.iter().find(|it| !target.contains(it)).copied() {
            return group.remove(&old);
        }
        let (partition, epoch) = (partition.id, partition.epoch);
        self.run(&Command::Replicas(ReplicaCommand::Changed { partition, epoch })).is_ok()
    }

    /// All groups do all that they can.
    pub(super) fn lead_all(&mut self) {
        let ids: Vec<_> = self.groups.keys().copied().collect();
        ids.into_iter().for_each(|id| while self.lead(id.get()) {});
    }

    /// What must be true at any time, `before` being a state that this one came from.
    fn check(&mut self, before: &Catalog) {
        for (id, group) in &self.groups {
            let partition = self.catalog.partition(*id).unwrap();
            let members: Members = partition.members().into_iter().collect();
            let nodes: BTreeSet<_> = members.iter().map(|(node, _)| *node).collect();
            assert_eq!(nodes.len(), partition.members().len(), "a node has one: {partition:?}");
            let is_lost = |node| self.catalog.node(node).unwrap().state == NodeState::Lost;
            let destroyed = group.iter().find(|it| !is_lost(it.0) && !members.contains(it));
            assert_eq!(destroyed, None, "destroyed, and in the group: {partition:?}");

            let ever = self.ever.entry(*id).or_default();
            let Some(old) = before.partition(*id) else {
                ever.extend(&members);
                continue;
            };
            let known = old.members();
            let mut new = members.iter().filter(|replica| !known.contains(replica));
            let minted = |it: &(NodeId, ReplicaId)| ever.iter().all(|(_, id)| *id != it.1);
            assert!(new.all(minted), "an id came back: {old:?} {partition:?}");
            ever.extend(&members);

            let least = old.replicas.len().min(3);
            assert!(partition.replicas.len() >= least && partition.target().len() >= least);
            assert!(partition.epoch >= old.epoch && partition.next_replica >= old.next_replica);
            let replicas =
                |it: &PartitionDescription| -> Members { it.replicas.iter().copied().collect() };
            if replicas(partition) != replicas(old)
                || (old.change.is_some() && partition.change != old.change)
            {
                assert!(partition.epoch > old.epoch, "{old:?} {partition:?}");
            }
        }
        assert!(self.catalog.voters().next().is_some());
        let all = [Change::PutMeta(self.catalog.meta().unwrap().clone())]
            .into_iter()
            .chain(self.catalog.tables_and_indexes().cloned().map(Change::PutTable))
            .chain(self.catalog.partitions().cloned().map(Change::PutPartition))
            .chain(self.catalog.nodes().cloned().map(Change::PutNode))
            .chain(self.catalog.access_keys().cloned().map(Change::PutAccessKey));
        let level = self.catalog.meta().unwrap().level;
        let records =
            all.map(|change| change.encode(level)).map(|(key, value)| (key, value.unwrap()));
        assert_eq!(Catalog::load(records).as_ref(), Ok(&self.catalog), "as it is on disk");
    }
}

pub(super) fn new_node(id: u64, zone: &str) -> NewNode {
    NewNode {
        id: NodeId::new(id),
        name: format!("node {id}"),
        zone: zone.to_owned(),
        pool: String::new(),
        addresses: Addresses::default(),
        start: StartNumber(1),
        features: FeatureRange::SUPPORTED,
    }
}

/// A table with a partition key and nothing special.
pub(super) fn new_table(number: u8, partitions: u32) -> NewTable {
    let partition = KeyAttribute { name: "pk".to_owned(), key_type: KeyType::S };
    NewTable {
        loading: None,
        replication: None,
        id: TableId::from_bytes([number; 16]),
        name: format!("table {number}"),
        definition: TableDefinition::new(KeySchema { partition, sort: None }),
        owner: TableOwner::Api,
        hash_secret: HashSecret::from_bytes([number; 16]),
        partitions: NonZeroU32::new(partitions).unwrap(),
    }
}
