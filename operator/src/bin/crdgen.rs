//! Writes the CustomResourceDefinitions, the reference of their fields, and the version of the chart to where they belong: run it at
//! the root of the repository.

use std::{fs, io};

use stator_operator::kinds::files;

const CHART: &str = "charts/stator/Chart.yaml";

fn main() -> io::Result<()> {
    let line = |line: &str| match line.split_once(": ") {
        Some((field @ ("version" | "appVersion"), _)) => {
            format!("{field}: {}\n", env!("CARGO_PKG_VERSION"))
        }
        _ => format!("{line}\n"),
    };
    fs::write(CHART, fs::read_to_string(CHART)?.lines().map(line).collect::<String>())?;
    files().into_iter().try_for_each(|(path, text)| fs::write(path, text))
}
