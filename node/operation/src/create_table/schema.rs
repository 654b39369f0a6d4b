//! `AttributeDefinitions` and `KeySchema`, checked by the constraints of the service's model.

use stator_model::definition::{KeyElement, KeyRole};
use stator_model::{KeyAttribute, limits};

use super::members::{AttributeDefinition, KeySchemaElement};
use crate::constraint::Violations;

/// Elements of the key schema of a table, and of a local index.
pub(super) const ELEMENTS: usize = 2;
/// Elements of that of a global index.
pub(super) const GLOBAL_ELEMENTS: usize = 2 * limits::KEY_ATTRIBUTES;

/// `AttributeDefinitions`: one of each, or a violation is noted.
pub(crate) fn definitions(
    violations: &mut Violations,
    given: Option<Vec<AttributeDefinition>>,
) -> Option<Vec<KeyAttribute>> {
    let given = violations.required("attributeDefinitions", given)?;
    let typed = given.into_iter().zip(1..).filter_map(|(definition, place)| {
        let path = format!("attributeDefinitions.{place}.member");
        let name = name(violations, &path, definition.name);
        let path = format!("{path}.attributeType");
        let key_type = violations.required(&path, definition.key_type);
        let key_type = violations.choice(&path, key_type.as_deref());
        name.zip(key_type).map(|(name, key_type)| KeyAttribute { name, key_type })
    });
    Some(typed.collect())
}

/// `KeySchema` of so many elements at most: one of each, or a violation is noted.
pub(super) fn elements(
    violations: &mut Violations,
    path: &str,
    given: Option<Vec<KeySchemaElement>>,
    most: usize,
) -> Option<Vec<KeyElement>> {
    let given = violations.required(path, given)?;
    if given.is_empty() {
        violations.add("[]", path, "have length greater than or equal to 1");
    } else if given.len() > most {
        let shown: Vec<String> = given.iter().map(KeySchemaElement::shown).collect();
        let constraint = format!("have length less than or equal to {most}");
        violations.add(format!("[{}]", shown.join(", ")), path, &constraint);
    }
    let typed = given.into_iter().zip(1..).filter_map(|(element, place)| {
        let path = format!("{path}.{place}.member");
        let name = name(violations, &path, element.name);
        let path = format!("{path}.keyType");
        let role = violations.required(&path, element.role);
        let role: Option<KeyRole> = violations.choice(&path, role.as_deref());
        name.zip(role).map(|(name, role)| KeyElement { name, role })
    });
    Some(typed.collect())
}

impl KeySchemaElement {
    /// As the service shows one in a violation.
    fn shown(&self) -> String {
        let name = self.name.as_deref().unwrap_or("null");
        let role = self.role.as_deref().unwrap_or("null");
        format!("KeySchemaElement(attributeName={name}, keyType={role})")
    }
}

pub(crate) fn name(
    violations: &mut Violations,
    path: &str,
    name: Option<String>,
) -> Option<String> {
    let path = format!("{path}.attributeName");
    let name = violations.required(&path, name)?;
    violations.length(&path, &name, 1, limits::KEY_NAME_BYTES);
    Some(name)
}
