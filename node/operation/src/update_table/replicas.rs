//! `ReplicaUpdates`: a region joins a global table, gets settings of its own, or leaves.

use stator_model::overrides::Setting;
use stator_model::{
    Access, Billing, MemberRefusal, Replication, TableDefinition, TableDescription, UnixMillis,
};
use stator_protocol::ApiError;

use crate::ServiceInfo;
use crate::constraint::Violations;
use crate::overrides::{ActionMember, Settings};
use crate::shape::shape;

/// What becomes of the replica of a region.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReplicaUpdate {
    /// It is made, with these overrides.
    Create(String, Settings),
    /// It gets these overrides.
    Update(String, Settings),
    /// It is deleted.
    Delete(String),
    /// It becomes a table of one region.
    Disassociate(String),
    /// The one here is protected against that, or not.
    Protect(bool),
}

shape! {
    pub(super) struct ReplicaUpdateMember as "ReplicationGroupUpdate" {
        "Create" => create: ActionMember,
        "Update" => update: ActionMember,
        "Delete" => delete: Removal,
        "Disassociate" => disassociate: Removal,
    }
}

shape! {
    struct Removal as "ReplicationGroupMemberAction" {
        "RegionName" => region: String,
        "DisassociationMode" => mode: String,
    }
}

/// The actions, checked by the model's constraints.
pub(super) fn asked(
    violations: &mut Violations,
    members: Vec<ReplicaUpdateMember>,
) -> Vec<ReplicaUpdate> {
    if members.is_empty() {
        violations.add("[]", "replicaUpdates", "have length greater than or equal to 1");
    }
    let mut asked = Vec::new();
    for (number, member) in (1..).zip(members) {
        let path = |rest: &str| format!("replicaUpdates.{number}.member.{rest}");
        let create = member.create.and_then(|it| it.check(&path("create"), violations));
        asked.extend(create.map(|(region, settings)| ReplicaUpdate::Create(region, settings)));
        let update = member.update.and_then(|it| it.check(&path("update"), violations));
        asked.extend(update.map(|(region, settings)| ReplicaUpdate::Update(region, settings)));
        let delete =
            member.delete.and_then(|it| violations.required(path("delete.regionName"), it.region));
        asked.extend(delete.map(ReplicaUpdate::Delete));
        if let Some(Removal { region, mode }) = member.disassociate {
            let region = violations.required(path("disassociate.regionName"), region);
            asked.extend(region.map(ReplicaUpdate::Disassociate));
            let path = path("disassociate.disassociationMode");
            if let Some(mode) =
                violations.required(&path, mode).filter(|it| it != "WAIT_FOR_REPLICATION")
            {
                violations.add(mode, path, "satisfy enum value set: [WAIT_FOR_REPLICATION]");
            }
        }
    }
    asked
}

/// Checks the actions of a request together: it has one, or only updates.
pub(super) fn check_together(asked: &[ReplicaUpdate]) -> Result<(), ApiError> {
    let refuse = |text| Err(ApiError::validation(text));
    if asked.is_empty() {
        return refuse("ReplicaUpdates must have a Create, Update, Delete or Disassociate action");
    }
    for action in asked {
        if let ReplicaUpdate::Update(_, settings) = action {
            if settings.is_empty() {
                return refuse("There are no actions specified in the Replica Update Action");
            }
            if settings.iter().any(|(setting, _)| *setting == Setting::Key) {
                return refuse(
                    "KMSMasterKeyId of a replica is changed by SSESpecification in its region",
                );
            }
        } else if asked.len() > 1 {
            return refuse(
                "Update table operation with more than one create or delete replica actions not allowed",
            );
        }
    }
    Ok(())
}

impl ReplicaUpdate {
    /// Checks it against the table.
    ///
    /// # Errors
    /// ValidationException.
    pub fn check(&self, table: &TableDescription, service: &ServiceInfo) -> Result<(), ApiError> {
        let indexes = table.global_indexes.iter().map(|index| Some(index.name.as_str()));
        let is_scaled = |index| table.settings.auto_scaling.target(index, Access::Write).is_some();
        let is_elastic =
            table.billing == Billing::PayPerRequest || indexes.chain([None]).all(is_scaled);
        Err(ApiError::validation(match (self, table.global()) {
            (Self::Create(region, _) | Self::Delete(region), _) if *region == service.region => {
                "Cannot add or delete the local region through ReplicaUpdates. Use CreateTable, \
                 DeleteTable, or UpdateTable as required."
            }
            (Self::Create(..), _) if !is_elastic => {
                "Table write capacity should either be Pay-Per-Request or AutoScaled."
            }
            (Self::Disassociate(_) | Self::Protect(_), None) => {
                "Disassociation and its protection are only for replicas of a global table"
            }
            (Self::Disassociate(region), _) if *region != service.region => {
                "Only the local replica can be disassociated: send the request to its region"
            }
            (Self::Disassociate(_), Some(members)) if !members.may_disassociate => {
                "The replica is protected: set DisassociationProtectionEnabled to false first"
            }
            _ => return Ok(()),
        }))
    }

    /// Makes the change in the members of a table.
    ///
    /// # Errors
    /// If they do not allow it.
    pub fn apply(
        &self,
        members: &mut Replication,
        table: &TableDefinition,
        now: UnixMillis,
    ) -> Result<(), MemberRefusal> {
        match self {
            Self::Create(region, settings) => {
                members.add(region)?;
                members.set_overrides(region, settings, table, now)
            }
            Self::Update(region, settings) => members.set_overrides(region, settings, table, now),
            Self::Delete(region) => members.remove(region, true),
            Self::Disassociate(region) => members.remove(region, false),
            Self::Protect(is_enabled) => {
                members.may_disassociate = !is_enabled;
                Ok(())
            }
        }
    }
}

/// The error if the region of a new replica has a table of this name.
pub fn already_existed(table: &str) -> ApiError {
    ApiError::validation(format!(
        "Failed to create a the new replica of table with name: ‘{table}’ because one or more \
         replicas already existed as tables."
    ))
}
