//! A reader of the table's stream. The records of an item must lead, write by write, to the item in the table.

use std::collections::BTreeMap;

use aws_sdk_dynamodbstreams::Client;
use aws_sdk_dynamodbstreams::types::{AttributeValue, Record, ShardIteratorType};

use crate::report::Report;
use crate::table::{Table, text};

/// An item's value; `None` if it does not exist.
type Value = Option<u64>;

/// Reads the stream once, from its oldest record on, and compares the items with it. No program may write meanwhile.
pub(crate) async fn follow(table: &Table, client: &Client) -> Result<Report, String> {
    let mut report = Report::default();
    let mut latest: BTreeMap<String, Value> = BTreeMap::new();
    for record in read(client, &table.stream().await?).await? {
        let (id, before, after) = change(&record).ok_or_else(|| format!("what is {record:?}?"))?;
        let last = latest.insert(id.clone(), after).flatten();
        report.wrote(if last == before {
            Ok(())
        } else {
            Err(format!("{id} was {last:?}, and then {before:?} became {after:?}"))
        });
    }
    for (id, last) in &latest {
        if let Some(there) = report.ask("read", table.get(id)).await {
            let complaint = || format!("{id} is {there:?}, and the stream says {last:?}");
            report.read(if there == *last { Ok(()) } else { Err(complaint()) });
        }
    }
    Ok(report)
}

/// All records. DescribeStream lists the parents of shards before their children.
pub(crate) async fn read(client: &Client, arn: &str) -> Result<Vec<Record>, String> {
    let described = client.describe_stream().stream_arn(arn).send().await.map_err(text)?;
    let shards = described.stream_description.and_then(|it| it.shards).unwrap_or_default();
    let mut all = Vec::new();
    for shard in shards {
        let place = client.get_shard_iterator().stream_arn(arn).set_shard_id(shard.shard_id);
        let oldest = place.shard_iterator_type(ShardIteratorType::TrimHorizon).send().await;
        let mut iterator = oldest.map_err(text)?.shard_iterator;
        while let Some(at) = iterator {
            let page = client.get_records().shard_iterator(at).send().await.map_err(text)?;
            let records = page.records.unwrap_or_default();
            iterator = page.next_shard_iterator.filter(|_| !records.is_empty());
            all.extend(records);
        }
    }
    Ok(all)
}

/// The id of the changed item, and its value before and after.
fn change(record: &Record) -> Option<(String, Value, Value)> {
    let change = record.dynamodb.as_ref()?;
    let AttributeValue::S(id) = change.keys.as_ref()?.get("id")? else { return None };
    let [before, after] = [&change.old_image, &change.new_image].map(|image| {
        image.as_ref().and_then(|image| image.get("value")?.as_n().ok()?.parse().ok())
    });
    Some((id.clone(), before, after))
}
