//! Global tables: two and three clusters of real processes, joined by links that the tests delay, silence and break.
//!
//! What takes minutes is in `tests/global_tables`.

#![expect(
    clippy::indexing_slicing,
    reason = "answers are JSON, and a test is to fail if one has another shape"
)]

mod clients;
mod failures;
mod meaning;
mod members;
mod overrides;
mod recovery;
mod refusals;
mod settings;
mod trust;

use aws_sdk_dynamodb::types::TimeToLiveSpecification;
use serde_json::{Value, json};
use stator_e2e::regions::Table;

/// The members of UpdateTable that create the global index `by-value`.
fn new_index() -> Value {
    json!({
        "AttributeDefinitions": [{"AttributeName": "v", "AttributeType": "S"}],
        "GlobalSecondaryIndexUpdates": [{"Create": {
            "IndexName": "by-value",
            "KeySchema": [{"AttributeName": "v", "KeyType": "HASH"}],
            "Projection": {"ProjectionType": "ALL"},
        }}],
    })
}

/// Has items expire by their attribute `expires`.
async fn enable_expiry(table: &Table) {
    let expiry = TimeToLiveSpecification::builder().enabled(true).attribute_name("expires").build();
    let update = table.client.update_time_to_live().table_name(&table.name);
    update.time_to_live_specification(expiry.expect("complete")).send().await.expect("it is set");
}

#[track_caller]
fn assert_has(text: &(impl ToString + ?Sized), part: &str) {
    let text = text.to_string();
    assert!(text.contains(part), "{text:?} lacks {part:?}");
}
