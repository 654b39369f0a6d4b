//! The reference of the kinds: a page with every field that their definitions have.

use std::fmt::Display;

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::{
    CustomResourceDefinition, JSONSchemaProps, JSONSchemaPropsOrArray, JSONSchemaPropsOrBool,
};
use kube::ResourceExt;

use super::crd::{PRUNING, QUANTITY, is_foreign};

/// Its path in the repository.
pub(super) const PATH: &str = "docs/reference/kinds.md";

const HEAD: &str = "\
# Reference

Every field of every kind, with its type as `kubectl explain` has it. [kubernetes.md](../start/kubernetes.md),
[backups-on-kubernetes.md](../operations/backups-on-kubernetes.md) and [global-tables-on-kubernetes.md](../operations/global-tables-on-kubernetes.md) show how they are
used. Only the operator writes to `status`, and it never writes to `spec`.

This page is generated from the definitions by `cargo run -p stator-operator --bin crdgen`.
";

/// The page.
pub(super) fn page(definitions: &[CustomResourceDefinition]) -> String {
    definitions.iter().fold(HEAD.to_owned(), |page, definition| page + &section(definition))
}

/// The section about a kind.
fn section(definition: &CustomResourceDefinition) -> String {
    let (group, kind) = (&definition.spec.group, &definition.spec.names.kind);
    let mut text = format!("\n## {kind}\n");
    for version in &definition.spec.versions {
        let schema = version.schema.as_ref().and_then(|it| it.open_api_v3_schema.as_ref());
        let Some(schema) = schema else { continue };
        text += &format!("\n`apiVersion: {group}/{}`. {}\n", version.name, meaning(schema));
        let pruning = definition.annotations().get(PRUNING);
        text.extend(pruning.map(|it| format!("\n**What a deletion destroys**: {it}\n")));
        for (part, schema) in schema.properties.iter().flatten() {
            text += &format!("\n**`{part}`**: {}\n\n", meaning(schema));
            text += "| field | type | what it means |\n|---|---|---|\n";
            text += &rows(part, schema);
        }
        text += "\nThe API server refuses an object that breaks a rule, and says which:\n\n";
        for rule in schema.x_kubernetes_validations.iter().flatten() {
            let field = rule.field_path.as_deref().unwrap_or_default().trim_start_matches('.');
            text += &format!("- `{field}`: {}\n", rule.message.as_deref().unwrap_or(&rule.rule));
        }
    }
    text
}

/// A row for each field of an object, each followed by those of the fields that it has itself.
fn rows(path: &str, object: &JSONSchemaProps) -> String {
    let required = object.required.as_deref().unwrap_or_default();
    let row = |(name, field): (&String, &JSONSchemaProps)| {
        let path = format!("{path}.{name}");
        let need = if required.contains(name) { ", required" } else { "" };
        let row = format!("| `{path}` | {}{need} | {} |\n", cell(&kind(field)), meaning(field));
        if is_foreign(&path) {
            return row;
        }
        row + &match &field.items {
            Some(JSONSchemaPropsOrArray::Schema(items)) => rows(&format!("{path}[]"), items),
            Some(JSONSchemaPropsOrArray::Schemas(_)) | None => rows(&path, field),
        }
    };
    object.properties.iter().flatten().map(row).collect()
}

/// The first paragraph of a description. Some of Kubernetes' own go on for pages.
fn meaning(schema: &JSONSchemaProps) -> String {
    let text = schema.description.as_deref().unwrap_or_default();
    cell(text.split("\n\n").next().unwrap_or_default())
}

/// A text as a cell of a table can have it.
fn cell(text: &str) -> String {
    text.replace('\n', " ").replace('|', r"\|").replace('<', "&lt;")
}

/// The type of a field, and its bounds.
fn kind(schema: &JSONSchemaProps) -> String {
    let mut parts = vec![name(schema)];
    parts.extend(bounds(schema));
    if let Some(JSONSchemaPropsOrArray::Schema(items)) = &schema.items {
        parts.extend(bounds(items).into_iter().map(|bound| format!("each {bound}")));
    }
    parts.join(", ")
}

fn name(schema: &JSONSchemaProps) -> String {
    if let Some(JSONSchemaPropsOrArray::Schema(items)) = &schema.items {
        return format!("[]{}", name(items));
    }
    if let Some(JSONSchemaPropsOrBool::Schema(values)) = &schema.additional_properties {
        return format!("map[string]{}", name(values));
    }
    if let Some(values) = &schema.enum_ {
        let values = values.iter().filter_map(|value| value.0.as_str());
        return values.map(|value| format!("`{value}`")).collect::<Vec<_>>().join(" or ");
    }
    // Of these a definition says only that they are numbers or texts.
    let is_quantity = schema.x_kubernetes_int_or_string == Some(true) || schema.pattern.is_some();
    let other = if is_quantity { "Quantity" } else { "any" };
    schema.type_.clone().unwrap_or_else(|| other.to_owned())
}

fn bounds(schema: &JSONSchemaProps) -> Vec<String> {
    let pattern = schema.pattern.as_ref().filter(|it| *it != QUANTITY);
    let pattern = pattern.map(|pattern| format!("matching `{pattern}`"));
    let bounds = [
        range(schema.minimum, schema.maximum, ""),
        range(schema.min_items, schema.max_items, ""),
        range(schema.min_length, schema.max_length, " characters"),
        pattern,
    ];
    bounds.into_iter().flatten().collect()
}

fn range<T: Display + PartialEq>(least: Option<T>, most: Option<T>, of: &str) -> Option<String> {
    match (least, most) {
        (Some(least), Some(most)) if least == most => Some(format!("{least}{of}")),
        (Some(least), Some(most)) => Some(format!("{least} to {most}{of}")),
        (Some(least), None) => Some(format!("at least {least}{of}")),
        (None, Some(most)) => Some(format!("at most {most}{of}")),
        (None, None) => None,
    }
}
