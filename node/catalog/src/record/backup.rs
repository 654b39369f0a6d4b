//! The record of a backup. The archive holds the same bytes, for a cluster that has lost its catalog.

use std::sync::Arc;

use bytes::Bytes;
use stator_model::{
    Backup, BackupId, BackupKind, BackupState, TableDescription, TableId, TableSize, Timestamp,
    UnixMillis, Until,
};

use super::{array, open, parse, seal, table};
use crate::{Error, FeatureLevel, RecordKind};

const KIND: RecordKind = RecordKind::Backup;
const VERSION: u8 = 1;

#[derive(Clone, PartialEq, prost::Message)]
struct Record {
    #[prost(string, tag = "1")]
    name: String,
    /// The object of Kubernetes that asked for it. Empty: the table was deleted. Absent: a client did.
    #[prost(string, optional, tag = "2")]
    object: Option<String>,
    #[prost(string, tag = "3")]
    store: String,
    #[prost(message, optional, tag = "4")]
    table: Option<SizedTable>,
    /// 1 begun, 2 fixed, 3 available, 4 failed.
    #[prost(uint32, tag = "5")]
    state: u32,
    /// Absent in one that is available: the end of the archive.
    #[prost(fixed64, optional, tag = "6")]
    until: Option<u64>,
    #[prost(string, tag = "7")]
    failure: String,
    #[prost(uint64, optional, tag = "8")]
    expires: Option<u64>,
    /// From [`FeatureLevel::VERIFIED_BACKUPS`] on.
    #[prost(string, optional, tag = "9")]
    damage: Option<String>,
    /// Likewise.
    #[prost(uint64, optional, tag = "10")]
    released: Option<u64>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct SizedTable {
    #[prost(bytes = "vec", tag = "1")]
    id: Vec<u8>,
    /// The record of the table.
    #[prost(bytes = "bytes", tag = "2")]
    record: Bytes,
    #[prost(uint32, tag = "3")]
    partitions: u32,
    #[prost(uint64, tag = "4")]
    items: u64,
    #[prost(uint64, tag = "5")]
    bytes: u64,
}

impl SizedTable {
    fn new(table: &TableDescription, TableSize { partitions, items, bytes }: TableSize) -> Self {
        // IMPORTANT: the bytes go to a bucket, which others may read. No restore needs the credentials of a trigger.
        let mut table = table.clone();
        for trigger in &mut table.triggers.declared {
            Arc::make_mut(trigger).secrets.0.clear();
        }
        let record = table::encode(&table, FeatureLevel::ARCHIVE);
        Self { id: table.id.as_bytes().to_vec(), record, partitions, items, bytes }
    }

    fn read(self) -> Result<(TableDescription, TableSize), Error> {
        let Self { id, record, partitions, items, bytes } = self;
        let table = table::decode(TableId::from_bytes(array(KIND, "table", &id)?), &record)?;
        Ok((table, TableSize { partitions, items, bytes }))
    }
}

/// What the archive holds about a table.
pub fn encode_about(table: &TableDescription, size: TableSize) -> Bytes {
    seal(VERSION, &SizedTable::new(table, size))
}

/// Reads that.
///
/// # Errors
/// If it is something else, or of a later version.
pub fn decode_about(value: &[u8]) -> Result<(TableDescription, TableSize), Error> {
    message::<SizedTable>(value)?.read()
}

/// The record of a backup.
pub fn encode_backup(backup: &Backup) -> Bytes {
    let (state, until, failure) = match &backup.state {
        BackupState::Begun => (1, None, ""),
        BackupState::Fixed(at) => (2, Some(at), ""),
        BackupState::Available(Until::At(at)) => (3, Some(at), ""),
        BackupState::Available(Until::End) => (3, None, ""),
        BackupState::Failed(failure) => (4, None, failure.as_str()),
    };
    let record = Record {
        name: backup.name.clone(),
        object: match &backup.kind {
            BackupKind::User => None,
            BackupKind::Object(object) => Some(object.clone()),
            BackupKind::System => Some(String::new()),
        },
        store: backup.store.clone(),
        table: Some(SizedTable::new(&backup.table, backup.size)),
        state,
        until: until.map(|at| at.bits()),
        failure: failure.to_owned(),
        expires: backup.expires.map(|at| at.0),
        damage: backup.damage.clone(),
        released: backup.released.map(|at| at.0),
    };
    seal(VERSION, &record)
}

/// Reads that.
///
/// # Errors
/// If it is something else, or of a later version.
pub fn decode_backup(id: BackupId, value: &[u8]) -> Result<Backup, Error> {
    let record: Record = message(value)?;
    let (table, size) = record.table.unwrap_or_default().read()?;
    let state = match (record.state, record.until.map(Timestamp::from_bits)) {
        (1, _) => BackupState::Begun,
        (2, Some(at)) => BackupState::Fixed(at),
        (3, until) => BackupState::Available(until.map_or(Until::End, Until::At)),
        (4, _) => BackupState::Failed(record.failure),
        _ => return Err(Error::Field { record: KIND, field: "state" }),
    };
    let kind = match record.object {
        None => BackupKind::User,
        Some(object) if object.is_empty() => BackupKind::System,
        Some(object) => BackupKind::Object(object),
    };
    let (table, expires) = (Arc::new(table), record.expires.map(UnixMillis));
    let Record { name, store, damage, released, .. } = record;
    let released = released.map(UnixMillis);
    Ok(Backup { id, name, kind, store, table, size, state, expires, damage, released })
}

fn message<M: prost::Message + Default>(value: &[u8]) -> Result<M, Error> {
    match open(KIND, value)? {
        (VERSION, message) => parse(KIND, message),
        (version, _) => Err(Error::UnknownVersion { record: KIND, version }),
    }
}
