//! Replicas with settings of their own, and one that leaves by Disassociate.

use aws_sdk_dynamodb::types::{
    ReplicaStatus, TableAutoScalingDescription, TableClass, TableDescription,
};
use serde_json::{Value, json};
use stator_e2e::regions::{LIMIT, REGIONS, Security, State, Table, World, items, refusal};
use stator_e2e::tap::with_body;
use stator_e2e::wait::eventually;

use super::assert_has;
use crate::encryption::keys;

async fn act(
    table: &Table,
    (action, region): (&str, usize),
    mut members: Value,
) -> Result<(), String> {
    members["RegionName"] = json!(REGIONS[region]);
    table.update(json!({"ReplicaUpdates": [{action: members}]})).await
}

fn caps(table: &TableDescription) -> Option<(i64, i64)> {
    table
        .on_demand_throughput()
        .and_then(|it| it.max_read_request_units.zip(it.max_write_request_units))
}

async fn set_caps(table: &Table, read: i64, write: i64) {
    let caps = json!({"MaxReadRequestUnits": read, "MaxWriteRequestUnits": write});
    table.update(json!({"OnDemandThroughput": caps})).await.expect("they can be set");
}

// Rule: replica.overrides, replica.disassociate
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replica_keeps_its_overrides_until_they_are_cleared_and_leaves_with_its_items() {
    let mut world = World::start(&[1, 1], Security::Plain).await;
    let [table, replica] = [0, 1].map(|at| world.table(at, "orders"));
    table.create().await;
    set_caps(&table, 100, 100).await;
    let cap = |units: i64| json!({"OnDemandThroughputOverride": {"MaxReadRequestUnits": units}});
    for (members, text) in [
        (json!({"KMSMasterKeyId": "alias/orders"}), "requires a table with SSEType KMS"),
        (
            json!({"ProvisionedThroughputOverride": {"ReadCapacityUnits": 5}}),
            "with fixed read units",
        ),
    ] {
        assert_has(&act(&table, ("Create", 1), members).await.unwrap_err(), text);
    }
    act(&table, ("Create", 1), cap(10)).await.unwrap();
    table.until_replicas(&[1]).await;
    replica.until_replicas(&[0]).await;
    let shown = async |of: &Table| {
        of.describe().await.replicas()[0].on_demand_throughput_override()?.max_read_request_units
    };
    assert_eq!((shown(&table).await, shown(&replica).await), (Some(10), Some(100)));
    set_caps(&table, 200, 201).await;
    replica.until_described(|it| caps(it) == Some((10, 201))).await;
    set_caps(&replica, 20, 202).await;
    table.until_described(|it| caps(it) == Some((200, 202))).await;

    world.set_links(1, State::Broken);
    assert_has(&act(&table, ("Update", 1), json!({})).await.unwrap_err(), "no actions");
    act(&table, ("Update", 1), cap(200)).await.unwrap();
    act(&table, ("Update", 1), json!({"TableClassOverride": "STANDARD_INFREQUENT_ACCESS"}))
        .await
        .unwrap();
    world[0].kill(0).await;
    world[0].start_again(0).await;
    table
        .until_described(|it| it.replicas()[0].replica_status == Some(ReplicaStatus::Updating))
        .await;
    world.set_links(1, State::Open);
    table.until_replicas(&[1]).await;
    let class = async |of: &Table| of.describe().await.table_class_summary?.table_class;
    assert_eq!(
        (class(&table).await, class(&replica).await),
        (None, Some(TableClass::StandardInfrequentAccess))
    );
    assert_eq!((caps(&replica.describe().await), shown(&table).await), (Some((200, 202)), None));

    let leave = |from| {
        act(from, ("Disassociate", 1), json!({"DisassociationMode": "WAIT_FOR_REPLICATION"}))
    };
    assert_has(&leave(&table).await.unwrap_err(), "Only the local replica");
    assert_has(&leave(&replica).await.unwrap_err(), "is protected");
    replica.update(json!({"DisassociationProtectionEnabled": false})).await.unwrap();
    replica.put("last", "word").await;
    leave(&replica).await.unwrap();
    for member in [&table, &replica] {
        member.until_replicas(&[]).await;
        assert_eq!(member.items().await, items(&[("last", "word")]));
    }
    world.assert_sound();
}

// Rule: replica.overrides
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replica_with_a_mistyped_key_fails_and_is_created_again_with_the_right_one() {
    let (_keys, configuration) = keys();
    let encrypted = &configuration[configuration.find("encryption:").unwrap()..];
    let mut world = World::start_configured(&[1, 1], Security::Plain, &[encrypted; 2]).await;
    let [table, replica] = [0, 1].map(|at| world.table(at, "orders"));
    table.create().await;
    table.update(json!({"SSESpecification": {"Enabled": true, "SSEType": "KMS"}})).await.unwrap();
    let create =
        async |key: &str| act(&table, ("Create", 1), json!({"KMSMasterKeyId": key})).await.unwrap();

    create("alias/paymnets").await;
    let failed = eventually("the replica to fail", LIMIT, async || {
        table
            .describe()
            .await
            .replicas?
            .pop()
            .filter(|it| it.replica_status == Some(ReplicaStatus::CreationFailed))
    })
    .await;
    assert_has(failed.replica_status_description().unwrap(), "'alias/paymnets' does not exist");
    table.remove(1).await;
    table.until_replicas(&[]).await;

    create("payments").await;
    replica.until_replicas(&[0]).await;
    assert_has(
        &replica.describe().await.sse_description.unwrap().kms_master_key_arn.unwrap(),
        "key/payments",
    );
    world.assert_sound();
}

/// Of each replica, the local one first, the most units to read and to write.
fn maxima(described: Option<TableAutoScalingDescription>) -> Vec<[Option<i64>; 2]> {
    let replicas = described.and_then(|it| it.replicas).into_iter().flatten();
    let both = replicas.map(|it| {
        [
            it.replica_provisioned_read_capacity_auto_scaling_settings,
            it.replica_provisioned_write_capacity_auto_scaling_settings,
        ]
    });
    both.map(|it| it.map(|settings| settings?.maximum_units)).collect()
}

// Rule: replica.scaling
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn writes_are_scaled_alike_and_reads_in_each_region() {
    let mut world = World::start(&[1, 1], Security::Plain).await;
    let [table, replica] = world.global_table("orders").await;
    let policy = json!({"TargetTrackingScalingPolicyConfiguration": {"TargetValue": 70}});
    let up_to =
        |most: i64| json!({"MinimumUnits": 1, "MaximumUnits": most, "ScalingPolicyUpdate": policy});
    let scale = async |reads: Value| {
        let replicas = [
            json!({"RegionName": REGIONS[1], "ReplicaProvisionedReadCapacityAutoScalingUpdate": reads}),
        ];
        let body = json!({"TableName": "orders", "ProvisionedWriteCapacityAutoScalingUpdate": up_to(50), "ReplicaUpdates": replicas});
        let answer = with_body(&table.client, body)
            .update_table_replica_auto_scaling()
            .table_name("orders")
            .send()
            .await;
        answer.map(|it| maxima(it.table_auto_scaling_description)).map_err(refusal)
    };
    assert_has(&scale(up_to(30)).await.unwrap_err(), "only AutoScalingDisabled");
    let units = json!({"ReadCapacityUnits": 5, "WriteCapacityUnits": 5});
    table
        .update(json!({"BillingMode": "PROVISIONED", "ProvisionedThroughput": units}))
        .await
        .unwrap();
    let reads = |it: &TableDescription| it.provisioned_throughput()?.read_capacity_units;
    replica.until_described(|it| reads(it) == Some(5)).await;

    for (asked, most) in [(up_to(30), Some(30)), (json!({"AutoScalingDisabled": true}), None)] {
        assert_eq!(scale(asked).await.unwrap(), [[None, Some(50)], [most, Some(50)]]);
        table.until_replicas(&[1]).await;
        let there =
            replica.client.describe_table_replica_auto_scaling().table_name("orders").send().await;
        assert_eq!(
            maxima(there.unwrap().table_auto_scaling_description),
            [[most, Some(50)], [None, Some(50)]]
        );
    }
    act(&table, ("Update", 1), json!({"ProvisionedThroughputOverride": {"ReadCapacityUnits": 9}}))
        .await
        .unwrap();
    table.until_replicas(&[1]).await;
    assert_eq!(
        (reads(&table.describe().await), reads(&replica.describe().await)),
        (Some(5), Some(9))
    );
    world.assert_sound();
}
