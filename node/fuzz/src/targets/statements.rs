//! PartiQL statements: from their text to the answer, with commands that go through the wire between nodes.
//!
//! An input has the form of those of [expressions](super::expressions). The attributes of `values` are the parameters, in the order
//! of their names.

use stator_model::AttributeMap;
use stator_protocol::{JsonWriter, is_json};

use super::expressions::Case;
use super::requests::forwarding_world;

pub(crate) fn run(input: &[u8]) {
    let Some(case) = Case::read(input) else { return };
    let body = body(case.text, &case.attributes("values").unwrap_or_default());
    let (status, answer) = forwarding_world().answer("ExecuteStatement", body.as_bytes());
    assert!([200, 400].contains(&status), "a statement is answered with {status}");
    assert!(is_json(&answer), "the answer is not JSON");
}

fn body(text: &str, values: &AttributeMap) -> String {
    let json = |write: &dyn Fn(&mut JsonWriter)| {
        let mut writer = JsonWriter::new();
        write(&mut writer);
        String::from_utf8_lossy(&writer.into_bytes()).into_owned()
    };
    let parameter = |(_, value): (&str, _)| {
        let mut alone = AttributeMap::new();
        alone.insert("v".to_owned(), Clone::clone(value));
        let item = json(&|writer| writer.item(&alone));
        Some(item.strip_prefix(r#"{"v":"#)?.strip_suffix('}')?.to_owned())
    };
    let parameters = match values.iter().filter_map(parameter).collect::<Vec<_>>().join(",") {
        none if none.is_empty() => "null".to_owned(),
        some => format!("[{some}]"),
    };
    let statement = json(&|writer| writer.text(text));
    format!(r#"{{"Statement":{statement},"Parameters":{parameters},"Limit":2}}"#)
}
