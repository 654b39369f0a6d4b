//! What a run will be like in which nodes run all their tasks as a server does: periodic ones, exports and imports.

use std::time::Duration;

use stator_coordinator::{Intervals, PARTITION_BYTES, TransferSettings};

use super::Plan;
use crate::random::Random;

const BUSY: u64 = 0xb5_7a5c << 32;

/// How such nodes are set.
#[derive(Clone, Copy, Debug)]
pub struct BusyPlan {
    /// How often periodic tasks have a round.
    pub intervals: Intervals,
    /// How jobs are cut into parts.
    pub transfer: TransferSettings,
    /// The size above which a partition is split. No partition of a run reaches that of a server.
    pub partition_bytes: u64,
    /// One job begins in so many steps.
    pub jobs: u64,
}

impl Plan {
    /// One node with an archive that runs all its tasks.
    pub fn busy(seed: u64) -> Self {
        Self::archived(seed).with_tasks(1)
    }

    /// The same for a cluster, where everything takes longer.
    pub fn busy_cluster(seed: u64) -> Self {
        Self::archived_cluster(seed).with_tasks(3)
    }

    fn with_tasks(self, pace: u64) -> Self {
        let mut random = Random::new(self.seed ^ BUSY).fork();
        let [expiry, upkeep, load] =
            [(); 3].map(|()| Duration::from_millis(random.within(30, 300) * pace));
        let transfer = TransferSettings {
            first_file_bytes: 1 + random.place(300),
            batch_rows: 1 + random.place(3),
            patience: Duration::from_secs(10),
        };
        let busy = BusyPlan {
            intervals: Intervals { expiry, upkeep, load },
            transfer,
            partition_bytes: if random.chance(2, 3) {
                random.within(1, 300)
            } else {
                PARTITION_BYTES
            },
            jobs: random.within(80, 250) * pace,
        };
        // Nodes plan the splits themselves. An export waits until the clock reaches its instant, which after a jump takes up to an hour.
        Self { busy: Some(busy), splits: None, clock_jumps: false, ..self }
    }
}
