//! `GlobalSecondaryIndexUpdates`: global indexes that are made, changed or deleted while their table serves.

use std::collections::HashSet;

use serde::de::MapAccess;
use stator_model::definition::{BillingMode, GlobalIndexDraft};
use stator_model::{GlobalIndex, IndexUpdate, KeyAttribute, TableDraft};
use stator_protocol::{ApiError, JsonKind, Scope, Shape, read_members};

use crate::billing::{self, OnDemandThroughput, Throughput, WarmThroughput};
use crate::constraint::{Violations, invalid};
use crate::create_table::members::GlobalIndexMember;
use crate::create_table::{faults, indexes};

/// `GlobalSecondaryIndexUpdate`.
#[derive(Default)]
pub(super) struct IndexUpdateMember {
    create: Option<GlobalIndexMember>,
    update: Option<UpdateMember>,
    delete: Option<DeleteMember>,
}

impl Shape for IndexUpdateMember {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("GlobalSecondaryIndexUpdate")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "Create" => member.set(&mut it.create),
            "Update" => member.set(&mut it.update),
            "Delete" => member.set(&mut it.delete),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}

/// `UpdateGlobalSecondaryIndexAction`.
#[derive(Default)]
struct UpdateMember {
    name: Option<String>,
    throughput: Option<Throughput>,
    on_demand: Option<OnDemandThroughput>,
    warm: Option<WarmThroughput>,
}

impl Shape for UpdateMember {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("UpdateGlobalSecondaryIndexAction")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "IndexName" => member.set(&mut it.name),
            "ProvisionedThroughput" => member.set(&mut it.throughput),
            "OnDemandThroughput" => member.set(&mut it.on_demand),
            "WarmThroughput" => member.set(&mut it.warm),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}

/// `DeleteGlobalSecondaryIndexAction`.
#[derive(Default)]
struct DeleteMember {
    name: Option<String>,
}

impl Shape for DeleteMember {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("DeleteGlobalSecondaryIndexAction")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "IndexName" => member.set(&mut it.name),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}

/// What is asked of one index, checked by the model's constraints.
pub(super) enum Asked {
    Create(GlobalIndexDraft),
    Update {
        name: String,
        units: Option<(i64, i64)>,
        on_demand: Option<OnDemandThroughput>,
        warm: Option<WarmThroughput>,
    },
    Delete {
        name: String,
    },
}

impl Asked {
    /// The index.
    fn name(&self) -> &str {
        match self {
            Self::Create(index) => &index.index.name,
            Self::Update { name, .. } | Self::Delete { name } => name,
        }
    }
}

/// What each element asks, or violations are noted.
pub(super) fn asked(violations: &mut Violations, given: Vec<IndexUpdateMember>) -> Vec<Vec<Asked>> {
    let mut elements = Vec::new();
    for (IndexUpdateMember { create, update, delete }, place) in given.into_iter().zip(1..) {
        let path = format!("globalSecondaryIndexUpdates.{place}.member");
        let mut asked = Vec::new();
        if let Some(index) = create {
            let index = indexes::global_at(violations, &format!("{path}.create"), index);
            asked.extend(index.map(Asked::Create));
        }
        if let Some(action) = update {
            let path = format!("{path}.update");
            let name = indexes::name(violations, &format!("{path}.indexName"), action.name);
            let units = action.throughput.and_then(|units| units.check_at(&path, violations));
            let (on_demand, warm) = (action.on_demand, action.warm);
            asked.extend(name.map(|name| Asked::Update { name, units, on_demand, warm }));
        }
        if let Some(action) = delete {
            let path = format!("{path}.delete.indexName");
            let name = indexes::name(violations, &path, action.name);
            asked.extend(name.map(|name| Asked::Delete { name }));
        }
        elements.push(asked);
    }
    elements
}

/// What becomes of which index. `definitions` has the keys of a new one at least.
///
/// # Errors
/// ValidationException, and LimitExceededException if several are to be made or deleted.
pub(super) fn updates(
    elements: Vec<Vec<Asked>>,
    definitions: Option<&[KeyAttribute]>,
) -> Result<Vec<IndexUpdate>, ApiError> {
    let mut seen = HashSet::new();
    for element in &elements {
        if element.is_empty() {
            return Err(invalid(
                "One of GlobalSecondaryIndexUpdate.Update, GlobalSecondaryIndexUpdate.Create, \
                 GlobalSecondaryIndexUpdate.Delete must not be null",
            ));
        }
        if let Some(name) = element.iter().map(Asked::name).find(|name| !seen.insert(*name)) {
            return Err(invalid(format!(
                "Only one global secondary index update per index is allowed simultaneously. Index: {name}"
            )));
        }
        if element.len() > 1 {
            return Err(invalid(
                "Only one global secondary index action is allowed per GlobalSecondaryIndexUpdate object",
            ));
        }
    }
    let is_online = |asked: &&Asked| matches!(asked, Asked::Create(_) | Asked::Delete { .. });
    if elements.iter().flatten().filter(is_online).count() > 1 {
        return Err(one_at_a_time());
    }
    elements.into_iter().flatten().map(|asked| update(asked, definitions)).collect()
}

fn update(asked: Asked, definitions: Option<&[KeyAttribute]>) -> Result<IndexUpdate, ApiError> {
    Ok(match asked {
        Asked::Create(index) => IndexUpdate::Create(created(index, definitions)?),
        Asked::Update { name, units, on_demand, warm } => {
            warm.iter().try_for_each(|warm| warm.check_of_index(&name))?;
            IndexUpdate::Bill {
                name,
                units: units.map(billing::bounded).transpose()?,
                on_demand: on_demand.map(|caps| caps.update()).transpose()?.unwrap_or_default(),
                warm: warm.map(|warm| warm.update()).unwrap_or_default(),
            }
        }
        Asked::Delete { name } => IndexUpdate::Delete { name },
    })
}

/// A new index. Whether it fits the table's mode is for the catalog to say.
fn created(
    index: GlobalIndexDraft,
    definitions: Option<&[KeyAttribute]>,
) -> Result<GlobalIndex, ApiError> {
    let name = &index.index.name;
    let definitions = definitions.ok_or_else(|| {
        invalid(format!("AttributeDefinitions is not specified for index: {name}"))
    })?;
    if definitions.len() < index.index.key_schema.len() {
        return Err(faults::too_few_definitions());
    }
    let mode = match index.throughput.units {
        None => BillingMode::PayPerRequest,
        Some(_) => BillingMode::Provisioned,
    };
    let draft = TableDraft {
        attributes: definitions.to_vec(),
        global_indexes: Some(vec![index]),
        mode,
        ..TableDraft::default()
    };
    draft.check_new_index().map_err(|found| faults::error(&draft, &found))
}

/// The error of a request to make or delete an index while that is done to another.
pub(crate) fn one_at_a_time() -> ApiError {
    ApiError::limit_exceeded(
        "Subscriber limit exceeded: Only 1 online index can be created or deleted simultaneously per table",
    )
}
