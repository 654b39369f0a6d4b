use stator_model::trigger::{Precision, Start};
use stator_model::{StreamUpdate, StreamView, TableUpdate, Timestamp};

use super::*;
use crate::Command;
use crate::decide::testing::Cluster;

/// Two tables, of which the first has a stream.
fn cluster() -> (Cluster, [String; 2]) {
    let mut cluster = Cluster::new(&["a"]);
    (0..2).for_each(|_| cluster.create(1).unwrap());
    let names: Vec<String> = cluster.catalog.tables().map(|it| it.name.clone()).collect();
    let stream = Some(StreamUpdate::Enable(StreamView::KeysOnly));
    cluster
        .run(&Command::update_table(&*names[0], TableUpdate { stream, ..TableUpdate::default() }))
        .unwrap();
    (cluster, names.try_into().unwrap())
}

fn put(
    cluster: &mut Cluster,
    table: &str,
    (spec, start): (&str, Start),
    replays: bool,
) -> Result<(), Refusal> {
    let from = cluster.catalog.trigger("t").map(|(_, it)| (it.since, it.spec.clone()));
    let load = (spec == "load").then_some(Load::Running(DescriptionVersion::FIRST));
    let trigger =
        Box::new(Trigger { start, load, ..Trigger::new("t".to_owned(), spec.to_owned()) });
    cluster.run(&Command::Trigger(TriggerCommand::Put {
        table: table.to_owned(),
        trigger,
        from,
        replays,
    }))
}

#[test]
fn a_trigger_keeps_its_position_until_it_is_replayed_or_deleted() {
    let (mut cluster, [table, plain]) = cluster();
    let seen = |cluster: &Cluster| {
        let (table, it) = cluster.catalog.trigger("t")?;
        Some((cluster.catalog.table_by_name(table)?.version.get(), it.since.get(), it.start))
    };
    let oldest = Start::After(Timestamp::ZERO);
    put(&mut cluster, &table, ("1", Start::Latest), false).unwrap();
    assert_eq!(seen(&cluster), Some((3, 3, Start::Latest)));
    put(&mut cluster, &table, ("2", oldest), false).unwrap();
    assert_eq!(seen(&cluster), Some((3, 3, Start::Latest)));
    put(&mut cluster, &table, ("2", oldest), true).unwrap();
    assert_eq!(seen(&cluster), Some((4, 4, oldest)));
    assert_eq!(cluster.catalog.trigger("t").unwrap().1.origin.get(), 3);
    let elsewhere = TriggerRefusal::OtherTable(table.clone());
    assert_eq!(put(&mut cluster, &plain, ("2", oldest), false), Err(elsewhere.into()));
    cluster.run(&Command::Trigger(TriggerCommand::Delete("t".to_owned()))).unwrap();
    assert_eq!((seen(&cluster), cluster.catalog.tables_with_triggers().count()), (None, 0));
    put(&mut cluster, &table, ("2", oldest), false).unwrap();
    assert_eq!(seen(&cluster), Some((6, 6, oldest)));
}

fn finish(
    cluster: &mut Cluster,
    table: TableId,
    partitions: Vec<PartitionId>,
) -> Result<(), Refusal> {
    let trigger = Arc::clone(cluster.catalog.table(&table).unwrap().triggers.named("t").unwrap());
    cluster.run(&Command::Trigger(TriggerCommand::Finish { table, trigger, partitions }))
}

#[test]
fn a_load_ends_only_when_all_partitions_have_reported_and_not_again_at_a_change_of_settings() {
    let (mut cluster, [_, table]) = cluster();
    let load = |cluster: &Cluster| cluster.catalog.trigger("t").unwrap().1.load;
    put(&mut cluster, &table, ("load", Start::Latest), false).unwrap();
    let (first, id) = (load(&cluster), cluster.catalog.table_by_name(&table).unwrap().id);
    assert_eq!(finish(&mut cluster, id, Vec::new()), Err(TriggerRefusal::Stale.into()));
    let partitions = vec![cluster.catalog.partitions_of(id)[0].id];
    finish(&mut cluster, id, partitions).unwrap();
    put(&mut cluster, &table, ("load", Start::Latest), true).unwrap();
    assert!(matches!(load(&cluster), Some(Load::Ended(_))));
    put(&mut cluster, &table, ("none", Start::Latest), false).unwrap();
    put(&mut cluster, &table, ("load", Start::Latest), false).unwrap();
    assert!(matches!(load(&cluster), Some(Load::Running(_))) && load(&cluster) != first);
}

#[test]
fn a_table_has_one_live_destination_which_changes_once_it_is_active() {
    let (mut cluster, [_, table]) = cluster();
    let change = |cluster: &mut Cluster, stream: &str, change| {
        let (table, stream) = (table.clone(), stream.to_owned());
        cluster.run(&Command::Trigger(TriggerCommand::Kinesis { table, stream, change }))
    };
    let enable = |problem: Option<&str>| KinesisChange::Enable {
        precision: None,
        problem: problem.map(Into::into),
    };
    change(&mut cluster, "a", enable(Some("gone"))).unwrap();
    change(&mut cluster, "b", enable(None)).unwrap();
    assert_eq!(change(&mut cluster, "a", enable(None)), Err(TriggerRefusal::Live.into()));
    assert_eq!(
        change(&mut cluster, "b", KinesisChange::Disable),
        Err(TriggerRefusal::NotActive.into())
    );

    let described = Arc::clone(cluster.catalog.table_by_name(&table).unwrap());
    let partition = cluster.catalog.partitions_of(described.id)[0].id;
    cluster.run(&Command::PartitionConfigured { partition, version: described.version }).unwrap();
    let same = change(&mut cluster, "b", KinesisChange::Update(Precision::Millisecond));
    assert_eq!(same, Err(TriggerRefusal::SamePrecision.into()));
    change(&mut cluster, "b", KinesisChange::Update(Precision::Microsecond)).unwrap();
    change(&mut cluster, "b", KinesisChange::Disable).unwrap();
    let all = &cluster.catalog.table_by_name(&table).unwrap().triggers.kinesis;
    let states: Vec<_> = all.iter().map(|it| it.state.clone()).collect();
    assert_eq!(states, [KinesisState::Failed("gone".to_owned()), KinesisState::Disabled]);
}
