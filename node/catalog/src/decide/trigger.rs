//! Decisions about triggers and destinations in Kinesis.
//!
//! One that comes, goes or begins again makes a new version of the table's description: partitions must not delete records by a list of
//! readers that is outdated. The table stays ACTIVE meanwhile.

use std::sync::Arc;

use stator_model::trigger::{KinesisDestination, KinesisState, TRIGGERS, Trigger};
use stator_model::{DescriptionVersion, TableDescription, TableStatus};

use super::archive::set;
use super::in_use;
use crate::{
    Catalog, Change, Decision, FeatureLevel, KinesisChange, Outcome, Refusal, TriggerCommand,
    TriggerRefusal,
};

#[cfg(test)]
mod tests;

impl Catalog {
    pub(super) fn decide_trigger(&self, command: &TriggerCommand) -> Result<Decision, Refusal> {
        let updated = match command {
            TriggerCommand::Put { table, trigger, from, replays } => {
                self.put_trigger(table, trigger, from.as_ref(), *replays)?
            }
            TriggerCommand::Delete(name) => return Ok(self.delete_trigger(name)),
            TriggerCommand::Kinesis { table, stream, change } => {
                self.change_kinesis(self.open_to_triggers(table)?, stream, change)?
            }
        };
        let updated = Arc::new(updated);
        Ok(Decision {
            changes: vec![Change::PutTable(Arc::clone(&updated))],
            outcome: Outcome::Updated(updated),
        })
    }

    fn open_to_triggers(&self, name: &str) -> Result<TableDescription, Refusal> {
        self.check_level(true, FeatureLevel::TRIGGERS)?;
        let table = self.named(name)?;
        match table.status {
            TableStatus::Active | TableStatus::Updating => Ok(TableDescription::clone(table)),
            TableStatus::Creating | TableStatus::Deleting => Err(in_use(table)),
        }
    }

    fn put_trigger(
        &self,
        table: &str,
        trigger: &Trigger,
        from: Option<&(DescriptionVersion, String)>,
        replays: bool,
    ) -> Result<TableDescription, Refusal> {
        self.check_level(trigger.released.is_some(), FeatureLevel::RELEASED_TRIGGERS)?;
        let known = self.trigger(&trigger.name);
        if let Some((other, _)) = known.filter(|(other, _)| other.name != table) {
            return Err(TriggerRefusal::OtherTable(other.name.clone()).into());
        }
        if known.map(|(_, it)| (it.since, &it.spec)) != from.map(|(since, spec)| (*since, spec)) {
            return Err(TriggerRefusal::Stale.into());
        }
        let mut table = self.open_to_triggers(table)?;
        if known.is_none() && table.stream().is_none() {
            return Err(TriggerRefusal::NoStream(table.name).into());
        }
        let (since, start) = match known.filter(|_| !replays) {
            Some((_, known)) => (known.since, known.start),
            None => (next_version(&mut table), trigger.start),
        };
        let declared = &mut table.triggers.declared;
        declared.retain(|it| it.name != trigger.name);
        declared.push(Arc::new(Trigger { since, start, ..trigger.clone() }));
        if declared.len() > TRIGGERS { Err(TriggerRefusal::TooMany.into()) } else { Ok(table) }
    }

    /// Also of deleted tables, whose last changes it may still deliver.
    fn delete_trigger(&self, name: &str) -> Decision {
        let without = |table: &Arc<TableDescription>| {
            let mut table = TableDescription::clone(table);
            table.triggers.declared.retain(|it| it.name != name);
            next_version(&mut table);
            Change::PutTable(Arc::new(table))
        };
        let tables = self.tables_with_triggers().filter(|it| it.triggers.named(name).is_some());
        set(tables.map(without).collect())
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
            KinesisChange::Enable { .. }
                if table.triggers.subscriptions().any(|it| !it.follows_streams) =>
            {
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

const fn next_version(table: &mut TableDescription) -> DescriptionVersion {
    table.version = table.version.next();
    table.version
}
