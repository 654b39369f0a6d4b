//! Requests about items and streams: where they go, and what comes back.

mod sidecar;
pub mod statements;

use stator_catalog::Catalog;
use stator_operation::ServiceInfo;
use stator_operation::permission::{Guard, Judge};
use stator_operation::transaction::Try;
use stator_operation::{ItemRequest, ItemWork, Operation, Reply, Request, StreamRequest};
use stator_protocol::ApiError;

use crate::base::catalog::{self, may_be_behind};
pub use crate::base::route::{Connection, write};
use crate::base::route::{read, write_for};
use crate::sidecars::Exchange;
use crate::{DEADLINE, Environment, transactions};

/// A request as the client sent it, to be read again or forwarded.
#[derive(Clone, Copy, Debug)]
pub struct Sent<'a> {
    /// What it asks for.
    pub operation: Operation,
    /// Its body, which is known to parse.
    pub body: &'a [u8],
    /// For a transaction, which try of its call it is.
    pub tried: Option<Try>,
    /// What decides whether its caller may do it; `None` if the node itself asks.
    pub guard: Option<&'a dyn Guard>,
    /// If it comes from a sidecar, what that asks for and gets beside it.
    pub sidecar: Option<&'a Exchange>,
    /// `None` if it cannot be seen from here.
    pub connection: Option<&'a dyn Connection>,
}

impl<'a> Sent<'a> {
    /// A request whose client does not number its tries.
    pub const fn new(operation: Operation, body: &'a [u8]) -> Self {
        Self { operation, body, tried: None, guard: None, sidecar: None, connection: None }
    }

    /// Has its guard, if it has one, judge it against this catalog.
    pub(crate) fn judge(
        &self,
        catalog: &Catalog,
        service: &ServiceInfo,
        ask: impl FnOnce(Judge<'_>) -> Result<(), ApiError>,
    ) -> Result<(), ApiError> {
        self.guard.map_or(Ok(()), |guard| ask(Judge { catalog, service, guard }))
    }
}

/// Answers a request about items.
///
/// # Errors
/// What the client gets instead.
pub async fn answer(
    here: &impl Environment,
    request: ItemRequest,
    sent: Sent<'_>,
) -> Result<Reply, ApiError> {
    if let Some(exchange) = sent.sidecar {
        return Box::pin(sidecar::answer(here, request, sent, exchange)).await;
    }
    let work = check(here, request, sent).await?;
    carry_out(here, work, sent.connection).await
}

/// Checks a request against the tables that there are.
///
/// # Errors
/// The refusal.
pub async fn check(
    here: &impl Environment,
    request: ItemRequest,
    sent: Sent<'_>,
) -> Result<ItemWork, ApiError> {
    match here.view(|picture| validate(here, request, &picture.catalog, sent)) {
        Err(error) if may_be_behind(here, &error) => Box::pin(check_again(here, sent, error)).await,
        Ok(ItemWork::Statements(work)) if work.pending.lacks_table() && !here.is_alone() => {
            Box::pin(check_again(here, sent, ApiError::table_not_found())).await
        }
        checked => checked,
    }
}

fn validate(
    here: &impl Environment,
    mut request: ItemRequest,
    catalog: &Catalog,
    sent: Sent<'_>,
) -> Result<ItemWork, ApiError> {
    sent.judge(catalog, here.service(), |judge| judge.items(&mut request))?;
    if sent.tried.is_none() {
        return request.validate(catalog, here.service());
    }
    let mut work = request.validate(catalog, here.service())?;
    if let Some(transaction) = work.transact_write() {
        transaction.tried = sent.tried;
    }
    Ok(work)
}

/// Does what a request asks for that was checked.
///
/// # Errors
/// What the client gets instead.
pub async fn carry_out(
    here: &impl Environment,
    work: ItemWork,
    connection: Option<&dyn Connection>,
) -> Result<Reply, ApiError> {
    match work {
        ItemWork::Write(command) => write_for(here, command, connection).await.map(Reply::Written),
        ItemWork::Batch(batch) => {
            // All at once: those of one partition then share an entry of its log.
            let writes =
                batch.commands().map(|command| write_for(here, command.into(), connection));
            let results = here.all(writes.collect()).await;
            batch.reply(results)
        }
        ItemWork::Read(command) => read(here, command).await,
        ItemWork::TransactWrite(transaction) => {
            Box::pin(transactions::write(here, &transaction)).await.map(Reply::TransactWriteItems)
        }
        ItemWork::TransactGet(transaction) => {
            Box::pin(transactions::get(here, &transaction)).await.map(Reply::TransactGetItems)
        }
        ItemWork::Statements(work) => Box::pin(statements::carry_out(here, work)).await,
    }
}

/// Answers a request about a stream.
///
/// # Errors
/// What the client gets instead.
pub async fn stream(
    here: &impl Environment,
    request: StreamRequest,
    sent: Sent<'_>,
) -> Result<Reply, ApiError> {
    let check = |request: StreamRequest| {
        here.view(|picture| {
            sent.judge(&picture.catalog, here.service(), |judge| judge.stream(&request))?;
            request.validate(&picture.catalog, here.service(), here.wall())
        })
    };
    let work = match check(request) {
        // The stream may have been enabled a moment ago, by way of another node.
        Err(error) if may_be_behind(here, &error) => {
            if !catalog::catch_up(here, here.now() + DEADLINE).await {
                return Err(ApiError::unavailable());
            }
            let Request::Stream(again) = Request::parse(sent.operation, sent.body)? else {
                return Err(error);
            };
            check(again)?
        }
        checked => checked?,
    };
    read(here, work).await
}

/// Checks a request once more, against the tables that there were when it came.
async fn check_again(
    here: &impl Environment,
    sent: Sent<'_>,
    error: ApiError,
) -> Result<ItemWork, ApiError> {
    if !catalog::catch_up(here, here.now() + DEADLINE).await {
        return Err(ApiError::unavailable());
    }
    match Request::parse(sent.operation, sent.body)? {
        Request::Items(request) => {
            here.view(|picture| validate(here, request, &picture.catalog, sent))
        }
        Request::CreateTable(_)
        | Request::DescribeTable(_)
        | Request::ListTables(_)
        | Request::DeleteTable(_)
        | Request::Alter(_)
        | Request::Look(_)
        | Request::BackupChange(_)
        | Request::Transfer(_)
        | Request::BackupLook(_)
        | Request::Stream(_) => Err(error),
    }
}
