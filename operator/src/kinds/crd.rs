//! The CustomResourceDefinitions, generated from the types.

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::{
    CustomResourceColumnDefinition, CustomResourceDefinition, JSON, JSONSchemaProps,
    JSONSchemaPropsOrArray, JSONSchemaPropsOrBool, ValidationRule,
};
use kube::{CustomResourceExt, ResourceExt};
use serde_json::{Value, json};

use super::{FEWEST_NODES, reference};

/// A rule in the Common Expression Language, over a whole object: `self`, and `oldSelf` when it is changed.
pub(super) struct Rule {
    /// The field that an error names.
    pub(super) field: &'static str,
    pub(super) rule: &'static str,
    /// What is wrong, and what is right.
    pub(super) message: &'static str,
}

/// A column of `kubectl get`.
#[derive(Clone, Copy)]
pub(super) struct Column {
    name: &'static str,
    kind: &'static str,
    path: &'static str,
    is_wide: bool,
}

impl Column {
    pub(super) const READY: Self =
        Self::new("Ready", "string", r#".status.conditions[?(@.type=="Ready")].status"#);
    pub(super) const REASON: Self =
        Self::new("Reason", "string", r#".status.conditions[?(@.type=="Ready")].reason"#);
    pub(super) const MESSAGE: Self =
        Self::new("Message", "string", r#".status.conditions[?(@.type=="Ready")].message"#).wide();
    pub(super) const AGE: Self = Self::new("Age", "date", ".metadata.creationTimestamp");

    pub(super) const fn new(name: &'static str, kind: &'static str, path: &'static str) -> Self {
        Self { name, kind, path, is_wide: false }
    }

    /// Only with `-o wide`.
    pub(super) const fn wide(self) -> Self {
        Self { is_wide: true, ..self }
    }
}

/// The annotation of a definition that says what the deletion of an object destroys.
pub(super) const PRUNING: &str = "stator.dev/pruning-destroys";

/// A quantity of Kubernetes, as a text.
pub(super) const QUANTITY: &str =
    r"^[+-]?([0-9]+(\.[0-9]*)?|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$";

/// The folders of the definitions in the repository: for `kubectl apply`, and for the chart.
const FOLDERS: [&str; 2] = ["crds", "charts/stator/files/crds"];

/// The files that are generated from the types, each with its path: the definitions, and the reference of their fields.
pub fn files() -> Vec<(String, String)> {
    let all = definitions();
    let mut files = vec![(reference::PATH.to_owned(), reference::page(&all))];
    for definition in &all {
        let text = serde_saphyr::to_string(definition).expect("a definition has a text");
        let name = &definition.spec.names.plural;
        files.extend(FOLDERS.map(|folder| (format!("{folder}/{name}.yaml"), text.clone())));
    }
    files
}

/// The definitions of all kinds.
pub fn definitions() -> Vec<CustomResourceDefinition> {
    macro_rules! all {
        ($($kind:ident in $module:ident),*) => {
            vec![$(definition(super::$kind::crd(), super::$module::COLUMNS, super::$module::RULES, super::$module::PRUNING)),*]
        };
    }
    super::with_all!(all)
}

/// The path of a field that the `spec` of a kind does not have. The API server would refuse it, but the kind's type would ignore it.
pub(crate) fn unknown_field<K: CustomResourceExt>(spec: &Value) -> Option<String> {
    let schema = K::crd().spec.versions.pop()?.schema?.open_api_v3_schema?;
    unknown_below("spec", spec, schema.properties?.get("spec")?)
}

fn unknown_below(path: &str, value: &Value, schema: &JSONSchemaProps) -> Option<String> {
    if let Some(JSONSchemaPropsOrArray::Schema(item)) = &schema.items {
        return value.as_array()?.iter().find_map(|it| unknown_below(path, it, item));
    }
    let known = schema.properties.as_ref()?;
    value.as_object()?.iter().find_map(|(name, field)| {
        let path = format!("{path}.{name}");
        known.get(name).map_or(Some(path.clone()), |it| unknown_below(&path, field, it))
    })
}

fn definition(
    mut made: CustomResourceDefinition,
    columns: &[Column],
    rules: &[Rule],
    pruning: &str,
) -> CustomResourceDefinition {
    made.annotations_mut().insert(PRUNING.to_owned(), pruning.to_owned());
    let column = |it: &Column| CustomResourceColumnDefinition {
        name: it.name.to_owned(),
        type_: it.kind.to_owned(),
        json_path: it.path.to_owned(),
        priority: it.is_wide.then_some(1),
        ..CustomResourceColumnDefinition::default()
    };
    for version in &mut made.spec.versions {
        version.additional_printer_columns = Some(columns.iter().map(column).collect());
    }
    let schemas = made.spec.versions.iter_mut().filter_map(|version| version.schema.as_mut());
    for schema in schemas.filter_map(|schema| schema.open_api_v3_schema.as_mut()) {
        tidy(schema);
        shorten_foreign("", schema);
        let replicas = ["spec", "replicas"]
            .iter()
            .try_fold(&mut *schema, |schema, name| schema.properties.as_mut()?.get_mut(*name));
        if let Some(replicas) = replicas.filter(|it| it.type_.as_deref() == Some("integer")) {
            replicas.default = Some(JSON(json!(FEWEST_NODES)));
        }
        if let Some(status) = schema.properties.as_mut().and_then(|it| it.get_mut("status")) {
            // Until the operator has seen an object, its status belongs to none of its generations. Without this default, Flux and Helm
            // would consider an object ready as soon as it is applied.
            status.default = Some(JSON(json!({"observedGeneration": -1})));
        }
        let rule = |it: &Rule| ValidationRule {
            field_path: Some(it.field.to_owned()),
            message: Some(it.message.to_owned()),
            rule: it.rule.to_owned(),
            ..ValidationRule::default()
        };
        schema.x_kubernetes_validations = Some(rules.iter().map(rule).collect());
    }
    made
}

/// Whether the fields below this one are those of a kind of Kubernetes, for which `kubectl explain` describes them.
pub(super) fn is_foreign(path: &str) -> bool {
    let parents = ["spec.template.spec.", "spec.template.node.", "spec.networkPolicy."];
    parents.iter().any(|it| path.starts_with(it))
        || ["spec.affinity", "spec.env", "spec.envFrom"].contains(&path)
        || ["plugin.resources", "plugin.volumeMounts"].iter().any(|it| path.ends_with(it))
}

fn shorten_foreign(path: &str, schema: &mut JSONSchemaProps) {
    if is_foreign(path) {
        return remove_descriptions(schema);
    }
    if let Some(JSONSchemaPropsOrArray::Schema(items)) = &mut schema.items {
        shorten_foreign(path, items);
    }
    for (name, field) in schema.properties.iter_mut().flatten() {
        shorten_foreign(format!("{path}.{name}").trim_start_matches('.'), field);
    }
}

/// Removes the descriptions of all fields below this one.
fn remove_descriptions(schema: &mut JSONSchemaProps) {
    let items = match &mut schema.items {
        Some(JSONSchemaPropsOrArray::Schema(items)) => Some(&mut **items),
        Some(JSONSchemaPropsOrArray::Schemas(_)) | None => None,
    };
    let fields = schema.properties.iter_mut().flatten().map(|(_, field)| field);
    for field in fields.chain(items) {
        field.description = None;
        remove_descriptions(field);
    }
}

/// Removes what the schemas of Rust's types contain and a definition must not.
///
/// Without `nullable`, the API server drops a `null` before it checks anything, so rules need not handle it. Defaults of a `spec` would make
/// an object differ from what was written. Unknown fields are refused or dropped anyway, and the API server allows no `additionalProperties`
/// beside `properties`.
fn tidy(schema: &mut JSONSchemaProps) {
    schema.nullable = None;
    schema.default = None;
    if let Some(JSONSchemaPropsOrBool::Bool(_)) = schema.additional_properties {
        schema.additional_properties = None;
    }
    if let Some(JSONSchemaPropsOrBool::Schema(values)) = &mut schema.additional_properties {
        tidy(values);
        // The values of resources. A pod takes `cpu: 0.5`, which is neither an integer nor a text.
        if values.x_kubernetes_int_or_string.take().is_some() {
            values.x_kubernetes_preserve_unknown_fields = Some(true);
        }
    }
    if schema.x_kubernetes_int_or_string.is_some()
        && schema.description.take_if(|it| it.starts_with("Quantity is")).is_some()
    {
        schema.pattern = Some(QUANTITY.to_owned());
    }
    match &mut schema.items {
        Some(JSONSchemaPropsOrArray::Schema(items)) => tidy(items),
        Some(JSONSchemaPropsOrArray::Schemas(items)) => items.iter_mut().for_each(tidy),
        None => {}
    }
    schema.properties.iter_mut().flatten().for_each(|(_, property)| tidy(property));
}
