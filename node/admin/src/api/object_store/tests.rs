use serde_json::{Value, json};

use super::*;

const SECRET: &str = "a-secret-word";

fn validate(declared: Value) -> Result<model::ObjectStore, Vec<Violation>> {
    serde_json::from_value::<DeclareStore>(declared).unwrap().validate("default")
}

#[test]
fn a_store_has_what_was_declared_and_shows_no_secret() {
    let store = validate(json!({
        "spec": {
            "uri": "s3://bucket/shop/",
            "endpoint": "http://127.0.0.1:8333/",
            "limits": {"bytesPerSecond": "2Mi", "uploadEvery": "1s"},
            "recoverFrom": "00112233445566778899aabbccddeeff",
        },
        "credentials": {"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": SECRET},
        "keyRing": {"2": "0A".repeat(32), "10": "f1".repeat(32)},
    }))
    .unwrap();
    assert_eq!(store.keys.0, [(2, [0x0a; 32]), (10, [0xf1; 32])].into());
    let pack_every = Duration::from_secs(1);
    assert_eq!(
        store.limits,
        StoreLimits { bytes_per_second: 2 << 20, uploads_per_second: 20, pack_every }
    );
    let shown = json!({
        "name": "default",
        "uri": "s3://bucket/shop",
        "endpoint": "http://127.0.0.1:8333",
        "credentials": ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"],
        "keys": [2, 10],
        "keysNeeded": [10],
        "recoverFrom": "00112233445566778899aabbccddeeff",
        "problem": null,
    });
    assert_eq!(json!(Store::describing(&store, Ok(vec![10]))), shown);
}

#[test]
fn a_violation_names_its_field_and_no_secret() {
    let spec = |field: &str, value: Value| json!({"spec": {"uri": "s3://b", field: value}});
    let beside = |field: &str, value: Value| json!({"spec": {"uri": "s3://b"}, field: value});
    for (declared, path) in [
        (spec("uri", json!("bucket")), "spec.uri"),
        (spec("endpoint", json!("127.0.0.1:1")), "spec.endpoint"),
        (spec("endpoint", json!(format!("http://me:{SECRET}@host"))), "spec.endpoint"),
        (spec("region", json!("")), "spec.region"),
        (spec("caCertificate", json!(SECRET)), "spec.caCertificate"),
        (spec("kmsKeyId", json!("alias/a\n")), "spec.kmsKeyId"),
        (json!({"spec": {"uri": "gs://b", "virtualHosted": true}}), "spec.virtualHosted"),
        (spec("recoverFrom", json!("none")), "spec.recoverFrom"),
        (spec("limits", json!({"bytesPerSecond": "0Mi"})), "spec.limits.bytesPerSecond"),
        (spec("limits", json!({"uploadsPerSecond": 0})), "spec.limits.uploadsPerSecond"),
        (spec("limits", json!({"uploadEvery": "31s"})), "spec.limits.uploadEvery"),
        (beside("credentials", json!({SECRET: "x"})), "credentials"),
        (beside("credentials", json!({"AWS_SECRET_ACCESS_KEY": SECRET})), "credentials"),
        (beside("credentials", json!({"AWS_SESSION_TOKEN": ""})), "credentials.AWS_SESSION_TOKEN"),
        (
            beside("credentials", json!({"AZURE_STORAGE_SAS_KEY": SECRET})),
            "credentials.AZURE_STORAGE_SAS_KEY",
        ),
        (beside("keyRing", json!({"01": "00".repeat(32)})), "keyRing"),
        (beside("keyRing", json!({"1": SECRET})), "keyRing.1"),
        (beside("keyRing", json!({"1": "0".repeat(65)})), "keyRing.1"),
    ] {
        let violations = validate(declared).expect_err(path);
        assert_eq!(violations.iter().map(|it| &*it.path).collect::<Vec<_>>(), [path]);
        assert!(!violations[0].problem.contains(SECRET), "{violations:?}");
    }
}
