//! Compares every key of a node with a history, and the entries of the local index with the items: each item must have one entry of the same write,
//! in order, and there must be no others.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::Duration;

use serde_json::Value as Json;
use stator_e2e::features;

use super::history::{Allowed, History, Presence, value};
use super::load::{COLD, INDEX, key_members, partition, status};
use super::wire::Connection;

/// How often, and how many times, to check whether a table is usable.
const PAUSE: Duration = Duration::from_millis(10);
const LOOKS: u32 = 3_000;

/// What a comparison found.
#[derive(Debug, Default)]
pub(crate) struct Comparison {
    /// Keys that were read.
    pub(crate) keys: u64,
    /// Entries of the index that were compared with their items.
    pub(crate) entries: u64,
    /// Writes that were found though they were not acknowledged yet.
    pub(crate) unknown_found: u64,
    /// Reads that were answered with an error of the server, and one of these answers.
    pub(crate) errors: u64,
    pub(crate) error: Option<String>,
    /// What was lost, invented or torn.
    pub(crate) defects: Vec<String>,
    /// The tables that are there.
    pub(crate) tables: Vec<String>,
}

/// The answer to a read of a key.
#[derive(Debug)]
pub(crate) enum ReadResult {
    Nothing,
    /// The value of the item.
    Item(String),
    /// An error of the server. The item is unknown.
    Error(String),
    /// An answer that is never right.
    Nonsense(String),
}

/// Reads all keys of `history` and reports what is wrong, if the history ended at the moment `cut`.
pub(crate) async fn compare(
    connection: &mut Connection,
    history: &History,
    cut: u64,
) -> io::Result<Comparison> {
    let mut comparison = Comparison::default();
    let mut missing = BTreeSet::new();
    for table in &history.tables {
        let there = settle(connection, &table.name).await?;
        match (table.presence(cut), there) {
            (Presence::There, false) => {
                comparison.defects.push(format!("lost: table {}", table.name));
            }
            (Presence::Gone, true) => {
                comparison.defects.push(format!("invented: table {}", table.name));
            }
            (Presence::There | Presence::Perhaps, true)
            | (Presence::Gone | Presence::Perhaps, false) => {}
        }
        if there {
            comparison.tables.push(table.name.clone());
        } else {
            missing.insert(table.name.as_str());
        }
    }
    let mut collections: BTreeMap<(&str, &str), Numbers<'_>> = BTreeMap::new();
    for ((table, key), allowed) in history.allowed(cut) {
        if !missing.contains(table) {
            let found = get(connection, table, key).await?;
            let number = comparison.note(table, key, &allowed, found);
            collections.entry((table, partition(key))).or_default().insert(key, number);
        }
    }
    for ((table, partition), numbers) in collections {
        if table == COLD && history.features.has_vectors {
            comparison.note_search(connection, &numbers).await?;
        }
        let found = entries(connection, table, partition).await?;
        comparison.note_entries(&format!("{table} {partition}"), &numbers, found);
    }
    Ok(comparison)
}

/// By key, the number of the write that was found there, 0 for nothing; none if that is not known.
type Numbers<'k> = BTreeMap<&'k str, Option<u64>>;

impl Comparison {
    /// Notes what was found under a key, and returns the number of its write, if that is known.
    fn note(
        &mut self,
        table: &str,
        key: &str,
        allowed: &Allowed,
        found: ReadResult,
    ) -> Option<u64> {
        self.keys += 1;
        let judged = match found {
            ReadResult::Error(answer) => {
                self.errors += 1;
                self.error.get_or_insert(answer);
                return None;
            }
            ReadResult::Nonsense(answer) => Err(format!("answered with {answer}")),
            ReadResult::Nothing => judge(key, allowed, None),
            ReadResult::Item(value) => judge(key, allowed, Some(&value)),
        };
        match judged {
            Ok(number) => {
                self.unknown_found += u64::from(number > allowed.floor);
                Some(number)
            }
            Err(defect) => {
                self.defects.push(format!("{table} {key}: {defect}"));
                None
            }
        }
    }

    /// Waits until the vector index has the items of the cold table. If it cannot get them, that counts as a read that fails.
    async fn note_search(
        &mut self,
        connection: &mut Connection,
        numbers: &Numbers<'_>,
    ) -> io::Result<()> {
        let Some(numbers) = numbers.values().copied().collect::<Option<Vec<_>>>() else {
            return Ok(());
        };
        let (search, mut found) = (features::search(COLD).to_string(), String::new());
        for _ in 0..LOOKS {
            let answer = connection.call("SearchVectors", &search).await?;
            if features::finds(&answer.json(), numbers.iter().copied().filter(|number| *number > 0))
            {
                return Ok(());
            }
            found = answer.body;
            if answer.status == 500 {
                break;
            }
            tokio::time::sleep(PAUSE).await;
        }
        self.errors += 1;
        self.error.get_or_insert(format!("a search finds {found:.300}"));
        Ok(())
    }

    /// Compares the entries of a collection with its items.
    fn note_entries(&mut self, collection: &str, numbers: &Numbers<'_>, found: Entries) {
        let entries = match found {
            Entries::Keys(entries) => entries,
            Entries::Error(answer) => {
                self.errors += 1;
                self.error.get_or_insert(answer);
                return;
            }
            Entries::Nonsense(answer) => {
                self.defects.push(format!("{collection}: the index answered with {answer}"));
                return;
            }
        };
        self.entries += entries.len() as u64;
        if !entries.is_sorted_by_key(|(_, number)| *number) {
            self.defects.push(format!("{collection}: the index is out of order: {entries:?}"));
        }
        for (key, number) in numbers {
            let here = entries.iter().filter(|(entry, _)| entry == key);
            let here: Vec<u64> = here.map(|(_, number)| *number).collect();
            match number {
                Some(0) if here.is_empty() => {}
                Some(number) if here == [*number] => {}
                // The item could not be read, so its entry cannot be checked.
                None => {}
                Some(number) => self.defects.push(format!(
                    "{collection}: write {number} of {key} is there, and in the index {here:?}"
                )),
            }
        }
        let invented = entries.iter().filter(|(key, _)| !numbers.contains_key(key.as_str()));
        for entry in invented {
            self.defects.push(format!("{collection}: invented entry {entry:?}"));
        }
    }
}

/// Waits until a table is usable or gone; whether it is there.
async fn settle(connection: &mut Connection, name: &str) -> io::Result<bool> {
    for _ in 0..LOOKS {
        match status(connection, name).await? {
            None => return Ok(false),
            Some("ACTIVE") => return Ok(true),
            Some(_) => tokio::time::sleep(PAUSE).await,
        }
    }
    panic!("table {name} neither becomes usable nor goes");
}

/// Reads a key.
pub(crate) async fn get(
    connection: &mut Connection,
    table: &str,
    key: &str,
) -> io::Result<ReadResult> {
    let body = format!(
        r#"{{"TableName":"{table}","ConsistentRead":true,"Key":{{{}}}}}"#,
        key_members(key)
    );
    let answer = connection.call("GetItem", &body).await?;
    let text = |begins: &str| Some(answer.body.split_once(begins)?.1.split_once('"')?.0);
    let (value, number) = (text(r#""v":{"S":""#), text(r#""n":{"N":""#));
    let is_whole = |value: &str| value.split_once(':').map(|(number, _)| number) == number;
    Ok(match (answer.status, value) {
        (200, Some(value)) if !is_whole(value) => {
            ReadResult::Nonsense(format!("number {number:?} beside the value of another write"))
        }
        (200, Some(value)) => ReadResult::Item(value.to_owned()),
        (200, None) if answer.body == "{}" => ReadResult::Nothing,
        (500, _) if answer.is_error("InternalServerError") => ReadResult::Error(answer.body),
        (status, _) => ReadResult::Nonsense(format!("{status}: {}", answer.body)),
    })
}

/// The entries of a collection in the index.
#[derive(Debug)]
enum Entries {
    /// Keys and numbers of writes, in the order in which they were answered.
    Keys(Vec<(String, u64)>),
    /// As in [`ReadResult`].
    Error(String),
    Nonsense(String),
}

/// Reads all entries of a collection; they fit into a page.
async fn entries(connection: &mut Connection, table: &str, partition: &str) -> io::Result<Entries> {
    let body = format!(
        r#"{{"TableName":"{table}","IndexName":"{INDEX}","ConsistentRead":true,
            "KeyConditionExpression":"pk = :p",
            "ExpressionAttributeValues":{{":p":{{"S":"{partition}"}}}}}}"#
    );
    let answer = connection.call("Query", &body).await?;
    if answer.status == 500 && answer.is_error("InternalServerError") {
        return Ok(Entries::Error(answer.body));
    }
    let parsed = (answer.status == 200).then(|| parse_entries(&answer.body)).flatten();
    Ok(parsed.map_or_else(
        || Entries::Nonsense(format!("{}: {}", answer.status, answer.body)),
        Entries::Keys,
    ))
}

fn parse_entries(body: &str) -> Option<Vec<(String, u64)>> {
    let answer: Json = serde_json::from_str(body).ok()?;
    let entry = |item: &Json| {
        let key = item.pointer("/sk/S")?.as_str()?.to_owned();
        Some((key, item.pointer("/n/N")?.as_str()?.parse().ok()?))
    };
    answer.get("Items")?.as_array()?.iter().map(entry).collect()
}

/// The number of the write that was found, 0 for none, or what is wrong with it.
fn judge(key: &str, allowed: &Allowed, found: Option<&str>) -> Result<u64, String> {
    let Allowed { floor, numbers } = allowed;
    let Some(found) = found else {
        return if *floor == 0 {
            Ok(0)
        } else {
            Err(format!("lost: nothing; write {floor} is missing"))
        };
    };
    let number = found.split_once(':').and_then(|(number, _)| number.parse().ok());
    match number {
        Some(number) if found != value(key, number) => Err(format!("torn: write {number}")),
        Some(number) if numbers.contains(&number) => Ok(number),
        Some(number) if number < *floor => Err(format!("lost: write {number}, not {floor}")),
        Some(number) => Err(format!("invented: write {number}, not one of {numbers:?}")),
        None => Err(format!("torn: {}", found.get(..200.min(found.len())).unwrap_or(found))),
    }
}
