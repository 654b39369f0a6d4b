//! One cluster, and pods that use it through the real code of sidecars.
//!
//! ```text
//! form ─► a table ─► live: pods read and write, links and streams break, sidecars and nodes die, partitions split
//!                     └─► heal ─► each pod repeats all its reads ─► writes, and reads once their messages have arrived
//! ```
//!
//! What must hold says [`invariants::sidecars`](crate::invariants::sidecars). The checks that watch a cluster run too.

mod application;
mod link;
mod nodes;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use stator_model::TableStatus;
use stator_sidecar::{Settings, Sidecar};

use self::application::{Application, KEYS, Read, TABLE};
use self::link::{Link, Wire};
use crate::invariants::sidecars::{Figures, Item, Kind, NAME};
use crate::plan::SidecarsPlan;
use crate::random::Random;
use crate::regions::Port;
use crate::run::{Failure, caught};
use crate::task::Task;
use crate::trace::Trace;
use crate::violation::{Verdict, Violation, ensure};
use crate::world::{Went, World};

/// Milliseconds that anything is waited for, at most.
const PATIENCE: u64 = 600_000;
/// After so many milliseconds every answer has expired that no leader watches, and every old leader has stepped down.
const QUIET: u64 = 3_000;
/// A message to a sidecar takes no longer once nothing goes wrong.
const ARRIVAL: u64 = 50;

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
    let plan = SidecarsPlan::drawn(seed);
    trace.note(format_args!("{plan:?}"));
    match caught(|| Run::new(&plan, trace.clone())?.run()) {
        Ok(figures) => Ok((figures, trace.take_lines())),
        Err(violation) => {
            let (tests, trace) = ("sidecars_find_nothing", trace.take_lines());
            Err(Box::new(Failure { seed, tests, violation, trace }))
        }
    }
}

struct Run<'a> {
    plan: &'a SidecarsPlan,
    random: Random,
    trace: Trace,
    /// True milliseconds since the run began.
    time: u64,
    world: World<'a>,
    /// It has nothing to do before, unless something arrives.
    world_wakes_at: u64,
    port: Arc<Port>,
    wire: Arc<Wire>,
    pods: Vec<Application>,
    /// What goes on in them, each with its pod and whether the application waits for it.
    tasks: Vec<(usize, bool, Task<Verdict>)>,
    /// All reads so far, each with its pod.
    reads: BTreeSet<(usize, Read)>,
}

impl<'a> Run<'a> {
    fn new(plan: &'a SidecarsPlan, trace: Trace) -> Result<Self, Violation> {
        let (mut random, port) = (Random::new(plan.seed), Port::new("local"));
        let world = World::of_region(&plan.cluster, Arc::clone(&port), &trace)?;
        let wire = Wire::new(plan, random.fork());
        let pods = (0..plan.pods).map(|pod| start_pod(plan, &wire, pod)).collect();
        let (time, tasks, reads) = (world.time(), Vec::new(), BTreeSet::new());
        Ok(Self {
            plan,
            random,
            trace,
            time,
            world,
            world_wakes_at: 0,
            port,
            wire,
            pods,
            tasks,
            reads,
        })
    }

    fn run(mut self) -> Result<Figures, Violation> {
        self.make_table()?;
        self.live()?;
        self.world.heal(self.time)?;
        self.world_wakes_at = 0;
        self.wire.heal();
        self.wait("the cluster to serve", |run| run.world.serves() && !run.is_asking())?;
        self.go_until(self.time + QUIET)?;
        self.repeat_reads()?;
        for key in 0..KEYS {
            let pod = self.random.place(self.pods.len());
            self.ask(pod, |application| application.write(vec![(key, 0)]));
            self.wait("a write", |run| !run.is_asking())?;
        }
        self.go_until(self.time + ARRIVAL)?;
        self.go_until(self.time + ARRIVAL)?;
        self.repeat_reads()?;
        self.ask(0, |application| application.read(Read::Scan, Kind::Consistent));
        self.wait("the last read", |run| !run.is_asking())?;
        let figures = self.wire.model().figures;
        Ok(Figures { splits: self.world.into_summary().splits, ..figures })
    }

    fn make_table(&mut self) -> Verdict {
        self.wait("the table", |run| {
            let table = run.world.catalog().and_then(|catalog| catalog.table_by_name(TABLE));
            let status = table.map(|table| table.status);
            if status.is_none() && !run.is_asking() {
                run.ask(0, Application::create_table);
            }
            status == Some(TableStatus::Active)
        })
    }

    fn live(&mut self) -> Verdict {
        let end = self.time + self.plan.length;
        let (mut write_at, mut read_at, mut trouble_at) = (self.time, self.time, self.time);
        while self.time < end {
            if self.time >= write_at {
                write_at = self.time + self.random.below(self.plan.writes_within);
                self.write();
            }
            if self.time >= read_at {
                read_at = self.time + self.random.below(self.plan.reads_within);
                let (pod, item) = (self.random.place(self.pods.len()), self.draw_item());
                let read = Read::draw(&mut self.random, item, 2);
                self.read(pod, read, 0);
            }
            if self.time >= trouble_at {
                trouble_at = self.time + self.random.below(self.plan.trouble_within);
                self.trouble();
            }
            self.go_until(write_at.min(read_at).min(trouble_at))?;
        }
        Ok(())
    }

    /// A pod writes, and reads what it has written. It and another read the same meanwhile, the other by a request that is new.
    fn write(&mut self) {
        let (pod, item, second) =
            (self.random.place(self.pods.len()), self.draw_item(), self.draw_item());
        let is_transaction =
            self.plan.cluster.transactions.is_some() && second != item && self.random.chance(1, 6);
        let items = if is_transaction { vec![item, second] } else { vec![item] };
        let (own, other) =
            (Read::draw(&mut self.random, item, 8), Read::draw(&mut self.random, item, 1_000));
        self.ask(pod, |application| async move {
            application.clone().write(items).await?;
            application.read(own, Kind::Eventual).await
        });
        for (pod, read) in [(pod, own), ((pod + 1) % self.pods.len(), other)] {
            let after = self.random.below(10 + 2 * self.plan.weather.slowest);
            self.read(pod, read, after);
        }
    }

    fn read(&mut self, pod: usize, read: Read, after: u64) {
        let kind = if self.random.chance(1, 20) { Kind::Consistent } else { Kind::Eventual };
        self.reads.insert((pod, read));
        let wire = Arc::clone(&self.wire);
        self.ask(pod, |application| async move {
            wire.sleep(after).await;
            application.read(read, kind).await
        });
    }

    fn repeat_reads(&mut self) -> Verdict {
        let reads = self.reads.clone();
        for pod in 0..self.pods.len() {
            let reads: Vec<Read> =
                reads.iter().filter(|(of, _)| *of == pod).map(|(_, read)| *read).collect();
            self.ask(pod, |application| async move {
                for read in reads {
                    application.clone().read(read, Kind::Settled).await?;
                }
                Ok(())
            });
        }
        self.wait("all reads", |run| !run.is_asking())
    }

    fn draw_item(&mut self) -> Item {
        (self.random.below(KEYS), self.random.below(2))
    }

    fn trouble(&mut self) {
        let (pod, nodes) = (self.random.place(self.pods.len()), self.plan.cluster.nodes);
        let (time, until) = (self.time, self.time + self.random.below(5_000));
        self.world_wakes_at = 0;
        match self.random.below(12) {
            0..3 => self.world.split(),
            3 => self.world.doom(),
            4 | 5 => {
                let node = self.random.place(nodes);
                self.trace.note(format_args!(
                    "{time} ms pod {pod} is cut off from n{} until {until}",
                    node + 1
                ));
                self.wire.cut(pod, node, until);
            }
            6 => {
                self.trace
                    .note(format_args!("{time} ms pod {pod} is cut off from all until {until}"));
                (0..nodes).for_each(|node| self.wire.cut(pod, node, until));
            }
            7..10 => {
                self.trace.note(format_args!("{time} ms the streams of pod {pod} break"));
                (0..nodes).for_each(|node| self.wire.cut(pod, node, time));
            }
            10 => {
                self.trace.note(format_args!("{time} ms the sidecar of pod {pod} dies"));
                self.tasks.retain(|(of, ..)| *of != pod);
                self.wire.model().restarted(pod);
                let new = start_pod(self.plan, &self.wire, pod);
                self.pods.get_mut(pod).into_iter().for_each(|old| *old = new.clone());
            }
            _ => {}
        }
    }

    /// Has the application of a pod do something.
    fn ask<F>(&mut self, pod: usize, work: impl FnOnce(Application) -> F)
    where
        F: Future<Output = Verdict> + Send + 'static,
    {
        let work = self.pods.get(pod).cloned().map(work);
        self.tasks.extend(work.map(|work| (pod, true, Task::new(work))));
    }

    fn is_asking(&self) -> bool {
        self.tasks.iter().any(|(_, is_awaited, _)| *is_awaited)
    }

    fn wait(&mut self, what: &str, mut is_there: impl FnMut(&mut Self) -> bool) -> Verdict {
        let end = self.time + PATIENCE;
        while !is_there(self) {
            ensure(self.time < end, NAME, || format!("waited in vain for {what}"))?;
            self.go_until(self.time + 20)?;
        }
        Ok(())
    }

    /// Lets pods and nodes take turns until then. Once nothing goes wrong, also until neither has anything to do.
    fn go_until(&mut self, until: u64) -> Verdict {
        loop {
            self.exchange();
            let runnable =
                |(_, (.., task)): &(usize, &(usize, bool, Task<Verdict>))| task.is_runnable();
            let tasks: Vec<usize> =
                self.tasks.iter().enumerate().filter(runnable).map(|(at, _)| at).collect();
            let is_world_awake = self.world_wakes_at <= self.time;
            let is_idle = tasks.is_empty() && !is_world_awake;
            if self.time >= until && (is_idle || !self.wire.is_healed()) {
                return Ok(());
            }
            match tasks.get(self.random.place(tasks.len())) {
                Some(at) if !is_world_awake || self.random.chance(2, 3) => self.step(*at)?,
                None if !is_world_awake => {
                    self.time = until.min(self.world_wakes_at).min(self.wire.wakes_at())
                }
                Some(_) | None => match self.world.go_on(self.time)? {
                    Went::On(time) => self.time = time,
                    Went::Idle(until) => self.world_wakes_at = until,
                },
            }
        }
    }

    fn step(&mut self, at: usize) -> Verdict {
        let Some(verdict) = self.tasks.get_mut(at).and_then(|(.., task)| task.step()) else {
            return Ok(());
        };
        self.tasks.swap_remove(at);
        verdict
    }

    /// Hands over what pods have begun and sent.
    fn exchange(&mut self) {
        drop(self.port.take());
        let (spawned, requests, lines) = self.wire.advance(self.time);
        self.tasks.extend(spawned.into_iter().map(|(pod, task)| (pod, false, task)));
        for (node, request) in requests {
            self.world_wakes_at = 0;
            self.world.begin_task_at(node, request);
        }
        lines.iter().for_each(|line| self.trace.note(format_args!("{} ms {line}", self.time)));
    }
}

fn start_pod(plan: &SidecarsPlan, wire: &Arc<Wire>, pod: usize) -> Application {
    let settings = Settings {
        cache_bytes: plan.cache_bytes,
        max_age: Duration::from_millis(plan.max_age),
        // The first has none.
        zone: pod.checked_sub(1).map(|zone| format!("zone-{zone}")),
    };
    Application { pod, sidecar: Sidecar::new(Link { pod, wire: Arc::clone(wire) }, settings) }
}
