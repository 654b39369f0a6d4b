use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde_json::{Value, json};

use super::*;
use crate::kinds::{self, Reason};

/// A value of this schema with all its fields. `leaf` may give the value for a path.
fn example(
    schema: &Value,
    path: &str,
    leaf: &mut impl FnMut(&str, &Value) -> Option<Value>,
) -> Value {
    if let Some(fields) = schema["properties"].as_object() {
        let field =
            |(name, it): (&String, _)| (name.clone(), example(it, &format!("{path}.{name}"), leaf));
        return Value::Object(fields.iter().map(field).collect());
    }
    if schema["type"] == "array" {
        return json!([example(&schema["items"], &format!("{path}[0]"), leaf)]);
    }
    if schema["additionalProperties"].is_object() {
        return json!({"any": example(&schema["additionalProperties"], &format!("{path}.any"), leaf)});
    }
    leaf(path, schema).unwrap_or_else(|| match schema["type"].as_str() {
        _ if schema["enum"].is_array() => schema["enum"][0].clone(),
        _ if schema["format"] == "date-time" => json!("2030-01-01T00:00:00Z"),
        Some("integer" | "number") => json!(2),
        Some("boolean") => json!(true),
        Some("object") => json!({}),
        _ => json!("1"),
    })
}

/// What the API server accepts for a field, at the ends of its range.
fn extremes(schema: &Value) -> Vec<Value> {
    let bound = |name: &str, default: i64| {
        schema[name]
            .as_f64()
            .map_or_else(|| json!(default), |it| format!("{it:.0}").parse().unwrap())
    };
    if let Some(all) = schema["enum"].as_array() {
        all.clone()
    } else if schema["format"] == "date-time" {
        let times =
            ["0000-01-01T00:00:00Z", "9999-12-31T23:59:59Z", "2030-01-01t00:00:00.1234567890123z"];
        times.map(Value::from).into()
    } else if schema["type"] == "integer" || schema["x-kubernetes-int-or-string"] == true {
        vec![bound("minimum", i64::MIN), bound("maximum", i64::MAX)]
    } else {
        Vec::new()
    }
}

/// Returns the fields that can make an object unreadable.
fn unreadable_fields<K: Kind>() -> BTreeSet<String> {
    let mut all = kinds::definitions().into_iter();
    let definition = json!(all.find(|it| it.spec.names.kind == K::kind(&())));
    let schema =
        &definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"];
    let read = |spec: Value| {
        let object = json!({"apiVersion": K::api_version(&()), "kind": K::kind(&()), "metadata": {"name": "it"}, "spec": spec});
        pause(&kinds::read_object::<K>(serde_json::from_value(object).unwrap()).unwrap())
    };
    let mut cases = Vec::new();
    let plain = example(schema, "spec", &mut |path, field| {
        cases.extend(extremes(field).into_iter().map(|value| (path.to_owned(), value)));
        None
    });
    assert_eq!(read(plain), None);
    let stalls = |(path, value): &(String, Value)| {
        let spec = example(schema, "spec", &mut |at, _| (at == path).then(|| value.clone()));
        read(spec)
            .inspect(|verdict| {
                assert_eq!(verdict.reason, Reason::InvalidSpec);
                assert!(verdict.message.starts_with(&format!("{path}: ")), "{path}: {verdict:?}");
            })
            .is_some()
    };
    cases.into_iter().filter(stalls).map(|(path, _)| format!("{} {path}", K::kind(&()))).collect()
}

#[test]
fn the_extremes_of_each_schema_are_read_or_stall_their_object_and_are_named() {
    macro_rules! all {
        ($($kind:ident in $module:ident),*) => { [$(unreadable_fields::<kinds::$kind>()),*] };
    }
    let fields: BTreeSet<String> = kinds::with_all!(all).into_iter().flatten().collect();
    for field in ["AccessKey spec.expiresAt", "Migration spec.cutover.attempt"] {
        assert!(fields.contains(field), "{fields:?}");
    }
    assert!(fields.iter().any(|it| it.starts_with("NodePool") && it.ends_with("failureThreshold")));
}

/// The code of a module and its folder, without their files of tests.
fn code(path: &Path) -> String {
    let mut text = std::fs::read_to_string(path.with_extension("rs")).unwrap_or_default();
    let files = std::fs::read_dir(path).into_iter().flatten().map(|it| it.unwrap().path());
    for file in files.filter(|it| it.is_file() && !it.ends_with("tests.rs")) {
        text += &code(&file.with_extension(""));
    }
    text
}

#[test]
fn kinds_do_not_import_each_other_in_a_circle_and_the_driver_imports_none() {
    macro_rules! all {
        ($($kind:ident in $module:ident),*) => { [$(stringify!($module)),*] };
    }
    let modules = kinds::with_all!(all);
    let imports = |module: &str| -> Vec<&str> {
        let code = code(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src").join(module));
        modules
            .into_iter()
            .filter(|it| *it != module && code.contains(&format!("crate::{it}::")))
            .collect()
    };
    assert_eq!(imports("driver"), [""; 0]);
    assert!(imports("global_table").contains(&"table"));
    let mut left: BTreeMap<&str, Vec<&str>> = modules.map(|it| (it, imports(it))).into();
    while let Some((&leaf, _)) =
        left.iter().find(|(_, used)| used.iter().all(|it| !left.contains_key(it)))
    {
        left.remove(leaf);
    }
    assert_eq!(left, BTreeMap::new());
}
