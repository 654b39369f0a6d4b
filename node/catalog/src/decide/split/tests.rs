use bytes::Bytes;
use stator_model::{
    DescriptionVersion, Epoch, NodeId, PartitionId, StreamUpdate, StreamView, TableStatus,
    TableUpdate,
};

use crate::decide::testing::{Cluster, formed, new_table};
use crate::{
    Command, FeatureLevel, Refusal, ReplicaCommand, ReplicaRefusal, SplitCommand, SplitRefusal,
};

const P1: PartitionId = PartitionId::new(1);
const P2: PartitionId = PartitionId::new(2);

fn begin(epoch: u64) -> Command {
    Command::Split(SplitCommand::Begin {
        partition: P1,
        epoch: Epoch::new(epoch),
        border: Bytes::from_static(&[0x80]),
    })
}

fn done(epoch: u64) -> Command {
    Command::Split(SplitCommand::Done { partition: P1, epoch: Epoch::new(epoch) })
}

/// Partition 1 is all of a table.
fn cluster() -> Cluster {
    let mut cluster = Cluster::new(&["a", "b", "c", "d"]);
    cluster.create(1).unwrap();
    cluster
}

#[test]
fn a_split_makes_a_partition_that_has_a_record_once_it_serves() {
    let mut cluster = cluster();
    cluster.run(&begin(1)).unwrap();
    assert_eq!(cluster.catalog.partitions().count(), 1, "the child has no record yet");
    assert_eq!(cluster.catalog.parent_of(P2).map(|parent| parent.id), Some(P1));
    assert_eq!(cluster.catalog.meta().unwrap().next_partition, PartitionId::new(3));
    cluster.run(&done(1)).unwrap();
    let (parent, child) = (cluster.partition(1), cluster.partition(2));
    assert_eq!((parent.epoch, child.epoch), (Epoch::new(2), Epoch::new(2)));
    assert!(parent.split.is_none() && parent.replicas.iter().all(|it| child.replicas.contains(it)));
    assert_ne!(parent.replicas.first(), child.replicas.first(), "another node is to lead it");
    let outside = cluster.catalog.decide(&begin(2), crate::decide::testing::NOW);
    assert_eq!(outside, Err(Refusal::Split(SplitRefusal::Border { partition: P1 })));
    assert_eq!(parent.range.end.as_ref(), Some(&child.range.start));
    assert!(child.ready && cluster.catalog.parent_of(P2).is_none());
    let refused = |epoch| cluster.catalog.decide(&done(epoch), crate::decide::testing::NOW);
    let (partition, current) = (P1, Epoch::new(2));
    let stale = SplitRefusal::Stale { partition, given: Epoch::new(1), current };
    assert_eq!(refused(1), Err(Refusal::Split(stale)));
    assert_eq!(refused(2), Err(Refusal::Split(SplitRefusal::NoneUnderWay { partition })));
}

#[test]
fn while_a_partition_is_split_its_replicas_stay_and_the_other_way_round() {
    let mut cluster = cluster();
    cluster.run(&begin(1)).unwrap();
    let under_way = SplitRefusal::UnderWay { partition: P1 };
    assert_eq!(cluster.run(&begin(1)), Err(Refusal::Split(under_way.clone())));
    let change = cluster.change(1, Some(4), Some(1));
    assert_eq!(change, Err(Refusal::Replicas(ReplicaRefusal::UnderWay { partition: P1 })));
    cluster.run(&done(1)).unwrap();
    cluster.change(1, Some(4), Some(1)).unwrap();
    assert_eq!(cluster.run(&begin(2)), Err(Refusal::Split(under_way)));
    let prefer =
        ReplicaCommand::Prefer { partition: P1, epoch: Epoch::new(2), node: NodeId::new(2) };
    cluster.run(&Command::Replicas(prefer)).unwrap();
}

#[test]
fn a_table_that_changes_during_a_split_waits_for_the_child() {
    let mut cluster = cluster();
    cluster.run(&begin(1)).unwrap();
    let name = new_table(0, 1).name;
    let stream = Some(StreamUpdate::Enable(StreamView::KeysOnly));
    let update = TableUpdate { stream, ..TableUpdate::default() };
    let enable = Command::update_table(name.clone(), update);
    cluster.run(&enable).unwrap();
    let version = DescriptionVersion::new(2);
    let configured = |partition| Command::PartitionConfigured { partition, version };
    for (command, status) in [
        (configured(P1), TableStatus::Updating),
        (done(1), TableStatus::Updating),
        (configured(P2), TableStatus::Active),
    ] {
        cluster.run(&command).unwrap();
        assert_eq!(cluster.catalog.table_by_name(&name).unwrap().status, status, "{command:?}");
    }
}

#[test]
fn nothing_is_split_that_older_nodes_would_have_to_read() {
    let mut catalog = formed(FeatureLevel::FLAT_TABLES);
    for command in
        [Command::CreateTable(new_table(1, 1).into()), Command::PartitionReady { partition: P1 }]
    {
        let decided = catalog.decide(&command, crate::decide::testing::NOW).unwrap();
        decided.changes.iter().for_each(|change| catalog.apply(change));
    }
    let (level, needed) = (FeatureLevel::FLAT_TABLES, FeatureLevel::SPLITS);
    let refused = catalog.decide(&begin(1), crate::decide::testing::NOW);
    assert_eq!(refused, Err(Refusal::LevelTooLow { level, needed }));
}
