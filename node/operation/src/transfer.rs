//! Exports and imports. A request only begins a job, or describes it: the catalog has its record, and the leader of the
//! catalog does its work.
//!
//! What needs the bucket is not checked here. As in the service, a job with a wrong bucket begins, and ends as FAILED.

use std::num::NonZeroU32;
use std::time::Duration;

use stator_catalog::{Catalog, Command, Refusal};
use stator_model::UnixMillis;
use stator_model::transfer::Job;
use stator_protocol::{ApiError, JsonWriter};

use crate::{Look, Operation, Reply, Request, ServiceInfo, TableReference};

mod describe;
mod description;
mod export_table;
mod filter;
mod import_table;
mod place;

pub use describe::Describe;
pub use description::job_arn;
pub use filter::ExportFilter;
pub use import_table::checked_item;

/// The shortest period of an incremental export in the service.
pub const SHORTEST_PERIOD: Duration = Duration::from_secs(15 * 60);

/// An operation on exports or imports.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum TransferOperation {
    /// ExportTableToPointInTime.
    ExportTableToPointInTime,
    /// DescribeExport.
    DescribeExport,
    /// ListExports.
    ListExports,
    /// ImportTable.
    ImportTable,
    /// DescribeImport.
    DescribeImport,
    /// ListImports.
    ListImports,
}

impl TransferOperation {
    pub(crate) const fn changes_tables(self) -> bool {
        matches!(self, Self::ExportTableToPointInTime | Self::ImportTable)
    }
}

/// Reads and checks a body.
pub(crate) fn parse(operation: TransferOperation, body: &[u8]) -> Result<Request, ApiError> {
    let start = |start| Request::Transfer(Box::new(start));
    let look = |describe| Request::Look(Look::Transfer(describe));
    match operation {
        TransferOperation::ExportTableToPointInTime => {
            export_table::Input::parse(body).map(Box::new).map(Start::Export).map(start)
        }
        TransferOperation::ImportTable => {
            import_table::Input::parse(body).map(Box::new).map(Start::Import).map(start)
        }
        TransferOperation::DescribeExport => Describe::one::<true>(body).map(look),
        TransferOperation::DescribeImport => Describe::one::<false>(body).map(look),
        TransferOperation::ListExports => Describe::page::<true>(body).map(look),
        TransferOperation::ListImports => Describe::page::<false>(body).map(look),
    }
}

/// A request that begins a job.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Start {
    /// ExportTableToPointInTime.
    Export(Box<export_table::Input>),
    /// ImportTable.
    Import(Box<import_table::Input>),
}

/// What the node adds to a request that begins a job.
#[derive(Clone, Debug)]
pub struct Occasion {
    /// See [`Guard::requester`](crate::permission::Guard::requester).
    pub requester: Option<String>,
    /// The time.
    pub now: UnixMillis,
    /// Random bits for the id of the job.
    pub tag: u32,
    /// Random bits for a new table.
    pub random: [u8; 32],
    /// With how many partitions a table begins.
    pub partitions: NonZeroU32,
    /// The shortest period of an incremental export.
    pub shortest_period: Duration,
}

impl Start {
    /// Which operation this is.
    pub const fn operation(&self) -> Operation {
        Operation::Transfer(match self {
            Self::Export(_) => TransferOperation::ExportTableToPointInTime,
            Self::Import(_) => TransferOperation::ImportTable,
        })
    }

    /// The table that the request makes, if it makes one.
    pub fn new_table(&self) -> Option<&TableReference> {
        match self {
            Self::Export(_) => None,
            Self::Import(input) => Some(input.table()),
        }
    }

    /// Makes this a command of the catalog.
    ///
    /// # Errors
    /// Those of the operation for the ARN of a table elsewhere.
    pub fn validate(
        &self,
        catalog: &Catalog,
        service: &ServiceInfo,
        occasion: Occasion,
    ) -> Result<Command, ApiError> {
        match self {
            Self::Export(input) => input.validate(catalog, service, occasion),
            Self::Import(input) => input.validate(service, occasion),
        }
        .map(Command::Job)
    }

    /// What the client gets when the catalog refuses.
    pub fn refused(&self, refusal: &Refusal) -> ApiError {
        match self {
            Self::Export(input) => input.refused(refusal),
            Self::Import(_) => import_table::refused(refusal),
        }
    }
}

/// The answer to a request that has begun this job, or describes it.
pub fn described(job: &Job, service: &ServiceInfo) -> Reply {
    reply(|reply| description::write(reply, job, service))
}

/// A reply with these members.
fn reply(members: impl FnOnce(&mut JsonWriter)) -> Reply {
    let mut writer = JsonWriter::new();
    writer.object(members);
    Reply::Transfer(String::from_utf8_lossy(&writer.into_bytes()).into_owned())
}

/// A rule across parameters that a request breaks, in the words of these operations.
fn invalid_request(text: impl std::fmt::Display) -> ApiError {
    ApiError::validation(format!("Invalid Request: {text}"))
}
