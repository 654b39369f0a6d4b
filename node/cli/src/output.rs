//! Answers for people and for programs.

use std::process::ExitCode;

use clap::ValueEnum;
use serde::Serialize;
use stator_commands::output::println;
use stator_commands::show;

#[derive(Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum Output {
    #[default]
    Text,
    Json,
    Yaml,
}

impl Output {
    pub(crate) fn show(self, answer: &impl Serialize, text: impl FnOnce() -> String) {
        match self {
            Self::Text => println(&text()),
            Self::Json => println(&serde_json::json!(answer).to_string()),
            Self::Yaml => println(&document(&serde_json::json!(answer))),
        }
    }
}

pub(crate) const fn exit_code(is_fine: bool) -> ExitCode {
    if is_fine { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

pub(crate) fn table<const N: usize>(
    head: [&str; N],
    rows: impl IntoIterator<Item = [String; N]>,
) -> String {
    show::table(std::iter::once(head.map(str::to_owned)).chain(rows).map(Vec::from).collect())
}

pub(crate) fn yaml(value: &impl Serialize) -> String {
    // Objects of Kubernetes have nothing that YAML cannot say.
    serde_saphyr::to_string(value).unwrap_or_default()
}

/// One answer in YAML. Others may follow it.
pub(crate) fn document(answer: &serde_json::Value) -> String {
    format!("---\n{}", yaml(answer).trim_end())
}

pub(crate) fn size(bytes: u64) -> String {
    let units = [("TiB", 1_u64 << 40), ("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10)];
    match units.into_iter().find(|(_, unit)| bytes >= *unit) {
        Some((name, unit)) => format!("{:.1} {name}", bytes as f64 / unit as f64),
        None => format!("{bytes} B"),
    }
}

/// One word for a POSIX shell.
pub(crate) fn quoted(text: &str) -> String {
    let is_plain = !text.is_empty()
        && text.chars().all(|it| it.is_ascii_alphanumeric() || "_-./:".contains(it));
    if is_plain { text.to_owned() } else { format!("'{}'", text.replace('\'', r"'\''")) }
}
