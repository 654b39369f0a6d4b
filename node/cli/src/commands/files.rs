//! `stator load` and `stator dump`: the items of a table from and to a local file.

use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::Args;
use serde_json::{Map, json};
use stator_client::dump::{Dump, Format};
use stator_client::load::Loader;
use stator_commands::output::{printable, report};
use tempfile::NamedTempFile;

use crate::error::{Error, Result};
use crate::options::Global;
use crate::output::exit_code;
use crate::progress::Progress;

#[derive(Args)]
pub(crate) struct LoadOptions {
    /// The table. An item with the key of a row is replaced
    table: String,
    /// CSV or JSON, plain or compressed; - for standard input
    file: PathBuf,
}

#[derive(Args)]
pub(crate) struct DumpOptions {
    /// The table
    table: String,
    /// It is replaced once all items are read [default: standard output]
    file: Option<PathBuf>,
    /// [default: csv for a file named *.csv, else dynamodb-json]
    #[arg(long, value_enum)]
    format: Option<Format>,
}

/// A file, or standard input for `-`.
pub(crate) fn open(path: &Path) -> Result<Box<dyn Read>> {
    if path == Path::new("-") {
        return Ok(Box::new(io::stdin()));
    }
    Ok(Box::new(File::open(path).map_err(Error::file(path))?))
}

pub(crate) async fn load(
    global: &Global,
    LoadOptions { table, file }: LoadOptions,
) -> Result<ExitCode> {
    let (input, client, progress) = (open(&file)?, global.client().await?, Progress::new());
    let loader = Loader::new(&client, &table).await?;
    let loaded =
        loader.load(input, move |items| progress.update(&format!("{items} items loaded"))).await?;
    for row in &loaded.problems {
        report(&format!("{}:{}: {}", file.display(), row.line, printable(&row.problem)));
    }
    global.output.show(&loaded, || match loaded.bad_rows {
        0 => format!("{} items loaded into {table}", loaded.items),
        bad => format!("{} items loaded into {table}, {bad} rows refused", loaded.items),
    });
    Ok(exit_code(loaded.bad_rows == 0))
}

pub(crate) async fn dump(
    global: &Global,
    DumpOptions { table, file, format }: DumpOptions,
) -> Result {
    let file = file.filter(|path| path != Path::new("-"));
    let is_csv =
        file.as_deref().and_then(Path::extension).is_some_and(|it| it.eq_ignore_ascii_case("csv"));
    let dump = Dump {
        request: Map::from_iter([
            ("TableName".to_owned(), json!(table)),
            ("ConsistentRead".to_owned(), json!(true)),
        ]),
        format: format.unwrap_or(if is_csv { Format::Csv } else { Format::DynamodbJson }),
    };
    let (client, progress) = (global.client().await?, Progress::new());
    let Some(path) = file else {
        return match dump.write(&client, io::stdout(), drop).await {
            Err(stator_client::Error::File(error)) if error.kind() == io::ErrorKind::BrokenPipe => {
                Ok(())
            }
            written => Ok(written.map(drop)?),
        };
    };
    let show = move |items| progress.update(&format!("{items} items read"));
    // A pipe, a device or a link is written to, and not replaced.
    let dumped = if path.symlink_metadata().is_ok_and(|it| !it.is_file()) {
        dump.write(&client, File::create(&path).map_err(Error::file(&path))?, show).await?
    } else {
        let new =
            NamedTempFile::new_in(path.parent().unwrap_or(&path)).map_err(Error::file(&path))?;
        let dumped = dump.write(&client, new.as_file(), show).await?;
        new.as_file()
            .sync_all()
            .and_then(|()| Ok(new.persist(&path)?))
            .map_err(Error::file(&path))?;
        dumped
    };
    global.output.show(&dumped, || format!("{} items written to {}", dumped.items, path.display()));
    Ok(())
}
