//! Why a migration stops, and what the user can do about it.

use std::io;
use std::path::{Path, PathBuf};

pub(crate) type Result<T = ()> = std::result::Result<T, Error>;

const START_OVER: &str = "delete the target tables and the state directory, and run again";

/// See the module.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages say it")]
pub enum Error {
    #[error("table {table}: {source}")]
    Table { table: String, source: Box<Self> },
    #[error("{side} refuses {operation}: {code}: {message}")]
    Refused { side: String, operation: &'static str, code: String, message: String },
    #[error("{side} does not answer {operation}: {cause}")]
    Unreachable { side: String, operation: &'static str, cause: String },
    #[error("cannot connect to {side}: {cause}")]
    Connection { side: String, cause: String },
    #[error("an answer is not as DynamoDB gives it: {0}")]
    Unexpected(&'static str),
    #[error("cannot use {}: {source}", path.display())]
    File { path: PathBuf, source: io::Error },
    #[error("{} is damaged, or of a later version", .0.display())]
    Damaged(PathBuf),
    #[error("another process has locked {}: wait until it ends, or name another --state", .0.display())]
    Locked(PathBuf),
    #[error("it does not exist at {0}")]
    NoTable(String),
    #[error("the source and the target are the same table")]
    SameTable,
    #[error("it is named twice as a target")]
    NamedTwice,
    #[error("the source has no stream: enable one, or allow that with --enable-stream")]
    NoStream,
    #[error(
        "an export needs point-in-time recovery at the source: enable it, or copy without --export"
    )]
    NoRecovery,
    #[error("{0}; --no-point-in-time-recovery goes on without it")]
    Recovery(Box<Self>),
    #[error("the target has items: delete that table, or choose another name with SOURCE=TARGET")]
    TargetHasItems,
    #[error(
        "the target has other key attributes: delete that table, or choose another name with SOURCE=TARGET"
    )]
    OtherKeys,
    #[error("the target has {0}, which would act on copied items: disable it until the cutover")]
    TargetActs(&'static str),
    #[error(
        "the table at {0} is not the one with which this migration began: name another --state for a new one"
    )]
    TableReplaced(String),
    #[error("its stream was disabled or replaced, so changes are missing: {START_OVER}")]
    StreamReplaced,
    #[error("records of its stream were trimmed before they were read ({0}): {START_OVER}")]
    Trimmed(String),
    #[error(
        "the spool is full, with {0} bytes, before the copy is complete: run again soon, with a larger --spool-limit"
    )]
    SpoolFull(u64),
    #[error("the export cannot be used: {0}")]
    Export(String),
    #[error("the copy is not complete: let `migrate run` go on until it follows")]
    NotCopied,
    #[error("clients still write to {0}: stop them, and cut over again")]
    NotQuiet(String),
    #[error(
        "{0} items differ, so nothing was cut over: `verify` names them, and --repair writes them again"
    )]
    Differs(u64),
    #[error("there is no way back: it begins with a cutover with --reverse")]
    NoWayBack,
    #[error("this migration was cut back, and has ended: begin a new one")]
    WasCutBack,
}

impl Error {
    /// Whether a database has answered with this exception.
    pub(crate) fn is(&self, exception: &str) -> bool {
        matches!(self, Self::Refused { code, .. } if code == exception)
    }

    /// For `map_err`.
    pub(crate) fn file(path: &Path) -> impl Fn(io::Error) -> Self {
        move |source| Self::File { path: path.to_owned(), source }
    }

    /// For `map_err`.
    pub(crate) fn table(table: &str) -> impl Fn(Self) -> Self + use<> {
        let table = table.to_owned();
        move |source| Self::Table { table: table.clone(), source: Box::new(source) }
    }
}

impl From<aws_sdk_dynamodb::error::BuildError> for Error {
    fn from(_: aws_sdk_dynamodb::error::BuildError) -> Self {
        Self::Unexpected("a required field is missing")
    }
}

/// Waits for all tasks, or for the first that fails.
pub(crate) async fn join(tasks: &mut tokio::task::JoinSet<Result>) -> Result {
    while let Some(ended) = tasks.join_next().await {
        match ended.map_err(tokio::task::JoinError::try_into_panic) {
            Ok(result) => result?,
            Err(Ok(panic)) => std::panic::resume_unwind(panic),
            // The runtime shuts down. The work must not count as done.
            Err(Err(_)) => std::future::pending().await,
        }
    }
    Ok(())
}
