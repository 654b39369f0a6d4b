//! Puts the rows of a local file into a table. A bad row is reported with its line, and all others are put. Of two rows with one key, the
//! later one stays.

use std::collections::HashMap;
use std::io::Read;

use futures_util::future::try_join_all;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use serde_json::{Value, json};
use stator_model::{Item, KeySchema, PrimaryKey};
use stator_transfer::{Reader, Row, Step, text};

use crate::table::Consumed;
use crate::{Client, Error, TableKeys, back_off};

const BATCH_ROWS: usize = 25;
/// Rows that are put side by side, and their bytes.
const ROUND_ROWS: usize = 16 * BATCH_ROWS;
const ROUND_BYTES: usize = 8 << 20;
/// Bad rows that are named.
const NAMED: usize = 100;

/// What became of the rows so far.
#[derive(Clone, Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Loaded {
    /// Rows that were put.
    pub items: u64,
    /// Their write units.
    pub units: f64,
    /// Rows that were not.
    pub bad_rows: u64,
    /// The first of those.
    pub problems: Vec<BadRow>,
}

/// A row that was not put.
#[derive(Clone, Debug, Serialize)]
pub struct BadRow {
    /// The line on which it begins.
    pub line: u64,
    /// Why.
    pub problem: String,
}

impl Loaded {
    fn refuse(&mut self, line: u64, problem: String) {
        self.add(Self { bad_rows: 1, problems: vec![BadRow { line, problem }], ..Self::default() });
    }

    fn add(&mut self, more: Self) {
        self.items += more.items;
        self.units += more.units;
        self.bad_rows += more.bad_rows;
        self.problems.extend(more.problems);
        self.problems.sort_by_key(|it| it.line);
        self.problems.truncate(NAMED);
    }
}

/// A line, and its write request in JSON.
type Put = (u64, String);

#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
struct Written {
    unprocessed_items: HashMap<String, Vec<Box<RawValue>>>,
    consumed_capacity: Vec<Consumed>,
}

/// See the module.
pub struct Loader<'a> {
    client: &'a Client,
    table: Value,
    schema: KeySchema,
    reader: Reader,
    round: HashMap<PrimaryKey, Put>,
    round_bytes: usize,
    loaded: Loaded,
}

/// All of these fail if the database does, or refuses more than a row.
impl<'a> Loader<'a> {
    /// Asks for the keys of the table.
    pub async fn new(client: &'a Client, table: &str) -> Result<Self, Error> {
        let TableKeys { schema, attributes } = TableKeys::of(client, table).await?;
        let reader = Reader::of_local_file(&attributes, schema.attributes().count());
        let (round, loaded) = Default::default();
        Ok(Self { client, table: json!(table), schema, reader, round, round_bytes: 0, loaded })
    }

    /// Puts all rows. `progress` gets the number of those that were put so far.
    pub async fn load(
        mut self,
        mut file: impl Read,
        progress: impl Fn(u64),
    ) -> Result<Loaded, Error> {
        let mut piece = vec![0; 64 << 10];
        loop {
            match self.reader.step() {
                Step::Row(Row { line, item: Ok(item) }) => self.push(line, item).await?,
                Step::Row(Row { line, item: Err(fault) }) => {
                    self.loaded.refuse(line, fault.to_string())
                }
                Step::Busy => tokio::task::yield_now().await,
                Step::Hungry => match file.read(&mut piece)? {
                    0 => self.reader.end(),
                    length => self.reader.feed(piece.get(..length).unwrap_or_default()),
                },
                Step::End => return self.flush().await.map(|()| self.loaded),
            }
            progress(self.loaded.items);
        }
    }

    async fn push(&mut self, line: u64, item: Item) -> Result<(), Error> {
        let Ok(key) = self.schema.item_key(&item) else {
            self.loaded.refuse(line, key_problem(&self.schema, &item));
            return Ok(());
        };
        if self.round.len() == ROUND_ROWS
            || self.round_bytes > ROUND_BYTES
            || self.round.contains_key(&key)
        {
            self.flush().await?;
        }
        let request = format!(r#"{{"PutRequest":{{"Item":{}}}}}"#, text::dynamodb_json(&item));
        self.round_bytes += request.len();
        self.round.insert(key, (line, request));
        Ok(())
    }

    async fn flush(&mut self) -> Result<(), Error> {
        let rows: Vec<Put> = self.round.drain().map(|(_, put)| put).collect();
        self.round_bytes = 0;
        let batches = rows.chunks(BATCH_ROWS).map(|rows| put(self.client, &self.table, rows));
        try_join_all(batches).await?.into_iter().for_each(|batch| self.loaded.add(batch));
        Ok(())
    }
}

fn key_problem(schema: &KeySchema, item: &Item) -> String {
    let problem = schema.attributes().find_map(|key| {
        let (name, wanted) = (&key.name, key.key_type.name());
        let Some(found) = item.get(name).map(|value| value.type_name()) else {
            return Some(format!("the key {name:?} is missing"));
        };
        (found != wanted).then(|| format!("the key {name:?} has the type {wanted}, not {found}"))
    });
    problem.unwrap_or_else(|| "a key is empty or too long".to_owned())
}

/// One bad row makes the database refuse its batch, so that is halved until the row is found.
async fn put(client: &Client, table: &Value, rows: &[Put]) -> Result<Loaded, Error> {
    let (mut loaded, mut left) = (Loaded::default(), vec![rows]);
    while let Some(rows) = left.pop() {
        match (write(client, table, rows).await, rows) {
            (Ok(units), _) => {
                loaded.add(Loaded { items: rows.len() as u64, units, ..Loaded::default() })
            }
            (Err(error), _) if !error.is(&["ValidationException"]) => return Err(error),
            (Err(error), [(line, _)]) => loaded.refuse(*line, error.to_string()),
            (Err(_), _) => left.extend(rows.chunks(rows.len().div_ceil(2))),
        }
    }
    Ok(loaded)
}

/// Returns the units.
async fn write(client: &Client, table: &Value, rows: &[Put]) -> Result<f64, Error> {
    let mut requests = rows.iter().map(|(_, request)| &**request).collect::<Vec<_>>().join(",");
    let (mut units, mut attempt) = (0.0, 0);
    loop {
        let body = format!(
            r#"{{"ReturnConsumedCapacity":"TOTAL","RequestItems":{{{table}:[{requests}]}}}}"#
        );
        let written: Written = client.call_with_retries("BatchWriteItem", body).await?;
        units += written.consumed_capacity.iter().map(|it| it.capacity_units).sum::<f64>();
        requests = written
            .unprocessed_items
            .values()
            .flatten()
            .map(|it| it.get())
            .collect::<Vec<_>>()
            .join(",");
        if requests.is_empty() {
            return Ok(units);
        }
        back_off(&mut attempt).await;
    }
}
