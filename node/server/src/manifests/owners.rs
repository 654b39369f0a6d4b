//! Which tables belong to manifests, so that the API leaves them alone.

use std::collections::HashMap;

use arc_swap::ArcSwap;
use stator_admin::{Manifest, Place};
use stator_operation::{Operation, create_table};
use stator_protocol::ApiError;

/// The tables that manifests own, each with the document that does.
#[derive(Debug, Default)]
pub struct Owners(ArcSwap<HashMap<String, Place>>);

impl Owners {
    /// Makes these manifests the owners of their tables; other tables have none.
    pub(super) fn set(&self, manifests: &[Manifest]) {
        let owned = |manifest: &Manifest| (manifest.table.name.clone(), manifest.place.clone());
        self.0.store(manifests.iter().map(owned).collect::<HashMap<_, _>>().into());
    }

    /// The place of the manifest that owns a table.
    pub(crate) fn of(&self, table: &str) -> Option<String> {
        self.0.load().get(table).map(Place::to_string)
    }

    /// Whether the API may change this table.
    ///
    /// To create it is refused as for any table that is there: applications that do so at every start go on then.
    ///
    /// # Errors
    /// A ValidationException that names the manifest and says what to do instead.
    pub fn allow(&self, operation: Operation, table: &str) -> Result<(), ApiError> {
        let owned = self.0.load();
        let Some(place) = owned.get(table) else { return Ok(()) };
        if operation == Operation::CreateTable {
            return Err(create_table::already_exists(table));
        }
        let instead = if operation == Operation::DeleteTable {
            "take that document out first"
        } else {
            "edit that document instead"
        };
        Err(ApiError::validation(format!(
            "Table {table} belongs to the manifest at {place}: {instead}, or start the server with \
             --manifests-seed-only"
        )))
    }
}
