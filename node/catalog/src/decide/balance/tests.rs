//! The real catalog and the real balancer, on nodes that are only numbers.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::time::{Duration, Instant};

use stator_model::{NodeId, PartitionId, TableId};

use crate::balance::{Balancer, Disk, Floors, Kind, Move, Report, Usage};
use crate::decide::testing::{Cluster, NOW, new_node, new_table};
use crate::{
    Catalog, ChangeLimits, Command, NewTable, NodeCommand, PartitionDescription, ReplicaCommand,
};

const ZONES: [&str; 3] = ["a", "b", "c"];
const MB: u64 = 1_000_000;
const ROUND: Duration = Duration::from_secs(5);

struct World {
    catalog: Catalog,
    balancer: Balancer,
    now: Duration,
    random: u64,
    /// The leader serves all reads.
    usages: BTreeMap<PartitionId, Usage>,
    disks: BTreeMap<NodeId, Disk>,
    /// By how many percent a report of load may be off.
    noise: u64,
    /// A round carries out its whole plan, as if moves took no time.
    is_hasty: bool,
    copied: u64,
    /// Each replica that has moved: its partition, from where, and to where.
    moved: Vec<(PartitionId, NodeId, NodeId)>,
}

impl World {
    fn new(nodes: usize, seed: u64) -> Self {
        let zones: Vec<_> = ZONES.into_iter().cycle().take(nodes).collect();
        Self {
            catalog: Cluster::new(&zones).catalog,
            balancer: Balancer::new(Floors::SERVER, ROUND * 6),
            now: Duration::ZERO,
            random: seed,
            usages: BTreeMap::new(),
            disks: BTreeMap::new(),
            noise: 0,
            is_hasty: false,
            copied: 0,
            moved: Vec::new(),
        }
    }

    fn below(&mut self, bound: u64) -> u64 {
        self.random = self
            .random
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        (self.random >> 33) % bound
    }

    fn run(&mut self, command: &Command) {
        let decision =
            self.catalog.decide(command, NOW).unwrap_or_else(|it| panic!("{command:?}: {it}"));
        decision.changes.iter().for_each(|change| self.catalog.apply(change));
    }

    /// Makes a table of one partition.
    fn create(&mut self, usage: Usage) -> PartitionId {
        let number = self.usages.len() as u128 + 1;
        let (id, name) = (TableId::from_random(number.to_be_bytes()), format!("t{number}"));
        let table = NewTable { id, name, partitions: NonZeroU32::MIN, ..new_table(0, 1) };
        self.run(&Command::CreateTable(Box::new(table)));
        let partition = self.catalog.partitions_of(id)[0].id;
        self.run(&Command::PartitionReady { partition });
        self.usages.insert(partition, usage);
        partition
    }

    /// So many partitions whose sizes and loads fall with their ranks, each in an order of its own.
    fn create_zipf(&mut self, count: u64) {
        for _ in 0..count {
            let [bytes, read, write] = [(); 3].map(|()| 10 + self.below(count));
            // Partitions are split at 10 GB, and when they are hot.
            let most = count.max(1_000) / 1_000;
            let of = |top: u64, rank: u64| (top * 10 * most / rank).min(top);
            self.create(Usage {
                bytes: of(10_000 * MB, bytes),
                read: of(3_000, read),
                write: of(500, write),
            });
        }
    }

    fn join(&mut self, count: usize) {
        for zone in ZONES.into_iter().cycle().take(count) {
            let id = self.catalog.nodes().last().unwrap().id.next();
            self.run(&Command::Node(NodeCommand::Register(Box::new(new_node(id.get(), zone)))));
        }
    }

    fn reports(&mut self) -> BTreeMap<NodeId, Report> {
        let large = Disk { size: 10_000_000 * MB, left: 5_000_000 * MB };
        let report = |node| Report {
            disk: Some(self.disks.get(&node).copied().unwrap_or(large)),
            replicas: Vec::new(),
        };
        let mut reports: BTreeMap<_, _> =
            self.catalog.nodes().map(|it| (it.id, report(it.id))).collect();
        for partition in self.catalog.clone().partitions() {
            let (usage, percent) =
                (self.usages[&partition.id], 100 - self.noise + self.below(2 * self.noise + 1));
            for (place, (node, _)) in partition.replicas.iter().enumerate() {
                let part = |units: u64| if place == 0 { units * percent / 100 } else { 0 };
                let usage = Usage { read: part(usage.read), write: part(usage.write), ..usage };
                reports.get_mut(node).unwrap().replicas.push((partition.id, usage));
            }
        }
        reports
    }

    /// Does all that is due, by weights and by numbers. Returns whether there was anything.
    fn round(&mut self) -> bool {
        self.now += ROUND;
        let reports = self.reports();
        let plan = self.balancer.plan(&self.catalog, &reports, self.now);
        let mut commands = self.balancer.begin(&self.catalog, &plan, self.now);
        // A server measures long before a table has much.
        if let [weigh @ Command::Weigh(_)] = commands.as_slice() {
            self.run(weigh);
            return true;
        }
        if self.is_hasty {
            commands.clear();
            plan.moves.iter().for_each(|it| self.carry_out(it));
        }
        commands.iter().for_each(|command| self.run(command));
        let due = self.catalog.due(ChangeLimits::ONE_AT_A_TIME);
        due.iter().for_each(|command| self.run(command));
        commands.extend(due);
        commands.iter().for_each(|command| self.finish(command));
        !commands.is_empty() || self.is_hasty && !plan.moves.is_empty()
    }

    fn carry_out(&mut self, step @ &Move { kind, partition, from, to, .. }: &Move) {
        self.balancer.begun(step, self.now);
        let epoch = self.partition(partition).epoch;
        let command = Command::Replicas(match kind {
            Kind::Leader => ReplicaCommand::Prefer { partition, epoch, node: to },
            Kind::Disk | Kind::Load => {
                ReplicaCommand::Change { partition, epoch, add: Some(to), remove: Some(from) }
            }
        });
        self.run(&command);
        self.finish(&command);
    }

    /// A group has made the change that it was asked for.
    fn finish(&mut self, command: &Command) {
        if let &Command::Replicas(ReplicaCommand::Change { partition, epoch, add, remove }) =
            command
        {
            self.run(&Command::Replicas(ReplicaCommand::Changed { partition, epoch }));
            self.copied += self.usages[&partition].bytes;
            self.moved.push((partition, remove.unwrap(), add.unwrap()));
        }
    }

    fn settle(&mut self) -> usize {
        let rounds = (0..5_000).find(|_| !self.round()).expect("balancing ends");
        for partition in self.catalog.partitions() {
            let zones =
                partition.replicas.iter().map(|(node, _)| &self.catalog.node(*node).unwrap().zone);
            assert_eq!(zones.collect::<std::collections::BTreeSet<_>>().len(), 3, "{partition:?}");
        }
        rounds
    }

    /// What each node has, zone by zone.
    fn held(&self, of: fn(Usage, usize) -> u64) -> Vec<Vec<u64>> {
        let mut held: BTreeMap<_, u64> = self.catalog.nodes().map(|it| (it.id, 0)).collect();
        for partition in self.catalog.partitions() {
            for (place, (node, _)) in partition.replicas.iter().enumerate() {
                *held.get_mut(node).unwrap() += of(self.usages[&partition.id], place);
            }
        }
        let of_zone = |zone| {
            self.catalog.nodes().filter(|it| it.zone == zone).map(|it| held[&it.id]).collect()
        };
        ZONES.map(of_zone).into()
    }

    /// The most that a node has, as a multiple of the mean of its zone.
    fn worst(&self, of: fn(Usage, usize) -> u64) -> f64 {
        let ratio = |zone: Vec<u64>| *zone.iter().max().unwrap() as f64 / mean(&zone).max(1) as f64;
        self.held(of).into_iter().map(ratio).fold(0.0, f64::max)
    }

    /// The bytes that nodes have above the means of their zones.
    fn excess(&self) -> u64 {
        let above =
            |zone: Vec<u64>| zone.iter().map(|it| it.saturating_sub(mean(&zone))).sum::<u64>();
        self.held(bytes).into_iter().map(above).sum()
    }

    /// Adds nodes to a balanced cluster, and checks the goals for what follows.
    fn grow(&mut self, nodes: usize, name: &str) {
        self.join(nodes);
        (self.copied, self.moved) = (0, Vec::new());
        let (least, rounds) = (self.excess(), self.settle());
        let (fullest, busiest, copied) =
            (self.worst(bytes), self.worst(load), self.copied as f64 / least as f64);
        let (nodes, partitions) = (self.catalog.nodes().count(), self.usages.len());
        println!(
            "evidence: {name} nodes={nodes} partitions={partitions} rounds={rounds} fullest={fullest:.3} busiest={busiest:.3} copied={copied:.2}"
        );
        assert!(fullest <= 1.15 && busiest <= 1.15 && copied <= 1.5);
        let is_undone = |(id, from, to): &(_, _, _)| self.moved.contains(&(*id, *to, *from));
        assert_eq!(self.moved.iter().find(|it| is_undone(it)), None);
    }

    fn partition(&self, id: PartitionId) -> &PartitionDescription {
        self.catalog.partition(id).unwrap()
    }
}

fn times() -> usize {
    std::env::var("STATOR_CASES").map_or(1, |it| it.parse().unwrap()).clamp(1, 25)
}

fn mean(all: &[u64]) -> u64 {
    all.iter().sum::<u64>() / all.len() as u64
}

const fn bytes(usage: Usage, _place: usize) -> u64 {
    usage.bytes
}

const fn load(usage: Usage, place: usize) -> u64 {
    if place == 0 { usage.read + 2 * usage.write } else { usage.write }
}

/// Six nodes, of which three have all large tables.
fn lopsided() -> World {
    let mut world = World::new(6, 0);
    for table in 0..60 {
        world.create(Usage {
            bytes: if table % 10 == 0 { 45 * MB } else { 1_000 },
            ..Usage::default()
        });
    }
    assert!(world.worst(bytes) > 1.99);
    world
}

#[test]
fn large_tables_are_spread_by_the_fewest_moves() {
    let mut world = lopsided();
    let least = world.excess();
    world.settle();
    assert!(world.worst(bytes) < 1.01 && world.copied < least + MB, "{:?}", world.held(bytes));
    assert_eq!(world.held(|_, _| 1), [[30, 30]; 3]);
}

/// The day has an hour for each of `STATOR_CASES`.
#[test]
fn new_nodes_get_their_share_of_bytes_and_load_and_then_a_steady_day_moves_nothing() {
    for (seed, nodes, more) in [(1, 3, 3), (2, 6, 3), (3, 9, 1), (4, 12, 6)] {
        let mut world = World::new(nodes, seed);
        world.create_zipf(60 * nodes as u64);
        world.settle();
        assert!(world.worst(bytes) <= 1.15 && world.worst(load) <= 1.15, "seed {seed}");
        world.grow(more, "balance");
        if nodes == 6 {
            world.noise = 30;
            assert_eq!((0..times().min(24) * 60 * 12).find(|_| world.round()), None);
        }
    }
}

/// `STATOR_CASES=25` is the limit of a pool.
#[test]
#[expect(clippy::disallowed_methods, reason = "says what a round costs")]
fn a_large_cluster_is_balanced() {
    let mut world = World { is_hasty: true, ..World::new(12 * times() - 3, 5) };
    world.create_zipf(4_000 * times() as u64);
    world.run(&Command::Weigh(world.usages.keys().copied().collect()));
    world.settle();
    world.grow(3, "large balance");
    let (reports, began) = (world.reports(), Instant::now());
    assert_eq!(world.catalog.due(ChangeLimits::ONE_AT_A_TIME), []);
    let due = began.elapsed();
    world.balancer.plan(&world.catalog, &reports, world.now);
    println!(
        "evidence: large catalog due_ms={} plan_ms={}",
        due.as_millis(),
        (began.elapsed() - due).as_millis()
    );
}

#[test]
fn leaders_move_for_load_before_any_replica_and_a_pinned_one_stays() {
    let mut world = World::new(3, 0);
    let all: Vec<_> =
        (0..6).map(|_| world.create(Usage { read: 1_000, ..Usage::default() })).collect();
    let node = NodeId::new(1);
    let pin = |world: &mut World, partition, node| {
        let epoch = world.partition(partition).epoch;
        world.run(&Command::Replicas(ReplicaCommand::Pin { partition, epoch, node }));
    };
    all.iter().for_each(|id| pin(&mut world, *id, Some(node)));
    world.settle();
    assert_eq!(world.held(load), [[6_000], [0], [0]]);
    all.iter().skip(1).for_each(|id| pin(&mut world, *id, None));
    world.settle();
    assert_eq!((world.held(load), world.copied), (vec![vec![2_000]; 3], 0));
    world.join(3);
    world.settle();
    assert_eq!(world.held(load), [[1_000, 1_000]; 3]);
    assert_eq!(world.partition(all[0]).replicas[0].0, node);
}

#[test]
fn a_larger_disk_gets_more_and_a_nearly_full_one_nothing() {
    let mut world = World::new(3, 0);
    (0..40).for_each(|_| _ = world.create(Usage { bytes: 100 * MB, ..Usage::default() }));
    world.join(3);
    let disk = |size, left| Disk { size: size * MB, left: left * MB };
    let disks = [disk(10_000, 6_000); 3].into_iter().chain([
        disk(30_000, 30_000),
        disk(10_000, 1_100),
        disk(10_000, 10_000),
    ]);
    world.disks = (1..).map(NodeId::new).zip(disks).collect();
    world.settle();
    let expected = [[1_000, 3_000], [4_000, 0], [2_000, 2_000]].map(|zone| zone.map(|it| it * MB));
    assert_eq!(world.held(bytes), expected);
}

#[test]
fn nothing_moves_while_balancing_is_paused() {
    let mut world = lopsided();
    world.run(&Command::PauseBalance(true));
    world.join(1);
    world.settle();
    assert_eq!(world.moved, []);
    world.run(&Command::PauseBalance(false));
    world.settle();
    assert!(world.worst(bytes) < 1.01);
}

#[test]
fn a_repair_passes_over_a_full_node() {
    let mut cluster = Cluster::new(&["a", "b", "c"]);
    cluster.create(1).unwrap();
    cluster.join("a");
    cluster.join("a");
    cluster.set_state(1, crate::NodeState::Draining).unwrap();
    let full = [NodeId::new(4)];
    for command in cluster.catalog.due(ChangeLimits { full: &full, ..ChangeLimits::ONE_AT_A_TIME })
    {
        cluster.run(&command).unwrap();
    }
    cluster.lead_all();
    assert_eq!(cluster.nodes_of(1), [2, 3, 5]);
}
