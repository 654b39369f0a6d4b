//! `intervals`: how often background work is done.

use std::time::Duration;

use serde::{Deserialize, Deserializer};
use stator_coordinator::{self as coordinator, ArchiveSettings, RegionSettings, Settings};

use super::repair::certain_time;

/// With more, a disk could fill up between two rounds of upkeep.
const LONGEST: Duration = Duration::from_mins(10);

/// `intervals`. Leaders go by their own, so all nodes should have the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Intervals {
    /// How often expired items are deleted. Default: `5s`.
    #[serde(deserialize_with = "interval")]
    #[cfg_attr(test, schemars(with = "String"))]
    pub expiry: Duration,
    /// How often change logs are trimmed, and existing items are prepared for a new time to live. Default: `10s`.
    #[serde(deserialize_with = "interval")]
    #[cfg_attr(test, schemars(with = "String"))]
    pub upkeep: Duration,
    /// How often partitions are checked for a split. One is split for its load after three hot intervals in a row. Default: `5s`.
    #[serde(deserialize_with = "interval")]
    #[cfg_attr(test, schemars(with = "String"))]
    pub load: Duration,
    /// How often the regions of a global table exchange their state while it does not change. Default: `5s`.
    #[serde(deserialize_with = "interval")]
    #[cfg_attr(test, schemars(with = "String"))]
    pub regions: Duration,
    /// How often archives are checked and rolled up, and what nothing needs is deleted, up to `1h`. Default: `1h`.
    #[serde(deserialize_with = "archive_interval")]
    #[cfg_attr(test, schemars(with = "String"))]
    pub archive: Duration,
}

impl Default for Intervals {
    fn default() -> Self {
        let coordinator::Intervals { expiry, upkeep, load } = coordinator::Intervals::SERVER;
        let regions = RegionSettings::SERVER.exchange_every;
        Self { expiry, upkeep, load, regions, archive: ArchiveSettings::SERVER.housekeeping_every }
    }
}

impl Intervals {
    /// These settings, with these intervals in place of theirs.
    pub(crate) const fn applied_to(self, mut settings: Settings) -> Settings {
        let Self { expiry, upkeep, load, regions, archive } = self;
        settings.archive.housekeeping_every = archive;
        settings.intervals = coordinator::Intervals { expiry, upkeep, load };
        settings.regions.exchange_every = regions;
        settings
    }
}

fn interval<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Duration, D::Error> {
    let time = certain_time(deserializer).ok().filter(|time| *time <= LONGEST);
    time.ok_or_else(|| serde::de::Error::custom("is a time from 1s to 10m, such as 30s"))
}

fn archive_interval<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Duration, D::Error> {
    let longest = ArchiveSettings::SERVER.housekeeping_every;
    let time = certain_time(deserializer).ok().filter(|time| *time <= longest);
    time.ok_or_else(|| serde::de::Error::custom("is a time from 1s to 1h, such as 10m"))
}
