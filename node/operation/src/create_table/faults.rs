//! What the service says of the rules that a new table, or a new index, breaks.

use stator_model::definition::{BillingMode, Fault, KeyElement, KeyRole, Of, ProjectionType};
use stator_model::{TableDraft, limits};
use stator_protocol::ApiError;

use crate::billing::{self, out_of_bounds};
use crate::constraint::invalid;
use crate::{tags, vector_index};

/// The error of a draft that breaks these rules: the service names the first.
pub(crate) fn error(draft: &TableDraft, faults: &[Fault]) -> ApiError {
    let Some(fault) = faults.first() else { return ApiError::internal() };
    match *fault {
        Fault::StreamWithoutView => {
            invalid("Table is being created with a stream enabled, UpdateViewType is required")
        }
        Fault::ViewWithoutStream => invalid(
            "Table is being created with a stream disabled, UpdateViewType should not be specified",
        ),
        Fault::NoUnits(Of::Table) => invalid(
            "ReadCapacityUnits and WriteCapacityUnits must both be specified when BillingMode is \
             PROVISIONED",
        ),
        Fault::NoUnits(of) => invalid(format!(
            "ProvisionedThroughput is not specified for index: {}",
            name(draft, of)
        )),
        Fault::UnitsOnDemand(Of::Table) => billing::units_on_demand(),
        Fault::UnitsOnDemand(of) => billing::index_with_units(name(draft, of)),
        Fault::Units { read, units, .. } => out_of_bounds(read, units),
        Fault::Cap { read, .. } => billing::cap_out_of_range(read),
        Fault::CapOfProvisioned { read, .. } => invalid(format!(
            "{} for OnDemandThroughput cannot be specified when table BillingMode is PROVISIONED.",
            billing::cap_name(read)
        )),
        Fault::TooCold { of, read } => too_cold(draft, of, read),
        Fault::WarmOfNothing(of) => invalid(format!(
            "WarmThroughput must have at least one of ReadUnitsPerSecond or WriteUnitsPerSecond specified for \
             index: {}",
            name(draft, of)
        )),
        Fault::DefinedTwice(at) => ApiError::validation(format!(
            "Attribute Name is duplicated: {}",
            draft.defined().nth(at).unwrap_or_default()
        )),
        Fault::NotUsed(_) => not_used(draft),
        Fault::KeyLength { .. } => invalid_schema("A key has no attributes, or too many"),
        Fault::NotDefined { of: Of::Table, .. } | Fault::SameName { of: Of::Table, .. }
            if draft.key_schema.len() > draft.attributes.len() =>
        {
            too_few_definitions()
        }
        Fault::NotDefined { of, .. } => not_defined(draft, of),
        Fault::SameName { of, .. } => same_name(draft.keys(of)),
        Fault::FirstNotHash(_) => {
            invalid_schema("The first KeySchemaElement is not a HASH key type")
        }
        Fault::SecondNotRange(_) => {
            invalid_schema("The second KeySchemaElement is not a RANGE key type")
        }
        Fault::HashBehindRange(_) => {
            invalid("All HASH key attributes must precede RANGE key attributes in the KeySchema")
        }
        Fault::TooMany { role, .. } => invalid(format!(
            "The KeySchema exceeds the maximum allowed number of {} key attributes",
            role.name()
        )),
        Fault::NoLocalIndexes => invalid("List of LocalSecondaryIndexes is empty"),
        Fault::NoGlobalIndexes => invalid("List of GlobalSecondaryIndexes is empty"),
        Fault::LocalIndexes(_) => invalid(format!(
            "Number of LocalSecondaryIndexes exceeds per-table limit of {}",
            limits::LOCAL_INDEXES
        )),
        Fault::GlobalIndexes(_) => invalid(format!(
            "GlobalSecondaryIndex count exceeds the per-table limit of {}",
            limits::GLOBAL_INDEXES
        )),
        Fault::Included(count) => too_many_included(count),
        Fault::LocalWithoutSortKey => invalid(
            "Table KeySchema does not have a range key, which is required when specifying a \
             LocalSecondaryIndex",
        ),
        Fault::NameTaken(of) => invalid(format!("Duplicate index name: {}", name(draft, of))),
        Fault::OtherPartitionKey(of) => other_partition_key(draft, of),
        Fault::NoSortKey(of) => invalid(format!(
            "Index KeySchema does not have a range key for index: {}",
            name(draft, of)
        )),
        Fault::NoProjection(_) => invalid("Unknown ProjectionType: null"),
        Fault::NothingIncluded(_) => {
            invalid("ProjectionType is INCLUDE, but NonKeyAttributes is not specified")
        }
        Fault::IncludedAnyway(of) => invalid(format!(
            "ProjectionType is {}, but NonKeyAttributes is specified",
            projection(draft, of).map(ProjectionType::name).unwrap_or_default()
        )),
        Fault::IncludedTwice(of) => included_twice(draft, of),
        Fault::NoVectorIndexes => invalid("List of VectorIndexes is empty"),
        Fault::Vector(_, fault) => vector_index::fault(fault),
        Fault::Vectors(ref conflict) => vector_index::conflict(conflict),
        Fault::Tags(_) => tags::too_many(),
        Fault::Tag(at, fault) => tags::error(draft.tags.get(at), fault),
    }
}

/// The error if indexes include so many attributes.
pub(crate) fn too_many_included(count: usize) -> ApiError {
    let most = limits::INCLUDED_ATTRIBUTES;
    invalid(format!(
        "Number of projected attributes in all indexes exceeds limit of {most}, number of projected \
         attributes:{count}"
    ))
}

/// The error if a key has more attributes than are defined.
pub(crate) fn too_few_definitions() -> ApiError {
    invalid_schema("Some index key attribute have no definition")
}

fn included_twice(draft: &TableDraft, of: Of) -> ApiError {
    let names = draft.index(of).and_then(|index| index.projection.names.as_ref());
    let mut seen = std::collections::HashSet::new();
    let twice = names.into_iter().flatten().find(|name| !seen.insert(*name));
    invalid(format!("Duplicate element in NonKeyAttributes: {}", twice.map_or("", String::as_str)))
}

fn name(draft: &TableDraft, of: Of) -> &str {
    draft.index(of).map(|index| index.name.as_str()).unwrap_or_default()
}

fn projection(draft: &TableDraft, of: Of) -> Option<ProjectionType> {
    draft.index(of)?.projection.kind
}

fn not_defined(draft: &TableDraft, of: Of) -> ApiError {
    let keys: Vec<&str> = draft.keys(of).iter().map(|element| &*element.name).collect();
    let defined: Vec<&str> = draft.defined().collect();
    invalid(format!(
        "Some index key attributes are not defined in AttributeDefinitions. Keys: [{}], \
         AttributeDefinitions: [{}]",
        keys.join(", "),
        defined.join(", ")
    ))
}

fn not_used(draft: &TableDraft) -> ApiError {
    if draft.local_indexes.is_none()
        && draft.global_indexes.is_none()
        && draft.vector_indexes.is_none()
    {
        return invalid(
            "Number of attributes in KeySchema does not exactly match number of attributes defined \
             in AttributeDefinitions",
        );
    }
    let defined: Vec<&str> = draft.defined().collect();
    invalid(format!(
        "Some AttributeDefinitions are not used. AttributeDefinitions: [{}], keys used: [{}]",
        defined.join(", "),
        draft.keys_used().join(", ")
    ))
}

fn same_name(keys: &[KeyElement]) -> ApiError {
    ApiError::validation(match keys {
        [_, KeyElement { role: KeyRole::Range, .. }] => {
            "Both the Hash Key and the Range Key element in the KeySchema have the same name"
        }
        _ => "The KeySchema contains multiple key attributes with the same name",
    })
}

fn other_partition_key(draft: &TableDraft, of: Of) -> ApiError {
    let first = |keys: &[KeyElement]| keys.first().map(|key| key.name.clone()).unwrap_or_default();
    invalid(format!(
        "Index KeySchema does not have the same leading hash key as table KeySchema for index: {}. index \
         hash key: {}, table hash key: {}",
        name(draft, of),
        first(draft.keys(of)),
        first(&draft.key_schema)
    ))
}

fn too_cold(draft: &TableDraft, of: Of, read: bool) -> ApiError {
    let least = match draft.mode {
        BillingMode::PayPerRequest => {
            "initial throughput for OnDemand. See: \
             https://docs.aws.amazon.com/amazondynamodb/latest/developerguide/\
             on-demand-capacity-mode.html#on-demand-capacity-mode-initial"
        }
        BillingMode::Provisioned if read => "ReadCapacityUnits of ProvisionedThroughput",
        BillingMode::Provisioned => "WriteCapacityUnits of ProvisionedThroughput",
    };
    let what = draft.index(of).map_or("table".to_owned(), |index| format!("index {}", index.name));
    let member = billing::warm_member(read);
    invalid(format!("Requested {member} for WarmThroughput for {what} is lower than {least}"))
}

fn invalid_schema(text: &str) -> ApiError {
    ApiError::validation(format!("Invalid KeySchema: {text}"))
}
