//! Objects that their types cannot hold: the API server accepts larger numbers and later times.
//!
//! Such an object gets a stand-in with harmless values in their place, which counts as paused. So it stalls alone, can be deleted, and
//! still exists for all other objects: an unreadable NodePool keeps its namespace from getting the default one.

use k8s_openapi::jiff::Timestamp;
use kube::api::DynamicObject;
use kube::{Resource, ResourceExt};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::annotations::UNREADABLE;

/// The object, or its stand-in.
///
/// # Errors
/// If no number or time is the cause. Only the definition of another release accepts such an object.
pub fn read_object<K: Resource + DeserializeOwned>(
    mut found: DynamicObject,
) -> serde_json::Result<K> {
    found.annotations_mut().remove(UNREADABLE);
    let found = serde_json::to_value(found)?;
    let error = match K::deserialize(&found) {
        Err(error) => error,
        read => return read,
    };
    // The error has no path below a flattened field. So the first so many values are replaced, as few as needed: the last is a wrong one.
    let tamed = |count| {
        let (mut tamed, mut taming) = (found.clone(), Taming { left: count, last: None });
        if let Some(spec) = tamed.get_mut("spec") {
            taming.visit("spec", spec);
        }
        (K::deserialize(&tamed).ok().zip(taming.last), count - taming.left)
    };
    let (mut best, mut enough) = tamed(usize::MAX);
    let mut too_few = 0;
    while best.is_some() && too_few + 1 < enough {
        let middle = usize::midpoint(too_few, enough);
        match tamed(middle).0 {
            None => too_few = middle,
            fewer => (best, enough) = (fewer, middle),
        }
    }
    let (mut stand_in, problem) = best.ok_or(error)?;
    stand_in.annotations_mut().insert(UNREADABLE.to_owned(), problem);
    Ok(stand_in)
}

/// Replaces the first numbers and times of a `spec`.
struct Taming {
    left: usize,
    /// What is wrong if the last replaced value is.
    last: Option<String>,
}

impl Taming {
    fn visit(&mut self, path: &str, value: &mut Value) {
        let (harmless, problem) = match value {
            _ if self.left == 0 => return,
            Value::Object(fields) => {
                return fields
                    .iter_mut()
                    .for_each(|(name, it)| self.visit(&format!("{path}.{name}"), it));
            }
            Value::Array(items) => {
                let items = items.iter_mut().enumerate();
                return items.for_each(|(index, it)| self.visit(&format!("{path}[{index}]"), it));
            }
            Value::Number(number) => (json!(1), format!("{number} is out of range")),
            Value::String(text) if is_wrong_time(text) => (
                json!(Timestamp::UNIX_EPOCH),
                format!("{text:.64} is no time such as 2030-01-01T00:00:00Z, before the year 9999"),
            ),
            Value::String(_) | Value::Bool(_) | Value::Null => return,
        };
        *value = harmless;
        self.left -= 1;
        self.last = Some(format!("{path}: {problem}"));
    }
}

fn is_wrong_time(text: &str) -> bool {
    let is_day = |day: &[u8]| matches!(day, [b'0'..=b'9', _, _, _, b'-', _, _, b'-', _, _]);
    text.as_bytes().get(..10).is_some_and(is_day)
        && matches!(text.as_bytes().get(10), Some(b'T' | b't'))
        && text.parse::<Timestamp>().is_err()
}
