//! `stator convert`: manifests from other definitions of tables.

use std::fs;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::Args;
use serde_json::json;
use stator_commands::output::{printable, program, report};
use stator_convert::{Conversion, FILE_BYTES, Manifest};

use super::files::open;
use crate::error::{Error, Result};
use crate::options::Global;
use crate::output::{exit_code, quoted, yaml};

#[derive(Args)]
pub(crate) struct Options {
    /// CloudFormation, SAM or CDK templates, ACK objects, JSON of create-table or describe-table, or NoSQL Workbench models; - for standard input
    #[arg(required = true)]
    files: Vec<PathBuf>,
    /// The value of a parameter, a pseudo parameter, a resource or an export that a template refers to
    #[arg(short, long, value_name = "NAME=VALUE", value_parser = parameter)]
    parameter: Vec<(String, String)>,
    /// Write the items of models there, as TABLE.json
    #[arg(long, value_name = "DIR")]
    items: Option<PathBuf>,
}

fn parameter(text: &str) -> std::result::Result<(String, String), &'static str> {
    text.split_once('=')
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .ok_or("NAME=VALUE")
}

pub(crate) fn run(global: &Global, options: Options) -> Result<ExitCode> {
    let (mut conversion, parameters) =
        (Conversion::default(), options.parameter.into_iter().collect());
    for path in &options.files {
        let mut bytes = Vec::new();
        open(path)?
            .take(FILE_BYTES as u64 + 1)
            .read_to_end(&mut bytes)
            .map_err(Error::file(path))?;
        conversion.read(&path.to_string_lossy(), &bytes, &parameters);
    }
    global.output.show(&conversion, || documents(&conversion.manifests).trim_end().to_owned());
    for (weight, remarks) in [("note", &conversion.notes), ("error", &conversion.problems)] {
        remarks.iter().for_each(|it| {
            report(&printable(&format!("{}:{}: {weight}: {}", it.file, it.line, it.text)))
        });
    }
    for (table, items) in &conversion.items {
        let next = match &options.items {
            Some(folder) => {
                format!("{} load {table} {}", program(), write_items(folder, table, items)?)
            }
            None => "--items DIR writes them".to_owned(),
        };
        report(&format!("{table} has {} items: {next}", items.len()));
    }
    Ok(exit_code(conversion.problems.is_empty() && !conversion.manifests.is_empty()))
}

pub(crate) fn documents(manifests: &[Manifest]) -> String {
    manifests.iter().map(yaml).collect::<Vec<_>>().join("---\n")
}

/// Returns the path, for a shell.
fn write_items(folder: &Path, table: &str, items: &[serde_json::Value]) -> Result<String> {
    let path = folder.join(format!("{table}.json"));
    let lines: String = items.iter().map(|item| json!({"Item": item}).to_string() + "\n").collect();
    fs::create_dir_all(folder)
        .and_then(|()| fs::write(&path, lines))
        .map_err(Error::file(&path))?;
    Ok(quoted(&path.to_string_lossy()))
}
