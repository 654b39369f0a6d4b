use serde_json::json;

use super::*;

fn table(name: &str, owner: Owner, class: &str) -> stator_admin::api::Table {
    serde_json::from_value(json!({
        "name": name, "arn": "", "status": "ACTIVE", "owner": owner, "partitions": 1, "withoutLeader": 0, "created": 0,
        "spec": {
            "tableName": name,
            "tableClass": class,
            "billingMode": "PAY_PER_REQUEST",
            "attributeDefinitions": [{"attributeName": "id", "attributeType": "S"}],
            "keySchema": [{"attributeName": "id", "keyType": "HASH"}],
        },
    }))
    .expect("is a table")
}

fn written(changes: Vec<MirrorChange>) -> Vec<Arc<Table>> {
    let written = |change| match change {
        MirrorChange::Create(object) | MirrorChange::Replace(object) => Arc::new(*object),
        MirrorChange::Delete(object) => panic!("{object:?} is to be deleted"),
    };
    changes.into_iter().map(written).collect()
}

#[test]
fn each_table_of_clients_has_an_object_and_others_have_none() {
    let tables = [
        table("orders", Owner::Api, "STANDARD"),
        table("of-an-object", Owner::Object("shop/of-an-object".to_owned()), "STANDARD"),
        table("kept", Owner::Retained, "STANDARD"),
    ];
    let objects = written(plan(&tables, &[]));
    let names: Vec<String> = objects.iter().map(|it| it.name_any()).collect();
    assert_eq!(names, ["orders"]);
    assert!(objects.iter().all(|it| is_mirror(it)));
    assert_eq!(plan(&tables, &objects), [], "that is all");

    let changed = [table("orders", Owner::Api, "STANDARD_INFREQUENT_ACCESS")];
    let renewed = written(plan(&changed, &objects));
    assert_eq!(renewed.len(), 1);
    assert_eq!(plan(&changed, &renewed), []);
    assert_eq!(plan(&[], &renewed), [MirrorChange::Delete(Arc::clone(&renewed[0]))]);
}

#[test]
fn what_users_have_written_is_theirs() {
    let tables = [table("orders", Owner::Api, "STANDARD")];
    let objects = written(plan(&tables, &[]));
    let mut adopted = Table::clone(&objects[0]);
    adopted.annotations_mut().insert(ADOPT.to_owned(), "true".to_owned());
    let mut edited = Table::clone(&objects[0]);
    edited.spec.table.deletion_protection_enabled = Some(true);
    for theirs in [adopted, edited] {
        assert!(!is_mirror(&theirs));
        let theirs = [Arc::new(theirs)];
        assert_eq!(plan(&tables, &theirs), []);
        assert_eq!(plan(&[], &theirs), []);
    }
}

#[test]
fn an_object_that_rules_its_table_stays_whatever_its_annotations_say_now() {
    let objects = written(plan(&[table("orders", Owner::Api, "STANDARD")], &[]));
    let mut adopted = Table::clone(&objects[0]);
    adopted.metadata.namespace = Some("shop".to_owned());
    let tables = [table("orders", Owner::Object("shop/orders".to_owned()), "STANDARD")];
    assert_eq!(plan(&tables, &[Arc::new(adopted)]), []);
}

#[test]
fn the_object_of_a_table_that_was_protected_and_is_gone_is_opened_before_it_goes() {
    let mut protected = table("orders", Owner::Api, "STANDARD");
    let spec = protected.spec.as_mut().expect("clients made it");
    spec.deletion_protection_enabled = Some(true);
    let objects = written(plan(&[protected], &[]));
    let open = written(plan(&[], &objects));
    assert_eq!(open[0].spec.table.deletion_protection_enabled, None);
    assert_eq!(plan(&[], &open), [MirrorChange::Delete(Arc::clone(&open[0]))]);
}

#[test]
fn objects_have_names_that_kubernetes_takes() {
    let same = ["orders", "orders-2", "2"];
    same.iter().for_each(|name| assert_eq!(object_name(name), *name));
    let long = "X".repeat(255);
    let others =
        ["Orders", "orders", "orders_v2", "orders.v2", "-orders-", "___", &long, &long[1..]];
    let names: Vec<String> = others.iter().map(|name| object_name(name)).collect();
    for (number, name) in names.iter().enumerate() {
        let is_plain = |it: char| it.is_ascii_lowercase() || it.is_ascii_digit() || it == '-';
        assert!(name.len() <= NAME_CHARS && name.chars().all(is_plain), "{name}");
        assert!(!name.starts_with('-') && !name.ends_with('-'), "{name}");
        assert!(!names[..number].contains(name), "{name} is there twice");
    }
    assert!(names[0].starts_with("orders-"));
}
