//! `stator migrate plan`.

use std::path::PathBuf;
use std::process::ExitCode;

use clap::Args;
use stator_commands::output::{printable, report};
use stator_convert::{Conversion, Parameters};
use stator_migrate::TablePlan;
use stator_operator::names::ADOPT;

use super::Pace;
use super::display::time;
use super::sides::Selection;
use crate::commands::convert::documents;
use crate::error::{Error, Result};
use crate::options::Global;
use crate::output::{exit_code, size, table};
use crate::progress::Progress;

#[derive(Args)]
pub(crate) struct Options {
    #[command(flatten)]
    selection: Selection,
    #[command(flatten)]
    pace: Pace,
    /// Where the Table manifests are written [default: tables.yaml in the state directory]
    #[arg(long, value_name = "FILE")]
    manifests: Option<PathBuf>,
}

pub(super) async fn run(global: &Global, options: Options) -> Result<ExitCode> {
    let (sides, limits) = (options.selection.connect(global).await?, options.pace.limits());
    let (mut plans, mut conversion, progress) =
        (Vec::new(), Conversion::default(), Progress::new());
    for names in &sides.scope.tables {
        progress.update(&format!("Looking at {}", names.source));
        let mut plan = stator_migrate::plan((&sides.from, &sides.to), names, &limits).await?;
        if let Some(definition) = &plan.definition {
            conversion.read(&plan.name, definition.to_string().as_bytes(), &Parameters::new());
            plan.notes.extend(conversion.notes.drain(..).map(|it| it.text));
            plan.notes.extend(
                conversion.problems.drain(..).map(|it| format!("it has no manifest: {}", it.text)),
            );
        }
        plans.push(plan);
    }
    drop(progress);
    global.output.show(&plans, || text(&plans));
    for manifest in &mut conversion.manifests {
        manifest.metadata.annotations.insert(ADOPT, "true");
    }
    let path = options.manifests.unwrap_or_else(|| sides.state.0.join("tables.yaml"));
    let folder = path.parent().map_or(Ok(()), std::fs::create_dir_all);
    folder
        .and_then(|()| std::fs::write(&path, documents(&conversion.manifests)))
        .map_err(Error::file(&path))?;
    report(&format!("The manifests are in {}. Apply them after the cutover.", path.display()));
    Ok(exit_code(plans.iter().all(|it| it.missing_rights.is_empty() && it.obstacles.is_empty())))
}

fn text(plans: &[TablePlan]) -> String {
    let row = |name: &str, plans: &[TablePlan]| {
        let sum = |figure: fn(&TablePlan) -> u64| plans.iter().map(figure).sum::<u64>();
        [
            name.to_owned(),
            sum(|it| it.items).to_string(),
            size(sum(|it| it.bytes)),
            sum(|it| it.copy_units).to_string(),
            time(sum(|it| it.copy_seconds)),
            sum(|it| it.verify_units).to_string(),
            time(sum(|it| it.verify_seconds)),
        ]
    };
    let rows = plans.iter().map(|it| row(&it.name, std::slice::from_ref(it)));
    let head = ["TABLE", "ITEMS", "SIZE", "COPY UNITS", "COPY TIME", "VERIFY UNITS", "VERIFY TIME"];
    let mut text = table(head, rows.chain((plans.len() > 1).then(|| row("(all)", plans))));
    text += "\n\nThe times follow from --read-units. At the cutover, writers wait for the time to verify.\n\
        The right to create tables cannot be checked without using it.";
    for plan in plans {
        for (kind, lines) in [
            ("missing right", &plan.missing_rights),
            ("obstacle", &plan.obstacles),
            ("note", &plan.notes),
        ] {
            text.extend(
                lines.iter().map(|line| format!("\n{}: {kind}: {}", plan.name, printable(line))),
            );
        }
    }
    text
}
