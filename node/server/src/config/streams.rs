//! `streams`: how long the shards of streams are.

use std::num::NonZeroU32;
use std::time::Duration;

use serde::Deserialize;
use stator_replica::ShardLimits;

use super::repair::certain_time;

/// `streams`. Leaders go by their own, so all nodes should have the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Streams {
    /// How long a shard takes records. Default: `4h`.
    #[serde(deserialize_with = "certain_time")]
    #[cfg_attr(test, schemars(with = "String"))]
    pub shard_age: Duration,
    /// Mebibytes of records after which a shard ends early. Default: 1024.
    pub shard_mib: NonZeroU32,
    /// Whether records stay for 24 hours even if the disk is nearly full, so that writes are refused. Otherwise the oldest go. Default: false.
    pub keep_when_full: bool,
}

impl Default for Streams {
    fn default() -> Self {
        let ShardLimits { age, bytes, keeps_when_full } = ShardLimits::default();
        let mib = u32::try_from(bytes >> 20).ok().and_then(NonZeroU32::new);
        Self {
            shard_age: age,
            shard_mib: mib.unwrap_or(NonZeroU32::MIN),
            keep_when_full: keeps_when_full,
        }
    }
}

impl From<Streams> for ShardLimits {
    fn from(streams: Streams) -> Self {
        let Streams { shard_age, shard_mib, keep_when_full } = streams;
        let bytes = u64::from(shard_mib.get()) << 20;
        Self { age: shard_age, bytes, keeps_when_full: keep_when_full }
    }
}
