//! A leader whose handover has failed has itself elected again.
//!
//! Its term has no lease any more, for the successor may still act on the message. Without a lease each consistent read waits for a round
//! of heartbeats, and followers answer no read at all. Only a new term ends that.
//!
//! IMPORTANT: voters break their promise for this election, as for the successor's. That is safe for the same reason: the one leader
//! that could rely on the promise has given up its lease.

use std::time::Duration;

use raft::INVALID_ID;

use super::{Group, wire};
use crate::message::{Body, TimeoutNow};

/// Counts from the last attempt to hand over. A slow successor, and another attempt of a node in trouble, come first.
const RENEWAL_DELAY: Duration = Duration::from_secs(3);

impl Group {
    /// Begins a handover to this replica itself, if that is due: all that is under way is answered first. Returns whether it has begun.
    pub(super) fn plan_renewal(&mut self, now: Duration) -> bool {
        let own = self.replica;
        let may_renew = self.may_renew() && !self.is_handing_over();
        let Some(leadership) = self.serving_mut().filter(|_| may_renew) else { return false };
        let is_due =
            leadership.proofs.is_handed_over() && leadership.has_served_for(RENEWAL_DELAY, now);
        if is_due {
            leadership.transfer(own, now);
            self.wake();
        }
        is_due
    }

    /// Steps down, and stands for election at once.
    pub(super) fn renew(&mut self) {
        if !self.may_renew() {
            return;
        }
        let term = self.raft.raft.term;
        self.known_leader.handover_term = term + 1;
        self.raft.raft.become_follower(term, INVALID_ID);
        // Should raft ignore it, an election follows after the timeout.
        let _ = self.raft.step(wire::incoming(self.replica, term, Body::TimeoutNow(TimeoutNow {})));
        self.draw_timeout();
    }

    /// A sole voter needs no lease, and a snapshot would have to begin again in the new term.
    fn may_renew(&self) -> bool {
        let raft = &self.raft.raft;
        raft.promotable() && !raft.has_pending_conf() && !self.is_sole_voter() && !self.is_sending()
    }
}
