//! Imports of files that other programs wrote.

use std::io::Write as _;

use aws_sdk_dynamodb::types::{
    CsvOptions, GlobalSecondaryIndex, InputCompressionType, InputFormatOptions, Projection,
    ProjectionType,
};
use serde_json::{Value, json};
use stator_e2e::client::until_gone;

use super::*;

fn packed(compression: &InputCompressionType, text: &str) -> Vec<u8> {
    match compression.as_str() {
        "GZIP" => {
            let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
            gzip.write_all(text.as_bytes()).and_then(|()| gzip.finish()).expect("it is in memory")
        }
        "ZSTD" => zstd::encode_all(text.as_bytes(), 1).expect("it is in memory"),
        _ => text.into(),
    }
}

/// Rows that were processed, imported and refused.
const fn counts(import: &ImportTableDescription) -> [i64; 3] {
    [import.processed_item_count, import.imported_item_count, import.error_count]
}

/// The bad rows, from the file that the failure names.
fn bad_rows(rig: &Rig<Dev>, import: &ImportTableDescription) -> Vec<Value> {
    assert_eq!(import.failure_code(), Some("ItemValidationError"), "{import:?}");
    let id = import.import_arn().and_then(|arn| arn.rsplit('/').next()).expect("an ARN");
    let name = format!("imports/{id}/errors.json");
    assert!(import.failure_message().is_some_and(|it| it.contains(&name)), "{import:?}");
    let text = std::fs::read_to_string(rig.objects.join(name)).expect("it is there");
    text.lines().map(|line| serde_json::from_str(line).expect("it is JSON")).collect()
}

// Rule: import.formats
#[tokio::test]
async fn each_format_is_imported_with_each_compression_from_all_keys_with_the_prefix() {
    let rig = Rig::start().await;
    let formats = [
        (InputFormat::Csv, "\u{feff}pk,v\r\nKEY,\"x, y\"\r\n"),
        (InputFormat::DynamodbJson, r#"{"Item":{"pk":{"S":"KEY"},"v":{"S":"x, y"}}}"#),
        (InputFormat::Ion, r#"$ion_1_0 {Item:{pk:"KEY",v:"x, y"}}"#),
    ];
    let mut begun = Vec::new();
    for (format, text) in formats {
        for compression in ["NONE", "GZIP", "ZSTD"].map(InputCompressionType::from) {
            let table = format!("{format}-{compression}");
            for (name, key) in [("part 1 (é)", "a"), ("parts/2", "b"), ("other", "c")] {
                rig.write(
                    &format!("{table}/{name}"),
                    packed(&compression, &text.replace("KEY", key)),
                );
            }
            let import = rig.import(&table, &format!("{table}/part"), format.clone());
            begun.push((
                import_begun(import.input_compression_type(compression)).await,
                table,
                text,
            ));
        }
    }
    for (arn, table, text) in begun {
        let import = rig.import_ended(&arn).await;
        assert_eq!((counts(&import), import.failure_message()), ([2, 2, 0], None), "{table}");
        assert_eq!(import.processed_size_bytes, i64::try_from(2 * (text.len() - 2)).ok());
        let items: Vec<_> = rig.items(&table).await.into_values().collect();
        assert_eq!(items, [item("a", "x, y"), item("b", "x, y")]);
    }
    let pages = rig.client.list_imports().page_size(5).into_paginator().send().try_collect().await;
    let pages: Vec<_> = pages.unwrap().iter().map(|it| it.import_summary_list().len()).collect();
    assert_eq!(pages, [5, 4]);
    rig.host.site.assert_quiet();
}

// Rule: import.csv
// Rule: import.bad-rows
#[tokio::test]
async fn bad_rows_are_counted_and_written_down_and_the_good_ones_are_kept_and_indexed() {
    let rig = Rig::start().await;
    let large = "x".repeat(409_600);
    rig.write(
        "rows.csv",
        format!("a;7;first\n;8;no key\nb;many;\nc;9;{large}\nd;;second\ne\na;7;last\n"),
    );
    let rank = KeyAttribute::new("rank", 'N');
    let index = GlobalSecondaryIndex::builder()
        .index_name("by-rank")
        .key_schema(rank.element(KeyType::Hash));
    let index =
        index.projection(Projection::builder().projection_type(ProjectionType::All).build());
    let table = parameters("ranked").attribute_definitions(rank.definition());
    let table = table.global_secondary_indexes(index.build().unwrap()).build().unwrap();
    let csv =
        CsvOptions::builder().delimiter(";").header_list("pk").header_list("rank").header_list("v");
    let import =
        rig.import("ranked", "rows", InputFormat::Csv).table_creation_parameters(table.clone());
    let options = InputFormatOptions::builder().csv(csv.build()).build();
    let import = rig.imported(import.input_format_options(options.clone())).await;

    assert_eq!((counts(&import), import.import_status()), ([7, 3, 4], Some(&ImportStatus::Failed)));
    assert_eq!(
        (import.table_creation_parameters(), import.input_format_options()),
        (Some(&table), Some(&options))
    );
    let reasons = [
        (2, "One or more parameter values were invalid: Missing the key pk in the item"),
        (3, "the key rank has the type N, and is \"many\": not a number"),
        (4, "Item size has exceeded the maximum allowed size"),
        (
            6,
            "the row is not valid CSV: it has 1 columns and the header has 3, with the delimiter ';'",
        ),
    ];
    let expected =
        reasons.map(|(line, reason)| json!({"object": "rows.csv", "line": line, "reason": reason}));
    assert_eq!(bad_rows(&rig, &import), expected);
    let mut last = item("a", "last");
    last.insert("rank".to_owned(), AttributeValue::N("7".to_owned()));
    assert_eq!(
        rig.items("ranked").await.into_values().collect::<Vec<_>>(),
        [last.clone(), item("d", "second")]
    );
    let indexed = rig.client.scan().table_name("ranked").index_name("by-rank").send().await;
    assert_eq!(indexed.unwrap().items(), [last]);
    rig.host.site.assert_quiet();
}

// Rule: import.nothing
#[tokio::test]
async fn an_import_without_a_bucket_leaves_no_table_and_one_without_files_an_empty_one() {
    let rig = Rig::start().await;
    let other = S3BucketSource::builder().s3_bucket("other").build().unwrap();
    let import = || rig.import("empty", "nothing/", InputFormat::Ion);
    let failed = rig.imported(import().s3_bucket_source(other)).await;
    assert_eq!(failed.failure_code(), Some("S3NoSuchBucket"));
    until_gone(&rig.client, "empty").await;
    assert_eq!(rig.imported(import()).await.import_status(), Some(&ImportStatus::Completed));
    assert!(rig.items("empty").await.is_empty());
}

#[tokio::test]
async fn an_import_goes_on_after_a_kill_and_counts_each_row_once() {
    let mut rig = Rig::start().await;
    let value = "v".repeat(20_000);
    let row = |number: i64| {
        if number % 50 == 0 { "bad\n".to_owned() } else { format!("{number},{value}\n") }
    };
    let mut bytes = 0;
    for (name, rows) in [("rows-0", 0..20), ("rows-1", 20..300), ("rows-2", 300..400)] {
        let text = format!("pk,v\n{}", rows.map(row).collect::<String>());
        rig.write(name, packed(&InputCompressionType::Gzip, &text));
        bytes += text.len();
    }
    // Again, if the import was complete before the kill.
    for attempt in 0.. {
        let table = format!("table-{attempt}");
        let import = rig.import(&table, "rows", InputFormat::Csv);
        let arn = import_begun(import.input_compression_type(InputCompressionType::Gzip)).await;
        rig.import_is(&arn, |it| it.processed_item_count > 20).await;
        let killed;
        (rig, killed) = rig.killed().await;
        let import = rig.import_ended(&arn).await;
        assert_eq!(
            (counts(&import), import.processed_size_bytes),
            ([400, 392, 8], bytes.try_into().ok())
        );
        let lines: Vec<_> = bad_rows(&rig, &import).iter().map(|it| it["line"].clone()).collect();
        assert_eq!(lines, [2, 32, 82, 132, 182, 232, 2, 52]);
        assert_eq!(rig.items(&table).await.len(), 392);
        if import.end_time > Some(killed) {
            break;
        }
    }
    rig.host.site.assert_no_panic();
}

#[tokio::test]
async fn the_import_of_an_export_that_is_not_whole_fails_by_the_name_of_the_file() {
    let rig = Rig::start().await;
    let arn = rig.recoverable("orders").await;
    let put = rig.client.put_item().table_name("orders").set_item(Some(item("a", "1")));
    put.send().await.unwrap();
    let summary = rig.exported(rig.export(&arn)).await.export_manifest.unwrap();
    let folder = summary.strip_suffix("manifest-summary.json").unwrap();
    let files: Value =
        serde_json::from_slice(&rig.read(&summary.replace("summary", "files"))).unwrap();
    let (file, data) = (files["dataFileS3Key"].as_str().unwrap(), format!("{folder}data/"));
    let import = async |prefix: &str| {
        let import = rig.import("copy", prefix, InputFormat::DynamodbJson);
        rig.imported(import.input_compression_type(InputCompressionType::Gzip)).await
    };
    let other = packed(&InputCompressionType::Gzip, r#"{"Item":{"pk":{"S":"b"}}}"#);
    for (prefix, key, bytes) in [
        (folder, file, None),
        (folder, file, Some(Vec::new())),
        (&data, file, Some(other)),
        (folder, &summary, None),
    ] {
        let whole = rig.read(key);
        match bytes {
            Some(bytes) => rig.write(key, bytes),
            None => std::fs::remove_file(rig.path(key)).unwrap(),
        }
        let failed = import(prefix).await;
        assert!(failed.failure_message().is_some_and(|it| it.contains(key)), "{key}: {failed:?}");
        until_gone(&rig.client, "copy").await;
        rig.write(key, whole);
    }
    assert_eq!(counts(&import(&data).await), [1, 1, 0]);
}
