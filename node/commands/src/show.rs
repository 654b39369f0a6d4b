//! Formats answers for people.

use stator_admin::api::{
    Clocks, Id, Node, NodeState, Owner, Partition, ReplicaChange, SlowRequest, SlowStep, Status,
    Table, Usage,
};
use stator_model::{NodeId, UnixMillis};

use crate::output::program;

/// How many digits of a range's ends are printed: enough to distinguish the partitions of a table.
const SHOWN_DIGITS: usize = 16;
/// A step of a slow request is printed if it took at least one part in so many of its time.
const SHOWN_PART: u64 = 10;

pub(super) fn status(
    status: &Status,
    nodes: &[Node],
    failing: Vec<String>,
    now: UnixMillis,
) -> String {
    let counts = &status.partitions;
    let leader = status.catalog_leader.map_or_else(
        || "unknown: nothing can be changed until most voters are up".to_owned(),
        |leader| name(nodes, leader),
    );
    let level = match status.possible_level > status.feature_level {
        true => format!(
            "{}; all nodes allow {}: `{program} admin raise-level`",
            status.feature_level,
            status.possible_level,
            program = program()
        ),
        false => status.feature_level.to_string(),
    };
    let reached = nodes.iter().filter(|node| node.reached).count();
    let present = nodes.iter().filter(|node| node.state != NodeState::Lost).count();
    let mut rows = vec![
        ("cluster", status.cluster.clone()),
        ("asked", name(nodes, status.node)),
        ("catalog led by", leader),
        ("feature level", level),
        ("throughput", format!("{:?}", status.throughput)),
        ("nodes", format!("{present}, {reached} reached")),
    ];
    rows.extend(nodes.iter().filter_map(|node| {
        let silence = passed(node.away_since?, now);
        let (name, left) = (name(nodes, node.id), node.replicas);
        let away = format!("{name} for {silence}; replicas to be recreated on other nodes: {left}");
        Some(("  away", away))
    }));
    let full = nodes.iter().filter(|node| node.disk_full);
    rows.extend(full.map(|node| ("  disk nearly full", name(nodes, node.id))));
    rows.extend(nodes.iter().flat_map(Node::trouble_lines).map(|line| ("  trouble", line)));
    rows.extend(clocks(status, nodes).into_iter().map(|line| ("  clock", line)));
    rows.extend(failing.into_iter().map(|task| ("  failing task", task)));
    rows.extend(unchecked(status).map(|tables| ("unchecked tables", tables)));
    rows.extend(status.differences.iter().map(|it| ("difference", it.to_string())));
    if !status.paused_expiry.is_empty() {
        let (names, program) = (status.paused_expiry.join(", "), program());
        rows.push((
            "expiry paused",
            format!("{names}: check their items, then `{program} admin restore release-expiry ID`"),
        ));
    }
    rows.extend([
        ("partitions", counts.total.to_string()),
        ("  under-replicated", counts.under_replicated.to_string()),
        ("  without a leader", counts.without_leader.to_string()),
        ("  changing", counts.changing.to_string()),
    ]);
    table(rows.into_iter().map(|(what, value)| vec![what.to_owned(), value]).collect())
}

/// What is wrong with the clocks, a line each.
pub fn clocks(status: &Status, nodes: &[Node]) -> Vec<String> {
    let Clocks { step_millis, timestamps_ahead_until, wrong } = &status.clocks;
    let offset = |millis: i64| {
        // Messages take their time.
        let length = match millis.unsigned_abs() + 1_000 {
            short @ ..120_000 => format!("{}s", short / 1_000),
            long => passed(0, UnixMillis(long)),
        };
        format!("{length} {}", if millis > 0 { "ahead" } else { "behind" })
    };
    let wrong = wrong.iter().map(|it| {
        format!(
            "{} is {}: correct the clock of its host",
            name(nodes, it.node),
            offset(it.ahead_millis)
        )
    });
    let step = step_millis.map(|by| {
        let (by, program) = (offset(by), program());
        format!("the clocks are {by} of steady time, and that step is held; if they are right: `{program} admin clock accept`")
    });
    let ahead = timestamps_ahead_until.map(|until| {
        format!(
            "timestamps are ahead until {}: no second before that can be restored",
            UnixMillis(until)
        )
    });
    wrong.chain(step).chain(ahead).collect()
}

/// The unchecked tables and what to do about them, if there are any.
pub fn unchecked(status: &Status) -> Option<String> {
    let (names, program) = (status.unchecked_tables.join(", "), program());
    (!names.is_empty()).then(|| {
        format!(
            "{names}: they may have been compressed without checksums; compare each with a good copy, then `{program} admin mark-checked TABLE`"
        )
    })
}

pub(super) fn nodes(nodes: &[Node], now: UnixMillis) -> String {
    let head = ["NAME", "STATE", "REACHED", "REPLICAS", "CATALOG", "ZONE", "POOL", "PEER", "ID"];
    let mut rows = vec![head.map(str::to_owned).to_vec()];
    rows.extend(nodes.iter().map(|node| {
        vec![
            or_dash(&node.name),
            node.state.name().to_owned(),
            match (node.away_since, node.reached) {
                (Some(since), _) => format!("away({})", passed(since, now)),
                (None, true) => "yes".to_owned(),
                (None, false) => "no".to_owned(),
            },
            node.replicas.to_string(),
            node.role.name().to_owned(),
            or_dash(&node.zone),
            or_dash(&node.pool),
            or_dash(&node.addresses.peer),
            node.id.to_string(),
        ]
    }));
    table(rows)
}

pub(super) fn partitions(partitions: &[Partition], nodes: &[Node]) -> String {
    let head = [
        "ID", "TABLE", "FROM", "TO", "EPOCH", "LEADER", "REPLICAS", "CHANGE", "MIB", "READ/S",
        "WRITE/S",
    ];
    let mut rows = vec![head.map(str::to_owned).to_vec()];
    rows.extend(partitions.iter().map(|it| {
        let mut replicas: Vec<_> = it.replicas.iter().map(|node| name(nodes, *node)).collect();
        if let Some(first) = replicas.first_mut().filter(|_| it.is_pinned) {
            first.push_str("(pinned)");
        }
        let usage =
            |of: fn(Usage) -> u64| it.usage.map_or_else(|| "-".to_owned(), |it| of(it).to_string());
        vec![
            it.id.to_string(),
            it.table.clone(),
            or_dash(&digits(&it.start)),
            or_dash(&it.end.as_deref().map(digits).unwrap_or_default()),
            it.epoch.to_string(),
            it.leader.map_or_else(|| "-".to_owned(), |leader| name(nodes, leader)),
            replicas.join(","),
            match (it.change, it.split) {
                (Some(it), _) => change(it, nodes),
                (None, Some(child)) => format!("split: {child}"),
                (None, None) => "-".to_owned(),
            },
            usage(|it| it.bytes >> 20),
            usage(|it| it.read_units),
            usage(|it| it.write_units),
        ]
    }));
    table(rows)
}

pub(super) fn slow(requests: &[SlowRequest], now: UnixMillis) -> String {
    if requests.is_empty() {
        return "No request of the last ten minutes took a millisecond.".to_owned();
    }
    let millis = |micros: u64| format!("{:.1}", micros as f64 / 1e3);
    let step = |it: &SlowStep| format!("{} {} {}", it.thread, it.step, millis(it.micros));
    let head = ["MS", "OPERATION", "STATUS", "AGO", "STEPS"];
    let mut rows = vec![head.map(str::to_owned).to_vec()];
    rows.extend(requests.iter().map(|it| {
        let steps = it.steps.iter().filter(|step| step.micros * SHOWN_PART >= it.micros);
        vec![
            millis(it.micros),
            it.operation.clone(),
            it.status.to_string(),
            passed(it.at, now),
            or_dash(&steps.map(step).collect::<Vec<_>>().join(", ")),
        ]
    }));
    table(rows)
}

pub(super) fn tables(tables: &[Table]) -> String {
    let head = ["NAME", "STATUS", "OWNER", "PARTITIONS", "ITEMS", "BYTES"];
    let mut rows = vec![head.map(str::to_owned).to_vec()];
    let count = |count: Option<u64>| count.map_or_else(|| "-".to_owned(), |it| it.to_string());
    rows.extend(tables.iter().map(|it| {
        vec![
            it.name.clone(),
            it.status.name().to_owned(),
            match &it.owner {
                Owner::Api => "clients".to_owned(),
                Owner::Object(object) => object.clone(),
                Owner::Retained => "none".to_owned(),
            },
            match it.without_leader {
                0 => it.partitions.to_string(),
                missing => format!("{} ({missing} without a leader)", it.partitions),
            },
            count(it.item_count),
            count(it.size_bytes),
        ]
    }));
    let notes: Vec<_> = super::archive::notes(tables).collect();
    if notes.is_empty() { table(rows) } else { format!("{}\n\n{}", table(rows), notes.join("\n")) }
}

/// What an operator has to know before a node is declared lost.
pub(super) fn meaning_of_lost(node: &Node) -> String {
    let Node { name, id, replicas, .. } = node;
    let reached = match node.reached {
        true => format!(
            "\n{name} is reached right now. If its disk is well, use `{program} admin drain {name}` instead.",
            program = program()
        ),
        false => String::new(),
    };
    format!(
        "This says that the data of {name} ({id}) is gone for good. It never comes back under this identity, even \
         if its disk turns up again, and its replicas ({replicas}) are recreated on other nodes.{reached}\n\
         If that is so, run the command again with --yes."
    )
}

fn change(ReplicaChange { add, remove }: ReplicaChange, nodes: &[Node]) -> String {
    let part = |sign: char, node: Option<Id<NodeId>>| {
        node.map(|node| format!("{sign}{}", name(nodes, node)))
    };
    let parts: Vec<_> = part('+', add).into_iter().chain(part('-', remove)).collect();
    parts.join(" ")
}

/// The name of a node; its id if it has no name, or is not in the list.
pub(super) fn name(nodes: &[Node], id: Id<NodeId>) -> String {
    match nodes.iter().find(|node| node.id == id && !node.name.is_empty()) {
        // Another node may have the same name.
        Some(node) if node.state == NodeState::Lost => format!("{}(LOST)", node.name),
        Some(node) => node.name.clone(),
        None => id.to_string(),
    }
}

/// Replaces the ids of nodes in a text by their names.
pub(super) fn with_names(text: &str, nodes: &[Node]) -> String {
    let is_end = |character: char| !character.is_ascii_alphanumeric();
    let word = |word: &str| {
        let id = word.trim_end_matches(is_end);
        let id: Option<Id<NodeId>> = id.parse().ok();
        id.map_or_else(|| word.to_owned(), |id| word.replace(&id.to_string(), &name(nodes, id)))
    };
    text.split_inclusive(is_end).map(word).collect()
}

/// How much time has passed, in a short form.
fn passed(since: u64, now: UnixMillis) -> String {
    let minutes = now.0.saturating_sub(since) / 60_000;
    match minutes {
        0..120 => format!("{minutes}min"),
        120..2_880 => format!("{}h", minutes / 60),
        2_880.. => format!("{}d", minutes / 1_440),
    }
}

fn digits(text: &str) -> String {
    text.chars().take(SHOWN_DIGITS).collect()
}

pub(super) fn or_dash(text: &str) -> String {
    if text.is_empty() { "-".to_owned() } else { text.to_owned() }
}

/// Aligns the columns of these rows.
pub fn table(rows: Vec<Vec<String>>) -> String {
    let columns = rows.iter().map(Vec::len).max().unwrap_or(0);
    let cells = |column: usize| rows.iter().filter_map(move |row| row.get(column));
    let widths: Vec<usize> = (0..columns)
        .map(|column| cells(column).map(|cell| cell.chars().count()).max().unwrap_or(0))
        .collect();
    let line = |row: &Vec<String>| {
        let cells = row.iter().zip(&widths).map(|(cell, width)| format!("{cell:width$}"));
        cells.collect::<Vec<_>>().join("  ").trim_end().to_owned()
    };
    rows.iter().map(line).collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::find::tests::described;

    #[test]
    fn columns_stand_under_each_other() {
        let rows = [["A", "LONG"], ["über", "x"]].map(|row| row.map(str::to_owned).to_vec());
        assert_eq!(table(rows.into()), "A     LONG\nüber  x");
    }

    #[test]
    fn nodes_that_are_away_say_for_how_long() {
        let minutes = |count: u64| UnixMillis(1_000 + count * 60_000);
        for (since, text) in [(0, "0min"), (119, "119min"), (121, "2h"), (2_900, "2d")] {
            assert_eq!(passed(1_000, minutes(since)), text);
        }
        let away = Node { away_since: Some(1_000), ..described(1, "a", NodeState::Active) };
        let shown = nodes(&[away, described(2, "b", NodeState::Active)], minutes(42));
        let reached = |line: &str| line.split_whitespace().nth(2).map(str::to_owned);
        let reached: Vec<_> = shown.lines().filter_map(reached).collect();
        assert_eq!(reached, ["REACHED", "away(42min)", "yes"]);
    }

    #[test]
    fn people_read_names_and_not_ids() {
        let nodes = [
            described(1, "a", NodeState::Lost),
            described(2, "a", NodeState::Active),
            described(3, "", NodeState::Active),
        ];
        let text = with_names("n2 is not n1, n3 or n21: p2", &nodes);
        assert_eq!(text, "a is not a(LOST), n3 or n21: p2");
    }
}
