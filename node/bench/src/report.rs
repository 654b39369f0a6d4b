//! The results: a page for people, and a file with every sample for programs.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use serde::Serialize;

use crate::error::{Result, io};
use crate::figure::{Basis, Better, Goal, Row, Verdict};
use crate::machine::Circumstances;

/// Above this load average before the run, the wall clock is not believed.
pub const QUIET_LOAD: f64 = 0.3;
/// Nor if others used more than this share of the machine while a figure was measured.
const QUIET_SHARE: f64 = 0.05;

/// All that was measured.
#[derive(Debug, Serialize)]
pub struct Report {
    /// Of what, when and where.
    pub circumstances: Circumstances,
    /// The command that made it.
    pub command: String,
    /// The figures.
    pub figures: Vec<Measured>,
}

/// A figure that was measured.
#[derive(Debug, Serialize)]
pub struct Measured {
    /// Its name on the command line.
    pub name: &'static str,
    /// What is asked.
    pub title: &'static str,
    /// How it was measured.
    pub how: &'static str,
    /// How long that took, in seconds.
    pub seconds: f64,
    /// The share of the machine that others used meanwhile, 0 to 1.
    pub neighbours: f64,
    /// The answers.
    pub rows: Vec<Row>,
}

impl Report {
    /// Writes every sample to `DIR/results.json`.
    ///
    /// # Errors
    /// If it cannot be written.
    pub fn write_json(&self, dir: &Path) -> Result<()> {
        let path = dir.join("results.json");
        fs::create_dir_all(dir).map_err(io(format!("make {}", dir.display())))?;
        let text = serde_json::to_string_pretty(self)?;
        fs::write(&path, text).map_err(io(format!("write {}", path.display())))
    }

    /// Writes the page.
    ///
    /// # Errors
    /// If it cannot be written.
    pub fn write_page(&self, path: &Path) -> Result<()> {
        fs::write(path, self.page()).map_err(io(format!("write {}", path.display())))
    }

    /// The page, as Markdown: the results of each figure, and how it was measured. What only explains a result is in the file.
    pub fn page(&self) -> String {
        let it = &self.circumstances;
        let mut page = format!(
            "{INTRODUCTION}Commit `{}`, {} UTC, on {}, {} cores, {} GiB, Linux {}, {}: `{}`.\n",
            it.commit,
            it.date,
            it.processor,
            it.cores,
            it.memory_gib,
            it.kernel,
            it.disk,
            self.command
        );
        for figure in &self.figures {
            let line = |row: &Row| format!("| {} | {} |\n", row.what, result(row));
            let lines: String = self.shown(figure).map(line).collect();
            if !lines.is_empty() {
                let Measured { title, how, .. } = figure;
                let _ = write!(
                    page,
                    "\n## {title}\n\n| figure | result |\n|---|---|\n{lines}\n{how}\n"
                );
            }
        }
        page + &self.void_figures()
    }

    /// The results of a figure beside their goals, for the terminal.
    pub fn verdicts(&self, figure: &Measured) -> String {
        let line = |row: &Row| {
            let judged = |goal| format!("; goal {}{}", bound(goal), verdict(row, goal));
            let goal = row.goal.as_ref().map(judged).unwrap_or_default();
            format!("   {}: {}{goal}\n", row.what, result(row))
        };
        self.shown(figure).map(line).collect()
    }

    fn shown<'a>(&'a self, figure: &'a Measured) -> impl Iterator<Item = &'a Row> {
        figure.rows.iter().filter(|row| row.is_shown && self.is_trusted(figure, row))
    }

    /// Why the wall-clock results of a figure are void, if the page has any and they are.
    pub fn why_void(&self, figure: &Measured) -> Option<String> {
        let load = self.circumstances.load_before;
        if !figure.rows.iter().any(|row| row.is_shown && row.basis == Basis::Wall) {
            None
        } else if load > QUIET_LOAD {
            Some(format!("the load average before the run was {load:.2}"))
        } else if figure.neighbours > QUIET_SHARE {
            let percent = 100.0 * figure.neighbours;
            Some(format!("the host, the kernel or other programs took {percent:.1} % of the cores"))
        } else {
            None
        }
    }

    /// Whether a value means anything on this machine.
    fn is_trusted(&self, figure: &Measured, row: &Row) -> bool {
        !row.value.median.is_nan() && (row.basis != Basis::Wall || self.why_void(figure).is_none())
    }

    /// Names the figures that lack rows.
    fn void_figures(&self) -> String {
        let line = |figure: &Measured| {
            let why = self.why_void(figure)?;
            Some(format!("- {} (`{}`): {why}.\n", figure.title, figure.name))
        };
        let list: String = self.figures.iter().filter_map(line).collect();
        if list.is_empty() { list } else { format!("{VOID}{list}") }
    }
}

const VOID: &str = "\n## Not shown\n\n\
    The rates and latencies of these figures are void. \
    `stator-bench run NAME` measures one again.\n\n";

const INTRODUCTION: &str = "# Benchmarks\n\n\
    `make bench` writes this page, and every sample to `target/bench/results.json`. Most figures are ratios to what this machine can do \
    at all, measured in turns: a bare program does only what cannot be avoided, on the same core. The node is built as for images, and driven \
    over its socket, every reply checked; one core for the server and one for the client, unless the method says otherwise. Behind a \
    result is its 95 % interval. Times by the wall clock are shown only of a machine that nothing else used.\n\n";

/// What there is to say of a result that does not clearly meet its goal.
fn verdict(row: &Row, goal: &Goal) -> String {
    let [low, high] = [row.value.low, row.value.high].map(|end| goal.verdict(end));
    let verdict = goal.verdict(row.value.median);
    let is_certain = match verdict {
        Verdict::Meets => return String::new(),
        Verdict::Misses => low != Verdict::Meets && high != Verdict::Meets,
        Verdict::BelowFloor => low == high,
    };
    if is_certain { format!(": {verdict}") } else { format!(": {verdict}, but not for certain") }
}

/// The median, and its interval.
fn result(row: &Row) -> String {
    let median = with_unit(row.value.median, row.unit);
    if row.samples.len() < 2 {
        return median;
    }
    format!("{median} ({} to {})", number(row.value.low), number(row.value.high))
}

fn bound(goal: &Goal) -> String {
    let sign = match goal.better {
        Better::Less => "≤",
        Better::More => "≥",
    };
    format!("{sign} {}", number(goal.goal))
}

fn with_unit(value: f64, unit: &str) -> String {
    match unit {
        "" => number(value),
        "x" => format!("{}x", number(value)),
        unit => format!("{} {unit}", number(value)),
    }
}

/// Three digits that count, and thousands kept apart.
fn number(value: f64) -> String {
    let size = value.abs();
    if value.is_nan() {
        "?".to_owned()
    } else if size == 0.0 {
        "0".to_owned()
    } else if size < 0.995 {
        format!("{value:.3}")
    } else if size < 9.95 {
        format!("{value:.2}")
    } else if size < 99.5 {
        format!("{value:.1}")
    } else {
        thousands(value)
    }
}

fn thousands(value: f64) -> String {
    let digits = format!("{value:.0}");
    let mut text = String::new();
    for (at, digit) in digits.char_indices() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) && !text.ends_with('-') {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(load_before: f64, neighbours: f64, basis: Basis) -> String {
        let row = Row::single("speed", "MB/s", basis, 100.0);
        report_of(load_before, neighbours, row.held_to(Goal::at_least(250.0, 120.0)))
    }

    fn report_of(load_before: f64, neighbours: f64, row: Row) -> String {
        let rows = vec![row, Row::single("aside", "", Basis::Count, 1.0)];
        let figure = Measured { name: "x", title: "X", how: "", seconds: 1.0, neighbours, rows };
        let unknown = String::new();
        let circumstances = Circumstances {
            date: unknown.clone(),
            commit: unknown.clone(),
            processor: unknown.clone(),
            cores: 2,
            kernel: unknown.clone(),
            memory_gib: 1,
            disk: unknown.clone(),
            load_before,
        };
        let report = Report { circumstances, command: unknown, figures: vec![figure] };
        assert!(!report.page().contains("goal"));
        report.verdicts(&report.figures[0]) + &report.page()
    }

    #[test]
    fn a_figure_that_misses_says_so() {
        let missed = "speed: 100 MB/s; goal ≥ 250: misses its floor\n";
        assert!(report(0.1, 0.01, Basis::Wall).contains(missed));
        let page = report(9.0, 0.9, Basis::Cpu);
        assert!(
            page.contains(missed)
                && page.contains("| speed | 100 MB/s |")
                && !page.contains("aside")
        );
    }

    #[test]
    fn an_interval_that_holds_the_goal_decides_nothing() {
        let row = Row::sampled("ratio", "x", Basis::Cpu, vec![1.3, 1.42, 1.6]);
        let page = report_of(0.1, 0.0, row.held_to(Goal::at_most(1.4, 1.8)));
        assert!(page.contains("≤ 1.40: misses its goal, but not for certain\n"), "{page}");
    }

    #[test]
    fn a_goal_outside_the_interval_is_missed_for_certain() {
        let row = Row::sampled("ratio", "x", Basis::Cpu, vec![4.8, 5.3, 5.6]);
        let page = report_of(0.1, 0.0, row.held_to(Goal::at_least(10.0, 5.0)));
        assert!(page.contains("≥ 10.0: misses its goal\n"), "{page}");
    }

    #[test]
    fn what_means_nothing_is_left_out() {
        let row = Row::single("memory", "MiB", Basis::Memory, f64::NAN);
        let unknown = report_of(0.1, 0.0, row.held_to(Goal::at_most(40.0, 80.0)));
        assert!(!unknown.contains("| memory |"), "{unknown}");
        assert!(!report(0.1, 0.2, Basis::Wall).contains("| speed |"));
        assert!(!report(2.0, 0.0, Basis::Wall).contains("| speed |"));
    }

    #[test]
    fn a_figure_with_void_rows_is_named_with_the_cause() {
        let taken = "- X (`x`): the host, the kernel or other programs took 20.0 % of the cores.\n";
        assert!(report(0.1, 0.2, Basis::Wall).ends_with(taken));
        let loaded = "- X (`x`): the load average before the run was 2.00.\n";
        assert!(report(2.0, 0.0, Basis::Wall).ends_with(loaded));
        for whole in [report(0.1, 0.01, Basis::Wall), report(2.0, 0.2, Basis::Cpu)] {
            assert!(!whole.contains("Not shown"), "{whole}");
        }
    }

    #[test]
    fn numbers_have_three_digits_that_count() {
        let shown = [0.0, 0.0514, 1.418, 12.34, 123.4, 1234.5, 1_234_567.0].map(number);
        assert_eq!(shown, ["0", "0.051", "1.42", "12.3", "123", "1,234", "1,234,567"]);
    }
}
