//! Which settings of a table all its regions share, and which each has for itself.

use aws_sdk_dynamodb::types::{IndexStatus, TableClass, TableDescription, Tag, TimeToLiveStatus};
use serde_json::json;
use stator_e2e::regions::{LIMIT, REGIONS, Security, State, Table, World, items};
use stator_e2e::wait::until_ok;

use super::{assert_has, enable_expiry, new_index};
use crate::encryption::keys;
use crate::released::admin::ask;

fn has_index(table: &TableDescription) -> bool {
    table.global_secondary_indexes().iter().any(|it| it.index_status == Some(IndexStatus::Active))
}

fn most_reads(table: &TableDescription) -> Option<i64> {
    table.on_demand_throughput()?.max_read_request_units
}

async fn until_indexed(table: &Table, wanted: &[(&str, &str)]) {
    until_ok(LIMIT, async || {
        let found = table.scan(Some("by-value")).await?;
        (found == items(wanted)).then_some(()).ok_or_else(|| format!("the index has {found:?}"))
    })
    .await;
}

// Rule: replica.settings
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn indexes_expiry_class_and_billing_travel_and_tags_and_protection_do_not() {
    let mut world = World::start(&[1, 1, 1], Security::Plain).await;
    let [first, second] = world.global_table("orders").await;
    first.put("kept", "old").await;
    second.put("deleted", "old").await;
    let arn = first.describe().await.table_arn.unwrap();
    let tag = Tag::builder().key("team").value("shop").build().unwrap();
    first.client.tag_resource().resource_arn(arn).tags(tag).send().await.unwrap();
    first.update(json!({"DeletionProtectionEnabled": true})).await.unwrap();

    // Different settings change on both sides of a broken link, and one on each side.
    world.set_links(0, State::Broken);
    let caps = |reads: i64| json!({"OnDemandThroughput": {"MaxReadRequestUnits": reads}});
    for (table, update) in [
        (&second, caps(7_000)),
        (&second, new_index()),
        (&first, json!({"TableClass": "STANDARD_INFREQUENT_ACCESS"})),
        (&first, caps(9_000)),
    ] {
        table.until_described(|it| it.global_secondary_indexes().is_empty() || has_index(it)).await;
        table.update(update).await.unwrap();
    }
    first.until_described(|_| true).await;
    enable_expiry(&first).await;
    world.set_links(0, State::Open);

    let has_all = |table: &TableDescription| {
        let class = table.table_class_summary().and_then(|it| it.table_class());
        has_index(table)
            && class == Some(&TableClass::StandardInfrequentAccess)
            && most_reads(table) == Some(9_000)
    };
    first.until_described(has_all).await;
    second.until_described(has_all).await;
    second.put("kept", "new").await;
    first.delete("deleted").await;
    // A new replica begins with all of them.
    first.add(2).await;
    world.until_members("orders", &[0, 1, 2]).await;
    let third = world.table(2, "orders");
    third.until_described(has_all).await;
    until_indexed(&first, &[("kept", "new")]).await;
    for table in [&second, &third] {
        until_indexed(table, &[("kept", "new")]).await;
        let expiry = table.client.describe_time_to_live().table_name("orders").send().await;
        let expiry = expiry.unwrap().time_to_live_description.unwrap();
        assert_eq!(expiry.time_to_live_status, Some(TimeToLiveStatus::Enabled));
        let described = table.describe().await;
        assert_eq!(described.deletion_protection_enabled, Some(false));
        let tags = table.client.list_tags_of_resource().set_resource_arn(described.table_arn);
        assert_eq!(tags.send().await.unwrap().tags(), []);
    }

    let no_index = json!({"GlobalSecondaryIndexUpdates": [{"Delete": {"IndexName": "by-value"}}]});
    third.update(no_index).await.unwrap();
    for table in [&first, &second] {
        table.until_described(|it| it.global_secondary_indexes().is_empty()).await;
    }
    world.assert_sound();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_table_that_has_waited_takes_the_settings_of_the_one_that_adds_it() {
    let mut world = World::start(&[1, 1], Security::Plain).await;
    let [first, second] = [0, 1].map(|at| world.table(at, "orders"));
    first.create().await;
    second.create().await;
    first.put("kept", "old").await;
    first.update(new_index()).await.unwrap();
    first.until_described(has_index).await;
    second.update(json!({"TableClass": "STANDARD_INFREQUENT_ACCESS"})).await.unwrap();
    second.until_described(|_| true).await;

    let declared = json!({"regions": REGIONS[..2]});
    for at in [1, 0] {
        let ip = world[at].addresses()[0].ip();
        let (status, answer) = ask(ip, "PUT /v1/tables/orders/replicas", &declared).await;
        assert_eq!(status, "200", "{answer}");
    }
    until_indexed(&second, &[("kept", "old")]).await;
    let is_standard = |table: &TableDescription| {
        let class = table.table_class_summary().and_then(|it| it.table_class());
        class != Some(&TableClass::StandardInfrequentAccess)
    };
    second.until_described(is_standard).await;
    first.until_described(|it| has_index(it) && is_standard(it)).await;
    world.assert_sound();
}

// Rule: replica.protected
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_protected_replica_is_not_removed_from_another_region_unless_it_is_lost() {
    let mut world = World::start(&[1, 1], Security::Plain).await;
    let [first, second] = world.global_table("orders").await;
    second.put("kept", "old").await;
    second.update(json!({"DeletionProtectionEnabled": true})).await.unwrap();
    let region = REGIONS[1];
    let text = format!(
        "Cannot delete table orders in region {region} because it has deletion protection enabled. Disable deletion protection first."
    );
    let refusal = first.update_replica("Delete", 1).await.unwrap_err();
    assert_has(&refusal, "ValidationException");
    assert_has(&refusal, &text);
    let detach = format!("replicas orders --detach {region}");
    assert_has(&world[0].try_admin(0, &detach).await.unwrap_err(), "has deletion protection");
    let declared = json!({"regions": REGIONS[..1], "remove": [region], "delete": true});
    let ip = world[0].addresses()[0].ip();
    let (status, answer) = ask(ip, "PUT /v1/tables/orders/replicas", &declared).await;
    assert_eq!(status, "409", "{answer}");
    world.until_members("orders", &[0, 1]).await;

    // The round that brings a later setting brings the protection too.
    second.update(json!({"OnDemandThroughput": {"MaxReadRequestUnits": 7_000}})).await.unwrap();
    first.until_described(|it| most_reads(it) == Some(7_000)).await;
    world.set_links(1, State::Broken);
    assert_has(&first.update_replica("Delete", 1).await.unwrap_err(), "had deletion protection");
    until_ok(LIMIT, async || world[0].try_admin(0, &detach).await).await;
    world.set_links(1, State::Open);
    world.until_members("orders", &[1]).await;
    assert_eq!(second.items().await, items(&[("kept", "old")]));
    world.assert_sound();
}

// Rule: replica.settings
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_type_of_encryption_travels_and_the_key_does_not() {
    let (_keys, configuration) = keys();
    let encrypted = &configuration[configuration.find("encryption:").unwrap()..];
    let mut world = World::start_configured(&[1, 1, 1], Security::Plain, &[encrypted; 2]).await;
    let [first, second, without_keys] = world.global_table("orders").await;
    let key_id = |table: &TableDescription| {
        Some(table.sse_description()?.kms_master_key_arn()?.split_once("key/")?.1.to_owned())
    };
    let kms = json!({"Enabled": true, "SSEType": "KMS", "KMSMasterKeyId": "payments"});
    first.update(json!({"SSESpecification": kms})).await.unwrap();
    second.until_described(|it| key_id(it).is_some_and(|id| id != "payments")).await;
    let differs = |it: &serde_json::Value| it.to_string().contains("do not encrypt");
    world.until_shown("orders", (2, 0), differs).await;
    first.update(json!({"OnDemandThroughput": {"MaxReadRequestUnits": 7_000}})).await.unwrap();
    without_keys.until_described(|it| most_reads(it) == Some(7_000) && key_id(it).is_none()).await;
    assert_eq!(key_id(&first.describe().await).as_deref(), Some("payments"));

    second.update(json!({"SSESpecification": {"Enabled": false}})).await.unwrap();
    first.until_described(|it| key_id(it).is_none()).await;
    world.until_shown("orders", (2, 0), |it| !differs(it)).await;
    world.assert_sound();
}
