//! What an update makes of the global indexes of a table that is there.
//!
//! ```text
//! Create ──► all partitions feed it changes, the table is ACTIVE ──► it is filled, partition by partition ──► complete
//! Delete ──► nothing feeds it any more, and its partitions go
//! ```

use std::num::NonZeroU32;

use stator_model::vector::{VectorConflict, check_together};
use stator_model::{
    Billing, DescriptionVersion, Filling, GlobalIndex, IndexUpdate, KeyAttribute, OnDemandCaps,
    OnDemandUpdate, PartitionId, TableDescription, TableId, UnixMillis, WarmUpdate, limits,
    planted,
};

use crate::{FeatureLevel, IndexRefusal};

/// Ids of indexes that came with one version of their table.
const IDS: u64 = 32;

/// The indexes that a table begins with, in this version.
pub(super) fn born(
    table: (TableId, DescriptionVersion),
    indexes: &[GlobalIndex],
) -> Vec<GlobalIndex> {
    let index =
        |(index, place): (&GlobalIndex, _)| GlobalIndex { id: id(table, place), ..index.clone() };
    indexes.iter().zip(0..).map(index).collect()
}

/// The id of the so-and-so-manieth index that came with a version of its table. Versions never come back, so ids do not either: what is left of
/// another index is not taken for this one's.
fn id((table, version): (TableId, DescriptionVersion), place: u64) -> TableId {
    table.nth(version.get().wrapping_mul(IDS).wrapping_add(place))
}

/// Has the indexes of a table be as they are asked to be, as of the next version of its description. Its partitions are these.
/// Returns the index that is new, if one is.
///
/// # Errors
/// If the table does not allow it.
pub(super) fn update(
    table: &mut TableDescription,
    updates: &[IndexUpdate],
    partitions: &[PartitionId],
) -> Result<Option<GlobalIndex>, IndexRefusal> {
    let mut made = None;
    let not_found = |table: &TableDescription, name: &str| IndexRefusal::NotFound {
        name: name.to_owned(),
        table: table.name.clone(),
    };
    for update in updates {
        match update {
            IndexUpdate::Create(index) => {
                let index = create(table, index, partitions)?;
                table.global_indexes.push(index.clone());
                made = Some(index);
                let defined = || table.key_schema.attributes().chain(table.index_keys());
                check_together(&table.global_indexes, |name| defined().any(|it| it.name == name))?;
            }
            IndexUpdate::Delete { name } => {
                if table.local_indexes.iter().any(|index| index.name == *name) {
                    return Err(IndexRefusal::Local { name: name.clone() });
                }
                let at = table.global_indexes.iter().position(|index| index.name == *name);
                let at = at.ok_or_else(|| not_found(table, name))?;
                let mut others = table.global_indexes.iter().filter(|index| index.name != *name);
                if others.any(|index| index.filling.is_some()) {
                    return Err(IndexRefusal::UnderWay);
                }
                table.global_indexes.remove(at);
            }
            IndexUpdate::Bill { name, units, on_demand, warm } => {
                let at = table.global_indexes.iter().position(|index| index.name == *name);
                let index = at.and_then(|at| table.global_indexes.get_mut(at));
                let Some(index) = index else { return Err(not_found(table, name)) };
                let is_nothing =
                    *on_demand == OnDemandUpdate::default() && *warm == WarmUpdate::default();
                if table.billing == Billing::PayPerRequest && (units.is_some() || is_nothing) {
                    return Err(IndexRefusal::OnDemand { name: name.clone() });
                }
                if let Some((read, write)) = *units {
                    index.bill(Billing::Provisioned { read, write });
                }
                index.on_demand = on_demand.applied_to(index.on_demand);
                let now = index.warmth();
                let wanted = warm.applied_to(now);
                let wanted = wanted
                    .map_err(|read| IndexRefusal::WarmLowered { name: name.clone(), read })?;
                if wanted != now {
                    index.warm = Some(wanted);
                }
            }
        }
    }
    bill(table)?;
    Ok(made)
}

/// With how many partitions an index begins, if others begin with these. Each search of a vector index without a key asks all of them.
pub(super) fn first_partitions(index: &GlobalIndex, usual: NonZeroU32) -> NonZeroU32 {
    if index.key_schema.partition.is_empty() { NonZeroU32::MIN } else { usual }
}

/// From which level on a cluster may have an index.
pub(super) const fn level_of(index: &GlobalIndex) -> FeatureLevel {
    if index.vector.is_some() { FeatureLevel::VECTOR_INDEXES } else { FeatureLevel::GLOBAL_INDEXES }
}

/// Notes in each index whether its units have gone up or down.
pub(super) fn note_unit_changes(
    before: &TableDescription,
    after: &mut TableDescription,
    now: UnixMillis,
) {
    for index in &mut after.global_indexes {
        if let Some(old) = before.global_indexes.iter().find(|old| old.id == index.id) {
            index.unit_changes = old.unit_changes.billed(old.billing, index.billing, now);
        }
    }
}

/// Indexes are paid for as their table is, but with units of their own.
fn bill(table: &mut TableDescription) -> Result<(), IndexRefusal> {
    let is_asked = |index: &GlobalIndex| matches!(index.billing, Billing::Provisioned { .. });
    for index in &mut table.global_indexes {
        match table.billing {
            Billing::PayPerRequest => index.bill(Billing::PayPerRequest),
            Billing::Provisioned { .. } if index.vector.is_some() => {
                return Err(VectorConflict::Switched.into());
            }
            Billing::Provisioned { .. } if is_asked(index) => {
                index.on_demand = OnDemandCaps::default();
            }
            Billing::Provisioned { .. } => {
                let name = index.name.clone();
                return Err(IndexRefusal::WithoutUnits { name, is_new: false });
            }
        }
    }
    Ok(())
}

/// An index as it begins, while its table has items.
fn create(
    table: &TableDescription,
    index: &GlobalIndex,
    partitions: &[PartitionId],
) -> Result<GlobalIndex, IndexRefusal> {
    let name = &index.name;
    if table.global_indexes.iter().any(|index| index.filling.is_some()) {
        return Err(IndexRefusal::UnderWay);
    }
    let mut names = table.global_indexes.iter().map(|index| &index.name);
    if names.any(|it| it == name) || table.local_indexes.iter().any(|it| it.name == *name) {
        return Err(IndexRefusal::Exists { name: name.clone() });
    }
    if index.vector.is_some() && table.billing != Billing::PayPerRequest {
        return Err(VectorConflict::Provisioned.into());
    }
    if index.vector.is_none() && table.secondary_indexes().count() >= limits::GLOBAL_INDEXES {
        return Err(IndexRefusal::TooMany);
    }
    let local = table.local_indexes.iter().map(|index| index.projection.included());
    let count =
        table.global_indexes.iter().chain([index]).map(GlobalIndex::included).chain(local).sum();
    if count > limits::INCLUDED_ATTRIBUTES {
        return Err(IndexRefusal::TooManyIncluded { count });
    }
    match (table.billing, index.billing) {
        (Billing::PayPerRequest, Billing::Provisioned { .. }) => {
            return Err(IndexRefusal::WithUnits { name: name.clone() });
        }
        (Billing::Provisioned { .. }, Billing::PayPerRequest) => {
            return Err(IndexRefusal::WithoutUnits { name: name.clone(), is_new: true });
        }
        (Billing::PayPerRequest, Billing::PayPerRequest)
        | (Billing::Provisioned { .. }, Billing::Provisioned { .. }) => {}
    }
    check_types(table, index)?;
    let since = table.version.next();
    let filling = Filling { since, left: partitions.to_vec() };
    Ok(GlobalIndex {
        id: id((table.id, since), 0),
        filling: (!planted!(NotFilled)).then_some(filling),
        ..index.clone()
    })
}

/// An attribute that is a key already stays of the type that it has.
fn check_types(table: &TableDescription, index: &GlobalIndex) -> Result<(), IndexRefusal> {
    let known: Vec<&KeyAttribute> =
        table.key_schema.attributes().chain(table.index_keys()).collect();
    index.defined().try_for_each(|wanted| {
        let other = |it: &&&KeyAttribute| it.name == wanted.name && it.key_type != wanted.key_type;
        known.iter().find(other).map_or(Ok(()), |is| {
            let is = KeyAttribute::clone(is);
            Err(IndexRefusal::Redefined { is, wanted: wanted.key_type })
        })
    })
}

/// The table once an index has all that this partition had; `None` if that is known, or there is no such index.
pub(super) fn filled(
    table: &TableDescription,
    partition: PartitionId,
    index: TableId,
) -> Option<TableDescription> {
    let mut table = table.clone();
    let index = table.global_indexes.iter_mut().find(|it| it.id == index)?;
    let filling = index.filling.as_mut()?;
    let at = filling.left.iter().position(|left| *left == partition)?;
    filling.left.remove(at);
    if filling.left.is_empty() {
        index.filling = None;
    }
    Some(table)
}
