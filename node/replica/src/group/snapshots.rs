//! Snapshots on their way to followers. Other threads send them, and go on when leadership is lost.

use std::collections::BTreeMap;
use std::time::Duration;

use raft::{RawNode, SnapshotStatus};

use crate::tail::Tail;

/// How long after the last piece a follower may take to confirm that it has its snapshot.
const PATIENCE: Duration = Duration::from_secs(30);

/// By follower, until when an answer is waited for once all is sent. See the module.
#[derive(Default)]
pub(super) struct SentSnapshots(BTreeMap<u64, Option<Duration>>);

impl SentSnapshots {
    /// One is on its way to this follower.
    pub(super) fn begin(&mut self, to: u64) {
        self.0.insert(to, None);
    }

    /// Whether one is on its way to this follower.
    pub(super) fn has(&self, to: u64) -> bool {
        self.0.contains_key(&to)
    }

    /// Whether none is on its way.
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// All of one was sent, or sending it has failed.
    pub(super) fn sent(&mut self, to: u64, whole: bool, now: Duration, raft: &mut RawNode<Tail>) {
        if !self.0.contains_key(&to) {
            return;
        }
        if whole {
            self.0.insert(to, Some(now + PATIENCE));
        } else {
            self.give_up(to, raft);
        }
    }

    /// Gives up snapshots whose followers do not confirm them: they may have them, or need others. Else raft would
    /// wait for ever. Returns whether there were any.
    pub(super) fn give_up_late(&mut self, now: Duration, raft: &mut RawNode<Tail>) -> bool {
        let is_late = |until: &Option<Duration>| until.is_some_and(|until| now > until);
        let late: Vec<_> =
            self.0.iter().filter(|(_, until)| is_late(until)).map(|(to, _)| *to).collect();
        late.iter().for_each(|to| self.give_up(*to, raft));
        !late.is_empty()
    }

    fn give_up(&mut self, to: u64, raft: &mut RawNode<Tail>) {
        self.0.remove(&to);
        raft.report_snapshot(to, SnapshotStatus::Failure);
    }
}
