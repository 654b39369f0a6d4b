//! Two or three clusters with a global table: each is a [`World`], and all share one time and the links between them.
//!
//! ```text
//! form ─► trust, a table ─► live: clients write, the owner adds and removes regions, things go wrong
//!                             │
//!      check each cluster ◄─ converge ◄─ old requests once more ◄─ converge ◄─ heal
//! ```
//!
//! What must hold says [`invariants::regions`](crate::invariants::regions). The checks that watch a cluster run in each.

mod clients;
mod healing;
mod links;
mod owner;
mod trouble;

use std::sync::Arc;

use bytes::Bytes;
use stator_coordinator::{Environment as _, regions};
use stator_model::{RemoteCluster, TableDescription, TableStatus};

use self::links::{Links, Packet, Payload, Request};
pub use self::links::{Port, Reply, Report};
use crate::environment::Surroundings;
use crate::flight::{OwnTask, Purpose};
use crate::invariants::regions::{Figures, Model, NAME, TABLE};
use crate::plan::{Plan, RegionsPlan};
use crate::random::Random;
use crate::run::{Failure, caught};
use crate::trace::Trace;
use crate::violation::{Verdict, Violation, ensure};
use crate::world::{Went, World};

/// The names of the regions, by their places.
const NAMES: [&str; 3] = ["east", "west", "north"];
/// Turns of a run, at most: far more than any needs.
const TURNS: u64 = 3_000_000;

/// Makes the run of this seed.
///
/// # Errors
/// The first violation, or the panic that ended it.
pub fn run(seed: u64) -> Result<Figures, Box<Failure>> {
    traced(seed, &Trace::silent()).map(|(figures, _)| figures)
}

/// Makes the run of this seed and keeps what happened.
///
/// # Errors
/// The first violation, or the panic that ended it.
pub fn replay(seed: u64) -> Result<(Figures, Vec<String>), Box<Failure>> {
    traced(seed, &Trace::kept())
}

fn traced(seed: u64, trace: &Trace) -> Result<(Figures, Vec<String>), Box<Failure>> {
    let plan = RegionsPlan::drawn(seed);
    trace.note(format_args!("{plan:?}"));
    match caught(|| Run::new(&plan, trace.clone()).run()) {
        Ok(figures) => Ok((figures, trace.take_lines())),
        Err(violation) => {
            let (tests, trace) = ("regions_find_nothing", trace.take_lines());
            Err(Box::new(Failure { seed, tests, violation, trace }))
        }
    }
}

struct Run<'a> {
    plan: &'a RegionsPlan,
    random: Random,
    trace: Trace,
    /// True milliseconds since the run began.
    time: u64,
    turns: u64,
    regions: Vec<Region<'a>>,
    links: Links,
    model: Model,
    /// The number of the last write.
    writes: u64,
    /// The place of a region whose cluster is to be lost, and when.
    loss: Option<(usize, u64)>,
    figures: Figures,
}

struct Region<'a> {
    port: Arc<Port>,
    /// `None`: it is lost.
    world: Option<World<'a>>,
    /// The clusters that it may still get.
    plans: std::slice::Iter<'a, Plan>,
    /// It has nothing to do before, unless something arrives.
    wakes_at: u64,
}

impl Region<'_> {
    /// Has one of its nodes begin a task. Returns whether one does.
    fn begin(&mut self, task: impl FnOnce(Arc<Surroundings>) -> OwnTask) -> bool {
        self.wakes_at = 0;
        self.world.as_mut().is_some_and(|world| world.begin_task(task))
    }
}

impl<'a> Run<'a> {
    fn new(plan: &'a RegionsPlan, trace: Trace) -> Self {
        let mut random = Random::new(plan.seed);
        let region = |(name, plans): (_, &'a [Plan; 2])| Region {
            port: Port::new(name),
            world: None,
            plans: plans.iter(),
            wakes_at: 0,
        };
        Self {
            plan,
            time: 0,
            turns: 0,
            regions: NAMES.into_iter().zip(&plan.clusters).map(region).collect(),
            links: Links::new(plan.weather, random.fork()),
            model: Model::new(trace.clone()),
            writes: 0,
            loss: None,
            figures: Figures::default(),
            random,
            trace,
        }
    }

    fn run(mut self) -> Result<Figures, Violation> {
        self.form()?;
        self.live()?;
        self.heal()?;
        self.converge()?;
        self.repeat_requests()?;
        self.check()?;
        for world in self.regions.into_iter().filter_map(|region| region.world) {
            self.figures.add_cluster(&world.into_summary());
        }
        self.figures.add(self.model.figures());
        Ok(Figures { millis: self.time, ..self.figures })
    }

    /// Forms the clusters, has them trust each other, and makes the table in the first.
    fn form(&mut self) -> Verdict {
        let count = self.regions.len();
        (0..count).try_for_each(|at| self.make_cluster(at))?;
        let last = self.regions.last_mut().and_then(|region| region.world.as_mut());
        last.filter(|_| self.plan.behind > 0)
            .into_iter()
            .for_each(|it| it.set_behind(self.plan.behind));
        // Things go wrong already, and a node may be away for most of a minute.
        self.wait(10 * healing::PATIENCE, |run| {
            let repairs = (0..count).filter(|at| run.repair(*at)).count();
            if run.table(0).is_none() {
                run.create(0);
            }
            let is_there = run.table(0).is_some_and(|table| table.status == TableStatus::Active);
            Ok((repairs > 0 || !is_there).then(|| "there is no table".to_owned()))
        })
    }

    fn make_cluster(&mut self, at: usize) -> Verdict {
        let Some(region) = self.regions.get_mut(at) else { return Ok(()) };
        let Some(plan) = region.plans.next() else { return Ok(()) };
        self.trace.note(format_args!("{} ms {} gets a cluster", self.time, region.port.region));
        let mut world = World::of_region(plan, Arc::clone(&region.port), &self.trace)?;
        world.set_behind(self.random.below(self.plan.skew));
        self.time = self.time.max(world.time());
        region.world = Some(world);
        Ok(())
    }

    fn live(&mut self) -> Verdict {
        let end = self.time + self.plan.length;
        let (mut write_at, mut wish_at, mut trouble_at) = (self.time, self.time, self.time);
        while self.time < end {
            if self.time >= write_at {
                write_at = self.time + self.random.below(self.plan.writes_within);
                self.write();
            }
            if self.time >= wish_at {
                // Sooner while there is nothing to replicate.
                let is_global = self.tables().any(|table| table.global().is_some());
                wish_at = self.time
                    + self.random.below(if is_global { self.plan.wishes_within } else { 400 });
                self.wish();
            }
            if self.time >= trouble_at {
                trouble_at = self.time + self.random.below(1_500);
                self.trouble()?;
            }
            self.lose_cluster();
            self.go_until(write_at.min(wish_at).min(trouble_at))?;
        }
        Ok(())
    }

    /// Lets the clusters take turns, and packets arrive.
    fn go_until(&mut self, until: u64) -> Verdict {
        while self.time < until {
            self.turns += 1;
            ensure(self.turns < TURNS, NAME, || format!("{TURNS} turns are not enough"))?;
            while let Some(packet) = self.links.take(self.time) {
                self.deliver(packet);
            }
            let count = self.regions.len();
            let first = self.random.place(count);
            let wakes = |at: usize| self.regions.get(at).map_or(u64::MAX, |region| region.wakes_at);
            match (first..first + count).map(|at| at % count).find(|at| wakes(*at) <= self.time) {
                Some(at) => self.take_turn(at)?,
                None => {
                    self.time =
                        (0..count).map(wakes).fold(until.min(self.links.wakes_at()), u64::min)
                }
            }
        }
        Ok(())
    }

    fn take_turn(&mut self, at: usize) -> Verdict {
        let Some(region) = self.regions.get_mut(at) else { return Ok(()) };
        let Some(world) = &mut region.world else {
            region.wakes_at = u64::MAX;
            return Ok(());
        };
        match world.go_on(self.time)? {
            Went::On(time) => self.time = time,
            Went::Idle(until) => region.wakes_at = until,
        }
        let (name, sender) = (region.port.region, world.id());
        for report in region.port.take() {
            match report {
                Report::Request(remote, bytes, reply) => {
                    let Some(to) = self.place_of(&remote.region) else { continue };
                    let payload =
                        Payload::Request(Request { sender, receiver: remote.cluster, bytes });
                    self.links.send(Packet { way: (at, to), payload, reply }, self.time);
                }
                Report::Answer(to, bytes, reply) => {
                    let payload = Payload::Answer(bytes);
                    self.links.send(Packet { way: (at, to), payload, reply }, self.time);
                }
                Report::Catalog(catalog) => self.model.look(name, &catalog, self.time),
                Report::Entry(entry) => self.model.committed(sender, entry, self.time)?,
                Report::Acknowledged(acknowledged) => self.model.acknowledged(acknowledged)?,
                Report::Line(line) => {
                    self.trace.note(format_args!("{} ms {name}: {line}", self.time))
                }
            }
        }
        Ok(())
    }

    fn deliver(&mut self, Packet { way: (from, to), payload, reply }: Packet) {
        // Either may wait for the answer.
        self.regions.iter_mut().for_each(|region| region.wakes_at = 0);
        match payload {
            Payload::Request(Request { sender, receiver, bytes }) => {
                let is_meant =
                    |it: &&mut Region<'_>| it.world.as_ref().is_some_and(|it| it.id() == receiver);
                let Some(region) = self.regions.get_mut(to).filter(is_meant) else { return };
                let port = Arc::clone(&region.port);
                region.begin(|here| {
                    let name = NAMES.get(from).copied().unwrap_or_default();
                    let remote = here.view(|picture| picture.catalog.remote_cluster(name).cloned());
                    let remote = remote.filter(|remote| remote.cluster == sender);
                    OwnTask::new(
                        Purpose::OtherRegion,
                        answer(here, port, (from, remote), bytes, reply),
                    )
                });
            }
            Payload::Answer(bytes) => _ = reply.send(bytes),
            Payload::Broken => {}
        }
    }

    fn place_of(&self, region: &str) -> Option<usize> {
        self.regions.iter().position(|it| it.port.region == region)
    }

    fn world(&self, at: usize) -> Option<&World<'a>> {
        self.regions.get(at)?.world.as_ref()
    }

    fn worlds(&self) -> impl Iterator<Item = &World<'a>> {
        self.regions.iter().filter_map(|region| region.world.as_ref())
    }

    /// The table of a region.
    fn table(&self, at: usize) -> Option<Arc<TableDescription>> {
        self.world(at)?.catalog()?.table_by_name(TABLE).cloned()
    }

    /// Those of all regions.
    fn tables(&self) -> impl Iterator<Item = Arc<TableDescription>> {
        (0..self.regions.len()).filter_map(|at| self.table(at))
    }
}

/// Answers the region at a place, if its cluster is trusted.
async fn answer(
    here: Arc<Surroundings>,
    port: Arc<Port>,
    (from, remote): (usize, Option<Arc<RemoteCluster>>),
    bytes: Bytes,
    reply: Reply,
) -> bool {
    if let Some(remote) = remote {
        port.report(Report::Answer(from, regions::answer(&*here, &remote, bytes).await, reply));
    }
    false
}
