//! What the catalog is asked about object stores, backups and tables that are loaded.

use std::sync::Arc;

use stator_model::lives::LifeId;
use stator_model::{
    BackupId, BackupKind, BackupState, Difference, NodeId, ObjectStore, PartitionId, RecoveryDays,
    TableId, TableSize, UnixMillis,
};

/// Backups of a cluster, at most: every node has all their records in memory.
pub(crate) const BACKUPS: usize = 10_000;
/// Object stores of a cluster, at most.
pub(crate) const OBJECT_STORES: usize = 100;
/// Tables that are restored or imported at one time, at most, as in the service.
pub(crate) const LOADS: usize = 50;

/// Claims of a later state that the catalog remembers, at most.
pub(crate) const LATER_CLAIMS: usize = 16;

/// A claim in an object store that the disk of its node has not passed. The folder that has it belongs to a later state of the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LaterClaim {
    /// The node.
    pub node: NodeId,
    /// The life that made it.
    pub life: LifeId,
}

/// See the module.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ArchiveCommand {
    /// A node has found this.
    NoteLaterClaim(LaterClaim),
    /// A proof has found this.
    NoteDifference(Difference),
    /// An operator has dealt with the difference of a table.
    ReleaseDifference(TableId),
    /// The store of this name is so.
    PutStore(Arc<ObjectStore>),
    /// The same, though the store is in use and gets another URI: its objects were copied there.
    MoveStore(Arc<ObjectStore>),
    /// There is no store of this name any more. Its objects stay.
    DeleteStore(String),
    /// A client enables point-in-time recovery of a table for so many days, or disables it.
    SetRecovery {
        /// The table's name.
        table: String,
        /// `None` disables it.
        days: Option<RecoveryDays>,
    },
    /// Begin a backup.
    CreateBackup(NewBackup),
    /// A backup that is under way has come further. A step back changes nothing.
    AdvanceBackup {
        /// The backup.
        id: BackupId,
        /// How far it is.
        state: BackupState,
        /// How much its table holds, if that was counted.
        size: Option<TableSize>,
    },
    /// Why a check could not restore a backup that is complete; `None`: it could.
    NoteDamage(BackupId, Option<String>),
    /// This object of Kubernetes stands for a complete backup from now on; `None`: its object is deleted.
    SetBackupObject(BackupId, Option<String>),
    /// Forget a backup, whatever its state. That of a deleted table only once it has expired.
    DeleteBackup(BackupId),
    /// A partition of a table that is restored has all its items.
    Restored(PartitionId),
    /// A table that is imported has all its items.
    Imported(TableId),
    /// Why the restore into a table does not go on; `None`: it does again.
    RestoreProblem(TableId, Option<String>),
    /// Give up the restore or the import into the table of this name, and delete the table.
    CancelLoad(String),
}

/// A backup to be made.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewBackup {
    /// The name of the table.
    pub table: String,
    /// Its own name.
    pub name: String,
    /// Why it is made.
    pub kind: BackupKind,
    /// The name of the object store that is to hold it.
    pub store: String,
    /// When it goes by itself, if ever.
    pub expires: Option<UnixMillis>,
    /// How much the table holds.
    pub size: TableSize,
    /// Random bits for its id.
    pub tag: u32,
}

/// Why an [`ArchiveCommand`], or a table that is to be loaded, is refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ArchiveRefusal {
    /// There is no such backup.
    #[error("there is no backup {0}")]
    BackupNotFound(BackupId),
    /// The backup is under way, or has failed.
    #[error("backup {0} is not available")]
    BackupNotAvailable(BackupId),
    /// A table is being restored from the backup.
    #[error("table {table:?} is being restored from backup {id}")]
    BackupInUse {
        /// The backup.
        id: BackupId,
        /// The table.
        table: String,
    },
    /// The backup of a deleted table stays until it expires.
    #[error("backup {id} is that of a deleted table, and goes by itself")]
    SystemBackup {
        /// The backup.
        id: BackupId,
        /// When it goes.
        expires: UnixMillis,
    },
    /// There are as many backups as there may be.
    #[error("there are {BACKUPS} backups, and there cannot be more: delete some")]
    TooManyBackups,
    /// There are as many stores as there may be.
    #[error("there are {OBJECT_STORES} object stores, and there cannot be more")]
    TooManyStores,
    /// As many tables are being loaded as may be.
    #[error("{LOADS} tables are being restored or imported: wait for one of them")]
    TooManyLoads,
    /// Something needs the store where it is.
    #[error("{by} needs object store {store:?} where it is")]
    StoreInUse {
        /// Its name.
        store: String,
        /// A table or a backup, in words.
        by: String,
    },
    /// The table is not being restored or imported, or not any more.
    #[error("table {0:?} is not being restored or imported")]
    NotLoading(String),
}
