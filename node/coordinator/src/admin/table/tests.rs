use serde_json::json;
use stator_catalog::{Change, FeatureLevel, Meta, ScalingCommand};
use stator_model::{NodeId, PartitionId, ReplicaId, UnixMillis};

use super::*;

const NAME: &str = "orders";

fn formed() -> Catalog {
    let mut catalog = Catalog::default();
    for change in Catalog::form([0; 16], NodeId::new(1), ReplicaId::new(1)) {
        catalog.apply(&change);
    }
    catalog
}

/// What an object says of the table: its partition key is `key`, and `more` stands in the spec.
fn declared(object: &str, adopt: bool, key: &str, more: &str) -> DeclareTable {
    let json = format!(
        r#"{{"object": "{object}", "adopt": {adopt}, "spec": {{"billingMode": "PAY_PER_REQUEST",
            "attributeDefinitions": [{{"attributeName": "{key}", "attributeType": "S"}}],
            "keySchema": [{{"attributeName": "{key}", "keyType": "HASH"}}]{more}}}}}"#
    );
    serde_json::from_str(&json).expect("is read")
}

fn planned(catalog: &Catalog, declared: &DeclareTable) -> Result<Option<Command>, Failure> {
    let wanted = declared.validate(NAME).expect("is valid");
    declare(catalog, &wanted, declared, (NonZeroU32::MIN, [7; 32]))
}

/// Does what is planned; whether there was anything to do.
fn follow(catalog: &mut Catalog, plan: Result<Option<Command>, Failure>) -> Result<bool, Reason> {
    let Some(command) = plan.map_err(|failure| failure.reason)? else { return Ok(false) };
    run(catalog, &command);
    Ok(true)
}

fn run(catalog: &mut Catalog, command: &Command) {
    let decision = catalog.decide(command, UnixMillis(0)).expect("possible");
    decision.changes.iter().for_each(|change| catalog.apply(change));
}

/// A catalog whose one table is as the object `shop/orders` says, and ACTIVE.
fn with_table() -> Catalog {
    let mut catalog = formed();
    let plan = planned(&catalog, &declared("shop/orders", false, "pk", ""));
    assert_eq!(follow(&mut catalog, plan), Ok(true));
    let again = planned(&catalog, &declared("shop/orders", false, "pk", ""));
    assert_eq!(again, Ok(None), "though it is still CREATING");
    run(&mut catalog, &Command::PartitionReady { partition: PartitionId::new(1) });
    catalog
}

#[test]
fn a_table_becomes_what_its_object_says_and_then_nothing_is_to_be_done() {
    let mut catalog = with_table();
    let protected = r#", "deletionProtectionEnabled": true"#;
    let declared = declared("shop/orders", false, "pk", protected);
    for is_news in [true, false] {
        let plan = planned(&catalog, &declared);
        assert_eq!(follow(&mut catalog, plan), Ok(is_news));
    }
    let table = catalog.table_by_name(NAME).expect("is there");
    assert!(table.settings.deletion_protection && table.owner.is_object("shop/orders"));
}

#[test]
fn what_an_object_cannot_have_is_refused_with_what_to_do() {
    let mut catalog = with_table();
    let check = |catalog: &Catalog, declared, reason, text: &str| {
        let failure = planned(catalog, &declared).expect_err(text);
        assert_eq!(failure.reason, reason, "{failure}");
        assert!(failure.message.contains(text), "{failure}");
    };
    let other_key = declared("shop/orders", false, "id", "");
    check(
        &catalog,
        other_key,
        Reason::Conflict,
        "cannot become id (S, HASH): put the old key back",
    );
    let other = || declared("shop/other", true, "pk", "");
    let owned = "belongs to the Table object shop/orders: delete that object first";
    check(&catalog, other(), Reason::Conflict, owned);

    let release = |fate| ReleaseTable { object: "shop/orders".to_owned(), fate };
    let released = let_go(&catalog, NAME, &release(Fate::Delete)).expect("is its own");
    run(&mut catalog, &released);
    check(&catalog, other(), Reason::UnderWay, "is DELETING: try again");
    assert_eq!(let_go(&catalog, NAME, &release(Fate::Delete)), None, "that is done");
}

#[test]
fn a_table_of_clients_is_taken_over_only_if_that_is_allowed() {
    let mut catalog = formed();
    let table = declared("a/b", false, "pk", "").validate(NAME).expect("is valid");
    run(&mut catalog, &new_table(table, TableOwner::Api, NonZeroU32::MIN, [7; 32]));
    run(&mut catalog, &Command::PartitionReady { partition: PartitionId::new(1) });
    let refused = planned(&catalog, &declared("a/b", false, "pk", "")).expect_err("is refused");
    assert!(refused.message.contains("belongs to clients: allow its adoption"), "{refused}");
    let plan = planned(&catalog, &declared("a/b", true, "pk", ""));
    assert_eq!(follow(&mut catalog, plan), Ok(true));
    assert!(catalog.table_by_name(NAME).is_some_and(|table| table.owner.is_object("a/b")));
}

#[test]
fn scaled_units_stay_until_their_object_declares_others() {
    let declare = |catalog: &mut Catalog, write: u64, is_scaled: bool| {
        let mut units =
            json!({"provisionedThroughput": {"readCapacityUnits": 5, "writeCapacityUnits": write}});
        if is_scaled {
            units["autoScaling"] = json!({"write": {"minCapacity": 1, "maxCapacity": 100}});
        }
        let (mut spec, mut index) = (units.clone(), units);
        spec["attributeDefinitions"] = json!([{"attributeName": "pk", "attributeType": "S"}]);
        spec["keySchema"] = json!([{"attributeName": "pk", "keyType": "HASH"}]);
        (index["indexName"], index["keySchema"]) = (json!("keys"), spec["keySchema"].clone());
        index["projection"] = json!({"projectionType": "ALL"});
        spec["globalSecondaryIndexes"] = json!([index]);
        let declared =
            serde_json::from_value(json!({"object": "shop/orders", "spec": spec})).unwrap();
        let plan = planned(catalog, &declared);
        follow(catalog, plan).unwrap()
    };
    let scale = |catalog: &mut Catalog, from: u64, to: u64| {
        for index in [None, Some("keys".to_owned())] {
            let command = ScalingCommand::Units { index, from: (5, from), to: (5, to) };
            run(catalog, &Command::Scaling { table: NAME.to_owned(), command });
        }
    };
    let units = |catalog: &Catalog| {
        let table = catalog.table_by_name(NAME).unwrap();
        [None, Some("keys")].map(|index| table.billing_of(index).unwrap().0.units().unwrap().1)
    };
    let catalog = &mut formed();
    let meta = Meta { level: FeatureLevel::THROUGHPUT, ..Meta::clone(catalog.meta().unwrap()) };
    catalog.apply(&Change::PutMeta(meta.into()));
    declare(catalog, 10, true);
    for partition in [1, 2].map(PartitionId::new) {
        run(catalog, &Command::PartitionReady { partition });
        let version = catalog.table(&catalog.partition(partition).unwrap().table).unwrap().version;
        if catalog.partition(partition).unwrap().version < version {
            run(catalog, &Command::PartitionConfigured { partition, version });
        }
    }
    scale(catalog, 10, 40);
    assert_eq!((declare(catalog, 10, true), units(catalog)), (false, [40, 40]));
    assert_eq!((declare(catalog, 20, true), units(catalog)), (true, [20, 20]));
    scale(catalog, 20, 30);
    assert_eq!((declare(catalog, 20, true), units(catalog)), (false, [30, 30]));
    assert_eq!((declare(catalog, 20, false), units(catalog)), (true, [20, 20]));
}

#[test]
fn a_policy_that_would_be_refused_may_be_declared_again_where_it_is_stored() {
    let public = |action: &str| {
        let statement =
            json!({"Effect": "Allow", "Principal": "*", "Action": action, "Resource": "*"});
        let policy = json!(json!({"Statement": statement}).to_string());
        declared("shop/orders", false, "pk", &format!(r#", "resourcePolicy": {policy}"#))
    };
    let mut catalog = with_table();
    let mut table = TableDescription::clone(catalog.table_by_name(NAME).unwrap());
    table.settings.policies = public("*").validate(NAME).unwrap().definition.settings.policies;
    catalog.apply(&Change::PutTable(table.into()));
    assert!(matches!(planned(&catalog, &public("*")), Ok(None)));
    let refusal = planned(&catalog, &public("dynamodb:Scan")).unwrap_err();
    assert!(
        refusal.message.starts_with("spec.resourcePolicy: Resource-based policy grants unbounded")
    );
}
