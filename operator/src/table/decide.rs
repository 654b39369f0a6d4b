//! What to do about a table: a pure function of its object and of the table that the nodes have.

use kube::ResourceExt;
use stator_admin::api::{self, DeclareTable, Owner, TableStatus};

use super::{mirrors, owner, restore, status};
use crate::annotations::ADOPT;
use crate::kinds::{Reason, Table, Verdict};

/// See the module.
#[derive(Debug, PartialEq)]
pub(super) enum Decision<'a> {
    /// The object cannot have its table as things are.
    Report(Verdict),
    /// This is its table: nothing is to be done but to report how it is.
    Describe(&'a api::Table),
    /// The nodes have yet to accept the object.
    Declare(Box<DeclareTable>),
}

/// Decides. `there` is the table of this name, if the nodes have one.
pub(super) fn decide<'a>(
    object: &Table,
    name: &str,
    there: Option<&'a api::Table>,
) -> Decision<'a> {
    let owner = owner(object);
    let own = there.filter(|it| it.owner == Owner::Object(owner.clone()));
    let of_clients = there.filter(|it| it.owner == Owner::Api);
    if own.is_none() && mirrors::is_mirror(object) {
        let text = "the table is gone, and this object will be deleted";
        let gone = || Decision::Report(Verdict::reconciling(Reason::TableChanging, text));
        return of_clients.map_or_else(gone, Decision::Describe);
    }
    let adopt = object.annotations().get(ADOPT).is_some_and(|value| value == "true");
    if !adopt && of_clients.is_some() {
        let text = format!(
            "clients created the table {name}: to control it by this object from now on, set the annotation {ADOPT} to \
             \"true\""
        );
        return Decision::Report(Verdict::stalled(Reason::Refused, text));
    }
    // The object was a mirror until a user changed it. A new, empty table would look like the old one.
    if !adopt && own.is_none() && mirrors::was_mirror(object) {
        let text = format!(
            "clients created the table {name}, and it is gone: delete this object, or create a new, empty table by the \
             annotation {ADOPT}=true"
        );
        return Decision::Report(Verdict::stalled(Reason::Refused, text));
    }
    // Nodes would refuse the object until then.
    if there.is_some_and(|it| {
        it.owner == Owner::Retained && it.status == TableStatus::Creating && it.restore.is_none()
    }) {
        let text = "the table exists already and is CREATING, as a replica is while it gets its items: this object takes it over after that";
        return Decision::Report(Verdict::reconciling(Reason::TableChanging, text));
    }
    match own.filter(|own| own.restore.is_some() || status::is_accepted(object)) {
        Some(own) => Decision::Describe(own),
        None => declare(object, adopt),
    }
}

/// Declares the table of an object. With `adopt`, also if clients have made it.
pub(super) fn declare(object: &Table, adopt: bool) -> Decision<'static> {
    let mut spec = object.spec.table.clone();
    // Nodes of earlier releases refuse the field, even if it asks for nothing.
    spec.continuous_backups.take_if(|it| !it.point_in_time_recovery_enabled);
    let (restore_from, never_empty) = (None, object.spec.restore_from.is_some());
    let declaration = DeclareTable {
        object: owner(object),
        adopt,
        spec,
        restore_from,
        never_empty,
        backup_stores: Vec::new(),
    };
    Decision::Declare(Box::new(declaration))
}

/// How far a table is on its way to what its object says.
pub(super) fn progress(object: &Table, there: &api::Table) -> Verdict {
    if let Some(restore) = &there.restore {
        return restore::progress(restore, there);
    }
    if there.status != TableStatus::Active {
        let text = format!("the table is {}", there.status.name());
        return Verdict::reconciling(Reason::TableChanging, text);
    }
    if there.without_leader > 0 {
        let text = format!("partitions without a leader: {}", there.without_leader);
        return Verdict::reconciling(Reason::PartitionsWithoutLeader, text);
    }
    if let Some(index) = there.indexes.iter().find(|index| index.partitions_left > 0) {
        let (name, left, all) = (&index.name, index.partitions_left, there.partitions);
        let text = format!("index {name} is being filled: {left} of {all} partitions are left");
        return Verdict::reconciling(Reason::TableChanging, text);
    }
    let text = format!("the table serves; partitions: {}", there.partitions);
    let least = object
        .spec
        .table
        .partitioning
        .as_ref()
        .and_then(|it| usize::try_from(it.min_partitions?).ok());
    if let Some(least) = least.filter(|least| there.partitions < *least) {
        return Verdict::reconciling(
            Reason::TableChanging,
            format!("{text}, being split into {least}"),
        );
    }
    Verdict::ready(Reason::TableActive, text)
}
