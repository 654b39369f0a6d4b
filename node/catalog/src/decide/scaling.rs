//! Targets of auto-scaling, and the units that follow them. Neither changes the version of a table, so neither waits until it is ACTIVE.

use std::sync::Arc;

use stator_model::overrides::{Setting, SettingValue};
use stator_model::scaling::{Dimension, ScalableTarget, Suspended};
use stator_model::{Access, Billing, TableDefinition, TableDescription, TableStatus, UnixMillis};

use super::update::check_decrease;
use super::{check_tags, in_use, indexes, region};
use crate::{
    Catalog, Change, Claim, Decision, FeatureLevel, IndexRefusal, Outcome, Refusal, RegionRefusal,
    ReplicaTarget, ScalingCommand, ScalingRefusal, TargetUpdate,
};

#[cfg(test)]
mod tests;

impl Catalog {
    pub(super) fn decide_scaling(
        &self,
        name: &str,
        command: &ScalingCommand,
        now: UnixMillis,
    ) -> Result<Decision, Refusal> {
        self.check_level(true, FeatureLevel::THROUGHPUT)?;
        let table = self.named(name)?;
        if table.status == TableStatus::Deleting {
            return Err(in_use(table));
        }
        let updated = Arc::new(match command {
            ScalingCommand::Target(dimension, update) => {
                let mut updated = with_target(table, dimension, update)?;
                region::note_changes(self, table, &mut updated, now);
                updated
            }
            ScalingCommand::Replicas(targets) => self.with_replica_targets(table, targets, now)?,
            ScalingCommand::Units { index, from, to } => {
                with_units(table, index.as_deref(), (*from, *to), now)?
            }
        });
        let change = (updated != *table).then(|| Change::PutTable(Arc::clone(&updated)));
        Ok(Decision { changes: Vec::from_iter(change), outcome: Outcome::Updated(updated) })
    }

    fn with_replica_targets(
        &self,
        table: &TableDescription,
        targets: &[ReplicaTarget],
        now: UnixMillis,
    ) -> Result<TableDescription, Refusal> {
        self.check_level(true, FeatureLevel::REPLICA_SETTINGS)?;
        table.global().ok_or_else(|| Refusal::TableNotFound { name: table.name.clone() })?;
        Claim::Client.owner_of(table)?;
        let (mut updated, mut reads) = (table.clone(), Vec::new());
        for ReplicaTarget { region, index, target } in targets.iter().cloned() {
            match units_of(table, index.as_deref()) {
                Err(Refusal::NotProvisioned { .. }) if target.is_none() => continue,
                units => units?,
            };
            let access = if region.is_some() { Access::Read } else { Access::Write };
            // The request has no words for these.
            let ScalableTarget { suspended, tags, .. } = table
                .settings
                .auto_scaling
                .target(index.as_deref(), access)
                .cloned()
                .unwrap_or_default();
            let writes = &mut updated.settings.auto_scaling.0;
            match (region, target.map(|it| ScalableTarget { suspended, tags, ..it })) {
                (Some(region), target) => {
                    let value = target.map_or(SettingValue::Off, SettingValue::Target);
                    reads.push((region, (Setting::ReadScaling(index), value)));
                }
                (None, Some(target)) => drop(writes.insert(Dimension { index, access }, target)),
                (None, None) => drop(writes.remove(&Dimension { index, access })),
            }
        }
        region::note_changes(self, table, &mut updated, now);
        let definition = TableDefinition::of(&updated);
        if let Some(members) = updated.replication.as_mut().map(Arc::make_mut) {
            for (region, setting) in reads {
                members
                    .set_overrides(&region, &[setting], &definition, now)
                    .map_err(RegionRefusal::Member)?;
            }
            updated.settings.auto_scaling =
                members.overrides.applied(members.here(), definition).settings.auto_scaling;
        }
        Ok(updated)
    }
}

/// The provisioned units of a table, or of this index.
fn units_of(table: &TableDescription, index: Option<&str>) -> Result<(u64, u64), Refusal> {
    let (billing, _) = table.billing_of(index).ok_or_else(|| IndexRefusal::NotFound {
        name: index.unwrap_or_default().to_owned(),
        table: table.name.clone(),
    })?;
    billing.units().ok_or_else(|| Refusal::NotProvisioned { name: table.name.clone() })
}

fn with_target(
    table: &TableDescription,
    dimension: &Dimension,
    update: &TargetUpdate,
) -> Result<TableDescription, Refusal> {
    Claim::Client.owner_of(table)?;
    if let TargetUpdate::Register { .. } = update {
        units_of(table, dimension.index.as_deref())?;
    }
    let mut table = table.clone();
    let targets = &mut table.settings.auto_scaling.0;
    if let Some(target) = updated(targets.remove(dimension), update)? {
        check_tags(target.tags.len())?;
        targets.insert(dimension.clone(), target);
    }
    Ok(table)
}

/// What an update makes of a target, which may not exist before or after it.
fn updated(
    before: Option<ScalableTarget>,
    update: &TargetUpdate,
) -> Result<Option<ScalableTarget>, ScalingRefusal> {
    let is_new = before.is_none();
    let mut target = match (before, update) {
        (Some(target), _) => target,
        (None, TargetUpdate::Register { min: Some(_), max: Some(_), .. }) => {
            ScalableTarget::default()
        }
        (None, TargetUpdate::Register { .. }) => return Err(ScalingRefusal::NoBounds),
        (None, _) => return Err(ScalingRefusal::NoTarget),
    };
    match update {
        TargetUpdate::Register { min, max, suspended, tags } => {
            (target.min, target.max) = (min.unwrap_or(target.min), max.unwrap_or(target.max));
            target.suspended = Suspended {
                scale_in: suspended.scale_in.unwrap_or(target.suspended.scale_in),
                scale_out: suspended.scale_out.unwrap_or(target.suspended.scale_out),
                scheduled: suspended.scheduled.unwrap_or(target.suspended.scheduled),
            };
            if target.min > target.max {
                return Err(ScalingRefusal::Bounds);
            }
            // A request whose answer was lost comes again with the same tags.
            if is_new {
                target.tags = tags.clone();
            } else if !tags.is_empty() && *tags != target.tags {
                return Err(ScalingRefusal::TagsOfOld);
            }
        }
        TargetUpdate::Deregister => return Ok(None),
        TargetUpdate::PutPolicy(policy) => {
            if target.policy.replace(policy.clone()).is_some_and(|old| old.name != policy.name) {
                return Err(ScalingRefusal::OtherPolicy);
            }
        }
        TargetUpdate::DeletePolicy(name) => {
            target.policy.take_if(|policy| policy.name == *name).ok_or(ScalingRefusal::NoPolicy)?;
        }
        TargetUpdate::Tag(tags) => target.tags = tags.applied_to(&target.tags),
    }
    Ok(Some(target))
}

fn with_units(
    table: &TableDescription,
    index: Option<&str>,
    (from, to): ((u64, u64), (u64, u64)),
    now: UnixMillis,
) -> Result<TableDescription, Refusal> {
    let units = units_of(table, index)?;
    if units == to {
        return Ok(table.clone());
    }
    let is_allowed = |(access, from, to): (Access, u64, u64)| {
        let allows = |target: &ScalableTarget| {
            let suspended = target.suspended;
            (target.min..=target.max).contains(&to)
                && !(if to < from { suspended.scale_in } else { suspended.scale_out })
        };
        from == to || table.settings.auto_scaling.target(index, access).is_some_and(allows)
    };
    let both = [(Access::Read, from.0, to.0), (Access::Write, from.1, to.1)];
    if units != from || !both.into_iter().all(is_allowed) {
        return Err(ScalingRefusal::Stale.into());
    }
    if let Some((_, changes)) = table.billing_of(index).filter(|_| to.0 < from.0 || to.1 < from.1) {
        check_decrease(changes, now)?;
    }
    let (mut updated, billing) = (table.clone(), Billing::Provisioned { read: to.0, write: to.1 });
    match updated.global_indexes.iter_mut().find(|it| Some(&*it.name) == index) {
        Some(index) => index.bill(billing),
        None => {
            updated.billing = billing;
            updated.history = table.history.billed(table.billing, billing, now);
        }
    }
    indexes::note_unit_changes(table, &mut updated, now);
    Ok(updated)
}
