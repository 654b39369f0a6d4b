//! What a request reads or writes, as far as routing and the cache need to know it.
//!
//! Only the node says whether a request is valid. What cannot be understood here counts as the worst that it could be.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::value::RawValue;
use stator_model::KeyHash;
use stator_operation::{ItemRequest, Kind, Operation, Request, query};
use stator_protocol::Target;

use crate::Call;
use crate::changes::{TableSlot, Topic};
use crate::map::Map;

/// Queries and statements of more bytes are not parsed: that would take much memory.
const PARSED_BYTES: usize = 512 << 10;

/// See the module.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Footprint {
    pub(crate) effect: Effect,
    pub(crate) parts: Vec<Part>,
    /// Whether it is about one partition key, so that one partition answers it.
    pub(crate) is_direct: bool,
    pub(crate) is_batch_get: bool,
    /// The generation of the map by which its hashes were made.
    pub(crate) generation: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Effect {
    /// It may be cached.
    EventualRead,
    /// It changes nothing, and is never cached.
    OtherRead,
    /// It changes its parts.
    Write,
    /// It may change anything.
    Unknown,
}

/// Items of one table.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Part {
    pub(crate) table: String,
    pub(crate) index: Option<String>,
    /// That of their partition key; `None`: they may have any.
    pub(crate) hash: Option<KeyHash>,
}

/// What is read of a request about one table, or of a part of a batch or transaction.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Members<'a> {
    table_name: Option<String>,
    consistent_read: Option<bool>,
    #[serde(borrow)]
    key: Option<&'a RawValue>,
    #[serde(borrow)]
    item: Option<&'a RawValue>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Batch<T> {
    request_items: BTreeMap<String, T>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Transaction<'a> {
    #[serde(borrow)]
    transact_items: Vec<Action<'a>>,
}

/// One write of a batch or transaction, under the name of its kind.
type Action<'a> = BTreeMap<String, Option<Members<'a>>>;

/// The name of the operation, if its answers can be cached.
pub(crate) fn cached_operation(target: &str) -> Option<&str> {
    let name = target.strip_prefix("DynamoDB_20120810.")?;
    matches!(name, "GetItem" | "Query" | "BatchGetItem" | "Scan").then_some(name)
}

impl Footprint {
    pub(crate) fn of(call: &Call, map: &Map) -> Self {
        let operation = Target::parse(Some(&call.target)).and_then(Operation::from_target).ok();
        let found = operation.and_then(|operation| parts(operation, &call.body, map));
        let unread =
            if operation.is_some_and(only_reads) { Effect::OtherRead } else { Effect::Unknown };
        let (effect, parts) = found.unwrap_or((unread, Vec::new()));
        let direct = [
            Operation::GetItem,
            Operation::Query,
            Operation::PutItem,
            Operation::UpdateItem,
            Operation::DeleteItem,
        ];
        Self {
            effect,
            parts,
            is_direct: operation.is_some_and(|operation| direct.contains(&operation)),
            is_batch_get: operation == Some(Operation::BatchGetItem),
            generation: map.generation(),
        }
    }

    /// The changes that end the answer to this read.
    pub(crate) fn read_topics(&self) -> Box<[Topic]> {
        self.parts.iter().flat_map(Part::read_topics).collect()
    }

    /// What changes with this write.
    pub(crate) fn written_topics(&self) -> impl Iterator<Item = Topic> {
        self.parts.iter().flat_map(|part| {
            let table = TableSlot::of(&part.table);
            [Topic::SomeItem(table), part.hash.map_or(Topic::AllItems(table), Topic::Key)]
        })
    }

    /// The transactions of its tables.
    pub(crate) fn transaction_topics(&self) -> impl Iterator<Item = Topic> {
        self.parts.iter().map(|part| Topic::Transaction(TableSlot::of(&part.table)))
    }

    /// The table for whose hit rate this read counts.
    pub(crate) fn table(&self) -> TableSlot {
        TableSlot::of(self.parts.first().map_or("", |part| &part.table))
    }
}

impl Part {
    pub(crate) fn read_topics(&self) -> [Topic; 2] {
        let table = TableSlot::of(&self.table);
        [self.hash.map_or(Topic::SomeItem(table), Topic::Key), Topic::AllItems(table)]
    }

    /// Any items of the table with this name or ARN.
    fn whole(given: &str) -> Self {
        let table = given.rsplit_once(":table/").map_or(given, |(_, name)| name).to_owned();
        Self { table, index: None, hash: None }
    }

    /// The item that these members name. It is not known which, if they have both a key and an item.
    fn item(table: &str, members: &Members<'_>, map: &Map) -> Self {
        let part = Self::whole(table);
        let item = members.key.xor(members.item);
        let hash = item.zip(map.table(&part.table)).and_then(|(item, table)| table.hash(item));
        Self { hash, ..part }
    }
}

fn only_reads(operation: Operation) -> bool {
    let spec = operation.spec();
    let looks = ["Describe", "List", "Get"].iter().any(|verb| spec.name.starts_with(verb));
    spec.kind == Kind::Read || (spec.kind == Kind::Control && looks)
}

#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "an operation that is not named here counts as the worst"
)]
fn parts(operation: Operation, body: &[u8], map: &Map) -> Option<(Effect, Vec<Part>)> {
    let read = |consistent| if consistent { Effect::OtherRead } else { Effect::EventualRead };
    let members = || serde_json::from_slice::<Members<'_>>(body).ok();
    let parsed = Some(body).filter(|body| body.len() <= PARSED_BYTES);
    Some(match operation {
        Operation::GetItem => {
            let members = members()?;
            let part = Part::item(members.table_name.as_ref()?, &members, map);
            (read(members.consistent_read == Some(true)), vec![part])
        }
        Operation::Query => {
            let input = query::Input::parse(parsed?).ok()?;
            let index = input.index().map(str::to_owned);
            let part = Part { index, ..Part::whole(input.table().name()) };
            let hash = map.table(&part.table).and_then(|table| table.hash_of_query(input));
            (read(members()?.consistent_read == Some(true)), vec![Part { hash, ..part }])
        }
        Operation::Scan => {
            let members = members()?;
            (read(members.consistent_read == Some(true)), vec![Part::whole(&members.table_name?)])
        }
        Operation::BatchGetItem => {
            let tables = serde_json::from_slice::<Batch<Members<'_>>>(parsed?).ok()?.request_items;
            let consistent = tables.values().any(|it| it.consistent_read == Some(true));
            (read(consistent), tables.keys().map(|table| Part::whole(table)).collect())
        }
        Operation::PutItem | Operation::UpdateItem | Operation::DeleteItem => {
            let members = members()?;
            (Effect::Write, vec![Part::item(members.table_name.as_ref()?, &members, map)])
        }
        Operation::BatchWriteItem => {
            let batch = serde_json::from_slice::<Batch<Vec<Action<'_>>>>(body).ok()?;
            let parts = batch.request_items.iter().flat_map(|(table, actions)| {
                let writes = actions.iter().flat_map(Action::values).flatten();
                writes.map(|members| Part::item(table, members, map))
            });
            (Effect::Write, parts.collect())
        }
        Operation::TransactWriteItems => {
            let actions = serde_json::from_slice::<Transaction<'_>>(body).ok()?.transact_items;
            let part = |it: &Members<'_>| Some(Part::item(it.table_name.as_ref()?, it, map));
            let parts = actions.iter().flat_map(Action::values).flatten().map(part);
            (Effect::Write, parts.collect::<Option<_>>()?)
        }
        _ if operation.spec().kind == Kind::Statement => {
            let request = Request::parse(operation, parsed?).ok()?;
            let Request::Items(ItemRequest::Statements(statements)) = request else { return None };
            let tables = statements.written_tables();
            let effect = if tables.is_empty() { Effect::OtherRead } else { Effect::Write };
            (effect, tables.into_iter().map(|table| Part::whole(table.name())).collect())
        }
        _ => return None,
    })
}

#[cfg(test)]
mod tests;
