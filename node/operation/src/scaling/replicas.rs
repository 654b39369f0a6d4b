//! DescribeTableReplicaAutoScaling and UpdateTableReplicaAutoScaling: the targets of a global table. Writes have one for all regions, and
//! reads one for each.

use stator_catalog::{Catalog, Command, Refusal, ReplicaTarget, ScalingCommand};
use stator_model::scaling::{AutoScaling, CAPACITY, ScalableTarget, ScalingPolicy};
use stator_model::{Access, Link, Member, TableDefinition, TableDescription};
use stator_protocol::{ApiError, JsonWriter, parse};

use super::change::{policy, policy_name};
use super::members::{Tracking, required};
use crate::constraint::{Violations, invalid};
use crate::only_table::{Named, only_table};
use crate::shape::shape;
use crate::table::loaded;
use crate::{Reply, ServiceInfo, TableReference, overrides, refusal};

shape! {
    struct Members as "UpdateTableReplicaAutoScalingInput" {
        "TableName" => table: String,
        "ProvisionedWriteCapacityAutoScalingUpdate" => writes: TargetMember,
        "GlobalSecondaryIndexUpdates" => indexes: Vec<IndexMember>,
        "ReplicaUpdates" => replicas: Vec<ReplicaMember>,
    }
}

shape! {
    struct ReplicaMember as "ReplicaAutoScalingUpdate" {
        "RegionName" => region: String,
        "ReplicaProvisionedReadCapacityAutoScalingUpdate" => reads: TargetMember,
        "ReplicaGlobalSecondaryIndexUpdates" => indexes: Vec<IndexMember>,
    }
}

shape! {
    struct IndexMember as "GlobalSecondaryIndexAutoScalingUpdate" {
        "IndexName" => name: String,
        "ProvisionedReadCapacityAutoScalingUpdate" => reads: TargetMember,
        "ProvisionedWriteCapacityAutoScalingUpdate" => writes: TargetMember,
    }
}

shape! {
    struct TargetMember as "AutoScalingSettingsUpdate" {
        "MinimumUnits" => min: i64,
        "MaximumUnits" => max: i64,
        "AutoScalingDisabled" => is_disabled: bool,
        "ScalingPolicyUpdate" => policy: PolicyMember,
    }
}

shape! {
    struct PolicyMember as "AutoScalingPolicyUpdate" {
        "PolicyName" => name: String,
        "TargetTrackingScalingPolicyConfiguration" => tracking: Tracking,
    }
}

impl TargetMember {
    fn check(self, default_name: String) -> Result<Option<ScalableTarget>, ApiError> {
        let (min, max, asked) = match (self.is_disabled, self.min, self.max, self.policy) {
            (Some(true), None, None, None) => return Ok(None),
            (None | Some(false), Some(min), Some(max), Some(policy)) => (min, max, policy),
            _ => {
                return Err(invalid(
                    "Specify MinimumUnits, MaximumUnits and ScalingPolicyUpdate together, or \
                     AutoScalingDisabled alone",
                ));
            }
        };
        let mut violations = Violations::new();
        violations.at_least("minimumUnits", min, *CAPACITY.start());
        violations.at_least("maximumUnits", max, min);
        violations.at_most("maximumUnits", max, *CAPACITY.end());
        violations.finish()?;
        let name = asked.name.map_or(Ok(default_name), |name| policy_name(Some(name)))?;
        let tracking = required("targetTrackingScalingPolicyConfiguration", asked.tracking)?;
        let (min, max, policy) =
            (min.unsigned_abs(), max.unsigned_abs(), Some(policy(name, tracking, None)?));
        Ok(Some(ScalableTarget { min, max, policy, ..ScalableTarget::default() }))
    }
}

/// An UpdateTableReplicaAutoScaling request, checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Update {
    pub(crate) table: TableReference,
    targets: Vec<ReplicaTarget>,
}

impl Update {
    pub(crate) fn parse(body: &[u8]) -> Result<Self, ApiError> {
        let it: Members = parse(body)?;
        let mut update = Self { table: TableReference::of_tables(it.table)?, targets: Vec::new() };
        update.add(None, None, it.writes)?;
        for index in it.indexes.into_iter().flatten() {
            update.add(None, Some(required("indexName", index.name)?), index.writes)?;
        }
        for replica in it.replicas.into_iter().flatten() {
            let region = required("regionName", replica.region)?;
            update.add(Some(&region), None, replica.reads)?;
            for index in replica.indexes.into_iter().flatten() {
                update.add(Some(&region), Some(required("indexName", index.name)?), index.reads)?;
            }
        }
        if update.targets.is_empty() {
            return Err(invalid("At least one auto scaling update is required"));
        }
        Ok(update)
    }

    fn add(
        &mut self,
        region: Option<&str>,
        index: Option<String>,
        asked: Option<TargetMember>,
    ) -> Result<(), ApiError> {
        let Some(asked) = asked else { return Ok(()) };
        let (access, table) = (region.map_or("Write", |_| "Read"), self.table.name());
        let rest = index.as_ref().map(|name| format!("/index/{name}")).unwrap_or_default();
        let target =
            asked.check(format!("DynamoDB{access}CapacityUtilization:table/{table}{rest}"))?;
        self.targets.push(ReplicaTarget { region: region.map(str::to_owned), index, target });
        Ok(())
    }

    pub(crate) fn validate(&self, service: &ServiceInfo) -> Result<Command, ApiError> {
        let table = self.table.local_name(service)?.to_owned();
        Ok(Command::Scaling { table, command: ScalingCommand::Replicas(self.targets.clone()) })
    }
}

/// What the client gets when the catalog refuses.
#[expect(clippy::wildcard_enum_match_arm, reason = "all others are worded as for UpdateTable")]
pub(crate) fn refused(refusal: &Refusal) -> ApiError {
    match refusal {
        Refusal::TableNotFound { name } => ApiError::replicas_not_found(name),
        Refusal::NotProvisioned { .. } => {
            invalid("A table in PAY_PER_REQUEST mode takes only AutoScalingDisabled")
        }
        other => refusal::error(other),
    }
}

/// A DescribeTableReplicaAutoScaling request, checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Describe(pub(crate) TableReference);

impl Named for Describe {
    const INPUT: &'static str = "DescribeTableReplicaAutoScalingInput";
}

impl Describe {
    pub(crate) fn parse(body: &[u8]) -> Result<Self, ApiError> {
        only_table::<Self>(body).map(Self)
    }

    pub(crate) fn reply(
        &self,
        catalog: &Catalog,
        service: &ServiceInfo,
    ) -> Result<Reply, ApiError> {
        let table = loaded(catalog, self.0.local_name(service)?).filter(|it| it.global().is_some());
        table.map(|it| described(it)).ok_or_else(|| ApiError::replicas_not_found(self.0.name()))
    }
}

/// What both operations answer.
pub(crate) fn described(table: &TableDescription) -> Reply {
    let replicas = |list: &mut JsonWriter| {
        let Some(members) = table.global() else { return };
        let mut write = |member: &Member, link: &Link| {
            let theirs = members.overrides.applied(member, TableDefinition::of(table));
            list.object(|replica| {
                replica.member("RegionName").text(&member.region);
                replica.member("ReplicaStatus").text(overrides::status(member, link));
                write_replica(replica, table, &theirs.settings.auto_scaling);
            });
        };
        write(members.here(), &Link::default());
        members.peers().for_each(|(_, member, link)| write(member, link));
    };
    Reply::object(|body| {
        body.member("TableAutoScalingDescription").object(|it| {
            it.member("TableName").text(&table.name);
            it.member("TableStatus").text(table.status.name());
            it.member("Replicas").array(replicas);
        });
    })
}

fn write_replica(replica: &mut JsonWriter, table: &TableDescription, scaling: &AutoScaling) {
    write_targets(replica, scaling, None);
    replica.member("GlobalSecondaryIndexes").array(|list| {
        for index in table.secondary_indexes() {
            list.object(|it| {
                it.member("IndexName").text(&index.name);
                it.member("IndexStatus").text(if index.filling.is_some() {
                    "CREATING"
                } else {
                    "ACTIVE"
                });
                write_targets(it, scaling, Some(&index.name));
            });
        }
    });
}

fn write_targets(json: &mut JsonWriter, scaling: &AutoScaling, index: Option<&str>) {
    for (access, word) in [(Access::Read, "Read"), (Access::Write, "Write")] {
        let (target, of) = (scaling.target(index, access), index.map_or("Replica", |_| ""));
        let policy = target.and_then(|it| it.policy.as_ref());
        json.member(&format!("{of}Provisioned{word}CapacityAutoScalingSettings")).object(|it| {
            match target.filter(|_| policy.is_some()) {
                Some(target) => {
                    it.member("MinimumUnits").integer(target.min);
                    it.member("MaximumUnits").integer(target.max);
                }
                None => it.member("AutoScalingDisabled").flag(true),
            }
            it.member("ScalingPolicies")
                .array(|list| policy.into_iter().for_each(|it| write_policy(list, it)));
        });
    }
}

fn write_policy(list: &mut JsonWriter, policy: &ScalingPolicy) {
    list.object(|it| {
        it.member("PolicyName").text(&policy.name);
        it.member("TargetTrackingScalingPolicyConfiguration").object(|it| {
            it.member("TargetValue").double(f64::from(policy.utilization) / 100.0);
            it.member("ScaleInCooldown").integer(policy.scale_in_cooldown.into());
            it.member("ScaleOutCooldown").integer(policy.scale_out_cooldown.into());
            it.member("DisableScaleIn").flag(policy.disable_scale_in);
        });
    });
}
