use serde_json::{Value, json};
use stator_catalog::Change;

use super::*;

const ID: &str = "shop-application";
const SECRET: &str = "sixteen-letters!";

fn allowing(action: &str) -> String {
    format!(r#"{{"Statement":[{{"Effect":"Allow","Action":"dynamodb:{action}","Resource":"*"}}]}}"#)
}

fn changed(catalog: &mut Catalog, id: &str, fields: Value) -> Result<Arc<AccessKey>, Failure> {
    let command = change(catalog, id, &serde_json::from_value(fields).unwrap(), [0; 32])?;
    let Command::AccessKey(AccessKeyCommand::Put { key, .. }) = command else {
        panic!("{command:?}")
    };
    catalog.apply(&Change::PutAccessKey(Arc::clone(&key)));
    Ok(key)
}

#[test]
fn what_cannot_be_a_key_is_refused_without_its_secret() {
    for (id, secret) in [("shop", SECRET), (ID, "short")] {
        let failure = changed(&mut Catalog::default(), id, json!({"secret": secret})).unwrap_err();
        assert_eq!(failure.reason, Reason::BadRequest);
        assert!(!failure.message.contains(secret), "{failure}");
    }
    assert!(delete("a/b").is_err());
}

#[test]
fn each_field_changes_alone() {
    let keys = |n: &str| json!({"keys": [{"kty": "RSA", "n": n, "e": "AQAB"}]}).to_string();
    let all = json!({
        "secret": SECRET, "name": "shop", "policy": allowing("Scan"), "tags": {"a": "1"}, "expires": 7, "issuer": "i",
        "audience": "a", "subjects": ["s"], "keys": keys("a"), "assumableBy": ["n"], "sessionTags": ["t"],
    });
    for (fields, path, value) in [
        (json!({"secret": "another-secret-of-it"}), "/name", json!("shop")),
        (json!({"name": "other"}), "/name", json!("other")),
        (json!({"policy": allowing("Query")}), "/policy", json!(allowing("Query"))),
        (json!({"removePolicy": true}), "/policy", Value::Null),
        (json!({"tags": {"b": "2"}}), "/tags", json!({"a": "1", "b": "2"})),
        (json!({"removeTags": ["a"]}), "/tags", json!({})),
        (json!({"expires": 8}), "/expires", json!(8)),
        (json!({"removeExpiry": true}), "/expires", Value::Null),
        (json!({"issuer": "j"}), "/trust/issuer", json!("j")),
        (json!({"audience": "b"}), "/trust/audience", json!("b")),
        (json!({"subjects": ["r"]}), "/trust/subjects", json!(["r"])),
        (json!({"keys": keys("b")}), "/trust/keys", json!(keys("b"))),
        (json!({"assumableBy": []}), "/assumers/names", json!([])),
        (json!({"sessionTags": ["u"]}), "/assumers/sessionTags", json!(["u"])),
    ] {
        let mut catalog = Catalog::default();
        let mut expected =
            json!(grant::described(&changed(&mut catalog, ID, all.clone()).unwrap().grant));
        *expected.pointer_mut(path).unwrap() = value;
        let key = changed(&mut catalog, ID, fields.clone()).unwrap();
        assert_eq!(
            grant::described(&key.grant),
            serde_json::from_value(expected).unwrap(),
            "{fields}"
        );
        assert_eq!(key.secret.reveal(), fields["secret"].as_str().unwrap_or(SECRET));
    }
}

#[test]
fn a_policy_is_a_legacy_one_until_its_text_changes_also_in_the_next_key_of_its_user() {
    let mut catalog = Catalog::default();
    let new = |name: &str| json!({"secret": SECRET, "name": name, "policy": allowing("*")});
    let mut stored = AccessKey::clone(&changed(&mut catalog, ID, new("shop")).unwrap());
    stored.grant.is_legacy = true;
    catalog.apply(&Change::PutAccessKey(stored.into()));
    let mut is_legacy = |id, fields| changed(&mut catalog, id, fields).unwrap().grant.is_legacy;
    assert!(is_legacy(ID, json!({"expires": 9, "policy": allowing("*").replace(',', ",\n")})));
    assert!(is_legacy("the-next-key-of-the-shop", new("shop")));
    assert!(!is_legacy("the-key-of-another", new("other")));
    assert!(!is_legacy(ID, json!({"policy": allowing("List*")})));
}
