//! What throughput is counted in.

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

    /// Units a second that a partition of DynamoDB serves ("Best practices for designing and using partition keys", developer guide).
    pub fn partition_units(self) -> u64 {
        self.pick(3_000, 1_000)
    }
}
