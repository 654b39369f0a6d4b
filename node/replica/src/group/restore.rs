//! A snapshot that has come, and how a replica begins anew with it.
//!
//! What a snapshot holds goes from store to store ([`crate::snapshot`]); raft gets only index, term and
//! members. A follower's raft is shown one that is already in its store, whole and synced, in a tablet of its
//! own. If raft takes it, the log gets a record of that ([`Record::Installed`]). Once that is synced, the old tablet is dropped.

use std::sync::Arc;

use raft::prelude::{Message, MessageType, Snapshot};
use stator_catalog::Catalog;
use stator_log::Record;
use stator_model::{KeyRange, TabletId, planted};
use stator_store::state::PartitionState;

use super::check::Fault;
use super::membership::{self, Membership};
use super::{Group, Installed};
use crate::handle::ReplicaHandle;
use crate::snapshot::Address;

/// A snapshot that is in the store of this node.
pub(crate) struct Restored {
    pub(crate) tablet: TabletId,
    pub(crate) state: Box<PartitionState>,
    /// What the catalog's tablet holds.
    pub(crate) catalog: Option<Box<Catalog>>,
}

/// What becomes of a snapshot that has come.
pub(crate) enum Taken {
    /// The replica begins anew with it.
    Yes,
    /// This tablet is not needed: that of the snapshot, or that of an earlier one which was never used.
    Drop(TabletId),
}

/// A snapshot on its way into a replica.
#[derive(Default)]
pub(super) struct Restoration {
    /// The one that raft was shown and has not handed out yet.
    offered: Option<Restored>,
    /// Up to where the last one goes, and the Ready that brought it, until that is synced.
    under_way: Option<(u64, u64)>,
}

impl Restoration {
    /// Whether raft has handed one out and the log does not have it yet.
    pub(super) fn is_under_way(&self) -> bool {
        self.under_way.is_some()
    }

    /// This Ready, and all before it, are synced. Returns up to where the snapshot goes that was in one of them.
    pub(super) fn synced(&mut self, ready: u64) -> Option<u64> {
        self.under_way.take_if(|(of, _)| *of <= ready).map(|(_, index)| index)
    }

    /// The replica ends. Returns the tablet of a snapshot that nothing needs any more.
    pub(super) fn end(self) -> Option<TabletId> {
        self.offered.map(|restored| restored.tablet)
    }
}

impl Group {
    /// Shows raft a snapshot.
    ///
    /// # Errors
    /// If no honest peer sends it.
    pub(crate) fn offer(&mut self, address: Address, restored: Restored) -> Result<Taken, Fault> {
        let Address { to, from, term } = address;
        let unused = restored.tablet;
        if to != self.replica {
            return Ok(Taken::Drop(unused));
        }
        let (index, log_term) = (restored.state.applied.get(), restored.state.applied_term.get());
        self.standing().check_snapshot(term, index, log_term)?;
        if self.commit_split(&restored.state) {
            return Ok(Taken::Drop(unused));
        }
        let mut snapshot = Snapshot::default();
        let metadata = snapshot.mut_metadata();
        (metadata.index, metadata.term) = (index, log_term);
        metadata.set_conf_state(membership::to_raft(&restored.state.conf_state));
        let mut message = Message { from: from.get(), term, ..Message::default() };
        message.set_msg_type(MessageType::MsgSnapshot);
        message.set_snapshot(snapshot);
        let shown = |group: &Self| group.raft.snap().map(|it| it.get_metadata().index);
        let before = shown(self);
        // Raft ignores a snapshot if it has a later leader, or as much already and has not asked for one.
        // IMPORTANT: the log goes with the old tablet, so the snapshot must hold every entry that this replica has confirmed.
        let has_all =
            index >= self.raft.raft.raft_log.last_index() || planted!(RebuildLosesEntries);
        if self.handle.wants_rebuild() && has_all {
            self.raft.raft.pending_request_snapshot = index;
        }
        let _ = self.raft.step(message);
        self.raft.raft.pending_request_snapshot = raft::INVALID_INDEX;
        self.draw_timeout();
        if shown(self) == before || shown(self) != Some(index) {
            return Ok(Taken::Drop(unused));
        }
        let older = self.restoration.offered.replace(restored);
        Ok(older.map_or(Taken::Yes, |older| Taken::Drop(older.tablet)))
    }

    /// If the log here has the split that a snapshot shows as applied, commits it. Returns whether it has yet to be applied.
    ///
    /// IMPORTANT: the snapshot holds nothing of the child, and this replica may be one of the majority that holds the child's items.
    fn commit_split(&mut self, snapshot: &PartitionState) -> bool {
        let Some(split) = snapshot.last_split else { return false };
        let (log, index) = (&mut self.raft.raft.raft_log, split.index.get());
        let is_here = (log.applied + 1..=log.last_index()).contains(&index)
            && log.match_term(index, split.term.get());
        if !is_here || planted!(SplitSkippedBySnapshot) {
            return false;
        }
        log.commit_to(index);
        true
    }

    /// Raft hands out the snapshot that it was shown: the replica begins anew with it.
    pub(super) fn restore(&mut self, ready: u64, records: &mut Vec<Record>) -> Option<Restored> {
        let restored = self.restoration.offered.take()?;
        let state = &restored.state;
        let (index, term) = (state.applied, state.applied_term);
        self.membership = Membership::of(&state.conf_state, self.replica);
        let members = membership::to_raft(&state.conf_state);
        self.raft.mut_store().restore((index.get(), term.get()), members);
        self.restoration.under_way = Some((ready, index.get()));
        self.election.forget_first();
        let state = state.encode().into();
        let installed = Installed { tablet: restored.tablet, index, term, state };
        self.log.push_installed(installed, records);
        Some(restored)
    }

    /// Whether this range was no part of the partition when the replica got its tablet.
    pub(crate) fn began_without(&self, range: &KeyRange) -> bool {
        let began = PartitionState::decode(&self.log.installed().state);
        began.is_ok_and(|began| !began.range.covers(range))
    }

    /// Readers look at this from now on. Returns what they looked at, which serves no more.
    pub(crate) fn replace_handle(&mut self, handle: Arc<ReplicaHandle>) -> Arc<ReplicaHandle> {
        handle.set_leader(self.leader());
        let before = std::mem::replace(&mut self.handle, handle);
        before.end();
        before
    }
}
