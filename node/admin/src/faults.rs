//! What a manifest's author reads of the rules that the table breaks: where, what is wrong, and what would be right.

use stator_model::definition::{Fault, Of, TagDraft, TagFault, VectorFault};
use stator_model::{TableDraft, limits};

use crate::validate::Violations;

/// Notes a fault of the table that a manifest asks for.
pub(crate) fn add(violations: &mut Violations, draft: &TableDraft, fault: Fault) {
    let (path, problem) = words(draft, fault);
    violations.add(format!("spec.{path}"), problem);
}

fn words(draft: &TableDraft, fault: Fault) -> (String, String) {
    let said = |path: String, problem: &str| (path, problem.to_owned());
    match fault {
        Fault::StreamWithoutView => said(view_type(), "is to be there if streamEnabled is true"),
        Fault::ViewWithoutStream => {
            said(view_type(), "is to be there only if streamEnabled is true")
        }
        Fault::NoUnits(of) => {
            let problem = "is required unless billingMode is PAY_PER_REQUEST";
            said(at(of, "provisionedThroughput"), problem)
        }
        Fault::UnitsOnDemand(of) => {
            let problem = "cannot be given when billingMode is PAY_PER_REQUEST";
            said(at(of, "provisionedThroughput"), problem)
        }
        Fault::Units { of, read, units } => {
            let field = if read { "readCapacityUnits" } else { "writeCapacityUnits" };
            let problem = format!("is 1 to {}, not {units}", limits::UNITS);
            (at(of, &format!("provisionedThroughput.{field}")), problem)
        }
        Fault::Cap { of, read, units } => (cap(of, read), format!("is at least 1, not {units}")),
        Fault::CapOfProvisioned { of, read } => {
            said(cap(of, read), "cannot be given unless billingMode is PAY_PER_REQUEST")
        }
        Fault::TooCold { of, .. } | Fault::WarmOfNothing(of) => {
            said(at(of, "warmThroughput"), "is less than it has anyway")
        }
        Fault::DefinedTwice(place) => defined(draft, place, "is defined twice"),
        Fault::NotUsed(place) => defined(draft, place, "is defined, but no key has it"),
        Fault::KeyLength { of: of @ Of::Global(_), .. } => {
            said(at(of, "keySchema"), "a key has at least one attribute with HASH")
        }
        Fault::KeyLength { of, length } => {
            let problem =
                format!("a key has one attribute (HASH) or two (HASH, RANGE), not {length}");
            (at(of, "keySchema"), problem)
        }
        Fault::NotDefined { of, at: place } => {
            let name = draft.keys(of).get(place).map(|key| &*key.name).unwrap_or_default();
            let problem = format!("{name:?} is not in spec.attributeDefinitions");
            (element(of, place, "attributeName"), problem)
        }
        Fault::SameName { of, at: place } => {
            let problem = "the attributes of a key have different names";
            said(element(of, place, "attributeName"), problem)
        }
        Fault::FirstNotHash(of) => {
            said(element(of, 0, "keyType"), "the first attribute of a key is HASH")
        }
        Fault::SecondNotRange(of) => {
            said(element(of, 1, "keyType"), "the second attribute of a key is RANGE")
        }
        Fault::HashBehindRange(of) => {
            said(at(of, "keySchema"), "attributes with HASH come before those with RANGE")
        }
        Fault::TooMany { of, role, count } => {
            let (most, role) = (limits::KEY_ATTRIBUTES, role.name());
            let problem = format!(
                "the key of a global index has up to {most} attributes with {role}, not {count}"
            );
            (at(of, "keySchema"), problem)
        }
        Fault::NoLocalIndexes => said(LOCAL.to_owned(), "is empty"),
        Fault::NoGlobalIndexes => said(GLOBAL.to_owned(), "is empty"),
        Fault::LocalIndexes(count) => {
            let most = limits::LOCAL_INDEXES;
            (LOCAL.to_owned(), format!("a table has at most {most} local indexes, not {count}"))
        }
        Fault::GlobalIndexes(count) => {
            let most = limits::GLOBAL_INDEXES;
            (GLOBAL.to_owned(), format!("a table has at most {most} global indexes, not {count}"))
        }
        Fault::Included(count) => {
            let most = limits::INCLUDED_ATTRIBUTES;
            let problem =
                format!("all indexes together name at most {most} attributes, not {count}");
            (GLOBAL.to_owned(), problem)
        }
        Fault::LocalWithoutSortKey => {
            said(LOCAL.to_owned(), "only a table with a sort key (RANGE) has local indexes")
        }
        Fault::NameTaken(of) => {
            let name = draft.index(of).map(|index| &*index.name).unwrap_or_default();
            (at(of, "indexName"), format!("{name:?} is the name of another index"))
        }
        Fault::OtherPartitionKey(of) => {
            let key = draft.key_schema.first().map(|key| &*key.name).unwrap_or_default();
            let problem = format!("a local index has the table's partition key, {key:?}");
            (element(of, 0, "attributeName"), problem)
        }
        Fault::NoSortKey(of) => {
            said(at(of, "keySchema"), "a local index has a sort key (RANGE) of its own")
        }
        Fault::NoProjection(of) => said(at(of, "projection.projectionType"), "is missing"),
        Fault::NothingIncluded(of) => {
            said(non_key_attributes(of), "is required when projectionType is INCLUDE")
        }
        Fault::IncludedAnyway(of) => {
            said(non_key_attributes(of), "cannot be given unless projectionType is INCLUDE")
        }
        Fault::IncludedTwice(of) => said(non_key_attributes(of), "names an attribute twice"),
        Fault::NoVectorIndexes => said(VECTOR.to_owned(), "is empty"),
        Fault::Vectors(conflict) => (VECTOR.to_owned(), conflict.to_string()),
        Fault::Vector(place, fault) => {
            let (field, problem) = match fault {
                VectorFault::Dimensions => ("dimensions", "is 1 to 4096"),
                VectorFault::NotDefined => {
                    ("searchSchema", "has an attribute that is not in spec.attributeDefinitions")
                }
                VectorFault::Twice => ("searchSchema", "names an attribute twice"),
                VectorFault::Hashes => ("searchSchema", "has at most one HASH"),
                VectorFault::Filters => ("searchSchema", "has at most 18 inline filters"),
            };
            said(at(Of::Vector(place), field), problem)
        }
        Fault::Tags(count) => {
            ("tags".to_owned(), format!("a table has at most {} tags, not {count}", limits::TAGS))
        }
        Fault::Tag(place, fault) => {
            let field = if fault == TagFault::Value { "value" } else { "key" };
            (format!("tags[{place}].{field}"), of_tag(draft.tags.get(place), fault))
        }
    }
}

const LOCAL: &str = "localSecondaryIndexes";
const VECTOR: &str = "vectorIndexes";
const GLOBAL: &str = "globalSecondaryIndexes";

/// The path of a field of the table, or of an index.
fn at(of: Of, field: &str) -> String {
    match of {
        Of::Table => field.to_owned(),
        Of::Vector(place) => format!("{VECTOR}[{place}].{field}"),
        Of::Local(place) => format!("{LOCAL}[{place}].{field}"),
        Of::Global(place) => format!("{GLOBAL}[{place}].{field}"),
    }
}

fn view_type() -> String {
    "streamSpecification.streamViewType".to_owned()
}

fn cap(of: Of, read: bool) -> String {
    let field = if read { "maxReadRequestUnits" } else { "maxWriteRequestUnits" };
    at(of, &format!("onDemandThroughput.{field}"))
}

fn element(of: Of, place: usize, field: &str) -> String {
    at(of, &format!("keySchema[{place}].{field}"))
}

fn non_key_attributes(of: Of) -> String {
    at(of, "projection.nonKeyAttributes")
}

fn defined(draft: &TableDraft, place: usize, problem: &str) -> (String, String) {
    let name = draft.defined().nth(place).unwrap_or_default();
    (format!("attributeDefinitions[{place}].attributeName"), format!("{name:?} {problem}"))
}

fn of_tag(tag: Option<&TagDraft>, fault: TagFault) -> String {
    let key = tag.and_then(|tag| tag.key.as_deref()).unwrap_or_default();
    let value = tag.and_then(|tag| tag.value.as_deref()).unwrap_or_default();
    let (keys, values) = (limits::TAG_KEY_CHARS, limits::TAG_VALUE_CHARS);
    match (fault, key.chars().count(), value.chars().count()) {
        (TagFault::Key, length, _) if !(1..=keys).contains(&length) => {
            format!("a key has 1 to {keys} characters, not {length}")
        }
        (TagFault::Value, _, length) if length > values => {
            format!("a value has at most {values} characters, not {length}")
        }
        (TagFault::Key | TagFault::Value, _, _) => {
            "a tag has only letters, digits, spaces and + - = . _ : / @".to_owned()
        }
        (TagFault::Reserved, _, _) => "keys that begin with aws: are reserved".to_owned(),
        (TagFault::Twice, _, _) => format!("there are two tags with the key {key:?}"),
    }
}
