use stator_model::object_store::Hidden;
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
    let (name, spec, secrets) = ("t".to_owned(), spec.to_owned(), Hidden(Default::default()));
    let trigger = Box::new(Trigger {
        name,
        since: DescriptionVersion::FIRST,
        start,
        spec,
        secrets,
        object: None,
        released: None,
    });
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
        cluster
            .catalog
            .trigger("t")
            .map(|(table, it)| (table.version.get(), it.since.get(), it.start))
    };
    let oldest = Start::After(Timestamp::ZERO);
    let no_stream = TriggerRefusal::NoStream(plain.clone());
    assert_eq!(put(&mut cluster, &plain, ("1", Start::Latest), false), Err(no_stream.into()));
    put(&mut cluster, &table, ("1", Start::Latest), false).unwrap();
    assert_eq!(seen(&cluster), Some((3, 3, Start::Latest)));
    put(&mut cluster, &table, ("2", oldest), false).unwrap();
    assert_eq!(seen(&cluster), Some((3, 3, Start::Latest)));
    put(&mut cluster, &table, ("2", oldest), true).unwrap();
    assert_eq!(seen(&cluster), Some((4, 4, oldest)));
    let elsewhere = TriggerRefusal::OtherTable(table.clone());
    assert_eq!(put(&mut cluster, &plain, ("2", oldest), false), Err(elsewhere.into()));
    cluster.run(&Command::Trigger(TriggerCommand::Delete("t".to_owned()))).unwrap();
    assert_eq!((seen(&cluster), cluster.catalog.tables_with_triggers().count()), (None, 0));
    put(&mut cluster, &table, ("2", oldest), false).unwrap();
    assert_eq!(seen(&cluster), Some((6, 6, oldest)));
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
