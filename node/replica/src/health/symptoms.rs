//! What is wrong with this node at one moment, by its own measures and the reports of the others. Pure.

use std::collections::BTreeSet;
use std::time::Duration;

use stator_model::NodeId;

use super::Cause;
use super::recent::micros;
use super::report::Report;

/// A disk is stalled once a write or sync has taken so long.
const STALL: Duration = Duration::from_secs(5);
/// A sync or a round trip is slow if it takes longer than this, and so many times as long as those of the others.
const SLOW: Duration = Duration::from_millis(100);
const SLOWER: u64 = 4;

/// What this node has measured.
pub(super) struct Measures<'a> {
    /// With the measures of this moment.
    pub(super) own: &'a Report,
    /// Of the other nodes that run.
    pub(super) others: &'a [&'a Report],
    pub(super) disk_waiting: Duration,
    pub(super) is_cut_off: bool,
    pub(super) is_catalog_fresh: bool,
    pub(super) has_diverged: bool,
}

impl Measures<'_> {
    pub(super) fn symptoms(&self) -> BTreeSet<Cause> {
        let is_lagging = self.others.iter().any(|it| it.lagging_nodes.contains(&self.own.node));
        let found = [
            (Cause::CutOff, self.is_cut_off),
            (Cause::DiskStalled, self.disk_waiting >= STALL),
            (Cause::SlowDisk, self.is_slow(|report| report.sync_micros)),
            (Cause::SlowLinks, self.is_slow(|report| report.round_trip_micros)),
            (Cause::StaleCatalog, !self.is_catalog_fresh && self.has_better()),
            (Cause::Lagging, is_lagging),
            (Cause::Diverged, self.has_diverged),
        ];
        let found = found.into_iter().filter_map(|(cause, is_so)| is_so.then_some(cause));
        found.chain(self.blamed_links().map(Cause::LinkCut)).collect()
    }

    /// Whether another node can serve clients.
    pub(super) fn has_better(&self) -> bool {
        self.others.iter().any(|report| report.can_serve)
    }

    /// Whether clients of this node suffer from a symptom, even if it leads nothing.
    pub(super) fn bars_serving(&self, cause: Cause) -> bool {
        match cause {
            Cause::CutOff | Cause::DiskStalled | Cause::SlowLinks | Cause::StaleCatalog => true,
            Cause::LinkCut(peer) => self.others.iter().any(|it| it.node == peer.get() && it.leads),
            Cause::Silent | Cause::SlowDisk | Cause::Lagging | Cause::Diverged => false,
        }
    }

    /// Against the median of the others, and the slower of two in the middle.
    fn is_slow(&self, time: fn(&Report) -> u64) -> bool {
        let mut others: Vec<_> = self.others.iter().map(|report| time(report)).collect();
        others.sort_unstable();
        let limit = |usual: &u64| usual.saturating_mul(SLOWER).max(micros(SLOW));
        others.get(others.len() / 2).is_some_and(|usual| time(self.own) > limit(usual))
    }

    /// The other ends of cut links that have no more of them than this node.
    fn blamed_links(&self) -> impl Iterator<Item = NodeId> {
        let is_cut = |one: &Report, other: &Report| {
            one.missed.contains(&other.node) || other.missed.contains(&one.node)
        };
        let cut_links = move |of: &Report| {
            self.others.iter().chain([&self.own]).filter(|other| is_cut(of, other)).count()
        };
        let own_cut_links = cut_links(self.own);
        let peers = self.others.iter().filter(move |peer| is_cut(self.own, peer));
        peers.filter(move |peer| cut_links(peer) <= own_cut_links).map(|it| NodeId::new(it.node))
    }
}

/// Whether the clients of other nodes suffer from a symptom while this one leads.
pub(super) const fn bars_leading(cause: Cause) -> bool {
    matches!(cause, Cause::DiskStalled | Cause::SlowDisk | Cause::SlowLinks | Cause::LinkCut(_))
}

/// For how long a symptom has to last to be a trouble.
pub(super) const fn hold(cause: Cause) -> Duration {
    match cause {
        // These have lasted already.
        Cause::Silent | Cause::DiskStalled | Cause::Lagging | Cause::Diverged => Duration::ZERO,
        Cause::CutOff | Cause::LinkCut(_) | Cause::StaleCatalog => Duration::from_secs(3),
        Cause::SlowDisk | Cause::SlowLinks => Duration::from_secs(5),
    }
}
