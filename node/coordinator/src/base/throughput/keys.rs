//! Counts keys for Contributor Insights.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use stator_capacity::{KeyCount, KeyCounts, Rankings, Served, Touched};
use stator_catalog::Catalog;
use stator_model::insights::{InsightsMode, InsightsSetting};
use stator_model::{KeyAttributes, TableId};

use super::subject;
use crate::{Environment, Settings};

/// The mode and the keys of a table or an index, if they are counted.
pub(crate) fn counted_keys(
    catalog: &Catalog,
    settings: &Settings,
    id: TableId,
) -> Option<(InsightsMode, KeyAttributes)> {
    let (table, index) = subject(catalog, id)?;
    let setting = table.settings.insights.of(index.map(|it| &*it.name));
    let mode = setting.map_or(settings.default_insights, InsightsSetting::enabled)?;
    Some((mode, index.map_or_else(|| (&table.key_schema).into(), |it| it.key_schema.clone())))
}

/// The keys of an account.
#[derive(Debug, Default)]
pub(super) struct Keys {
    /// Spares all other requests the lock and the clock.
    are_counted: AtomicBool,
    counts: Mutex<Option<Box<KeyCounts>>>,
}

impl Keys {
    /// Begins anew if the mode has changed.
    pub(super) fn set(&self, wanted: Option<(InsightsMode, KeyAttributes)>) {
        let mut counts = self.counts();
        if counts.as_ref().map(|it| it.mode()) != wanted.as_ref().map(|(mode, _)| *mode) {
            self.are_counted.store(wanted.is_some(), Ordering::Relaxed);
            *counts = wanted.map(|(mode, schema)| Box::new(KeyCounts::new(mode, schema)));
        }
    }

    pub(super) fn are_counted(&self) -> bool {
        self.are_counted.load(Ordering::Relaxed)
    }

    pub(super) fn count(&self, env: &impl Environment, touched: Touched<'_>, served: Served) {
        if self.are_counted() {
            let now = env.now();
            self.counts().iter_mut().for_each(|counts| counts.count(touched, served, now));
        }
    }

    pub(super) fn report(&self, env: &impl Environment) -> Rankings<Vec<KeyCount>> {
        self.counts().as_mut().map(|counts| counts.report(env.now())).unwrap_or_default()
    }

    fn counts(&self) -> MutexGuard<'_, Option<Box<KeyCounts>>> {
        self.counts.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
