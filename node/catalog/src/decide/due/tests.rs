//! What is due in clear cases, and that it ends with all in place after whatever happened.

use std::collections::BTreeSet;
use std::num::NonZeroUsize;

use proptest::prelude::*;
use stator_model::{NodeId, ReplicaId};

use super::ChangeLimits;
use crate::decide::testing::Cluster;
use crate::placement::{Placement, voters_among};
use crate::{
    Catalog, CatalogRole, Change, Command, NodeState, PartitionDescription, Refusal,
    ReplicaCommand, ReplicaRefusal,
};

const ZONES: [&str; 4] = ["a", "b", "c", "d"];

fn limits(per_node: usize) -> ChangeLimits<'static> {
    ChangeLimits { full: &[], per_node: NonZeroUsize::new(per_node).unwrap() }
}

/// Does what is due, and lets the groups follow. Whether there was anything.
fn round(cluster: &mut Cluster, per_node: usize) -> bool {
    let due = cluster.catalog.due(limits(per_node));
    for command in &due {
        let before = cluster.catalog.clone();
        assert_eq!(cluster.run(command), Ok(()), "{command:?}");
        assert_ne!(cluster.catalog, before, "it does something: {command:?}");
    }
    cluster.lead_all();
    !due.is_empty()
}

/// Goes on until nothing is due.
fn settle(cluster: &mut Cluster, per_node: usize) {
    for _ in 0..1000 {
        if !round(cluster, per_node) {
            return;
        }
    }
    panic!("it never ends: {:?}", cluster.catalog.due(limits(per_node)));
}

/// How many replicas each node has that is open to more, and how often it is named first.
fn held(catalog: &Catalog) -> Vec<(u64, u64)> {
    let placement = Placement::new(catalog);
    placement.candidates().iter().map(|it| (it.replicas, it.first)).collect()
}

/// Whether no two of these numbers differ by more than one.
fn is_even(held: impl Iterator<Item = u64> + Clone) -> bool {
    held.clone().max().unwrap_or(0) <= held.min().unwrap_or(0) + 1
}

#[test]
fn a_node_is_drained_a_few_replicas_at_a_time() {
    let mut cluster = Cluster::new(&["a", "b", "c", "c", "a"]);
    cluster.create(12).unwrap();
    assert_eq!(cluster.catalog.due(limits(2)), []);
    cluster.set_state(3, NodeState::Draining).unwrap();
    assert_eq!(cluster.catalog.replicas_on(NodeId::new(3)), 6);
    let due = cluster.catalog.due(limits(2));
    assert_eq!(due.len(), 2, "5 has time, and is in a zone that they have");
    for command in &due {
        let Command::Replicas(ReplicaCommand::Change { add, remove, .. }) = command else {
            panic!("{command:?}");
        };
        assert_eq!((*add, *remove), (Some(NodeId::new(4)), Some(NodeId::new(3))));
        cluster.run(command).unwrap();
    }
    assert_eq!(cluster.catalog.due(limits(2)), [], "those are under way");
    cluster.lead_all();
    settle(&mut cluster, 2);
    assert_eq!(cluster.catalog.replicas_on(NodeId::new(3)), 0);
}

#[test]
fn what_is_lost_comes_before_what_is_drained() {
    let mut cluster = Cluster::new(&["a", "b", "c"]);
    cluster.create(1).unwrap();
    cluster.join("d");
    cluster.set_state(1, NodeState::Draining).unwrap();
    cluster.set_state(2, NodeState::Lost).unwrap();
    settle(&mut cluster, 1);
    assert_eq!(cluster.nodes_of(1), [1, 3, 4], "one node cannot take the place of two");
    cluster.join("a");
    settle(&mut cluster, 1);
    assert_eq!(cluster.nodes_of(1), [3, 4, 5]);
}

#[test]
fn changes_whose_new_replicas_are_lost_do_not_wait_for_each_other() {
    let mut cluster = Cluster::new(&["a"; 4]);
    cluster.create(2).unwrap();
    cluster.change(2, Some(3), Some(1)).unwrap();
    cluster.lead_all();
    // Each could go only where the other is sent from.
    let first = |id| cluster.partition(id).replicas[0].0.get();
    assert_eq!((first(1), cluster.nodes_of(1)), (1, vec![1, 2, 3]));
    assert_eq!((first(2), cluster.nodes_of(2)), (4, vec![2, 3, 4]));
    cluster.join("a");
    cluster.change(1, Some(5), Some(2)).unwrap();
    cluster.change(2, Some(5), Some(2)).unwrap();
    cluster.set_state(5, NodeState::Lost).unwrap();
    assert!(round(&mut cluster, 1) && round(&mut cluster, 1));
    assert_eq!((cluster.nodes_of(1), cluster.nodes_of(2)), (vec![1, 3, 4], vec![1, 3, 4]));
}

#[test]
fn a_replacement_that_is_lost_like_the_replaced_waits_for_another_node() {
    let mut cluster = Cluster::new(&["a", "b", "c"]);
    cluster.create(1).unwrap();
    cluster.join("d");
    cluster.change(1, Some(4), Some(3)).unwrap();
    cluster.set_state(3, NodeState::Lost).unwrap();
    cluster.set_state(4, NodeState::Lost).unwrap();
    assert_eq!(cluster.catalog.due(limits(1)), []);
    cluster.join("c");
    settle(&mut cluster, 1);
    assert_eq!(cluster.nodes_of(1), [1, 2, 5]);
}

#[test]
fn partitions_grow_with_the_cluster_and_spread_over_its_zones() {
    let mut cluster = Cluster::new(&["a"]);
    cluster.create(4).unwrap();
    for (zone, replicas) in [("a", 2), ("a", 3), ("a", 3)] {
        cluster.join(zone);
        settle(&mut cluster, 1);
        assert!((1..=4).all(|id| cluster.nodes_of(id).len() == replicas));
    }
    cluster.join("b");
    settle(&mut cluster, 1);
    assert!((1..=4).all(|id| cluster.nodes_of(id).contains(&5)));
    assert_eq!(cluster.catalog.voters().count(), 3);
}

#[test]
fn a_vote_that_no_node_could_take_moves_once_one_can() {
    let mut cluster = Cluster::new(&["a", "b", "c"]);
    cluster.set_state(1, NodeState::Draining).unwrap();
    assert_eq!(cluster.catalog.due(limits(1)), []);
    cluster.join("a");
    settle(&mut cluster, 1);
    let voters: Vec<_> = cluster.catalog.voters().map(|(node, _)| node.get()).collect();
    assert_eq!(voters, [2, 3, 4]);
}

#[test]
fn what_a_node_had_that_is_away_is_made_anew_and_it_gets_its_share_when_it_is_back() {
    let mut cluster = Cluster::new(&["a", "b", "c", "a"]);
    cluster.create(4).unwrap();
    assert_eq!(held(&cluster.catalog).iter().map(|it| it.0).collect::<Vec<_>>(), [2, 4, 4, 2]);
    cluster.set_away(1, true).unwrap();
    let refused = cluster.change(2, Some(1), None);
    let away = ReplicaRefusal::Away { node: NodeId::new(1) };
    assert_eq!(refused, Err(Refusal::Replicas(away)));
    settle(&mut cluster, 1);
    assert!((1..=4).all(|id| cluster.nodes_of(id) == [2, 3, 4]));
    cluster.set_away(1, false).unwrap();
    settle(&mut cluster, 1);
    assert_eq!(cluster.catalog.replicas_on(NodeId::new(1)), 2);
    assert_eq!(cluster.catalog.replicas_on(NodeId::new(4)), 2);
}

#[test]
fn a_change_whose_new_replica_is_away_is_taken_back_before_another_begins() {
    for replaced in [NodeState::Active, NodeState::Draining, NodeState::Lost] {
        let mut cluster = Cluster::new(&["a", "b", "c"]);
        cluster.create(1).unwrap();
        cluster.join("d");
        cluster.change(1, Some(4), Some(3)).unwrap();
        cluster.set_state(3, replaced).unwrap();
        cluster.set_away(4, true).unwrap();
        let partition = cluster.partition(1);
        let (partition, epoch) = (partition.id, partition.epoch);
        let cancel = Command::Replicas(ReplicaCommand::Cancel { partition, epoch });
        assert_eq!(cluster.catalog.due(limits(1)), [cancel]);
        settle(&mut cluster, 1);
        assert_eq!(cluster.nodes_of(1), [1, 2, 3]);
        cluster.join("c");
        settle(&mut cluster, 1);
        let left = if replaced == NodeState::Active { [1, 2, 3] } else { [1, 2, 5] };
        assert_eq!(cluster.nodes_of(1), left);
    }
}

#[test]
fn a_change_that_keeps_a_removed_replica_waits_until_its_node_is_back_or_lost() {
    let mut cluster = Cluster::new(&["a", "b", "c"]);
    cluster.create(1).unwrap();
    cluster.join("c");
    cluster.join("d");
    cluster.change(1, Some(4), Some(3)).unwrap();
    assert!(
        cluster.lead(1) && cluster.lead(1),
        "4 is added and 3 removed, but neither is reported"
    );
    cluster.set_state(4, NodeState::Lost).unwrap();
    cluster.change(1, Some(5), None).unwrap();
    cluster.set_away(3, true).unwrap();
    settle(&mut cluster, 1);
    assert!(cluster.partition(1).change.is_some());
    is_in_place(&cluster);

    let mut lost = cluster.clone();
    lost.set_state(3, NodeState::Lost).unwrap();
    cluster.set_away(3, false).unwrap();
    for (mut cluster, nodes) in [(cluster, &[1, 2, 3, 5][..]), (lost, &[1, 2, 5])] {
        cluster.lead_all();
        settle(&mut cluster, 1);
        assert_eq!((cluster.partition(1).change, &*cluster.nodes_of(1)), (None, nodes));
    }
}

#[test]
fn a_replica_makes_way_for_another_where_none_may_go_to_the_emptiest_node() {
    let mut cluster = Cluster::new(&["a", "a", "b", "b", "c", "c", "d", "d"]);
    cluster.create(8).unwrap();
    let replicas =
        [[1, 3, 5], [1, 3, 6], [1, 4, 7], [1, 4, 8], [4, 5, 7], [2, 5, 7], [2, 6, 8], [2, 6, 8]];
    for (id, nodes) in (1..).zip(replicas) {
        let ids = (1..).map(ReplicaId::new);
        let replicas: Vec<_> = nodes.map(NodeId::new).into_iter().zip(ids).collect();
        let partition = cluster.partition(id).clone();
        cluster.groups.insert(partition.id, replicas.iter().copied().collect());
        let placed = PartitionDescription { replicas, ..partition };
        cluster.catalog.apply(&Change::PutPartition(placed.into()));
    }
    let replicas = |cluster: &Cluster| -> Vec<u64> {
        held(&cluster.catalog).into_iter().map(|(replicas, _)| replicas).collect()
    };
    assert_eq!(replicas(&cluster), [4, 3, 2, 3, 3, 3, 3, 3]);
    settle(&mut cluster, 1);
    assert_eq!(replicas(&cluster), [3; 8]);
}

#[test]
fn evenness_waits_for_what_is_wrong() {
    let mut cluster = Cluster::new(&["a", "b", "c", "d"]);
    cluster.create(8).unwrap();
    cluster.join("e");
    cluster.set_state(1, NodeState::Draining).unwrap();
    while cluster.catalog.replicas_on(NodeId::new(1)) > 0 {
        let due = cluster.catalog.due(limits(1));
        let drains = |command: &Command| {
            let Command::Replicas(ReplicaCommand::Change { remove, .. }) = command else {
                return false;
            };
            *remove == Some(NodeId::new(1))
        };
        assert!(!due.is_empty() && due.iter().all(drains), "{due:?}");
        round(&mut cluster, 1);
    }
}

#[derive(Clone, Debug)]
enum Step {
    Join { zone: usize },
    SetState { node: u64, state: NodeState },
    SetAway { node: u64, is_away: bool },
    Create { partitions: u32 },
    Change { partition: u64, add: Option<u64>, remove: Option<u64> },
    Cancel { partition: u64 },
    Lead { partition: u64 },
    Due { per_node: usize },
}

fn any_step() -> impl Strategy<Value = Step> {
    let node = || 1..10_u64;
    let state = prop_oneof![
        2 => Just(NodeState::Active),
        2 => Just(NodeState::Draining),
        1 => Just(NodeState::Lost)
    ];
    let partition = || 1..6_u64;
    let change = (partition(), prop::option::of(node()), prop::option::of(node()));
    prop_oneof![
        2 => (0..ZONES.len()).prop_map(|zone| Step::Join { zone }),
        3 => (node(), state).prop_map(|(node, state)| Step::SetState { node, state }),
        2 => (node(), any::<bool>()).prop_map(|(node, is_away)| Step::SetAway { node, is_away }),
        1 => (1..3_u32).prop_map(|partitions| Step::Create { partitions }),
        4 => change.prop_map(|(partition, add, remove)| Step::Change { partition, add, remove }),
        2 => partition().prop_map(|partition| Step::Cancel { partition }),
        8 => partition().prop_map(|partition| Step::Lead { partition }),
        3 => (1..3_usize).prop_map(|per_node| Step::Due { per_node }),
    ]
}

/// Does a step. That much is refused is as it should be.
fn step(cluster: &mut Cluster, step: &Step) {
    let has = |id: u64| cluster.groups.keys().any(|partition| partition.get() == id);
    match *step {
        Step::Join { zone } if cluster.catalog.nodes().count() < 10 => cluster.join(ZONES[zone]),
        Step::SetState { node, state } if cluster.catalog.node(NodeId::new(node)).is_some() => {
            drop(cluster.set_state(node, state));
        }
        Step::SetAway { node, is_away } if cluster.catalog.node(NodeId::new(node)).is_some() => {
            drop(cluster.set_away(node, is_away));
            // That takes long: groups have done by then what they can without it.
            cluster.lead_all();
        }
        Step::Create { partitions } => drop(cluster.create(partitions)),
        Step::Change { partition, add, remove } if has(partition) => {
            drop(cluster.change(partition, add, remove));
        }
        Step::Cancel { partition } if has(partition) => drop(cluster.cancel(partition)),
        Step::Lead { partition } if has(partition) => drop(cluster.lead(partition)),
        Step::Due { per_node } => {
            for command in cluster.catalog.due(limits(per_node)) {
                assert_eq!(cluster.run(&command), Ok(()), "{command:?}");
            }
        }
        Step::Join { .. }
        | Step::SetState { .. }
        | Step::SetAway { .. }
        | Step::Change { .. }
        | Step::Cancel { .. }
        | Step::Lead { .. } => {}
    }
}

/// All that the nodes allow, with nothing due any more.
fn is_in_place(Cluster { catalog, groups, .. }: &Cluster) {
    let active: Vec<_> = catalog.nodes().filter(|it| it.is_open()).collect();
    let learner = active.iter().any(|node| node.role == CatalogRole::Learner);
    let voters = catalog.nodes().filter(|node| node.role == CatalogRole::Voter);
    let (staying, going): (Vec<_>, Vec<_>) = voters.partition(|node| node.is_open());
    assert!(!learner || going.is_empty(), "{going:?}");
    assert!(staying.len() + going.len() >= voters_among(active.len()));
    if active.len() < 3 {
        return;
    }
    let zones: BTreeSet<_> = active.iter().map(|node| &node.zone).collect();
    for partition in catalog.partitions() {
        // It is to keep a replica that its group has let go, and whose node is away.
        let mut removed =
            partition.replicas.iter().filter(|it| !groups[&partition.id].contains(it));
        if partition.change.is_some() && removed.any(|(node, _)| catalog.is_away(*node)) {
            continue;
        }
        assert_eq!(partition.change, None);
        let on = |id| active.iter().find(|node| node.id == id);
        let on: Vec<_> = partition.replicas.iter().filter_map(|(node, _)| on(*node)).collect();
        assert_eq!(on.len(), partition.replicas.len(), "all are on ACTIVE nodes: {partition:?}");
        assert!(on.len() >= 3, "{partition:?}");
        let spread: BTreeSet<_> = on.iter().map(|node| &node.zone).collect();
        assert_eq!(spread.len(), zones.len().min(on.len()), "{partition:?}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(256))]
    #[test]
    fn whatever_happens_ends_with_all_in_place(
        founders in prop::collection::vec(0..ZONES.len(), 1..6),
        steps in prop::collection::vec(any_step(), 1..80),
        per_node in 1..4_usize,
    ) {
        let zones: Vec<_> = founders.iter().map(|zone| ZONES[*zone]).collect();
        let mut cluster = Cluster::new(&zones);
        cluster.create(2).unwrap();
        steps.iter().for_each(|next| step(&mut cluster, next));
        cluster.lead_all();
        settle(&mut cluster, per_node);
        is_in_place(&cluster);
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]
    #[test]
    fn nodes_of_like_zones_have_like_numbers_of_replicas_and_leaders_in_the_end(
        (zones, in_zone) in (1..=4_usize, 1..=3_usize).prop_filter("three nodes", |it| it.0 * it.1 >= 3),
        founders in 1..=12_usize,
        partitions in 1..20_u32,
        drained in 1..=12_u64,
        per_node in 1..4_usize,
    ) {
        let zones: Vec<_> = (0..zones * in_zone).map(|node| ZONES[node % zones]).collect();
        let founders = founders.min(zones.len());
        let mut cluster = Cluster::new(&zones[..founders]);
        cluster.create(partitions).unwrap();
        zones[founders..].iter().for_each(|zone| cluster.join(zone));
        settle(&mut cluster, per_node);
        let drained = drained.min(zones.len() as u64);
        for state in [NodeState::Draining, NodeState::Active] {
            let held = held(&cluster.catalog);
            let is_whole = held.len() == zones.len();
            prop_assert!(!is_whole || is_even(held.iter().map(|it| it.0)), "{:?}", held);
            prop_assert!(!is_whole || is_even(held.iter().map(|it| it.1)), "{:?}", held);
            cluster.set_state(drained, state).unwrap();
            settle(&mut cluster, per_node);
        }
        let held = held(&cluster.catalog);
        prop_assert!(is_even(held.iter().map(|it| it.0)), "{:?}", held);
        prop_assert!(is_even(held.iter().map(|it| it.1)), "{:?}", held);
    }
}
