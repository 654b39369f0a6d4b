//! Operations on items, before and after their tables are known.

use std::sync::Arc;

use stator_catalog::Catalog;
use stator_model::TableDescription;
use stator_protocol::ApiError;

use crate::batch_write_item::BatchWriteItem;
use crate::statement::{StatementRequest, Statements, Step};
use crate::table::serving;
use crate::transaction::get::TransactGet;
use crate::transaction::write::TransactWrite;
use crate::transaction::{transact_get_items, transact_write_items};
use crate::{
    ItemCommand, ReadCommand, ServiceInfo, TableReference, batch_get_item, batch_write_item,
    delete_item, get_item, put_item, query, scan, search_vectors, update_item,
};

/// A request about items, checked by every rule that needs no table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ItemRequest {
    /// PutItem.
    PutItem(put_item::Input),
    /// UpdateItem.
    UpdateItem(update_item::Input),
    /// DeleteItem.
    DeleteItem(delete_item::Input),
    /// BatchWriteItem.
    BatchWriteItem(batch_write_item::Input),
    /// GetItem.
    GetItem(get_item::Input),
    /// BatchGetItem.
    BatchGetItem(batch_get_item::Input),
    /// Query.
    Query(query::Input),
    /// Scan.
    Scan(scan::Input),
    /// SearchVectors.
    SearchVectors(Box<search_vectors::Input>),
    /// TransactWriteItems.
    TransactWriteItems(transact_write_items::Input),
    /// TransactGetItems.
    TransactGetItems(transact_get_items::Input),
    /// Any operation with PartiQL statements.
    Statements(StatementRequest),
}

/// What a request about items comes to.
#[derive(Debug)]
pub enum ItemWork {
    /// A write of one item.
    Write(Box<ItemCommand>),
    /// Writes that stand each for itself.
    Batch(BatchWriteItem),
    /// A read.
    Read(ReadCommand),
    /// Writes of which all are done, or none.
    TransactWrite(Box<TransactWrite>),
    /// Reads at one moment.
    TransactGet(TransactGet),
    /// PartiQL statements.
    Statements(Statements),
}

impl ItemWork {
    /// The transaction that writes, if it is one.
    pub fn transact_write(&mut self) -> Option<&mut TransactWrite> {
        match self {
            Self::TransactWrite(transaction) => Some(transaction),
            Self::Statements(Statements { steps, .. }) => {
                let [Step::TransactWrite(transaction)] = steps.as_mut_slice() else { return None };
                Some(transaction)
            }
            Self::Write(_) | Self::Batch(_) | Self::Read(_) | Self::TransactGet(_) => None,
        }
    }
}

impl ItemRequest {
    /// The index that the request reads, if it reads one, behind the table.
    pub fn index(&self) -> Option<(&TableReference, &str)> {
        match self {
            Self::Query(input) => Some((input.table(), input.index()?)),
            Self::Scan(input) => Some((input.table(), input.index()?)),
            Self::SearchVectors(input) => Some((&input.table, &input.index)),
            Self::Statements(request) => request.index(),
            Self::PutItem(_)
            | Self::UpdateItem(_)
            | Self::DeleteItem(_)
            | Self::BatchWriteItem(_)
            | Self::GetItem(_)
            | Self::TransactWriteItems(_)
            | Self::TransactGetItems(_)
            | Self::BatchGetItem(_) => None,
        }
    }

    /// Whether it may take long though it is short: many questions are asked about each item, or many changes made to one.
    pub(crate) fn asks_much(&self) -> bool {
        match self {
            Self::PutItem(input) => input.precondition.asks_much(),
            Self::UpdateItem(input) => {
                input.precondition.asks_much() || update_item::has_many_changes(&input.update)
            }
            Self::DeleteItem(input) => input.precondition.asks_much(),
            Self::Query(input) => input.asks_much(),
            Self::Scan(input) => input.asks_much(),
            Self::SearchVectors(input) => input.asks_much(),
            Self::Statements(request) => request.asks_much(),
            Self::TransactWriteItems(input) => input.asks_much(),
            Self::TransactGetItems(_)
            | Self::BatchWriteItem(_)
            | Self::GetItem(_)
            | Self::BatchGetItem(_) => false,
        }
    }

    /// Finds the tables that are meant and checks the request against them.
    ///
    /// # Errors
    /// ResourceNotFoundException if a table is not there or does not serve; ValidationException.
    pub fn validate(self, catalog: &Catalog, service: &ServiceInfo) -> Result<ItemWork, ApiError> {
        let table = |reference: &TableReference| serving(catalog, service, reference);
        Ok(match self {
            Self::Statements(request) => ItemWork::Statements(request.validate(catalog, service)?),
            Self::PutItem(input) => {
                let table = table(input.table())?;
                ItemWork::Write(Box::new(ItemCommand::Put(input.validate(table)?)))
            }
            Self::UpdateItem(input) => {
                let table = table(input.table())?;
                ItemWork::Write(Box::new(ItemCommand::Update(input.validate(table)?)))
            }
            Self::DeleteItem(input) => {
                let table = table(input.table())?;
                ItemWork::Write(Box::new(ItemCommand::Delete(input.validate(table)?)))
            }
            Self::BatchWriteItem(input) => {
                let tables = all(input.tables().map(table))?;
                ItemWork::Batch(input.validate(&tables)?)
            }
            Self::GetItem(input) => {
                let table = table(input.table())?;
                ItemWork::Read(ReadCommand::GetItem(input.validate(table)?))
            }
            Self::BatchGetItem(input) => {
                let tables = all(input.tables().map(table))?;
                ItemWork::Read(ReadCommand::BatchGetItem(input.validate(&tables)?))
            }
            Self::Query(input) => {
                let table = table(input.table())?;
                ItemWork::Read(ReadCommand::Page(Box::new(input.validate(table)?)))
            }
            Self::Scan(input) => {
                let table = table(input.table())?;
                ItemWork::Read(ReadCommand::Page(Box::new(input.validate(table)?)))
            }
            Self::SearchVectors(input) => {
                let table = table(&input.table)?;
                ItemWork::Read(ReadCommand::Search(Box::new(input.validate(table)?)))
            }
            Self::TransactWriteItems(input) => {
                ItemWork::TransactWrite(Box::new(input.validate(catalog, service)?))
            }
            Self::TransactGetItems(input) => {
                ItemWork::TransactGet(input.validate(catalog, service)?)
            }
        })
    }
}

fn all<'a>(
    found: impl Iterator<Item = Result<&'a Arc<TableDescription>, ApiError>>,
) -> Result<Vec<Arc<TableDescription>>, ApiError> {
    found.map(|table| table.cloned()).collect()
}
