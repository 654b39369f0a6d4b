//! What a run will be like in which tables are archived.

use std::time::Duration;

use stator_archive::Sizes;
use stator_replica::LONGEST_ENTRY;

use super::{Features, Plan};
use crate::random::Random;

/// How tables are archived in a run.
#[derive(Clone, Copy, Debug)]
pub struct ArchivePlan {
    /// How large objects get: so small that a few items fill one.
    pub sizes: Sizes,
    /// How long changes are collected for a pack.
    pub pack_every: Duration,
    /// How often a partition without writes is closed.
    pub idle_closed_every: Duration,
    /// How long records are kept: a longer outage leaves a gap. `None`: they outlast the run.
    pub changes_kept: Option<Duration>,
    /// Whether objects are encrypted.
    pub is_encrypted: bool,
    /// What the bucket does.
    pub faults: Faults,
    /// The owner of the tables asks for something in one of so many steps.
    pub asks: u64,
    /// How many tables are restored, at most.
    pub restores: u64,
    /// The run is so many days without faults of the bucket, instead of seconds with them.
    pub days: Option<u64>,
    /// It ends with disks that are put back from snapshots.
    pub puts_disks_back: bool,
}

/// What a bucket does.
#[derive(Clone, Copy, Debug, Default)]
pub struct Faults {
    /// How long a request takes at most, in milliseconds.
    pub slowest: u64,
    /// Of a thousand requests, so many fail. They may be carried out all the same, before the answer or after it.
    pub failed: u64,
    /// Of a thousand requests, so many hang for seconds.
    pub hung: u64,
    /// An outage of some seconds begins in one of so many steps, if ever.
    pub outages: Option<u64>,
}

impl Plan {
    /// The run of this seed with one node whose tables are archived.
    pub fn archived(seed: u64) -> Self {
        let (plan, mut random) = (Self::drawn(seed), Random::new(seed ^ ARCHIVED).fork());
        let (steps, splits) =
            (random.within(400, 1_600).max(plan.steps), plan.splits.map(|steps| steps * 2));
        Self { steps, splits, ..plan }.with_archive(1, &mut random)
    }

    /// The run of this seed with a cluster whose tables are archived.
    pub fn archived_cluster(seed: u64) -> Self {
        let (plan, mut random) = (Self::cluster(seed), Random::new(!seed ^ ARCHIVED).fork());
        Self { steps: plan.steps + 2_000, ..plan }.with_archive(3, &mut random)
    }

    /// The run of this seed with a cluster whose disks are put back from snapshots in the end.
    pub fn past_cluster(seed: u64) -> Self {
        let plan = Self::archived_cluster(seed);
        let archive = plan.archive.map(|it| ArchivePlan { puts_disks_back: true, ..it });
        Self { archive, steps: plan.steps / 4, ..plan }
    }

    /// The run of this seed with an archived cluster whose clocks make steps.
    pub fn stepping_cluster(seed: u64) -> Self {
        let plan = Self::archived_cluster(seed);
        Self { clock_steps: true, clock_jumps: false, formed: true, founders: plan.nodes, ..plan }
    }

    /// The run of this seed with one node, whose one table is archived for so many days.
    pub fn archived_for(seed: u64, days: u64) -> Self {
        let plan = Self { formed: true, names: 1, clients: 0, splits: None, ..Self::plain(seed) };
        let plan = plan.with_archive(1, &mut Random::new(seed ^ ARCHIVED).fork());
        let long = |it| ArchivePlan { changes_kept: None, days: Some(days), ..it };
        // Their tasks would wake many times in each second.
        let features = Features { switches_class: false, has_vectors: false, ..plan.features };
        Self { archive: plan.archive.map(long), clock_jumps: false, features, ..plan }
    }

    /// The same cluster as one of several regions, with an archive that keeps changes for as long as other regions may need them.
    pub(super) fn archived_region(self, changes_kept: Duration) -> Self {
        let mut random = Random::new(self.seed ^ ARCHIVED).fork();
        let (views, plan) = (self.views, self.with_archive(1, &mut random));
        let changes_kept = Some(changes_kept);
        let archive = plan.archive.map(|it| ArchivePlan { changes_kept, restores: 0, ..it });
        Self { archive, views, ..plan }
    }

    /// `pace`: how many times more steps the same takes than on one node.
    fn with_archive(self, pace: u64, random: &mut Random) -> Self {
        let faults = Faults {
            slowest: if random.chance(1, 3) { random.within(10, 150) } else { random.below(6) },
            failed: if random.chance(1, 2) { random.below(120) } else { 0 },
            hung: if random.chance(1, 3) { random.below(30) } else { 0 },
            outages: random.chance(1, 2).then(|| random.within(300, 1_200) * pace),
        };
        let (frame, object) = (100 + random.place(1_500), 200 + random.place(4_000));
        let sizes = Sizes {
            frame,
            object,
            share: object / 2,
            rolled: 500 + random.place(8_000),
            sorted: 500 + random.place(8_000),
        };
        let archive = ArchivePlan {
            sizes,
            pack_every: Duration::from_millis(random.within(20, 250) * pace),
            idle_closed_every: Duration::from_millis(random.within(500, 5_000)),
            changes_kept: random
                .chance(2, 3)
                .then(|| Duration::from_millis(random.within(100, 1_000) * pace)),
            is_encrypted: random.chance(1, 4),
            faults,
            asks: random.within(25, 70) * pace,
            restores: random.below(4),
            days: None,
            puts_disks_back: false,
        };
        // A step that shortens records to one image may have a megabyte, which short entries do not take.
        let views = if self.longest_entry == LONGEST_ENTRY { random.below(4) } else { 0 };
        Self { archive: Some(archive), views, ..self }
    }
}

/// Keeps what is drawn here apart from the rest of the plan.
const ARCHIVED: u64 = 0xa5c4_17ed << 32;
