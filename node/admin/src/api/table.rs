//! Tables as their owners declare them, and as they are.

use serde::{Deserialize, Serialize};

use super::{Recovery, RestoreSource, Restoring, Scaled};
use crate::metadata::is_object;
use crate::validate::Violations;
use crate::{DeclaredTable, TableSpec, Violation};

/// Tables, in order of their names.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Tables {
    /// Up to a hundred: their items are counted where they are.
    pub tables: Vec<Table>,
    /// Whether there are more: `after` the last of these.
    pub more: bool,
}

/// A table as it is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Table {
    /// Its name.
    pub name: String,
    /// As DescribeTable says it.
    pub arn: String,
    /// Where it is in its life.
    pub status: TableStatus,
    /// What decides how it is.
    pub owner: Owner,
    /// How many partitions it has.
    pub partitions: usize,
    /// Those of them with a replica on the node that answers, which knows of no leader.
    pub without_leader: usize,
    /// Its global secondary indexes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub indexes: Vec<Index>,
    /// Its units, and those of its indexes, that follow the load.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub scaled: Vec<Scaled>,
    /// When it was made, in milliseconds since 1970.
    pub created: u64,
    /// Its items, as DescribeTable counts them; `None` if some node that has them does not say within a second.
    pub item_count: Option<u64>,
    /// Their bytes, known together with their number.
    pub size_bytes: Option<u64>,
    /// Its point-in-time recovery, if it has that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recovery: Option<Recovery>,
    /// How it differs from its archive, if it does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub difference: Option<super::Difference>,
    /// The restore that fills it, until it has all items.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restore: Option<Restoring>,
    /// The same after that, if it ended at feature level 12 or above.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restored: Option<Restoring>,
    /// The attribute of its time to live, while that waits for `restore release-expiry`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub paused_expiry: Option<String>,
    /// What does not work as it seems to in its resource policies.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub policy_warnings: Vec<String>,
    /// The file and line of the manifest that owns it in `stator-node dev`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub manifest: Option<String>,
    /// How an object would declare it. In a list, only tables that clients made have this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub spec: Option<TableSpec>,
}

/// A global secondary index as it is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Index {
    /// Its name.
    pub name: String,
    /// Partitions of the table whose items it may lack. It can be read when there are none.
    pub partitions_left: usize,
    /// Whether it is a vector index.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_vector: bool,
}

/// Where a table is in its life.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "UPPERCASE")]
pub enum TableStatus {
    /// Not every partition has had a leader yet.
    Creating,
    /// It is being changed, and serves.
    Updating,
    /// It serves.
    Active,
    /// It goes.
    Deleting,
}

impl TableStatus {
    /// The status as it is in JSON.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Creating => "CREATING",
            Self::Updating => "UPDATING",
            Self::Active => "ACTIVE",
            Self::Deleting => "DELETING",
        }
    }
}

/// What decides how a table is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum Owner {
    /// Clients, by CreateTable, UpdateTable and DeleteTable.
    Api,
    /// The `Table` object of this name in Kubernetes: `namespace/name`.
    Object(String),
    /// Nothing any more: its object is gone. Another one may take it over, and clients may change and delete it.
    Retained,
}

/// How a table is to be, as the object that owns it says. It is made if there is none; one without an owner, or one
/// of clients if `adopt` is set, belongs to the object from now on.
///
/// Refused with [`Conflict`](super::Reason::Conflict) if the table has another owner, or if its keys or indexes are
/// others, which cannot be changed; with [`UnderWay`](super::Reason::UnderWay) if that is only for now.
///
/// A new table with point-in-time recovery is restored if the store `default` has a table of its name from the cluster that its
/// `recoverFrom` names, and refused with [`ArchiveFound`](super::Reason::ArchiveFound) if it has one from another cluster. The same
/// holds for a table without recovery and its last backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct DeclareTable {
    /// The object: `namespace/name`.
    pub object: String,
    /// Whether a table that clients made may be taken over.
    #[serde(default)]
    pub adopt: bool,
    /// How the table is to be. Its `tableName` is the one in the request's path, or absent.
    pub spec: TableSpec,
    /// From where it gets its first items. It has no effect on a table that exists.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restore_from: Option<RestoreSource>,
    /// Whether it is refused rather than made empty, if it does not exist and has no source.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub never_empty: bool,
    /// The object stores that its backups go to. A new table is not made until these can be searched for backups of a lost cluster.
    /// Nodes know the field from feature level 12 on.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub backup_stores: Vec<String>,
}

impl DeclareTable {
    /// Checks the table of this name.
    ///
    /// # Errors
    /// The rules that are broken, at least one.
    pub fn validate(&self, table: &str) -> Result<DeclaredTable, Vec<Violation>> {
        let mut violations = Violations::default();
        if !is_object(&self.object) {
            violations.add("object", "is the namespace and the name of an object: shop/orders");
        }
        if self.spec.table_name.as_ref().is_some_and(|name| name != table) {
            violations.add("spec.tableName", format!("is absent, or {table:?} as in the path"));
        }
        match (self.spec.validate(table), violations.into_list()) {
            (Ok(table), violations) if violations.is_empty() => Ok(table),
            (Ok(_), violations) => Err(violations),
            (Err(more), violations) => Err(violations.into_iter().chain(more).collect()),
        }
    }
}

/// The object that owned a table is gone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ReleaseTable {
    /// The object: `namespace/name`. If the table is not its own, or there is none, nothing is done, and that is no
    /// failure.
    pub object: String,
    /// What becomes of the table.
    pub fate: Fate,
}

/// What becomes of a table whose object is gone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub enum Fate {
    /// It serves on and has no owner: an object that describes it may take it over.
    Retain,
    /// It is deleted with all its items; refused while it is protected against that.
    Delete,
}
