//! Follows the symptoms of this node over time, and decides whether it is fit to lead and able to serve.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use stator_model::{LogIndex, NodeId, UnixMillis, planted};

use super::peers::{LISTED, Peers};
use super::recent::{Recent, micros};
use super::report::{HealthMessage, Report};
use super::symptoms::{Measures, bars_leading, hold};
use super::{Cause, DiskPace, Health, NodeHealth, Trouble};
use crate::event::Now;

/// A longer time between two looks was a pause of this process. What it has missed says nothing about its links.
const PAUSE: Duration = Duration::from_secs(2);
/// A node is unable after so long with a symptom that bars serving. The handover for a cut link comes before.
const UNABLE_AFTER: Duration = Duration::from_secs(6);
const ABLE_AFTER: Duration = Duration::from_secs(2);
/// For so long a node gets no leadership back after it was unfit. Each relapse doubles that.
const FIRST_PROBATION: Duration = Duration::from_secs(60);
const LONGEST_PROBATION: Duration = Duration::from_secs(30 * 60);
/// A leader that is contradicted sends again sooner.
const DIVERGED_FOR: Duration = Duration::from_secs(5);

/// What the groups of this node show.
#[derive(Debug, Default)]
pub(crate) struct Local {
    /// The other nodes.
    pub(crate) nodes: BTreeSet<NodeId>,
    /// How many rounds it takes to greet them.
    pub(crate) rounds: u32,
    pub(crate) leads: bool,
    pub(crate) is_majority_alone: bool,
    pub(crate) is_catalog_fresh: bool,
    pub(crate) catalog_index: LogIndex,
    /// For each partition that is led here and has voters that lag, their nodes.
    pub(crate) lagging: Vec<Vec<NodeId>>,
}

/// See the module.
pub(crate) struct Monitor {
    here: NodeId,
    peers: Peers,
    disk_waiting: Duration,
    syncs: Recent,
    diverged_at: Option<Duration>,
    looked: Duration,
    /// When each symptom began.
    symptoms: BTreeMap<Cause, Now>,
    silent: BTreeMap<NodeId, UnixMillis>,
    service: Service,
    probation: Option<Probation>,
    is_unfit: bool,
    own: Report,
    shared: Arc<Health>,
}

/// Whether this node takes requests.
#[derive(Clone, Copy)]
enum Service {
    Able,
    /// It has had a reason not to since then.
    Failing(Duration),
    /// With when it last had one.
    Unable(Trouble, Duration),
}

#[derive(Clone, Copy)]
struct Probation {
    last_unfit: Duration,
    length: Duration,
}

impl Monitor {
    pub(crate) fn new(here: NodeId) -> Self {
        Self {
            here,
            peers: Peers::new(),
            disk_waiting: Duration::ZERO,
            syncs: Recent::default(),
            diverged_at: None,
            looked: Duration::ZERO,
            symptoms: BTreeMap::new(),
            silent: BTreeMap::new(),
            service: Service::Able,
            probation: None,
            is_unfit: false,
            own: Report::default(),
            shared: Arc::default(),
        }
    }

    pub(crate) fn shared(&self) -> Arc<Health> {
        Arc::clone(&self.shared)
    }

    pub(crate) fn set_disk_pace(&mut self, DiskPace { waiting, last_sync }: DiskPace) {
        self.disk_waiting = waiting;
        self.syncs.add(last_sync, self.looked);
    }

    /// Any message of another node has arrived.
    pub(crate) fn receive(&mut self, from: NodeId, at: Duration, health: Option<HealthMessage>) {
        self.peers.receive(from, at, health);
    }

    /// The log of a replica here has contradicted its leader.
    pub(crate) const fn diverged(&mut self, at: Duration) {
        self.diverged_at = Some(at);
    }

    pub(crate) fn message(&self, to: NodeId, now: Duration) -> HealthMessage {
        self.peers.message(to, &self.own, now)
    }

    pub(crate) fn has_ever_reported(&self, node: NodeId) -> bool {
        self.peers.has_ever_reported(node)
    }

    /// Whether others should lead in place of this node.
    pub(crate) fn is_unfit(&self) -> bool {
        self.is_unfit && !planted!(UnfitLeads)
    }

    /// Whether another node may take over in an emergency. One of an older version is judged only by its greetings.
    pub(crate) fn can_lead(&self, node: NodeId) -> bool {
        let report = self.peers.report(node, self.looked);
        report.map_or(!self.has_ever_reported(node), |report| {
            report.can_lead || planted!(HandsOverToUnfit)
        })
    }

    /// Whether it may get leadership back that is well where it is.
    pub(crate) fn is_proven(&self, node: NodeId) -> bool {
        let report = self.peers.report(node, self.looked);
        self.can_lead(node) && report.is_none_or(|report| !report.is_on_probation)
    }

    /// To be called with each round of greetings.
    pub(crate) fn look(&mut self, local: &Local, now: Now) {
        if now.running > std::mem::replace(&mut self.looked, now.running) + PAUSE {
            self.symptoms.clear();
            if let Service::Failing(_) = self.service {
                self.service = Service::Able;
            }
        }
        self.peers.follow(&local.nodes, local.rounds, now.running);
        self.note_silence(now);
        let own = self.measure(local, now.running);
        let others: Vec<_> = self.peers.reports(now.running).collect();
        let is_received = |node| self.peers.is_received(node, now.running);
        let measures = Measures {
            own: &own,
            others: &others,
            disk_waiting: self.disk_waiting,
            is_cut_off: !local.is_majority_alone && !self.peers.ids().any(is_received),
            is_catalog_fresh: local.is_catalog_fresh,
            has_diverged: self.diverged_at.is_some_and(|at| now.running < at + DIVERGED_FOR),
        };
        let began = |cause| (cause, self.symptoms.get(&cause).copied().unwrap_or(now));
        self.symptoms = measures.symptoms().into_iter().map(began).collect();
        let barrier = self.symptoms.iter().find(|(cause, _)| measures.bars_serving(**cause));
        let barrier = barrier.map(|(cause, began)| Trouble { cause: *cause, since: began.wall });
        // A node without links cannot know whether another does better, and can do nothing for its clients.
        let reason = barrier.filter(|it| {
            it.cause == Cause::CutOff || measures.has_better() || planted!(UnableWithoutBetter)
        });
        let reason = reason.filter(|_| !planted!(StaysReady));
        self.service = self.service.next(reason, now.running);
        let has_lasted =
            |(cause, began): &(&Cause, &Now)| now.running >= began.running + hold(**cause);
        let lasting = self.symptoms.iter().filter(has_lasted);
        let troubles: Vec<_> =
            lasting.map(|(cause, began)| Trouble { cause: *cause, since: began.wall }).collect();
        self.judge_fitness(troubles.iter().any(|it| bars_leading(it.cause)), now.running);
        self.own = Report {
            troubles: troubles.into_iter().take(LISTED).map(Into::into).collect(),
            unable: self.service.reason().map(Into::into),
            can_serve: barrier.is_none()
                && local.is_catalog_fresh
                && self.service.reason().is_none(),
            can_lead: !self.symptoms.keys().any(|cause| bars_leading(*cause)),
            is_on_probation: self
                .probation
                .is_some_and(|it| now.running < it.last_unfit + it.length),
            ..own
        };
        let nodes = self.peers.ids().chain([self.here]).map(|node| (node, self.health_of(node)));
        self.shared.set(nodes.collect(), self.own.unable.is_some());
    }

    fn note_silence(&mut self, now: Now) {
        let is_silent = |node: &NodeId| {
            !planted!(MissingReportIsGreen)
                && !self.peers.is_received(*node, now.running)
                && self.peers.report(*node, now.running).is_none()
        };
        let since = |node| (node, self.silent.get(&node).copied().unwrap_or(now.wall));
        self.silent = self.peers.ids().filter(is_silent).map(since).collect();
    }

    /// The report of this node, without verdicts.
    fn measure(&self, local: &Local, now: Duration) -> Report {
        // The partitions of a node that does not work are counted by that.
        let works = |node: &NodeId| self.health_of(*node).has_working_replicas();
        let lagging = || local.lagging.iter().filter(|nodes| nodes.iter().all(works));
        let lagging_nodes: BTreeSet<_> = lagging().flatten().map(|node| node.get()).collect();
        Report {
            node: self.here.get(),
            missed: self.peers.missed(now).take(LISTED).map(NodeId::get).collect(),
            sync_micros: micros(self.syncs.median().unwrap_or_default()),
            round_trip_micros: micros(self.peers.round_trip(now)),
            leads: local.leads,
            catalog_index: local.catalog_index.get(),
            lagging_nodes: lagging_nodes.into_iter().take(LISTED).collect(),
            lagging_partitions: lagging().count() as u64,
            ..Report::default()
        }
    }

    fn judge_fitness(&mut self, is_unfit: bool, now: Duration) {
        if is_unfit {
            let length = match self.probation {
                Some(Probation { length, .. }) if self.is_unfit => length,
                Some(last) if now < last.last_unfit + last.length + LONGEST_PROBATION => {
                    LONGEST_PROBATION.min(2 * last.length)
                }
                Some(_) | None => FIRST_PROBATION,
            };
            self.probation = Some(Probation { last_unfit: now, length });
        }
        self.is_unfit = is_unfit;
    }

    fn health_of(&self, node: NodeId) -> NodeHealth {
        let is_quiet = self.peers.is_quiet(node, self.looked);
        let report =
            if node == self.here { Some(&self.own) } else { self.peers.report(node, self.looked) };
        let Some(report) = report else {
            let silence =
                self.silent.get(&node).map(|since| Trouble { cause: Cause::Silent, since: *since });
            let troubles = silence.into_iter().collect();
            return NodeHealth { troubles, is_out_of_reach: is_quiet, ..NodeHealth::default() };
        };
        let troubles: Vec<_> =
            report.troubles.iter().filter_map(|trouble| trouble.known()).collect();
        let is_stalled = troubles.iter().any(|trouble| trouble.cause == Cause::DiskStalled);
        NodeHealth {
            is_out_of_reach: is_quiet || is_stalled || report.missed.contains(&self.here.get()),
            troubles,
            unable: report.unable.and_then(|trouble| trouble.known()),
            catalog_index: Some(LogIndex::new(report.catalog_index)),
            lagging_partitions: report.lagging_partitions,
        }
    }
}

impl Service {
    fn next(self, reason: Option<Trouble>, now: Duration) -> Self {
        let is_cut_off = |trouble: &Trouble| trouble.cause == Cause::CutOff;
        match (self, reason) {
            // With its first link it is like a node that starts.
            (Self::Unable(last, _), _)
                if is_cut_off(&last) && !reason.as_ref().is_some_and(is_cut_off) =>
            {
                Self::Able
            }
            (Self::Unable(_, last), None) if now < last + ABLE_AFTER => self,
            (_, None) => Self::Able,
            (Self::Able, Some(_)) => Self::Failing(now),
            (Self::Failing(since), Some(_)) if now < since + UNABLE_AFTER => self,
            (Self::Failing(_) | Self::Unable(..), Some(reason)) => Self::Unable(reason, now),
        }
    }

    const fn reason(self) -> Option<Trouble> {
        if let Self::Unable(reason, _) = self { Some(reason) } else { None }
    }
}
