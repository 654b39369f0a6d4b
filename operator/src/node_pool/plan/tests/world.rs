//! A simulated cluster that carries plans out in its own time: pods start and stop, nodes join, replicas move. Meanwhile a user deletes claims
//! and pods, changes the disks of the pool, and the operator is killed between two actions.

use std::collections::{BTreeMap, BTreeSet};

use fastrand::Rng;
use stator_admin::api::{CatalogRole, Command, Id, Node, NodeState};
use stator_model::NodeId;

use super::{decide_for, disk, node, pod, sets};
use crate::kinds::{NodePoolSpec, Phase, Reason, Storage, WhenScaled};
use crate::layout::{self, tests::spec};
use crate::node_pool::observed::{self, Cluster, Disk, Observed};
use crate::node_pool::plan::{PoolAction, size};

/// How many clusters are simulated, each with another seed.
const SEEDS: u64 = 2_000;
/// How many steps there are in which a user changes the pool and pods die, and how many without that follow.
const TROUBLED: usize = 60;
const QUIET: usize = 300;

struct World {
    observed: Observed,
    /// The disks by the names of their nodes, and the id of the node whose data is on each; 0 if it is empty.
    disks: BTreeMap<String, u64>,
    /// The nodes whose claims are deleted, and those whose claims have a finalizer.
    going: BTreeSet<String>,
    held: BTreeSet<String>,
    /// What the pool says, and the size and the class of each disk.
    storage: Storage,
    claims: BTreeMap<String, (String, Option<String>)>,
    revision: u32,
    next: u64,
    random: Rng,
}

impl World {
    fn new(seed: u64) -> Self {
        let mut observed = super::well(3);
        let first = || Some("0".to_owned());
        observed.sets.iter_mut().for_each(|set| set.revision = first());
        observed.pods.iter_mut().for_each(|pod| pod.revision = first());
        let disks: BTreeMap<String, u64> =
            (1..).zip(&observed.disks).map(|(id, disk)| (disk.node.clone(), id)).collect();
        let (going, held) = (BTreeSet::new(), disks.keys().cloned().collect());
        let claims = disks.keys().map(|name| (name.clone(), ("1Gi".to_owned(), None))).collect();
        let (storage, random) = (spec(3, &[]).storage, Rng::with_seed(seed));
        Self { observed, disks, going, held, storage, claims, revision: 0, next: 4, random }
    }

    fn spec(&self, replicas: i32) -> NodePoolSpec {
        NodePoolSpec { storage: self.storage.clone(), ..spec(replicas, super::ZONES) }
    }

    /// A user changes the class or the size of disks, names a node that is to leave, or takes that back.
    fn edit(&mut self) {
        // A claim that has grown before its set would count as enlarged by hand.
        let grows = self.observed.sets.iter().any(|set| set.disk < self.storage.size.0);
        match self.random.u8(..4) {
            1 if grows => {}
            0 => {
                let class = self.random.choice([None, Some("slow"), Some("fast")]).flatten();
                self.storage.storage_class_name = class.map(str::to_owned);
            }
            1 => self.storage.size.0 = format!("{}Gi", self.random.u8(1..=3)),
            2 => self.observed.asked.leaving = Some(self.any_node()),
            _ => self.observed.asked.leaving = None,
        }
    }

    fn cluster(&mut self) -> &mut Cluster {
        self.observed.cluster.as_mut().expect("most nodes run")
    }

    /// The node that has this name now.
    fn known(&mut self, name: &str) -> Option<&Node> {
        let nodes = &self.cluster().nodes;
        nodes.iter().find(|node| node.name == name && node.state != NodeState::Lost)
    }

    /// Whether most nodes are up, so that the catalog can change.
    fn decides(&self) -> bool {
        self.observed.cluster.as_ref().is_some_and(|it| it.status.catalog_leader.is_some())
    }

    /// Ends a pod. Its set creates another one, unless the claim of its disk is deleted and held.
    fn end(&mut self, name: &str) {
        self.observed.pods.retain(|pod| pod.name != name);
        if self.going.contains(name) && !self.held.contains(name) {
            self.drop_disk(name);
        }
    }

    /// Deletes a claim and its disk. Other disks must have all its data.
    fn drop_disk(&mut self, name: &str) {
        self.going.remove(name);
        self.claims.remove(name);
        self.observed.asked.leaving.take_if(|it| it == name);
        let id = self.disks.remove(name).unwrap_or_default();
        let nodes = &self.cluster().nodes.clone();
        let is_there = |node: &&Node| node.state != NodeState::Lost && !size::is_empty(node);
        if !nodes.iter().filter(is_there).any(|node| node.id.0.get() == id) {
            return;
        }
        // A node that was activated again may be empty.
        let has_data = |it: &&Node| it.replicas > 0 || it.role == CatalogRole::Voter;
        for other in nodes.iter().filter(|it| it.id.0.get() != id).filter(has_data) {
            assert_ne!(
                other.state,
                NodeState::Lost,
                "{name} is_deleted, and {} is lost",
                other.name
            );
            let has_disk = self.disks.get(&other.name) == Some(&other.id.0.get());
            assert!(has_disk, "{name} is_deleted, and the disk of {} is gone, too", other.name);
        }
    }

    /// Sets create missing pods.
    fn fill_sets(&mut self) {
        for (at, set) in sets(3).iter().enumerate() {
            for name in (0..self.observed.sets[at].replicas).map(|ordinal| set.node(ordinal)) {
                let is_there = self.observed.pods.iter().any(|pod| pod.name == name);
                if is_there || self.going.contains(&name) {
                    continue;
                }
                let mut pod = pod(&name);
                (pod.is_ready, pod.revision) = (false, Some(self.revision.to_string()));
                self.observed.pods.push(pod);
                let set = &self.observed.sets[at];
                self.claims.entry(name.clone()).or_insert((set.disk.clone(), set.class.clone()));
                self.disks.entry(name).or_default();
            }
        }
    }

    /// The same as `claims::hold`.
    fn hold(&mut self) {
        if self.decides() {
            for name in self.disks.keys().cloned().collect::<Vec<_>>() {
                if !self.going.contains(&name) {
                    let is_needed = self.known(&name).is_some()
                        || self.observed.pods.iter().any(|pod| pod.name == name);
                    _ = if is_needed { self.held.insert(name) } else { self.held.remove(&name) };
                }
            }
        }
    }

    /// Carries out a plan, and checks that no data is lost.
    fn obey(&mut self, replicas: i32) {
        self.hold();
        self.show_disks();
        let sets = sets(replicas);
        let mut spec = self.spec(replicas);
        spec.storage.when_scaled = self.random.bool().then_some(WhenScaled::Delete);
        let plan = decide_for(&spec, &self.observed);
        self.observed.asked.under_way = plan.under_way;
        for (at, set) in sets.iter().enumerate() {
            let (before, after) = (self.observed.sets[at].replicas, plan.sizes[at]);
            for name in (after..before).map(|ordinal| set.node(ordinal)) {
                self.end(&name);
                let gone = self.known(&name);
                assert!(gone.is_none_or(|it| it.replicas == 0), "{name} held something");
            }
            self.observed.sets[at].replicas = after;
        }
        let restarts = |action: &PoolAction, pod: &str| matches!(action, PoolAction::Restart { pod: it, .. } if it == pod);
        let nodes = &self.observed.cluster.as_ref().expect("most nodes run").nodes;
        let has_data = |pod: &observed::Pod| {
            let id = self.disks[&pod.name];
            nodes.iter().any(|node| node.id.0.get() == id && !size::is_empty(node))
        };
        let is_down = |pod: &&observed::Pod| {
            has_data(pod)
                && (!pod.is_ready || plan.actions.iter().any(|action| restarts(action, &pod.name)))
        };
        let is_restarted = |pod: &&observed::Pod| {
            has_data(pod) && plan.actions.iter().any(|action| restarts(action, &pod.name))
        };
        let down = self.observed.pods.iter().filter(is_down).count();
        let restarted = self.observed.pods.iter().filter(is_restarted).count();
        assert!(
            restarted == 0 || down == 1,
            "{restarted} restart while {down} are down: {:?}",
            plan.actions
        );
        // The operator may be killed after any action.
        let actions = if self.random.u8(..8) == 0 { self.random.usize(..3) } else { usize::MAX };
        for action in plan.actions.into_iter().take(actions) {
            self.take(action);
        }
    }

    fn show_disks(&mut self) {
        let show = |name: &String| Disk {
            is_deleted: self.going.contains(name),
            is_held: self.held.contains(name),
            requested: self.claims[name].0.clone(),
            capacity: Some(self.claims[name].0.clone()),
            class: self.claims[name].1.clone(),
            ..disk(name)
        };
        self.observed.disks = self.disks.keys().map(show).collect();
        self.cluster().live_bytes = self.disks.keys().map(|name| (name.clone(), 1)).collect();
    }

    fn take(&mut self, action: PoolAction) {
        match action {
            PoolAction::Command { .. } if !self.decides() => {}
            PoolAction::Command { command: Command::SetState(ask), .. } => {
                let has_disk = self.disks.values().any(|id| *id == ask.node.0.get());
                assert!(ask.state != NodeState::Lost || !has_disk, "{ask:?}: its disk is there");
                let node = self.cluster().nodes.iter_mut().find(|node| node.id == ask.node);
                node.expect("it is known").state = ask.state;
            }
            PoolAction::Command { command: Command::Remove(ask), .. } => {
                let nodes = &mut self.cluster().nodes;
                let node = nodes.iter().find(|node| node.id == ask.node).expect("it is known");
                assert_eq!(node.replicas, 0);
                assert_ne!(node.state, NodeState::Active);
                nodes.retain(|node| node.id != ask.node);
            }
            PoolAction::Command { command, .. } => panic!("no plan has {command:?}"),
            PoolAction::Restart { pod, .. } => self.end(&pod),
            PoolAction::ReleaseClaim { node } => {
                self.held.remove(&node);
                if !self.observed.pods.iter().any(|pod| pod.name == node) {
                    self.drop_disk(&node);
                }
            }
            PoolAction::DeleteDisk { node } if self.known(&node).is_some_and(size::is_empty) => {
                assert!(self.held.contains(&node), "the node may be activated again");
                self.going.insert(node);
            }
            PoolAction::DeleteDisk { node } => {
                assert_eq!(self.known(&node), None, "its disk is in use");
                self.held.remove(&node);
                self.drop_disk(&node);
            }
            PoolAction::GrowDisk { node, size } => {
                self.claims.entry(node).and_modify(|claim| claim.0 = size);
            }
            PoolAction::RecreateSet { set } => {
                let set =
                    self.observed.sets.iter_mut().find(|it| it.name == set).expect("it is there");
                set.disk.clone_from(&self.storage.size.0);
                set.class.clone_from(&self.storage.storage_class_name);
            }
            PoolAction::DeleteUnusedClaim { .. } => panic!("all disks are there"),
        }
    }

    /// Lets some time pass.
    fn live(&mut self) {
        self.fill_sets();
        let decides = self.decides();
        for at in 0..self.observed.pods.len() {
            let name = self.observed.pods[at].name.clone();
            let namesake = self.known(&name).map(|node| node.id);
            // A node with an empty disk is let in if its name is free.
            // It takes longer to start than the operator needs for a plan.
            let has_started = self.held.contains(&name);
            if self.disks[&name] == 0 && namesake.is_none() && decides && has_started {
                let mut new = node(self.next, &name);
                (new.replicas, new.role) = (0, CatalogRole::Learner);
                self.cluster().nodes.push(new);
                self.disks.insert(name.clone(), self.next);
                self.next += 1;
            }
            let id = self.disks[&name];
            // A node with the disk of a removed or lost one is not let in.
            let is_member = self.known(&name).is_some_and(|node| node.id.0.get() == id);
            let pod = &mut self.observed.pods[at];
            (pod.is_ready, pod.is_blank) = (is_member, id == 0);
            pod.namesake = namesake.filter(|_| id == 0 && decides);
        }
        let pods = self.observed.pods.clone();
        let active = |cluster: &Cluster| {
            cluster.nodes.iter().filter(|it| it.state == NodeState::Active && it.reached).count()
        };
        for node in &mut self.cluster().nodes {
            node.reached = pods.iter().any(|pod| pod.name == node.name && pod.is_ready);
        }
        let votes = |it: &&Node| it.role == CatalogRole::Voter && it.state != NodeState::Lost;
        let voters = self.cluster().nodes.iter().filter(votes);
        let (reached, all) =
            voters.fold((0, 0), |sum, it| (sum.0 + usize::from(it.reached), sum.1 + 1));
        let decides = reached * 2 > all;
        self.cluster().status.catalog_leader = decides.then_some(Id(NodeId::new(1)));
        self.cluster().status.partitions.without_leader = usize::from(!decides);
        if !decides {
            return;
        }
        let voters = |cluster: &Cluster| {
            let votes = |it: &&Node| it.role == CatalogRole::Voter && it.state == NodeState::Active;
            cluster.nodes.iter().filter(votes).count()
        };
        if voters(self.cluster()) < 3 {
            let learns = |it: &&mut Node| {
                it.role == CatalogRole::Learner && it.state == NodeState::Active && it.reached
            };
            if let Some(node) = self.cluster().nodes.iter_mut().find(learns) {
                node.role = CatalogRole::Voter;
            }
        }
        let can_move = active(self.cluster()) >= 3;
        for node in &mut self.cluster().nodes {
            match node.state {
                NodeState::Draining if can_move && node.replicas > 0 => node.replicas -= 1,
                NodeState::Draining if can_move => node.role = CatalogRole::Learner,
                NodeState::Lost if can_move && node.replicas > 0 => node.replicas -= 1,
                NodeState::Lost => node.role = CatalogRole::Learner,
                NodeState::Active => node.replicas = 2,
                NodeState::Draining => {}
            }
        }
    }

    /// A pod dies, or loses its disk, or the image of all changes.
    fn trouble(&mut self) {
        match self.random.u8(..16) {
            3 => {
                let victim = self.any_node();
                self.going.insert(victim);
            }
            // As by `kubectl delete --wait=false pvc/data-NODE` and `kubectl delete pod/NODE`.
            4 => {
                let victim = self.any_node();
                self.going.insert(victim.clone());
                self.end(&victim);
            }
            5 if self.random.u8(..4) == 0 => {
                self.going = self.disks.keys().cloned().collect();
            }
            6 => {
                let victim = self.any_node();
                self.end(&victim);
            }
            0 if !self.observed.pods.is_empty() => {
                let victim = self.random.usize(..self.observed.pods.len());
                self.observed.pods[victim].is_ready = false;
            }
            // If several disks were lost at once, most replicas of a partition could be gone.
            1 if self
                .cluster()
                .nodes
                .iter()
                .all(|it| it.reached && it.state != NodeState::Lost)
                && self.going.is_empty() =>
            {
                let victim = self.random.usize(..self.observed.pods.len());
                let pod = &mut self.observed.pods[victim];
                pod.is_ready = false;
                self.disks.insert(pod.name.clone(), 0);
            }
            2 => {
                self.revision += 1;
                for set in &mut self.observed.sets {
                    set.revision = Some(self.revision.to_string());
                }
            }
            _ => {}
        }
    }

    /// A node that has a disk.
    fn any_node(&mut self) -> String {
        let at = self.random.usize(..self.disks.len());
        self.disks.keys().nth(at).expect("there are disks").clone()
    }

    /// Follows the documentation about deleted claims that are needed: each gets its disk back. Those of forgotten nodes are released
    /// before a user has read that.
    fn go_the_way_back(&mut self) {
        let (observed, disks) = (&self.observed, &self.disks);
        let is_forgotten = |name: &String| disks[name] != 0 && observed.member(name).is_none();
        self.going
            .retain(|name| is_forgotten(name) || observed.pods.iter().any(|it| it.name == *name));
    }
}

#[test]
fn whatever_users_change_nothing_is_lost_and_the_pool_gets_ready() {
    for seed in 0..SEEDS {
        let mut world = World::new(seed);
        let mut replicas = 3;
        for _ in 0..TROUBLED {
            if world.random.u8(..8) == 0 {
                replicas = world.random.i32(3..=9);
            }
            if seed % 2 == 1 && world.random.u8(..6) == 0 {
                world.edit();
            }
            world.trouble();
            world.obey(replicas);
            world.live();
        }
        world.settle(replicas, seed, |_| {});
    }
}

#[test]
fn while_data_moves_to_other_disks_only_empty_nodes_stop_and_each_zone_keeps_a_node() {
    for seed in 0..SEEDS / 4 {
        let mut world = World::new(seed);
        let replicas = world.random.i32(3..=7);
        world.settle(replicas, seed, |_| {});
        let check = |world: &mut World| {
            let (pods, nodes) = (world.observed.pods.clone(), &world.cluster().nodes);
            for node in nodes.iter().filter(|it| it.replicas > 0 || it.role == CatalogRole::Voter) {
                assert!(pods.iter().any(|pod| pod.name == node.name), "seed {seed}: {node:?}");
                assert_ne!(node.state, NodeState::Lost, "seed {seed}");
            }
            for set in sets(replicas) {
                let serves =
                    |it: &&Node| it.state == NodeState::Active && set.ordinal(&it.name).is_some();
                let serving = i32::try_from(nodes.iter().filter(serves).count());
                assert!(serving.is_ok_and(|it| it >= set.replicas), "seed {seed}: {nodes:?}");
            }
        };
        for _ in 0..TROUBLED {
            if world.random.u8(..6) == 0 {
                world.edit();
            }
            world.obey(replicas);
            check(&mut world);
            world.live();
        }
        world.settle(replicas, seed, check);
    }
}

impl World {
    /// Goes on without trouble until the pool is ready. Then nodes and disks must be as it says.
    fn settle(&mut self, replicas: i32, seed: u64, check: impl Fn(&mut Self)) {
        let decide = |world: &mut Self| {
            world.show_disks();
            decide_for(&world.spec(replicas), &world.observed)
        };
        for _ in 0..QUIET {
            let plan = decide(self);
            if plan.verdict.phase == Phase::Ready && plan.actions.is_empty() {
                break;
            }
            if plan.verdict.reason == Reason::DisksHeld {
                self.go_the_way_back();
            }
            self.obey(replicas);
            check(self);
            self.live();
        }
        let end = decide(self);
        assert_eq!(end.verdict.phase, Phase::Ready, "seed {seed}: {end:?} {:?}", self.observed);
        assert_eq!((end.actions, end.under_way), (Vec::new(), None), "seed {seed}");
        let nodes: BTreeSet<_> =
            self.cluster().nodes.iter().map(|node| node.name.clone()).collect();
        assert_eq!(nodes, layout::nodes(&sets(replicas)).into_iter().collect(), "seed {seed}");
        let Storage { size, storage_class_name: class, .. } = &self.storage;
        for (name, claim) in self.claims.iter().filter(|(name, _)| nodes.contains(*name)) {
            assert!(
                claim.0 == size.0 && (class.is_none() || claim.1 == *class),
                "seed {seed}: {name}"
            );
            assert_ne!(self.observed.asked.leaving.as_ref(), Some(name), "seed {seed}");
        }
    }
}
