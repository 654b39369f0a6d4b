//! What the application of a pod asks its sidecar for, and what it makes of the answers.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::{Value, json};
use stator_sidecar::{Call, Served, Sidecar};

use super::link::Link;
use crate::invariants::sidecars::{Item, Kind, NAME};
use crate::random::Random;
use crate::violation::{Verdict, ensure};

pub(super) const TABLE: &str = "counters";
/// Partition keys. Each has two items.
pub(super) const KEYS: u64 = 4;

/// A read. Those with another number ask for the same in other words.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Read {
    Get(Item, u64),
    Query(u64, u64),
    Batch(Item, Item),
    Scan,
}

/// See the module.
#[derive(Clone)]
pub(super) struct Application {
    pub(super) pod: usize,
    pub(super) sidecar: Arc<Sidecar<Link>>,
}

impl Read {
    /// One that has this item, in one of so many wordings.
    pub(super) fn draw(random: &mut Random, item: Item, wordings: u64) -> Self {
        let wording = random.below(wordings);
        match random.below(10) {
            0..5 => Self::Get(item, wording),
            5..7 => Self::Query(item.0, wording),
            7..9 => Self::Batch(item, ((item.0 + 1 + random.below(KEYS - 1)) % KEYS, 0)),
            _ => Self::Scan,
        }
    }

    fn items(self) -> Vec<Item> {
        match self {
            Self::Get(item, _) => vec![item],
            Self::Query(key, _) => vec![(key, 0), (key, 1)],
            Self::Batch(one, other) => vec![one, other],
            Self::Scan => (0..KEYS).flat_map(|key| [(key, 0), (key, 1)]).collect(),
        }
    }

    fn request(self, consistent: bool) -> (&'static str, Value) {
        match self {
            Self::Get(item, wording) => {
                let projection = format!("k, s, n, absent{wording}");
                let body = json!({"TableName": TABLE, "ConsistentRead": consistent, "Key": key(item), "ProjectionExpression": projection});
                ("GetItem", body)
            }
            Self::Query(key, wording) => {
                let name = format!(":k{wording}");
                let body = json!({
                    "TableName": TABLE,
                    "ConsistentRead": consistent,
                    "KeyConditionExpression": format!("k = {name}"),
                    "ExpressionAttributeValues": {name: number(key)},
                });
                ("Query", body)
            }
            Self::Batch(one, other) => {
                let keys = json!({"Keys": [key(one), key(other)], "ConsistentRead": consistent});
                ("BatchGetItem", json!({"RequestItems": {TABLE: keys}}))
            }
            Self::Scan => ("Scan", json!({"TableName": TABLE, "ConsistentRead": consistent})),
        }
    }
}

impl Application {
    pub(super) async fn create_table(self) -> Verdict {
        let body = json!({
            "TableName": TABLE,
            "BillingMode": "PAY_PER_REQUEST",
            "KeySchema": [{"AttributeName": "k", "KeyType": "HASH"}, {"AttributeName": "s", "KeyType": "RANGE"}],
            "AttributeDefinitions": [{"AttributeName": "k", "AttributeType": "N"}, {"AttributeName": "s", "AttributeType": "N"}],
        });
        self.ask(("CreateTable", body)).await;
        Ok(())
    }

    /// Adds one to each of these items: to several by a transaction.
    pub(super) async fn write(self, items: Vec<Item>) -> Verdict {
        let wire = &self.sidecar.environment().wire;
        let update = |item: &Item| json!({"TableName": TABLE, "Key": key(*item), "UpdateExpression": "ADD n :one", "ExpressionAttributeValues": {":one": number(1)}});
        let request = match &items[..] {
            [item] => {
                let mut body = update(item);
                body.as_object_mut()
                    .into_iter()
                    .for_each(|it| _ = it.insert("ReturnValues".to_owned(), json!("ALL_NEW")));
                ("UpdateItem", body)
            }
            all => {
                let actions: Vec<_> =
                    all.iter().map(|item| json!({"Update": update(item)})).collect();
                ("TransactWriteItems", json!({"TransactItems": actions}))
            }
        };
        let least: Vec<u64> = items.iter().map(|item| wire.model().begin_write(*item)).collect();
        let (Served { answer, .. }, body) = self.ask(request).await;
        let (time, mut model) = (wire.time(), wire.model());
        let is_refused = answer.status == 400 || body.to_string().contains("Nothing was changed");
        model.figures.acknowledged += u64::from(answer.status == 200);
        for (item, least) in items.into_iter().zip(least) {
            let returned = body.get("Attributes").and_then(counter).map(|(_, value)| value);
            ensure(returned.is_none_or(|value| value >= least), NAME, || {
                format!("{item:?} has lost a write: {body}")
            })?;
            if answer.status == 200 {
                model.acknowledged((self.pod, item), returned.unwrap_or(least), time);
            } else if is_refused {
                model.refused(item);
            }
        }
        Ok(())
    }

    pub(super) async fn read(self, read: Read, kind: Kind) -> Verdict {
        let wire = &self.sidecar.environment().wire;
        let kind = if matches!(read, Read::Batch(..)) && kind != Kind::Consistent {
            Kind::Batch
        } else {
            kind
        };
        let (time, was_healed) = (wire.time(), wire.is_healed());
        let asked = wire.model().begin_read(self.pod, &read.items(), kind, time);
        let (served, body) = self.ask(read.request(kind == Kind::Consistent)).await;
        let is_partial = body.get("LastEvaluatedKey").is_some()
            || body.pointer("/UnprocessedKeys/counters").is_some();
        if served.answer.status != 200 || is_partial {
            return ensure(kind != Kind::Settled || !was_healed, NAME, || {
                format!("{read:?} fails although all is well: {body}")
            });
        }
        let list = body
            .get("Items")
            .or_else(|| body.pointer("/Responses/counters"))
            .and_then(Value::as_array);
        let items: Vec<_> =
            list.into_iter().flatten().chain(body.get("Item")).filter_map(counter).collect();
        let found: BTreeMap<Item, u64> = items.iter().copied().collect();
        let is_asked_for =
            found.len() == items.len() && found.keys().all(|item| read.items().contains(item));
        ensure(is_asked_for, NAME, || format!("{read:?} gets {body}"))?;
        let time = wire.time();
        wire.model().read(&asked, &served, &found, time)
    }

    async fn ask(&self, (operation, body): (&str, Value)) -> (Served, Value) {
        let (wire, pod, body) = (&self.sidecar.environment().wire, self.pod, body.to_string());
        let (began, target, region) =
            (wire.time(), format!("DynamoDB_20120810.{operation}"), "local".to_owned());
        let served = match self.sidecar.hit(&target, &region, body.as_bytes()) {
            Some(hit) => hit,
            None => {
                self.sidecar
                    .answer(Call { target, region, headers: Vec::new(), body: body.clone().into() })
                    .await
            }
        };
        let (text, source) = (String::from_utf8_lossy(&served.answer.body), served.source);
        wire.trace(format!("pod {pod} asked at {began} ms {operation} {body}: {source:?} {text}"));
        let body = serde_json::from_str(&text).unwrap_or_default();
        (served, body)
    }
}

fn number(value: u64) -> Value {
    json!({"N": value.to_string()})
}

fn key((partition, sort): Item) -> Value {
    json!({"k": number(partition), "s": number(sort)})
}

fn counter(item: &Value) -> Option<(Item, u64)> {
    let number = |name: &str| item.get(name)?.get("N")?.as_str()?.parse().ok();
    Some(((number("k")?, number("s")?), number("n")?))
}
