//! What a run with several clusters will be like.

use std::time::Duration;

use stator_coordinator::RegionSettings;

use super::{Plan, Weather};
use crate::content::KeyKind;
use crate::random::Random;
use crate::tuning::FOR_EVER;

/// Keeps what is drawn here apart from other plans.
const REGIONS: u64 = 0x2e61_0125 << 32;

/// A run with two or three clusters. Times are milliseconds.
#[derive(Clone, Debug)]
pub struct RegionsPlan {
    /// Decides everything.
    pub seed: u64,
    /// For each region its cluster, and the one that is made anew if that is lost.
    pub clusters: Vec<[Plan; 2]>,
    /// What the links between regions do.
    pub weather: Weather,
    /// For how long things go wrong.
    pub length: u64,
    /// The longest pause between two writes.
    pub writes_within: u64,
    /// The longest pause between two wishes of the table's owner.
    pub wishes_within: u64,
    /// Of a hundred wishes about a member, so many have it leave.
    pub removals: u64,
    /// Whether members wait for a silent one for ever. No cluster is lost then.
    pub is_patient: bool,
    /// Whether a cluster is lost.
    pub loses_cluster: bool,
    /// By how much the clocks of regions differ, at most.
    pub skew: u64,
    /// By how much more those of the last region are behind at first.
    pub behind: u64,
    /// Keys that most writes are about.
    pub keys: u64,
    /// How they are made.
    pub kind: KeyKind,
    /// Of a hundred writes, so many are deletes.
    pub erases: u64,
}

/// How the nodes of all regions are set.
#[derive(Clone, Copy, Debug)]
pub struct ReplicationPlan {
    /// So that horizons move and tombstones are dropped within a run.
    pub settings: RegionSettings,
    /// A region that is away for longer needs a new copy.
    pub changes_kept: Duration,
    /// Writes of a batch.
    pub shipped_at_once: usize,
}

impl RegionsPlan {
    /// The run of this seed. One in five has three regions, and one in eight has archives.
    pub fn drawn(seed: u64) -> Self {
        let mut random = Random::new(seed ^ REGIONS).fork();
        let is_patient = random.chance(1, 2);
        let replication = ReplicationPlan::drawn(&mut random, is_patient);
        let regions = if seed % 5 == 4 { 3 } else { 2 };
        let remember = Plan::remembered(seed);
        let mut draw = || match (Plan { remember, ..cluster(&mut random, replication) }) {
            plan if seed % 8 == 7 => plan.archived_region(replication.changes_kept),
            plan => plan,
        };
        let clusters = (0..regions).map(|_| [(); 2].map(|()| draw()));
        Self {
            seed,
            clusters: clusters.collect(),
            weather: Weather { slowest: 1 << random.below(8), ..Weather::drawn(&mut random) },
            length: random.within(4_000, 16_000),
            writes_within: 100 << random.below(4),
            wishes_within: 500 << random.below(3),
            removals: random.below(3) * 20,
            is_patient,
            loses_cluster: !is_patient && random.chance(1, 2),
            skew: random.weighted(&[(0, 3), (400, 2), (3_000, 1)]).unwrap_or(0),
            behind: if random.chance(1, 4) { 4_000 << random.below(10) } else { 0 },
            keys: random.within(2, 9),
            kind: if random.chance(1, 3) { KeyKind::Composite } else { KeyKind::Simple },
            erases: random.within(1, 3) * 15,
        }
    }
}

impl ReplicationPlan {
    fn drawn(random: &mut Random, is_patient: bool) -> Self {
        let mut millis = |least, most| Duration::from_millis(random.within(least, most));
        let least = if is_patient { FOR_EVER } else { Duration::ZERO };
        let settings = RegionSettings {
            exchange_every: millis(100, 800),
            horizon_every: millis(200, 2_000),
            sweep_every: millis(100, 800),
            leaver_patience: millis(300, 2_000).max(least),
            receiver_patience: millis(500, 4_000).max(least),
        };
        let short = millis(600, 2_500);
        let changes_kept = if random.chance(1, 2) { short } else { FOR_EVER };
        Self { settings, changes_kept, shipped_at_once: 2 << random.below(3) }
    }
}

/// A cluster without clients, deaths and splits of its own. Most have one node: a run with three costs several times as much.
fn cluster(random: &mut Random, replication: ReplicationPlan) -> Plan {
    let plan = match random.chance(1, 6) {
        true => Plan { nodes: 3, founders: 3, ..Plan::cluster(random.bits()) },
        false => Plan::drawn(random.bits()),
    };
    Plan { replication: Some(replication), ..plan.without_clients(random) }
}
