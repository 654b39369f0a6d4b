//! What the catalog is asked about exports and imports.

use std::time::Duration;

use stator_model::UnixMillis;
use stator_model::transfer::{Ending, Export, Import, JobId, Place, Progress};

use crate::NewTable;

/// Records of jobs, at most: every node has them in memory. Beyond that, the oldest that has ended goes early.
pub(crate) const JOBS: usize = 10_000;
/// Exports that are under way at one time, at most, as in the service.
pub(crate) const EXPORTS: usize = 300;

/// See the module.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum JobCommand {
    /// Begin an export, unless its token names one.
    Export {
        /// What all jobs have.
        new: NewJob,
        /// The name of the table.
        table: String,
        /// What it writes.
        export: Export,
        /// The shortest period that an incremental export may have.
        shortest: Duration,
    },
    /// Make a table and begin an import into it, unless its token names one.
    Import {
        /// What all jobs have.
        new: NewJob,
        /// The table.
        table: Box<NewTable>,
        /// What it reads.
        import: Import,
    },
    /// One more part is done. Refused unless it is the next one: a part counts once.
    Advance(JobId, Progress),
    /// The job ends with this last part. The table of an import is complete, or is deleted.
    End(JobId, Progress, Ending),
    /// Drop the records that have had their time.
    Expire,
}

/// A job to be begun.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewJob {
    /// `ClientToken`.
    pub token: Option<String>,
    /// The caller whose rights it has.
    pub requester: Option<String>,
    /// Where its files are.
    pub place: Place,
    /// Random bits for its id.
    pub tag: u32,
}

/// Why a [`JobCommand`] is refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum JobRefusal {
    /// The token is that of another request.
    #[error("the token was used with other parameters")]
    Conflict,
    /// The table is not archived.
    #[error("table {0:?} has no point-in-time recovery")]
    NoRecovery(String),
    /// A moment is in the future, or before the window of recovery.
    #[error("the table cannot be exported as of that time")]
    OutsideWindow,
    /// The period of an incremental export begins before its table was made, which was then.
    #[error("the period begins before the table was created")]
    BeforeCreation(UnixMillis),
    /// It is too short.
    #[error("the period is too short")]
    ShortPeriod,
    /// It is longer than a day.
    #[error("the period is longer than 24 hours")]
    LongPeriod,
    /// As many exports are under way as may be.
    #[error("{EXPORTS} exports are in progress: wait for one of them")]
    TooManyExports,
    /// The job has ended, or another leader has done this part.
    #[error("job {0} is not at that part")]
    Overtaken(JobId),
}
