//! BatchGetItem, key by key: batches that differ share the items that they have in common, and a node is asked for the rest.
//!
//! That takes a map of each table, and a batch that asks for whole items and for no capacity. Any other is cached as a whole.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use stator_model::KeyHash;

use crate::cache::{Entry, Found};
use crate::digest::Digest;
use crate::footprint::{Footprint, Part};
use crate::keys::key_of;
use crate::map::Map;
use crate::{Answer, Call, Environment, Served, Sidecar, Source, State};

/// The most keys that a batch may have.
const KEYS: usize = 100;
/// Longer items are not kept by themselves, and longer answers are not taken apart.
const ITEM_BYTES: usize = 64 << 10;
const ANSWER_BYTES: usize = 1 << 20;

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
struct Request<'a> {
    #[serde(borrow)]
    request_items: BTreeMap<&'a str, Keys<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    return_consumed_capacity: Option<NoCapacity>,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
struct Keys<'a> {
    #[serde(borrow)]
    keys: Vec<&'a RawValue>,
    #[serde(skip_serializing_if = "Option::is_none")]
    consistent_read: Option<bool>,
}

#[derive(Serialize, Deserialize)]
enum NoCapacity {
    #[serde(rename = "NONE")]
    None,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
struct Response<'a> {
    #[serde(borrow)]
    responses: BTreeMap<&'a str, Vec<&'a RawValue>>,
    #[serde(borrow)]
    unprocessed_keys: BTreeMap<&'a str, &'a RawValue>,
}

/// A batch of which the cache has some keys.
struct Split {
    /// With the names of their tables. The answer for a missing item is empty.
    found: Vec<(String, Served)>,
    /// The body of a request for the others.
    rest: Option<Bytes>,
}

impl<E: Environment> Sidecar<E> {
    pub(crate) async fn read_batch(
        self: &Arc<Self>,
        call: Call,
        key: Digest,
        footprint: Footprint,
    ) -> Served {
        match self.read_by_key(&call).await {
            Some(served) => served,
            None => self.read_for_cache(call, key, footprint).await,
        }
    }

    /// `None` if it is to be read as a whole.
    async fn read_by_key(self: &Arc<Self>, call: &Call) -> Option<Served> {
        let Split { found, rest } = self.split(call)?;
        let Some(body) = rest else { return join(&found, None) };
        let key = self.key(&call.target, &call.region, &body)?;
        let rest = Call { body, ..call.clone() };
        let footprint = Footprint::of(&rest, &self.lock().map);
        let fetched = self.read_for_cache(rest, key, footprint).await;
        if fetched.answer.status == 200 { join(&found, Some(&fetched)) } else { Some(fetched) }
    }

    /// `None` if the cache has none of its keys, or if it is not taken apart.
    fn split(&self, call: &Call) -> Option<Split> {
        let (state, now) = (self.lock(), self.environment.now());
        let mut request: Request<'_> = serde_json::from_slice(&call.body).ok()?;
        let mut keys = self.keys_of(&request, &call.region, &state.map)?.into_iter();
        let mut found = Vec::new();
        request.request_items.retain(|table, wanted| {
            wanted.keys.retain(|_| {
                let entry = keys.next().and_then(|(key, _)| state.find(key, now));
                let Some(Found::Fresh(entry)) = entry else { return true };
                found.push(((*table).to_owned(), entry.serve(Source::Hit, now)));
                false
            });
            !wanted.keys.is_empty()
        });
        let rest = match request.request_items.is_empty() {
            true => None,
            false => Some(serde_json::to_vec(&request).ok()?.into()),
        };
        (!found.is_empty()).then_some(Split { found, rest })
    }

    /// Keeps each item of the answer to a batch for itself, and that the others are missing.
    pub(crate) fn keep_items(&self, state: &mut State, call: &Call, whole: &Entry) -> Option<()> {
        let body = Some(&whole.answer.body).filter(|body| body.len() <= ANSWER_BYTES)?;
        let response: Response<'_> = serde_json::from_slice(body).ok()?;
        let request = serde_json::from_slice(&call.body)
            .ok()
            .filter(|_| response.unprocessed_keys.is_empty())?;
        let mut items = BTreeMap::new();
        for (table, item) in pairs(&response.responses, |items| items) {
            let (key, _, _) = self.key_of(item, (&call.region, table), &state.map)?;
            items.insert(key, item.get());
        }
        for (key, part) in self.keys_of(&request, &call.region, &state.map)? {
            let item = items.get(&key).copied().unwrap_or_default();
            if item.len() <= ITEM_BYTES {
                let answer = Arc::new(Answer::new(200, Bytes::copy_from_slice(item.as_bytes())));
                let topics = part.read_topics().into();
                state.cache.keep(key, Entry { answer, topics, watch: None, ..*whole });
            }
        }
        Some(())
    }

    /// All its keys, in order; `None` if a node would refuse them.
    fn keys_of(
        &self,
        request: &Request<'_>,
        region: &str,
        map: &Map,
    ) -> Option<Vec<(Digest, Part)>> {
        let keys = pairs(&request.request_items, |wanted| &wanted.keys).map(|(table, key)| {
            let (key, hash, has_more) = self.key_of(key, (region, table), map)?;
            (!has_more)
                .then(|| (key, Part { table: table.to_owned(), index: None, hash: Some(hash) }))
        });
        let keys: Vec<_> = keys.take(KEYS + 1).collect::<Option<_>>()?;
        let distinct = keys.iter().map(|(key, _)| key).collect::<BTreeSet<_>>().len();
        let has_keys = request.request_items.values().all(|wanted| !wanted.keys.is_empty());
        (has_keys && distinct == keys.len() && distinct <= KEYS).then_some(keys)
    }

    /// What the cache knows an item by, its hash, and whether it has more attributes than its key.
    fn key_of(
        &self,
        item: &RawValue,
        (region, name): (&str, &str),
        map: &Map,
    ) -> Option<(Digest, KeyHash, bool)> {
        let table = map.table(name)?;
        let key = key_of(item, &table.keys)?;
        let location = table.keys.place(&key.attributes, &table.secret)?;
        Some((self.digester.of_item(region, name, &location), KeyHash::at(&location), key.has_more))
    }
}

/// Each item or key with the name of its table.
fn pairs<'a, 'b, T>(
    tables: &'b BTreeMap<&'a str, T>,
    items: fn(&T) -> &Vec<&'a RawValue>,
) -> impl Iterator<Item = (&'a str, &'a RawValue)> + use<'a, 'b, T> {
    tables.iter().flat_map(move |(table, all)| items(all).iter().map(|item| (*table, *item)))
}

/// One answer of what the cache has and what was fetched; `None` if that is not understood.
fn join(found: &[(String, Served)], fetched: Option<&Served>) -> Option<Served> {
    let mut response = match fetched {
        Some(fetched) => serde_json::from_slice(&fetched.answer.body).ok()?,
        None => Response::default(),
    };
    let mut oldest = Duration::ZERO;
    for (table, Served { answer, source }) in found {
        let items = response.responses.entry(table).or_default();
        if !answer.body.is_empty() {
            items.push(serde_json::from_slice(&answer.body).ok()?);
        }
        oldest = oldest.max(source.age().unwrap_or_default());
    }
    let answer = Answer::new(200, serde_json::to_vec(&response).ok()?.into());
    let request_id = fetched.and_then(|fetched| fetched.answer.request_id.clone());
    let source = fetched.map_or(Source::Hit(oldest), |fetched| fetched.source);
    Some(Served { answer: Arc::new(Answer { request_id, ..answer }), source })
}
