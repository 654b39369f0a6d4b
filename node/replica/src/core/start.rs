//! Rebuilds the core from what a crash left: the Raft log and the tablets.
//!
//! A replica's tablet shows how far it had applied; the log has everything else. Where the tablet lost
//! its unsynced end, the log replays it; a tablet behind what the log knows to be durable is damage,
//! and the node refuses to start instead of serving less than it acknowledged.

use std::collections::{BTreeSet, HashSet};
use std::num::NonZeroUsize;
use std::ops::Bound;
use std::time::Duration;

use bytes::Bytes;
use stator_catalog::{Catalog, Change, Founding, FoundingError, NewNode};
use stator_log::{Recovered, RecoveredGroup};
use stator_model::{LogIndex, NodeId, PartitionId, ReplicaId, TabletId, planted};
use stator_store::state::PartitionState;
use stator_store::{Engine, keys};

use super::clocks::Clocks;
use super::deferral::Deferral;
use super::factory::ReplicaFactory;
use super::gathering::Gathering;
use super::log::LogTasks;
use super::neighbours::Neighbours;
use super::picture::Picture;
use super::placement::Placement;
use super::reconcile::FIRST_EPOCH;
use super::replicas::LocalReplicas;
use super::splits::{PendingSplit, Splits};
use super::tablets::Tablets;
use super::{Core, ToCompare};
use crate::apply::Child;
use crate::clear::{Clearing, partitions_in};
use crate::event::Output;
use crate::group::{Error as GroupError, GroupSettings, Installed};
use crate::health::Monitor;
use crate::machine::{CatalogMachine, ChangeLimits, Machine, catalog_members};
use crate::message::PeerBatches;
use crate::proof::TICK;
use crate::recover;

/// Which node this is, and which cluster it forms, or forms with others, if it is blank.
#[derive(Clone, Copy, Debug)]
pub struct Forming {
    /// The cluster's id, minted once.
    pub cluster: [u8; 16],
    /// This node.
    pub node: NodeId,
    /// The id of the first replica of a group; it is this node's where that is alone.
    pub replica: ReplicaId,
}

/// The default of [`keep`](Start::keep).
pub const KEEP: u64 = 64 << 20;

/// The default of [`remember`](Start::remember).
pub const REMEMBER: usize = 16 << 20;

/// The default of [`greeted_at_once`](Start::greeted_at_once).
pub const GREETED_AT_ONCE: NonZeroUsize = NonZeroUsize::new(16).unwrap();
/// The default of [`sleep_after`](Start::sleep_after).
pub const SLEEP_AFTER: Duration = Duration::from_secs(10);

/// What a core is rebuilt from.
pub struct Start<'a> {
    /// What the Raft log holds.
    pub recovered: Recovered,
    /// The tablets.
    pub engine: &'a dyn Engine,
    /// Which node this is.
    pub forming: Forming,
    /// The nodes that form the cluster, this one among them; none if it is a cluster by itself. Every one
    /// of them is handed the same.
    pub nodes: Vec<NewNode>,
    /// This node's replica of the catalog, if it joined a cluster that there was. A node that has begun knows it.
    pub joined: Option<ReplicaId>,
    /// Bytes of entries that are kept for slow followers only, of all groups together. One that needs more is
    /// sent a snapshot.
    pub keep: u64,
    /// Bytes of applied writes that all leaders together remember. A command reads its item again if it did so before a write that
    /// its partition has forgotten.
    pub remember: usize,
    /// How long nothing happens in a group of several members before it sleeps.
    pub sleep_after: Duration,
    /// How many other nodes are greeted in a round. If there are more, they take turns.
    pub greeted_at_once: NonZeroUsize,
    /// How long the leader of the catalog may get nothing from a node before others take its place; `None`: for ever.
    pub repair_after: Option<Duration>,
    /// Bytes of the longest entry that members of a group take. All nodes have the same.
    pub longest_entry: usize,
    /// What change logs may come to.
    pub changes: ChangeLimits,
    /// The time on the clock of [`Now::running`](crate::Now::running).
    pub now: Duration,
    /// Whether it holds steps of the clocks.
    pub steps: super::Steps,
    /// Random: when replicas stand for election follows from it.
    pub seed: u64,
}

/// The node must not serve.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// A tablet does not hold what was durable: files of the store are missing or older copies.
    #[error(
        "{partition}: the store holds it up to {applied}, but had synced it up to {durable}: \
         files of the store are missing or were replaced by older copies"
    )]
    StoreBehind {
        /// The partition.
        partition: PartitionId,
        /// What the tablet says.
        applied: LogIndex,
        /// What the log says.
        durable: LogIndex,
    },
    /// The log misses entries between the tablet and its first.
    #[error(
        "{partition}: the store holds it up to {applied}, but the Raft log begins at {first}: \
         files of one of them are missing or were replaced by older copies"
    )]
    Gap {
        /// The partition.
        partition: PartitionId,
        /// What the tablet says.
        applied: LogIndex,
        /// The log's first entry.
        first: LogIndex,
    },
    /// Neither has what the log knows to be committed: it lay in segments that were let go because the
    /// store had it.
    #[error(
        "{partition}: store and Raft log hold it up to {reached}, but it was committed up to \
         {committed}: files of the store are missing or were replaced by older copies"
    )]
    Lost {
        /// The partition.
        partition: PartitionId,
        /// Where tablet and log end.
        reached: LogIndex,
        /// What the log says.
        committed: LogIndex,
    },
    /// The log knows groups, but not the catalog.
    #[error("the Raft log names {groups} replicas but no catalog: files of the log are missing")]
    CatalogMissing {
        /// How many replicas.
        groups: usize,
    },
    /// The cluster begins, and this node is not one of those that form it.
    #[error("{node} is not among the nodes that form the cluster")]
    NoFounder {
        /// This node.
        node: NodeId,
    },
    /// The nodes cannot form a cluster.
    #[error("the cluster cannot be formed")]
    Founding(#[from] FoundingError),
    /// The store failed, or a record in it does not decode.
    #[error("the store could not be read")]
    Store(#[from] stator_store::Error),
    /// The catalog's records do not decode.
    #[error("the catalog could not be read")]
    Catalog(#[from] stator_catalog::Error),
    /// A group's log does not decode.
    #[error("a replica could not be restarted")]
    Group(#[from] GroupError),
}

impl Core {
    /// The core of a node with this past. Its first flush opens the replicas in the applier and drops
    /// tablets that no replica owns.
    ///
    /// # Errors
    /// If log and store do not fit each other, or hold what does not decode.
    pub fn start(start: Start<'_>) -> Result<Self, StartError> {
        let Start { recovered, engine, forming, nodes, joined, now, seed, .. } = start;
        let Start { keep, remember, sleep_after, repair_after, longest_entry, .. } = start;
        let idle_ticks = u32::try_from(sleep_after.as_millis() / TICK.as_millis());
        let idle_ticks = idle_ticks.unwrap_or(u32::MAX);
        let settings = GroupSettings { seed, idle_ticks, longest_entry };
        let founding = if joined.is_some() { Vec::new() } else { founding(forming, nodes)? };
        let named: HashSet<TabletId> = recovered.groups.iter().map(|group| group.tablet).collect();
        let unused = engine.tablets()?.into_iter().filter(|id| !named.contains(id)).collect();
        let mut core = Self {
            node: forming.node,
            replicas: LocalReplicas::new(keep, remember, now),
            factory: ReplicaFactory::new(recovered.start, settings, start.changes),
            log: LogTasks::new(recovered.destroyed),
            gathering: Gathering::default(),
            deferral: Deferral::default(),
            to_peers: PeerBatches::default(),
            output: Output { drop: unused, ..Output::default() },
            picture: Picture::new(),
            to_compare: ToCompare::all(),
            neighbours: Neighbours::new(forming.node, recovered.start, start.greeted_at_once),
            health: Monitor::new(forming.node),
            greeted: None,
            placement: Placement::new(forming.node, repair_after, now),
            clocks: Clocks::new(start.steps, joined.is_some(), now),
            tablets: Tablets::default(),
            splits: Splits::default(),
        };
        let count = recovered.groups.len();
        let mut shared = BTreeSet::new();
        for group in recovered.groups {
            let tablet = group.tablet;
            if core.reopen(group, engine, &founding, now)? {
                shared.insert(tablet);
            }
        }
        shared.into_iter().try_for_each(|tablet| core.find_split_off(engine, tablet))?;
        if core.replicas.catalog().is_none() {
            if count > 0 {
                return Err(StartError::CatalogMissing { groups: count });
            }
            match joined {
                Some(replica) => core.follow(replica, now)?,
                None => core.found(forming.node, founding, now)?,
            }
        }
        Ok(core)
    }

    /// How many entries the log holds that the store does not: before the first flush, those that are
    /// about to be replayed.
    pub fn entries_to_replay(&self) -> usize {
        self.replicas.groups().map(|(_, group)| group.entries_held()).sum()
    }

    /// This node's replica of the catalog of a cluster that begins.
    fn found(
        &mut self,
        node: NodeId,
        founding: Vec<Change>,
        now: Duration,
    ) -> Result<(), StartError> {
        let mut catalog = Catalog::default();
        founding.iter().for_each(|change| catalog.apply(change));
        let members = catalog_members(&catalog);
        let here =
            members.iter().find(|(at, _)| *at == node).ok_or(StartError::NoFounder { node })?;
        let mut state = PartitionState::founding(catalog.voters().map(|(_, id)| id).collect());
        state.conf_state.learners = catalog.learners().map(|(_, id)| id).collect();
        let machine = Machine::Catalog(Box::new(CatalogMachine::new(Catalog::default(), founding)));
        Ok(self.install((PartitionId::CATALOG, here.1), (state, &members), machine, now)?)
    }

    /// This node's replica of the catalog of a cluster that there was before the node: it waits for a snapshot.
    fn follow(&mut self, replica: ReplicaId, now: Duration) -> Result<(), StartError> {
        let machine =
            Machine::Catalog(Box::new(CatalogMachine::new(Catalog::default(), Vec::new())));
        let state = (PartitionState::blank(), [].as_slice());
        Ok(self.install((PartitionId::CATALOG, replica), state, machine, now)?)
    }

    /// The members of a group, as far as the catalog here says. It is the first of the groups to be opened.
    pub(super) fn members_of(&self, partition: PartitionId) -> Vec<(NodeId, ReplicaId)> {
        let Some(machine) = self.replicas.catalog() else { return Vec::new() };
        if partition == PartitionId::CATALOG {
            return machine.members();
        }
        let catalog = machine.catalog();
        let record = catalog.partition(partition).or_else(|| catalog.parent_of(partition));
        record.map_or_else(Vec::new, |record| record.replicas.clone())
    }

    /// Looks for what has its data in a tablet and no replica: it was split off, and not opened yet, or it is what a partition has left there.
    fn find_split_off(&mut self, engine: &dyn Engine, tablet: TabletId) -> Result<(), StartError> {
        for (id, state) in partitions_in(engine, tablet)? {
            let parent =
                state.origin.and_then(|it| Some((it.parent, self.replicas.get(it.parent)?)));
            let parent = parent.filter(|(_, parent)| parent.group.tablet() == tablet);
            match (self.replicas.get(id), parent) {
                (Some(here), _) if here.group.tablet() == tablet => {}
                (None, Some((parent, here)))
                    if !self.log.had(id) && !planted!(ChildClearedAtStart) =>
                {
                    let (index, child) = (here.group.handle().applied(), Child { id, state });
                    self.splits.push(PendingSplit { parent, tablet, index, child });
                }
                _ => self.output.clear.push(Clearing::new(tablet, id)),
            }
        }
        Ok(())
    }

    /// Opens a replica that was here before. Returns whether its partition was split, so that others may use its tablet.
    fn reopen(
        &mut self,
        group: RecoveredGroup,
        engine: &dyn Engine,
        founding: &[Change],
        now: Duration,
    ) -> Result<bool, StartError> {
        let partition = group.group;
        let state = read_state(&group, engine)?;
        let was_split = state.epoch > FIRST_EPOCH;
        let group = if recover::leapt(&group, &state) {
            // The recovery may have been killed before it was synced, and the log must not be ahead.
            engine.persist()?;
            self.begin_behind(group, &state)
        } else {
            group
        };
        let machine = if partition == PartitionId::CATALOG {
            let catalog = load_catalog(engine, group.tablet)?;
            Machine::Catalog(Box::new(CatalogMachine::new(catalog, founding.to_vec())))
        } else {
            self.factory.table_machine(partition)
        };
        let first = group.entries.first().filter(|_| planted!(AppliedTwice));
        let again = first.map_or(u64::MAX, |first| first.index.get() - 1);
        let applied = state.applied.min(LogIndex::new(again));
        let start = self.factory.reopen(group, (applied, state.applied_term), now);
        let members = match &machine {
            Machine::Catalog(machine) => machine.members(),
            Machine::Table(_) => self.members_of(partition),
        };
        self.open(start, state, &members, machine)?;
        Ok(was_split)
    }

    /// A group that was [recovered](recover) goes on behind all that the log has of it, which is void.
    fn begin_behind(&mut self, group: RecoveredGroup, state: &PartitionState) -> RecoveredGroup {
        let RecoveredGroup { group, replica, tablet, .. } = group;
        let (index, term, state) = (state.applied, state.applied_term, Bytes::from(state.encode()));
        let installed = Installed { tablet, index, term, state: state.clone() };
        self.log.installed(installed.record(group, replica));
        RecoveredGroup {
            group,
            replica,
            hard_state: stator_log::HardState { term, vote: None, commit: index },
            tablet,
            installed: (index, term),
            state,
            durable_applied: index,
            entries: Vec::new(),
        }
    }
}

/// What a replica's tablet says of it.
///
/// # Errors
/// If that does not fit what the log says.
pub(crate) fn read_state(
    group: &RecoveredGroup,
    engine: &dyn Engine,
) -> Result<PartitionState, StartError> {
    let partition = group.group;
    let state = match engine.get(group.tablet, &keys::state_key(partition))? {
        Some(state) => PartitionState::decode(&state),
        // The tablet's copy was not durable yet; the log's is where the replica began.
        None => PartitionState::decode(&group.state),
    }
    .map_err(stator_store::Error::from)?;
    let (applied, durable) = (state.applied, group.durable_applied);
    if applied < durable {
        return Err(StartError::StoreBehind { partition, applied, durable });
    }
    if let Some(first) = group.entries.first().map(|entry| entry.index)
        && first > applied.next()
    {
        return Err(StartError::Gap { partition, applied, first });
    }
    let reached = group.entries.last().map_or(applied, |entry| entry.index.max(applied));
    let committed = group.hard_state.commit;
    if committed > reached {
        return Err(StartError::Lost { partition, reached, committed });
    }
    Ok(state)
}

/// The first changes of the catalog.
fn founding(forming: Forming, nodes: Vec<NewNode>) -> Result<Vec<Change>, StartError> {
    let Forming { cluster, node, replica } = forming;
    if nodes.is_empty() {
        return Ok(Catalog::form(cluster, node, replica));
    }
    Ok(Founding { cluster, nodes }.changes(replica)?)
}

pub(crate) fn load_catalog(engine: &dyn Engine, tablet: TabletId) -> Result<Catalog, StartError> {
    let view = engine.snapshot()?;
    let (start, end) = keys::catalog_range();
    let mut records = Vec::new();
    for pair in view.scan(tablet, Bound::Included(&start), Bound::Excluded(&end)) {
        let (key, value) = pair?;
        let record = keys::catalog_record(&key).unwrap_or(&[]);
        records.push((Bytes::copy_from_slice(record), Bytes::copy_from_slice(&value)));
    }
    Ok(Catalog::load(records)?)
}
