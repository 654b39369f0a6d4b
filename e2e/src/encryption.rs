//! What tests of encryption at rest have in common: tables under named keys, and a search through raw files.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::types::{BillingMode, KeyType, SseSpecification, SseType};

use crate::client::until_active;
use crate::cluster::Cluster;
use crate::wait::until_ok;
use crate::writers::{PK, SK, number, put};

const LIMIT: Duration = Duration::from_secs(60);

/// What puts a table under the key of this name.
pub fn under(key: &str) -> SseSpecification {
    SseSpecification::builder()
        .enabled(true)
        .sse_type(SseType::Kms)
        .kms_master_key_id(format!("alias/{key}"))
        .build()
}

/// Makes a table under a key, with one item.
///
/// # Panics
/// If that fails.
pub async fn make_table_under(client: &Client, table: &str, key: &str) {
    let request = client.create_table().table_name(table).billing_mode(BillingMode::PayPerRequest);
    let request =
        request.attribute_definitions(PK.definition()).key_schema(PK.element(KeyType::Hash));
    request.sse_specification(under(key)).send().await.expect("the table can be created");
    until_active(client, table).await;
    put(client, table, (1, 2), 1).send().await.expect("it can be written");
}

/// Fails unless that item is there.
///
/// # Panics
/// If it is not.
pub async fn assert_readable(client: &Client, table: &str) {
    let get = client.get_item().table_name(table).key(PK.name, number(1)).consistent_read(true);
    let item = get.send().await.expect("it can be read").item.unwrap_or_default();
    assert_eq!(item.get(SK.name), Some(&number(2)), "{table}");
}

/// Waits until the metrics of all nodes have this line.
///
/// # Panics
/// If they do not in time.
pub async fn until_all_report(cluster: &Cluster, line: &str) {
    for at in 0..cluster.size() {
        until_ok(LIMIT, async || {
            let page = cluster.metrics(at).await;
            let found: Vec<&str> =
                page.lines().filter(|it| it.starts_with("stator_encryption")).collect();
            if found.contains(&line) {
                Ok(())
            } else {
                Err(format!("node {at} has no {line}: {found:#?}"))
            }
        })
        .await;
    }
}

/// Which of these texts are in a file of this folder, or of one below it.
///
/// # Panics
/// If it cannot be read.
pub fn readable<'a>(folder: &Path, texts: &[&'a str]) -> Vec<&'a str> {
    let read =
        |file| String::from_utf8_lossy(&fs::read(file).expect("it can be read")).into_owned();
    let contents: Vec<String> = files(folder).into_iter().map(read).collect();
    texts.iter().copied().filter(|text| contents.iter().any(|it| it.contains(text))).collect()
}

fn files(path: &Path) -> Vec<PathBuf> {
    let Ok(entries) = fs::read_dir(path) else { return vec![path.to_owned()] };
    entries.flat_map(|entry| files(&entry.expect("it can be listed").path())).collect()
}
