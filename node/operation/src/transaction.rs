//! Transactions ("Amazon DynamoDB Transactions: How it works", developer guide): their requests, and the commands that they come to.
//!
//! ```text
//! TransactWriteItems   prepare each item ─► commit in the row ─► answer ─► finish each item
//! TransactGetItems     read the version of each item ─► read each item, if it still has that version
//! ```
//!
//! Each step is a command on one item, or a part of a read. Other code sends them.

pub mod get;
mod row;
mod steps;
mod tables;
pub mod transact_get_items;
pub mod transact_write_items;
pub mod write;

use std::sync::Arc;

use stator_catalog::{Catalog, FeatureLevel, Refusal};
use stator_model::TableDescription;
use stator_protocol::{ApiError, ErrorCode};

pub(crate) use self::row::ChangeMessage;
pub use self::row::{Committed, Outcome, Row, RowChange, RowCommand, Try, row_location};
pub(crate) use self::steps::Held;
pub use self::steps::{Finish, Prepare};
use crate::constraint::Violations;
use crate::table::serving;
use crate::{ServiceInfo, TableReference, keys, refusal};

/// The most actions of a transaction.
pub(crate) const ACTIONS: usize = 100;
/// The most bytes of a transaction that writes, and of the items that one reads.
const BYTES: usize = 4 << 20;

/// Where work gets the units of its table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Admission {
    /// The replica that does it admits it, and pays.
    AtReplica,
    /// The node that runs its transaction has admitted all of that, and pays.
    Whole,
}

impl Admission {
    /// That of the transactions of a cluster.
    pub fn of(catalog: &Catalog) -> Self {
        Self::whole_if(catalog.has_level(FeatureLevel::WHOLE_TRANSACTIONS))
    }

    pub(crate) const fn whole_if(is_whole: bool) -> Self {
        if is_whole { Self::Whole } else { Self::AtReplica }
    }
}

/// Whether all nodes of the cluster know transactions.
///
/// # Errors
/// ValidationException, which says what to do.
pub(crate) fn check_level(catalog: &Catalog) -> Result<(), ApiError> {
    let needed = FeatureLevel::TRANSACTIONS;
    match catalog.meta().map(|meta| meta.level).filter(|level| *level < needed) {
        Some(level) => Err(refusal::error(&Refusal::LevelTooLow { level, needed })),
        None => Ok(()),
    }
}

/// Notes a list of actions that is missing, empty or too long.
fn check_count<T>(actions: Option<&Vec<T>>, violations: &mut Violations) {
    match violations.required("transactItems", actions).map(Vec::len) {
        Some(0) => violations.add("[]", "transactItems", "have length greater than or equal to 1"),
        Some(count) if count > ACTIONS => violations
            .add_unshown("TransactItems", &format!("have length less than or equal to {ACTIONS}")),
        Some(_) | None => {}
    }
}

/// Whether a transaction may have so many bytes.
pub(crate) fn check_bytes(bytes: usize) -> Result<(), ApiError> {
    if bytes <= BYTES {
        return Ok(());
    }
    let text = format!("Transaction payload size cannot exceed 4MB. Payload Size: {bytes}");
    Err(ApiError::validation(text))
}

fn one_item_twice() -> ApiError {
    ApiError::validation("Transaction request cannot include multiple operations on one item")
}

/// An action before its table is known.
pub(crate) trait Action {
    /// What it is on its table.
    type Validated;

    fn table(&self) -> &TableReference;
    /// Its key, or its whole item.
    fn key(&self) -> &stator_model::AttributeMap;
    fn validate(self, table: &Arc<TableDescription>) -> Result<Self::Validated, ApiError>;
}

/// Validates actions against their tables, in the service's order.
///
/// # Errors
/// ValidationException; ResourceNotFoundException; last TransactionCanceledException, if a key does not fit.
pub(crate) fn validate_all<A: Action>(
    actions: Vec<A>,
    catalog: &Catalog,
    service: &ServiceInfo,
) -> Result<Vec<A::Validated>, ApiError> {
    check_level(catalog)?;
    let tables: Vec<_> = actions.iter().map(|it| serving(catalog, service, it.table())).collect();
    let key = |(action, table): (&A, &Result<&Arc<TableDescription>, ApiError>)| match table {
        Ok(table) => table.key_schema.key_attributes(action.key()),
        Err(_) => action.key().clone(),
    };
    let keys: Vec<_> = actions.iter().zip(&tables).map(key).collect();
    let items: Vec<_> = actions.iter().map(|it| it.table().name()).zip(&keys).collect();
    let is_repeated = |at: usize, item| items.iter().take(at).any(|earlier| earlier == item);
    if items.iter().enumerate().any(|(at, item)| !item.1.is_empty() && is_repeated(at, item)) {
        return Err(one_item_twice());
    }
    let tables = tables.into_iter().collect::<Result<Vec<_>, _>>()?;
    let mut results = Vec::new();
    for (action, table) in actions.into_iter().zip(tables) {
        results.push(match action.validate(table) {
            Err(error) if !keys::is_mismatch(&error) => return Err(error),
            result => result,
        });
    }
    if results.iter().all(Result::is_ok) {
        return results.into_iter().collect();
    }
    Err(cancelled(results.into_iter().map(Result::err).collect()))
}

/// The error of a transaction whose actions were refused so. The service marks only the first that is invalid.
pub fn cancelled(mut reasons: Vec<Option<ApiError>>) -> ApiError {
    if let Some(error) = reasons.iter().flatten().find(|it| it.reason_code().is_none()) {
        return error.clone();
    }
    let is_invalid = |reason: &&mut Option<ApiError>| {
        reason.as_ref().is_some_and(|it| it.code() == ErrorCode::ValidationException)
    };
    reasons.iter_mut().filter(is_invalid).skip(1).for_each(|reason| *reason = None);
    ApiError::transaction_cancelled(reasons)
}
