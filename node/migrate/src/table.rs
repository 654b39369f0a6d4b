//! A table on one side, and batches of its items.

use std::collections::{BTreeMap, HashMap};

use aws_sdk_dynamodb::types::{
    ConsumedCapacity, DeleteRequest, KeysAndAttributes, PutRequest, ReturnConsumedCapacity,
    TableDescription, WriteRequest,
};
use futures_util::{StreamExt, TryStreamExt, stream};
use stator_model::Item;

use crate::error::{Error, Result};
use crate::pace::Pace;
use crate::side::{Backoff, Side};
use crate::values::{SdkItem, from_table, to_sdk};

const WRITE_BATCH: usize = 25;
const READ_BATCH: usize = 100;
/// Batches that one caller has on their way.
const WRITES_AT_ONCE: usize = 8;

#[derive(Clone)]
pub(crate) struct Table {
    pub(crate) side: Side,
    pub(crate) name: String,
    /// As it was when the table was opened.
    pub(crate) description: TableDescription,
}

/// Two tables, in the direction in which items move.
#[derive(Clone)]
pub(crate) struct Pair {
    pub(crate) source: Table,
    pub(crate) target: Table,
}

impl Pair {
    pub(crate) fn reversed(self) -> Self {
        Self { source: self.target, target: self.source }
    }
}

impl Table {
    pub(crate) async fn find(side: &Side, name: &str) -> Result<Option<Self>> {
        match side
            .call("DescribeTable", || side.tables.describe_table().table_name(name).send())
            .await
        {
            Err(error) if error.is("ResourceNotFoundException") => Ok(None),
            answer => Ok(answer?.table.map(|description| Self {
                side: side.clone(),
                name: name.to_owned(),
                description,
            })),
        }
    }

    pub(crate) async fn open(side: &Side, name: &str) -> Result<Self> {
        Self::find(side, name).await?.ok_or_else(|| Error::NoTable(side.name.clone()))
    }

    /// It differs for a table that was deleted and created again.
    pub(crate) fn identity(&self) -> String {
        let created = self.description.creation_date_time.map_or(0, |time| time.as_nanos());
        self.description.table_id.clone().unwrap_or_else(|| format!("{}-{created}", self.name))
    }

    pub(crate) fn estimated_items(&self) -> u64 {
        self.description.item_count.unwrap_or_default().unsigned_abs()
    }

    pub(crate) fn key_names(&self) -> impl Iterator<Item = &str> {
        self.description.key_schema().iter().map(|key| key.attribute_name())
    }

    pub(crate) fn key_of(&self, item: &Item) -> Item {
        let pairs =
            self.key_names().filter_map(|name| Some((name.to_owned(), item.get(name)?.clone())));
        pairs.collect::<BTreeMap<_, _>>().into()
    }

    /// Those of the items that exist, by their keys, read consistently.
    pub(crate) async fn get(
        &self,
        keys: &[Item],
        pace: Option<&Pace>,
    ) -> Result<HashMap<Item, Item>> {
        let mut found = HashMap::new();
        for batch in keys.chunks(READ_BATCH) {
            let mut left: Vec<_> = batch.iter().cloned().map(to_sdk).collect();
            let mut backoff = Backoff::default();
            loop {
                let wanted = KeysAndAttributes::builder()
                    .set_keys(Some(left))
                    .consistent_read(true)
                    .build()?;
                let request = self.side.tables.batch_get_item().request_items(&self.name, wanted);
                let request = request.return_consumed_capacity(ReturnConsumedCapacity::Total);
                let answer = self.side.call("BatchGetItem", || request.clone().send()).await?;
                if let Some(pace) = pace {
                    let units = answer
                        .consumed_capacity()
                        .iter()
                        .filter_map(ConsumedCapacity::capacity_units)
                        .sum();
                    pace.spend(units).await;
                }
                for item in answer.responses.unwrap_or_default().into_values().flatten() {
                    let item = from_table(item)?;
                    found.insert(self.key_of(&item), item);
                }
                left = answer
                    .unprocessed_keys
                    .unwrap_or_default()
                    .into_values()
                    .flat_map(|it| it.keys)
                    .collect();
                if left.is_empty() {
                    break;
                }
                backoff.wait().await;
            }
        }
        Ok(found)
    }

    /// The items must have different keys.
    pub(crate) async fn put(&self, items: Vec<SdkItem>) -> Result {
        self.write(items.into_iter().map(put_request).collect::<Result<_>>()?).await
    }

    /// Gives each key its item, or deletes it.
    pub(crate) async fn set(&self, items: HashMap<Item, Option<Item>>) -> Result {
        let request = |(key, item): (Item, Option<Item>)| match item {
            Some(item) => put_request(to_sdk(item)),
            None => {
                let delete = DeleteRequest::builder().set_key(Some(to_sdk(key))).build()?;
                Ok(WriteRequest::builder().delete_request(delete).build())
            }
        };
        self.write(items.into_iter().map(request).collect::<Result<_>>()?).await
    }

    async fn write(&self, requests: Vec<WriteRequest>) -> Result {
        let batches = stream::iter(requests).chunks(WRITE_BATCH).map(Ok);
        batches.try_for_each_concurrent(WRITES_AT_ONCE, |batch| self.write_batch(batch)).await
    }

    async fn write_batch(&self, mut left: Vec<WriteRequest>) -> Result {
        let mut backoff = Backoff::default();
        loop {
            let send = || {
                self.side.tables.batch_write_item().request_items(&self.name, left.clone()).send()
            };
            let answer = self.side.call("BatchWriteItem", send).await?;
            left = answer.unprocessed_items.unwrap_or_default().into_values().flatten().collect();
            if left.is_empty() {
                return Ok(());
            }
            backoff.wait().await;
        }
    }
}

fn put_request(item: SdkItem) -> Result<WriteRequest> {
    Ok(WriteRequest::builder()
        .put_request(PutRequest::builder().set_item(Some(item)).build()?)
        .build())
}
