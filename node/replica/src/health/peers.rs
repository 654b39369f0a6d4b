//! What has come from the other nodes: when, how fast, and their latest reports.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use stator_model::NodeId;

use super::recent::{Recent, micros};
use super::report::{HealthMessage, Report};

/// After so long without a message a node is missed, and its report is too old. Times the rounds that it takes to greet all.
const PATIENCE: Duration = Duration::from_secs(2);
/// A node that has never sent anything may still be looking for this one in DNS.
const FIRST_PATIENCE: Duration = Duration::from_secs(60);
/// So many nodes are listed in a report, and so many reports are passed on in a message, at most.
pub(super) const LISTED: usize = 32;

/// See the module.
#[derive(Debug)]
pub(super) struct Peers {
    all: BTreeMap<NodeId, Peer>,
    patience: Duration,
}

#[derive(Debug)]
struct Peer {
    known_since: Duration,
    received: Option<Duration>,
    /// Its last stamp, and when that has arrived.
    stamp: Option<(u64, Duration)>,
    round_trips: Recent,
    /// With the time at which the node has sent it, about.
    report: Option<(Report, Duration)>,
}

impl Peers {
    pub(super) const fn new() -> Self {
        Self { all: BTreeMap::new(), patience: PATIENCE }
    }

    /// These are the other nodes from now on.
    pub(super) fn follow(&mut self, nodes: &BTreeSet<NodeId>, rounds: u32, now: Duration) {
        self.patience = PATIENCE * rounds;
        self.all.retain(|id, _| nodes.contains(id));
        for id in nodes {
            self.all.entry(*id).or_insert_with(|| Peer {
                known_since: now,
                received: None,
                stamp: None,
                round_trips: Recent::default(),
                report: None,
            });
        }
    }

    pub(super) fn ids(&self) -> impl ExactSizeIterator<Item = NodeId> {
        self.all.keys().copied()
    }

    /// Any message has arrived.
    pub(super) fn receive(&mut self, from: NodeId, at: Duration, health: Option<HealthMessage>) {
        let Some(peer) = self.all.get_mut(&from) else { return };
        peer.received = peer.received.max(Some(at));
        let Some(HealthMessage { stamp, echo, reports }) = health else { return };
        peer.stamp = Some((stamp, at));
        if let Some(round_trip) = at.checked_sub(Duration::from_micros(echo)).filter(|_| echo > 0) {
            peer.round_trips.add(round_trip, at);
        }
        for report in reports {
            let sent = at.saturating_sub(Duration::from_micros(report.age_micros));
            if let Some(peer) = self.all.get_mut(&NodeId::new(report.node))
                && peer.report.as_ref().is_none_or(|(_, before)| *before <= sent)
            {
                peer.report = Some((report, sent));
            }
        }
    }

    /// The message for a node, with the reports that it would not get otherwise.
    pub(super) fn message(&self, to: NodeId, own: &Report, now: Duration) -> HealthMessage {
        let missed = self.report(to, now).map_or(&[][..], |report| &report.missed);
        let passed_on = missed.iter().take(LISTED).filter_map(|id| {
            let (report, sent) = self.dated_report(NodeId::new(*id), now)?;
            Some(Report { age_micros: micros(now.saturating_sub(*sent)), ..report.clone() })
        });
        let stamp = self.all.get(&to).and_then(|peer| peer.stamp);
        let echo =
            stamp.map_or(0, |(stamp, at)| stamp.saturating_add(micros(now.saturating_sub(at))));
        let reports = [own.clone()].into_iter().chain(passed_on).collect();
        HealthMessage { stamp: micros(now), echo, reports }
    }

    /// Whether a node is of a version that knows reports.
    pub(super) fn has_ever_reported(&self, node: NodeId) -> bool {
        self.all.get(&node).is_some_and(|peer| peer.report.is_some())
    }

    /// The report of a node, if it is recent. Then the node runs.
    pub(super) fn report(&self, node: NodeId, now: Duration) -> Option<&Report> {
        self.dated_report(node, now).map(|(report, _)| report)
    }

    pub(super) fn reports(&self, now: Duration) -> impl Iterator<Item = &Report> {
        self.ids().filter_map(move |node| self.report(node, now))
    }

    fn dated_report(&self, node: NodeId, now: Duration) -> Option<&(Report, Duration)> {
        self.all.get(&node)?.report.as_ref().filter(|(_, sent)| now < *sent + self.patience)
    }

    /// Whether a message of this node has arrived recently.
    pub(super) fn is_received(&self, node: NodeId, now: Duration) -> bool {
        self.received(node).is_some_and(|at| now < at + self.patience)
    }

    /// Whether two of its greetings have not come. That is known before a leader here has lost its quorum, and clients try again.
    pub(super) fn is_quiet(&self, node: NodeId, now: Duration) -> bool {
        self.all.contains_key(&node)
            && self.received(node).is_none_or(|at| now >= at + self.patience / 4)
    }

    fn received(&self, node: NodeId) -> Option<Duration> {
        self.all.get(&node)?.received
    }

    /// The nodes from which messages should arrive, and do not.
    pub(super) fn missed(&self, now: Duration) -> impl Iterator<Item = NodeId> {
        let is_expected =
            move |peer: &Peer| peer.received.is_some() || now >= peer.known_since + FIRST_PATIENCE;
        let expected = self.all.iter().filter(move |(_, peer)| is_expected(peer));
        expected.map(|(id, _)| *id).filter(move |id| !self.is_received(*id, now))
    }

    /// To the nearest nodes that are a majority of those that run, with this one.
    pub(super) fn round_trip(&self, now: Duration) -> Duration {
        let received = self.all.iter().filter(|(id, _)| self.is_received(**id, now));
        let mut times: Vec<_> =
            received.filter_map(|(_, peer)| peer.round_trips.median()).collect();
        times.sort_unstable();
        times.get(times.len().saturating_sub(1) / 2).copied().unwrap_or_default()
    }
}
