//! Clients in all regions write the same few keys.

use std::sync::Arc;

use serde_json::{Value, json};
use stator_coordinator::Environment as _;
use stator_model::TableDescription;
use stator_operation::{Operation, Request};
use stator_protocol::ApiError;

use super::{Report, Run, TABLE};
use crate::content::{KeyKind, KeyNumber, UNTIL};
use crate::environment::Surroundings;
use crate::flight::{self, OwnTask, Purpose};
use crate::invariants::regions::{Acknowledged, NUMBER};

/// Requests of clients that are under way in a region, at most.
const AT_ONCE: usize = 6;
/// Keys of the table, those that are seldom written included.
const ALL_KEYS: u64 = 60;

/// What a write makes of its key.
#[derive(Clone, Copy, Debug)]
enum Deed {
    /// An item with this number. Those of number 0 are all the same.
    Put(u64),
    /// Likewise one that has expired.
    PutExpired(u64),
    /// The item gets this number, and does not expire.
    Update(u64),
    Delete,
}

impl Deed {
    /// The number of the item that it leaves.
    const fn number(self) -> Option<u64> {
        match self {
            Self::Put(number) | Self::PutExpired(number) | Self::Update(number) => Some(number),
            Self::Delete => None,
        }
    }

    /// Its operation, what a transaction calls that, and the body of both.
    fn request(self, kind: KeyKind, key: KeyNumber) -> (Operation, &'static str, Value) {
        let key = kind.attributes(key);
        let put = |number: u64, until: Option<&str>| {
            let mut item = key.as_object().cloned().unwrap_or_default();
            item.insert(NUMBER.to_owned(), json!({ "N": number.to_string() }));
            item.insert("turn".to_owned(), json!({ "S": format!("turn-{}", number % 3) }));
            item.extend(until.map(|until| (UNTIL.to_owned(), json!({ "N": until }))));
            (Operation::PutItem, "Put", json!({ "TableName": TABLE, "Item": item }))
        };
        match self {
            Self::Put(number) => put(number, None),
            Self::PutExpired(number) => put(number, Some("1650000000")),
            Self::Update(number) => {
                let body = json!({
                    "TableName": TABLE,
                    "Key": key,
                    "UpdateExpression": "SET #number = :number ADD hits :number REMOVE #until",
                    "ExpressionAttributeNames": { "#number": NUMBER, "#until": UNTIL },
                    "ExpressionAttributeValues": { ":number": { "N": number.to_string() } },
                });
                (Operation::UpdateItem, "Update", body)
            }
            Self::Delete => {
                (Operation::DeleteItem, "Delete", json!({ "TableName": TABLE, "Key": key }))
            }
        }
    }
}

impl Run<'_> {
    /// A client writes. Now and then clients of all regions write one key at the same time, or one region writes it again and again.
    pub(super) fn write(&mut self) {
        let (count, key) = (self.regions.len(), self.draw_key());
        let one = self.random.place(count);
        let places = match self.random.below(8) {
            0 | 1 => (0..count).collect(),
            2 => vec![one; 3],
            _ => vec![one],
        };
        for at in places {
            let mut deeds = vec![(KeyNumber(key), self.draw_deed())];
            if self.random.chance(1, 10) {
                deeds.push((KeyNumber((key + 1) % self.plan.keys), self.draw_deed()));
            }
            self.begin_write(at, deeds);
        }
    }

    /// The next write of a busy key hides that one was lost. So some go to other keys, most of all before a region joins or is lost.
    fn draw_key(&mut self) -> u64 {
        let waits = self.tables().any(|it| it.replication.as_ref().is_some_and(|it| it.is_open));
        let is_quiet = self.random.chance(1, if waits || self.loss.is_some() { 2 } else { 10 });
        self.random.below(if is_quiet { ALL_KEYS } else { self.plan.keys })
    }

    fn draw_deed(&mut self) -> Deed {
        self.writes += 1;
        let deeds = [
            (Deed::Put(self.writes), 30),
            (Deed::Put(0), 20),
            (Deed::PutExpired(self.writes), 10),
            (Deed::Update(self.writes), 20),
            (Deed::Delete, self.plan.erases),
        ];
        self.random.weighted(&deeds).unwrap_or(Deed::Delete)
    }

    fn begin_write(&mut self, at: usize, deeds: Vec<(KeyNumber, Deed)>) {
        // A table that is to wait for another region has to be empty until it does.
        let is_new =
            |table: Arc<TableDescription>| table.replication.is_none() && self.tables().count() > 1;
        if self.table(at).is_none_or(is_new) {
            return;
        }
        let (kind, called) = (self.plan.kind, self.model.moment());
        let Some(region) = self.regions.get_mut(at) else { return };
        if region.world.as_ref().is_some_and(|world| world.tasks(Purpose::Client) >= AT_ONCE) {
            return;
        }
        let port = Arc::clone(&region.port);
        let write = |here: Arc<Surroundings>| async move {
            let before = table_of(&here);
            let answer = call(&here, request(kind, &deeds)).await;
            port.report(Report::Line(format!(
                "{deeds:?} gets {:?}",
                answer.as_ref().map_err(ApiError::code)
            )));
            let tables = before.zip(table_of(&here)).filter(|(one, other)| one.id == other.id);
            if let Some((before, after)) = tables.filter(|_| answer.is_ok()) {
                let (table, versions) = (before.id, before.version..=after.version);
                let writes = deeds.iter().map(|(key, deed)| (*key, deed.number())).collect();
                port.report(Report::Acknowledged(Acknowledged { table, versions, called, writes }));
            }
            false
        };
        region.begin(|here| OwnTask::new(Purpose::Client, write(here)));
    }
}

/// Several deeds are a transaction.
fn request(kind: KeyKind, deeds: &[(KeyNumber, Deed)]) -> (Operation, Value) {
    if let [(key, deed)] = deeds {
        let (operation, _, body) = deed.request(kind, *key);
        return (operation, body);
    }
    let actions = deeds.iter().map(|(key, deed)| deed.request(kind, *key));
    let actions: Vec<Value> = actions.map(|(_, name, body)| json!({ name: body })).collect();
    (Operation::TransactWriteItems, json!({ "TransactItems": actions }))
}

/// The table, as a node knows it.
pub(super) fn table_of(here: &Surroundings) -> Option<Arc<TableDescription>> {
    here.view(|picture| picture.catalog.table_by_name(TABLE).cloned())
}

/// Has a node answer a request of the API.
pub(super) async fn call(
    here: &Arc<Surroundings>,
    (operation, body): (Operation, Value),
) -> Result<(), ApiError> {
    let body = body.to_string().into_bytes();
    let request = Request::parse(operation, &body).expect("clients ask for nothing invalid");
    flight::answer(Arc::clone(here), request, (operation, body)).await.map(drop)
}
