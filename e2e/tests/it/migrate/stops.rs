//! What stops a migration, and what it says then.

use std::fs;

use serde_json::json;

use super::api::{item, stream};
use super::proxy::Proxy;
use super::{Setup, setup};

#[tokio::test]
async fn mistakes_are_refused_before_anything_is_changed() {
    let Setup { database: _database, api, tool, sides } = setup(json!({}), 30).await;
    api.create("full", json!({})).await;
    api.fill("full", 1).await;
    api.create("streamed", stream("NEW_IMAGE")).await;
    api.create("expiring", json!({})).await;
    api.enable_ttl("expiring").await;
    for (arguments, cause) in [
        ("orders=copy", "--enable-stream"),
        ("--enable-stream orders=copy odrers=other", "table odrers: it does not exist at http"),
        ("--enable-stream orders", "the same table"),
        ("--enable-stream orders=copy full=copy", "named twice"),
        ("--enable-stream orders=full", "the target has items"),
        ("--enable-stream orders=streamed", "the target has a stream"),
        ("--enable-stream orders=expiring", "the target has a time to live"),
        ("--enable-stream orders=copy --export s3://lake", "needs point-in-time recovery"),
        ("--enable-stream orders=copy --from-profile absent", "cannot connect to http"),
    ] {
        tool.exits(1, &format!("migrate run {sides} {arguments}"), cause).await;
    }
    tool.exits(
        1,
        &format!("migrate run --from {} --to http://127.0.0.1:1", api.url),
        "127.0.0.1:1 does not answer",
    )
    .await;
    tool.exits(1, "migrate cutover", "there is no migration").await;
    assert!(api.active("orders").await["StreamSpecification"].is_null());
    assert_eq!(
        api.succeed("ListTables", &json!({})).await["TableNames"],
        json!(["expiring", "full", "orders", "streamed"])
    );
}

#[tokio::test]
async fn a_full_spool_and_lost_records_stop_it_with_the_cause() {
    let Setup { database: _database, api, tool, .. } = setup(stream("NEW_IMAGE"), 200).await;
    let proxy = Proxy::start(&api).await;
    let run = format!("migrate run --from {} --to {} orders=copy", proxy.url, api.url);
    proxy.refuse(Some(("Scan", "ThrottlingException")));
    tool.exits(1, &format!("{run} --spool-limit 1Ki"), "the spool is full").await;
    for early in ["migrate cutover", "migrate verify"] {
        tool.exits(1, early, "the copy is not complete").await;
    }
    proxy.refuse(None);
    let mut process = tool.following(&run).await;
    assert_eq!(api.items("copy").await, api.items("orders").await);
    tool.exits(1, &run, "another process").await;
    tool.exits(1, "migrate run other", "has other tables").await;
    tool.exits(1, "migrate cutover --to http://127.0.0.1:1", "this migration goes from").await;
    tool.exits(1, "migrate cutover --back", "no way back").await;
    process.kill().await.unwrap();

    proxy.refuse(Some(("GetRecords", "TrimmedDataAccessException")));
    tool.exits(1, &run, "trimmed before they were read").await;
    proxy.refuse(None);
    let mut position = tool.state("forward/0/stream.json");
    position["spooled"]["asOf"] = json!(position["spooled"]["asOf"].as_u64().unwrap() - 86_400_000);
    fs::write(tool.path("stator-migration/forward/0/stream.json"), position.to_string()).unwrap();
    tool.exits(1, &run, "not read for 23 hours").await;
    api.call("DeleteTable", "copy", json!({})).await;
    api.create("copy", json!({})).await;
    tool.exits(1, &run, "not the one with which this migration began").await;
}

#[tokio::test]
async fn a_replaced_stream_stops_it_while_it_runs_and_when_it_starts() {
    let Setup { database: _database, api, tool, sides } = setup(stream("NEW_IMAGE"), 1).await;
    let mut process = tool.following(&format!("migrate run {sides} orders=copy")).await;
    api.call("UpdateTable", "orders", json!({"StreamSpecification": {"StreamEnabled": false}}))
        .await;
    assert_eq!(process.wait().await.unwrap().code(), Some(1));
    api.call("PutItem", "orders", json!({"Item": item(5, 0)})).await;
    api.call("UpdateTable", "orders", stream("NEW_IMAGE")).await;
    tool.exits(1, "migrate run --enable-stream", "disabled or replaced").await;
}
