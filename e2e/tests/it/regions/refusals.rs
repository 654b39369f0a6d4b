//! What UpdateTable refuses about replicas: in the words of the service, and by name what does not work here.

use serde_json::{Value, json};
use stator_e2e::regions::{REGIONS, Security, State, Table, World, refusal};

const IN_USE: &str =
    "ResourceInUseException: The resource which you are attempting to change is in use.";

fn create(at: usize) -> Value {
    json!({"Create": {"RegionName": REGIONS[at]}})
}

async fn check(table: &Table, members: Value, text: &str) {
    assert_eq!(
        table.update(members.clone()).await,
        Err(format!("ValidationException: {text}")),
        "{members}"
    );
}

// Rule: replica.one-action, replica.exists, replica.unknown, replica.capacity, replica.stream, replica.in-use, replica.consistency
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn updates_of_replicas_are_refused_as_the_service_does() {
    let mut world = World::start(&[1, 1], Security::Plain).await;
    let [table, replica] = world.global_table("orders").await;
    for member in [&table, &replica] {
        let no_stream = json!({"StreamSpecification": {"StreamEnabled": false}});
        let text = "One or more parameter values were invalid: Disabling Stream is not allowed for a Global Table replica.";
        check(member, no_stream, text).await;
    }
    let text =
        "Update table operation with more than one create or delete replica actions not allowed";
    check(&table, json!({"ReplicaUpdates": [create(1), create(2)]}), text).await;
    let text = "Failed to create a the new replica of table with name: ‘orders’ because one or more replicas already existed as tables.";
    check(&table, json!({"ReplicaUpdates": [create(1)]}), text).await;
    let text = "Update global table operation failed because one or more replicas were not part of the global table. \
                Please retry the request without these replicas: [ap-south-1].";
    check(&table, json!({"ReplicaUpdates": [{"Delete": {"RegionName": REGIONS[2]}}]}), text).await;
    let text = "Cannot add or delete the local region through ReplicaUpdates. Use CreateTable, DeleteTable, or UpdateTable as required.";
    check(&table, json!({"ReplicaUpdates": [create(0)]}), text).await;
    let text = "Cannot create a replica: region ap-south-1 is not known here: declare its cluster by a RemoteCluster, or by \
                `stator-node admin region put`";
    check(&table, json!({"ReplicaUpdates": [create(2)]}), text).await;

    let single = world.table(0, "single");
    single.create().await;
    what_does_not_work_is_named(&single).await;
    let units = json!({"ReadCapacityUnits": 5, "WriteCapacityUnits": 5});
    single
        .update(json!({"BillingMode": "PROVISIONED", "ProvisionedThroughput": units}))
        .await
        .unwrap();
    single.until_replicas(&[]).await;
    let text = "Table write capacity should either be Pay-Per-Request or AutoScaled.";
    check(&single, json!({"ReplicaUpdates": [create(1)]}), text).await;

    // The new replica cannot ask whether it has its copy.
    let growing = world.table(0, "growing");
    growing.create().await;
    world.link(1, 0).set(State::Broken);
    growing.add(1).await;
    let class = json!({"TableClass": "STANDARD_INFREQUENT_ACCESS"});
    assert_eq!(growing.update(class).await, Err(IN_USE.to_owned()));
    let deleted = growing.client.delete_table().table_name("growing").send().await;
    assert_eq!(deleted.map(drop).map_err(refusal), Err(IN_USE.to_owned()));
    // A replica that is not complete can be given up.
    world.until_shown("growing", (1, 1), |it| it["status"] == "CREATING").await;
    growing.remove(1).await;
    world.link(1, 0).set(State::Open);
    growing.until_replicas(&[]).await;
    world.table(1, "growing").until_gone().await;
    world.assert_sound();
}

async fn what_does_not_work_is_named(table: &Table) {
    let strong = json!({"ReplicaUpdates": [create(1)], "MultiRegionConsistency": "STRONG"});
    let text = "MultiRegionConsistency STRONG is not supported: replicas in other regions are eventually consistent";
    check(table, strong, text).await;
    let refused = table.update(json!({"GlobalTableWitnessUpdates": [create(1)]})).await;
    super::assert_has(
        &refused.expect_err("there are none"),
        "GlobalTableWitnessUpdates is not supported",
    );
    assert!(table.describe().await.replicas().is_empty());
}
