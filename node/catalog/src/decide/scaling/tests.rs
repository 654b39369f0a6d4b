use stator_model::{Billing, BillingUpdate, TableUpdate, Tags};

use super::*;
use crate::Command;
use crate::decide::testing::{NOW, formed, new_table};

fn run(catalog: &mut Catalog, command: &Command) -> Result<(), Refusal> {
    catalog.decide(command, NOW)?.changes.iter().for_each(|change| catalog.apply(change));
    Ok(())
}

fn table(catalog: &Catalog) -> &TableDescription {
    catalog.tables().next().expect("there is one")
}

fn scale(catalog: &mut Catalog, command: ScalingCommand) -> Result<(), Refusal> {
    let table = table(catalog).name.clone();
    run(catalog, &Command::Scaling { table, command })
}

/// Lets the write units be from 2 to 100.
fn register(catalog: &mut Catalog, scale_out_suspended: bool) -> Result<(), Refusal> {
    let suspended = Suspended { scale_out: Some(scale_out_suspended), ..Suspended::default() };
    let update =
        TargetUpdate::Register { min: Some(2), max: Some(100), suspended, tags: Tags::default() };
    scale(catalog, ScalingCommand::Target(Dimension { index: None, access: Access::Write }, update))
}

fn units(catalog: &mut Catalog, from: (u64, u64), to: (u64, u64)) -> Result<(), Refusal> {
    scale(catalog, ScalingCommand::Units { index: None, from, to })
}

/// One table with 5 units of each kind.
fn provisioned(level: FeatureLevel) -> Catalog {
    let (mut catalog, mut new) = (formed(level), new_table(1, 1));
    new.definition.billing = Billing::Provisioned { read: 5, write: 5 };
    run(&mut catalog, &Command::CreateTable(Box::new(new))).expect("it can be made");
    let partition = catalog.partitions().next().expect("it has one").id;
    run(&mut catalog, &Command::PartitionReady { partition }).expect("it was not ready");
    catalog
}

#[test]
fn units_change_only_from_what_they_are_and_as_their_target_allows() {
    let (catalog, stale) =
        (&mut provisioned(FeatureLevel::THROUGHPUT), Err(ScalingRefusal::Stale.into()));
    assert_eq!(units(catalog, (5, 5), (5, 9)), stale, "there is no target");
    register(catalog, false).unwrap();
    for (from, to) in [((5, 4), (5, 9)), ((5, 5), (6, 9)), ((5, 5), (5, 101)), ((5, 5), (5, 1))] {
        assert_eq!(units(catalog, from, to), stale, "{from:?} to {to:?}");
    }
    for _again in 0..2 {
        units(catalog, (5, 5), (5, 100)).unwrap();
    }
    assert_eq!(table(catalog).history.units.increase, Some(NOW));
    register(catalog, true).unwrap();
    for write in (96..100).rev() {
        units(catalog, (5, write + 1), (5, write)).unwrap();
    }
    assert_eq!(units(catalog, (5, 96), (5, 97)), stale, "it is suspended");
    assert!(matches!(
        units(catalog, (5, 96), (5, 95)),
        Err(Refusal::DecreasesSpent { today: 4, .. })
    ));
    assert_eq!(table(catalog).billing.units(), Some((5, 96)));
}

#[test]
fn a_target_needs_its_feature_level_and_goes_with_its_units() {
    let older = register(&mut provisioned(FeatureLevel::FLAT_TABLES), false);
    assert!(matches!(older, Err(Refusal::LevelTooLow { .. })), "{older:?}");
    let catalog = &mut provisioned(FeatureLevel::THROUGHPUT);
    register(catalog, false).unwrap();
    let billing = Some(BillingUpdate::Mode(Billing::PayPerRequest));
    let update = TableUpdate { billing, ..TableUpdate::default() };
    let command = Command::update_table(&table(catalog).name, update);
    run(catalog, &command).unwrap();
    assert!(!table(catalog).settings.auto_scaling.scales(None));
}
