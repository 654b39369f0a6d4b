//! The world: nodes, their clients, clocks and deaths and the network between them, in one thread.
//!
//! ```text
//!              ┌──── a node dies, loses what a crash takes, starts again ◄───┐
//!              ▼                                                             │
//!   start ─► live: one thread, client or message at a time, as drawn (turns) ┘
//!                 │ after the last death
//!                 ▼
//!            settle ─► read everything ─► power loss ─► settle ─► read everything ─► check (rest)
//! ```

mod ailing;
mod archive;
mod busy;
mod calls;
mod days;
mod features;
mod limping;
mod lists;
mod messages;
mod own;
mod put_back;
mod region;
mod rest;
mod short;
mod steps;
mod summary;
mod transactions;
mod triggers;
mod trouble;
mod turns;
mod weights;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use stator_model::{NodeId, UnixMillis};
use stator_operation::feed::Feed;
use stator_protocol::ErrorCode;

use self::archive::Archived;
use self::limping::Limp;
use self::lists::{ListClient, ListRequest};
use self::region::Region;
pub use self::region::Went;
pub use self::summary::Summary;
use self::weights::Weights;
use crate::client::{self, Call};
use crate::history::History;
use crate::invariants::transactions::Log;
use crate::invariants::{agreement, epochs, jobs, members, names, registers, staleness};
use crate::linear::Moment;
use crate::network::Network;
use crate::node::Node;
use crate::plan::{Doom, Loss, Plan, Weather};
use crate::process::Death;
use crate::random::Random;
use crate::trace::Trace;
use crate::tuning::Tuning;
use crate::violation::{Verdict, Violation};

/// See the module.
pub struct World<'a> {
    plan: &'a Plan,
    random: Random,
    trace: Trace,
    moment: Moment,
    /// True milliseconds since the run began.
    time: u64,
    cluster: [u8; 16],
    nodes: Vec<Node>,
    network: Network,
    weather: Weather,
    weights: Weights,
    clients: Vec<Client>,
    list_clients: Vec<ListClient>,
    list_requests: Vec<ListRequest>,
    /// The node that was last struck after a step of a transaction. Clients of lists like to ask it.
    struck: Option<usize>,
    tuning: Arc<Tuning>,
    history: History,
    log: Log,
    agreement: agreement::Watch,
    members: members::Watch,
    names: names::Watch,
    epochs: epochs::Watch,
    staleness: staleness::Watch,
    jobs: jobs::Watch,
    /// Whether there is room for more partitions.
    may_split: bool,
    /// `None`: no table is archived.
    archived: Option<Archived>,
    /// `None`: there is no other cluster.
    region: Option<Region>,
    /// Nodes that were away, and since when.
    away: BTreeSet<(NodeId, UnixMillis)>,
    writes: u64,
    flights: u64,
    /// Feeds that arrive once more at the end.
    late_feeds: Vec<Feed>,
    /// How many nodes may still be doomed.
    dooms: u64,
    limp: Option<Limp>,
    /// When the next thing goes wrong between nodes.
    trouble_at: u64,
    /// Nothing goes wrong any more, and clients ask for nothing new.
    is_calm: bool,
    /// Its disks were put back, so nothing is uploaded any more.
    is_past: bool,
    /// All nodes know the same.
    at_rest: bool,
    /// A node did not get to the end of what it has to do by itself.
    has_more: bool,
    /// What the last answer was, if it was an error.
    last_error: Option<ErrorCode>,
    summary: Summary,
}

#[derive(Default)]
struct Client {
    call: Option<(usize, Call)>,
    /// It hangs up then: clients of a cluster do not wait for one node for ever.
    waits_until: u64,
    asks_at: u64,
    /// When its call began.
    began: u64,
    /// A name that it found to be no table: it makes one, as often as not.
    missed: Option<u64>,
}

/// A process has died.
struct Fallen {
    at: usize,
    death: Death,
}

impl From<Violation> for Fallen {
    fn from(violation: Violation) -> Self {
        Self { at: 0, death: Death::Violation(violation) }
    }
}

impl<'a> World<'a> {
    /// The world of this plan, before anything happened.
    pub fn new(plan: &'a Plan, trace: Trace) -> Self {
        let mut random = Random::new(plan.seed);
        let cluster = random.secret();
        let list_clients = plan.transactions.map_or(0, |it| it.clients);
        Self {
            plan,
            trace,
            moment: 0,
            time: 0,
            cluster,
            nodes: (0..plan.nodes).map(|place| Node::new(place, plan, &mut random)).collect(),
            network: Network::default(),
            weather: plan.weather,
            weights: Weights::even(),
            clients: (0..plan.clients).map(|_| Client::default()).collect(),
            list_clients: (0..list_clients).map(|_| ListClient::default()).collect(),
            list_requests: Vec::new(),
            struck: None,
            tuning: Arc::new(Tuning::new(plan)),
            history: History::default(),
            log: Log::default(),
            agreement: agreement::Watch::default(),
            members: members::Watch::default(),
            names: names::Watch::default(),
            epochs: epochs::Watch::default(),
            staleness: staleness::Watch::default(),
            archived: plan.archive.map(|archive| Archived::new(archive, cluster, &mut random)),
            jobs: jobs::Watch::default(),
            may_split: true,
            region: None,
            away: BTreeSet::new(),
            writes: 0,
            flights: 0,
            late_feeds: Vec::new(),
            dooms: plan.lives,
            limp: None,
            trouble_at: 0,
            is_calm: false,
            is_past: false,
            at_rest: false,
            has_more: false,
            last_error: None,
            summary: Summary::default(),
            random,
        }
    }

    /// Lives and dies as planned, then checks everything.
    ///
    /// # Errors
    /// The first violation.
    pub fn run(mut self) -> Result<Summary, Violation> {
        if self.plan.archive.is_some_and(|it| it.puts_disks_back) {
            self.put_disks_back()?;
            let archive = self.archived.map(|it| it.watch.figures).unwrap_or_default();
            return Ok(Summary { archive, ..self.summary });
        }
        if self.plan.formed {
            self.form()?;
        }
        if let Some(days) = self.plan.archive.and_then(|it| it.days) {
            return self.live_for(days).map(|()| self.summary);
        }
        if self.plan.limps { self.limp() } else { self.live() }?;
        if self.plan.clock_steps {
            self.set_clocks_right();
        }
        for loss in [Some(Loss::Power), None] {
            self.rest()?;
            self.check_archive(loss.is_none())?;
            if let Some(loss) = loss {
                (0..self.nodes.len()).for_each(|at| self.crash(at, loss));
            }
        }
        if self.plan.clock_steps && self.plan.seed.is_multiple_of(8) {
            self.correct_clocks()?;
        }
        self.check_transactions()?;
        self.names.forget_refused(&mut self.history);
        names::hold(&self.history)?;
        self.summary.undecided = registers::hold(&self.history)?;
        staleness::hold(&self.history, self.has_peers().then_some(staleness::OLDEST))?;
        self.summary.steps = self.moment;
        self.summary.millis = self.time;
        self.summary.answered = self.history.answered;
        self.summary.unknown = self.history.unknown;
        self.summary.updated = self.history.updated;
        self.summary.refused = self.history.refused;
        self.summary.held_up = self.history.held_up;
        self.summary.terms = self.agreement.terms();
        self.summary.away = u64::try_from(self.away.len()).unwrap_or(u64::MAX);
        Ok(self.summary)
    }

    /// Tells the nodes and the bucket how late it is.
    fn set_times(&self) {
        self.tuning.receiver().now = Duration::from_millis(self.time);
        self.nodes.iter().for_each(|node| node.set_time(self.time));
        self.archived.iter().for_each(|it| it.stores.bucket.set_time(self.time));
    }

    /// Whether the cluster has several nodes.
    fn has_peers(&self) -> bool {
        self.nodes.len() > 1
    }

    /// Whether anything goes on while a node is down: other nodes, or other clusters.
    fn is_one_of_several(&self) -> bool {
        self.has_peers() || self.region.is_some()
    }

    /// Lets nodes live and die. One that is alone dies as often as planned; several live for as many steps
    /// as planned, in which some of them die.
    fn live(&mut self) -> Verdict {
        let end = self.moment + self.plan.steps;
        loop {
            let is_over = match self.has_peers() {
                true => self.moment >= end,
                false => self.dooms == 0 && self.nodes.iter().all(|node| node.process.is_none()),
            };
            if is_over {
                return Ok(());
            }
            for at in 0..self.nodes.len() {
                self.begin_life(at)?;
                self.end_life(at)?;
            }
            if self.has_peers() {
                self.trouble();
            }
            if self.plan.splits.is_some_and(|steps| self.random.chance(1, steps)) {
                self.split();
            }
            self.step_clocks()?;
            self.trouble_archive()?;
            self.ask_for_job();
            self.ail();
            self.declare_trigger();
            let turn = self.draw_turn();
            match self.take_turn(turn, true) {
                Ok(()) => self.stopped_if_hit()?,
                Err(Fallen { at, death }) => self.bury(at, Some(death))?,
            }
        }
    }

    /// Starts the node's next process, if that is due.
    fn begin_life(&mut self, at: usize) -> Verdict {
        self.let_in(at);
        let Some(node) = self.nodes.get(at) else { return Ok(()) };
        if node.process.is_some() || self.time < node.starts_at || !node.is_member() {
            return Ok(());
        }
        // One of several may also be doomed at any time later: see `trouble`.
        let is_doomed = self.dooms > 0 && (!self.is_one_of_several() || self.random.chance(1, 4));
        let doom = is_doomed.then(|| self.plan.doom(&mut self.random));
        if !is_doomed && !self.is_one_of_several() {
            return Ok(());
        }
        self.dooms -= u64::from(is_doomed);
        self.trace.note(format_args!("--- n{} begins a life that ends with {doom:?}", at + 1));
        match self.start(at, doom) {
            Ok(()) => {
                let weights = Weights::drawn(&mut self.random, self.plan);
                if let Some(node) = self.nodes.get_mut(at) {
                    node.pace = weights.actors;
                }
                self.weights = weights;
                Ok(())
            }
            Err(death) => self.bury(at, Some(death)),
        }
    }

    /// A node that the catalog names is part of the cluster from then on. Returns whether that is new.
    fn let_in(&mut self, at: usize) -> bool {
        let Some(id) = self.nodes.get(at).filter(|node| !node.is_member()).map(|node| node.id)
        else {
            return false;
        };
        let mut catalogs =
            self.nodes.iter().filter_map(|node| Some(&node.process.as_ref()?.picture.catalog));
        let Some(replica) = catalogs.find_map(|catalog| Some(catalog.node(id)?.replica)) else {
            return false;
        };
        if let Some(node) = self.nodes.get_mut(at) {
            node.join(replica);
        }
        self.trace.note(format_args!("{} n{} joins as {replica}", self.moment, at + 1));
        self.summary.joined += 1;
        true
    }

    fn start(&mut self, at: usize, doom: Option<(Doom, Loss)>) -> Result<(), Death> {
        let stores = self.archived.as_ref().map(|it| Arc::clone(&it.stores));
        let (cluster, when) = ((self.cluster, self.plan), (self.time, self.moment));
        let port = self.region.as_ref().map(|it| Arc::clone(&it.port));
        let shared = (stores, port, Arc::clone(&self.tuning));
        let Some(node) = self.nodes.get_mut(at) else { return Ok(()) };
        node.start(doom, cluster, shared, when, &mut self.random)?;
        self.trace.note(format_args!("{} n{} starts", self.moment, at + 1));
        Ok(())
    }

    /// Does to a node what the steps of its doom ask for.
    fn end_life(&mut self, at: usize) -> Verdict {
        let Some(node) = self.nodes.get_mut(at) else { return Ok(()) };
        let Some((doom, _)) = node.doom.filter(|_| node.process.is_some()) else { return Ok(()) };
        let age = self.moment - node.doomed_at;
        let last = match doom {
            Doom::Step(steps) => steps,
            Doom::Disk(_) | Doom::Moment(..) | Doom::Store(_) => self.plan.steps,
        };
        if age >= last {
            return self.bury(at, None);
        }
        if matches!(doom, Doom::Store(when) if age >= when) && !node.store_failed {
            node.engine.poison();
            node.store_failed = true;
        }
        Ok(())
    }

    /// Notes of what a process died, and takes from its machine what the crash takes.
    fn bury(&mut self, at: usize, death: Option<Death>) -> Verdict {
        let Some(node) = self.nodes.get(at) else { return Ok(()) };
        let (was_hit, loss) = (node.disk.hit(), node.doom.map_or(Loss::Process, |(_, loss)| loss));
        let cause = match death {
            None => "a step".to_owned(),
            Some(Death::Violation(violation)) => return Err(violation),
            Some(Death::Moment(moment)) => {
                self.summary.aimed += 1;
                format!("{moment:?}")
            }
            Some(Death::Failed { doing, causes }) => {
                if was_hit.is_none() && !node.store_failed {
                    return Err(Violation::new(
                        "stopped",
                        format!("without a fault the process could not {doing}: {causes}"),
                    ));
                }
                self.summary.aimed += u64::from(was_hit.is_some());
                was_hit.map_or_else(|| "the store".to_owned(), |(_, what)| what)
            }
        };
        self.trace.note(format_args!("{} n{} dies of {cause}", self.moment, at + 1));
        *self.summary.deaths.entry(cause).or_default() += 1;
        self.crash(at, loss);
        if self.is_one_of_several() {
            // Now and then the others go down with it.
            let (all, most) =
                (self.random.chance(1, 6), if self.random.chance(1, 3) { 8_000 } else { 500 });
            for other in 0..self.nodes.len() {
                if all && other != at {
                    self.crash(other, loss);
                }
                if let Some(node) = self.nodes.get_mut(other).filter(|node| node.process.is_none())
                {
                    node.starts_at = node.starts_at.max(self.time + self.random.below(most));
                }
            }
        }
        Ok(())
    }

    /// A process whose disk failed must have ended.
    fn stopped_if_hit(&self) -> Verdict {
        let running = self.nodes.iter().filter(|node| node.process.is_some());
        let hit = running.filter_map(|node| node.disk.hit()).next();
        hit.map_or(Ok(()), |(fault, what)| {
            let seen = format!("{what} met {fault:?}, and the process went on");
            Err(Violation::new("stopped", seen))
        })
    }

    fn crash(&mut self, at: usize, loss: Loss) {
        let Some(node) = self.nodes.get_mut(at) else { return };
        self.trace.note(format_args!("{} n{} crashes: {loss:?} is lost", self.moment, at + 1));
        self.summary.disk_operations += node.disk.operations();
        let (process, jobs) = node.crash(loss, self.time, &mut self.random);
        if let Some(process) = process {
            self.summary.longest_log = self.summary.longest_log.max(process.kept_bytes());
            self.summary.skipped += process.skipped;
            self.summary.fell_behind += process.fell_behind;
            self.summary.splits += process.splits;
        }
        for job in jobs {
            self.network.hang_up(job.caller, self.time, &mut self.random);
        }
        for client in &mut self.clients {
            if let Some((_, Call { ask, called, flight })) =
                client.call.take_if(|(on, _)| *on == at)
            {
                client::lost(&mut self.history, ask, called, flight.about);
            }
        }
        self.lose_list_requests(at);
        self.moment += 1;
    }

    fn unexpected(&self, death: Death) -> Violation {
        match death {
            Death::Violation(violation) => violation,
            Death::Moment(moment) => Violation::new("stopped", format!("died at {moment:?}")),
            Death::Failed { doing, causes } => Violation::new(
                "stopped",
                format!("without a fault the process could not {doing}: {causes}"),
            ),
        }
    }
}
