//! Backups, and what the archive has of a table. Moments are milliseconds since 1970.

use serde::{Deserialize, Serialize};

use crate::Violation;
use crate::validate::{Violations, check_name};

/// The feature level that object stores, backups and restores need. Nodes of lower ones do not know the requests.
pub const ARCHIVE_LEVEL: u32 = 8;

/// The feature level from which a backup can outlive its object. Verified backups and the records of restores come with it.
pub const RELEASE_LEVEL: u32 = 12;

/// Backups, the oldest first.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Backups {
    /// Up to a thousand.
    pub backups: Vec<Backup>,
    /// Whether there are more: `after` the id of the last of these.
    pub more: bool,
}

/// A backup as it is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Backup {
    /// Its id, with which its ARN ends.
    pub id: String,
    /// As DescribeBackup says it; `null` for the backup of another cluster.
    pub arn: Option<String>,
    /// Its name.
    pub name: String,
    /// The name of its table.
    pub table: String,
    /// The id of that table.
    #[serde(default)]
    pub table_id: String,
    /// Whether the table left it when it was deleted.
    #[serde(default)]
    pub of_deleted_table: bool,
    /// The cluster that made it.
    pub cluster: String,
    /// The name of the object store that holds it.
    pub object_store: String,
    /// The [`object`](NewBackup::object) that asked for it, if one did.
    pub object: Option<String>,
    /// How far it is.
    pub status: BackupStatus,
    /// Why it has failed, or is damaged.
    pub failure: Option<String>,
    /// When it was begun.
    pub created: u64,
    /// When it is deleted by itself, if ever.
    pub expires: Option<u64>,
    /// Whether its object was deleted. It then `expires` after seven days at the latest, unless another object adopts it.
    #[serde(default)]
    pub released: bool,
    /// About how many items it has.
    pub item_count: u64,
    /// Their bytes.
    pub size_bytes: u64,
    /// How an object would declare the table that was backed up. Only the request for one backup has it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub spec: Option<crate::TableSpec>,
}

/// How far a backup is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "UPPERCASE")]
pub enum BackupStatus {
    /// It is being made.
    Creating,
    /// It can be restored.
    Available,
    /// The last check found that it cannot. It is available again when its objects are.
    Damaged,
    /// It never will be.
    Failed,
}

impl BackupStatus {
    /// The status as it is in JSON.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Creating => "CREATING",
            Self::Available => "AVAILABLE",
            Self::Damaged => "DAMAGED",
            Self::Failed => "FAILED",
        }
    }
}

/// A backup that is to be made.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct NewBackup {
    /// What asks for it: any text of up to 512 bytes. If that has a backup already, no other one is made.
    pub object: String,
    /// The name of the table.
    pub table: String,
    /// Its own name.
    pub name: String,
    /// The name of the object store that is to hold it; `default` if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub object_store: Option<String>,
    /// After how many seconds it is deleted by itself; never if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retention_seconds: Option<u32>,
}

impl NewBackup {
    /// The rules that are broken.
    pub fn violations(&self) -> Vec<Violation> {
        let mut violations = Violations::default();
        check_object(&mut violations, &self.object);
        check_name(&mut violations, "table", "a table's name", &self.table);
        check_name(&mut violations, "name", "a backup's name", &self.name);
        if self.retention_seconds == Some(0) {
            violations.add("retentionSeconds", "is at least 1");
        }
        violations.into_list()
    }
}

/// The object that stands for a complete backup, which an object has asked for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct BackupObject {
    /// As in [`NewBackup`]; `null` releases the backup.
    pub object: Option<String>,
}

impl BackupObject {
    /// The rules that are broken.
    pub fn violations(&self) -> Vec<Violation> {
        let mut violations = Violations::default();
        self.object.iter().for_each(|object| check_object(&mut violations, object));
        violations.into_list()
    }
}

fn check_object(violations: &mut Violations, object: &str) {
    if !(1..=512).contains(&object.len()) {
        violations.add("object", "has 1 to 512 bytes");
    }
}

/// From where a table gets its first items.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RestoreSource {
    /// The name of the table whose items these were.
    pub table: String,
    /// The cluster that had it. Without this and `objectStore` it is a table that exists, and has point-in-time recovery.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cluster: Option<String>,
    /// The object store that has its archive; `default` if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub object_store: Option<String>,
    /// Which of its states.
    pub state: RestoredState,
}

/// A state of a table.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum RestoredState {
    /// The last that the archive has.
    Latest,
    /// That at the beginning of the second in which this moment lies.
    At(u64),
    /// That of the backup with this id.
    Backup(String),
}

/// The point-in-time recovery of a table.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Recovery {
    /// For how many days.
    pub days: u8,
    /// The time in which each second can be restored; `null` while it is `starting`, or some partition does not answer.
    pub window: Option<Period>,
    /// Whether the first copy of its items, or the first after a gap, is incomplete.
    #[serde(default)]
    pub starting: bool,
    /// Changes wait for the object store.
    pub behind: Option<Behind>,
    /// The last time of which changes are missing. No second in it can be restored.
    pub gap: Option<Period>,
    /// All its partitions were found equal to the archive at this moment or later; absent if some never was, or does not answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub proved: Option<u64>,
}

/// A table differs from its archive, and no operator has released that.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Difference {
    /// The name of the table.
    pub table: String,
    /// The first and the last hash of the partitions that differ, in hexadecimal.
    pub range: String,
    /// The keys of up to five items that differ, in DynamoDB JSON. Long ones are cut.
    pub keys: Vec<String>,
    /// A restore of this second gives the items as the archive had them. It stays possible until the release.
    pub second: u64,
}

impl std::fmt::Display for Difference {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { table, range, keys, second } = self;
        write!(f, "table {table} differs from its archive in the range {range}")?;
        if !keys.is_empty() {
            write!(f, ", such as at {}", keys.join(", "))?;
        }
        let second = stator_model::UnixMillis(*second);
        write!(
            f,
            "; restore it to {second} to get the archive's items, compare them, then run `admin archive release {table}`"
        )
    }
}

/// Changes of a table have waited for more than a minute to be uploaded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Behind {
    /// When the oldest of them was made.
    pub since: u64,
    /// Why.
    pub why: String,
    /// Until when nodes keep it, if their disks have room. After that the archive has a gap.
    pub kept_until: u64,
}

/// A time between two moments.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Period {
    /// Its beginning.
    pub from: u64,
    /// Its end.
    pub to: u64,
}

/// The restore that fills a table, or has filled it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Restoring {
    /// The name of the table that is read.
    pub table: String,
    /// Its id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub table_id: Option<String>,
    /// The cluster that had it.
    pub cluster: String,
    /// The id of the backup that is read, if one is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backup: Option<String>,
    /// The moment whose state is restored.
    pub moment: u64,
    /// Whether each partition also gets what the archive has of it after that moment. Transactions may be incomplete there.
    pub to_the_end: bool,
    /// About how many items there will be.
    pub expected_items: u64,
    /// Partitions that still lack items.
    pub partitions_left: usize,
    /// Why it does not go on now. It is retried.
    pub problem: Option<String>,
}
