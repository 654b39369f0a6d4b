//! One run, with whatever goes wrong in it, a panic too, turned into a report.

use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};

use crate::plan::Plan;
use crate::trace::Trace;
use crate::violation::Violation;
use crate::world::{Summary, World};

/// A run that found something.
#[derive(Debug)]
pub struct Failure {
    /// Its seed.
    pub seed: u64,
    /// The tests among which it is replayed.
    pub tests: &'static str,
    /// What it found.
    pub violation: Violation,
    /// What happened, if that was kept.
    pub trace: Vec<String>,
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for line in &self.trace {
            writeln!(f, "{line}")?;
        }
        writeln!(f, "{}", self.violation)?;
        write!(
            f,
            "replay: STATOR_SEED={} cargo test -p stator-sim --test it {} -- --nocapture",
            self.seed, self.tests
        )
    }
}

/// Makes the run of this plan.
///
/// # Errors
/// The first violation, or the panic that ended it.
pub fn run(plan: &Plan) -> Result<Summary, Box<Failure>> {
    traced(plan, Trace::silent()).map(|(summary, _)| summary)
}

/// Makes the run of this plan and keeps what happened.
///
/// # Errors
/// The first violation, or the panic that ended it.
pub fn replay(plan: &Plan) -> Result<(Summary, Vec<String>), Box<Failure>> {
    traced(plan, Trace::kept())
}

fn traced(plan: &Plan, trace: Trace) -> Result<(Summary, Vec<String>), Box<Failure>> {
    let violation = match caught(|| World::new(plan, trace.clone()).run()) {
        Ok(summary) => return Ok((summary, trace.take_lines())),
        Err(violation) => violation,
    };
    let tests = match plan.steer {
        Some(_) => "crash_points",
        None if plan.is_contended && plan.nodes > 1 => "contended_clusters",
        None if plan.is_contended => "a_contended_node",
        None if plan.clock_steps => "stepping_clusters",
        None if plan.limps => "limping_clusters",
        None if plan.is_racing => "racing_clusters",
        None if plan.triggers.is_some() => "triggering_clusters",
        None if plan.ailing.is_some() && plan.nodes > 5 => "wide_clusters",
        None if plan.ailing.is_some() => "ailing_clusters",
        None if plan.busy.is_some() && plan.nodes > 1 => "busy_clusters",
        None if plan.busy.is_some() => "busy_nodes",
        None if plan.archive.is_some_and(|it| it.puts_disks_back) => "past_clusters",
        None if plan.archive.is_some_and(|it| it.days.is_some()) => "day_after_day",
        None if plan.archive.is_some() && plan.nodes > 1 => "archives_of_clusters",
        None if plan.archive.is_some() => "archives_of_a_node",
        None if plan.nodes > 1 => "clusters_find_nothing",
        None => "seeds",
    };
    Err(Box::new(Failure { seed: plan.seed, tests, violation, trace: trace.take_lines() }))
}

/// A panic is a violation too.
pub(crate) fn caught<T>(run: impl FnOnce() -> Result<T, Violation>) -> Result<T, Violation> {
    catch_unwind(AssertUnwindSafe(run)).unwrap_or_else(|panic| {
        let text = panic.downcast_ref::<String>().map(String::as_str);
        let text = text.or_else(|| panic.downcast_ref::<&str>().copied());
        Err(Violation::new("panic", text.unwrap_or("the node panicked")))
    })
}
