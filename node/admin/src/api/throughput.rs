//! Which limits of throughput a cluster enforces.

use std::str::FromStr;

use serde::{Deserialize, Serialize};
use stator_model::ThroughputMode;

/// Which limits of throughput a cluster enforces: none (`Ignore`), the units of tables (`Enforce`), or also the limits of DynamoDB for
/// each partition (`Strict`). If absent, the cluster keeps its mode: a new one has `Enforce`, one from an earlier version `Ignore`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub enum Throughput {
    /// None. Metrics count what would be refused.
    #[default]
    Ignore,
    /// Provisioned units, and the caps of tables on demand.
    Enforce,
    /// Also the limits of DynamoDB for each partition, and for the growth of tables on demand.
    Strict,
}

impl FromStr for Throughput {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match &*text.to_ascii_lowercase() {
            "ignore" => Ok(Self::Ignore),
            "enforce" => Ok(Self::Enforce),
            "strict" => Ok(Self::Strict),
            _ => Err("expected Ignore, Enforce or Strict"),
        }
    }
}

impl From<Throughput> for ThroughputMode {
    fn from(mode: Throughput) -> Self {
        match mode {
            Throughput::Ignore => Self::Ignore,
            Throughput::Enforce => Self::Enforce,
            Throughput::Strict => Self::Strict,
        }
    }
}

impl From<ThroughputMode> for Throughput {
    fn from(mode: ThroughputMode) -> Self {
        match mode {
            ThroughputMode::Ignore => Self::Ignore,
            ThroughputMode::Enforce => Self::Enforce,
            ThroughputMode::Strict => Self::Strict,
        }
    }
}
