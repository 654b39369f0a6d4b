//! A table that has everything is restored, replicated, migrated and converted. Each part is kept, or is one that a page or the
//! command names. The restore of a cluster has [its own test](crate::disasters::whole_restore).

use serde_json::{Value, json};
use stator_e2e::client::until_active;
use stator_e2e::regions::{Security, World};
use stator_e2e::stores::LIMIT;
use stator_e2e::wait::until_ok;

use super::api::Api;
use super::tool::Tool;
use crate::disasters::whole_restore::everything;
use crate::released::admin::ask;

async fn spec(world: &World, region: usize, table: &str) -> Value {
    until_active(&world.client(region), table).await;
    let request = format!("GET /v1/tables/{table}");
    ask(world[region].address(0).ip(), &request, &Value::Null).await.1["spec"].take()
}

/// The parts that a copy lacks, or has otherwise, separated by spaces.
fn lost(source: &Value, copy: &Value) -> String {
    let parts = source.as_object().unwrap().iter().filter(|(part, _)| *part != "tableName");
    let mut lost: Vec<_> =
        parts.filter(|(part, it)| copy[part] != **it).map(|(part, _)| &**part).collect();
    lost.sort_unstable();
    lost.join(" ")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_way_of_copying_a_table_keeps_each_part_or_names_it() {
    let (world, folder) =
        (World::start(&[1, 1], Security::Plain).await, tempfile::tempdir().unwrap());
    world[0]
        .admin(0, &format!("object-store put default file://{}", folder.path().display()))
        .await;
    let ip = world[0].address(0).ip();
    let declared = json!({"object": "shop/orders", "spec": everything()});
    let (status, answer) = ask(ip, "PUT /v1/tables/orders", &declared).await;
    assert_eq!(status, "200", "{answer}");
    let source = spec(&world, 0, "orders").await;
    ask(ip, "POST /v1/tables/orders/release", &json!({"object": "shop/orders", "fate": "Retain"}))
        .await;

    // docs/operations/backups.md
    let restore = world.client(0).restore_table_to_point_in_time().source_table_name("orders");
    let restore = restore.target_table_name("restored").use_latest_restorable_time(true);
    until_ok(LIMIT, async || restore.clone().send().await.map_err(|it| format!("{it:?}"))).await;
    assert_eq!(
        lost(&source, &spec(&world, 0, "restored").await),
        "continuousBackups contributorInsights deletionProtectionEnabled partitioning resourcePolicy \
         streamSpecification tableClass tags timeToLive"
    );

    // docs/guides/migrate.md
    let (tool, api) = (Tool::new(), Api::new(format!("http://{}", world[0].address(0))));
    let sides = format!("--from {0} --to {0} orders=migrated", api.url);
    let plan =
        tool.exits(0, &format!("migrate plan {sides}"), "its resource policy does not").await;
    assert!(plan.contains("Contributor Insights does not carry over"), "{plan}");
    let process = tool.following(&format!("migrate run {sides}")).await;
    tool.exits(0, "migrate cutover --quiet-period 0s", "Writers may go on").await;
    drop(process);
    let not_migrated = "contributorInsights partitioning resourcePolicy";
    assert_eq!(lost(&source, &spec(&world, 0, "migrated").await), not_migrated);
    // `convert` has made it of the answers to DescribeTable and its like.
    let manifest = std::fs::read_to_string(tool.path("stator-migration/tables.yaml")).unwrap();
    for part in source.as_object().unwrap().keys() {
        let is_there = manifest.contains(&format!("\n  {part}:"));
        assert_eq!(is_there, !not_migrated.contains(part), "{part}: {manifest}");
    }

    // docs/guides/global-tables.md
    world.table(0, "orders").add(1).await;
    world.until_members("orders", &[0, 1]).await;
    assert_eq!(
        lost(&source, &spec(&world, 1, "orders").await),
        "continuousBackups contributorInsights deletionProtectionEnabled resourcePolicy tags"
    );
}
