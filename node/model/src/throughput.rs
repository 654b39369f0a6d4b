//! What throughput is counted in, and how much of it a cluster enforces.

/// Which limits of throughput a cluster enforces.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ThroughputMode {
    /// None. It counts what it would refuse.
    #[default]
    Ignore,
    /// Provisioned units, and the caps of tables on demand.
    Enforce,
    /// Also the limits of DynamoDB for each partition, and for the growth of tables on demand.
    Strict,
}

/// What a request is throttled by.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exceeded {
    /// The provisioned units.
    Provisioned,
    /// The cap of a table or index on demand.
    MaxOnDemand,
    /// What a partition can take, or how fast a table on demand may grow.
    KeyRange,
}

/// Reads and writes have units of their own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Access {
    /// Reading.
    Read,
    /// Writing.
    Write,
}

impl Access {
    /// The one of two values that is about this.
    pub fn pick<T>(self, read: T, write: T) -> T {
        match self {
            Self::Read => read,
            Self::Write => write,
        }
    }

    /// Its name in manifests and metrics.
    pub fn name(self) -> &'static str {
        self.pick("read", "write")
    }

    /// Units a second that a partition of DynamoDB serves ("Best practices for designing and using partition keys", developer guide).
    pub fn partition_units(self) -> u64 {
        self.pick(3_000, 1_000)
    }
}
