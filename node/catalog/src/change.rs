//! Changes: what a decision does to the state, and the form in which it is replicated and stored.
//!
//! A change puts or removes one record. Its key says which one, its value is the whole record:
//!
//! ```text
//! meta       01                              no other meta record
//! table      02 │ table id, 16 bytes
//! partition  03 │ partition id, 8 bytes, big endian
//! node       04 │ node id, 8 bytes, big endian
//! access key 05 │ its id, a text
//! store      06 │ its name
//! backup     07 │ its id, a text
//! job        08 │ its id, a text
//! remote     09 │ the name of its region
//! trigger    0a │ its name                   while it waits for its table
//! ```
//!
//! Keys and values are on disk: they never change, new versions of records come beside the old ones.

use std::sync::Arc;

use bytes::Bytes;
use stator_model::transfer::{Job, JobId};
use stator_model::trigger::WaitingTrigger;
use stator_model::{
    Backup, BackupId, NodeId, ObjectStore, PartitionId, RemoteCluster, TableDescription, TableId,
};

use crate::record::{
    access_key, backup, job, meta, node, object_store, partition, remote_cluster, table, trigger,
};
use crate::{
    AccessKey, AccessKeyId, Error, FeatureLevel, Meta, NodeDescription, PartitionDescription,
};

const META: u8 = 1;
const TABLE: u8 = 2;
const PARTITION: u8 = 3;
const NODE: u8 = 4;
const ACCESS_KEY: u8 = 5;
const OBJECT_STORE: u8 = 6;
const BACKUP: u8 = 7;
const JOB: u8 = 8;
const REMOTE_CLUSTER: u8 = 9;
const WAITING_TRIGGER: u8 = 10;

/// One record put or removed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// What the catalog says of itself is this.
    PutMeta(Arc<Meta>),
    /// The table is this.
    PutTable(Arc<TableDescription>),
    /// The table is gone.
    RemoveTable(TableId),
    /// The partition is this.
    PutPartition(Arc<PartitionDescription>),
    /// The partition is gone.
    RemovePartition(PartitionId),
    /// The node is this.
    PutNode(Arc<NodeDescription>),
    /// The node is gone.
    RemoveNode(NodeId),
    /// The access key is this.
    PutAccessKey(Arc<AccessKey>),
    /// The access key is gone.
    RemoveAccessKey(AccessKeyId),
    /// The object store is this.
    PutObjectStore(Arc<ObjectStore>),
    /// The object store is gone.
    RemoveObjectStore(String),
    /// The backup is this.
    PutBackup(Arc<Backup>),
    /// The backup is gone.
    RemoveBackup(BackupId),
    /// The export or import is this.
    PutJob(Arc<Job>),
    /// Its record is gone.
    RemoveJob(JobId),
    /// The remote cluster is this.
    PutRemoteCluster(Arc<RemoteCluster>),
    /// That of this region is gone.
    RemoveRemoteCluster(String),
    /// This trigger waits for its table.
    PutWaitingTrigger(Arc<WaitingTrigger>),
    /// That of this name does not.
    RemoveWaitingTrigger(String),
}

impl Change {
    /// The record's key, and its value in a cluster at this level; `None` removes it.
    pub fn encode(&self, level: FeatureLevel) -> (Bytes, Option<Bytes>) {
        match self {
            Self::PutMeta(meta) => (Bytes::from_static(&[META]), Some(meta::encode(meta))),
            Self::PutTable(table) => (table_key(table.id), Some(table::encode(table, level))),
            Self::RemoveTable(id) => (table_key(*id), None),
            Self::PutPartition(partition) => {
                (partition_key(partition.id), Some(partition::encode(partition)))
            }
            Self::RemovePartition(id) => (partition_key(*id), None),
            Self::PutNode(node) => (node_key(node.id), Some(node::encode(node))),
            Self::RemoveNode(id) => (node_key(*id), None),
            Self::PutAccessKey(key) => {
                (text_key(ACCESS_KEY, key.id.as_str()), Some(access_key::encode(key)))
            }
            Self::RemoveAccessKey(id) => (text_key(ACCESS_KEY, id.as_str()), None),
            Self::PutObjectStore(store) => {
                (text_key(OBJECT_STORE, &store.name), Some(object_store::encode(store)))
            }
            Self::RemoveObjectStore(name) => (text_key(OBJECT_STORE, name), None),
            Self::PutBackup(backup) => {
                (text_key(BACKUP, &backup.id.to_string()), Some(backup::encode_backup(backup)))
            }
            Self::RemoveBackup(id) => (text_key(BACKUP, &id.to_string()), None),
            Self::PutJob(job) => (text_key(JOB, &job.id.to_string()), Some(job::encode(job))),
            Self::RemoveJob(id) => (text_key(JOB, &id.to_string()), None),
            Self::PutRemoteCluster(remote) => {
                (text_key(REMOTE_CLUSTER, &remote.region), Some(remote_cluster::encode(remote)))
            }
            Self::RemoveRemoteCluster(region) => (text_key(REMOTE_CLUSTER, region), None),
            Self::PutWaitingTrigger(waiting) => {
                (text_key(WAITING_TRIGGER, &waiting.trigger.name), Some(trigger::encode(waiting)))
            }
            Self::RemoveWaitingTrigger(name) => (text_key(WAITING_TRIGGER, name), None),
        }
    }

    /// The change with this key and value.
    ///
    /// # Errors
    /// If the key is of no record, or the value not a record of that key.
    pub fn decode(key: &[u8], value: Option<&[u8]>) -> Result<Self, Error> {
        match (Record::parse(key)?, value) {
            (Record::Meta, Some(value)) => Ok(Self::PutMeta(Arc::new(meta::decode(value)?))),
            (Record::Meta, None) => Err(Error::MetaRemoved),
            (Record::Table(id), Some(value)) => {
                Ok(Self::PutTable(Arc::new(table::decode(id, value)?)))
            }
            (Record::Table(id), None) => Ok(Self::RemoveTable(id)),
            (Record::Partition(id), Some(value)) => {
                Ok(Self::PutPartition(Arc::new(partition::decode(id, value)?)))
            }
            (Record::Partition(id), None) => Ok(Self::RemovePartition(id)),
            (Record::Node(id), Some(value)) => {
                Ok(Self::PutNode(Arc::new(node::decode(id, value)?)))
            }
            (Record::Node(id), None) => Ok(Self::RemoveNode(id)),
            (Record::AccessKey(id), Some(value)) => {
                Ok(Self::PutAccessKey(Arc::new(access_key::decode(id, value)?)))
            }
            (Record::AccessKey(id), None) => Ok(Self::RemoveAccessKey(id)),
            (Record::ObjectStore(name), Some(value)) => {
                Ok(Self::PutObjectStore(Arc::new(object_store::decode(name, value)?)))
            }
            (Record::ObjectStore(name), None) => Ok(Self::RemoveObjectStore(name)),
            (Record::Backup(id), Some(value)) => {
                Ok(Self::PutBackup(Arc::new(backup::decode_backup(id, value)?)))
            }
            (Record::Backup(id), None) => Ok(Self::RemoveBackup(id)),
            (Record::Job(id), Some(value)) => Ok(Self::PutJob(Arc::new(job::decode(id, value)?))),
            (Record::Job(id), None) => Ok(Self::RemoveJob(id)),
            (Record::RemoteCluster(region), Some(value)) => {
                Ok(Self::PutRemoteCluster(Arc::new(remote_cluster::decode(region, value)?)))
            }
            (Record::RemoteCluster(region), None) => Ok(Self::RemoveRemoteCluster(region)),
            (Record::WaitingTrigger(name), Some(value)) => {
                Ok(Self::PutWaitingTrigger(Arc::new(trigger::decode(&name, value)?)))
            }
            (Record::WaitingTrigger(name), None) => Ok(Self::RemoveWaitingTrigger(name)),
        }
    }
}

/// Which record a key is of.
enum Record {
    Meta,
    Table(TableId),
    Partition(PartitionId),
    Node(NodeId),
    AccessKey(AccessKeyId),
    ObjectStore(String),
    Backup(BackupId),
    Job(JobId),
    RemoteCluster(String),
    WaitingTrigger(String),
}

impl Record {
    fn parse(key: &[u8]) -> Result<Self, Error> {
        match key.split_first() {
            Some((&META, [])) => Ok(Self::Meta),
            Some((&TABLE, rest)) => {
                let id = rest.try_into().map_err(|_| Error::UnknownKey)?;
                Ok(Self::Table(TableId::from_bytes(id)))
            }
            Some((&PARTITION, rest)) => {
                let id = rest.try_into().map_err(|_| Error::UnknownKey)?;
                Ok(Self::Partition(PartitionId::new(u64::from_be_bytes(id))))
            }
            Some((&NODE, rest)) => {
                let id = rest.try_into().map_err(|_| Error::UnknownKey)?;
                Ok(Self::Node(NodeId::new(u64::from_be_bytes(id))))
            }
            Some((&ACCESS_KEY, rest)) => {
                let id = std::str::from_utf8(rest).ok().and_then(|id| AccessKeyId::new(id).ok());
                id.map(Self::AccessKey).ok_or(Error::UnknownKey)
            }
            Some((&OBJECT_STORE, rest)) => String::from_utf8(rest.to_vec())
                .map(Self::ObjectStore)
                .map_err(|_| Error::UnknownKey),
            Some((&BACKUP, rest)) => {
                let id = std::str::from_utf8(rest).ok().and_then(|id| id.parse().ok());
                id.map(Self::Backup).ok_or(Error::UnknownKey)
            }
            Some((&JOB, rest)) => {
                let id = std::str::from_utf8(rest).ok().and_then(|id| id.parse().ok());
                id.map(Self::Job).ok_or(Error::UnknownKey)
            }
            Some((&REMOTE_CLUSTER, rest)) => String::from_utf8(rest.to_vec())
                .map(Self::RemoteCluster)
                .map_err(|_| Error::UnknownKey),
            Some((&WAITING_TRIGGER, rest)) => String::from_utf8(rest.to_vec())
                .map(Self::WaitingTrigger)
                .map_err(|_| Error::UnknownKey),
            Some(_) | None => Err(Error::UnknownKey),
        }
    }
}

fn table_key(id: TableId) -> Bytes {
    let mut key = vec![TABLE];
    key.extend_from_slice(id.as_bytes());
    key.into()
}

fn partition_key(id: PartitionId) -> Bytes {
    let mut key = vec![PARTITION];
    key.extend_from_slice(&id.get().to_be_bytes());
    key.into()
}

fn node_key(id: NodeId) -> Bytes {
    let mut key = vec![NODE];
    key.extend_from_slice(&id.get().to_be_bytes());
    key.into()
}

fn text_key(kind: u8, text: &str) -> Bytes {
    [&[kind], text.as_bytes()].concat().into()
}
