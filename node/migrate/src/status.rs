//! How far a migration is. Its tasks also wait for each other on this.

use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use crate::cutover::Outcome;
use crate::table::Table;
use crate::{Millis, now};

/// What a migration does.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Phase {
    /// It checks and creates tables.
    #[default]
    Preparing,
    /// It copies items, and spools changes.
    Copying,
    /// It replays what was spooled.
    CatchingUp,
    /// It replays changes as they come.
    Following,
    /// A cutover watches the source for writes.
    WaitingForQuiet,
    /// A cutover compares the tables.
    Verifying,
    /// A cutover applies the settings that were held back.
    Switching,
}

/// See the module.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Status {
    /// That of the cutover, or else of the slowest table.
    pub phase: Phase,
    /// Whether changes go from the target to the source.
    pub is_reversed: bool,
    /// All changes that are older have been applied.
    pub lag_seconds: u64,
    /// How much of the phase is done, if that is known.
    pub percent: Option<u64>,
    /// How long the phase will take at its pace so far.
    pub seconds_left: Option<u64>,
    /// Of the last cutover that was tried.
    pub outcome: Option<Outcome>,
    /// Each table.
    pub tables: Vec<TableStatus>,
    #[serde(skip)]
    pub(crate) cutover: Option<Phase>,
    /// When progress was first seen in this phase, and how much.
    #[serde(skip)]
    baseline: Option<(Millis, u64)>,
}

/// How far a table is. Counts of changes begin with the process.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct TableStatus {
    /// Its name at the side from which changes come.
    pub name: String,
    /// Up to [`Phase::Following`].
    pub phase: Phase,
    /// As DescribeTable says. At AWS that is up to six hours old.
    pub estimated_items: u64,
    /// Items that were copied.
    pub copied_items: u64,
    /// Items that were compared, of both sides.
    pub verified_items: u64,
    /// Changes that were replayed.
    pub applied_changes: u64,
    /// Changes that were read, but for expiry.
    pub(crate) client_writes: u64,
    pub(crate) spooled: Mark,
    pub(crate) applied: Mark,
}

/// A place in the spool.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Mark {
    pub(crate) offset: u64,
    /// All changes up to this time are before the offset.
    pub(crate) as_of: Millis,
}

impl TableStatus {
    pub(crate) fn of(source: &Table) -> Self {
        Self {
            name: source.name.clone(),
            estimated_items: source.estimated_items(),
            ..Self::default()
        }
    }

    /// Bytes of changes that wait.
    pub const fn spool_bytes(&self) -> u64 {
        self.spooled.offset.saturating_sub(self.applied.offset)
    }

    /// All changes that are older have been applied.
    pub fn lag_seconds(&self) -> u64 {
        now().saturating_sub(self.applied.as_of) / 1000
    }
}

impl Status {
    /// A count, over all tables.
    pub fn sum(&self, count: impl Fn(&TableStatus) -> u64) -> u64 {
        self.tables.iter().map(count).sum()
    }

    /// Derives the figures of the whole from those of the tables.
    pub(crate) fn summarize(&mut self, now: Millis) {
        let phase =
            self.cutover.or(self.tables.iter().map(|it| it.phase).min()).unwrap_or_default();
        if std::mem::replace(&mut self.phase, phase) != phase {
            self.baseline = None;
        }
        let items = self.sum(|it| it.estimated_items.max(it.copied_items));
        let (done, total) = match phase {
            Phase::Copying => (self.sum(|it| it.copied_items), items),
            Phase::CatchingUp => {
                (self.sum(|it| it.applied.offset), self.sum(|it| it.spooled.offset))
            }
            Phase::Verifying => (self.sum(|it| it.verified_items), 2 * items),
            Phase::Preparing | Phase::Following | Phase::WaitingForQuiet | Phase::Switching => {
                (0, 0)
            }
        };
        self.lag_seconds = self.tables.iter().map(TableStatus::lag_seconds).max().unwrap_or(0);
        self.percent = (done < total).then(|| done * 100 / total);
        self.baseline = self.baseline.or((done > 0).then_some((now, done)));
        self.seconds_left = self.baseline.filter(|_| done < total).and_then(|(since, before)| {
            let seconds = now.checked_sub(since).filter(|millis| *millis >= 1000)? / 1000;
            (total - done).saturating_mul(seconds).checked_div(done.checked_sub(before)?)
        });
    }
}

/// The part of the status that belongs to one table.
#[derive(Clone)]
pub(crate) struct Progress {
    pub(crate) status: watch::Sender<Status>,
    pub(crate) table: usize,
}

impl Progress {
    pub(crate) fn get(&self) -> TableStatus {
        self.status.borrow().tables.get(self.table).cloned().unwrap_or_default()
    }

    pub(crate) fn update(&self, change: impl FnOnce(&mut TableStatus)) {
        self.status
            .send_if_modified(|status| status.tables.get_mut(self.table).map(change).is_some());
    }

    pub(crate) async fn until(&self, holds: impl Fn(&TableStatus) -> bool) {
        until(&self.status, |status| status.tables.get(self.table).is_some_and(&holds)).await;
    }
}

pub(crate) async fn until(status: &watch::Sender<Status>, holds: impl Fn(&Status) -> bool) {
    // The sender is borrowed, so the channel stays open.
    let _ = status.subscribe().wait_for(holds).await;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_left_comes_from_the_pace_since_the_restart() {
        let table =
            TableStatus { phase: Phase::Copying, estimated_items: 1000, ..TableStatus::default() };
        let mut status = Status { tables: vec![table], ..Status::default() };
        let mut at = |seconds: u64, copied| {
            status.tables[0].copied_items = copied;
            status.summarize(seconds * 1000);
            (status.percent, status.seconds_left)
        };
        assert_eq!(at(0, 0), (Some(0), None));
        assert_eq!(at(1, 500), (Some(50), None));
        assert_eq!(at(11, 600), (Some(60), Some(40)));
        assert_eq!(at(60, 1200), (None, None), "the estimate was too low");
    }
}
