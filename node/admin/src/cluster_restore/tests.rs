use serde_json::json;

use super::*;
use crate::api::{Backup, Inventory, InventoryTable};

/// The archive of a table with recovery, whose id is its name in upper case.
fn log(name: &str, periods: &[(u64, u64)]) -> ArchivedTable {
    let end = periods.last().map(|(_, to)| *to);
    ArchivedTable {
        name: name.to_owned(),
        id: name.to_uppercase(),
        has_recovery: true,
        restorable: periods
            .iter()
            .map(|&(from, to)| Instants { from: from << 16, to: to << 16 })
            .collect(),
        latest: end,
        last_change: end,
        ..ArchivedTable::default()
    }
}

fn backup(table: &str, created: u64, status: &str) -> Backup {
    let backup = json!({
        "id": created.to_string(), "name": "n", "table": table, "tableId": table.to_uppercase(), "cluster": "c", "objectStore": "default",
        "status": status, "failure": (status == "DAMAGED").then_some("a base is missing"), "created": created, "itemCount": 1, "sizeBytes": 1,
    });
    serde_json::from_value(backup).unwrap()
}

fn at(moment: u64) -> ArchivedState {
    ArchivedState::Instant(moment << 16)
}

fn states(plan: &Plan) -> Vec<(&str, ArchivedState)> {
    plan.tables.iter().map(|it| (it.name.as_str(), it.state.clone())).collect()
}

#[test]
fn the_archive_that_ends_first_limits_the_instant_and_more_than_a_minute_needs_consent() {
    for (end, needs_consent) in [(160_000, false), (160_001, true)] {
        let tables = vec![log("busy", &[(1, end)]), log("quiet", &[(1, 100_000)])];
        let contents = Contents { tables, ..Contents::default() };
        let plan = Plan::new(&contents, &[], Goal::CommonInstant).unwrap();
        assert_eq!(states(&plan), [("busy", at(100_000)), ("quiet", at(100_000))]);
        let instant = plan.instant.unwrap();
        assert_eq!(
            (instant.limited_by.as_deref(), instant.needs_consent()),
            (Some("quiet"), needs_consent)
        );

        let chosen = Plan::new(&contents, &["busy".to_owned()], Goal::CommonInstant).unwrap();
        assert_eq!(states(&chosen), [("busy", at(end))]);
        let latest = Plan::new(&contents, &[], Goal::Latest).unwrap();
        assert_eq!((states(&latest)[0].1.clone(), latest.instant), (ArchivedState::Latest, None));
    }
}

#[test]
fn a_table_that_lacks_the_instant_gets_its_last_state_with_consent() {
    let torn = ArchivedTable { latest: None, ..log("torn", &[(1, 5), (20, 30)]) };
    let tables = vec![log("first", &[(1, 10)]), log("new", &[(11, 12)]), torn];
    let plan =
        Plan::new(&Contents { tables, ..Contents::default() }, &[], Goal::CommonInstant).unwrap();
    assert_eq!(states(&plan)[1..], [("new", ArchivedState::Latest), ("torn", at(30))]);
    let instant = plan.instant.unwrap();
    assert!(instant.needs_consent() && instant.lacking == ["new", "torn"], "{instant:?}");
}

#[test]
fn other_tables_come_from_their_last_good_backup_or_are_named_as_lost() {
    let listed = |name: &str| InventoryTable {
        name: name.into(),
        id: name.to_uppercase(),
        has_recovery: false,
        subscribers: Vec::new(),
    };
    let tables = ["broken", "cache", "nightly"].map(listed).to_vec();
    let contents = Contents {
        inventory: Some(Inventory { tables, ..Inventory::default() }),
        // Recovery was disabled long ago, and a table was deleted.
        tables: vec![log("deleted", &[(1, 2)]), log("nightly", &[(1, 2)])],
        backups: vec![
            backup("nightly", 3, "AVAILABLE"),
            backup("nightly", 4, "AVAILABLE"),
            backup("nightly", 5, "DAMAGED"),
            backup("broken", 6, "DAMAGED"),
        ],
        ..Contents::default()
    };
    let plan = Plan::new(&contents, &[], Goal::CommonInstant).unwrap();
    assert_eq!(states(&plan), [("nightly", ArchivedState::Backup("4".to_owned()))]);
    assert_eq!(plan.lost.keys().collect::<Vec<_>>(), ["broken", "cache"]);
    assert_eq!((&*plan.lost["broken"], plan.instant), ("a base is missing", None));
    assert_eq!(plan.offered, ["deleted"]);
    let chosen = Plan::new(&contents, &["deleted".to_owned()], Goal::CommonInstant).unwrap();
    assert_eq!(states(&chosen), [("deleted", ArchivedState::Latest)]);
    let unknown = Plan::new(&contents, &["other".to_owned()], Goal::Latest);
    assert_eq!(unknown, Err(BadChoice::Table("other".to_owned())));
}

fn inventory(tables: &[&ArchivedTable]) -> Option<Inventory> {
    let listed = |it: &&ArchivedTable| InventoryTable {
        name: it.name.clone(),
        id: it.id.clone(),
        has_recovery: it.has_recovery,
        subscribers: Vec::new(),
    };
    Some(Inventory { tables: tables.iter().map(listed).collect(), ..Inventory::default() })
}

#[test]
fn a_table_whose_recovery_was_just_disabled_comes_from_its_window() {
    let (live, paused) = (log("live", &[(1, 900_000)]), log("paused", &[(1, 9)]));
    let contents = Contents {
        inventory: inventory(&[&live, &ArchivedTable { has_recovery: false, ..paused.clone() }]),
        tables: vec![live, paused],
        backups: vec![backup("paused", 3, "AVAILABLE")],
        ..Contents::default()
    };
    let plan = Plan::new(&contents, &[], Goal::CommonInstant).unwrap();
    assert_eq!(states(&plan), [("live", at(900_000)), ("paused", ArchivedState::Latest)]);
}

#[test]
fn a_chosen_second_has_the_tables_of_that_time_and_no_later_state() {
    let made = |name: &str, id: &str, created, periods: &[_]| ArchivedTable {
        id: id.to_owned(),
        created,
        ..log(name, periods)
    };
    let again = made("orders", "AGAIN", 7_000, &[(7_000, 9_000)]);
    let (gap, late) = (log("gap", &[(1, 2_000), (8_000, 9_000)]), log("late", &[(8_000, 9_000)]));
    let newer = made("newer", "NEWER", 6_000, &[(6_000, 9_000)]);
    let contents = Contents {
        inventory: inventory(&[&again, &gap, &late, &newer]),
        tables: vec![
            log("earlier", &[(1, 3_000)]),
            gap,
            late,
            newer,
            log("orders", &[(1, 6_000)]),
            again,
        ],
        ..Contents::default()
    };
    let plan = Plan::new(&contents, &[], Goal::At(UnixMillis(5_400))).unwrap();
    let second = ArchivedState::Instant((5_000 << 16) - 1);
    assert_eq!(states(&plan), [("gap", at(2_000)), ("orders", second)]);
    assert_eq!((&*plan.tables[1].id, plan.tables[1].moment), ("ORDERS", 5_000));
    assert_eq!(
        plan.lost,
        [("late".into(), "the archive has only later states of it".into())].into()
    );
    assert_eq!(plan.offered, ["earlier"]);
    assert_eq!(plan.instant.unwrap().lacking, ["gap", "late"]);
}

#[test]
fn without_an_inventory_the_last_table_of_each_name_counts_unless_it_was_deleted() {
    let again = ArchivedTable { id: "AGAIN".to_owned(), created: 5, ..log("orders", &[(5, 9)]) };
    let contents = Contents {
        tables: vec![log("gone", &[(1, 2)]), log("orders", &[(1, 2)]), again],
        backups: vec![Backup { of_deleted_table: true, ..backup("gone", 2, "AVAILABLE") }],
        ..Contents::default()
    };
    let plan = Plan::new(&contents, &[], Goal::CommonInstant).unwrap();
    assert_eq!((states(&plan), &*plan.tables[0].id), (vec![("orders", at(9))], "AGAIN"));
}
