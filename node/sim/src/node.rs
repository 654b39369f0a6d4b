//! A machine and the node on it: what outlives its processes, and how they begin and end.

use std::sync::Arc;
use std::time::Duration;

use stator_catalog::{Addresses, FeatureRange, NewNode};
use stator_log::{LogDir, LogId, MemoryDir};
use stator_model::{NodeId, ReplicaId, StartNumber, UnixMillis};
use stator_replica::{Forming, Limits, Now, Steps};
use stator_store::{KEYSPACES, MemoryEngine, Pressure};

use crate::clock::Clock;
use crate::disk::{Aim, Disk};
use crate::environment::Surroundings;
use crate::flight::{Job, OwnTask};
use crate::invariants::Watch;
use crate::linear::Moment;
use crate::plan::{Doom, Loss, Moment as Instant, Plan};
use crate::process::{Actor, Death, Machine, Process};
use crate::random::Random;
use crate::regions::Port;
use crate::store::Store;
use crate::stores::Stores;
use crate::tuning::Tuning;

/// See the module.
pub struct Node {
    /// What the cluster calls it.
    pub id: NodeId,
    /// The disk of its log.
    pub disk: Disk,
    /// The disk of its store.
    pub engine: MemoryEngine,
    /// Writes of the store fail since then.
    pub store_failed: bool,
    /// Its process, if one runs.
    pub process: Option<Process>,
    /// What that does for other nodes.
    pub jobs: Vec<Job>,
    /// What it does by itself.
    pub own: Vec<OwnTask>,
    /// Its clocks.
    pub clock: Clock,
    /// What must hold of it.
    pub watch: Watch,
    /// How this one ends, if that is planned.
    pub doom: Option<(Doom, Loss)>,
    /// From when on the steps of the doom count.
    pub doomed_at: Moment,
    /// Nothing of it goes on before.
    pub stopped_until: u64,
    /// The next process starts then.
    pub starts_at: u64,
    /// How much each of its threads gets to do.
    pub pace: [u64; Actor::ALL.len()],
    /// Its steady time when its last process ended.
    noted: Option<UnixMillis>,
    identity: Option<LogId>,
    new_id: [u8; 16],
    has_peers: bool,
    is_archived: bool,
    membership: Membership,
}

/// How a node belongs to the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Membership {
    /// It forms it.
    Founder,
    /// It does not yet.
    Outsider,
    /// The catalog has let it in, with this replica of itself.
    Joined(ReplicaId),
}

impl Node {
    /// The blank node at this place of the cluster.
    pub fn new(place: usize, plan: &Plan, random: &mut Random) -> Self {
        let has_peers = plan.nodes > 1;
        let clock = if has_peers { Clock::exact().drawn(0, random) } else { Clock::exact() };
        Self {
            id: id_of(place),
            disk: Disk::new(MemoryDir::new(), None),
            engine: MemoryEngine::new(),
            store_failed: false,
            process: None,
            jobs: Vec::new(),
            own: Vec::new(),
            clock,
            watch: Watch::new(has_peers, plan.archive.is_some()),
            doom: None,
            doomed_at: 0,
            stopped_until: 0,
            starts_at: 0,
            pace: [1; Actor::ALL.len()],
            noted: None,
            identity: None,
            new_id: random.secret(),
            has_peers,
            is_archived: plan.archive.is_some(),
            membership: match place < plan.founders {
                true => Membership::Founder,
                false => Membership::Outsider,
            },
        }
    }

    /// Whether it is part of the cluster: only then it runs.
    pub fn is_member(&self) -> bool {
        self.membership != Membership::Outsider
    }

    /// The catalog has let it in.
    pub fn join(&mut self, replica: ReplicaId) {
        self.membership = Membership::Joined(replica);
    }

    /// What its clocks show at `time`.
    pub fn now(&self, time: u64) -> Now {
        self.clock.now(time)
    }

    /// Its steady time. Until a process has shown one, that of the last.
    pub fn steady(&self, time: u64) -> UnixMillis {
        let shown = self.process.as_ref().filter(|it| it.picture.catalog.meta().is_some());
        let steady = shown.map(|process| process.picture.clock.steady(self.now(time)));
        steady.or(self.noted).unwrap_or(Clock::exact().now(time).wall)
    }

    /// Tells the tasks of its process how late it is.
    pub fn set_time(&self, time: u64) {
        if let Some(process) = &self.process {
            process.around.set_time(self.now(time));
        }
    }

    /// Whether a process runs and is not stopped.
    pub fn is_awake(&self, time: u64) -> bool {
        self.process.is_some() && time >= self.stopped_until
    }

    /// Starts a process that may be doomed.
    ///
    /// # Errors
    /// If it dies at once.
    pub fn start(
        &mut self,
        doom: Option<(Doom, Loss)>,
        (cluster, plan): ([u8; 16], &Plan),
        (stores, port, tuning): (Option<Arc<Stores>>, Option<Arc<Port>>, Arc<Tuning>),
        (time, moment): (u64, Moment),
        random: &mut Random,
    ) -> Result<(), Death> {
        (self.doom, self.doomed_at) = (doom, moment);
        let (aim, dies_at) = aims(doom);
        self.disk = Disk::new(self.disk.content().clone(), aim);
        let (founders, joined) = match self.membership {
            Membership::Founder if self.has_peers => (plan.founders, None),
            Membership::Founder | Membership::Outsider => (0, None),
            Membership::Joined(replica) => (0, Some(replica)),
        };
        let store = Store::open(&self.engine, plan.features.is_encrypted);
        let around = (self.id, self.has_peers);
        let around = Surroundings::new(
            around,
            (Arc::clone(&store.engine), stores, port, tuning),
            (self.now(time), random.fork()),
        );
        let machine = Machine {
            disk: self.disk.clone(),
            store,
            around,
            steps: Steps::Held { wall: self.now(time).wall, noted: self.noted },
            expect: self.identity,
            new_id: self.new_id,
            forming: Forming { cluster, node: self.id, replica: ReplicaId::new(1) },
            founders: (0..founders).map(new_node).collect(),
            joined,
            seed: random.bits(),
            segments: (plan.segment_bytes, plan.first_segment_bytes),
            persist_every: Duration::from_millis(plan.persist_every),
            keep: plan.keep,
            remember: plan.remember,
            sleep_after: Duration::from_millis(plan.sleep_after),
            greeted_at_once: plan.greeted_at_once,
            repair_after: plan.repair_after.map(Duration::from_millis),
            longest_entry: plan.longest_entry,
            limits: Limits { wait: Duration::from_millis(plan.behind.0), bytes: plan.behind.1 },
            gathers: plan.seed.is_multiple_of(5),
            dies_at,
        };
        let (process, id) = Process::start(machine, self.now(time).running, &mut self.watch)?;
        self.identity = Some(id);
        self.process = Some(process);
        Ok(())
    }

    /// Dooms the process that runs.
    pub fn condemn(&mut self, doom: (Doom, Loss), moment: Moment) {
        (self.doom, self.doomed_at) = (Some(doom), moment);
        let (aim, dies_at) = aims(Some(doom));
        if let Some(process) = &mut self.process {
            process.condemn(aim, dies_at);
        }
    }

    /// Nothing of what was planned happens to it any more.
    pub fn spare(&mut self) {
        self.doom = None;
        (self.stopped_until, self.starts_at) = (0, 0);
        if let Some(process) = &mut self.process {
            process.condemn(None, None);
        }
        self.relieve();
    }

    /// The store has caught up.
    pub fn relieve(&self) {
        (0..KEYSPACES).for_each(|id| self.engine.set_pressure(id, Pressure::default()));
    }

    /// Takes from the machine what a crash takes. Returns the process that ended, and the work that it had
    /// for others.
    pub fn crash(
        &mut self,
        loss: Loss,
        time: u64,
        random: &mut Random,
    ) -> (Option<Process>, Vec<Job>) {
        self.noted = self.process.is_some().then(|| self.steady(time)).or(self.noted);
        let process = self.process.take();
        let jobs = std::mem::take(&mut self.jobs);
        self.own.clear();
        self.relieve();
        let keeps_store = loss == Loss::Process && random.chance(1, 2);
        match loss {
            Loss::Process => self.disk.content().kill(),
            Loss::Power => self.disk.content().crash(random.bits()),
        }
        let seed = random.bits();
        // A poisoned store has failed a write: what it holds is unknown.
        let has_failed = std::mem::take(&mut self.store_failed);
        if !keeps_store || has_failed {
            self.engine = self.engine.crash(seed);
        }
        if self.identity.is_none() {
            // The directory was never formed: it is begun anew, and nothing in it was acknowledged.
            self.disk = Disk::new(MemoryDir::new(), None);
            self.engine = MemoryEngine::new();
            self.watch = Watch::new(self.has_peers, self.is_archived);
        }
        if self.has_peers && loss == Loss::Power {
            self.clock = self.clock.drawn(time, random);
        }
        (process, jobs)
    }

    /// Bytes of the files of its log.
    pub fn log_bytes(&self) -> u64 {
        let content = self.disk.content();
        let files = content.names().into_iter().filter_map(|name| content.open(&name).ok());
        files.filter_map(|file| file.size().ok()).sum()
    }
}

/// What the cluster calls the node at this place.
pub fn id_of(place: usize) -> NodeId {
    NodeId::new(u64::try_from(place).unwrap_or(u64::MAX) + 1)
}

/// The node at this place, in a zone of its own, as the catalog gets it.
pub fn new_node(place: usize) -> NewNode {
    NewNode {
        id: id_of(place),
        name: format!("node-{place}"),
        zone: format!("zone-{place}"),
        pool: String::new(),
        addresses: Addresses::default(),
        start: StartNumber(1),
        features: FeatureRange::SUPPORTED,
    }
}

fn aims(doom: Option<(Doom, Loss)>) -> (Option<Aim>, Option<(Instant, u64)>) {
    match doom {
        Some((Doom::Disk(aim), _)) => (Some(aim), None),
        Some((Doom::Moment(moment, nth), _)) => (None, Some((moment, nth))),
        Some((Doom::Step(_) | Doom::Store(_), _)) | None => (None, None),
    }
}
