//! What a run will be like: everything that is drawn from the seed before it begins.

use std::num::NonZeroUsize;

use stator_replica::{KEEP, LONGEST_ENTRY, REMEMBER};

pub use self::archive::{ArchivePlan, Faults};
pub use self::busy::BusyPlan;
pub use self::features::Features;
pub use self::regions::{RegionsPlan, ReplicationPlan};
pub use self::sidecars::SidecarsPlan;
pub use self::transactions::{Step, TransactionPlan};
use crate::disk::{Aim, Fault, Operation, Phase};
use crate::random::Random;

mod archive;
mod busy;
mod features;
mod regions;
mod sidecars;
mod transactions;

/// A run.
#[derive(Clone, Debug)]
pub struct Plan {
    /// Decides everything.
    pub seed: u64,
    /// How many nodes the cluster has in the end.
    pub nodes: usize,
    /// How many of them form it. The others join.
    pub founders: usize,
    /// What the network between them does.
    pub weather: Weather,
    /// Whether everything goes well until the cluster is formed and has its tables.
    pub formed: bool,
    /// Whether clients delete tables.
    pub deletes: bool,
    /// An operator asks for a split in one of so many steps, if ever.
    pub splits: Option<u64>,
    /// `None`: nodes run no periodic task on their own, and there are no exports and imports.
    pub busy: Option<BusyPlan>,
    /// A replica is found damaged in one of so many steps, if ever. Then nodes also scrub and balance.
    pub ailing: Option<u64>,
    /// Whether tables get triggers.
    pub triggers: Option<Triggers>,
    /// How often nodes die before the end.
    pub lives: u64,
    /// Steps of a life at most.
    pub steps: u64,
    /// Concurrent clients.
    pub clients: u64,
    /// Names of tables that they use.
    pub names: u64,
    /// Keys that every second request is about.
    pub hot_keys: u64,
    /// Of a hundred requests, so many are deletes: few of them meet unless they are many.
    pub erases: u64,
    /// Of a hundred writes that do not delete, so many are updates.
    pub updates: u64,
    /// Of a hundred writes, so many have a condition; those of a version always have.
    pub conditions: u64,
    /// All keys.
    pub keys: u64,
    /// One write of so many is large.
    pub large: u64,
    /// Bytes of the longest entry that members of a group take. Items are as much smaller.
    pub longest_entry: usize,
    /// Bytes of a segment of the log.
    pub segment_bytes: u64,
    /// Bytes of its first segment.
    pub first_segment_bytes: u64,
    /// How often the store is synced, in milliseconds.
    pub persist_every: u64,
    /// How often the store's background work falls behind or catches up; 0 is never.
    pub pressure: u64,
    /// How long, in milliseconds, and how much may wait for the store before writes are refused.
    pub behind: (u64, u64),
    /// Bytes that are kept for slow followers: one that needs more is sent a snapshot.
    pub keep: u64,
    /// Bytes of applied writes that the leaders of a node remember. With few, commands have to read their items again.
    pub remember: usize,
    /// How long nothing happens in a group before it sleeps, in milliseconds.
    pub sleep_after: u64,
    /// How many other nodes a node greets in a round.
    pub greeted_at_once: NonZeroUsize,
    /// How long a node may be silent before others take its place, in milliseconds.
    pub repair_after: Option<u64>,
    /// Whether the wall clock jumps.
    pub clock_jumps: bool,
    /// Whether most wall clocks are hours or months off for a while.
    pub clock_steps: bool,
    /// How each life ends, if that is not to be drawn.
    pub steer: Option<Steer>,
    /// What tables and stores have beyond the usual.
    pub features: Features,
    /// Whether clients do little but write one item and read it consistently, without pauses.
    pub is_racing: bool,
    /// Whether nodes half work for long, in place of all other faults.
    pub limps: bool,
    /// Which views the streams of tables have.
    pub views: u64,
    /// How tables are archived, if they are.
    pub archive: Option<ArchivePlan>,
    /// How transactions are used, if they are.
    pub transactions: Option<TransactionPlan>,
    /// How tables are replicated to other regions, if there are any.
    pub replication: Option<ReplicationPlan>,
    /// Whether it is one of the runs that are [for them](Self::contended).
    pub is_contended: bool,
}

/// What a network does.
#[derive(Clone, Copy, Debug, Default)]
pub struct Weather {
    /// Of a thousand messages, so many are lost.
    pub lost: u64,
    /// Of a thousand messages of Raft, so many arrive twice.
    pub doubled: u64,
    /// Of a thousand messages, so many take up to seconds.
    pub late: u64,
    /// How long the others take at most, in milliseconds.
    pub slowest: u64,
    /// How often links are cut and healed, nodes stopped and leaders asked to hand over; 0 is never.
    pub trouble: u64,
}

impl Weather {
    /// A network without faults.
    pub const CALM: Self = Self { lost: 0, doubled: 0, late: 0, slowest: 2, trouble: 0 };

    fn drawn(random: &mut Random) -> Self {
        Self {
            lost: if random.chance(1, 2) { random.below(80) } else { 0 },
            doubled: if random.chance(1, 2) { random.below(80) } else { 0 },
            late: if random.chance(1, 2) { random.below(80) } else { 0 },
            slowest: if random.chance(1, 4) { random.within(10, 200) } else { random.within(1, 8) },
            trouble: if random.chance(3, 4) { random.within(1, 3) } else { 0 },
        }
    }

    /// How long the next message takes.
    pub fn delay(&self, random: &mut Random) -> u64 {
        let most = if random.chance(self.late, 1_000) { 4_000 } else { self.slowest };
        random.below(most + 1)
    }
}

/// A crash aimed at one point.
#[derive(Clone, Copy, Debug)]
pub struct Steer {
    /// Where.
    pub point: CrashPoint,
    /// What the machine loses.
    pub power: Option<Loss>,
}

/// The moments at which a crash must be survived: between the steps of the write path, and in its disk
/// operations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CrashPoint {
    /// While a batch is written to the log.
    LogWrite,
    /// While it is synced, or right after.
    LogSync,
    /// Before or after committed entries go to the store.
    Apply,
    /// Before or after the store is synced.
    Persist,
    /// While a segment begins with a checkpoint.
    Checkpoint,
    /// While a released segment becomes a spare, or a spare a segment.
    SegmentReuse,
    /// While a batch with an `Installed` record is written, or right after.
    Installed,
    /// While a batch with a `Destroyed` record is written, or right after.
    Destroyed,
    /// Before or after a tablet is dropped.
    DropTablet,
    /// While the log recovers.
    Recovery,
}

impl CrashPoint {
    /// All of them.
    pub const ALL: [Self; 10] = [
        Self::LogWrite,
        Self::LogSync,
        Self::Apply,
        Self::Persist,
        Self::Checkpoint,
        Self::SegmentReuse,
        Self::Installed,
        Self::Destroyed,
        Self::DropTablet,
        Self::Recovery,
    ];
}

/// What a crash takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Loss {
    /// kill -9: what the process knew.
    Process,
    /// Power: also what was not synced.
    Power,
}

/// Where in the process, between two things that it does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Moment {
    /// A batch is synced, and not reported yet.
    LogSynced,
    /// Likewise, with an `Installed` record.
    InstalledSynced,
    /// Likewise, with a `Destroyed` record.
    DestroyedSynced,
    /// Entries are about to go to the store.
    BeforeApply,
    /// Entries are in the store, and not reported yet.
    AfterApply,
    /// The store is about to be synced.
    BeforePersist,
    /// The store is synced, and not reported yet.
    AfterPersist,
    /// A tablet is about to be dropped.
    BeforeDrop,
    /// A tablet is dropped.
    AfterDrop,
}

/// How a life ends.
#[derive(Clone, Copy, Debug)]
pub enum Doom {
    /// Between two steps of the scheduler, after so many.
    Step(u64),
    /// In an operation of the log's disk.
    Disk(Aim),
    /// At a moment in the process, when it comes for the so-and-so-manieth time.
    Moment(Moment, u64),
    /// The store fails from this step on.
    Store(u64),
}

/// How tables get triggers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Triggers {
    /// One is declared once in so many steps.
    pub every: u64,
    /// That of their target.
    pub max_concurrency: Option<u32>,
    /// Whether they have an initial load.
    pub loads: bool,
}

impl Plan {
    /// The same for a cluster that is used from outside: it has no clients of its own, and less goes wrong.
    fn without_clients(self, random: &mut Random) -> Self {
        let slow = random.below(3) * 10;
        Self {
            clients: 0,
            names: 0,
            lives: 0,
            steps: 300,
            splits: None,
            busy: None,
            clock_jumps: false,
            pressure: self.pressure * u64::from(random.chance(1, 4)),
            weather: Weather { trouble: self.weather.trouble.min(1), ..self.weather },
            transactions: self.transactions.map(|it| TransactionPlan { clients: 0, slow, ..it }),
            ..self
        }
    }

    /// The run of this seed.
    pub fn drawn(seed: u64) -> Self {
        Self::plain(seed).with_transactions()
    }

    /// Likewise without transactions.
    pub fn plain(seed: u64) -> Self {
        let mut random = Random::new(seed).fork();
        Self {
            seed,
            nodes: 1,
            founders: 1,
            weather: Weather::CALM,
            formed: false,
            deletes: true,
            lives: random.within(1, 5),
            steps: random.within(100, 600),
            clients: random.within(1, 6),
            names: random.within(1, 3),
            hot_keys: random.within(1, 3),
            erases: if random.chance(1, 3) { 40 } else { 6 },
            updates: random.within(3, 9) * 10,
            conditions: random.within(0, 9) * 10,
            keys: random.within(4, 30),
            large: random.within(20, 300),
            longest_entry: LONGEST_ENTRY,
            segment_bytes: random.within(2, 10) * 8192,
            first_segment_bytes: random.within(2, 8) * 4096,
            persist_every: random.within(20, 1000),
            pressure: if random.chance(1, 2) { random.within(1, 3) } else { 0 },
            behind: (random.within(10, 200), random.within(200, 20_000)),
            keep: KEEP,
            remember: Self::remembered(seed),
            sleep_after: 10_000,
            greeted_at_once: stator_replica::GREETED_AT_ONCE,
            repair_after: None,
            clock_jumps: random.chance(1, 3),
            splits: random.chance(1, 2).then(|| random.within(30, 200)),
            busy: None,
            ailing: None,
            triggers: None,
            steer: None,
            features: Features::of(seed),
            is_racing: false,
            limps: false,
            clock_steps: false,
            views: 0,
            archive: None,
            transactions: None,
            replication: None,
            is_contended: false,
        }
        .with_short_entries()
    }

    /// In one run of eight leaders remember hardly any writes.
    pub(crate) const fn remembered(seed: u64) -> usize {
        if seed % 8 == 4 { 200 } else { REMEMBER }
    }

    /// In one run of four entries are short, and items nearly as large as they allow.
    fn with_short_entries(self) -> Self {
        if self.seed % 4 == 3 { Self { longest_entry: 48 << 10, large: 1, ..self } } else { self }
    }

    /// The run of this seed with a cluster of several nodes.
    pub fn cluster(seed: u64) -> Self {
        Self::plain_cluster(seed).with_transactions()
    }

    /// The same with damage, scrubs and balancing. Every second one has five nodes, so that replicas can move.
    pub fn ailing_cluster(seed: u64) -> Self {
        let plan = Self::cluster(seed);
        let nodes = if seed.is_multiple_of(2) { 5 } else { plan.nodes };
        let founders = if plan.founders == 1 { 1 } else { nodes };
        // Some greet in turns, as the nodes of a large cluster do.
        let greeted_at_once = if seed % 3 == 1 { NonZeroUsize::MIN } else { plan.greeted_at_once };
        Self { nodes, founders, greeted_at_once, ailing: Some(300 + seed % 5 * 300), ..plan }
    }

    /// Likewise with thirty nodes, all of which take their steps.
    pub fn wide_cluster(seed: u64) -> Self {
        let (plan, greeted_at_once) =
            (Self::ailing_cluster(seed), NonZeroUsize::MIN.saturating_add(3));
        Self {
            nodes: 30,
            founders: 30,
            formed: true,
            names: 4,
            steps: 40_000,
            greeted_at_once,
            ..plan
        }
    }

    /// A cluster whose partitions split, and whose tables have triggers.
    pub fn triggering_cluster(seed: u64) -> Self {
        let plan =
            if seed.is_multiple_of(4) { Self::cluster(seed) } else { Self::plain_cluster(seed) };
        let triggers = Triggers {
            every: 100 + seed % 7 * 100,
            max_concurrency: seed.is_multiple_of(3).then_some(1),
            loads: seed % 5 >= 2,
        };
        let (splits, steps) = (Some(600 + seed % 5 * 600), plan.steps * 2);
        Self { formed: true, conditions: 10, splits, steps, triggers: Some(triggers), ..plan }
    }

    /// A cluster in which consistent reads at followers race with writes of their item.
    pub fn racing_cluster(seed: u64) -> Self {
        let plan = Self::plain_cluster(seed);
        Self {
            is_racing: true,
            features: Features { reads_at_followers: true, ..plan.features },
            weather: Weather { slowest: 2 << (seed % 5), ..plan.weather },
            formed: true,
            deletes: false,
            names: 1,
            hot_keys: 1,
            conditions: 0,
            ..plan
        }
    }

    /// A cluster in which a disk hangs or is slow, or links are cut or slow.
    pub fn limping_cluster(seed: u64) -> Self {
        let plan = Self::plain_cluster(seed);
        Self {
            limps: true,
            founders: plan.nodes,
            weather: Weather::CALM,
            formed: true,
            deletes: false,
            lives: 0,
            clients: 2,
            pressure: 0,
            clock_jumps: false,
            repair_after: None,
            ..plan
        }
    }

    /// That of [`cluster`](Self::cluster) without transactions.
    pub fn plain_cluster(seed: u64) -> Self {
        let mut random = Random::new(!seed).fork();
        let nodes = if random.chance(1, 6) { 5 } else { 3 };
        Self {
            nodes,
            founders: if random.chance(1, 4) { 1 } else { nodes },
            weather: Weather::drawn(&mut random),
            formed: random.chance(4, 5),
            deletes: random.chance(1, 4),
            lives: random.within(0, 4),
            steps: random.within(1_000, 7_000),
            clients: random.within(3, 8),
            names: if random.chance(1, 4) { 2 } else { 1 },
            keys: random.within(3, 8),
            keep: if random.chance(2, 3) { random.below(20_000) } else { KEEP },
            sleep_after: random.within(1, 20) * 100,
            repair_after: random.chance(4, 5).then(|| random.within(500, 3_000)),
            splits: random.chance(1, 2).then(|| random.within(150, 900)),
            ..Self::plain(seed)
        }
    }

    /// The run of this seed, in which the node dies at `point`.
    pub fn steered(seed: u64, point: CrashPoint, power: Option<Loss>) -> Self {
        Self { steer: Some(Steer { point, power }), ..Self::drawn(seed) }
    }

    /// How the next life ends, and what is lost then.
    pub fn doom(&self, random: &mut Random) -> (Doom, Loss) {
        let loss = if random.chance(1, 2) { Loss::Power } else { Loss::Process };
        match self.steer {
            Some(Steer { point, power }) => (aimed(point, random), power.unwrap_or(loss)),
            None if self.is_mostly_transactions() && random.chance(2, 3) => {
                (Doom::Step(random.within(self.steps / 2, self.steps)), loss)
            }
            None => drawn(random, self.steps, loss),
        }
    }
}

fn drawn(random: &mut Random, steps: u64, loss: Loss) -> (Doom, Loss) {
    let seed = random.bits();
    let any = |fault, after| Doom::Disk(Aim { phase: None, operation: None, after, fault });
    match random.below(10) {
        0..3 => (Doom::Step(random.below(steps)), loss),
        3..5 => (any(Fault::Dies { seed }, random.below(70)), loss),
        // A sync that failed may have lost anything that was not synced before.
        5 => (any(Fault::Fails, random.below(70)), Loss::Power),
        6 => (Doom::Store(random.below(steps)), loss),
        _ => {
            let at = random.place(CrashPoint::ALL.len());
            let point = CrashPoint::ALL.get(at).copied().unwrap_or(CrashPoint::LogWrite);
            (aimed(point, random), loss)
        }
    }
}

fn aimed(point: CrashPoint, random: &mut Random) -> Doom {
    let fault = Fault::Dies { seed: random.bits() };
    let nth = random.below(6);
    let disk =
        |phase, operation, after| Doom::Disk(Aim { phase: Some(phase), operation, after, fault });
    let either = random.chance(1, 2);
    match point {
        CrashPoint::LogWrite => disk(Phase::Append, Some(Operation::Write), nth * 4),
        CrashPoint::LogSync if either => disk(Phase::Append, Some(Operation::Sync), nth * 4),
        CrashPoint::LogSync => Doom::Moment(Moment::LogSynced, nth * 4),
        CrashPoint::Apply if either => Doom::Moment(Moment::BeforeApply, nth * 3),
        CrashPoint::Apply => Doom::Moment(Moment::AfterApply, nth * 3),
        CrashPoint::Persist if either => Doom::Moment(Moment::BeforePersist, nth / 2),
        CrashPoint::Persist => Doom::Moment(Moment::AfterPersist, nth / 2),
        CrashPoint::Checkpoint => disk(Phase::Rotate, None, random.below(9)),
        CrashPoint::SegmentReuse if either => disk(Phase::Release, None, random.below(9)),
        CrashPoint::SegmentReuse => disk(Phase::Rotate, Some(Operation::Rename), nth / 2),
        CrashPoint::Installed if either => disk(Phase::Install, None, nth),
        CrashPoint::Installed => Doom::Moment(Moment::InstalledSynced, nth / 2),
        CrashPoint::Destroyed if either => disk(Phase::Destroy, None, nth / 2),
        CrashPoint::Destroyed => Doom::Moment(Moment::DestroyedSynced, 0),
        CrashPoint::DropTablet if either => Doom::Moment(Moment::BeforeDrop, 0),
        CrashPoint::DropTablet => Doom::Moment(Moment::AfterDrop, 0),
        CrashPoint::Recovery => disk(Phase::Open, None, random.below(25)),
    }
}
