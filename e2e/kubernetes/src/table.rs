//! The requests that writers make.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::time::Duration;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::client::Waiters;
use aws_sdk_dynamodb::error::DisplayErrorContext;
use aws_sdk_dynamodb::operation::put_item::PutItemError;
use aws_sdk_dynamodb::operation::put_item::builders::PutItemFluentBuilder;
use aws_sdk_dynamodb::types::{
    AttributeDefinition, AttributeValue, BillingMode, KeySchemaElement, KeyType,
    ScalarAttributeType,
};

/// How long a table that is made may take to be there.
const PATIENCE: Duration = Duration::from_secs(60);

/// A table whose key is the text `id`. Its items have a `value`.
#[derive(Clone)]
pub(crate) struct Table {
    pub(crate) client: Client,
    pub(crate) name: String,
}

impl Table {
    /// Makes the table, and waits until it can be used.
    pub(crate) async fn make(&self) -> Result<(), String> {
        let id = AttributeDefinition::builder().attribute_name("id");
        let key = KeySchemaElement::builder().attribute_name("id").key_type(KeyType::Hash);
        let request = self.client.create_table().table_name(&self.name);
        let request = request.billing_mode(BillingMode::PayPerRequest);
        let request = request
            .attribute_definitions(id.attribute_type(ScalarAttributeType::S).build().map_err(text)?)
            .key_schema(key.build().map_err(text)?);
        request.send().await.map_err(text)?;
        let wait = self.client.wait_until_table_exists().table_name(&self.name);
        wait.wait(PATIENCE).await.map(drop).map_err(text)
    }

    /// Deletes the table.
    pub(crate) async fn delete(&self) -> Result<(), String> {
        self.client.delete_table().table_name(&self.name).send().await.map(drop).map_err(text)
    }

    /// The number of its items and a hash of them, in whatever order they are scanned. A `census` begins with how many are `own/WRITER/…`, and
    /// of how many writers.
    pub(crate) async fn digest(&self, census: bool) -> Result<String, String> {
        let scan = self.client.scan().table_name(&self.name).consistent_read(true);
        let items = scan.into_paginator().items().send().try_collect().await.map_err(text)?;
        let count = items.len();
        let ids = items.iter().filter_map(|item| item.get("id")?.as_s().ok());
        let own: Vec<&str> =
            ids.filter_map(|id| id.strip_prefix("own/")?.split('/').next()).collect();
        let census = census
            .then(|| format!("own={} writers={} ", own.len(), BTreeSet::from_iter(&own).len()));
        let items = items.into_iter().map(|item| format!("{:?}", BTreeMap::from_iter(item)));
        let hash = BuildHasherDefault::<DefaultHasher>::new().hash_one(BTreeSet::from_iter(items));
        Ok(format!("{}items={count} digest={hash:016x}", census.unwrap_or_default()))
    }

    /// The ARN of its stream.
    pub(crate) async fn stream(&self) -> Result<String, String> {
        let described = self.client.describe_table().table_name(&self.name).send().await;
        let stream = described.map_err(text)?.table.and_then(|table| table.latest_stream_arn);
        stream.ok_or_else(|| format!("{} has no stream", self.name))
    }

    pub(crate) async fn put(&self, id: &str, value: u64) -> Result<(), String> {
        self.put_item(id, value).send().await.map(drop).map_err(text)
    }

    pub(crate) async fn remove(&self, id: &str) -> Result<(), String> {
        let request = self.client.delete_item().table_name(&self.name);
        request.key("id", AttributeValue::S(id.to_owned())).send().await.map(drop).map_err(text)
    }

    /// Puts an item in the place of one with this value, or of none. Whether it was so.
    pub(crate) async fn replace(
        &self,
        id: &str,
        before: Option<u64>,
        after: u64,
    ) -> Result<bool, String> {
        let request = self.put_item(id, after).expression_attribute_names("#value", "value");
        let request = match before {
            None => request.condition_expression("attribute_not_exists(#value)"),
            Some(before) => request
                .condition_expression("#value = :before")
                .expression_attribute_values(":before", number(before)),
        };
        match request.send().await {
            Ok(_) => Ok(true),
            Err(error) if error.as_service_error().is_some_and(is_refusal) => Ok(false),
            Err(error) => Err(text(error)),
        }
    }

    /// The value of an item, read with strong consistency.
    pub(crate) async fn get(&self, id: &str) -> Result<Option<u64>, String> {
        self.read(id, true).await
    }

    /// The value of an item.
    pub(crate) async fn read(&self, id: &str, is_consistent: bool) -> Result<Option<u64>, String> {
        let request = self.client.get_item().table_name(&self.name).consistent_read(is_consistent);
        let answer = request.key("id", AttributeValue::S(id.to_owned())).send().await;
        let Some(item) = answer.map_err(text)?.item else { return Ok(None) };
        let value = item.get("value").and_then(|value| value.as_n().ok()?.parse().ok());
        value.map(Some).ok_or_else(|| format!("{id} is not as it was written: {item:?}"))
    }

    fn put_item(&self, id: &str, value: u64) -> PutItemFluentBuilder {
        let request = self.client.put_item().table_name(&self.name);
        request.item("id", AttributeValue::S(id.to_owned())).item("value", number(value))
    }
}

fn is_refusal(error: &PutItemError) -> bool {
    error.is_conditional_check_failed_exception()
}

fn number(value: u64) -> AttributeValue {
    AttributeValue::N(value.to_string())
}

pub(crate) fn text(error: impl std::error::Error) -> String {
    DisplayErrorContext(error).to_string()
}
