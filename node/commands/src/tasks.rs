//! Background tasks, as people read them.

use stator_admin::api::{NodeTasks, Task, Tasks};

use super::show;
use crate::output::program;

/// Failing tasks that `status` names, at most.
const NAMED: usize = 10;

pub(super) fn table(all: &Tasks) -> String {
    let head = ["NODE", "TASK", "SUBJECT", "DONE", "LAG", "FAILURES", "LAST ERROR"];
    let row = |(node, task): (&str, &Task)| {
        let total = task.total.map(|total| format!(" of {total}")).unwrap_or_default();
        vec![
            node.to_owned(),
            task.kind.clone(),
            show::or_dash(&task.subject),
            format!("{}{total}", task.done),
            format!("{}.{}s", task.lag_millis / 1000, task.lag_millis % 1000 / 100),
            task.failures.to_string(),
            show::or_dash(task.last_error.as_deref().unwrap_or_default()),
        ]
    };
    let rows = [head.map(str::to_owned).to_vec()].into_iter().chain(each(all).map(row));
    let note = |NodeTasks { name, tasks, more, .. }: &NodeTasks| match tasks {
        None => Some(format!("{name} does not answer, or the feature level is below 14")),
        Some(_) => more.then(|| format!("{name} has more tasks")),
    };
    let table = show::table(rows.collect());
    all.nodes
        .iter()
        .filter_map(note)
        .fold(table, |text, note| format!("{}\n{note}", text.trim_end()))
}

/// A line for each of the first tasks that fail.
pub fn failing(all: &Tasks) -> Vec<String> {
    let line = |(node, task): (&str, &Task)| {
        let name = format!("{} {}", task.kind, task.subject);
        Some(format!("{} on {node}: {}", name.trim_end(), task.last_error.as_ref()?))
    };
    let mut lines: Vec<String> = each(all).filter_map(line).collect();
    if let more @ 1.. = lines.len().saturating_sub(NAMED) {
        lines.truncate(NAMED);
        lines.push(format!("{more} more: `{program} admin tasks`", program = program()));
    }
    lines
}

fn each(all: &Tasks) -> impl Iterator<Item = (&str, &Task)> {
    all.nodes.iter().flat_map(|node| node.tasks.iter().flatten().map(|task| (&*node.name, task)))
}
