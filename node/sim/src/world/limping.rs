//! A run in which nodes half work for long, and nothing else goes wrong. Besides all other checks, clients must be served.

use std::time::Duration;

use stator_replica::health::{DiskPace, NodeHealth};

use super::{Fallen, World};
use crate::node::id_of;
use crate::process::Actor;
use crate::violation::{Verdict, ensure};

/// Milliseconds from the beginning of a fault: it is named, it does no more harm, and it ends.
const NAMED: u64 = 20_000;
const HARMLESS: u64 = 25_000;
const ENDS: u64 = 31_000;
/// From its end until all is well.
const WELL: u64 = 20_000;
/// A client that gives up later has not been served.
const PATIENCE: u64 = 3_000;
const USUAL_SYNC: Duration = Duration::from_millis(2);

/// A fault that has begun.
pub(super) struct Limp {
    fault: Fault,
    sick: usize,
    /// The other end of a link.
    other: usize,
    /// A third node.
    sound: usize,
    began: u64,
    /// A slow disk syncs until then.
    syncs_until: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    HungDisk,
    AllDisksHang,
    SlowDisk { millis: u64 },
    SlowLinks { millis: u64 },
    CutLink,
    CutOneWay,
    CutOff,
    ReceivesNothing,
}

impl World<'_> {
    /// Lets one fault begin and end.
    pub(super) fn limp(&mut self) -> Verdict {
        let healthy_until = self.time + 1_000 + self.random.below(2_000);
        self.go_on_until(healthy_until, |_| Ok(()))?;
        let Limp { fault, sick, sound, began, .. } = *self.begin_limp();

        let mut has_yielded = false;
        let mut watch = |world: &Self| {
            has_yielded |= !world.leads_anything(sick);
            world.only_the_sick_are_unable()
        };
        self.go_on_until(began + NAMED, &mut watch)?;
        let is_named = self.health(sound, sick).is_some_and(|it| !it.troubles.is_empty());
        ensure(is_named, "limping", || format!("{fault:?} of n{} is not named", sick + 1))?;
        self.go_on_until(began + HARMLESS, &mut watch)?;
        // A node whose log takes nothing does not learn of its successors.
        let can_yield = !matches!(fault, Fault::HungDisk | Fault::AllDisksHang);
        ensure(has_yielded || !can_yield, "limping", || {
            format!("n{} leads with {fault:?}", sick + 1)
        })?;
        self.go_on_until(began + ENDS, Self::only_the_sick_are_unable)?;

        self.trace.note(format_args!("{} --- {fault:?} ends", self.moment));
        self.limp = None;
        self.network.heal();
        self.go_on_until(began + ENDS + WELL, |_| Ok(()))?;
        for at in 0..self.nodes.len() {
            let health = self.health(sound, at);
            let is_well =
                health.as_ref().is_some_and(|it| it.troubles.is_empty() && it.unable.is_none());
            ensure(is_well, "limping", || format!("after {fault:?}, n{} has {health:?}", at + 1))?;
        }
        Ok(())
    }

    fn begin_limp(&mut self) -> &Limp {
        let (count, millis) = (self.nodes.len(), self.random.within(200, 500));
        let faults = [
            Fault::HungDisk,
            Fault::AllDisksHang,
            Fault::SlowDisk { millis },
            Fault::SlowLinks { millis: millis / 2 },
            Fault::CutLink,
            Fault::CutOneWay,
            Fault::CutOff,
            Fault::ReceivesNothing,
        ];
        let fault = faults.get(self.random.place(faults.len())).copied().unwrap_or(Fault::HungDisk);
        let first = self.random.place(count);
        let [sick, other, sound] = [0, 1, 2].map(|step| (first + step) % count);
        let (network, until) = (&mut self.network, self.time + ENDS);
        match fault {
            Fault::HungDisk | Fault::AllDisksHang | Fault::SlowDisk { .. } => {}
            Fault::SlowLinks { millis } => network.slow_down(sick, millis),
            Fault::CutLink => {
                network.cut(sick, other, until);
                network.cut(other, sick, until);
            }
            Fault::CutOneWay => network.cut(sick, other, until),
            Fault::CutOff => network.isolate(&[sick], count, until),
            Fault::ReceivesNothing => network.cut_incoming(sick, count, until),
        }
        self.trace.note(format_args!("{} --- n{} gets {fault:?}", self.moment, sick + 1));
        self.limp.insert(Limp { fault, sick, other, sound, began: self.time, syncs_until: 0 })
    }

    fn go_on_until(&mut self, end: u64, mut check: impl FnMut(&Self) -> Verdict) -> Verdict {
        while self.time < end {
            let turn = self.draw_turn();
            self.take_turn(turn, true).map_err(|Fallen { death, .. }| self.unexpected(death))?;
            check(self)?;
        }
        Ok(())
    }

    fn only_the_sick_are_unable(&self) -> Verdict {
        let Some(Limp { fault, sick, other, .. }) = self.limp else { return Ok(()) };
        let may_be_unable = |at: usize| match fault {
            Fault::AllDisksHang | Fault::SlowDisk { .. } => false,
            Fault::CutLink | Fault::CutOneWay => at == sick || at == other,
            Fault::HungDisk | Fault::SlowLinks { .. } | Fault::CutOff | Fault::ReceivesNothing => {
                at == sick
            }
        };
        (0..self.nodes.len()).try_for_each(|at| {
            ensure(!self.is_unable(at) || may_be_unable(at), "limping", || {
                format!("with {fault:?}, n{} is unable: {:?}", at + 1, self.health(at, at))
            })
        })
    }

    /// A request about an item has ended that began then. It was not served if it got an error of the server, or no answer for long.
    pub(super) fn judge_service(&mut self, on: usize, began: u64, has_failed: bool) -> Verdict {
        let Some(limp) = &self.limp else { return Ok(()) };
        if limp.fault == Fault::AllDisksHang || began < limp.began + HARMLESS {
            return Ok(());
        }
        self.summary.served_beside_faults += 1;
        let took = self.time - began;
        ensure(!has_failed && took < PATIENCE, "limping", || {
            format!("with {:?}, n{} does not serve a client, after {took} ms", limp.fault, on + 1)
        })
    }

    /// Whether a load balancer sends it nothing.
    pub(super) fn is_unable(&self, at: usize) -> bool {
        let process = self.nodes.get(at).and_then(|node| node.process.as_ref());
        self.plan.limps && process.is_some_and(|process| process.picture.health.is_unable())
    }

    /// Whether a thread of a node has to wait for its disk.
    pub(super) fn waits_for_disk(&self, at: usize, actor: Actor) -> bool {
        let Some(limp) = self.limp.as_ref().filter(|_| matches!(actor, Actor::Log | Actor::Mark))
        else {
            return false;
        };
        !self.disk_pace(at).waiting.is_zero() || (at == limp.sick && self.time < limp.syncs_until)
    }

    /// The log of a node has been synced. A slow one takes no more for a while.
    pub(super) fn has_synced(&mut self, at: usize) {
        if let Some(Limp { fault: Fault::SlowDisk { millis }, syncs_until, .. }) =
            self.limp.as_mut().filter(|limp| limp.sick == at)
        {
            *syncs_until = self.time + *millis;
        }
    }

    pub(super) fn disk_pace(&self, at: usize) -> DiskPace {
        let usual = DiskPace { waiting: Duration::ZERO, last_sync: USUAL_SYNC };
        let Some(Limp { fault, sick, began, .. }) = self.limp else { return usual };
        match (fault, at == sick) {
            (Fault::AllDisksHang, _) | (Fault::HungDisk, true) => {
                DiskPace { waiting: Duration::from_millis(self.time - began + 1), ..usual }
            }
            (Fault::SlowDisk { millis }, true) => {
                DiskPace { last_sync: Duration::from_millis(millis), ..usual }
            }
            (_, true | false) => usual,
        }
    }

    fn leads_anything(&self, at: usize) -> bool {
        let process = self.nodes.get(at).and_then(|node| node.process.as_ref());
        process.is_some_and(|process| process.picture.replicas.values().any(|it| it.is_serving()))
    }

    fn health(&self, seen_at: usize, of: usize) -> Option<NodeHealth> {
        let process = self.nodes.get(seen_at)?.process.as_ref()?;
        process.picture.health.nodes().get(&id_of(of)).cloned()
    }
}
