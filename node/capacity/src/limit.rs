//! How many units a table or a global index may use.

use std::time::Duration;

use stator_model::{Access, Billing, Exceeded, GlobalIndex, TableDescription, ThroughputMode};

/// More units a second are as good as no limit, and no amount overflows with these.
const MOST_UNITS: u64 = 1_000_000_000;

/// The limit of reads, or that of writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limit {
    /// Units a second. A limit of growth rises from here, with the peaks of its table.
    pub units: u64,
    /// What kind of limit it is.
    pub kind: Exceeded,
}

impl Limit {
    /// That of a table, or of this index of it; `None` if there is none.
    pub fn of(
        table: &TableDescription,
        index: Option<&GlobalIndex>,
        access: Access,
        mode: ThroughputMode,
    ) -> Option<Self> {
        let (billing, caps, warm) = match index {
            Some(index) => (index.billing, index.on_demand, index.warmth()),
            None => (table.billing, table.settings.on_demand, table.history.warmth(table.billing)),
        };
        let (units, kind) = match (billing, access.pick(caps.read, caps.write)) {
            (Billing::Provisioned { read, write }, _) => {
                (access.pick(read, write), Exceeded::Provisioned)
            }
            (Billing::PayPerRequest, Some(cap)) => (cap, Exceeded::MaxOnDemand),
            (Billing::PayPerRequest, None) if mode == ThroughputMode::Strict => {
                (access.pick(warm.read, warm.write), Exceeded::KeyRange)
            }
            (Billing::PayPerRequest, None) => return None,
        };
        Some(Self { units: units.min(MOST_UNITS), kind })
    }

    /// For how long unused units are kept ("DynamoDB burst and adaptive capacity", developer guide).
    pub const fn burst(self) -> Duration {
        match self.kind {
            Exceeded::Provisioned | Exceeded::MaxOnDemand => Duration::from_secs(300),
            Exceeded::KeyRange => Duration::from_secs(5),
        }
    }
}
