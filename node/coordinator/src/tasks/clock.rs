//! Decides whether a step of the clocks is accepted, on the leader of the catalog (ADR 54).
//!
//! | what is known | the step is accepted |
//! |---|---|
//! | a remote store has the steady time | only by an operator |
//! | a remote store or another region has the time of the clocks | at once |
//! | neither | when it has lasted ten minutes |

use std::time::Duration;

use stator_catalog::Command;
use stator_model::clock::{ClockStep, LEAST_STEP_MILLIS, STEP_HELD_FOR};
use stator_model::{PartitionId, UnixMillis};
use stator_replica::{ELECTION_TIMEOUT, Published};

use crate::base::catalog::{leads_catalog, propose};
use crate::base::leads;
use crate::{Environment, Task, archive, regions, within};

const LOOK_EVERY: Duration = Duration::from_secs(10);
/// How long a witness may take, and how far its clock may be from the one that it confirms.
const PATIENCE: Duration = Duration::from_secs(5);
const TOLERATED_MILLIS: u64 = 30_000;

pub(crate) fn task(view: &Published) -> Option<Task> {
    (leads(view, PartitionId::CATALOG) && view.clock.held_step().is_some()).then_some(Task::Clock)
}

/// The step that an acceptance would record now; `None` if the clocks show the steady time.
pub fn pending_step(here: &impl Environment) -> Option<ClockStep> {
    let clock = here.view(|view| view.clock.clone());
    let (from, to) = (here.wall(), clock.agreed(here.system_time()));
    let began = clock.held_step().map_or(from, |held| held.began);
    (from.0.abs_diff(to.0) > LEAST_STEP_MILLIS).then_some(ClockStep { began, from, to })
}

/// Whether this node leads the catalog. If so, it waits until the agreed time is that of clocks which were read after the call.
///
/// IMPORTANT: just after clocks are corrected, the last messages still show the wrong time, and an operator would accept that one.
/// Each node greets the leader several times in an election timeout, and a quorum has answered if it still leads then.
pub(crate) async fn leads_with_fresh_clocks(here: &impl Environment, deadline: Duration) -> bool {
    if !leads_catalog(here, deadline).await {
        return false;
    }
    here.sleep(ELECTION_TIMEOUT).await;
    leads_catalog(here, deadline).await
}

pub(crate) async fn run(here: &impl Environment) {
    let mut witnesses = Witnesses::default();
    while here.view(task).is_some() {
        let ahead = |time: Option<UnixMillis>| time?.0.checked_signed_diff(here.wall().0);
        // A store that fails now has not changed its mind.
        let store = within(here, PATIENCE, archive::store_time(here)).await.flatten();
        witnesses.store = ahead(store).or(witnesses.store);
        witnesses.region = ahead(within(here, PATIENCE, regions::time(here)).await.flatten());
        if let Some((step, held)) = pending_step(here).zip(here.view(|view| view.clock.held_step()))
        {
            let size = step.to.0.checked_signed_diff(step.from.0).unwrap_or(i64::MAX);
            if witnesses.accept(size, held.lasted(size, here.now())) {
                let _ = propose(here, Command::AcceptClockStep(step)).await;
                witnesses = Witnesses::default();
            }
        }
        here.sleep(LOOK_EVERY).await;
    }
}

/// By how many milliseconds their clocks are ahead of the steady time.
#[derive(Clone, Copy, Debug, Default)]
struct Witnesses {
    store: Option<i64>,
    region: Option<i64>,
}

impl Witnesses {
    /// Whether a step of so many milliseconds is accepted, that has lasted so long.
    fn accept(self, step: i64, lasted: Duration) -> bool {
        let has = |witness: Option<i64>, time: i64, other: i64| {
            witness.is_some_and(|it| it.abs_diff(time) <= TOLERATED_MILLIS.min(it.abs_diff(other)))
        };
        let is_confirmed = has(self.store, step, 0) || has(self.region, step, 0);
        !has(self.store, 0, step) && (is_confirmed || lasted >= STEP_HELD_FOR)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: i64 = 3_600_000;

    #[test]
    fn a_witness_confirms_a_step_at_once_and_only_a_store_denies_it() {
        for (store, region, step, expected) in [
            (None, None, HOUR, [false, true]),
            (Some(HOUR / 2), Some(0), HOUR, [false, true]),
            (Some(7_000), None, 8_000, [true, true]),
            (None, Some(900 - HOUR), -HOUR, [true, true]),
            (Some(-900), Some(HOUR), HOUR, [false, false]),
            (Some(900), None, 8_000, [false, false]),
        ] {
            let witnesses = Witnesses { store, region };
            let accepted =
                [Duration::ZERO, STEP_HELD_FOR].map(|lasted| witnesses.accept(step, lasted));
            assert_eq!(accepted, expected, "{witnesses:?} {step}");
        }
    }
}
