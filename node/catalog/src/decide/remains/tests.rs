use stator_model::{DescriptionVersion, STREAM_RETENTION_MILLIS, StreamView};

use super::super::testing::{Cluster, NOW, new_table};
use super::*;
use crate::{ChangeLimits, Command, Meta, NewTable, NodeState};

const NAME: &str = "orders";

fn create(cluster: &mut Cluster, number: u8) -> TableId {
    let mut new = NewTable { name: NAME.to_owned(), ..new_table(number, 1) };
    new.definition.stream = Some(StreamView::NewImage);
    let id = new.id;
    cluster.run(&Command::CreateTable(Box::new(new))).unwrap();
    let partition = cluster.catalog.partitions_of(id).first().unwrap().id;
    cluster.run(&Command::PartitionReady { partition }).unwrap();
    let version = cluster.catalog.table(&id).unwrap().version;
    cluster.run(&Command::PartitionConfigured { partition, version }).unwrap();
    id
}

fn delete(cluster: &mut Cluster) -> Arc<TableDescription> {
    let id = cluster.catalog.table_by_name(NAME).unwrap().id;
    cluster.run(&Command::DeleteTable { name: NAME.to_owned() }).unwrap();
    Arc::clone(cluster.catalog.table(&id).unwrap())
}

#[test]
fn remains_leave_their_name_to_another_table_whose_stream_has_another_label() {
    let mut cluster = Cluster::new(&["a"]);
    let old = create(&mut cluster, 2);
    delete(&mut cluster);
    assert_eq!(cluster.catalog.tables().count(), 0);
    let new = create(&mut cluster, 1);
    let owner = |label| cluster.catalog.with_label(NAME, label).map(|table| table.id);
    assert_eq!([NOW, UnixMillis(NOW.0 + 1)].map(owner), [Some(old), Some(new)]);

    let (partition, version) = (cluster.partition(1).id, DescriptionVersion::LAST);
    cluster.run(&Command::PartitionConfigured { partition, version }).unwrap();
    assert!(cluster.run(&Command::PartitionDestroyed { partition }).is_err());
    assert!(cluster.run(&Command::PurgeTable(new)).is_err());
    cluster.run(&Command::PurgeTable(old)).unwrap();
    assert_eq!(cluster.catalog.deleted_tables().count(), 0);
    cluster.run(&Command::PartitionDestroyed { partition }).unwrap();
    assert_eq!(cluster.catalog.table(&old), None);
    assert_eq!(cluster.catalog.table_by_name(NAME).map(|table| table.id), Some(new));
}

#[test]
fn the_stream_is_readable_for_a_day() {
    let mut cluster = Cluster::new(&["a"]);
    create(&mut cluster, 1);
    let (table, end) = (delete(&mut cluster), NOW.0 + STREAM_RETENTION_MILLIS);
    assert_eq!([end - 1, end].map(|now| table.readable_streams(UnixMillis(now)).count()), [1, 0]);
}

#[test]
fn below_the_level_a_stream_goes_with_its_table() {
    let mut cluster = Cluster::new(&["a"]);
    let meta = Meta::clone(cluster.catalog.meta().unwrap());
    let older = Meta { level: FeatureLevel::SHARED_PACKS, ..meta };
    cluster.catalog.apply(&Change::PutMeta(Arc::new(older)));
    create(&mut cluster, 1);
    let table = delete(&mut cluster);
    assert!(table.is_doomed() && table.is_named() && !cluster.catalog.shows_streams(&table));
}

#[test]
fn remains_move_off_a_node_that_is_drained() {
    let mut cluster = Cluster::new(&["a", "b", "c"]);
    create(&mut cluster, 1);
    delete(&mut cluster);
    cluster.join("a");
    cluster.set_state(1, NodeState::Draining).unwrap();
    for command in cluster.catalog.due(ChangeLimits::ONE_AT_A_TIME) {
        cluster.run(&command).unwrap();
    }
    let added = cluster.partition(1).change.and_then(|change| change.add);
    assert_eq!(added.map(|(node, _)| node.get()), Some(4));
}
