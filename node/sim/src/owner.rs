//! What the owner of tables asks of their archive: the functions that the API calls, as tasks.

use std::fmt;
use std::sync::Arc;

use stator_catalog::{ArchiveCommand, Command};
use stator_coordinator::Environment as _;
use stator_coordinator::archive::backups::{self, BackupOrder};
use stator_coordinator::archive::{self, Freshness, Source, Wanted, Window};
use stator_coordinator::items::Sent;
use stator_coordinator::tables::{self, propose};
use stator_model::{
    GlobalIndex, PartitionId, TableDefinition, TableDescription, TableOwner, TableSettings,
    UnixMillis,
};
use stator_operation::put_item::PutItem;
use stator_operation::{Operation, Request};

use crate::environment::Surroundings;

/// What the names of restored tables begin with. Clients leave them alone.
pub const RESTORED: &str = "restored-";

/// What the owner asks of a node.
pub enum Wish {
    /// A command on the catalog.
    Command(ArchiveCommand),
    /// CreateBackup.
    Backup(BackupOrder),
    /// DescribeContinuousBackups.
    Window(Arc<TableDescription>, Freshness),
    /// What there is to restore; and a new table with that, if there is a name for it.
    Restore(Wanted, Option<String>),
    /// What `admin scrub` has a leader do for the archive.
    Prove(Vec<PartitionId>),
    /// Not the owner's: puts of a restore arrive once more, long after its end.
    LatePuts(Vec<PutItem>),
    /// Nor this: the time for a round of housekeeping has come.
    Housekeeping,
    /// `admin clock accept`.
    AcceptClock,
    /// An export or an import begins, by a request with this body.
    Job(Operation, String),
}

/// What a node has said of the archive.
pub enum Statement {
    /// This table can be restored so.
    Window(Arc<TableDescription>, Window),
    /// What is wanted is restored from this.
    Source(Wanted, Box<Source>),
    /// The archive of the table of this name has a gap up to this moment.
    Gap(String, UnixMillis),
    /// A partition is equal to its archive.
    Proved,
    /// Something has failed, and is tried again.
    Problem(String),
}

impl fmt::Display for Statement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Window(table, window) => write!(f, "{} has {window:?}", table.name),
            Self::Source(_, source) => write!(f, "{:?}", source.restore),
            Self::Gap(table, to) => write!(f, "{table} has a gap up to {to:?}"),
            Self::Proved => f.write_str("a partition is proved"),
            Self::Problem(problem) => f.write_str(problem),
        }
    }
}

impl Wish {
    /// A line for the trace.
    pub fn describe(&self) -> String {
        match self {
            Self::Command(command) => format!("{command:?}"),
            Self::Backup(order) => format!("{order:?}"),
            Self::Window(table, freshness) => format!("the window of {} {freshness:?}", table.name),
            Self::Restore(Wanted::PointInTime { table, at }, into) => {
                format!("{} at {at:?} into {into:?}", table.name)
            }
            Self::Restore(wanted, into) => format!("{wanted:?} into {into:?}"),
            Self::Prove(partitions) => format!("proofs of {partitions:?}"),
            Self::LatePuts(puts) => format!("{} late puts", puts.len()),
            Self::Job(_, body) => body.clone(),
            Self::Housekeeping => "housekeeping".to_owned(),
            Self::AcceptClock => "the time of the clocks".to_owned(),
        }
    }

    /// Asks. A refusal is as good as any answer: the owner may have seen what is no more.
    pub async fn ask(self, here: &Surroundings) {
        match self {
            Self::Command(command) => _ = propose(here, Command::Archive(command)).await,
            Self::Backup(order) => _ = backups::create(here, order).await,
            Self::Window(table, freshness) => {
                if let Some(window) = archive::window(here, &table, freshness).await {
                    here.says(Statement::Window(table, window));
                }
            }
            Self::Restore(wanted, into) => {
                let Ok(source) = archive::find(here, wanted.clone()).await else { return };
                let new = |name| {
                    source.new_table(
                        name,
                        definition(&source.table),
                        TableOwner::Api,
                        here.secret(),
                    )
                };
                let new = into.map(new);
                here.says(Statement::Source(wanted, Box::new(source)));
                if let Some(new) = new {
                    let _ = propose(here, Command::CreateTable(new.into())).await;
                }
            }
            Self::Job(operation, body) => {
                let request = Request::parse(operation, body.as_bytes()).expect("it is a request");
                let _ = tables::change(here, request, Sent::new(operation, body.as_bytes())).await;
            }
            Self::Prove(partitions) => {
                for partition in partitions {
                    // A difference is an observation, and fails the run.
                    if let Some(Ok(archive::Proved::Equal(_))) =
                        archive::prove_now(here, partition).await
                    {
                        here.says(Statement::Proved);
                    }
                }
            }
            Self::Housekeeping => _ = archive::keep_house(here).await,
            Self::AcceptClock => {
                if let Some(step) = stator_coordinator::tasks::clock::pending_step(here) {
                    let _ = propose(here, Command::AcceptClockStep(step)).await;
                }
            }
            Self::LatePuts(puts) => {
                for put in puts {
                    let _ = archive::load(here, vec![put]).await;
                }
            }
        }
    }
}

/// A table like this one, with its indexes.
fn definition(table: &TableDescription) -> TableDefinition {
    let whole = |index: &GlobalIndex| GlobalIndex { filling: None, ..index.clone() };
    TableDefinition {
        key_schema: table.key_schema.clone(),
        local_indexes: table.local_indexes.clone(),
        global_indexes: table.global_indexes.iter().map(whole).collect(),
        stream: None,
        expiry_attribute: None,
        billing: table.billing,
        warm: None,
        settings: TableSettings::default(),
    }
}
