//! Decisions about triggers and destinations in Kinesis.
//!
//! One that comes, goes or begins again makes a new version of the table's description: partitions must not delete records by a list of
//! readers that is outdated. The table stays ACTIVE meanwhile.

use std::sync::Arc;

use stator_model::trigger::{KinesisDestination, KinesisState, Load, TRIGGERS, Trigger};
use stator_model::{
    DescriptionVersion, PartitionId, TableDescription, TableId, TableStatus, UnixMillis,
};

use super::archive::set;
use super::{in_use, next_version};
use crate::{
    Catalog, Change, Decision, FeatureLevel, KinesisChange, Outcome, Refusal, TriggerCommand,
    TriggerRefusal,
};

#[cfg(test)]
mod tests;

impl Catalog {
    pub(super) fn decide_trigger(
        &self,
        command: &TriggerCommand,
        now: UnixMillis,
    ) -> Result<Decision, Refusal> {
        self.check_level(!matches!(command, TriggerCommand::Delete(_)), FeatureLevel::TRIGGERS)?;
        match command {
            TriggerCommand::Put { table, trigger, from, replays } => {
                self.check_trigger(table, trigger, from.as_ref())?;
                let put = match self.table_by_name(table) {
                    Some(table) => self.put_trigger(table, trigger, *replays)?,
                    None => self.put_waiting(table, trigger)?,
                };
                Ok(set(self.update_draining(table, trigger, *replays).chain([put]).collect()))
            }
            TriggerCommand::Delete(name) => Ok(self.delete_trigger(name)),
            TriggerCommand::Finish { table, trigger, partitions } => {
                Ok(set(vec![self.finish_trigger(*table, trigger, partitions, now)?]))
            }
            TriggerCommand::Kinesis { table, stream, change } => {
                let table = self.named(table)?;
                if matches!(table.status, TableStatus::Creating | TableStatus::Deleting) {
                    return Err(in_use(table));
                }
                let mut updated = self.change_kinesis((**table).clone(), stream, change)?;
                self.make_ids_unique(&mut updated);
                let updated = Arc::new(updated);
                let changes = vec![Change::PutTable(Arc::clone(&updated))];
                Ok(Decision { changes, outcome: Outcome::Updated(updated) })
            }
        }
    }

    fn check_trigger(
        &self,
        table: &str,
        trigger: &Trigger,
        from: Option<&(DescriptionVersion, String)>,
    ) -> Result<(), Refusal> {
        self.check_level(trigger.released.is_some(), FeatureLevel::RELEASED_TRIGGERS)?;
        self.check_level(trigger.load.is_some(), FeatureLevel::LASTING_TRIGGERS)?;
        let known = self.trigger(&trigger.name);
        if let Some((other, _)) = known.filter(|(other, _)| *other != table) {
            return Err(TriggerRefusal::OtherTable(other.to_owned()).into());
        }
        if known.map(|(_, it)| (it.since, &it.spec)) != from.map(|(since, spec)| (*since, spec)) {
            return Err(TriggerRefusal::Stale.into());
        }
        if !self.has_level(FeatureLevel::LASTING_TRIGGERS) {
            let table = self.named(table)?;
            if known.is_none() && table.stream().is_none() {
                return Err(TriggerRefusal::NoStream(table.name.clone()).into());
            }
        }
        Ok(())
    }

    fn put_trigger(
        &self,
        table: &TableDescription,
        wanted: &Trigger,
        replays: bool,
    ) -> Result<Change, Refusal> {
        if table.status == TableStatus::Deleting {
            return Err(in_use(table));
        }
        let (known, mut trigger) = (table.triggers.named(&wanted.name), wanted.clone());
        let mut table = table.clone();
        match known.filter(|_| !replays) {
            Some(known) => {
                (trigger.since, trigger.start) = (known.since, known.start);
                trigger.replayed = known.replayed;
            }
            None => trigger.since = next_version(&mut table),
        }
        trigger.origin = known.map_or(trigger.since, |known| known.origin);
        trigger.load = wanted.load.map(|_| {
            let load = known.and_then(|known| known.load);
            load.unwrap_or_else(|| Load::Running(next_version(&mut table)))
        });
        if !self.has_level(FeatureLevel::LASTING_TRIGGERS) {
            (trigger.origin, trigger.replayed) = (trigger.since, None);
            trigger.is_from_manifests = false;
        }
        let declared = &mut table.triggers.declared;
        declared.retain(|it| it.name != trigger.name);
        declared.push(Arc::new(trigger));
        if declared.len() > TRIGGERS {
            return Err(TriggerRefusal::TooMany.into());
        }
        Ok(Change::PutTable(Arc::new(table)))
    }

    /// On deleted tables the trigger gets the new settings too. A replay leaves them behind.
    fn update_draining<'a>(
        &'a self,
        table: &'a str,
        wanted: &'a Trigger,
        replays: bool,
    ) -> impl Iterator<Item = Change> {
        self.draining(table, &wanted.name).map(move |(table, known)| {
            let Trigger { spec, secrets, object, released, .. } = wanted.clone();
            let trigger = Trigger { spec, secrets, object, released, ..Trigger::clone(known) };
            replace(table, &wanted.name, (!replays).then_some(trigger))
        })
    }

    /// Also of deleted tables, whose last changes it may still deliver.
    fn delete_trigger(&self, name: &str) -> Decision {
        let tables = self.tables_with_triggers().filter(|it| it.triggers.named(name).is_some());
        let waiting = self.waiting_triggers().filter(|it| it.trigger.name == name);
        let waiting = waiting.map(|_| Change::RemoveWaitingTrigger(name.to_owned()));
        set(tables.map(|table| replace(table, name, None)).chain(waiting).collect())
    }

    fn finish_trigger(
        &self,
        table: TableId,
        seen: &Trigger,
        partitions: &[PartitionId],
        now: UnixMillis,
    ) -> Result<Change, TriggerRefusal> {
        // IMPORTANT: a partition that has split speaks only for what it has kept.
        let whole = self.partitions_of(table).iter().flat_map(|partition| partition.with_child());
        let is_as_seen = |table: &&Arc<TableDescription>| {
            table.triggers.named(&seen.name).is_some_and(|known| **known == *seen)
        };
        let table = self.table(&table).filter(is_as_seen);
        let table = table.filter(|_| whole.eq(partitions.iter().copied()));
        let table = table.ok_or(TriggerRefusal::Stale)?;
        let loaded = Trigger { load: Some(Load::Ended(now)), ..seen.clone() };
        Ok(replace(table, &seen.name, table.is_named().then_some(loaded)))
    }

    fn change_kinesis(
        &self,
        mut table: TableDescription,
        stream: &str,
        change: &KinesisChange,
    ) -> Result<TableDescription, TriggerRefusal> {
        let known = table.triggers.kinesis.iter().find(|it| it.stream == stream).cloned();
        let is_active = |it: &KinesisDestination| {
            it.subscription().is_some_and(|live| self.runs_under(table.id, live.since))
        };
        let changed = match change {
            KinesisChange::Enable { .. } if table.triggers.has_kinesis() => {
                return Err(TriggerRefusal::Live);
            }
            KinesisChange::Enable { precision, problem } => {
                let state = match problem {
                    Some(problem) => KinesisState::Failed(problem.clone()),
                    None => KinesisState::Live(next_version(&mut table)),
                };
                KinesisDestination { stream: stream.to_owned(), precision: *precision, state }
            }
            KinesisChange::Update(precision) => {
                let known = Some(known.ok_or(TriggerRefusal::NoDestination)?).filter(is_active);
                let known = known.ok_or(TriggerRefusal::NotActive)?;
                if known.precision.unwrap_or_default() == *precision {
                    return Err(TriggerRefusal::SamePrecision);
                }
                KinesisDestination { precision: Some(*precision), ..known }
            }
            KinesisChange::Disable => {
                let known = known.filter(is_active).ok_or(TriggerRefusal::NotActive)?;
                next_version(&mut table);
                KinesisDestination { state: KinesisState::Disabled, ..known }
            }
        };
        let all = &mut table.triggers.kinesis;
        all.retain(|it| it.stream != stream);
        all.push(changed);
        // Only the last can be live.
        all.drain(..all.len().saturating_sub(TRIGGERS));
        Ok(table)
    }
}

/// The table with another trigger in the place of the one of this name, or with none.
fn replace(table: &TableDescription, name: &str, trigger: Option<Trigger>) -> Change {
    let mut table = table.clone();
    if trigger.is_none() {
        next_version(&mut table);
    }
    table.triggers.declared.retain(|it| it.name != name);
    table.triggers.declared.extend(trigger.map(Arc::new));
    Change::PutTable(Arc::new(table))
}
