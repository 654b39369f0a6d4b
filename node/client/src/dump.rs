//! Writes all items of a Scan or a Query to a local file.

use std::collections::BTreeSet;
use std::io::{self, BufRead, BufReader, BufWriter, Seek, Write};

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use stator_model::Item;
use stator_transfer::text;

use crate::table::item;
use crate::{Client, Error, Page, TableKeys};

/// Columns of a spreadsheet, at most.
const COLUMNS: usize = 16_384;

/// The form of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum Format {
    /// A line for each item, as in an export. Only this keeps all types
    DynamodbJson,
    /// A list of plain objects
    Json,
    /// For spreadsheets
    Csv,
}

/// What was written.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub struct Dumped {
    /// Items.
    pub items: u64,
    /// Their read units.
    pub units: f64,
}

/// What to write.
#[derive(Deserialize)]
pub struct Dump {
    /// A Query if it has a key condition, and else a Scan.
    pub request: Map<String, Value>,
    /// In which form.
    pub format: Format,
}

impl Dump {
    /// Writes the file. `progress` gets the number of items that were read.
    ///
    /// # Errors
    /// If the database or the file fails. The file is not complete then.
    pub async fn write(
        self,
        client: &Client,
        file: impl Write,
        progress: impl Fn(u64),
    ) -> Result<Dumped, Error> {
        let table = self.request.get("TableName").and_then(Value::as_str).unwrap_or_default();
        let (keys, mut file) = (TableKeys::of(client, table).await?, BufWriter::new(file));
        let dumped = match self.format {
            Format::DynamodbJson => {
                self.read(client, progress, |item| {
                    writeln!(file, r#"{{"Item":{}}}"#, text::dynamodb_json(item))
                })
                .await?
            }
            Format::Json => {
                let mut separator = "";
                write!(file, "[")?;
                let write = |item: &Item| {
                    write!(
                        file,
                        "{}\n{}",
                        std::mem::replace(&mut separator, ","),
                        text::plain_json(item)
                    )
                };
                let dumped = self.read(client, progress, write).await?;
                writeln!(file, "\n]")?;
                dumped
            }
            Format::Csv => self.write_csv(client, &keys, &mut file, progress).await?,
        };
        file.flush()?;
        Ok(dumped)
    }

    /// The header needs the names of all items, so these wait in a temporary file.
    async fn write_csv(
        self,
        client: &Client,
        keys: &TableKeys,
        mut file: impl Write,
        progress: impl Fn(u64),
    ) -> Result<Dumped, Error> {
        let (mut names, mut spool) = (BTreeSet::new(), BufWriter::new(tempfile::tempfile()?));
        let keep = |item: &Item| {
            names.extend(item.iter().map(|(name, _)| name.to_owned()));
            if names.len() > COLUMNS {
                return Err(io::Error::other(format!(
                    "the items have more than {COLUMNS} names of attributes: choose JSON"
                )));
            }
            writeln!(spool, "{}", text::dynamodb_json(item))
        };
        let dumped = self.read(client, progress, keep).await?;
        let mut columns: Vec<_> = keys.schema.attributes().map(|key| key.name.clone()).collect();
        names.retain(|name| !columns.contains(name));
        columns.extend(names);
        file.write_all(text::csv_header(&columns).as_bytes())?;
        spool.rewind()?;
        for line in BufReader::new(spool.get_ref()).lines() {
            file.write_all(text::csv_row(&columns, &item(&line?)?).as_bytes())?;
            tokio::task::consume_budget().await;
        }
        Ok(dumped)
    }

    async fn read(
        mut self,
        client: &Client,
        progress: impl Fn(u64),
        mut each: impl FnMut(&Item) -> io::Result<()>,
    ) -> Result<Dumped, Error> {
        let operation =
            if self.request.contains_key("KeyConditionExpression") { "Query" } else { "Scan" };
        self.request.insert("ReturnConsumedCapacity".to_owned(), json!("TOTAL"));
        let mut dumped = Dumped::default();
        loop {
            let page: Page =
                client.call_with_retries(operation, json!(self.request).to_string()).await?;
            for item in page.items() {
                each(&item?)?;
                dumped.items += 1;
            }
            dumped.units += page.units();
            progress(dumped.items);
            let Some(key) = page.last_evaluated_key else { return Ok(dumped) };
            self.request.insert("ExclusiveStartKey".to_owned(), key);
        }
    }
}
