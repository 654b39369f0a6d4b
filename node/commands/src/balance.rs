//! The plan of the balancer, as people read it.

use stator_admin::api::{Balance, Node, NodeBurden, PlannedMove};

use super::show;
use crate::output::program;

pub(super) fn plan(plan: &Balance, nodes: &[Node]) -> String {
    let burden = |node: &Node| {
        let it: &NodeBurden = plan.nodes.iter().find(|it| it.node == node.id)?;
        Some(vec![
            node.name.clone(),
            show::or_dash(&node.zone),
            (it.bytes >> 20).to_string(),
            format!("{:.2} %", it.bytes as f64 * 100.0 / it.disk_bytes.max(1) as f64),
            it.load.to_string(),
            if it.has_room { "yes" } else { "no" }.to_owned(),
        ])
    };
    let planned = |it: &PlannedMove| {
        vec![
            if it.is_leader { "leader" } else { "replica" }.to_owned(),
            it.partition.to_string(),
            show::name(nodes, it.from),
            show::name(nodes, it.to),
            (it.bytes >> 20).to_string(),
            it.reason.clone(),
        ]
    };
    let mut parts = vec![table(
        ["NODE", "ZONE", "MIB", "OF DISK", "LOAD", "ROOM"],
        nodes.iter().filter_map(burden),
    )];
    parts.push(match plan.moves.is_empty() {
        true => "no further move would make nodes much more even".to_owned(),
        false => {
            table(["MOVE", "PARTITION", "FROM", "TO", "MIB", "WHY"], plan.moves.iter().map(planned))
        }
    });
    if plan.is_paused {
        parts.push(format!(
            "balancing is paused: `{program} admin balance --resume`",
            program = program()
        ));
    } else if plan.waits_for_repairs {
        parts
            .push("these moves wait until lost, absent and draining nodes are replaced".to_owned());
    }
    parts.join("\n\n")
}

fn table(head: [&str; 6], rows: impl Iterator<Item = Vec<String>>) -> String {
    let head = head.map(str::to_owned).to_vec();
    show::table([head].into_iter().chain(rows).collect()).trim_end().to_owned()
}
