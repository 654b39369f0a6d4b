//! A table of one region as its clients see it. Its items have a key `k` and a value `v`, both texts.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::error::ProvideErrorMetadata;
use aws_sdk_dynamodb::operation::put_item::builders::PutItemFluentBuilder;
use aws_sdk_dynamodb::types::{AttributeValue, ReplicaStatus, TableDescription, TableStatus};
use serde_json::{Value, json};

use super::{LIMIT, REGIONS};
use crate::client::{KeyAttribute, make_table, status};
use crate::tap::with_body;
use crate::wait::until_ok;

/// Values by their keys.
pub type Items = BTreeMap<String, String>;
/// The code and the text of an error, with `: ` between them.
pub type Refusal = String;

/// These keys with these values.
pub fn items(pairs: &[(&str, &str)]) -> Items {
    pairs.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()
}

/// An error of the SDK as a [`Refusal`].
pub fn refusal(error: impl ProvideErrorMetadata + Debug) -> Refusal {
    match error.code() {
        Some(code) => format!("{code}: {}", error.message().unwrap_or_default()),
        None => format!("{error:?}"),
    }
}

fn text(text: &str) -> AttributeValue {
    AttributeValue::S(text.to_owned())
}

/// See the module. Methods that return no error panic if their request fails.
#[derive(Clone, Debug)]
pub struct Table {
    /// A client of its region.
    pub client: Client,
    /// Its name.
    pub name: String,
}

impl Table {
    /// Creates it, and waits until it is ACTIVE.
    pub async fn create(&self) {
        make_table(&self.client, &self.name, KeyAttribute::new("k", 'S'), None).await;
    }

    /// Deletes it, and waits until it is gone.
    pub async fn destroy(&self) {
        self.client.delete_table().table_name(&self.name).send().await.expect("it can be deleted");
        self.until_gone().await;
    }

    /// Waits until it is gone.
    pub async fn until_gone(&self) {
        until_ok(LIMIT, async || match status(&self.client, &self.name).await {
            Some(status) => Err(format!("{} is {status}", self.name)),
            None => Ok(()),
        })
        .await;
    }

    /// The request that puts an item.
    pub fn putting(&self, key: &str, value: &str) -> PutItemFluentBuilder {
        self.client.put_item().table_name(&self.name).item("k", text(key)).item("v", text(value))
    }

    /// Puts an item.
    pub async fn put(&self, key: &str, value: &str) {
        self.putting(key, value).send().await.expect("it is stored");
    }

    /// Deletes an item.
    pub async fn delete(&self, key: &str) {
        self.write(key, None).await.expect("it is deleted");
    }

    /// Puts an item, or deletes it.
    pub(super) async fn write(&self, key: &str, value: Option<&str>) -> Result<(), Refusal> {
        let Some(value) = value else {
            let delete = self.client.delete_item().table_name(&self.name).key("k", text(key));
            return delete.send().await.map(drop).map_err(refusal);
        };
        self.putting(key, value).send().await.map(drop).map_err(refusal)
    }

    /// All its items, or those of a global index.
    ///
    /// # Errors
    /// Those of Scan.
    pub async fn scan(&self, index: Option<&str>) -> Result<Items, Refusal> {
        let scan = self.client.scan().table_name(&self.name).consistent_read(index.is_none());
        let pages = scan.set_index_name(index.map(str::to_owned)).into_paginator().items().send();
        let found = pages.collect::<Result<Vec<_>, _>>().await.map_err(refusal)?;
        let of = |value: &AttributeValue| value.as_s().expect("it is a text").clone();
        Ok(found.iter().map(|item| (of(&item["k"]), of(&item["v"]))).collect())
    }

    /// All its items.
    pub async fn items(&self) -> Items {
        self.scan(None).await.expect("they can be read")
    }

    /// Waits until it has these items, and no others.
    pub async fn until_items(&self, wanted: &Items) {
        until_ok(LIMIT, async || same(&self.scan(None).await?, wanted)).await;
    }

    /// What DescribeTable answers.
    pub async fn describe(&self) -> TableDescription {
        self.try_describe().await.expect("it is there")
    }

    async fn try_describe(&self) -> Result<TableDescription, Refusal> {
        let answer = self.client.describe_table().table_name(&self.name).send().await;
        Ok(answer.map_err(refusal)?.table.expect("it is described"))
    }

    /// Waits until it is ACTIVE, and described so.
    pub async fn until_described(&self, is_so: impl Fn(&TableDescription) -> bool) {
        until_ok(LIMIT, async || {
            let table = self.try_describe().await?;
            let is_done = table.table_status == Some(TableStatus::Active) && is_so(&table);
            is_done.then_some(()).ok_or_else(|| format!("{table:?}"))
        })
        .await;
    }

    /// Waits until it is ACTIVE and has replicas in these other regions, which are ACTIVE too.
    pub async fn until_replicas(&self, regions: &[usize]) {
        let wanted: BTreeSet<_> = regions.iter().map(|at| Some(REGIONS[*at])).collect();
        self.until_described(|table| {
            let all = || table.replicas().iter();
            all().all(|it| it.replica_status == Some(ReplicaStatus::Active))
                && all().map(|it| it.region_name()).collect::<BTreeSet<_>>() == wanted
        })
        .await;
    }

    /// UpdateTable with these members.
    ///
    /// # Errors
    /// Those of the operation.
    pub async fn update(&self, mut members: Value) -> Result<(), Refusal> {
        members["TableName"] = json!(self.name);
        let client = with_body(&self.client, members);
        client.update_table().table_name(&self.name).send().await.map(drop).map_err(refusal)
    }

    /// UpdateTable with one action, `Create` or `Delete`, for the replica of a region.
    ///
    /// # Errors
    /// Those of the operation.
    pub async fn update_replica(&self, action: &str, region: usize) -> Result<(), Refusal> {
        self.update(json!({"ReplicaUpdates": [{action: {"RegionName": REGIONS[region]}}]})).await
    }

    /// Asks for a replica in a region.
    pub async fn add(&self, region: usize) {
        self.update_replica("Create", region).await.expect("a replica can be created");
    }

    /// Asks that the replica in a region is deleted.
    pub async fn remove(&self, region: usize) {
        self.update_replica("Delete", region).await.expect("a replica can be deleted");
    }
}

/// Names the first key at which two sets of items differ.
pub(super) fn same(found: &Items, wanted: &Items) -> Result<(), String> {
    let key = found.keys().chain(wanted.keys()).find(|key| found.get(*key) != wanted.get(*key));
    key.map_or(Ok(()), |key| {
        Err(format!("{key} is {:?}, not {:?}", found.get(key), wanted.get(key)))
    })
}
