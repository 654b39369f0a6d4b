//! When an object is reconciled again.

use std::time::Duration;

use futures_util::{Stream, stream};
use k8s_openapi::jiff::Timestamp;
use kube::runtime::controller::Action;
use tokio::time::{MissedTickBehavior, interval};

use crate::context::spread;
use crate::kinds::{Phase, Reason, Verdict};

/// If nothing is to be done.
const RESYNC: Duration = Duration::from_secs(600);
/// While work is under way.
pub(crate) const PACE: Duration = Duration::from_secs(2);
/// If it depends on an object store, another region or a load balancer. No watch reports a change there.
pub(crate) const OUTSIDE_PACE: Duration = Duration::from_secs(10);

/// The reasons of objects that depend on such things.
const OUTSIDE: &[Reason] = &[
    Reason::ArchiveFound,
    Reason::Unrestorable,
    Reason::RestoreFailing,
    Reason::ExpiryPaused,
    Reason::WaitingForRestore,
    Reason::NotRestored,
    Reason::KeyMissing,
    Reason::DisksLost,
    Reason::DisksTooSmall,
    Reason::NodeFenced,
    Reason::StoreFailing,
    Reason::WaitingForSecret,
    Reason::WaitingForTable,
    Reason::WaitingForUpgrade,
    Reason::UpgradeQueued,
    Reason::WaitingForAddress,
    Reason::WaitingForRemoteCluster,
    Reason::RemoteUnreachable,
    Reason::Replicating,
    Reason::Detached,
    Reason::ReplicaUnreachable,
    Reason::ClockSkew,
    Reason::SettingsDiffer,
    Reason::CreationFailed,
];

/// How an object is, and for how long that is believed.
pub(crate) struct Outcome {
    pub(crate) verdict: Verdict,
    again: Duration,
}

impl From<Verdict> for Outcome {
    fn from(verdict: Verdict) -> Self {
        let again = match verdict.phase {
            _ if OUTSIDE.contains(&verdict.reason) => OUTSIDE_PACE,
            Phase::Reconciling => PACE,
            Phase::Stalled if verdict.reason == Reason::NodeCannotRun => OUTSIDE_PACE,
            Phase::Ready | Phase::Stalled => RESYNC,
        };
        Self { verdict, again: spread(again) }
    }
}

impl Outcome {
    /// With another pace than that of its verdict.
    pub(crate) const fn after(verdict: Verdict, again: Duration) -> Self {
        Self { verdict, again }
    }

    /// Reconciled again after this time at the latest.
    pub(crate) fn within(self, most: Duration) -> Self {
        Self { again: self.again.min(most), ..self }
    }

    /// Reconciled again at this moment at the latest, if there is one.
    pub(crate) fn until(self, moment: Option<Timestamp>) -> Self {
        let left = moment.map_or(RESYNC, |moment| {
            Duration::try_from(Timestamp::now().duration_until(moment)).unwrap_or_default()
        });
        self.within(left.max(Duration::from_secs(1)))
    }

    pub(super) fn requeue(&self) -> Action {
        Action::requeue(self.again)
    }
}

/// Ticks now, and then with this period, or more slowly if its consumer takes longer.
pub(crate) fn every(period: Duration) -> impl Stream<Item = ()> {
    let mut ticks = interval(period);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    stream::poll_fn(move |context| ticks.poll_tick(context).map(|_| Some(())))
}
