//! Prepares and finishes: the commands that take and release intents.

use std::sync::Arc;

use bytes::Bytes;
use stator_model::{Access, Commit, Exceeded, Intent, Location, planted};
use stator_operation::transaction::{Finish, Prepare};
use stator_operation::{Current, ItemCommand, Written};
use stator_protocol::ApiError;
use stator_store::{intent, keys};

use super::{Leading, Staged};
use crate::entry::WriteSet;
use crate::split::SplitRequest;

/// Bytes of a partition's intents from which on prepares are throttled.
const INTENT_BYTES: usize = 64 << 20;

impl Staged {
    /// An intent that a command has to wait for.
    #[inline]
    pub(super) fn holder(&self, command: &ItemCommand) -> Option<Arc<Intent>> {
        if self.intents.is_empty() {
            return None;
        }
        let mut held = self.intents.of(command.location()).map(|(_, intent)| intent);
        held.find(|intent| command.waits_for(intent)).cloned()
    }

    /// Ends the intent that a finish is about, if it is there, and has the finish find it. Returns its commit.
    pub(super) fn release(
        &mut self,
        (location, finish): (&Location, &Finish),
        current: &mut Current,
        writes: &mut WriteSet,
    ) -> Option<Commit> {
        let intent = Arc::clone(self.intents.get(location, finish.attempt)?);
        self.intents.remove(location, finish.attempt);
        writes.push(keys::intent_key(location, finish.attempt).into(), None);
        let mut commit = finish.commit?;
        if planted!(StampedByPrepare) {
            commit.at = intent.prepared;
        }
        // IMPORTANT: after a check too. What is written here from now on comes after the transaction.
        self.totals.highest = self.totals.highest.max(commit.at);
        (current.timestamp, current.intent) =
            (self.totals.highest.after(current.now), Some(intent));
        Some(commit)
    }
}

impl Leading {
    /// Evaluates a prepare. Returns its answer, and how many bytes were looked at for it.
    pub(super) fn prepare(
        &self,
        (command, prepare): (&ItemCommand, &Prepare),
        current: Current,
        staged: &mut Staged,
        writes: &mut WriteSet,
    ) -> (Result<Written, ApiError>, usize) {
        let location = command.location();
        if self.draining.as_ref().is_some_and(|border| location.as_bytes() >= &**border) {
            return (Err(ApiError::unavailable()), 0);
        }
        if staged.intents.bytes() >= INTENT_BYTES {
            let table = command.description();
            let (resource, exceeded) = ((&*table.name, None), Exceeded::KeyRange);
            return (Err(ApiError::throttled(table.billing, resource, Access::Write, exceeded)), 0);
        }
        let timestamp = staged.totals.highest.max(prepare.after).after(current.now);
        let (found, evaluation) = (current.item.clone(), command.evaluate(current));
        let looked_at = evaluation.looked_at;
        let reply =
            prepare.intent(found.as_ref(), evaluation, timestamp).map(|(intent, written)| {
                if intent.writes() || !planted!(ChecksHoldNothing) {
                    let key = keys::intent_key(location, intent.attempt);
                    writes.push(key.into(), Some(intent::encode(&intent).into()));
                    // A copy: the location may share the memory of a large message.
                    let location =
                        Location::from_bytes(Bytes::copy_from_slice(location.as_bytes()));
                    staged.intents.insert(location, Arc::new(intent));
                    staged.totals.highest = timestamp;
                }
                written
            });
        (reply, looked_at)
    }

    /// The border of a split that has to wait. A write that the child finishes may count before the split, and then belongs into a
    /// section of the archive that the parent makes.
    pub(super) fn must_drain(&self, request: &SplitRequest) -> Option<Bytes> {
        let border = &request.planned.border;
        let is_archived = request.archive.is_some() && !planted!(SplitDespiteIntents);
        let waits = is_archived && self.intents.from(border).any(|(_, intent)| intent.writes());
        waits.then(|| border.clone())
    }
}
