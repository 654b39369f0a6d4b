//! Tables as their owners declare them, in manifests or as objects of Kubernetes, beside the tables that there
//! are. Pure: data in, data out.

use std::num::NonZeroU32;

use stator_admin::{DeclaredTable, MOST_MIN_PARTITIONS};
use stator_catalog::{Command, INITIAL_PARTITIONS, NewTable};
use stator_model::{Mismatch, TableDescription, TableOwner, TableUpdate};

/// No table may ask for more than the catalog makes.
const _: () = assert!(MOST_MIN_PARTITIONS == INITIAL_PARTITIONS);

/// The command that makes a table as it is declared, with so many partitions if it asks for none.
pub fn new_table(
    table: DeclaredTable,
    owner: TableOwner,
    partitions: NonZeroU32,
    random: [u8; 32],
) -> Command {
    let DeclaredTable { name, definition, min_partitions } = table;
    let partitions = min_partitions.unwrap_or(partitions);
    Command::CreateTable(Box::new(NewTable::new(name, definition, owner, partitions, random)))
}

/// The update after which a table of so many partitions is as `wanted` says, or closer to it; an empty one if it is so.
///
/// # Errors
/// What differs and cannot be changed.
pub fn compare(
    wanted: &DeclaredTable,
    table: &TableDescription,
    partitions: usize,
) -> Result<TableUpdate, Mismatch> {
    let mut update = wanted.definition.update_of(table)?;
    let unmet = |least: Option<NonZeroU32>| least.filter(|it| partitions < it.get() as usize);
    let (is, wanted) = (unmet(table.settings.min_partitions), unmet(wanted.min_partitions));
    update.settings.min_partitions = (is != wanted).then_some(wanted);
    Ok(update)
}
