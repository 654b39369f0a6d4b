//! Tables that belong to objects of Kubernetes: made, changed and let go as their objects say.

use std::num::NonZeroU32;

use stator_admin::DeclaredTable;
use stator_admin::api::{DeclareTable, Failure, Fate, Reason, ReleaseTable};
use stator_catalog::{Catalog, Claim, Command, Refusal};
use stator_model::{DEFAULT_STORE, TableDefinition, TableDescription, TableOwner, TableStatus};

use super::archive::invalid;
use super::{TableOrder, refused, stores};
use crate::Environment;
use crate::declared::{compare, new_table};

/// What is to be decided so that a table is as its object asks for; `None` if it is.
///
/// # Errors
/// What cannot be, and what to do about it.
pub(super) fn plan(
    here: &impl Environment,
    catalog: &Catalog,
    name: &str,
    order: TableOrder<'_>,
) -> Result<Option<Command>, Failure> {
    let declared = match order {
        TableOrder::Declare(declared) => declared,
        TableOrder::Release(release) => return Ok(let_go(catalog, name, release)),
    };
    let wanted = declared.validate(name).map_err(invalid)?;
    let encryption = &wanted.definition.settings.encryption;
    let refused = |why| Failure::new(Reason::BadRequest, format!("spec.sseSpecification: {why}"));
    here.service().keys.check(encryption).map_err(refused)?;
    if wanted.definition.settings.recovery.is_some() {
        stores::open(here, DEFAULT_STORE)?;
    }
    declare(catalog, &wanted, declared, (here.first_partitions(), here.secret()))
}

/// What is to be decided so that a table is as `wanted` says and its object's own; `None` if it is.
fn declare(
    catalog: &Catalog,
    wanted: &DeclaredTable,
    declared: &DeclareTable,
    (partitions, random): (NonZeroU32, [u8; 32]),
) -> Result<Option<Command>, Failure> {
    let DeclareTable { object, adopt, .. } = declared;
    let Some(table) = catalog.table_by_name(&wanted.name) else {
        let owner = TableOwner::Object(object.clone());
        return Ok(Some(new_table(wanted.clone(), owner, partitions, random)));
    };
    let name = table.name.clone();
    if table.status == TableStatus::Deleting {
        return Err(refused(&Refusal::TableInUse { name, status: table.status }));
    }
    let claim = Claim::Object { object: object.clone(), table: table.id, adopt: *adopt };
    let owner = claim.owner_of(table).map_err(|refusal| refused(&refusal))?;
    admit_policy(&wanted.definition, &name, Some(table))?;
    let partitions = catalog.partitions_of(table.id).len();
    let update = compare(wanted, table, partitions).map_err(|mismatch| {
        let message = format!(
            "table {name:?} is there, and {mismatch}, or, to replace the table, delete it and declare it again"
        );
        Failure::new(Reason::Conflict, message)
    })?;
    if update.is_empty() && owner == table.owner {
        return Ok(None);
    }
    Ok(Some(Command::UpdateTable { name, claim, update: update.into() }))
}

/// Refuses a policy that AWS would refuse, unless the table or the source of its restore has it already.
pub(super) fn admit_policy(
    wanted: &TableDefinition,
    name: &str,
    stored: Option<&TableDescription>,
) -> Result<(), Failure> {
    let admitted = wanted.settings.policies.admit(name, stored.map(|it| &it.settings.policies));
    admitted.map_err(|why| Failure::new(Reason::BadRequest, format!("spec.resourcePolicy: {why}")))
}

/// What is to be decided so that a table is not this object's any more; `None` if it is not.
fn let_go(catalog: &Catalog, name: &str, release: &ReleaseTable) -> Option<Command> {
    let ReleaseTable { object, fate } = release;
    catalog.table_by_name(name).filter(|table| table.owner.is_object(object))?;
    let (name, object) = (name.to_owned(), object.clone());
    Some(Command::ReleaseTable { name, object, delete: *fate == Fate::Delete })
}

#[cfg(test)]
mod tests;
