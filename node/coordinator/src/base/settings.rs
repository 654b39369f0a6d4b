//! How a node is set.

use std::time::Duration;

use stator_archive::Sizes;
use stator_catalog::balance::Floors;
use stator_model::insights::InsightsMode;

/// How a node is set.
#[derive(Clone, Copy, Debug)]
pub struct Settings {
    /// How old what an eventually consistent read finds may be.
    pub staleness: Duration,
    /// From how many consistent reads at one time a follower asks for read indexes. With `None` it forwards them all.
    pub follower_reads_from: Option<usize>,
    /// Changes that an index is fed in one go, at most.
    pub fed_at_once: usize,
    /// How often it is noted how far a change log was followed.
    pub position_noted_every: Duration,
    /// Items of one tablet that have expired and are deleted at one time, at most.
    pub expired_at_once: usize,
    /// How long streams show changes.
    pub changes_kept: Duration,
    /// Whether they do though the disk is nearly full.
    pub keeps_streams: bool,
    /// Items that one step of [upkeep](crate::upkeep) looks at.
    pub looked_at_once: usize,
    /// A change log of which one step changes so many records may have more that are due.
    pub many_records: usize,
    /// How often background work is done.
    pub intervals: Intervals,
    /// How tables are archived.
    pub archive: ArchiveSettings,
    /// How long the steps of transactions take.
    pub transactions: TransactionSettings,
    /// How often the members of global tables talk, and how long they wait.
    pub regions: RegionSettings,
    /// How exports and imports are cut into parts.
    pub transfer: TransferSettings,
    /// The size above which a partition is split, unless its table names another.
    pub partition_bytes: u64,
    /// The size above which replicas leave a keyspace, unless an eighth of the disk is less.
    pub keyspace_bytes: u64,
    /// Bytes of memory for the replicas of vector indexes.
    pub vector_bytes: u64,
    /// Which differences between nodes are worth a move.
    pub balance_floors: Floors,
    /// The shortest period of an incremental export.
    pub shortest_export: Duration,
    /// How keys are counted where Contributor Insights were never set.
    pub default_insights: Option<InsightsMode>,
}

/// The size above which a server splits a partition, unless its table names another.
pub const PARTITION_BYTES: u64 = 10 << 30;

/// How exports and imports are cut into parts.
#[derive(Clone, Copy, Debug)]
pub struct TransferSettings {
    /// The text of an export's first file. Each next one may have twice as much, so that a small export has progress to keep, too.
    pub first_file_bytes: usize,
    /// The rows of an import that are put side by side, at most.
    pub batch_rows: usize,
    /// How long a job may make no progress.
    pub patience: Duration,
}

impl TransferSettings {
    /// Those of a server.
    pub const SERVER: Self =
        Self { first_file_bytes: 1 << 20, batch_rows: 4096, patience: Duration::from_hours(24) };
}

/// How a node archives.
#[derive(Clone, Copy, Debug)]
pub struct ArchiveSettings {
    /// How large objects get.
    pub sizes: Sizes,
    /// A partition without writes shows the archive at least so often that it had none.
    pub idle_closed_every: Duration,
    /// How often the archive is rolled up, and what is not needed is deleted.
    pub housekeeping_every: Duration,
}

impl ArchiveSettings {
    /// Those of a server.
    pub const SERVER: Self = Self {
        sizes: Sizes::SERVER,
        // With the upload, that is within a minute.
        idle_closed_every: Duration::from_secs(55),
        housekeeping_every: Duration::from_secs(60 * 60),
    };
}

/// How often the members of global tables talk, and how long they wait.
#[derive(Clone, Copy, Debug)]
pub struct RegionSettings {
    /// How often they exchange their state, while nothing changes.
    pub exchange_every: Duration,
    /// How often the horizon moves.
    pub horizon_every: Duration,
    /// How often tombstones are looked at.
    pub sweep_every: Duration,
    /// How long a member that is to leave may be silent before it is taken for lost.
    pub leaver_patience: Duration,
    /// How long a member that leaves waits for a silent one to take its last writes.
    pub receiver_patience: Duration,
}

impl RegionSettings {
    /// Those of a server.
    pub const SERVER: Self = Self {
        exchange_every: Duration::from_secs(5),
        horizon_every: Duration::from_secs(10 * 60),
        sweep_every: Duration::from_secs(30),
        leaver_patience: Duration::from_secs(60),
        receiver_patience: Duration::from_secs(10 * 60),
    };
}

/// How long the steps of transactions take. Nothing but `commits_within` < `kept` is needed for their safety.
#[derive(Clone, Copy, Debug)]
pub struct TransactionSettings {
    /// How long a write waits for an item that is held, and a transaction begins again, before that is a conflict.
    pub patience: Duration,
    /// How long a transaction that reads begins again.
    pub read_patience: Duration,
    /// How long the prepares of an attempt may take.
    pub prepared_within: Duration,
    /// How long a leader knows an intent before it ends that by itself.
    pub abandoned_after: Duration,
    /// How long after its first prepare an attempt may commit.
    pub commits_within: Duration,
    /// How long a row is kept, and with it a token.
    pub kept: Duration,
}

impl TransactionSettings {
    /// Those of a server.
    pub const SERVER: Self = Self {
        patience: Duration::from_millis(100),
        read_patience: Duration::from_secs(1),
        prepared_within: Duration::from_secs(4),
        abandoned_after: Duration::from_secs(5),
        commits_within: Duration::from_secs(5 * 60),
        kept: Duration::from_secs(10 * 60),
    };
}

/// The pauses between two rounds of background work. No guarantee rests on these, unlike on the timers of Raft, so tests may shorten them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Intervals {
    /// Of [expiry](crate::expiry).
    pub expiry: Duration,
    /// Of [upkeep](crate::upkeep).
    pub upkeep: Duration,
    /// The length of a window of load. After each, partitions are checked for a [split](crate::splits).
    pub load: Duration,
}

impl Intervals {
    /// Those of a server, unless its configuration has others.
    pub const SERVER: Self = Self {
        expiry: Duration::from_secs(5),
        upkeep: Duration::from_secs(10),
        load: Duration::from_secs(5),
    };

    /// Of tasks that look for work which should not wait: a second on a server.
    pub(crate) fn short(self) -> Duration {
        (self.load / 5).min(Duration::from_secs(1))
    }
}
