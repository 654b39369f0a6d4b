//! The commands of `admin` about object stores, backups and restores.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use stator_model::UnixMillis;
use stator_trigger::parse_time;

/// The commands about object stores.
#[derive(Clone, Debug, PartialEq, Eq, Subcommand)]
pub enum StoreCommand {
    /// List them without their secrets, and whether the node can write and read there
    List,
    /// Declare a store, or replace all its settings
    ///
    /// The one named `default` holds the archive for point-in-time recovery. No node has to restart.
    Put(Box<PutStore>),
    /// Forget a store. Its objects stay
    Delete {
        /// Its name
        name: String,
    },
}

/// Options of `admin object-store put`.
#[derive(Clone, Debug, PartialEq, Eq, Args)]
pub struct PutStore {
    /// Its name
    pub name: String,
    /// s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, az://CONTAINER/PREFIX, or file:///FOLDER if all nodes share that folder
    pub uri: String,
    /// The URL of its server [default: that of the cloud]
    #[arg(long, value_name = "URL")]
    pub endpoint: Option<String>,
    /// The region of an S3 bucket
    #[arg(long)]
    pub region: Option<String>,
    /// Send requests to S3 to BUCKET.HOST [default: to HOST/BUCKET]
    #[arg(long)]
    pub virtual_hosted: bool,
    /// Have S3 encrypt each upload with this key of KMS: its id, alias or ARN [default: as the bucket does]
    #[arg(long, value_name = "KEY")]
    pub kms_key_id: Option<String>,
    /// Certificates of authorities to trust besides the public ones, in PEM
    #[arg(long, value_name = "FILE")]
    pub ca_certificate: Option<PathBuf>,
    /// Give the nodes the credentials in this command's environment [default: nodes use the identity of their machines]
    ///
    /// AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN; AZURE_STORAGE_ACCOUNT_NAME and AZURE_STORAGE_ACCOUNT_KEY or
    /// AZURE_STORAGE_SAS_KEY; or GOOGLE_SERVICE_ACCOUNT_KEY.
    #[arg(long)]
    pub credentials_from_env: bool,
    /// Encrypt with the keys in this folder: files named 1, 2, 3, of 64 hexadecimal digits each
    #[arg(long, value_name = "DIR")]
    pub key_ring: Option<PathBuf>,
    /// Bytes that each node uploads in a second, at most [default: 64Mi]
    #[arg(long, value_name = "SIZE")]
    pub bytes_per_second: Option<String>,
    /// Objects that each node uploads in a second, at most [default: 20]
    #[arg(long, value_name = "COUNT")]
    pub uploads_per_second: Option<i64>,
    /// How long a node collects changes before it uploads them, 1s to 30s [default: 5s]
    #[arg(long, value_name = "TIME")]
    pub upload_every: Option<String>,
    /// Do not compare tables with their archives, which saves reading those back
    #[arg(long)]
    pub no_proofs: bool,
    /// The lost cluster whose tables are restored when they are declared, or None
    #[arg(long, value_name = "CLUSTER")]
    pub recover_from: Option<String>,
}

/// The commands about backups.
#[derive(Clone, Debug, PartialEq, Eq, Subcommand)]
pub enum BackupCommand {
    /// List them, the oldest first
    List,
    /// Begin a backup, and print its id
    Create {
        /// The table
        table: String,
        /// The name of the backup
        name: String,
        /// The object store that is to hold it [default: default]
        #[arg(long, value_name = "NAME")]
        object_store: Option<String>,
    },
    /// Delete a backup
    Delete {
        /// Its id
        id: String,
    },
}

/// The commands about restores.
#[derive(Clone, Debug, PartialEq, Eq, Subcommand)]
pub enum RestoreCommand {
    /// Bring the tables of a lost cluster back, with their settings
    ///
    /// Tables with point-in-time recovery come back at one instant, with whole transactions; others from their last backup. Items do not
    /// expire until `restore release-expiry`. If the command is interrupted, run it again as it was. The exit code is 1 if a table does
    /// not come back, and 2 if the instant needs --accept-loss.
    Cluster {
        /// The cluster and its tables.
        #[command(flatten)]
        lost: LostCluster,
        /// Make all checks and show what would come back, and change nothing
        #[arg(long)]
        dry_run: bool,
        /// Restore the tables that there were at this second, as they were then, such as 2027-01-01T09:30:00Z
        #[arg(long, value_name = "TIME", value_parser = parse_time, conflicts_with = "latest")]
        at: Option<UnixMillis>,
        /// Restore all that the archive has of each table, though the last transactions may be incomplete
        #[arg(long)]
        latest: bool,
        /// Take the common instant even if that gives up more than a minute of changes, or some tables lack it
        #[arg(long, conflicts_with = "latest")]
        accept_loss: bool,
    },
    /// Enable the time to live of the tables that `restore cluster` has brought back
    ReleaseExpiry(LostCluster),
    /// Give up a restore or an import, and delete the table that it fills
    Cancel {
        /// The table
        table: String,
    },
}

/// Which tables of a lost cluster a command is about.
#[derive(Clone, Debug, PartialEq, Eq, Args)]
pub struct LostCluster {
    /// The id of the lost cluster, as `archive list` shows it
    #[arg(value_name = "ID")]
    pub cluster: String,
    /// Only this table, also a deleted one; may be repeated [default: all]
    #[arg(long = "table", value_name = "NAME")]
    pub tables: Vec<String>,
    /// The object store that has its archive
    #[arg(long, value_name = "NAME", default_value = "default")]
    pub object_store: String,
}

/// The commands about the archive.
#[derive(Clone, Debug, PartialEq, Eq, Subcommand)]
pub enum ArchiveCommand {
    /// Show the clusters that a store has, their tables and backups, and what can be restored
    List {
        /// The object store
        #[arg(long, value_name = "NAME", default_value = "default")]
        object_store: String,
        /// The id of the cluster [default: all]
        #[arg(long, value_name = "ID")]
        cluster: Option<String>,
    },
    /// Read all objects back, and show which are damaged or missing, and what can be restored
    ///
    /// It changes nothing. The exit code is 1 if an object is damaged or missing, if a backup or a window of recovery
    /// cannot be restored, or if a table was found to differ from its archive.
    Check {
        /// The table [default: all, also deleted ones]
        table: Option<String>,
        /// The object store
        #[arg(long, value_name = "NAME", default_value = "default")]
        object_store: String,
        /// The id of the cluster that wrote the archive [default: this one]
        #[arg(long, value_name = "ID")]
        cluster: Option<String>,
    },
    /// Forget that a table differs from its archive, and let retention delete the older items
    Release {
        /// The table
        table: String,
    },
}
