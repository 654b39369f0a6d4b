//! What a run with sidecars will be like.

use super::{Plan, Weather};
use crate::random::Random;

/// Keeps what is drawn here apart from other plans.
const SIDECARS: u64 = 0x51de_ca25 << 32;

/// A cluster, and pods that use it through sidecars. Times are milliseconds.
#[derive(Clone, Debug)]
pub struct SidecarsPlan {
    /// Decides everything.
    pub seed: u64,
    /// The cluster, which has no clients of its own.
    pub cluster: Plan,
    /// How many pods there are.
    pub pods: usize,
    /// What the links between pods and nodes do.
    pub weather: Weather,
    /// For how long things go wrong.
    pub length: u64,
    /// The longest pause between two writes.
    pub writes_within: u64,
    /// The longest pause between two reads.
    pub reads_within: u64,
    /// The longest pause between two things that go wrong.
    pub trouble_within: u64,
    /// The age of the oldest answer that a sidecar may return.
    pub max_age: u64,
    /// Bytes of each cache.
    pub cache_bytes: u64,
}

impl SidecarsPlan {
    /// The run of this seed. One in six has a single node.
    pub fn drawn(seed: u64) -> Self {
        let mut random = Random::new(seed ^ SIDECARS).fork();
        let plan = match seed % 6 {
            5 => Plan::drawn(random.bits()),
            _ => Plan { nodes: 3, founders: 3, ..Plan::cluster(random.bits()) },
        };
        let cluster = plan.without_clients(&mut random);
        Self {
            seed,
            cluster,
            pods: 2 + random.place(2),
            weather: Weather { slowest: 1 << random.below(6), ..Weather::drawn(&mut random) },
            length: random.within(5_000, 12_000),
            writes_within: 200 << random.below(3),
            reads_within: 60 << random.below(2),
            trouble_within: 1_000 << random.below(3),
            max_age: if random.chance(1, 4) { 3_000 } else { 600_000 },
            cache_bytes: if random.chance(1, 8) { 8 << 10 } else { 1 << 20 },
        }
    }
}
