//! The command line of `stator-bench`.

use std::path::{Path, PathBuf};

use clap::{Args, Parser, Subcommand};

use crate::bare::{self, writes};
use crate::bench::{Bench, Scale};
use crate::drive::{self, Drive};
use crate::error::{Error, Result};
use crate::figure::{Figure, Row};
use crate::figures::FIGURES;
use crate::machine::Neighbours;
use crate::report::Report;
use crate::{train, versus};

/// Measure a storage node of Stator against what this machine can do at all
#[derive(Debug, Parser)]
#[command(name = "stator-bench", version, propagate_version = true, after_help = EXAMPLES)]
pub struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Measure figures, all unless some are named
    ///
    /// Progress and results go to standard error. Standard output has a line of JSON for each figure, from which `make bench` writes
    /// its page. On a machine that others use, figures by the wall clock are marked as void.
    Run(Run),
    /// Measure what a change costs: two builds of the node, in turns
    Versus(Versus),
    /// Say which figures there are, and how each is measured
    List,
    /// Load a server that runs already, to profile it or to look at its latency
    Drive(Drive),
    /// Run an instrumented build of the node as applications do, for profile-guided optimisation
    Train {
        /// The binary
        node: PathBuf,
        /// Where its data goes meanwhile
        dir: PathBuf,
    },
    /// Be one of the bare programs that the node is compared with
    #[command(subcommand, hide = true)]
    Bare(Bare),
}

const EXAMPLES: &str = "\
Examples:
  stator-bench run --quick                 # short turns, to see large changes
  stator-bench run read-cpu scan           # two figures
  stator-bench run --full memory start     # a million items
  stator-bench versus ../before/stator-node  # this build beside an older one
  stator-bench drive 127.0.0.1:8000 put    # load on a node that runs, for a profiler";

#[derive(Debug, Args)]
struct Run {
    /// Figures to measure, by their names in `stator-bench list`
    #[arg(value_name = "FIGURE")]
    figures: Vec<String>,

    #[command(flatten)]
    place: Place,
}

#[derive(Debug, Args)]
struct Versus {
    /// The build before the change; the one after it is `--node`
    #[arg(value_name = "OLDER")]
    older: PathBuf,

    #[command(flatten)]
    place: Place,
}

/// How much to do, with what, and where.
#[derive(Debug, Args)]
struct Place {
    /// Fewer rounds and smaller tables
    #[arg(long, conflicts_with = "full")]
    quick: bool,

    /// Longer turns and larger tables
    #[arg(long)]
    full: bool,

    /// The binary to measure [default: stator-node beside this program]
    #[arg(long, value_name = "PATH")]
    node: Option<PathBuf>,

    /// Where data goes while measuring: on the disk in question, not in memory
    #[arg(long, value_name = "DIR", default_value = "target/bench/data")]
    dir: PathBuf,
}

#[derive(Debug, Subcommand)]
enum Bare {
    /// An HTTP server that returns what it has
    Echo {
        #[arg(long)]
        reply: PathBuf,
    },
    /// Batches of items: append, sync, fjall
    Writes(writes::Plan),
}

/// Does what the command line asks for.
///
/// # Errors
/// If it cannot be done.
pub fn run(cli: Cli) -> Result<()> {
    match cli.command {
        Command::Run(run) => measure(&run),
        Command::Versus(versus) => take_turns(&versus),
        Command::Drive(plan) => drive::run(&plan),
        Command::Train { node, dir } => train::run(&Bench::new(node, &dir, Scale::Quick)?),
        Command::List => {
            list();
            Ok(())
        }
        Command::Bare(Bare::Echo { reply }) => bare::echo::serve(&reply),
        Command::Bare(Bare::Writes(plan)) => print(&writes::run(&plan)?),
    }
}

fn list() {
    for figure in FIGURES {
        println!("{:<14} {}", figure.name, figure.how);
    }
}

fn print(value: &impl serde::Serialize) -> Result<()> {
    println!("{}", serde_json::to_string(value)?);
    Ok(())
}

impl Run {
    fn chosen(&self) -> Result<Vec<&'static Figure>> {
        if self.figures.is_empty() {
            return Ok(FIGURES.iter().collect());
        }
        let find = |name: &String| {
            let found = FIGURES.iter().find(|figure| figure.name == name);
            found.ok_or_else(|| Error::NoFigure { name: name.clone() })
        };
        self.figures.iter().map(find).collect()
    }
}

impl Place {
    fn bench(&self) -> Result<Bench> {
        let beside = || {
            let own = std::env::current_exe().unwrap_or_default();
            own.parent().unwrap_or(Path::new("")).join("stator-node")
        };
        Bench::new(self.node.clone().unwrap_or_else(beside), &self.dir, self.scale())
    }

    fn scale(&self) -> Scale {
        match (self.quick, self.full) {
            (true, _) => Scale::Quick,
            (false, true) => Scale::Full,
            (false, false) => Scale::Normal,
        }
    }
}

fn report(bench: &Bench, run: impl FnOnce(&Bench) -> Result<Vec<Row>>) -> Result<Report> {
    bench.clear()?;
    let neighbours = Neighbours::watch()?;
    let rows =
        run(bench).inspect_err(|_| eprintln!("== servers log to {}", bench.log().display()))?;
    let report = Report { neighbours: neighbours.share()?, rows };
    eprint!("{}", report.text());
    Ok(report)
}

fn measure(run: &Run) -> Result<()> {
    let (chosen, bench) = (run.chosen()?, run.place.bench()?);
    for figure in chosen {
        eprintln!("== {}", figure.name);
        println!("figure: {}", report(&bench, figure.run)?.section(figure));
    }
    Ok(())
}

fn take_turns(Versus { older, place }: &Versus) -> Result<()> {
    eprintln!("== {}", versus::HOW);
    report(&place.bench()?, |bench| versus::run(bench, older)).map(drop)
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn definitions_hold_together() {
        Cli::command().debug_assert();
    }

    #[test]
    fn figures_are_chosen_by_name() {
        let run = |line: &[&str]| match Cli::try_parse_from(line).unwrap().command {
            Command::Run(run) => run,
            other @ (Command::Versus(_)
            | Command::List
            | Command::Drive(_)
            | Command::Train { .. }
            | Command::Bare(_)) => {
                panic!("{other:?}")
            }
        };
        let all = run(&["stator-bench", "run"]);
        assert_eq!(all.chosen().unwrap().len(), FIGURES.len());
        let one = run(&["stator-bench", "run", "--quick", "scan"]);
        assert_eq!(one.chosen().unwrap()[0].name, "scan");
        assert_eq!(one.place.scale(), Scale::Quick);
        let none = run(&["stator-bench", "run", "spoon"]);
        assert!(matches!(none.chosen(), Err(Error::NoFigure { name }) if name == "spoon"));
    }
}
