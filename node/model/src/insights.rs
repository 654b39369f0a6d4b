//! Contributor Insights: for which of a table and its global indexes the hottest keys are counted.

use std::collections::BTreeMap;

use crate::{GlobalIndex, UnixMillis};

/// `ContributorInsightsMode`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum InsightsMode {
    /// Keys are counted by their units and by their throttles.
    #[default]
    AccessedAndThrottled,
    /// Only by their throttles.
    Throttled,
}

impl InsightsMode {
    /// Its name on the wire.
    pub const fn name(self) -> &'static str {
        match self {
            Self::AccessedAndThrottled => "ACCESSED_AND_THROTTLED_KEYS",
            Self::Throttled => "THROTTLED_KEYS",
        }
    }
}

/// The setting of a table or an index.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct InsightsSetting {
    /// Whether keys are counted.
    pub is_enabled: bool,
    /// How they are counted, or were last.
    pub mode: InsightsMode,
    /// When one of these changed.
    pub changed: UnixMillis,
}

impl InsightsSetting {
    /// The mode, if it is enabled.
    pub fn enabled(&self) -> Option<InsightsMode> {
        self.is_enabled.then_some(self.mode)
    }
}

/// The settings that were made, by the name of the index; `None` is the table.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Insights(pub BTreeMap<Option<String>, InsightsSetting>);

/// A change of [`Insights`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum InsightsUpdate {
    /// The table or this index gets a mode; `None` disables it.
    Set(Option<String>, Option<InsightsMode>),
    /// There are these settings and no others.
    Declared(Insights),
}

impl Insights {
    /// The setting of the table or of an index.
    pub fn of(&self, index: Option<&str>) -> Option<&InsightsSetting> {
        self.0.iter().find(|(name, _)| name.as_deref() == index).map(|(_, setting)| setting)
    }

    /// Gives the table or an index a mode, or disables it. To ask for what is so changes nothing.
    pub fn set(&mut self, index: Option<String>, mode: Option<InsightsMode>, now: UnixMillis) {
        let disabled = InsightsSetting { changed: now, ..InsightsSetting::default() };
        let setting = self.0.entry(index).or_insert(disabled);
        if setting.enabled() != mode {
            let (is_enabled, mode) = (mode.is_some(), mode.unwrap_or(setting.mode));
            *setting = InsightsSetting { is_enabled, mode, changed: now };
        }
    }

    /// Applies an update.
    pub fn update(&mut self, update: &InsightsUpdate, now: UnixMillis) {
        match update {
            InsightsUpdate::Set(index, mode) => self.set(index.clone(), *mode, now),
            InsightsUpdate::Declared(wanted) => {
                self.0.retain(|index, _| wanted.0.contains_key(index));
                wanted.modes().for_each(|(index, mode)| self.set(index.clone(), mode, now));
            }
        }
    }

    /// The update that makes these `wanted`, if they differ in more than their times.
    pub fn update_to(&self, wanted: &Self) -> Option<InsightsUpdate> {
        self.modes().ne(wanted.modes()).then(|| InsightsUpdate::Declared(wanted.clone()))
    }

    /// Drops the settings of all other indexes.
    pub fn retain_indexes(&mut self, indexes: &[GlobalIndex]) {
        let exists = |name: &String| indexes.iter().any(|index| index.name == *name);
        self.0.retain(|index, _| index.as_ref().is_none_or(exists));
    }

    fn modes(&self) -> impl Iterator<Item = (&Option<String>, Option<InsightsMode>)> {
        self.0.iter().map(|(index, setting)| (index, setting.enabled()))
    }
}
