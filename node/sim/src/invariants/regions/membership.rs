//! **In the end all members know the same members**, none joins or leaves, and each is a table that there is. They have the global
//! indexes of the member that has changed them last.

use std::collections::BTreeSet;
use std::sync::Arc;

use stator_model::{TableDescription, TableStatus};

use super::NAME;
use crate::violation::{Verdict, ensure};

/// Checks the tables of all regions.
///
/// # Errors
/// The first that is not there yet.
pub fn hold(tables: &[Arc<TableDescription>]) -> Verdict {
    for table in tables {
        let seen = |what: &str| format!("{what}: {}", describe(table));
        ensure(table.status == TableStatus::Active, NAME, || seen("a table is not ACTIVE"))?;
        let Some(ours) = table.global() else { continue };
        ensure(ours.is_steady(), NAME, || seen("members are not steady"))?;
        for (_, member, _) in ours.peers() {
            let theirs = tables.iter().find(|it| Some(it.id) == member.table);
            ensure(
                theirs.and_then(|it| it.global()).is_some_and(|it| it.agrees_with(ours)),
                NAME,
                || seen(&format!("{} does not know the same", member.region)),
            )?;
            let is_alike = theirs.is_some_and(|theirs| indexes(theirs) == indexes(table));
            ensure(is_alike || ours.changed.indexes == 0, NAME, || {
                seen(&format!("{} has other indexes", member.region))
            })?;
        }
    }
    Ok(())
}

fn indexes(table: &TableDescription) -> BTreeSet<&str> {
    table.global_indexes.iter().map(|index| index.name.as_str()).collect()
}

/// A table and its members, in one line.
pub(super) fn describe(table: &TableDescription) -> String {
    let head =
        format!("{:.6} v{} {}", table.id.to_string(), table.version.get(), table.status.name());
    let Some(known) = &table.replication else { return head };
    let members = known.members().map(|(_, member, link)| {
        let id = member.table.map(|id| id.to_string()).unwrap_or_default();
        format!("{}/{} {id:.6} {:?} copy {}", member.region, member.life, member.phase, link.copy)
    });
    let members: Vec<String> = members.collect();
    format!(
        "{head} {members:?} horizon {} floor {} open {}",
        known.horizon, known.floor, known.is_open
    )
}
