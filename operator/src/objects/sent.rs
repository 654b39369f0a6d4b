//! Whether an object has changed since the operator sent it.
//!
//! An admission webhook may change an object before the API server stores it. Such an object never comes back as it was sent, and to write it
//! again changes nothing. So the operator compares an annotation with a hash of what was sent, and the manager of each field, which the API
//! server records.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ManagedFieldsEntry;
use kube::api::DynamicObject;
use serde_json::{Map, Value, json};

use super::{MANAGER, Object, RENDERED, is_same};

/// See the module.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Sent {
    /// All fields are as they were sent. Fields that others have added stay.
    Same,
    /// The same was sent before, and a webhook has changed this field. To write it again would change nothing.
    Rewritten {
        /// The field.
        field: String,
    },
    /// This field has been changed since.
    Edited {
        /// The field.
        field: String,
        /// The field manager that changed it, if that is known.
        by: Option<String>,
    },
    /// The object is to have other fields than before.
    Outdated,
}

/// A field that is not as it was sent.
struct Difference {
    path: String,
    /// No other manager has written it since.
    is_ours: bool,
}

impl Object {
    /// Compares the object with what is there.
    pub(crate) fn compare(&self, there: &DynamicObject) -> Sent {
        let hash = |annotations: Option<&Value>| annotations?.get(RENDERED).cloned();
        let sent = there.metadata.annotations.as_ref().map(|it| json!(it));
        if hash(sent.as_ref()) != hash(self.value.pointer("/metadata/annotations")) {
            return Sent::Outdated;
        }
        let managers = there.metadata.managed_fields.as_deref().unwrap_or_default();
        let ours = managers.iter().find(|it| {
            it.manager.as_deref() == Some(MANAGER) && it.operation.as_deref() == Some("Apply")
        });
        let ours = ours.and_then(fields);
        let mut found = Vec::new();
        compare(&json!(there), &self.value, ours, "", &mut found);
        if let Some(edited) = found.iter().find(|it| !it.is_ours) {
            let field = edited.path.clone();
            let writes = |it: &&ManagedFieldsEntry| {
                fields(it).is_some_and(|fields| has(fields, &field))
                    && it.subresource.as_deref() != Some("status")
            };
            let by = managers.iter().find(writes).and_then(|it| it.manager.clone());
            return Sent::Edited { field, by };
        }
        found.pop().map_or(Sent::Same, |it| Sent::Rewritten { field: it.path })
    }
}

/// Finds what differs. `ours` are the fields that the operator manages, as the API server records them: a tree with the keys `f:NAME` and, for
/// elements of lists that are identified by some of their fields, `k:{...}`.
fn compare(
    there: &Value,
    wanted: &Value,
    ours: Option<&Value>,
    path: &str,
    found: &mut Vec<Difference>,
) {
    match (there, wanted) {
        (Value::Object(there), Value::Object(wanted)) => {
            for (name, wanted) in wanted {
                let path = if path.is_empty() { name.clone() } else { format!("{path}.{name}") };
                // These fields have no manager.
                if matches!(&*path, "apiVersion" | "kind" | "metadata.name") {
                    continue;
                }
                // A leaf stands for all fields below it.
                let ours =
                    ours.and_then(
                        |it| if is_leaf(it) { Some(it) } else { it.get(format!("f:{name}")) },
                    );
                compare(there.get(name).unwrap_or(&Value::Null), wanted, ours, &path, found);
            }
        }
        (Value::Array(elements), Value::Array(wanted)) => {
            let keys: Vec<Option<Map<String, Value>>> =
                wanted.iter().map(|element| key(element, ours?)).collect();
            if keys.iter().any(Option::is_none) {
                let mut inner = Vec::new();
                for (there, wanted) in elements.iter().zip(wanted) {
                    compare(there, wanted, ours.filter(|it| is_leaf(it)), path, &mut inner);
                }
                if elements.len() != wanted.len() || !inner.is_empty() {
                    found.push(Difference { path: path.to_owned(), is_ours: ours.is_some() });
                }
                return;
            }
            for (wanted, key) in wanted.iter().zip(keys.into_iter().flatten()) {
                let there = elements.iter().find(|it| has_key(it, &key)).unwrap_or(&Value::Null);
                let ours = ours.and_then(|it| it.get(format!("k:{}", json!(key))));
                compare(there, wanted, ours, path, found);
            }
        }
        (there, wanted) if is_same(there, wanted) => {}
        // The API server drops most such values, as in `readOnly: false`.
        (Value::Null, wanted) if ours.is_some() && is_zero(wanted) => {}
        _ => found.push(Difference { path: path.to_owned(), is_ours: ours.is_some() }),
    }
}

fn is_zero(value: &Value) -> bool {
    [json!(false), json!(0), json!(""), json!([]), json!({})].contains(value)
}

/// Whether all wanted fields are there.
#[cfg(test)]
pub(super) fn has_all(there: &Value, wanted: &Value) -> bool {
    let mut found = Vec::new();
    compare(there, wanted, None, "", &mut found);
    found.is_empty()
}

/// The fields that identify an element of a list, if the list has such fields and the operator manages this element.
fn key(element: &Value, ours: &Value) -> Option<Map<String, Value>> {
    let keys = ours.as_object()?.keys().filter_map(|it| it.strip_prefix("k:"));
    let mut keys = keys.filter_map(|it| serde_json::from_str::<Map<String, Value>>(it).ok());
    keys.find(|key| has_key(element, key))
}

fn has_key(element: &Value, key: &Map<String, Value>) -> bool {
    key.iter().all(|(name, value)| element.get(name) == Some(value))
}

fn is_leaf(fields: &Value) -> bool {
    fields.as_object().is_some_and(Map::is_empty)
}

fn fields(entry: &ManagedFieldsEntry) -> Option<&Value> {
    entry.fields_v1.as_ref().map(|it| &it.0)
}

/// Whether these fields contain the one at this path, in any element of a list.
fn has(fields: &Value, path: &str) -> bool {
    let (name, rest) = path.split_once('.').map_or((path, None), |(name, rest)| (name, Some(rest)));
    let Some(fields) = fields.as_object() else { return false };
    let below = |it: &Value| rest.is_none_or(|rest| is_leaf(it) || has(it, rest));
    fields.get(&format!("f:{name}")).is_some_and(below)
        || fields.iter().any(|(key, it)| key.starts_with("k:") && has(it, path))
}

#[cfg(test)]
mod tests;
