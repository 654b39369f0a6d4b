//! Commands: the parts of the request that they were made of, to be validated again where they arrive.

use std::sync::Arc;

use bytes::Bytes;
use prost::Message;
use stator_catalog::Catalog;
use stator_expression::Condition;
use stator_expression::wire::{Program, Reader, Tables, Writer};
use stator_model::binary::BinaryItem;
use stator_model::{
    AttributeMap, DescriptionVersion, Expiry, Item, ItemView as _, Location, TableDescription,
    binary,
};

use super::merge::MergeMessage;
use super::transaction::{FinishMessage, PrepareMessage, RowMessage};
use super::{Error, table_id};
use crate::condition::Precondition;
use crate::delete_item::DeleteItem;
use crate::expire_item::ExpireItem;
use crate::local_index::LocalIndexes;
use crate::options::{ReturnItemCollectionMetrics, ReturnValues};
use crate::update_item::Form;
use crate::{
    ItemCommand, ReturnConsumedCapacity, TableReference, delete_item, keys, put_item, update_item,
};

#[derive(Clone, PartialEq, Message)]
pub(super) struct WriteMessage {
    #[prost(bytes = "bytes", tag = "1")]
    table: Bytes,
    #[prost(uint64, tag = "2")]
    version: u64,
    /// What the request calls the table.
    #[prost(string, tag = "3")]
    given: String,
    /// 0 nothing, 1 the total, 2 what each index took.
    #[prost(uint32, tag = "4")]
    capacity: u32,
    /// Whether the client asks about the item collection.
    #[prost(bool, tag = "5")]
    metrics: bool,
    #[prost(message, optional, tag = "6")]
    shared: Option<Tables>,
    #[prost(message, optional, tag = "7")]
    condition: Option<Program>,
    /// Whether the client wants to see the item for which the condition does not hold.
    #[prost(bool, tag = "8")]
    shows_item: bool,
    #[prost(oneof = "Kind", tags = "9, 10, 11, 12, 13, 14, 15, 17")]
    kind: Option<Kind>,
    /// The command is an action of a transaction, and is prepared.
    #[prost(message, optional, tag = "16")]
    prepare: Option<PrepareMessage>,
}

#[derive(Clone, PartialEq, prost::Oneof)]
enum Kind {
    #[prost(message, tag = "9")]
    Put(PutMessage),
    #[prost(message, tag = "10")]
    Update(UpdateMessage),
    #[prost(message, tag = "11")]
    Delete(DeleteMessage),
    #[prost(message, tag = "12")]
    Expire(ExpireMessage),
    #[prost(message, tag = "13")]
    Check(DeleteMessage),
    #[prost(message, tag = "14")]
    Finish(FinishMessage),
    #[prost(message, boxed, tag = "15")]
    Row(Box<RowMessage>),
    #[prost(message, tag = "17")]
    Merge(MergeMessage),
}

#[derive(Clone, PartialEq, Message)]
struct PutMessage {
    #[prost(bytes = "bytes", tag = "1")]
    item: Bytes,
    #[prost(bool, tag = "2")]
    return_old: bool,
    /// Whether a restore or an import puts it.
    #[prost(bool, tag = "3")]
    is_loaded: bool,
}

#[derive(Clone, PartialEq, Message)]
struct UpdateMessage {
    #[prost(bytes = "bytes", tag = "1")]
    key: Bytes,
    #[prost(message, optional, tag = "2")]
    update: Option<Program>,
    /// Whether the changes were written as AttributeUpdates, whose errors have other words.
    #[prost(bool, tag = "3")]
    legacy: bool,
    /// 0 NONE, 1 ALL_OLD, 2 UPDATED_OLD, 3 ALL_NEW, 4 UPDATED_NEW.
    #[prost(uint32, tag = "4")]
    return_values: u32,
}

#[derive(Clone, PartialEq, Message)]
struct DeleteMessage {
    #[prost(bytes = "bytes", tag = "1")]
    location: Bytes,
    #[prost(bool, tag = "2")]
    return_old: bool,
}

#[derive(Clone, PartialEq, Message)]
struct ExpireMessage {
    #[prost(bytes = "bytes", tag = "1")]
    location: Bytes,
    /// Seconds since 1970.
    #[prost(uint64, tag = "2")]
    entry: u64,
}

/// What a command says, to be sent.
pub(super) fn message(command: &ItemCommand) -> WriteMessage {
    let mut writer = Writer::default();
    let charge = command.charge();
    let condition = command.condition().filter(|_| !matches!(command, ItemCommand::Prepare(_)));
    let condition = condition.map(|condition| writer.condition(condition));
    let delete = |delete: &DeleteItem| DeleteMessage {
        location: Bytes::copy_from_slice(delete.location.as_bytes()),
        return_old: delete.return_old,
    };
    let kind = match command {
        ItemCommand::Prepare(prepare) => {
            return WriteMessage { prepare: Some(prepare.into()), ..message(prepare.action()) };
        }
        ItemCommand::Finish(finish) => Kind::Finish(finish.into()),
        ItemCommand::Row(row) => Kind::Row(Box::new(row.as_ref().into())),
        ItemCommand::Merge(merge) => Kind::Merge(merge.into()),
        ItemCommand::Put(put) => Kind::Put(PutMessage {
            item: put.item.bytes().clone(),
            return_old: put.return_old,
            is_loaded: put.is_loaded,
        }),
        ItemCommand::Update(update) => Kind::Update(UpdateMessage {
            key: attributes(&update.key),
            update: Some(writer.update(&update.update)),
            legacy: match update.form {
                Form::Expression => false,
                Form::AttributeUpdates => true,
            },
            return_values: return_values_number(update.return_values),
        }),
        ItemCommand::Delete(it) => Kind::Delete(delete(it)),
        ItemCommand::Check(it) => Kind::Check(delete(it)),
        ItemCommand::Expire(expire) => Kind::Expire(ExpireMessage {
            location: Bytes::copy_from_slice(expire.location.as_bytes()),
            entry: expire.entry.0,
        }),
    };
    WriteMessage {
        table: Bytes::copy_from_slice(command.table().as_bytes()),
        version: command.version().get(),
        given: charge.given().to_owned(),
        capacity: capacity_number(charge.wanted()),
        metrics: command.local_indexes().is_some_and(LocalIndexes::has_metrics),
        shared: Some(writer.finish()),
        condition,
        shows_item: command.precondition().is_some_and(Precondition::shows_item),
        kind: Some(kind),
        prepare: None,
    }
}

/// What a command asks for, without what depends on its table's description and without what its answer is to show. Rows of
/// transactions keep a hash of it: these bytes must stay the same in later versions.
pub(crate) fn meaning(command: &ItemCommand) -> Vec<u8> {
    let (table, metrics) = (Bytes::new(), false);
    WriteMessage { table, version: 0, capacity: 0, metrics, ..message(command) }.encode_to_vec()
}

fn attributes(attributes: &AttributeMap) -> Bytes {
    let mut bytes = Vec::with_capacity(attributes.size().0 as usize + 4 * attributes.len() + 8);
    attributes.put_binary(&mut bytes);
    bytes.into()
}

/// The command that a message says, validated as its request was.
pub(super) fn command(message: WriteMessage, catalog: &Catalog) -> Result<ItemCommand, Error> {
    let id = table_id(&message.table)?;
    let version = DescriptionVersion::new(message.version);
    let table = catalog.table(&id).filter(|table| table.version == version);
    let table = table.ok_or(Error::Stale(id))?;
    if let Some(Kind::Row(row)) = message.kind {
        return row.command(table);
    }
    let reader = Reader::new(message.shared.ok_or(Error::Field("shared"))?)?;
    let condition = message.condition.map(|program| reader.condition(&program)).transpose()?;
    let parts = Parts {
        reference: TableReference::of_items(Some(message.given))?,
        precondition: Precondition::showing(condition, message.shows_item),
        capacity: capacity(message.capacity)?,
        metrics: if message.metrics {
            ReturnItemCollectionMetrics::Size
        } else {
            ReturnItemCollectionMetrics::None
        },
    };
    let command = match message.kind.ok_or(Error::Field("kind"))? {
        Kind::Put(put) => parts.put(put, table)?,
        Kind::Update(update) => parts.update(update, &reader, table)?,
        Kind::Delete(delete) => ItemCommand::Delete(parts.delete(&delete, table)?),
        Kind::Check(check) => ItemCommand::Check(parts.delete(&check, table)?),
        Kind::Finish(finish) => finish.command(table)?,
        Kind::Merge(merge) => merge.command(table)?,
        Kind::Row(_) => return Err(Error::Field("kind")),
        Kind::Expire(ExpireMessage { location, entry }) => {
            let location = location_of(&location, table)?;
            ItemCommand::Expire(ExpireItem::new(table, location, Expiry(entry)))
        }
    };
    match message.prepare {
        Some(prepare) => prepare.command(command),
        None => Ok(command),
    }
}

/// What all commands have.
struct Parts {
    reference: TableReference,
    precondition: Precondition,
    capacity: ReturnConsumedCapacity,
    metrics: ReturnItemCollectionMetrics,
}

impl Parts {
    fn put(self, put: PutMessage, table: &Arc<TableDescription>) -> Result<ItemCommand, Error> {
        let item = request_attributes("item", put.item)?;
        let size = item.size();
        if !size.is_allowed() {
            return Err(Error::Field("size of the item"));
        }
        if put.is_loaded {
            table.loading.as_ref().ok_or(Error::Stale(table.id))?;
            let location = keys::of_item(&item, &table.key_schema)?.location(&table.hash_secret);
            let item = BinaryItem::new(&item, size);
            return Ok(ItemCommand::Put(put_item::PutItem::restored(table, location, item)));
        }
        let input = put_item::Input {
            table: self.reference,
            item,
            size,
            precondition: self.precondition,
            return_old: put.return_old,
            return_capacity: self.capacity,
            return_metrics: self.metrics,
        };
        Ok(ItemCommand::Put(input.validate(table)?))
    }

    fn update(
        self,
        update: UpdateMessage,
        reader: &Reader,
        table: &Arc<TableDescription>,
    ) -> Result<ItemCommand, Error> {
        let program = update.update.ok_or(Error::Field("update"))?;
        let input = update_item::Input {
            table: self.reference,
            key: request_attributes("key", update.key)?,
            update: reader.update(&program)?,
            form: if update.legacy { Form::AttributeUpdates } else { Form::Expression },
            precondition: self.precondition,
            return_values: return_values(update.return_values)?,
            return_capacity: self.capacity,
            return_metrics: self.metrics,
        };
        Ok(ItemCommand::Update(input.validate(table)?))
    }

    fn delete(
        self,
        delete: &DeleteMessage,
        table: &Arc<TableDescription>,
    ) -> Result<DeleteItem, Error> {
        let location = location_of(&delete.location, table)?;
        let key = table.key_schema.key_at(&location).ok_or(Error::Field("location"))?;
        let input = delete_item::Input {
            table: self.reference,
            key,
            precondition: self.precondition,
            return_old: delete.return_old,
            return_capacity: self.capacity,
            return_metrics: self.metrics,
        };
        Ok(input.validate(table)?)
    }
}

/// A location at which an item of this table can lie: its key is one, and has the hash that it says.
pub(super) fn location_of(bytes: &Bytes, table: &TableDescription) -> Result<Location, Error> {
    let location = Location::from_bytes(bytes.clone());
    let key = table.key_schema.key_at(&location).ok_or(Error::Field("location"))?;
    let own = keys::of_parameter(&key, &table.key_schema)?.location(&table.hash_secret);
    if own == location { Ok(location) } else { Err(Error::Field("location")) }
}

fn request_attributes(field: &'static str, bytes: Bytes) -> Result<Item, Error> {
    let item = binary::parse_attributes(bytes);
    let item = item.map_err(|source| Error::Attributes { field, source })?;
    item.check().map_err(|source| Error::Rule { field, source })?;
    Ok(item)
}

const fn capacity_number(wanted: ReturnConsumedCapacity) -> u32 {
    match wanted {
        ReturnConsumedCapacity::None => 0,
        ReturnConsumedCapacity::Total => 1,
        ReturnConsumedCapacity::Indexes => 2,
    }
}

const fn capacity(number: u32) -> Result<ReturnConsumedCapacity, Error> {
    match number {
        0 => Ok(ReturnConsumedCapacity::None),
        1 => Ok(ReturnConsumedCapacity::Total),
        2 => Ok(ReturnConsumedCapacity::Indexes),
        _ => Err(Error::Field("capacity")),
    }
}

const fn return_values_number(wanted: ReturnValues) -> u32 {
    match wanted {
        ReturnValues::None => 0,
        ReturnValues::AllOld => 1,
        ReturnValues::UpdatedOld => 2,
        ReturnValues::AllNew => 3,
        ReturnValues::UpdatedNew => 4,
    }
}

const fn return_values(number: u32) -> Result<ReturnValues, Error> {
    match number {
        0 => Ok(ReturnValues::None),
        1 => Ok(ReturnValues::AllOld),
        2 => Ok(ReturnValues::UpdatedOld),
        3 => Ok(ReturnValues::AllNew),
        4 => Ok(ReturnValues::UpdatedNew),
        _ => Err(Error::Field("return values")),
    }
}

impl ItemCommand {
    /// Whether it may take long to evaluate for a large item.
    pub fn asks_much(&self) -> bool {
        let has_many_changes = matches!(self.action(), Self::Update(update) if update_item::has_many_changes(&update.update));
        has_many_changes || self.precondition().is_some_and(Precondition::asks_much)
    }

    fn precondition(&self) -> Option<&Precondition> {
        match self {
            Self::Put(put) => Some(&put.precondition),
            Self::Update(update) => Some(&update.precondition),
            Self::Delete(it) | Self::Check(it) => Some(&it.precondition),
            Self::Prepare(prepare) => prepare.action().precondition(),
            Self::Expire(_) | Self::Finish(_) | Self::Row(_) | Self::Merge(_) => None,
        }
    }

    fn condition(&self) -> Option<&Condition> {
        self.precondition()?.condition()
    }

    /// Whether the client may be shown the item for which the condition does not hold.
    pub(super) fn shows_refused_item(&self) -> bool {
        self.condition().is_some() && self.precondition().is_some_and(Precondition::shows_item)
    }

    /// Whether the client wants attributes in the answer.
    pub(super) fn returns_attributes(&self) -> bool {
        match self {
            Self::Put(put) => put.return_old,
            Self::Update(update) => update.return_values != ReturnValues::None,
            Self::Delete(delete) => delete.return_old,
            Self::Expire(_) | Self::Row(_) => true,
            Self::Check(_) | Self::Prepare(_) | Self::Finish(_) | Self::Merge(_) => false,
        }
    }
}
