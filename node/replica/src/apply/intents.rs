//! Keeps what readers see of [intents](crate::intents) and of deletes in step with the store.
//!
//! IMPORTANT: intents change after the store has, and before anything is answered. So an item that a reader finds without an intent is
//! in the store as its last transaction left it. Deletes are noted before the store has them.

use std::collections::HashMap;
use std::sync::Arc;

use bytes::Bytes;
use stator_model::{AttemptId, Intent, Location, LogIndex, PartitionId, TabletId};
use stator_store::keys::{self, KeyKind};
use stator_store::state::PartitionState;
use stator_store::{Engine, Result, intent};

use crate::entry::WriteSet;
use crate::handle::ReplicaHandle;
use crate::intents::Intents;

/// What an entry does to the intents of its partition.
pub(super) enum IntentChange {
    Insert(Location, Arc<Intent>),
    Remove(Location, AttemptId),
    /// Those from this border on go to a child.
    Split(Bytes, PartitionId),
}

/// Adds what an entry that is applied at this index changes, and notes its deletes.
pub(super) fn stage(
    handle: &ReplicaHandle,
    (index, writes): (LogIndex, &WriteSet),
    changes: &mut Vec<IntentChange>,
) -> Result<()> {
    for effect in &writes.effects {
        let kind = effect.key.first().copied();
        if kind == Some(KeyKind::Intent as u8) {
            let (location, attempt) = keys::intent(&effect.key)?;
            changes.push(match &effect.value {
                Some(value) => {
                    IntentChange::Insert(location, intent::decode(attempt, value)?.into())
                }
                None => IntentChange::Remove(location, attempt),
            });
        } else if effect.value.is_none()
            && let Some(location) = keys::item_location(&effect.key)
        {
            handle.note_delete(location, index);
        }
    }
    changes.extend(writes.split().map(|it| IntentChange::Split(it.border.clone(), it.child())));
    Ok(())
}

/// The intents of children that are split off and not opened yet.
#[derive(Default)]
pub(super) struct Inherited(HashMap<(PartitionId, TabletId), Intents>);

impl Inherited {
    /// Shows the intents with which a replica begins.
    pub(super) fn open(
        &mut self,
        engine: &dyn Engine,
        handle: &ReplicaHandle,
        state: &PartitionState,
    ) -> Result<()> {
        let intents = match self.0.remove(&(handle.partition(), handle.tablet())) {
            Some(inherited) => inherited,
            None => Intents::read(engine, handle.tablet(), &state.range)?,
        };
        handle.set_intents(intents);
        Ok(())
    }

    /// Shows changes that the store has.
    pub(super) fn show(&mut self, handle: &ReplicaHandle, changes: Vec<IntentChange>) {
        let mut intents = handle.intents().unwrap_or_default();
        for change in changes {
            match change {
                IntentChange::Insert(location, intent) => intents.insert(location, intent),
                IntentChange::Remove(location, attempt) => intents.remove(&location, attempt),
                IntentChange::Split(border, child) => {
                    self.0.insert((child, handle.tablet()), intents.split_off(&border));
                }
            }
        }
        handle.set_intents(intents);
    }

    /// A replica in this tablet has ended: a child that is opened after all reads its own.
    pub(super) fn close(&mut self, tablet: TabletId) {
        self.0.retain(|(_, of_child), _| *of_child != tablet);
    }
}
