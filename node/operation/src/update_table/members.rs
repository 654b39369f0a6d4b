//! The body of UpdateTable, as it was read.

use serde::de::MapAccess;
use stator_protocol::{ApiError, JsonKind, Scope, Shape, read_members};

use super::vectors::VectorUpdateMember;
use crate::billing::{OnDemandThroughput, Throughput, WarmThroughput};
use crate::constraint::Violations;
use crate::create_table::members::{AttributeDefinition, StreamSpecification};
use crate::options::Choice;
use crate::settings::SettingsMembers;

use super::indexes::IndexUpdateMember;
use super::replicas::ReplicaUpdateMember;

/// Parameters of the API that do not work here yet, whatever they say.
const NOT_YET: &[&str] = &["GlobalTableWitnessUpdates"];

#[derive(Default)]
pub(super) struct Members {
    pub(super) table_name: Option<String>,
    pub(super) attribute_definitions: Option<Vec<AttributeDefinition>>,
    pub(super) billing_mode: Option<String>,
    pub(super) provisioned_throughput: Option<Throughput>,
    pub(super) on_demand_throughput: Option<OnDemandThroughput>,
    pub(super) warm_throughput: Option<WarmThroughput>,
    pub(super) settings: SettingsMembers,
    pub(super) stream: Option<StreamSpecification>,
    pub(super) index_updates: Option<Vec<IndexUpdateMember>>,
    pub(super) vector_updates: Option<Vec<VectorUpdateMember>>,
    pub(super) replica_updates: Option<Vec<ReplicaUpdateMember>>,
    pub(super) disassociation_protection: Option<bool>,
    consistency: Option<String>,
    replication: Option<String>,
    present: Vec<&'static str>,
}

impl Shape for Members {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("UpdateTableInput")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "TableName" => member.set(&mut it.table_name),
            "AttributeDefinitions" => member.set(&mut it.attribute_definitions),
            "BillingMode" => member.set(&mut it.billing_mode),
            "ProvisionedThroughput" => member.set(&mut it.provisioned_throughput),
            "OnDemandThroughput" => member.set(&mut it.on_demand_throughput),
            "WarmThroughput" => member.set(&mut it.warm_throughput),
            "StreamSpecification" => member.set(&mut it.stream),
            "GlobalSecondaryIndexUpdates" => member.set(&mut it.index_updates),
            "VectorIndexUpdates" => member.set(&mut it.vector_updates),
            "ReplicaUpdates" => member.set(&mut it.replica_updates),
            "DisassociationProtectionEnabled" => member.set(&mut it.disassociation_protection),
            "MultiRegionConsistency" => member.set(&mut it.consistency),
            "GlobalTableSettingsReplicationMode" => member.set(&mut it.replication),
            _ => it.settings.read(name, member, |other| other.note(NOT_YET, &mut it.present)),
        })?;
        Ok(it)
    }
}

impl Members {
    /// Notes the violations of what does not work here yet.
    pub(super) fn check_refused(&self, violations: &mut Violations) {
        let consistency = self.consistency.as_deref();
        let _: Option<Consistency> = violations.choice("multiRegionConsistency", consistency);
        let path = "globalTableSettingsReplicationMode";
        let _: Option<Replication> = violations.choice(path, self.replication.as_deref());
    }

    /// The parameters that are there and do not work here yet.
    pub(super) fn refused(&self) -> Vec<&'static str> {
        let mut refused = self.present.clone();
        let mut refuse = |name, is_refused: bool| refused.extend(is_refused.then_some(name));
        refuse("GlobalTableSettingsReplicationMode", self.replication.is_some());
        refused
    }

    /// Checks `MultiRegionConsistency`, which means something only to a new replica.
    pub(super) fn check_consistency(&self, makes_replica: bool) -> Result<(), ApiError> {
        match self.consistency.as_deref() {
            Some("STRONG") => Err(ApiError::validation(
                "MultiRegionConsistency STRONG is not supported: replicas in other regions are \
                 eventually consistent",
            )),
            Some(_) if !makes_replica => Err(ApiError::validation(
                "MultiRegionConsistency can only be specified with a Create action in ReplicaUpdates",
            )),
            Some(_) | None => Ok(()),
        }
    }
}

/// `MultiRegionConsistency`.
#[derive(Clone, Copy)]
enum Consistency {
    Eventual,
    Strong,
}

impl Choice for Consistency {
    const WORDS: &'static [(&'static str, Self)] =
        &[("EVENTUAL", Self::Eventual), ("STRONG", Self::Strong)];
}

/// `GlobalTableSettingsReplicationMode`.
#[derive(Clone, Copy)]
enum Replication {
    Enabled,
    Disabled,
    EnabledWithOverrides,
}

impl Choice for Replication {
    const WORDS: &'static [(&'static str, Self)] = &[
        ("ENABLED", Self::Enabled),
        ("DISABLED", Self::Disabled),
        ("ENABLED_WITH_OVERRIDES", Self::EnabledWithOverrides),
    ];
}
