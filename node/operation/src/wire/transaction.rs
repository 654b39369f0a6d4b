//! The commands of transactions. Attempts and rows have 16 bytes, timestamps are raw.

use std::sync::Arc;

use bytes::Bytes;
use prost::Message;
use stator_model::{AttemptId, Commit, RowKey, TableDescription, TableId, Timestamp};

use super::Error;
use super::command::location_of;
use crate::ItemCommand;
use crate::transaction::{Admission, ChangeMessage, Finish, Prepare, RowCommand};

#[derive(Clone, PartialEq, Message)]
pub(super) struct PrepareMessage {
    #[prost(bytes = "vec", tag = "1")]
    attempt: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    row: Vec<u8>,
    #[prost(fixed64, tag = "3")]
    after: u64,
    /// Its transaction was admitted as a whole.
    #[prost(bool, tag = "4")]
    is_admitted: bool,
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct FinishMessage {
    #[prost(bytes = "bytes", tag = "1")]
    location: Bytes,
    #[prost(bytes = "vec", tag = "2")]
    attempt: Vec<u8>,
    /// Absent: it never commits.
    #[prost(fixed64, optional, tag = "3")]
    committed: Option<u64>,
    #[prost(uint32, tag = "4")]
    writes: u32,
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct RowMessage {
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
    #[prost(message, optional, tag = "2")]
    change: Option<ChangeMessage>,
}

fn id(field: &'static str, bytes: Vec<u8>) -> Result<[u8; 16], Error> {
    bytes.try_into().map_err(|_| Error::Field(field))
}

impl From<&Prepare> for PrepareMessage {
    fn from(prepare: &Prepare) -> Self {
        let (attempt, row) = (prepare.attempt.0.to_vec(), prepare.row.0.to_vec());
        let is_admitted = prepare.admission == Admission::Whole;
        Self { attempt, row, after: prepare.after.bits(), is_admitted }
    }
}

impl PrepareMessage {
    pub(super) fn command(self, action: ItemCommand) -> Result<ItemCommand, Error> {
        let attempt = (AttemptId(id("attempt", self.attempt)?), RowKey(id("row", self.row)?));
        let admission = Admission::whole_if(self.is_admitted);
        let prepare = Prepare::new(action, attempt, timestamp(self.after)?, admission);
        prepare.map(ItemCommand::Prepare).ok_or(Error::Field("action"))
    }
}

/// A timestamp that a partition may have to go beyond: there must be room behind it.
fn timestamp(bits: u64) -> Result<Timestamp, Error> {
    if bits >> 63 == 0 { Ok(Timestamp::from_bits(bits)) } else { Err(Error::Field("timestamp")) }
}

impl From<&Finish> for FinishMessage {
    fn from(finish: &Finish) -> Self {
        Self {
            location: Bytes::copy_from_slice(finish.location.as_bytes()),
            attempt: finish.attempt.0.to_vec(),
            committed: finish.commit.map(|commit| commit.at.bits()),
            writes: finish.commit.map_or(0, |commit| commit.writes.into()),
        }
    }
}

impl FinishMessage {
    pub(super) fn command(self, table: &Arc<TableDescription>) -> Result<ItemCommand, Error> {
        let attempt = AttemptId(id("attempt", self.attempt)?);
        let writes = self.writes.try_into().map_err(|_| Error::Field("writes"))?;
        let at = self.committed.map(timestamp).transpose()?;
        let commit = at.map(|at| Commit { attempt, at, writes });
        let location = location_of(&self.location, table)?;
        Ok(ItemCommand::Finish(Finish::new(table, location, attempt, commit)))
    }
}

impl From<&RowCommand> for RowMessage {
    fn from(row: &RowCommand) -> Self {
        Self { key: row.key.0.to_vec(), change: Some((&row.change).into()) }
    }
}

impl RowMessage {
    pub(super) fn command(self, table: &Arc<TableDescription>) -> Result<ItemCommand, Error> {
        if table.id != TableId::TRANSACTIONS {
            return Err(Error::Field("table"));
        }
        let change = self.change.and_then(ChangeMessage::change).ok_or(Error::Field("change"))?;
        let key = RowKey(id("row", self.key)?);
        Ok(ItemCommand::Row(Box::new(RowCommand::new(table, key, change))))
    }
}
