//! Whether a `Table` can be made. The rules are those of CreateTable ([`TableDraft::check`]); here they are said with the
//! paths of a manifest, and all that is wrong is listed.

use std::num::NonZeroU32;

use stator_model::definition::{
    BillingMode as Mode, GlobalIndexDraft, IndexDraft, KeyElement, ProjectionDraft, StreamDraft,
    TagDraft, ThroughputDraft,
};
use stator_model::{KeyAttribute, StreamView, TableDefinition, TableDraft, limits};

use crate::faults;
use crate::spec::{
    BillingMode, KeySchemaElement, OnDemandThroughput, Partitioning, Projection,
    ProvisionedThroughput, StreamSpecification, StreamViewType, TableSpec, TimeToLive,
};

/// With how many partitions a table may begin: what one decision of the catalog makes.
pub const MOST_MIN_PARTITIONS: u32 = 1024;
/// The most violations that are reported of one table.
const MOST_VIOLATIONS: usize = 10;

/// A table as a manifest declares it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeclaredTable {
    /// Its name.
    pub name: String,
    /// What it is to be.
    pub definition: TableDefinition,
    /// At least so many partitions, at most [`MOST_MIN_PARTITIONS`]; the server's default if `None`.
    pub min_partitions: Option<NonZeroU32>,
}

/// A rule that a manifest breaks.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{path}: {problem}")]
pub struct Violation {
    /// Where, such as `spec.keySchema[0].attributeName`.
    pub path: String,
    /// What is wrong, and what would be right.
    pub problem: String,
}

/// Rules that are broken.
#[derive(Debug, Default)]
pub(crate) struct Violations(Vec<Violation>);

impl Violations {
    pub(crate) fn add(&mut self, path: impl Into<String>, problem: impl Into<String>) {
        if self.0.len() < MOST_VIOLATIONS {
            self.0.push(Violation { path: path.into(), problem: problem.into() });
        }
    }

    pub(crate) fn or<T>(self, valid: T) -> Result<T, Vec<Violation>> {
        let all = self.into_list();
        if all.is_empty() { Ok(valid) } else { Err(all) }
    }

    pub(crate) fn into_list(self) -> Vec<Violation> {
        self.0
    }
}

impl TableSpec {
    /// Checks the table that the object of this name describes.
    ///
    /// # Errors
    /// The rules that it breaks, at most ten of them and at least one.
    pub fn validate(&self, object_name: &str) -> Result<DeclaredTable, Vec<Violation>> {
        let mut violations = Violations::default();
        let (path, name) = match &self.table_name {
            Some(name) => ("spec.tableName", name.as_str()),
            None => ("metadata.name", object_name),
        };
        check_name(&mut violations, path, "a table's name", name);
        let draft = self.draft(&mut violations);
        let definition = draft.check().map_err(|found| {
            found.into_iter().for_each(|fault| faults::add(&mut violations, &draft, fault));
        });
        let min_partitions = min_partitions(&mut violations, self.partitioning.as_ref());
        match (definition, violations.into_list()) {
            (Ok(definition), violations) if violations.is_empty() => {
                Ok(DeclaredTable { name: name.to_owned(), definition, min_partitions })
            }
            (_, violations) => Err(violations),
        }
    }

    /// The table that this asks for, each part of which is well-formed unless a violation is noted.
    fn draft(&self, violations: &mut Violations) -> TableDraft {
        let definitions = self.attribute_definitions.iter().enumerate();
        let attributes = definitions.map(|(at, definition)| {
            let path = format!("spec.attributeDefinitions[{at}].attributeName");
            let name = &definition.attribute_name;
            check_attribute_name(violations, path, "a key attribute", name);
            KeyAttribute { name: name.clone(), key_type: definition.attribute_type.into() }
        });
        let attributes = attributes.collect();
        let key_schema = keys(&self.key_schema);
        let local = self.local_secondary_indexes.iter().enumerate().map(|(at, index)| {
            let path = format!("spec.localSecondaryIndexes[{at}]");
            let index = (&*index.index_name, &*index.key_schema, &index.projection);
            draft_index(violations, &path, index)
        });
        let local: Vec<IndexDraft> = local.collect();
        let global = self.global_secondary_indexes.iter().enumerate().map(|(at, index)| {
            let path = format!("spec.globalSecondaryIndexes[{at}]");
            let throughput = throughput(index.provisioned_throughput, index.on_demand_throughput);
            let index = (&*index.index_name, &*index.key_schema, &index.projection);
            GlobalIndexDraft { index: draft_index(violations, &path, index), throughput }
        });
        let global: Vec<GlobalIndexDraft> = global.collect();
        let vectors = self.vector_indexes.iter().enumerate();
        let vectors: Vec<_> = vectors.map(|(at, index)| index.draft(violations, at)).collect();
        let tags = self.tags.iter().flatten();
        TableDraft {
            attributes,
            key_schema,
            // A list without entries is as good as none.
            local_indexes: Some(local).filter(|list| !list.is_empty()),
            global_indexes: Some(global).filter(|list| !list.is_empty()),
            vector_indexes: Some(vectors).filter(|list| !list.is_empty()),
            stream: self.stream_specification.map(stream),
            expiry_attribute: expiry_attribute(violations, self.time_to_live.as_ref()),
            mode: match self.billing_mode.unwrap_or_default() {
                BillingMode::Provisioned => Mode::Provisioned,
                BillingMode::PayPerRequest => Mode::PayPerRequest,
            },
            throughput: throughput(self.provisioned_throughput, self.on_demand_throughput),
            tags: tags
                .map(|tag| TagDraft { key: Some(tag.key.clone()), value: Some(tag.value.clone()) })
                .collect(),
            settings: self.settings(violations),
        }
    }
}

fn keys(elements: &[KeySchemaElement]) -> Vec<KeyElement> {
    let element = |element: &KeySchemaElement| KeyElement {
        name: element.attribute_name.clone(),
        role: element.key_type.into(),
    };
    elements.iter().map(element).collect()
}

/// The index at this path, by its name, its key and what it holds.
pub(crate) fn draft_index(
    violations: &mut Violations,
    path: &str,
    (name, key_schema, projection): (&str, &[KeySchemaElement], &Projection),
) -> IndexDraft {
    check_name(violations, &format!("{path}.indexName"), "an index's name", name);
    let path = format!("{path}.projection.nonKeyAttributes");
    let names = projection.non_key_attributes.as_ref().map(|names| {
        if !(1..=limits::NON_KEY_ATTRIBUTES).contains(&names.len()) {
            let (most, count) = (limits::NON_KEY_ATTRIBUTES, names.len());
            violations.add(path.clone(), format!("names 1 to {most} attributes, not {count}"));
        }
        for (at, name) in names.iter().enumerate() {
            check_attribute_name(violations, format!("{path}[{at}]"), "an attribute", name);
        }
        // One that is named twice makes no difference.
        let mut known = std::collections::HashSet::new();
        names.iter().filter(|name| known.insert(*name)).cloned().collect()
    });
    let kind = Some(projection.projection_type.into());
    IndexDraft {
        name: name.to_owned(),
        key_schema: keys(key_schema),
        projection: ProjectionDraft { kind, names },
    }
}

fn throughput(
    provisioned: Option<ProvisionedThroughput>,
    on_demand: Option<OnDemandThroughput>,
) -> ThroughputDraft {
    let caps = on_demand.map(|it| (it.max_read_request_units, it.max_write_request_units));
    ThroughputDraft {
        units: provisioned.map(|it| (it.read_capacity_units, it.write_capacity_units)),
        caps: caps.unwrap_or_default(),
        warm: None,
    }
}

fn stream(specification: StreamSpecification) -> StreamDraft {
    let StreamSpecification { stream_enabled: is_on, stream_view_type } = specification;
    let view = stream_view_type.map(|view| match view {
        StreamViewType::KeysOnly => StreamView::KeysOnly,
        StreamViewType::NewImage => StreamView::NewImage,
        StreamViewType::OldImage => StreamView::OldImage,
        StreamViewType::NewAndOldImages => StreamView::NewAndOldImages,
    });
    StreamDraft { is_on, view }
}

fn expiry_attribute(
    violations: &mut Violations,
    time_to_live: Option<&TimeToLive>,
) -> Option<String> {
    let TimeToLive { enabled, attribute_name } = time_to_live?;
    let path = "spec.timeToLive.attributeName";
    match attribute_name {
        Some(name) => check_attribute_name(violations, path.to_owned(), "an attribute", name),
        None if *enabled => violations.add(path, "is to be there if enabled is true"),
        None => {}
    }
    attribute_name.clone().filter(|_| *enabled)
}

/// Checks the name of a table or index; `what` is "a table's name" or likewise.
pub(crate) fn check_name(violations: &mut Violations, path: &str, what: &str, name: &str) {
    let length = name.chars().count();
    let (least, most) = (limits::NAME_CHARS_LEAST, limits::NAME_CHARS);
    if !(least..=most).contains(&length) {
        violations.add(path, format!("{what} has {least} to {most} characters, not {length}"));
    }
    let allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"_.-".contains(&byte);
    if !name.bytes().all(allowed) {
        violations.add(path, format!("{what} has only a-z, A-Z, 0-9, '_', '.' and '-'"));
    }
}

/// Checks the name of an attribute; `what` is "an attribute" or likewise.
pub(crate) fn check_attribute_name(
    violations: &mut Violations,
    path: String,
    what: &str,
    name: &str,
) {
    let length = name.chars().count();
    if !(1..=limits::KEY_NAME_BYTES).contains(&length) {
        let most = limits::KEY_NAME_BYTES;
        let problem = format!("the name of {what} has 1 to {most} characters, not {length}");
        violations.add(path, problem);
    }
}

fn min_partitions(
    violations: &mut Violations,
    partitioning: Option<&Partitioning>,
) -> Option<NonZeroU32> {
    let count = partitioning?.min_partitions?;
    let valid = u32::try_from(count).ok().filter(|count| *count <= MOST_MIN_PARTITIONS);
    let valid = valid.and_then(NonZeroU32::new);
    if valid.is_none() {
        let problem = format!("is 1 to {MOST_MIN_PARTITIONS}, not {count}");
        violations.add("spec.partitioning.minPartitions", problem);
    }
    valid
}
