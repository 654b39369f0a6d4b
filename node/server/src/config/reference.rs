//! `docs/reference/configuration.md`: a page with every field that the configuration has, made from the types.

use std::path::Path;

use schemars::generate::SchemaSettings;
use serde_json::Value;

use super::Config;

const HEAD: &str = "\
# Configuration of a node

Every field of the file that `stator-node serve --config FILE` reads. It is YAML; a field that is not known is refused with its line.
[nodes.md](../operations/nodes.md) shows such files at work, and what to do with `${NAME}` in them. An address of IPv6 has brackets
and quotes; `\"[::]:8000\"` listens on all addresses of both families.

This page is made from the types by `STATOR_REWRITE=1 cargo test -p stator-server --lib reference`.

| field | type | default | what it means |
|---|---|---|---|
";

fn page() -> String {
    let generator = SchemaSettings::default().with(|it| it.inline_subschemas = true);
    let schema = generator.into_generator().into_root_schema_for::<Config>();
    HEAD.to_owned() + &rows("", schema.as_value())
}

/// A row for each field of an object, each followed by those of the fields that it has itself.
fn rows(path: &str, object: &Value) -> String {
    let required = object["required"].as_array().cloned().unwrap_or_default();
    let row = |(name, field): (&String, &Value)| {
        let need = if required.contains(&Value::from(name.as_str())) { ", required" } else { "" };
        let meaning = field["description"].as_str().unwrap_or_default().replace('\n', " ");
        let (meaning, default) = meaning.split_once(" Default: ").unwrap_or((&meaning, ""));
        let (path, default) = (format!("{path}{name}"), default.trim_end_matches('.'));
        let row = format!("| `{path}` | {}{need} | {default} | {meaning} |\n", kind(field));
        row + &rows(&format!("{path}."), field) + &rows(&format!("{path}[]."), &field["items"])
    };
    object["properties"].as_object().into_iter().flatten().map(row).collect()
}

fn kind(field: &Value) -> String {
    let one = &field["type"];
    let names = one.as_array().into_iter().flatten().chain([one]).filter_map(Value::as_str);
    match names.into_iter().find(|name| *name != "null") {
        Some("array") => format!("[]{}", kind(&field["items"])),
        name => name.unwrap_or("any").to_owned(),
    }
}

#[test]
fn the_reference_has_every_field() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/reference/configuration.md");
    let page = page();
    assert!(page.contains("| `globalIndexes.maxLag` |"), "{page}");
    if std::env::var_os("STATOR_REWRITE").is_some_and(|value| value == "1") {
        std::fs::write(&path, &page).expect("can be written");
    }
    let written = std::fs::read_to_string(&path).unwrap_or_default();
    assert!(written == page, "the page is not that of these types: see its head");
}
