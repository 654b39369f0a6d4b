//! The result of a figure: for the terminal, and as JSON for `.ci/accept`, which writes the page.

use serde_json::{Value, json};

use crate::figure::{Basis, Better, Figure, Goal, Row, Verdict};
use crate::stats::Estimate;

/// If others used more than this share of the machine, the wall clock is not believed.
const QUIET_SHARE: f64 = 0.05;

/// What was measured.
#[derive(Debug)]
pub struct Report {
    /// The share of the machine that others used meanwhile, 0 to 1.
    pub neighbours: f64,
    /// The answers.
    pub rows: Vec<Row>,
}

impl Report {
    /// All rows, with their goals.
    pub fn text(&self) -> String {
        let line = |row: &Row| {
            let mut parts = cells(row);
            parts.extend(
                row.goal.map(|goal| format!("goal {}{}", bound(&goal), verdict(row, &goal))),
            );
            parts.extend(self.why_void(row));
            parts.extend(Some(row.note.clone()).filter(|note| !note.is_empty()));
            format!("   {}\n", parts.join(" | "))
        };
        self.rows.iter().map(line).collect()
    }

    /// The section of the page: the method, and a table whose first row is the header.
    pub fn section(&self, figure: &Figure) -> Value {
        let header = match self.rows.iter().find_map(|row| row.peer.as_ref()) {
            Some(peer) => json!(["figure", "Stator", peer.name, "ratio"]),
            None => json!(["figure", "result"]),
        };
        let line = |row: &Row| match self.why_void(row) {
            Some(why) => json!([row.what, why]),
            None => json!(cells(row)),
        };
        let rows = self.rows.iter().filter(|row| row.is_shown).map(line);
        let table: Value = std::iter::once(header).chain(rows).collect();
        json!({"method": figure.how, "table": table})
    }

    fn why_void(&self, row: &Row) -> Option<String> {
        let percent = 100.0 * self.neighbours;
        (row.basis == Basis::Wall && self.neighbours > QUIET_SHARE)
            .then(|| format!("void: others took {percent:.1} % of the cores"))
    }
}

fn cells(row: &Row) -> Vec<String> {
    let result = |estimate: Estimate, unit| {
        let median = with_unit(estimate.median, unit);
        match row.samples.len() {
            0 | 1 => median,
            _ => format!("{median} ({} to {})", number(estimate.low), number(estimate.high)),
        }
    };
    let of_peer =
        row.peer.iter().flat_map(|peer| [result(peer.value, row.unit), result(peer.ratio, "x")]);
    [row.what.clone(), result(row.value, row.unit)].into_iter().chain(of_peer).collect()
}

/// What there is to say of a result that does not clearly meet its goal.
fn verdict(row: &Row, goal: &Goal) -> String {
    let judged = row.peer.as_ref().map_or(row.value, |peer| peer.ratio);
    let [low, verdict, high] =
        [judged.low, judged.median, judged.high].map(|value| goal.verdict(value));
    let is_certain = match verdict {
        Verdict::Meets => return String::new(),
        Verdict::Misses => low != Verdict::Meets && high != Verdict::Meets,
        Verdict::BelowFloor => low == high,
    };
    if is_certain { format!(": {verdict}") } else { format!(": {verdict}, but not for certain") }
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
    use crate::figures::headline::FIGURE;

    fn report(neighbours: f64, row: Row) -> Report {
        Report { neighbours, rows: vec![row, Row::single("aside", "", Basis::Count, 1.0)] }
    }

    fn speed(basis: Basis) -> Row {
        Row::single("speed", "MB/s", basis, 100.0).held_to(Goal::at_least(250.0, 120.0))
    }

    #[test]
    fn a_figure_that_misses_says_so_and_the_page_has_neither_goals_nor_asides() {
        let report = report(0.01, speed(Basis::Wall));
        assert!(report.text().contains("speed | 100 MB/s | goal ≥ 250: misses its floor\n"));
        assert_eq!(
            report.section(&FIGURE)["table"],
            json!([["figure", "result"], ["speed", "100 MB/s"]])
        );
    }

    #[test]
    fn an_interval_that_holds_the_goal_decides_nothing() {
        let row = Row::sampled("ratio", "x", Basis::Cpu, vec![1.3, 1.42, 1.6]);
        let text = report(0.0, row.held_to(Goal::at_most(1.4, 1.8))).text();
        assert!(text.contains("≤ 1.40: misses its goal, but not for certain\n"), "{text}");
    }

    #[test]
    fn a_goal_outside_the_interval_is_missed_for_certain() {
        let row = Row::sampled("ratio", "x", Basis::Cpu, vec![4.8, 5.3, 5.6]);
        let text = report(0.0, row.held_to(Goal::at_least(10.0, 5.0))).text();
        assert!(text.contains("≥ 10.0: misses its goal\n"), "{text}");
    }

    #[test]
    fn beside_a_peer_its_value_is_shown_and_the_ratio_is_judged() {
        let report = report(
            0.0,
            speed(Basis::Cpu).held_to(Goal::at_most(0.5, 1.0)).beside("peer", &[400.0]),
        );
        let table = json!([
            ["figure", "Stator", "peer", "ratio"],
            ["speed", "100 MB/s", "400 MB/s", "0.250x"]
        ]);
        assert_eq!(report.section(&FIGURE)["table"], table);
        assert!(report.text().contains("goal ≤ 0.500\n"));
    }

    #[test]
    fn only_the_wall_clock_is_void_on_a_busy_machine_and_says_why() {
        let result = |basis| report(0.2, speed(basis)).section(&FIGURE)["table"][1][1].clone();
        assert_eq!(result(Basis::Wall), "void: others took 20.0 % of the cores");
        assert_eq!(result(Basis::Cpu), "100 MB/s");
    }

    #[test]
    fn numbers_have_three_digits_that_count() {
        let shown = [0.0, 0.0514, 1.418, 12.34, 123.4, 1234.5, 1_234_567.0].map(number);
        assert_eq!(shown, ["0", "0.051", "1.42", "12.3", "123", "1,234", "1,234,567"]);
    }
}
