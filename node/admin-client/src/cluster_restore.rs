//! Takes the tables of a [plan](stator_admin::cluster_restore::Plan) through the steps of their restore, one round at a time.
//!
//! Each step may be repeated, so a caller that has lost its progress begins again.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use stator_admin::api::{Reason, RestoreArchived, RestoreStep, Table, TableStatus};
use stator_admin::cluster_restore::{Plan, PlannedTable};

use crate::{Client, Error};

/// Tables that are filled at one time. The catalog allows 50, those of clients included.
const AT_ONCE: usize = 25;
/// Tables that are checked at one time.
const CHECKED_AT_ONCE: usize = 8;
/// Refusals after which a step is tried again.
const PASSING: [Reason; 4] =
    [Reason::UnderWay, Reason::StoreUnavailable, Reason::Unavailable, Reason::Unknown];

/// See the module.
pub struct Driver<'a> {
    /// The cluster that gets the tables.
    pub client: &'a Client,
    /// The name of the store that has them.
    pub object_store: &'a str,
    /// The id of the cluster that had them.
    pub cluster: &'a str,
}

/// How far a table is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Progress {
    /// The table.
    pub table: PlannedTable,
    /// The steps that it has not taken.
    pub steps: &'static [RestoreStep],
    /// How its last round has ended.
    pub state: State,
}

/// How a round has ended for a table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum State {
    /// It needs another one. With the reason, if something is in the way.
    Waiting(Option<String>),
    /// It is ACTIVE after its last step.
    Done,
    /// A step was refused for this reason, which does not pass by itself.
    Failed(String),
}

impl Progress {
    /// A table that has yet to take these steps.
    pub const fn new(table: PlannedTable, steps: &'static [RestoreStep]) -> Self {
        Self { table, steps, state: State::Waiting(None) }
    }

    /// Whether it needs another round.
    pub const fn is_waiting(&self) -> bool {
        matches!(self.state, State::Waiting(_))
    }
}

impl Driver<'_> {
    /// Has the cluster check each table of a plan, and adds the warnings to that. Returns the tables that it would refuse, with the reasons.
    ///
    /// # Errors
    /// If no node answers.
    pub async fn check(&self, plan: &mut Plan) -> Result<BTreeMap<String, String>, Error> {
        let mut refused = BTreeMap::new();
        let check = async |table: &PlannedTable| {
            self.client.check_restore(&table.name, &self.order(table, RestoreStep::Begin)).await
        };
        for tables in plan.tables.chunks(CHECKED_AT_ONCE) {
            let checks: Vec<_> = tables.iter().map(check).collect();
            for (PlannedTable { name, .. }, checked) in tables.iter().zip(join_all(checks).await) {
                match checked {
                    Ok(found) => plan
                        .warnings
                        .extend(found.warnings.iter().map(|it| format!("{name}: {it}"))),
                    Err(Error::Refused(failure)) => {
                        _ = refused.insert(name.clone(), failure.message)
                    }
                    Err(Error::Unexpected { .. }) => {
                        plan.warnings
                            .push("the tables were not checked: that needs newer nodes".into());
                        return Ok(refused);
                    }
                    Err(error) => return Err(error),
                }
            }
        }
        Ok(refused)
    }

    fn order(&self, table: &PlannedTable, step: RestoreStep) -> RestoreArchived {
        RestoreArchived {
            object_store: self.object_store.to_owned(),
            cluster: self.cluster.to_owned(),
            table_id: table.id.clone(),
            state: table.state.clone(),
            step,
        }
    }

    /// One round: the first tables that wait take a step, each if it is ACTIVE after its last. `here` are the tables of the cluster.
    ///
    /// # Errors
    /// If no node answers.
    pub async fn advance(
        &self,
        all: &mut [Progress],
        here: &BTreeMap<String, Table>,
    ) -> Result<(), Error> {
        let mut busy = 0;
        for progress in all {
            if progress.is_waiting() && busy < AT_ONCE {
                let table = here.get(&progress.table.name);
                progress.state = self.step(progress, table).await?;
                busy += usize::from(progress.is_waiting());
            }
        }
        Ok(())
    }

    async fn step(&self, progress: &mut Progress, here: Option<&Table>) -> Result<State, Error> {
        if let Some(table) = here.filter(|table| table.status != TableStatus::Active) {
            return Ok(State::Waiting(table.restore.as_ref().and_then(|it| it.problem.clone())));
        }
        let Some((step, later)) = progress.steps.split_first() else {
            return Ok(here.map_or(State::Failed("it was deleted".to_owned()), |_| State::Done));
        };
        let order = self.order(&progress.table, *step);
        match self.client.restore_archived(&progress.table.name, &order).await {
            Ok(()) => {
                progress.steps = later;
                Ok(State::Waiting(None))
            }
            Err(Error::Refused(it)) if PASSING.contains(&it.reason) => {
                Ok(State::Waiting(Some(it.message)))
            }
            Err(Error::Refused(failure)) => Ok(State::Failed(failure.message)),
            Err(error) => Err(error),
        }
    }
}
