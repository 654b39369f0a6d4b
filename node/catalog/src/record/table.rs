//! The record of a table: one flat message. Older versions of it are in [`older`].

use std::sync::Arc;

use bytes::Bytes;
use stator_model::{
    DescriptionVersion, HashSecret, KeySchema, Remains, Stream, TableDescription, TableId,
    TableOwner, TableStatus, TimeToLive, UnixMillis,
};

use super::{array, open, parse, seal};
use crate::{Error, FeatureLevel, RecordKind};

mod archive;
mod indexes;
mod older;
mod overrides;
mod parts;
mod replication;
mod scaling;
mod settings;
mod triggers;

pub(crate) use settings::level_of as level_of_settings;

const KIND: RecordKind = RecordKind::Table;
/// The version of the flat record, which clusters write from [`FeatureLevel::FLAT_TABLES`] on.
const VERSION: u8 = 8;

/// Moments are Unix milliseconds, ids and secrets have 16 bytes.
#[derive(Clone, PartialEq, prost::Message)]
struct Table {
    #[prost(string, tag = "1")]
    name: String,
    /// Of its description.
    #[prost(uint64, tag = "2")]
    version: u64,
    /// 1 creating, 2 active, 3 deleting, 4 updating.
    #[prost(uint32, tag = "3")]
    status: u32,
    #[prost(uint64, tag = "4")]
    created: u64,
    #[prost(message, optional, tag = "5")]
    partition_key: Option<parts::KeyAttribute>,
    #[prost(message, optional, tag = "6")]
    sort_key: Option<parts::KeyAttribute>,
    /// Absent: pay per request.
    #[prost(message, optional, tag = "7")]
    provisioned: Option<parts::Provisioned>,
    #[prost(bytes = "bytes", tag = "8")]
    hash_secret: Bytes,
    /// Absent: all as it is by default.
    #[prost(message, optional, tag = "9")]
    settings: Option<settings::Settings>,
    /// Absent: nothing was changed.
    #[prost(message, optional, tag = "10")]
    history: Option<parts::History>,
    #[prost(message, repeated, tag = "11")]
    local_indexes: Vec<indexes::LocalIndex>,
    #[prost(message, repeated, tag = "12")]
    global_indexes: Vec<indexes::GlobalIndex>,
    /// The table whose global index this is. Absent: it is a table.
    #[prost(bytes = "bytes", optional, tag = "13")]
    index_of: Option<Bytes>,
    /// In the order in which they were enabled.
    #[prost(message, repeated, tag = "14")]
    streams: Vec<parts::Stream>,
    #[prost(message, optional, tag = "15")]
    time_to_live: Option<parts::TimeToLive>,
    /// Absent: clients.
    #[prost(message, optional, tag = "16")]
    owner: Option<parts::Owner>,
    #[prost(message, optional, tag = "17")]
    archiving: Option<archive::Archiving>,
    #[prost(message, optional, tag = "18")]
    loading: Option<archive::Loading>,
    #[prost(message, optional, tag = "19")]
    replication: Option<replication::Replication>,
    /// From [`FeatureLevel::VERIFIED_BACKUPS`] on.
    #[prost(message, optional, tag = "20")]
    restored: Option<archive::Restore>,
    /// From [`FeatureLevel::STREAMS_OF_DELETED_TABLES`] on.
    #[prost(message, optional, tag = "21")]
    remains: Option<Deleted>,
    /// From [`FeatureLevel::TRIGGERS`] on.
    #[prost(message, optional, tag = "22")]
    triggers: Option<triggers::All>,
    /// From [`FeatureLevel::UNIQUE_IDS`] on.
    #[prost(uint64, optional, tag = "23")]
    unique_ids: Option<u64>,
}

#[derive(Clone, Copy, PartialEq, prost::Message)]
struct Deleted {
    /// Absent: it is purged.
    #[prost(uint64, optional, tag = "1")]
    at: Option<u64>,
}

/// The record of a table in a cluster at this level.
pub(crate) fn encode(table: &TableDescription, level: FeatureLevel) -> Bytes {
    let message = message(table);
    if level < FeatureLevel::FLAT_TABLES { older::write(message) } else { seal(VERSION, &message) }
}

pub(crate) fn decode(id: TableId, value: &[u8]) -> Result<TableDescription, Error> {
    let message = match open(KIND, value)? {
        (VERSION, message) => parse(KIND, message)?,
        (_, _) => older::read(value)?,
    };
    table(id, message)
}

fn message(table: &TableDescription) -> Table {
    Table {
        name: table.name.clone(),
        version: table.version.get(),
        status: match table.status {
            TableStatus::Creating => 1,
            TableStatus::Active => 2,
            TableStatus::Deleting => 3,
            TableStatus::Updating => 4,
        },
        created: table.created.0,
        partition_key: Some((&table.key_schema.partition).into()),
        sort_key: table.key_schema.sort.as_ref().map(Into::into),
        provisioned: parts::provisioned(table.billing),
        hash_secret: Bytes::copy_from_slice(table.hash_secret.as_bytes()),
        settings: settings::message(&table.settings),
        history: parts::history_message(&table.history),
        local_indexes: table.local_indexes.iter().map(Into::into).collect(),
        global_indexes: table.global_indexes.iter().map(Into::into).collect(),
        index_of: table.index_of.map(|id| Bytes::copy_from_slice(id.as_bytes())),
        streams: table.streams.iter().map(Into::into).collect(),
        time_to_live: table.time_to_live.as_ref().map(|it| parts::TimeToLive {
            attribute: it.attribute.clone(),
            enabled: it.is_enabled,
            changed: it.changed.0,
            since: it.since.get(),
        }),
        archiving: table.archiving.map(Into::into),
        loading: table.loading.as_ref().map(Into::into),
        restored: table.restored.as_deref().map(Into::into),
        replication: table.replication.as_deref().map(Into::into),
        remains: table.remains.map(|_| Deleted { at: table.deleted().map(|at| at.0) }),
        triggers: triggers::message(&table.triggers),
        unique_ids: table.unique_ids.map(DescriptionVersion::get),
        owner: match &table.owner {
            TableOwner::Api => None,
            TableOwner::Object(object) => Some(parts::Owner { object: Some(object.clone()) }),
            TableOwner::Retained => Some(parts::Owner { object: None }),
        },
    }
}

fn table(id: TableId, message: Table) -> Result<TableDescription, Error> {
    let invalid = |field| Error::Field { record: KIND, field };
    if message.name.is_empty() {
        return Err(invalid("name"));
    }
    let sort = match message.sort_key {
        Some(sort) => Some(sort.attribute().ok_or(invalid("sort key"))?),
        None => None,
    };
    let status = match message.status {
        1 => TableStatus::Creating,
        2 => TableStatus::Active,
        3 => TableStatus::Deleting,
        4 => TableStatus::Updating,
        _ => return Err(invalid("status")),
    };
    if message.remains.is_some() && status != TableStatus::Deleting {
        return Err(invalid("remains"));
    }
    let remains = |it: Deleted| it.at.map(UnixMillis).map_or(Remains::Purged, Remains::Streams);
    let partition = message.partition_key.and_then(parts::KeyAttribute::attribute);
    let partition = partition.ok_or(invalid("partition key"))?;
    let settings = settings::settings(message.settings.unwrap_or_default());
    let settings = settings.ok_or(invalid("settings"))?;
    let hash_secret = HashSecret::from_bytes(array(KIND, "hash secret", &message.hash_secret)?);
    let streams: Option<Vec<Stream>> =
        message.streams.into_iter().map(parts::Stream::stream).collect();
    let is_in_order =
        |streams: &Vec<Stream>| streams.is_sorted_by(|one, next| one.enabled < next.enabled);
    let local = message.local_indexes.into_iter().map(indexes::LocalIndex::index);
    let global = message.global_indexes.into_iter().map(indexes::GlobalIndex::index);
    let index_of = message.index_of.map(|id| array(KIND, "indexed table", &id)).transpose()?;
    let replication = message.replication.map(|it| it.replication().ok_or(invalid("replicas")));
    let restored = message.restored.map(|it| it.restore().ok_or(invalid("restore")));
    Ok(TableDescription {
        id,
        name: message.name,
        version: DescriptionVersion::new(message.version),
        status,
        created: UnixMillis(message.created),
        key_schema: KeySchema { partition, sort },
        local_indexes: local.collect::<Option<_>>().ok_or(invalid("local index"))?,
        global_indexes: global.collect::<Option<_>>().ok_or(invalid("global index"))?,
        index_of: index_of.map(TableId::from_bytes),
        streams: streams.filter(is_in_order).ok_or(invalid("stream"))?,
        time_to_live: message.time_to_live.map(time_to_live).transpose()?,
        archiving: message.archiving.map(Into::into),
        loading: message.loading.map(|it| it.loading().ok_or(invalid("restore"))).transpose()?,
        restored: restored.transpose()?.map(Arc::new),
        replication: replication.transpose()?.map(Arc::new),
        remains: message.remains.map(remains),
        triggers: message.triggers.unwrap_or_default().triggers().ok_or(invalid("triggers"))?,
        unique_ids: message.unique_ids.map(DescriptionVersion::new),
        billing: parts::billing(message.provisioned),
        owner: match message.owner {
            None => TableOwner::Api,
            Some(parts::Owner { object: None }) => TableOwner::Retained,
            Some(parts::Owner { object: Some(object) }) if object.is_empty() => {
                return Err(invalid("owner"));
            }
            Some(parts::Owner { object: Some(object) }) => TableOwner::Object(object),
        },
        settings,
        history: parts::history(message.history.unwrap_or_default()),
        hash_secret,
    })
}

fn time_to_live(message: parts::TimeToLive) -> Result<TimeToLive, Error> {
    let parts::TimeToLive { attribute, enabled, changed, since } = message;
    if attribute.is_empty() {
        return Err(Error::Field { record: KIND, field: "time to live" });
    }
    Ok(TimeToLive {
        attribute,
        is_enabled: enabled,
        changed: UnixMillis(changed),
        since: DescriptionVersion::new(since),
    })
}

#[cfg(test)]
mod tests;
