//! What goes wrong while nodes run: links are cut, machines stop, leaders are asked to go, nodes are doomed,
//! stores fall behind.

use std::sync::Arc;

use stator_admin::api::{Cancel, Command, Id, Move, NodeState, SetState, Split};
use stator_catalog::{Command as CatalogCommand, NodeCommand, NodeState as CatalogState};
use stator_model::{NodeId, PartitionId};
use stator_replica::{CatalogRequest, Event};
use stator_store::{KEYSPACES, Pressure};

use super::World;
use crate::flight::OwnTask;
use crate::node::{Node, id_of, new_node};
use crate::plan::Weather;
use crate::process::Process;

impl World<'_> {
    /// What goes wrong between nodes, now and then.
    pub(super) fn trouble(&mut self) {
        let count = self.nodes.len();
        if self.dooms > 0 && self.random.chance(1, 400) {
            let at = self.random.place(count);
            if let Some(node) = self.nodes.get_mut(at)
                && node.process.is_some()
                && node.doom.is_none()
            {
                self.dooms -= 1;
                let doom = self.plan.doom(&mut self.random);
                self.trace.note(format_args!(
                    "{} n{} is to end with {doom:?}",
                    self.moment,
                    at + 1
                ));
                node.condemn(doom, self.moment);
            }
        }
        if self.random.chance(1, 200) {
            self.grow();
        }
        if self.random.chance(1, if self.plan.is_mostly_transactions() { 1_000 } else { 200 }) {
            self.move_replica();
        }
        if let Some(patience) = self.plan.repair_after
            && self.random.chance(1, 3_000)
        {
            // Long enough for others to take its place, and to have done so.
            let (at, until) = (self.random.place(count), self.time + 2 * patience + 3_000);
            self.trace.note(format_args!("{} n{} is away until {until}", self.moment, at + 1));
            self.network.isolate(&[at], count, until);
        }
        let Weather { trouble, .. } = self.weather;
        if trouble == 0 || self.time < self.trouble_at {
            return;
        }
        self.trouble_at = self.time + 100 + self.random.below(6_000 / trouble);
        let leads = |at: &usize| self.nodes.get(*at).is_some_and(leads_a_table);
        let leaders: Vec<usize> = (0..count).filter(leads).collect();
        let leader = leaders.get(self.random.place(leaders.len())).copied();
        let any = self.random.place(count);
        let one = leader.filter(|_| self.random.chance(2, 3)).unwrap_or(any);
        let other = (one + 1 + self.random.place(count - 1)) % count;
        let most = if self.random.chance(2, 3) { 4_000 } else { 300 };
        let until = self.time + self.random.below(most);
        let (moment, first, second) = (self.moment, one + 1, other + 1);
        match self.random.below(10) {
            0 => {
                self.trace.note(format_args!(
                    "{moment} n{second} receives nothing from n{first} until {until}"
                ));
                self.network.cut(one, other, until);
            }
            1 => {
                self.trace.note(format_args!(
                    "{moment} n{first} and n{second} are cut off until {until}"
                ));
                self.network.cut(one, other, until);
                self.network.cut(other, one, until);
            }
            2 => {
                self.trace
                    .note(format_args!("{moment} n{first} is cut off from all until {until}"));
                self.network.isolate(&[one], count, until);
            }
            3 => {
                let believer = self.believer();
                let (one, other) = believer.unwrap_or((one, other));
                let (first, second) = (one + 1, other + 1);
                // Long enough for another leader, and for what is read to be too old.
                let until = if believer.is_some() { until + 2_500 } else { until };
                self.trace.note(format_args!(
                    "{moment} n{first} and n{second} are cut off from all others until {until}"
                ));
                self.network.isolate(&[one, other], count, until);
            }
            4 => self.stop(one, until),
            5..8 => {
                // When it goes on, it receives nothing yet of what happened meanwhile.
                let healed = until + self.random.below(2_000);
                self.trace
                    .note(format_args!("{moment} n{first} is cut off from all until {healed}"));
                self.network.isolate(&[one], count, healed);
                self.stop(one, until);
            }
            8 => self.drain(one),
            _ => {
                self.hand_over(one, other);
                if self.random.chance(1, 2) {
                    self.trace
                        .note(format_args!("{moment} n{first} receives nothing until {until}"));
                    self.network.cut_incoming(one, count, until);
                }
            }
        }
    }

    /// One keyspace in three times falls behind, or all of them; else all have caught up.
    pub(super) fn press(&mut self) {
        let at = self.random.place(self.nodes.len());
        let Some(node) = self.nodes.get(at) else { return };
        if !self.random.chance(1, 3) {
            return node.relieve();
        }
        let behind = Pressure { sealed_memtables: Pressure::SKIP_SEALED, ..Pressure::default() };
        // The first keyspaces have the most tablets.
        let one = u8::try_from(self.random.below(6)).unwrap_or(0);
        let all = one == 5;
        self.trace.note(format_args!("{} n{}: keyspace {one} falls behind", self.moment, at + 1));
        for keyspace in (0..KEYSPACES).filter(|keyspace| all || *keyspace == one) {
            node.engine.set_pressure(keyspace, behind);
        }
    }

    /// The node that leads the catalog, and one that only learns: while others elect another leader, it believes
    /// whatever the old one says.
    fn believer(&mut self) -> Option<(usize, usize)> {
        let leader = self.catalog_leader()?;
        let learners: Vec<NodeId> = leader.picture.catalog.learners().map(|(id, _)| id).collect();
        let leads = |node: &Node| node.process.as_ref().is_some_and(leads_the_catalog);
        let one = self.nodes.iter().position(leads)?;
        let learner = *learners.get(self.random.place(learners.len()))?;
        let other = (0..self.nodes.len()).find(|at| id_of(*at) == learner)?;
        (one != other).then_some((one, other))
    }

    /// Nothing of a node goes on for a while.
    fn stop(&mut self, at: usize, until: u64) {
        self.trace.note(format_args!("{} n{} stops until {until}", self.moment, at + 1));
        if let Some(node) = self.nodes.get_mut(at) {
            node.stopped_until = until;
        }
    }

    /// Another node is to join the cluster, if there is one. It begins once the catalog has let it in.
    fn grow(&mut self) {
        let Some(at) = self.nodes.iter().position(|node| !node.is_member()) else { return };
        if let Some(process) = self.catalog_leader() {
            let command = NodeCommand::Register(Box::new(new_node(at)));
            let (command, responder) = (CatalogCommand::Node(command), Box::new(|_| ()));
            process.events.push_back(Event::Catalog(CatalogRequest { command, responder }));
            self.trace.note(format_args!("{} n{} is to join", self.moment, at + 1));
        }
    }

    /// An operator moves a replica, or has that undone, by what some node shows: it may be old.
    fn move_replica(&mut self) {
        let count = self.nodes.len();
        let (seen_at, target) = (self.random.place(count), id_of(self.random.place(count)));
        let process = self.nodes.get(seen_at).and_then(|node| node.process.as_ref());
        let Some(catalog) = process.map(|process| Arc::clone(&process.picture.catalog)) else {
            return;
        };
        let nth = self.random.place(catalog.partitions().count());
        let Some(seen) = catalog.partitions().nth(nth) else { return };
        let (partition, epoch) = (Id(seen.id), seen.epoch.get());
        let replaced = seen.replicas.get(self.random.place(seen.replicas.len()));
        let command = match replaced.filter(|_| !self.random.chance(1, 3)) {
            Some((from, _)) => {
                Command::Move(Move { partition, epoch, from: Id(*from), to: Id(target) })
            }
            None => Command::Cancel(Cancel { partition, epoch }),
        };
        self.operate(command);
    }

    /// An operator has a partition split, by what some node shows.
    pub fn split(&mut self) {
        let seen_at = self.random.place(self.nodes.len());
        let process = self.nodes.get(seen_at).and_then(|node| node.process.as_ref());
        let Some(catalog) = process.map(|process| Arc::clone(&process.picture.catalog)) else {
            return;
        };
        let nth = self.random.place(catalog.partitions().count());
        // The steps that a run may take to come to rest do not grow with the partitions.
        let has_room = catalog.partitions().count() < 16;
        if let Some(seen) = catalog.partitions().nth(nth).filter(|_| has_room) {
            let (partition, epoch) = (Id(seen.id), seen.epoch.get());
            self.operate(Command::Split(Split { partition, epoch }));
        }
    }

    /// An operator asks some node for this.
    fn operate(&mut self, command: Command) {
        let at = self.random.place(self.nodes.len());
        let Some(node) = self.nodes.get_mut(at) else { return };
        let Some(process) = &node.process else { return };
        self.trace.note(format_args!(
            "{} an operator asks n{} for {command:?}",
            self.moment,
            at + 1
        ));
        node.own.push(OwnTask::operator(Arc::clone(&process.around), command));
    }

    /// The process that leads the catalog.
    fn catalog_leader(&mut self) -> Option<&mut Process> {
        let mut processes = self.nodes.iter_mut().filter_map(|node| node.process.as_mut());
        processes.find(|process| leads_the_catalog(process))
    }

    /// An operator has a node give up its replicas; one that did is to have some again.
    fn drain(&mut self, at: usize) {
        let id = id_of(at);
        let Some(process) = self.catalog_leader() else { return };
        let Some(node) = process.picture.catalog.node(id) else { return };
        let state = match node.state {
            CatalogState::Active => NodeState::Draining,
            CatalogState::Draining | CatalogState::Lost => NodeState::Active,
        };
        let generation = node.generation.get();
        self.operate(Command::SetState(SetState { node: Id(id), generation, state }));
    }

    /// A node is asked to hand a partition over that it leads.
    fn hand_over(&mut self, from: usize, to: usize) {
        let Some(process) = self.nodes.get_mut(from).and_then(|node| node.process.as_mut()) else {
            return;
        };
        let led = process.picture.replicas.iter().filter(|(_, handle)| handle.is_serving());
        let mut led: Vec<PartitionId> = led.map(|(id, _)| *id).collect();
        led.sort_unstable();
        if let Some(partition) = led.get(self.random.place(led.len())).copied() {
            let (moment, from, next) = (self.moment, from + 1, to + 1);
            self.trace.note(format_args!("{moment} n{from} hands {partition} over to n{next}"));
            process.events.push_back(Event::Transfer { partition, to: id_of(to) });
        }
    }
}

pub(super) fn leads_the_catalog(process: &Process) -> bool {
    let catalog = process.picture.replicas.get(&PartitionId::CATALOG);
    catalog.is_some_and(|handle| handle.is_serving())
}

fn leads_a_table(node: &Node) -> bool {
    let replicas = node.process.iter().flat_map(|process| process.picture.replicas.iter());
    let mut tables = replicas.filter(|(id, _)| **id != PartitionId::CATALOG);
    tables.any(|(_, handle)| handle.is_serving())
}
