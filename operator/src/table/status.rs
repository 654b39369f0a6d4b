//! The status of a `Table` object: what it says of the table, and whether the nodes have accepted the object.

use stator_admin::api;

use crate::figures::number;
use crate::kinds::{IndexStatus, Partitions, Reason, Table, TableObjectStatus};

/// Whether the nodes have accepted the object as it is now.
pub(super) fn is_accepted(object: &Table) -> bool {
    let Some(status) = &object.status else { return false };
    let generation = object.metadata.generation;
    match status.accepted_generation {
        Some(accepted) => generation == Some(accepted),
        None => status.observed_generation == generation && was_accepted(status),
    }
}

/// What older operators noted by the reason of the conditions alone.
fn was_accepted(status: &TableObjectStatus) -> bool {
    let reasons = [Reason::TableActive, Reason::TableChanging, Reason::PartitionsWithoutLeader];
    let reasons = reasons.map(Reason::name);
    status.conditions.iter().any(|condition| reasons.contains(&&*condition.reason))
}

/// Takes over what the nodes say of the table that this object has.
pub(super) fn describe(there: &api::Table, object: &Table, status: &mut TableObjectStatus) {
    let index = |index: &api::Index| IndexStatus {
        index_name: index.name.clone(),
        index_status: if index.partitions_left == 0 { "ACTIVE" } else { "CREATING" }.to_owned(),
        partitions_left: number(index.partitions_left),
    };
    // A restored table begins without stream, expiry and recovery: it is declared again once it has its items.
    status.accepted_generation = object.metadata.generation.filter(|_| there.restore.is_none());
    status.table_status = Some(there.status.name().to_owned());
    status.table_arn = Some(there.arn.clone());
    status.item_count = there.item_count.map(number).or(status.item_count);
    status.table_size_bytes = there.size_bytes.map(number).or(status.table_size_bytes);
    status.partitions = Some(Partitions {
        count: number(there.partitions),
        without_leader: number(there.without_leader),
    });
    let of_kind = |is_vector| {
        there.indexes.iter().filter(|it| it.is_vector == is_vector).map(index).collect()
    };
    (status.global_secondary_indexes, status.vector_indexes) = (of_kind(false), of_kind(true));
}
