//! The memory of a node does not grow with the table that it archives, restores, exports or imports. `make check` leaves it out, for it
//! writes gigabytes: `.ci/accept archive-memory` runs it.
#![cfg(target_os = "linux")]

use std::fs;
use std::time::Duration;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::error::ProvideErrorMetadata as _;
use aws_sdk_dynamodb::primitives::Blob;
use aws_sdk_dynamodb::types::{
    AttributeValue, BillingMode, ExportStatus, InputCompressionType, InputFormat, KeyType,
    PutRequest, S3BucketSource, TableCreationParameters, WriteRequest,
};
use stator_e2e::effort::Effort;
use stator_e2e::run::{cases, evidence};
use stator_e2e::stores::load::{Digest, NOISE, noise};
use stator_e2e::stores::{BUCKET, Database, TABLE, next_second};
use stator_e2e::writers::{PK, number};
use tokio::task::JoinSet;
use tokio::time::Instant;

/// Megabytes of the smaller table, for each of `STATOR_CASES`. The larger one has ten times as many.
const MEGABYTES: u64 = 20;
/// An item has 10 KB: noise, and as many zeros.
const NOISE_BYTES: usize = 5_000;
const BATCH: u64 = 25;
const BATCHES_AT_ONCE: usize = 4;
/// The first is there to compare with: what the store of a node takes for so many items.
const PHASES: [&str; 5] = ["written", "archived", "restored", "exported", "imported"];
/// So little that the smaller table fills it too. Else the larger one would only show how large the caches are.
const STORE_MEMORY: &str = "memory: {cacheMib: 8, writeBufferMib: 32}\n";
/// By how much a peak may be higher, in MiB: equal runs differ by more.
const MARGIN: u64 = 32;

async fn fill(client: &Client, megabytes: u64) -> Digest {
    let (mut digest, mut batches) = (Digest::default(), JoinSet::new());
    for batch in 0..megabytes * 100 / BATCH {
        let put = |key| {
            let bytes = [noise(key, NOISE_BYTES), vec![0; NOISE_BYTES]].concat();
            digest.add(key, &bytes);
            let put = PutRequest::builder().item(PK.name, number(key));
            let put = put.item(NOISE, AttributeValue::B(Blob::new(bytes))).build();
            WriteRequest::builder().put_request(put.expect("complete")).build()
        };
        let puts = (batch * BATCH..(batch + 1) * BATCH).map(put).collect();
        let (client, mut left) = (client.clone(), Some([(TABLE.to_owned(), puts)].into()));
        batches.spawn(async move {
            while left.is_some() {
                match client.batch_write_item().set_request_items(left.clone()).send().await {
                    Ok(answer) => left = answer.unprocessed_items.filter(|it| !it.is_empty()),
                    // With so small a buffer the store falls behind, on a busy machine until a deadline.
                    Err(error) => {
                        let is_behind = matches!(
                            error.code(),
                            Some("ThrottlingException" | "InternalServerError")
                        );
                        assert!(is_behind, "{error:?}");
                    }
                }
            }
        });
        if batches.len() >= BATCHES_AT_ONCE {
            batches.join_next().await.transpose().expect("it is written");
        }
    }
    batches.join_all().await;
    digest
}

/// Returns the prefix of the files with items.
async fn export(database: &Database) -> String {
    let table = database.client.describe_table().table_name(TABLE).send().await;
    let table = table.expect("it is there").table.and_then(|it| it.table_arn);
    let export = database.client.export_table_to_point_in_time().set_table_arn(table);
    let begun = export.s3_bucket(BUCKET).send().await.expect("it begins").export_description;
    let describe =
        database.client.describe_export().set_export_arn(begun.and_then(|it| it.export_arn));
    let ended = database.until("the end of the export", async || {
        let found = describe.clone().send().await.expect("it is there").export_description;
        found.filter(|it| it.export_status != Some(ExportStatus::InProgress))
    });
    let ended = ended.await;
    assert_eq!(ended.export_status, Some(ExportStatus::Completed), "{ended:?}");
    ended.export_manifest.expect("it has a manifest").replace("manifest-summary.json", "data/")
}

async fn import(database: &Database, prefix: &str, table: &str) {
    let source = S3BucketSource::builder().s3_bucket(BUCKET).s3_key_prefix(prefix).build();
    let new = TableCreationParameters::builder().table_name(table);
    let new = new.attribute_definitions(PK.definition()).key_schema(PK.element(KeyType::Hash));
    let new = new.billing_mode(BillingMode::PayPerRequest).build();
    let import = database.client.import_table().s3_bucket_source(source.expect("complete"));
    let import = import.input_format(InputFormat::DynamodbJson);
    let import = import.input_compression_type(InputCompressionType::Gzip);
    import.table_creation_parameters(new.expect("complete")).send().await.expect("it begins");
    database.until_active(table).await;
}

/// Does the work of one phase in a new process, and notes the peak of its resident memory in MiB.
async fn phase<T>(
    database: Database,
    peaks: &mut Vec<u64>,
    work: impl AsyncFnOnce(&Database) -> T,
) -> (Database, T) {
    let database = database.serve_again().await;
    let (effort, began) = (Effort::of(database.process()), Instant::now());
    let output = work(&database).await;
    let (name, peak) = (PHASES.get(peaks.len()).expect("a phase"), effort.peak() / 1024);
    println!("{name} in {:.1?}, with {peak} MiB", began.elapsed());
    peaks.push(peak);
    (database, output)
}

async fn peaks(megabytes: u64) -> Vec<u64> {
    println!("a table of {megabytes} MB");
    let (mut database, mut peaks) = (Database::serve(STORE_MEMORY).await, Vec::new());
    database.limit = Duration::from_secs(3600);
    let objects = database.site().path().join("objects");
    fs::create_dir_all(objects.join(BUCKET)).expect("there is room");
    let declare = format!("object-store put default file://{}", objects.display());
    assert!(database.admin(&declare).await.0, "the folder is declared");
    let write = async |database: &Database| fill(&database.client, megabytes).await;
    let (database, expected) = phase(database, &mut peaks, write).await;
    let (database, ()) = phase(database, &mut peaks, Database::enable_recovery).await;
    let second = next_second().await;
    let (database, ()) = phase(database, &mut peaks, async |database| {
        database.until_archived(second).await;
        database.begin_restore(second, "restored").await.expect("it begins");
        database.until_active("restored").await;
    })
    .await;
    assert_eq!(database.take("restored").await, expected);
    let (database, prefix) = phase(database, &mut peaks, export).await;
    let import = async |database: &Database| import(database, &prefix, "imported").await;
    let (database, ()) = phase(database, &mut peaks, import).await;
    assert_eq!(database.take("imported").await, expected);
    database.site().assert_no_panic();
    peaks
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_table_ten_times_as_large_takes_about_the_same_memory() {
    let sizes = [cases(MEGABYTES), 10 * cases(MEGABYTES)];
    // A longer run has more occasions for a peak. So both sizes do the same work: the smaller one ten times.
    let (large, mut small) = (peaks(sizes[1]).await, vec![0; PHASES.len()]);
    for _ in 0..10 {
        small = small.into_iter().zip(peaks(sizes[0]).await).map(|(a, b)| a.max(b)).collect();
    }
    for (size, peaks) in sizes.iter().zip([&small, &large]) {
        let peaks: Vec<_> = peaks.iter().map(u64::to_string).collect();
        let figure = format!("MiB_for_{size}_MB_{}", PHASES.join("/"));
        evidence("archive_memory", &[(&figure, &peaks.join("/"))]);
    }
    for ((phase, small), large) in PHASES.iter().zip(small).zip(large) {
        assert!(large <= small + MARGIN, "{phase}: {small} MiB, then {large} MiB");
    }
}
