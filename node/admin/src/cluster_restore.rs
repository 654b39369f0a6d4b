//! Which state each table of a lost cluster comes back with: a pure function of what its archive has.

use std::collections::BTreeMap;

use serde::Serialize;
use stator_model::{Timestamp, UnixMillis};

use self::candidate::{Candidate, candidates};
use crate::api::{ArchivedState, ArchivedTable, Contents, Instants, Period};

mod candidate;
mod notes;
#[cfg(test)]
mod tests;

/// So many milliseconds of changes are given up for a common instant without a question.
const TOLERATED_MILLIS: u64 = 60_000;

/// What is restored of tables with point-in-time recovery.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Goal {
    /// The last instant that all of them have, so that transactions are whole.
    CommonInstant,
    /// All that the archive has of each. The last transactions may be incomplete.
    Latest,
    /// The beginning of this second, with the tables that there were then. No table gets a later state.
    At(UnixMillis),
}

/// See the module.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Plan {
    /// The common instant, if there is one.
    pub instant: Option<CommonInstant>,
    /// The tables that come back, in order of their names.
    pub tables: Vec<PlannedTable>,
    /// Those that do not, with the reason for each.
    pub lost: BTreeMap<String, String>,
    /// Deleted tables that come back if they are chosen.
    pub offered: Vec<String>,
    /// What this cluster says of the tables that come back.
    pub warnings: Vec<String>,
}

/// The instant that tables with recovery are restored to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct CommonInstant {
    /// Its timestamp.
    pub at: u64,
    /// The table whose archive ends there; `None` if the instant was chosen.
    pub limited_by: Option<String>,
    /// How much later the archive of another one ends; 0 if it was chosen.
    pub given_up_millis: u64,
    /// The tables with recovery whose archives do not have it: they began later, or have a gap.
    pub lacking: Vec<String>,
}

/// A table that comes back.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct PlannedTable {
    /// Its name.
    pub name: String,
    /// Its id in the lost cluster.
    pub id: String,
    /// Its state.
    pub state: ArchivedState,
    /// Up to when that has its changes.
    pub moment: u64,
}

/// What was chosen cannot be restored.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BadChoice {
    /// The cluster did not have this table.
    #[error("the cluster had no table {0:?} by then; a dry run that chooses none lists all")]
    Table(String),
    /// Timestamps cannot tell the second from others.
    #[error("the clocks made a step, so no second from {} to {} can be restored", UnixMillis(.0.from), UnixMillis(.0.to))]
    Second(Period),
}

impl CommonInstant {
    /// Whether it costs so much that its user has to accept that.
    pub const fn needs_consent(&self) -> bool {
        self.given_up_millis > TOLERATED_MILLIS || !self.lacking.is_empty()
    }
}

impl Plan {
    /// The plan for the tables of these names; if there are none, for all that were not deleted.
    ///
    /// # Errors
    /// If the cluster had no table of one of the names, or the second is unclear.
    pub fn new(contents: &Contents, chosen: &[String], goal: Goal) -> Result<Self, BadChoice> {
        let limit = match goal {
            Goal::At(moment) => Some(Timestamp::before(moment.whole_second()).bits()),
            Goal::CommonInstant | Goal::Latest => None,
        };
        let unclear = |at: u64| {
            let mut periods = contents.inventory.iter().flat_map(|it| &it.unclear);
            periods.find(|period| period.blurs(Instants::moment(at.saturating_add(1)))).copied()
        };
        if let Some(period) = limit.and_then(unclear) {
            return Err(BadChoice::Second(period));
        }
        let mut tables = candidates(contents, limit);
        if let Some(name) = chosen.iter().find(|name| tables.iter().all(|it| it.name != **name)) {
            return Err(BadChoice::Table(name.clone()));
        }
        let is_offered = |it: &&Candidate<'_>| {
            chosen.is_empty() && it.is_deleted && it.last_state(limit).is_some()
        };
        let offered = tables.iter().filter(is_offered).map(|it| it.name.to_owned()).collect();
        tables.retain(|table| match chosen {
            [] => !table.is_deleted,
            chosen => chosen.iter().any(|name| name == table.name),
        });
        let logs: Vec<_> = tables.iter().filter_map(Candidate::current_log).collect();
        let instant = match limit {
            Some(at) => Some(CommonInstant {
                at,
                limited_by: None,
                given_up_millis: 0,
                lacking: lacking(&logs, at),
            }),
            None => common_instant(&logs).filter(|_| goal == Goal::CommonInstant),
        };
        let blurred = instant.as_ref().and_then(|instant| unclear(instant.at));
        let warning = "the clocks made a step, so there is no common instant. Each table gets all that the archive has of it, and the \
                       last transactions may be incomplete";
        let (instant, warnings) = match blurred {
            Some(_) => (None, vec![warning.to_owned()]),
            None => (instant, Vec::new()),
        };
        let at = instant.as_ref().map(|instant| instant.at);
        let mut plan = Self { instant, offered, warnings, ..Self::default() };
        for table in tables {
            let (name, id) = (table.name.to_owned(), table.id.to_owned());
            match at.and_then(|at| table.state_at(at)).or_else(|| table.last_state(limit)) {
                Some((state, moment)) => plan.tables.push(PlannedTable { name, id, state, moment }),
                None => _ = plan.lost.insert(name, table.why_lost(limit)),
            }
        }
        Ok(plan)
    }

    /// Counts these tables as lost, each for its reason.
    pub fn give_up(&mut self, refused: BTreeMap<String, String>) {
        self.tables.retain(|table| !refused.contains_key(&table.name));
        self.lost.extend(refused);
    }
}

fn common_instant(logs: &[&ArchivedTable]) -> Option<CommonInstant> {
    let ends = logs.iter().filter_map(|log| Some((log.restorable.last()?.to, &log.name)));
    let (at, limited_by) = ends.min()?;
    let last = logs.iter().filter_map(|log| log.last_change).max().unwrap_or(0);
    Some(CommonInstant {
        at,
        limited_by: Some(limited_by.clone()),
        given_up_millis: last.saturating_sub(Instants::moment(at)),
        lacking: lacking(logs, at),
    })
}

fn lacking(logs: &[&ArchivedTable], at: u64) -> Vec<String> {
    logs.iter().filter(|log| !log.has(at)).map(|log| log.name.clone()).collect()
}
