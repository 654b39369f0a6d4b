//! `globalIndexes`: how far they may be behind.

use std::num::NonZeroU32;
use std::time::Duration;

use serde::Deserialize;
use stator_replica::LagLimits;

use super::repair::certain_time;

/// `globalIndexes`. Leaders go by their own, so all nodes should have the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct GlobalIndexes {
    /// How long a change may wait for an index. If it waits longer, writes that concern the index are refused. Default: `10s`.
    #[serde(deserialize_with = "certain_time")]
    #[cfg_attr(test, schemars(with = "String"))]
    pub max_lag: Duration,
    /// Mebibytes of changes of a partition that may wait. Default: 64.
    pub max_lag_mib: NonZeroU32,
}

impl Default for GlobalIndexes {
    fn default() -> Self {
        let LagLimits { time, bytes } = LagLimits::default();
        let mib = u32::try_from(bytes >> 20).ok().and_then(NonZeroU32::new);
        Self { max_lag: time, max_lag_mib: mib.unwrap_or(NonZeroU32::MIN) }
    }
}

impl From<GlobalIndexes> for LagLimits {
    fn from(GlobalIndexes { max_lag, max_lag_mib }: GlobalIndexes) -> Self {
        Self { time: max_lag, bytes: u64::from(max_lag_mib.get()) << 20 }
    }
}
