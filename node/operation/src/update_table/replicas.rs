//! `ReplicaUpdates`: a region joins a global table, or leaves it.

use serde::de::MapAccess;
use stator_model::{Access, Billing, TableDescription};
use stator_protocol::{ApiError, JsonKind, Scope, Shape, read_members};

use crate::ServiceInfo;
use crate::constraint::Violations;

/// Actions that do not work here: replicas have no settings of their own, and belong to one account.
const OTHER_ACTIONS: &[&str] = &["Update", "Disassociate"];
/// Likewise, members of an action.
const OVERRIDES: &[&str] = &[
    "KMSMasterKeyId",
    "ProvisionedThroughputOverride",
    "OnDemandThroughputOverride",
    "GlobalSecondaryIndexes",
    "TableClassOverride",
];

/// What becomes of the replica of a region.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReplicaUpdate {
    /// It is made.
    Create(String),
    /// It is deleted.
    Delete(String),
}

/// `ReplicationGroupUpdate`.
#[derive(Default)]
pub(super) struct ReplicaUpdateMember {
    create: Option<ActionMember>,
    delete: Option<ActionMember>,
    present: Vec<&'static str>,
}

impl Shape for ReplicaUpdateMember {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("ReplicationGroupUpdate")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "Create" => member.set(&mut it.create),
            "Delete" => member.set(&mut it.delete),
            _ => member.note(OTHER_ACTIONS, &mut it.present),
        })?;
        Ok(it)
    }
}

/// `CreateReplicationGroupMemberAction`; `DeleteReplicationGroupMemberAction` has the name alone.
#[derive(Default)]
struct ActionMember {
    region: Option<String>,
    present: Vec<&'static str>,
}

impl Shape for ActionMember {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("ReplicationGroupMemberAction")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "RegionName" => member.set(&mut it.region),
            _ => member.note(OVERRIDES, &mut it.present),
        })?;
        Ok(it)
    }
}

/// The actions, checked by the model's constraints. What does not work here is added to `refused`.
pub(super) fn asked(
    violations: &mut Violations,
    members: Vec<ReplicaUpdateMember>,
    refused: &mut Vec<&'static str>,
) -> Vec<ReplicaUpdate> {
    if members.is_empty() {
        violations.add("[]", "replicaUpdates", "have length greater than or equal to 1");
    }
    let mut asked = Vec::new();
    for (number, ReplicaUpdateMember { create, delete, mut present }) in (1..).zip(members) {
        let mut region = |name: &str, action: Option<ActionMember>| {
            let action = action?;
            present.extend(action.present);
            let path = format!("replicaUpdates.{number}.member.{name}.regionName");
            violations.required(path, action.region)
        };
        asked.extend(region("create", create).map(ReplicaUpdate::Create));
        asked.extend(region("delete", delete).map(ReplicaUpdate::Delete));
        present.retain(|name| !refused.contains(name));
        refused.extend(present);
    }
    asked
}

/// The one action that a request may have.
pub(super) fn only(mut asked: Vec<ReplicaUpdate>) -> Result<ReplicaUpdate, ApiError> {
    match (asked.pop(), asked.is_empty()) {
        (Some(update), true) => Ok(update),
        (Some(_), false) => Err(ApiError::validation(
            "Update table operation with more than one create or delete replica actions not allowed",
        )),
        (None, _) => {
            Err(ApiError::validation("ReplicaUpdates must have a Create or a Delete action"))
        }
    }
}

impl ReplicaUpdate {
    /// Checks it against the table.
    ///
    /// # Errors
    /// ValidationException.
    pub fn check(&self, table: &TableDescription, service: &ServiceInfo) -> Result<(), ApiError> {
        let (Self::Create(region) | Self::Delete(region)) = self;
        if *region == service.region {
            return Err(ApiError::validation(
                "Cannot add or delete the local region through ReplicaUpdates. Use CreateTable, \
                 DeleteTable, or UpdateTable as required.",
            ));
        }
        let indexes = table.global_indexes.iter().map(|index| Some(index.name.as_str()));
        let is_scaled = |index| table.settings.auto_scaling.target(index, Access::Write).is_some();
        let is_elastic =
            table.billing == Billing::PayPerRequest || indexes.chain([None]).all(is_scaled);
        if matches!(self, Self::Create(_)) && !is_elastic {
            return Err(ApiError::validation(
                "Table write capacity should either be Pay-Per-Request or AutoScaled.",
            ));
        }
        Ok(())
    }
}

/// The error if the region of a new replica has a table of this name.
pub fn already_existed(table: &str) -> ApiError {
    ApiError::validation(format!(
        "Failed to create a the new replica of table with name: ‘{table}’ because one or more \
         replicas already existed as tables."
    ))
}
