//! **A table's name is linearizable.** CREATING, ACTIVE, DELETING, deleted: in this order, once for each
//! life, and a request after an answer finds what that said, how the table is set included. Two lives never
//! share an id or overlap.
//!
//! Reference: stator-catalog (`decide.rs`), stator-replica (`Output::settled`).

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};

use stator_catalog::Command;
use stator_model::{TableId, TableStatus};
use stator_replica::{CatalogAnswer, CatalogRequest, NotDone};

use crate::history::{History, NameOperation, Setting, Settings, Sight};
use crate::linear::{Call, Model, Moment, check};
use crate::violation::{Verdict, Violation, ensure};

const NAME: &str = "names";

/// The tables that catalogs refused to create: they were never there.
#[derive(Default)]
pub struct Watch {
    refused: Arc<Mutex<BTreeSet<TableId>>>,
}

impl Watch {
    /// Notes in the history that the catalog is asked to create a table, if it is, and follows what becomes of that.
    pub fn asked(&self, history: &mut History, moment: Moment, request: &mut CatalogRequest) {
        let Command::CreateTable(new) = &request.command else { return };
        let (id, refused) = (new.id, Arc::clone(&self.refused));
        history.name(&new.name, moment, None, NameOperation::Created(id));
        let respond = std::mem::replace(&mut request.responder, Box::new(|_| ()));
        request.responder = Box::new(move |answer| {
            match &answer {
                CatalogAnswer::Done(Ok(_)) | CatalogAnswer::NotDone(NotDone::Unknown) => {}
                CatalogAnswer::Done(Err(_)) | CatalogAnswer::NotDone(_) => {
                    refused.lock().unwrap_or_else(PoisonError::into_inner).insert(id);
                }
            }
            respond(answer);
        });
    }

    /// Takes out of the history what was refused.
    pub fn forget_refused(&self, history: &mut History) {
        let refused = self.refused.lock().unwrap_or_else(PoisonError::into_inner);
        let is_refused = |call: &Call<NameOperation>| matches!(call.operation, NameOperation::Created(id) if refused.contains(&id));
        history.names.values_mut().for_each(|calls| calls.retain(|call| !is_refused(call)));
    }
}

/// Checks every name.
///
/// # Errors
/// The first violation.
pub fn hold(history: &History) -> Verdict {
    let mut ids = BTreeSet::new();
    for (name, calls) in &history.names {
        for call in calls {
            if let NameOperation::Created(id) = call.operation {
                ensure(ids.insert(id), NAME, || format!("{id} is the id of two tables"))?;
            }
        }
        let calls = prepare(calls);
        check(&Name, &calls).map_err(|stuck| {
            let call = calls.get(stuck.stuck);
            let cause = match stuck.undecided {
                true => "the checker gave up, so there may be no fault",
                false => "no order explains the answers",
            };
            let seen = format!(
                "{name:?}: {cause}; {} of {} can be ordered, then {call:?} \
                 fits nowhere. The name's history: {calls:#?}",
                stuck.ordered,
                calls.len()
            );
            Violation::new(NAME, seen)
        })?;
    }
    history.glances.iter().try_for_each(|(name, glances)| {
        let calls = history.names.get(name).map_or(&[][..], Vec::as_slice);
        glances.iter().try_for_each(|glance| glance_holds(name, calls, glance))
    })
}

/// A node whose catalog lags behind shows what was there once, and nothing else.
fn glance_holds(
    name: &str,
    calls: &[Call<NameOperation>],
    glance: &Call<NameOperation>,
) -> Verdict {
    let NameOperation::Found(found) = &glance.operation else { return Ok(()) };
    let is_before = |call: &Call<NameOperation>| Some(call.called) < glance.returned;
    let (mut is_made, mut is_deleted) = (false, false);
    for call in calls.iter().filter(|call| is_before(call)) {
        match &call.operation {
            NameOperation::Created(id) => is_made |= found.is_none_or(|it| it.id == *id),
            NameOperation::Deleted(id) => {
                is_deleted |= found.zip(*id).is_none_or(|(it, id)| it.id == id);
            }
            NameOperation::CreateRefused
            | NameOperation::DeleteRefused
            | NameOperation::Protected
            | NameOperation::Updated(..)
            | NameOperation::UpdateRefused
            | NameOperation::Found(_)
            | NameOperation::Missing => {}
        }
    }
    let is_leaving = found.is_some_and(|it| it.status == TableStatus::Deleting);
    ensure(is_made && (is_deleted || !is_leaving), NAME, || {
        format!("{name:?} is shown as {glance:?}, and never was that; its history: {calls:#?}")
    })
}

/// What is known of a name. The way from CREATING to ACTIVE and from DELETING to nothing is the
/// node's own, so a state says what it may have become by itself until a client looks.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum NameState {
    Nothing,
    /// In this phase, or ACTIVE by now.
    Exists {
        id: TableId,
        phase: TableStatus,
        settings: Settings,
    },
    /// DELETING, or deleted by now.
    Leaving {
        id: TableId,
    },
}

struct Name;

impl Model for Name {
    type Value = NameState;
    type Operation = NameOperation;

    fn initial(&self) -> NameState {
        NameState::Nothing
    }

    fn step(&self, value: &NameState, operation: &NameOperation) -> Option<NameState> {
        match (operation, value) {
            (NameOperation::Created(id), NameState::Nothing | NameState::Leaving { .. }) => {
                let (phase, settings) = (TableStatus::Creating, Settings::default());
                Some(NameState::Exists { id: *id, phase, settings })
            }
            (
                NameOperation::Deleted(of),
                NameState::Exists { id, settings: Settings { protected: false, .. }, .. }
                | NameState::Leaving { id },
            ) => of.is_none_or(|of| of == *id).then_some(NameState::Leaving { id: *id }),
            (NameOperation::Updated(of, setting), NameState::Exists { id, settings, .. }) => {
                let phase = match setting {
                    Setting::Stream(_) | Setting::Indexed(_) => TableStatus::Updating,
                    Setting::Protected(_) | Setting::Units(_) | Setting::Expiring => {
                        TableStatus::Active
                    }
                };
                let updated =
                    NameState::Exists { id: *id, phase, settings: settings.with(*setting) };
                of.is_none_or(|of| of == *id).then_some(updated)
            }
            (
                NameOperation::Protected,
                NameState::Exists { settings: Settings { protected: true, .. }, .. },
            )
            | (
                NameOperation::UpdateRefused,
                NameState::Exists { phase: TableStatus::Creating | TableStatus::Updating, .. }
                | NameState::Leaving { .. },
            )
            | (
                NameOperation::DeleteRefused,
                NameState::Exists { phase: TableStatus::Creating | TableStatus::Updating, .. },
            )
            | (
                NameOperation::CreateRefused | NameOperation::Found(None),
                NameState::Exists { .. } | NameState::Leaving { .. },
            ) => Some(value.clone()),
            (
                NameOperation::Found(Some(found)),
                NameState::Exists { .. } | NameState::Leaving { .. },
            ) => found_as(value, *found),
            (NameOperation::Missing, NameState::Nothing | NameState::Leaving { .. }) => {
                Some(NameState::Nothing)
            }
            (NameOperation::Created(_) | NameOperation::Missing, NameState::Exists { .. })
            | (
                NameOperation::Deleted(_) | NameOperation::CreateRefused | NameOperation::Found(_),
                NameState::Nothing,
            )
            | (
                NameOperation::Deleted(_) | NameOperation::UpdateRefused,
                NameState::Exists { .. },
            )
            | (NameOperation::Updated(..) | NameOperation::UpdateRefused, NameState::Nothing)
            | (NameOperation::Updated(..), NameState::Leaving { .. })
            | (NameOperation::DeleteRefused | NameOperation::Protected, _) => None,
        }
    }

    fn are_alike(&self, one: &NameOperation, other: &NameOperation) -> bool {
        use NameOperation::Updated;
        matches!((one, other), (Updated(None, one), Updated(None, other)) if one == other)
    }

    /// A look shows what a name has become by itself.
    fn only_looks(&self, _operation: &NameOperation) -> bool {
        false
    }
}

fn found_as(value: &NameState, found: Sight) -> Option<NameState> {
    match (value, found.status) {
        (NameState::Exists { id, phase: TableStatus::Creating, .. }, TableStatus::Creating)
            if *id == found.id =>
        {
            Some(value.clone())
        }
        (
            NameState::Exists { id, phase: TableStatus::Updating, settings },
            TableStatus::Updating,
        ) if *id == found.id && *settings == found.settings => Some(value.clone()),
        (NameState::Exists { id, settings, .. }, TableStatus::Active)
            if *id == found.id && *settings == found.settings =>
        {
            Some(NameState::Exists { id: *id, phase: TableStatus::Active, settings: *settings })
        }
        (NameState::Leaving { id }, TableStatus::Deleting) if *id == found.id => {
            Some(value.clone())
        }
        (NameState::Exists { .. } | NameState::Leaving { .. } | NameState::Nothing, _) => None,
    }
}

/// A CreateTable without an answer whose table was never seen may still have taken the name for a
/// while; it stays open. One whose table was seen happened before that.
fn prepare(calls: &[Call<NameOperation>]) -> Vec<Call<NameOperation>> {
    let mut prepared = calls.to_vec();
    for call in &mut prepared {
        let (None, NameOperation::Created(id)) = (call.returned, &call.operation) else { continue };
        let shows = |other: &&Call<NameOperation>| match &other.operation {
            NameOperation::Found(Some(Sight { id: found, .. }))
            | NameOperation::Deleted(Some(found))
            | NameOperation::Updated(Some(found), _) => found == id,
            NameOperation::Created(_)
            | NameOperation::CreateRefused
            | NameOperation::Deleted(None)
            | NameOperation::DeleteRefused
            | NameOperation::Protected
            | NameOperation::Updated(None, _)
            | NameOperation::UpdateRefused
            | NameOperation::Found(None)
            | NameOperation::Missing => false,
        };
        call.returned = calls.iter().filter(shows).filter_map(|other| other.returned).min();
    }
    prepared
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: TableId = TableId::from_bytes([1; 16]);
    const B: TableId = TableId::from_bytes([2; 16]);

    /// One after the other.
    fn holds(operations: &[NameOperation]) -> bool {
        let mut history = History::default();
        for (operation, at) in operations.iter().zip(0_u64..) {
            history.name("t", at * 2, Some(at * 2 + 1), operation.clone());
        }
        hold(&history).is_ok()
    }

    fn found(id: TableId, status: TableStatus) -> NameOperation {
        NameOperation::Found(Some(Sight { id, status, settings: Settings::default() }))
    }

    #[test]
    fn what_was_set_is_found_and_protects() {
        use NameOperation::{Created, Deleted, Found, Protected, UpdateRefused, Updated};
        let found = |protected, units| {
            let settings = Settings { protected, units, stream: false };
            Found(Some(Sight { id: A, status: TableStatus::Active, settings }))
        };
        let protect = |protected| Updated(Some(A), Setting::Protected(protected));
        let set = |units| Updated(Some(A), Setting::Units(units));
        let (free, leaves) = (protect(false), Deleted(Some(A)));
        assert!(holds(&[
            Created(A),
            protect(true),
            set(7),
            found(true, 7),
            Protected,
            free,
            leaves
        ]));
        for turned in [
            vec![Created(A), protect(true), Deleted(Some(A))],
            vec![Created(A), protect(true), protect(false), Protected],
            vec![Created(A), set(7), set(8), found(false, 7)],
            vec![Created(A), set(7), UpdateRefused],
            vec![Created(A), Deleted(Some(A)), set(7)],
        ] {
            assert!(!holds(&turned), "{turned:?}");
        }
    }

    #[test]
    fn a_table_is_busy_until_all_know_of_its_stream() {
        use NameOperation::{Created, DeleteRefused, UpdateRefused, Updated};
        let streamed = Updated(Some(A), Setting::Stream(true));
        let sight = |status| {
            let settings = Settings { stream: true, ..Settings::default() };
            NameOperation::Found(Some(Sight { id: A, status, settings }))
        };
        let (busy, done) = (sight(TableStatus::Updating), sight(TableStatus::Active));
        let whole =
            [Created(A), streamed.clone(), UpdateRefused, busy.clone(), DeleteRefused, done];
        assert!(holds(&whole));
        assert!(!holds(&[Created(A), busy.clone()]));
        assert!(!holds(&[Created(A), streamed, sight(TableStatus::Active), busy]));
    }

    #[test]
    fn a_life_goes_one_way() {
        use NameOperation::{Created, Deleted, Missing};
        let whole = [
            Missing,
            Created(A),
            found(A, TableStatus::Creating),
            found(A, TableStatus::Active),
            Deleted(Some(A)),
            found(A, TableStatus::Deleting),
            Missing,
            Created(B),
        ];
        assert!(holds(&whole));
        for turned in [
            vec![Created(A), Missing],
            vec![Created(A), found(A, TableStatus::Active), found(A, TableStatus::Creating)],
            vec![Created(A), Deleted(Some(A)), found(A, TableStatus::Active)],
            vec![Created(A), Deleted(Some(A)), Missing, found(A, TableStatus::Deleting)],
            vec![Created(A), found(B, TableStatus::Active)],
            vec![Created(A), Created(B)],
            vec![Created(A), Deleted(Some(A)), Missing, Created(A)],
        ] {
            assert!(!holds(&turned), "{turned:?}");
        }
    }

    #[test]
    fn a_refusal_is_the_sight_of_a_table() {
        use NameOperation::{CreateRefused, Created, Missing};
        assert!(holds(&[Created(A), CreateRefused]));
        assert!(!holds(&[CreateRefused]));
        assert!(!holds(&[Created(A), CreateRefused, Missing]));
    }

    #[test]
    fn an_unanswered_creation_may_have_happened() {
        let mut history = History::default();
        history.name("t", 1, None, NameOperation::Created(A));
        history.name("t", 3, Some(4), NameOperation::Missing);
        history.name("t", 5, Some(6), found(A, TableStatus::Active));
        assert_eq!(hold(&history), Ok(()));
        history.name("t", 7, Some(8), NameOperation::Missing);
        assert!(hold(&history).is_err());
    }
}
