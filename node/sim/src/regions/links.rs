//! The links between regions: requests and answers come late or not at all, and requests come twice.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use bytes::Bytes;
use stator_catalog::Catalog;
use stator_model::{ClusterId, RemoteCluster};
use tokio::sync::oneshot;

use crate::invariants::regions::Acknowledged;
use crate::invariants::transactions::Effects;
use crate::plan::Weather;
use crate::random::Random;

/// Requests that are kept to arrive once more, at most.
const KEPT: usize = 60;

/// What the nodes of a region hand to the run.
pub enum Report {
    /// A request to another region.
    Request(RemoteCluster, Bytes, Reply),
    /// The answer to a request of the region at this place.
    Answer(usize, Bytes, Reply),
    /// A catalog that a node shows.
    Catalog(Arc<Catalog>),
    /// An entry that a node is about to apply.
    Entry(Effects),
    /// A client has got its success.
    Acknowledged(Acknowledged),
    /// A line for the trace.
    Line(String),
}

/// Where an answer is waited for. If it is dropped, the connection has ended.
pub type Reply = oneshot::Sender<Bytes>;

/// What all nodes of a region have in common.
pub struct Port {
    /// The name of the region.
    pub region: &'static str,
    reports: Mutex<Vec<Report>>,
}

impl Port {
    /// That of this region.
    pub fn new(region: &'static str) -> Arc<Self> {
        Arc::new(Self { region, reports: Mutex::default() })
    }

    /// Hands something to the run.
    pub fn report(&self, report: Report) {
        self.reports.lock().unwrap_or_else(PoisonError::into_inner).push(report);
    }

    /// Asks another region.
    pub fn ask(&self, remote: &RemoteCluster, bytes: Bytes) -> oneshot::Receiver<Bytes> {
        let (reply, answer) = oneshot::channel();
        self.report(Report::Request(remote.clone(), bytes, reply));
        answer
    }

    pub(crate) fn take(&self) -> Vec<Report> {
        std::mem::take(&mut self.reports.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

/// A request of one cluster to another.
#[derive(Clone)]
pub(super) struct Request {
    pub(super) sender: ClusterId,
    pub(super) receiver: ClusterId,
    pub(super) bytes: Bytes,
}

pub(super) enum Payload {
    Request(Request),
    Answer(Bytes),
    /// The caller learns that there will be no answer.
    Broken,
}

/// Something on its way, from the region at one place to that at another.
pub(super) struct Packet {
    pub(super) way: (usize, usize),
    pub(super) payload: Payload,
    pub(super) reply: Reply,
}

/// See the module.
pub(super) struct Links {
    weather: Weather,
    random: Random,
    /// By when they are due, and by number.
    packets: BTreeMap<(u64, u64), Packet>,
    sent: u64,
    /// Ways on which nothing passes until then.
    cuts: BTreeMap<(usize, usize), u64>,
    kept: Vec<((usize, usize), Request)>,
}

impl Links {
    pub(super) fn new(weather: Weather, random: Random) -> Self {
        let (packets, cuts) = (BTreeMap::new(), BTreeMap::new());
        Self { weather, random, packets, sent: 0, cuts, kept: Vec::new() }
    }

    pub(super) fn send(&mut self, packet: Packet, time: u64) {
        let is_cut = self.cuts.get(&packet.way).is_some_and(|until| time < *until);
        if is_cut || self.random.chance(self.weather.lost, 1_000) {
            // Mostly the caller finds out by its own timeout.
            let due = time + if self.random.chance(1, 2) { self.random.below(50) } else { 10_000 };
            return self.put(Packet { payload: Payload::Broken, ..packet }, due);
        }
        if let Payload::Request(request) = &packet.payload {
            if self.random.chance(self.weather.doubled, 1_000) {
                let due = time + self.random.below(8_000);
                self.repeat((packet.way, request.clone()), due);
            }
            self.keep((packet.way, request.clone()));
        }
        let due = time + self.weather.delay(&mut self.random);
        self.put(packet, due);
    }

    /// Keeps a sample of all requests.
    fn keep(&mut self, request: ((usize, usize), Request)) {
        if self.kept.len() < KEPT {
            return self.kept.push(request);
        }
        let (at, replaces) = (self.random.place(KEPT), self.random.chance(1, 4));
        self.kept
            .get_mut(at)
            .filter(|_| replaces)
            .into_iter()
            .zip([request])
            .for_each(|(kept, new)| *kept = new);
    }

    /// Has all requests that are kept arrive once more, in any order, within so many milliseconds.
    pub(super) fn repeat_kept(&mut self, time: u64, within: u64) {
        for request in std::mem::take(&mut self.kept) {
            let due = time + self.random.below(within);
            self.repeat(request, due);
        }
    }

    fn repeat(&mut self, (way, request): ((usize, usize), Request), due: u64) {
        let (reply, _) = oneshot::channel();
        self.put(Packet { way, payload: Payload::Request(request), reply }, due);
    }

    fn put(&mut self, packet: Packet, due: u64) {
        self.sent += 1;
        self.packets.insert((due, self.sent), packet);
    }

    /// When the next packet is due.
    pub(super) fn wakes_at(&self) -> u64 {
        self.packets.keys().next().map_or(u64::MAX, |(due, _)| *due)
    }

    /// Takes out a packet that is due.
    pub(super) fn take(&mut self, time: u64) -> Option<Packet> {
        Some(self.packets.first_entry().filter(|first| first.key().0 <= time)?.remove())
    }

    /// Cuts a link, one way.
    pub(super) fn cut(&mut self, way: (usize, usize), until: u64) {
        self.cuts.insert(way, until);
    }

    /// Everything passes again, and nothing is late. What is lost stays so.
    pub(super) fn heal(&mut self) {
        self.weather = Weather { slowest: self.weather.slowest.min(20), ..Weather::CALM };
        self.cuts.clear();
    }
}
