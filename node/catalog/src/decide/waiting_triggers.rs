//! A trigger is declared for the name of a table. While no table has that name, it waits in a record of its own.
//!
//! ```text
//! waiting ──CreateTable──► on the table ──the table gives up its name──► waiting
//!                                                    └──► and on the deleted table, until its last changes are delivered
//! ```

use std::sync::Arc;

use stator_model::trigger::{Load, Start, TRIGGERS, Trigger, WaitingTrigger};
use stator_model::{TableDescription, Timestamp, UnixMillis};

use super::next_version;
use crate::{Catalog, Change, Decision, FeatureLevel, TriggerRefusal};

/// Triggers that wait, at most. Each node has them in memory.
pub(crate) const WAITING: usize = 10_000;

impl Catalog {
    fn waiting_for<'a>(&'a self, table: &'a str) -> impl Iterator<Item = &'a Arc<Trigger>> {
        self.waiting_triggers().filter(move |it| it.table == table).map(|it| &it.trigger)
    }

    pub(super) fn put_waiting(
        &self,
        table: &str,
        trigger: &Trigger,
    ) -> Result<Change, TriggerRefusal> {
        if self.trigger(&trigger.name).is_none() {
            if self.waiting_for(table).count() >= TRIGGERS {
                return Err(TriggerRefusal::TooMany);
            }
            if self.waiting_triggers().count() >= WAITING {
                return Err(TriggerRefusal::TooManyWait);
            }
        }
        Ok(waiting(table, &Arc::new(trigger.clone())))
    }

    /// Gives a new table the triggers that wait for it. Returns the changes that end their wait.
    pub(super) fn attach_triggers(
        &self,
        table: &mut TableDescription,
        now: UnixMillis,
    ) -> Vec<Change> {
        let stream_has_all =
            table.stream().is_some() && table.loading.is_none() && table.replication.is_none();
        let name = table.name.clone();
        let attach = |trigger: &Arc<Trigger>| {
            let since = next_version(table);
            let load = if stream_has_all { Load::Ended(now) } else { Load::Running(since) };
            table.triggers.declared.push(Arc::new(Trigger {
                since,
                origin: since,
                start: Start::After(Timestamp::ZERO),
                replayed: None,
                load: trigger.load.map(|_| load),
                ..Trigger::clone(trigger)
            }));
            Change::RemoveWaitingTrigger(trigger.name.clone())
        };
        self.waiting_for(&name).map(attach).collect()
    }

    /// Has the triggers of a table wait, if a decision takes its name away.
    pub(super) fn keep_triggers(&self, decision: &mut Decision, now: UnixMillis) {
        if !self.has_level(FeatureLevel::LASTING_TRIGGERS) {
            return;
        }
        let mut kept = Vec::new();
        for change in &mut decision.changes {
            let id = if let Change::RemoveTable(id) = change {
                *id
            } else if let Change::PutTable(table) = change
                && table.remains.is_some()
            {
                end_loads(Arc::make_mut(table), now);
                table.id
            } else {
                continue;
            };
            if let Some(table) = self.table(&id).filter(|table| table.is_named()) {
                kept.extend(table.triggers.declared.iter().map(|it| waiting(&table.name, it)));
            }
        }
        decision.changes.extend(kept);
    }

    /// The deleted tables of a name on which a trigger still delivers.
    pub fn draining<'a>(
        &'a self,
        table: &'a str,
        trigger: &'a str,
    ) -> impl Iterator<Item = (&'a Arc<TableDescription>, &'a Arc<Trigger>)> {
        let deleted = self.lives_of(table).filter(|life| life.deleted().is_some());
        deleted.filter_map(|life| Some((life, life.triggers.named(trigger)?)))
    }
}

fn waiting(table: &str, trigger: &Arc<Trigger>) -> Change {
    let waiting = WaitingTrigger { table: table.to_owned(), trigger: Arc::clone(trigger) };
    Change::PutWaitingTrigger(Arc::new(waiting))
}

/// A deleted table has no items to load.
fn end_loads(table: &mut TableDescription, now: UnixMillis) {
    for trigger in &mut table.triggers.declared {
        if let Some(Load::Running(_)) = trigger.load {
            Arc::make_mut(trigger).load = Some(Load::Ended(now));
        }
    }
}
