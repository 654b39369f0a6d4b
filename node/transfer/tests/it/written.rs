//! What exports write.

use std::io::Read as _;

use bytes::Bytes;
use proptest::collection::{btree_map, btree_set, vec};
use proptest::prelude::*;
use serde_json::{Value, json};
use stator_model::transfer::{Compression, ExportFormat, ExportView, Extent, InputFormat, Listed};
use stator_model::{AttributeValue, Item, Number, UnixMillis};
use stator_transfer::{DataFile, Fault, Layout, NetChange, Summary, is_data};

use crate::{items, reader, rows, rows_of};

const FORMATS: [(ExportFormat, InputFormat); 2] = [
    (ExportFormat::DynamoDbJson, InputFormat::DynamoDbJson),
    (ExportFormat::Ion, InputFormat::Ion),
];
const TEXT: &str = r#"(?s)([\x00-\x7f]|.|['"\\{}/*\n]){0,8}"#;

fn text(gzip: &[u8]) -> String {
    let mut text = String::new();
    flate2::read::GzDecoder::new(gzip).read_to_string(&mut text).expect("it is gzip");
    text
}

fn attributes(value: impl Strategy<Value = AttributeValue>) -> impl Strategy<Value = Item> {
    let name = prop_oneof![TEXT, r"null|true|nan|\$10|\$ion_1_0|Item|[a-z_0-9]{1,3}"];
    btree_map(name.prop_filter("empty", |name| !name.is_empty()), value, 0..5).prop_map(Item::from)
}

fn value() -> impl Strategy<Value = AttributeValue> {
    let number = || {
        let text = "-?[0-9]{1,38}e-?[0-9]{1,3}";
        text.prop_filter_map("out of range", |text| text.parse::<Number>().ok()).boxed()
    };
    let number = || prop_oneof![number(), Just(Number::ZERO)];
    let bytes = || vec(prop_oneof![any::<u8>(), Just(0xff)], 0..8).prop_map(Bytes::from);
    let leaf = prop_oneof![
        TEXT.prop_map(AttributeValue::S),
        number().prop_map(AttributeValue::N),
        bytes().prop_map(AttributeValue::B),
        any::<bool>().prop_map(AttributeValue::Bool),
        Just(AttributeValue::Null),
        btree_set(TEXT, 1..4).prop_map(|set| AttributeValue::Ss(Vec::from_iter(set))),
        btree_set(number(), 1..4).prop_map(|set| AttributeValue::Ns(Vec::from_iter(set))),
        btree_set(bytes(), 1..4).prop_map(|set| AttributeValue::Bs(Vec::from_iter(set))),
    ];
    leaf.prop_recursive(4, 24, 4, |inner| {
        let list = vec(inner.clone(), 0..4).prop_map(AttributeValue::L);
        prop_oneof![list, attributes(inner).prop_map(AttributeValue::M)]
    })
}

fn cases() -> ProptestConfig {
    let factor = std::env::var("STATOR_CASES").ok().and_then(|it| it.parse().ok()).unwrap_or(1);
    ProptestConfig { failure_persistence: None, ..ProptestConfig::with_cases(128 * factor) }
}

proptest! {
    #![proptest_config(cases())]

    #[test]
    fn what_an_export_writes_an_import_reads(all in vec(attributes(value()), 0..5), piece in 1..200_usize) {
        for (written, read) in &FORMATS {
            let mut file = DataFile::new(*written);
            all.iter().for_each(|item| file.item(item));
            let (bytes, listed) = file.finish();
            prop_assert_eq!(listed.items, all.len() as u64);
            prop_assert_eq!(&items(rows_of(reader(read, Compression::Gzip), bytes.chunks(piece))), &all);
        }
    }

    #[test]
    fn any_text_in_quotes_is_read_from_csv(values in vec(TEXT, 1..5)) {
        let lines = values.iter().map(|value| format!("k,\"{}\"\r\n", value.replace('"', "\"\"")));
        let file = format!("id,x\r\n{}", lines.collect::<String>());
        let found = items(rows(&crate::csv::CSV, Compression::None, file.as_bytes()));
        let found: Vec<_> = found.iter().map(|item| item.get("x").cloned()).collect();
        let value = |text: String| (!text.is_empty()).then_some(AttributeValue::S(text));
        prop_assert_eq!(found, values.into_iter().map(value).collect::<Vec<_>>());
    }
}

#[test]
fn ion_is_written_as_the_service_writes_it() {
    let json = include_bytes!("../../testdata/orders.jsonl");
    let mut file = DataFile::new(ExportFormat::Ion);
    items(rows(&InputFormat::DynamoDbJson, Compression::None, json))
        .iter()
        .for_each(|it| file.item(it));
    assert_eq!(text(&file.finish().0), include_str!("../../testdata/orders.ion"));
}

#[test]
fn a_change_has_its_time_its_key_and_its_images_and_cannot_be_imported() {
    let mut keys = Item::new();
    keys.insert("id".to_owned(), AttributeValue::S("a".to_owned()));
    let expected = [
        r#"{"Metadata":{"WriteTimestampMicros":{"N":"7000"}},"Keys":{"id":{"S":"a"}},"OldImage":{"id":{"S":"a"}}}"#,
        r#"$ion_1_0 {Record:{Keys:{id:"a"},Metadata:{WriteTimestampMicros:7000.},OldImage:{id:"a"}}}"#,
    ];
    for ((written, read), expected) in FORMATS.iter().zip(expected) {
        let mut file = DataFile::new(*written);
        file.change(NetChange { written: UnixMillis(7), keys: &keys, old: Some(&keys), new: None });
        let (bytes, _) = file.finish();
        assert_eq!(text(&bytes), format!("{expected}\n"));
        assert_eq!(rows(read, Compression::Gzip, &bytes)[0].item, Err(Fault::Incremental));
    }
}

const SUMMARY: Summary<'_> = Summary {
    kms_key: None,
    export_arn: "export",
    table_arn: "table",
    table_id: "id",
    bucket: "lake",
    started: UnixMillis(1_604_474_914_028),
    ended: UnixMillis(1_604_475_223_897),
    items: 8,
    bytes: 90,
};

#[test]
fn a_full_export_is_laid_out_as_documented_and_an_import_reads_only_its_data() {
    let extent = Extent::Full(UnixMillis(1_604_474_914_000));
    let layout = Layout { prefix: Some("p/"), id: "01-ab", format: ExportFormat::Ion, extent };
    let objects = layout.manifests(&SUMMARY, &[Listed { items: 8, md5: [0xab; 16] }]);
    let names = objects.iter().map(|(key, _)| key.strip_prefix("p/AWSDynamoDB/01-ab/manifest-"));
    let expected = "files.checksum files.md5 files.json summary.checksum summary.md5 summary.json";
    assert_eq!(names.flatten().collect::<Vec<_>>().join(" "), expected);
    let parsed = |at: usize| serde_json::from_slice::<Value>(&objects[at].1).unwrap();
    let file = json!({"itemCount": 8, "md5Checksum": "q6urq6urq6urq6urq6urqw==", "etag": "ab".repeat(16),
        "dataFileS3Key": "p/AWSDynamoDB/01-ab/data/01-ab-000000.ion.gz"});
    assert_eq!(parsed(2), file);
    let summary = json!({"version": "2020-06-30", "exportArn": "export", "tableArn": "table", "tableId": "id",
        "startTime": "2020-11-04T07:28:34.028Z", "endTime": "2020-11-04T07:33:43.897Z",
        "exportTime": "2020-11-04T07:28:34.000Z", "s3Bucket": "lake", "s3Prefix": "p/",
        "s3SseAlgorithm": "AES256", "s3SseKmsKeyId": null, "billedSizeBytes": 90, "itemCount": 8,
        "manifestFilesS3Key": "p/AWSDynamoDB/01-ab/manifest-files.json", "outputFormat": "ION"});
    assert_eq!(parsed(5), summary);
    assert!(is_data(&layout.data(0)) && is_data("manifest-files.csv"));
    assert!(!is_data(&layout.started()) && !is_data("p/"));
    assert!(!objects.iter().any(|(key, _)| is_data(key)));
}

#[test]
fn incremental_exports_share_their_folder_of_data() {
    let view = ExportView::NewImage;
    let extent = Extent::Incremental { from: UnixMillis(0), to: UnixMillis(1000), view };
    let layout = Layout { prefix: None, id: "01-ab", format: ExportFormat::DynamoDbJson, extent };
    assert_eq!(layout.data(3), "AWSDynamoDB/data/01-ab-000003.json.gz");
    let objects = layout.manifests(&SUMMARY, &[]);
    assert_eq!(objects[0].1, "1B2M2Y8AsgTpgAmY7PhCfg==", "the MD5 of nothing");
    let summary: Value = serde_json::from_slice(&objects[5].1).unwrap();
    let members =
        ["version", "exportToTime", "outputView", "exportType"].map(|name| &summary[name]);
    assert_eq!(
        members,
        ["2023-08-01", "1970-01-01T00:00:01.000Z", "NEW_IMAGE", "INCREMENTAL_EXPORT"]
    );
}
