//! Owners of tables: which callers may change a table, and how it passes to another.
//!
//! ```text
//! clients ──an object adopts it──► object ──it is gone──► no owner ──another object──► object
//! ```

use std::sync::Arc;

use stator_model::{TableDescription, TableOwner, UnixMillis};

use super::{check_deletion, in_use};
use crate::{Catalog, Change, Claim, Decision, FeatureLevel, NewTable, Outcome, Refusal};

#[cfg(test)]
mod tests;

impl Claim {
    /// Whose a table is once it is changed.
    ///
    /// # Errors
    /// If it has an owner that has to be asked instead.
    pub fn owner_of(&self, table: &TableDescription) -> Result<TableOwner, Refusal> {
        let (is_allowed, owner) = match self {
            Self::Client | Self::Region => {
                (!matches!(table.owner, TableOwner::Object(_)), table.owner.clone())
            }
            Self::Object { table: id, .. } if *id != table.id => {
                return Err(Refusal::TableNotFound { name: table.name.clone() });
            }
            Self::Object { object, adopt, .. } => {
                let is_allowed = match &table.owner {
                    TableOwner::Api => *adopt,
                    TableOwner::Object(owner) => owner == object,
                    TableOwner::Retained => true,
                };
                (is_allowed, TableOwner::Object(object.clone()))
            }
        };
        if is_allowed { Ok(owner) } else { Err(not_owner(table)) }
    }
}

impl Catalog {
    /// Whether a table of this owner may be written down.
    pub(super) fn check_owner(&self, owner: &TableOwner) -> Result<(), Refusal> {
        let (level, needed) = (self.meta().ok_or(Refusal::NotFormed)?.level, FeatureLevel::OWNERS);
        if *owner != TableOwner::Api && level < needed {
            return Err(Refusal::LevelTooLow { level, needed });
        }
        Ok(())
    }

    /// An object lets its table go. Whatever becomes of that: it has no owner from now on.
    pub(super) fn release_table(
        &self,
        name: &str,
        object: &str,
        delete: bool,
        now: UnixMillis,
    ) -> Result<Decision, Refusal> {
        let table = self.named(name)?;
        if !table.owner.is_object(object) {
            return Err(not_owner(table));
        }
        let released =
            TableDescription { owner: TableOwner::Retained, ..TableDescription::clone(table) };
        // A restore is given up with its object, and leaves nothing that is worth keeping.
        if table.loading.is_some() {
            return Ok(self.deleting(released, now));
        }
        if delete {
            check_deletion(table)?;
            return Ok(self.deleting(released, now));
        }
        let table = Arc::new(released);
        let changes = vec![Change::PutTable(Arc::clone(&table))];
        Ok(Decision { changes, outcome: Outcome::Updated(table) })
    }
}

/// Why a table cannot be made whose name another one has.
pub(super) fn name_taken(table: &TableDescription, new: &NewTable) -> Refusal {
    // A client learns which owner to ask instead.
    let client = Some(Claim::Client).filter(|_| new.owner == TableOwner::Api);
    client.and_then(|client| client.owner_of(table).err()).unwrap_or_else(|| in_use(table))
}

fn not_owner(table: &TableDescription) -> Refusal {
    Refusal::NotOwner { name: table.name.clone(), owner: table.owner.clone() }
}
