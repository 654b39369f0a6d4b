//! `LocalSecondaryIndexes` and `GlobalSecondaryIndexes`, checked by the constraints of the service's model.

use stator_model::definition::{GlobalIndexDraft, IndexDraft, ProjectionDraft, ThroughputDraft};
use stator_model::limits;

use super::members::{GlobalIndexMember, IndexMember, ProjectionMember};
use super::schema::{ELEMENTS, GLOBAL_ELEMENTS, elements};
use crate::constraint::Violations;

/// Local indexes: one of each, or a violation is noted.
pub(crate) fn local(
    violations: &mut Violations,
    path: &str,
    given: Option<Vec<IndexMember>>,
) -> Option<Vec<IndexDraft>> {
    let drafts = given?.into_iter().zip(1..).filter_map(|(given, place)| {
        index(violations, &format!("{path}.{place}.member"), given, ELEMENTS)
    });
    Some(drafts.collect())
}

/// Global indexes: one of each, or a violation is noted.
pub(crate) fn global(
    violations: &mut Violations,
    path: &str,
    given: Option<Vec<GlobalIndexMember>>,
) -> Option<Vec<GlobalIndexDraft>> {
    let drafts = given?.into_iter().zip(1..).filter_map(|(given, place)| {
        global_at(violations, &format!("{path}.{place}.member"), given)
    });
    Some(drafts.collect())
}

/// The global index at this path; `None` if a violation is noted.
pub(crate) fn global_at(
    violations: &mut Violations,
    path: &str,
    given: GlobalIndexMember,
) -> Option<GlobalIndexDraft> {
    let index = index(violations, path, given.index, GLOBAL_ELEMENTS);
    let units = given.throughput.and_then(|units| units.check_at(path, violations));
    let throughput = ThroughputDraft {
        units,
        caps: given.on_demand.unwrap_or_default().caps(),
        warm: given.warm.map(|warm| warm.units()),
    };
    Some(GlobalIndexDraft { index: index?, throughput })
}

/// The index at this path, with so many elements of its key at most; `None` if a violation is noted.
fn index(
    violations: &mut Violations,
    path: &str,
    given: IndexMember,
    most: usize,
) -> Option<IndexDraft> {
    let name = name(violations, &format!("{path}.indexName"), given.name);
    let key_schema = elements(violations, &format!("{path}.keySchema"), given.key_schema, most);
    let path = format!("{path}.projection");
    let projection = violations.required(&path, given.projection);
    let projection = projection.map(|given| projection_at(violations, &path, given));
    Some(IndexDraft { name: name?, key_schema: key_schema?, projection: projection? })
}

/// The name of an index; `None` if a violation is noted.
pub(crate) fn name(
    violations: &mut Violations,
    path: &str,
    name: Option<String>,
) -> Option<String> {
    let name = violations.required(path, name)?;
    violations.length(path, &name, limits::NAME_CHARS_LEAST, limits::NAME_CHARS);
    violations.name_pattern(path, &name);
    Some(name)
}

pub(crate) fn projection_at(
    violations: &mut Violations,
    path: &str,
    given: ProjectionMember,
) -> ProjectionDraft {
    let kind = violations.choice(format!("{path}.projectionType"), given.kind.as_deref());
    let path = format!("{path}.nonKeyAttributes");
    if let Some(names) = &given.non_key_attributes {
        let shown = || format!("[{}]", names.join(", "));
        if names.is_empty() {
            violations.add(shown(), &path, "have length greater than or equal to 1");
        } else if names.len() > limits::NON_KEY_ATTRIBUTES {
            let most = limits::NON_KEY_ATTRIBUTES;
            let constraint = format!("have length less than or equal to {most}");
            violations.add(shown(), &path, &constraint);
        }
        for (name, place) in names.iter().zip(1..) {
            let path = format!("{path}.{place}.member");
            violations.length(&path, name, 1, limits::KEY_NAME_BYTES);
        }
    }
    ProjectionDraft { kind, names: given.non_key_attributes }
}
