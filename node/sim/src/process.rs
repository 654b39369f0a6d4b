//! The process of a node: the real core, log, applier and store, and in place of the server's threads
//! one function each, called in whatever order the scheduler draws.
//!
//! A mirror of `stator-server`'s `node/threads.rs`: each function does what one thread does between two
//! points at which it may be overtaken. Nothing of it survives a crash but the disk and the store.

use std::collections::{HashMap, VecDeque};
use std::error::Error;
use std::num::NonZeroUsize;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use stator_catalog::NewNode;
use stator_log::{Log, LogId, Options, Record, SegmentPreparer};
use stator_model::{NodeId, PartitionId, ReplicaId, TabletId};
use stator_replica::{
    AppliedIndexes, Applier, ApplyTask, ChangeLimits, Clearing, Core, Envelope, Event, Forming,
    LagLimits, Limits, LogTask, Now, Output, Published, ShardLimits, SnapshotInbox, SnapshotOrder,
    Start, Steps, TICK,
};
use stator_store::Engine;

use crate::disk::{Aim, Disk, Phase};
use crate::environment::Surroundings;
use crate::invariants::Watch;
use crate::plan::Moment;
use crate::random::Random;
use crate::store::Store;
use crate::violation::Violation;

mod storing;

/// After this long without a batch the log says how far it is synced.
const IDLE_MARK: Duration = Duration::from_millis(100);
/// A log with more segments than these at its start keeps clients out until some are released.
const LONG_LOG: usize = 4;
/// How often what is left of dropped tablets is looked at.
const RECLAIM_EVERY: Duration = Duration::from_secs(60);

/// Why a process is no more.
#[derive(Debug)]
pub enum Death {
    /// Something failed, and the process ended itself.
    Failed {
        /// What it was doing.
        doing: &'static str,
        /// The error with its causes.
        causes: String,
    },
    /// It reached the moment at which it was to die.
    Moment(Moment),
    /// It did what must not be.
    Violation(Violation),
}

impl From<Violation> for Death {
    fn from(violation: Violation) -> Self {
        Self::Violation(violation)
    }
}

fn failed(doing: &'static str, error: &dyn Error) -> Death {
    let mut causes = error.to_string();
    let mut cause = error.source();
    while let Some(error) = cause {
        causes.push_str(": ");
        causes.push_str(&error.to_string());
        cause = error.source();
    }
    Death::Failed { doing, causes }
}

/// What a process is started on.
pub struct Machine {
    /// The disk of the log.
    pub disk: Disk,
    /// The store.
    pub store: Store,
    /// What its tasks see.
    pub around: Arc<Surroundings>,
    /// The log that must be there; `None` until the node was formed.
    pub expect: Option<LogId>,
    /// How it begins its steady time.
    pub steps: Steps,
    /// The id of the log if one is created.
    pub new_id: [u8; 16],
    /// Which node it is of which cluster.
    pub forming: Forming,
    /// The nodes that form the cluster; none if this one is all of it.
    pub founders: Vec<NewNode>,
    /// Its replica of the catalog, if it joined a cluster that there was.
    pub joined: Option<ReplicaId>,
    /// When replicas stand for election follows from it.
    pub seed: u64,
    /// Bytes of a segment and of the first.
    pub segments: (u64, u64),
    /// The time between syncs of the store.
    pub persist_every: Duration,
    /// How far a keyspace may be behind.
    pub limits: Limits,
    /// Whether entries of followers wait while others are applied.
    pub gathers: bool,
    /// Bytes that are kept for slow followers.
    pub keep: u64,
    /// Bytes of applied writes that its leaders remember.
    pub remember: usize,
    /// How long nothing happens in a group before it sleeps.
    pub sleep_after: Duration,
    /// How many other nodes it greets in a round.
    pub greeted_at_once: NonZeroUsize,
    /// How long a node may be silent before others take its place.
    pub repair_after: Option<Duration>,
    /// Bytes of the longest entry that members of a group take.
    pub longest_entry: usize,
    /// The moment at which the process dies, and after how many of them.
    pub dies_at: Option<(Moment, u64)>,
}

/// A process. See the module.
pub struct Process {
    core: Core,
    log: Log,
    preparer: SegmentPreparer,
    applier: Applier,
    gathers: bool,
    /// How often a keyspace was skipped.
    pub skipped: u64,
    /// How often a keyspace fell behind so far that writes were refused.
    pub fell_behind: u64,
    /// How many splits were applied.
    pub splits: u64,
    disk: Disk,
    /// Its store.
    pub store: Store,
    /// The core's queue.
    pub events: VecDeque<Event>,
    log_tasks: VecDeque<LogTask>,
    apply_tasks: VecDeque<Vec<ApplyTask>>,
    sweeps: VecDeque<(Vec<TabletId>, Vec<Clearing>)>,
    /// What its tasks see, the newest picture above all.
    pub around: Arc<Surroundings>,
    /// That picture.
    pub picture: Published,
    /// Counts pictures.
    pub version: u64,
    open: bool,
    log_is_long: bool,
    /// The log is replayed, and the persist thread was notified.
    recovered: bool,
    flushed: bool,
    unmarked: bool,
    logged_at: Duration,
    wants_segment: bool,
    persist: Persist,
    persist_at: Duration,
    persist_every: Duration,
    /// The store should be synced now.
    persist_due: bool,
    durable: AppliedIndexes,
    reclaim_at: Duration,
    upkeep_at: Duration,
    ticked_at: Duration,
    /// What is said to other nodes, and not sent yet.
    pub post: Vec<Envelope>,
    /// Snapshots that followers need.
    orders: VecDeque<SnapshotOrder>,
    /// Snapshots on their way out: to which node, and all pieces.
    pub streams: Vec<(NodeId, Vec<Bytes>)>,
    inbox: SnapshotInbox,
    /// Where replicas lie, as the applier got it last.
    tablets: HashMap<PartitionId, TabletId>,
    dies_at: Option<(Moment, u64)>,
}

/// The persist thread, between two steps.
enum Persist {
    Idle,
    Taken(AppliedIndexes),
    Synced(AppliedIndexes),
}

/// What may go on next in a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Actor {
    /// The core takes events in and flushes.
    Core,
    /// The log thread writes what waits.
    Log,
    /// The log thread is idle.
    Mark,
    /// The thread that makes segments ready.
    Prepare,
    /// The applier.
    Apply,
    /// The persist thread.
    Persist,
    /// The thread that drops tablets.
    Sweep,
    /// The same, a minute later.
    Reclaim,
    /// What sees to the records of partitions, and to items that have expired.
    Upkeep,
    /// The core gets a tick: time goes by.
    Tick,
    /// The thread that sends snapshots.
    Snapshot,
}

impl Actor {
    /// All of them.
    pub const ALL: [Self; 11] = [
        Self::Core,
        Self::Log,
        Self::Mark,
        Self::Prepare,
        Self::Apply,
        Self::Persist,
        Self::Sweep,
        Self::Reclaim,
        Self::Upkeep,
        Self::Tick,
        Self::Snapshot,
    ];
}

const CHANGES: ChangeLimits = ChangeLimits {
    // Shards end often: each end is a chance to lose something.
    shards: ShardLimits { age: Duration::from_millis(1_500), bytes: 6_000, keeps_when_full: false },
    // So that writes are refused now and then.
    lag: LagLimits { time: Duration::from_millis(1_500), bytes: 64 << 20 },
};
/// How often it is looked at what has had its time.
const UPKEEP_EVERY: Duration = Duration::from_millis(400);

impl Process {
    /// Starts a process on what the last one left.
    ///
    /// # Errors
    /// If it does not start.
    pub fn start(
        machine: Machine,
        now: Duration,
        watch: &mut Watch,
    ) -> Result<(Self, LogId), Death> {
        let Machine { disk, store, around, expect, new_id, segments, persist_every, .. } = machine;
        let Machine { limits, dies_at, forming, founders: nodes, joined, .. } = machine;
        let Machine { seed, keep, remember, sleep_after, repair_after, longest_entry, .. } =
            machine;
        disk.enter(Phase::Open);
        let (segment_bytes, first_segment_bytes) = segments;
        let options = Options { segment_bytes, first_segment_bytes, expect, new_id };
        let (mut log, recovered) =
            Log::open(disk.clone(), options).map_err(|error| failed("open the log", &error))?;
        watch.recovered(&recovered)?;
        let (id, began) = (recovered.id, recovered.start);
        around.begin_life(&mut log, began).map_err(|error| failed("record its life", &error))?;
        let has_peers = !nodes.is_empty() || joined.is_some();
        let log_is_long = log.kept_segments() > LONG_LOG && !has_peers;
        let start = Start {
            recovered,
            engine: &*store.engine,
            forming,
            nodes,
            joined,
            keep,
            remember,
            sleep_after,
            greeted_at_once: machine.greeted_at_once,
            repair_after,
            longest_entry,
            changes: CHANGES,
            steps: machine.steps,
            now,
            seed,
        };
        let core = Core::start(start).map_err(|error| failed("start the core", &error))?;
        let shared = Arc::clone(&store.engine);
        let process = Self {
            core,
            preparer: log.preparer(),
            log,
            inbox: SnapshotInbox::new(Arc::clone(&shared), began),
            orders: VecDeque::new(),
            streams: Vec::new(),
            tablets: HashMap::new(),
            applier: Applier::with_limits(shared, limits),
            skipped: 0,
            fell_behind: 0,
            splits: 0,
            disk,
            store,
            events: VecDeque::new(),
            log_tasks: VecDeque::new(),
            apply_tasks: VecDeque::new(),
            sweeps: VecDeque::new(),
            around,
            picture: Published::default(),
            version: 0,
            open: false,
            log_is_long,
            recovered: false,
            flushed: false,
            unmarked: false,
            logged_at: now,
            wants_segment: true,
            persist: Persist::Idle,
            persist_at: now + persist_every,
            persist_every,
            persist_due: false,
            durable: HashMap::new(),
            reclaim_at: now + RECLAIM_EVERY,
            upkeep_at: now + UPKEEP_EVERY,
            ticked_at: now,
            post: Vec::new(),
            dies_at,
            gathers: machine.gathers,
        };
        Ok((process, id))
    }

    /// The store.
    pub fn engine(&self) -> &dyn Engine {
        &*self.store.engine
    }

    /// The disk of the log.
    pub fn disk(&self) -> &Disk {
        &self.disk
    }

    /// Bytes of the segments that the log keeps.
    pub fn kept_bytes(&self) -> u64 {
        self.log.kept_bytes()
    }

    /// Whether requests are let in: the node was ready once, and its log short.
    pub fn is_open(&self) -> bool {
        self.open && !self.log_is_long
    }

    /// Whether `actor` has something to do.
    pub fn is_enabled(&self, actor: Actor, now: Duration) -> bool {
        match actor {
            Actor::Core => {
                !self.flushed
                    || !self.events.is_empty()
                    || self.core.has_more()
                    || self.core.next_flush().is_some_and(|at| now >= at)
            }
            Actor::Log => !self.log_tasks.is_empty(),
            Actor::Mark => {
                self.unmarked && self.log_tasks.is_empty() && now >= self.logged_at + IDLE_MARK
            }
            Actor::Prepare => self.wants_segment,
            Actor::Apply => !self.apply_tasks.is_empty() || !self.applier.is_idle(),
            Actor::Persist => match self.persist {
                Persist::Idle => self.persist_due || now >= self.persist_at,
                Persist::Taken(_) | Persist::Synced(_) => true,
            },
            Actor::Sweep => !self.sweeps.is_empty(),
            Actor::Reclaim => now >= self.reclaim_at,
            Actor::Upkeep => now >= self.upkeep_at,
            Actor::Tick => self.core.wants_ticks() && now >= self.ticked_at + TICK,
            Actor::Snapshot => !self.orders.is_empty(),
        }
    }

    /// When the next thing happens by itself.
    pub fn wakes_at(&self) -> Duration {
        let never = Duration::MAX;
        let mark = if self.unmarked { self.logged_at + IDLE_MARK } else { never };
        let tick = if self.core.wants_ticks() { self.ticked_at + TICK } else { never };
        let core = tick.min(self.core.next_flush().unwrap_or(never));
        self.persist_at.min(self.reclaim_at).min(self.upkeep_at).min(mark).min(core)
    }

    /// Plans how it dies; or that it does not.
    pub fn condemn(&mut self, aim: Option<Aim>, dies_at: Option<(Moment, u64)>) {
        self.dies_at = dies_at;
        self.disk.aim(aim);
    }

    /// Whether nothing is under way and the store has synced all there is.
    pub fn is_settled(&self) -> bool {
        self.flushed
            && self.events.is_empty()
            && self.log_tasks.is_empty()
            && self.apply_tasks.is_empty()
            && self.applier.is_idle()
            && self.sweeps.is_empty()
            && self.orders.is_empty()
            && matches!(self.persist, Persist::Idle)
            && self.durable == self.picture.applied()
    }

    /// Whether only time, or a client, can make anything happen.
    pub fn is_waiting(&self) -> bool {
        self.flushed
            && self.events.is_empty()
            && self.log_tasks.is_empty()
            && self.apply_tasks.is_empty()
            && self.applier.is_idle()
            && self.sweeps.is_empty()
    }

    /// Lets `actor` go on by one step.
    ///
    /// # Errors
    /// If the process dies of it.
    pub fn run(
        &mut self,
        actor: Actor,
        now: Now,
        random: &mut Random,
        watch: &mut Watch,
    ) -> Result<(), Death> {
        match actor {
            Actor::Core => self.run_core(now, random, watch),
            Actor::Log => self.run_log(now.running, random, watch),
            Actor::Mark => {
                self.unmarked = false;
                self.disk.enter(Phase::Mark);
                self.log.mark().map_err(|error| failed("mark the log", &error))
            }
            Actor::Prepare => {
                self.wants_segment = false;
                self.disk.enter(Phase::Prepare);
                self.preparer.prepare().map_err(|error| failed("prepare a segment", &error))
            }
            Actor::Apply => self.run_apply(now.running, random, watch),
            Actor::Persist => self.run_persist(now.running, watch),
            Actor::Sweep => self.run_sweep(),
            Actor::Reclaim => {
                self.reclaim_at = now.running + RECLAIM_EVERY;
                let reclaimed = self.engine().reclaim();
                reclaimed.map(|_| ()).map_err(|error| failed("reclaim tablets", &error))
            }
            Actor::Upkeep => {
                // The world begins the tasks.
                self.upkeep_at = now.running + UPKEEP_EVERY;
                Ok(())
            }
            Actor::Snapshot => self.run_snapshot(),
            Actor::Tick => {
                self.ticked_at = now.running;
                self.events.push_back(Event::Tick { now: now.running });
                Ok(())
            }
        }
    }

    /// Flushes once more, though nothing happened: what comes out was forgotten before.
    ///
    /// # Errors
    /// If the process dies of it.
    pub fn flush_idle(&mut self, now: Now) -> Result<Option<String>, Death> {
        // These writes have a timer. A flush can let them go before it, because the entries that they wait for have aged.
        if self.core.gathers_until().is_some() {
            return Ok(None);
        }
        let output = self.core.flush(now).map_err(|error| failed("flush the core", &error))?;
        let forgotten = format!(
            "log task: {}, apply tasks: {}, picture: {}, answers: {}, tablets to drop: {}, \
             messages: {:?}",
            output.log.is_some(),
            output.apply.len(),
            output.publish.is_some(),
            output.settled.len(),
            output.drop.len(),
            output.send
        );
        let is_empty = output.log.is_none()
            && output.apply.is_empty()
            && output.publish.is_none()
            && output.settled.is_empty()
            && output.drop.is_empty()
            && output.clear.is_empty()
            && output.send.is_empty();
        Ok((!is_empty).then_some(forgotten))
    }

    fn reach(&mut self, moment: Moment) -> Result<(), Death> {
        match &mut self.dies_at {
            Some((at, 0)) if *at == moment => Err(Death::Moment(moment)),
            Some((at, left)) if *at == moment => {
                *left -= 1;
                Ok(())
            }
            Some(_) | None => Ok(()),
        }
    }

    fn run_core(&mut self, now: Now, random: &mut Random, watch: &mut Watch) -> Result<(), Death> {
        // At the start the core flushes before it takes anything in.
        let takes_in = self.flushed && !self.events.is_empty();
        let taken = if takes_in { 1 + random.place(self.events.len()) } else { 0 };
        for event in self.events.drain(..taken.min(self.events.len())) {
            self.core.step(event);
        }
        self.flushed = true;
        let output = self.core.flush(now).map_err(|error| failed("flush the core", &error))?;
        self.hand_out(output, watch)
    }

    fn hand_out(&mut self, output: Output, watch: &mut Watch) -> Result<(), Death> {
        watch.refused(&output.refused)?;
        self.post.extend(output.send);
        self.orders.extend(output.snapshots);
        if let Some(task) = output.log {
            let picture = output.publish.as_ref().unwrap_or(&self.picture);
            watch.handed_to_log(&task.records, &picture.catalog)?;
            self.log_tasks.push_back(task);
        }
        if !output.apply.is_empty() {
            watch.committed(&output.apply);
            self.apply_tasks.push_back(output.apply);
        }
        if !output.drop.is_empty() || !output.clear.is_empty() {
            self.sweeps.push_back((output.drop, output.clear));
        }
        if let Some(published) = output.publish {
            watch.published(&published)?;
            self.open |= published.ready;
            self.persist_due |= published.ready && !self.recovered;
            self.recovered |= published.ready;
            self.around.publish(published.clone());
            self.picture = published;
            self.version += 1;
        }
        output.settled.into_iter().for_each(|settled| settled.send());
        Ok(())
    }

    fn run_log(
        &mut self,
        now: Duration,
        random: &mut Random,
        watch: &mut Watch,
    ) -> Result<(), Death> {
        let taken = 1 + random.place(self.log_tasks.len());
        let tasks: Vec<LogTask> = self.log_tasks.drain(..taken).collect();
        let Some(last) = tasks.last().map(|task| task.id) else { return Ok(()) };
        let mut records: Vec<Record> = Vec::new();
        let mut release = None;
        let mut post = Vec::new();
        for task in tasks {
            if let Some(checkpoint) = &task.checkpoint {
                self.append(&mut records, watch)?;
                self.disk.enter(Phase::Rotate);
                watch.log_begins_checkpoint(checkpoint);
                self.log.rotate(checkpoint).map_err(|error| failed("rotate the log", &error))?;
                watch.log_synced();
                self.wants_segment = true;
                self.persist_due = true;
            }
            records.extend(task.records);
            post.extend(task.send);
            release = task.release.or(release);
        }
        self.append(&mut records, watch)?;
        let wants_checkpoint = self.log.wants_checkpoint();
        self.events.push_back(Event::Logged { task: last, wants_checkpoint });
        // After the event: an answer must not overtake it.
        self.post.extend(post);
        if let Some(durable) = release {
            self.disk.enter(Phase::Release);
            watch.log_released(&durable);
            self.log.release(&durable).map_err(|error| failed("release segments", &error))?;
            self.log_is_long = false;
        }
        self.unmarked = true;
        self.logged_at = now;
        Ok(())
    }

    fn append(&mut self, records: &mut Vec<Record>, watch: &mut Watch) -> Result<(), Death> {
        if records.is_empty() {
            return Ok(());
        }
        let installs = records.iter().any(|record| matches!(record, Record::Installed { .. }));
        let destroys = records.iter().any(|record| matches!(record, Record::Destroyed { .. }));
        self.disk.enter(match (installs, destroys) {
            (_, true) => Phase::Destroy,
            (true, false) => Phase::Install,
            (false, false) => Phase::Append,
        });
        watch.log_begins(records);
        self.log.append(records).map_err(|error| failed("append to the log", &error))?;
        watch.log_synced();
        records.clear();
        self.reach(Moment::LogSynced)?;
        if installs {
            self.reach(Moment::InstalledSynced)?;
        }
        if destroys {
            self.reach(Moment::DestroyedSynced)?;
        }
        Ok(())
    }
}
