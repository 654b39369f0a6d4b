//! Drains a node, and follows how far it is.

use std::process::ExitCode;
use std::time::Duration;

use stator_admin::api::{CatalogRole, Node, NodeState};

use super::error::Error;
use super::{AdminCli, find};
use crate::output::program;

/// How often to check how far it is.
const LOOK_EVERY: Duration = Duration::from_millis(500);
/// How many replicas a partition has, each on another node.
const REPLICAS: usize = 3;
/// 128 and SIGINT, as in shells.
const EXIT_INTERRUPTED: u8 = 130;

impl AdminCli {
    /// Has a node drained. With `wait`, prints how far it is, and returns when it has no replica any more.
    pub(super) async fn drain(&self, name: &str, wait: bool) -> Result<ExitCode, Error> {
        let node = self.node(name).await?;
        self.set_state(&node, NodeState::Draining).await?;
        if !wait {
            self.done(|| {
                format!("{} is being drained; replicas to go: {}", node.name, node.replicas)
            });
            return Ok(ExitCode::SUCCESS);
        }
        // By its id: another node may get the name.
        let id = node.id.to_string();
        tokio::select! {
            followed = self.follow(&id) => followed.map(|()| ExitCode::SUCCESS),
            _ = tokio::signal::ctrl_c() => {
                self.done(|| goes_on(&node.name, &self.target));
                Ok(ExitCode::from(EXIT_INTERRUPTED))
            }
        }
    }

    async fn follow(&self, id: &str) -> Result<(), Error> {
        let mut said = None;
        loop {
            let nodes = self.client.nodes().await?.nodes;
            let node = find::node(&nodes, id)?;
            let line = progress(node, &nodes);
            if said.as_ref() != Some(&line) {
                self.show(node, || line.clone());
                said = Some(line);
            }
            // Another operator may have activated it again.
            if node.replicas == 0 || node.state != NodeState::Draining {
                return Ok(());
            }
            tokio::time::sleep(LOOK_EVERY).await;
        }
    }
}

/// How far a node is drained, and what that waits for.
fn progress(node: &Node, nodes: &[Node]) -> String {
    let Node { name, replicas, .. } = node;
    if node.state != NodeState::Draining {
        return format!("{name} is {} again: it is not drained any more", node.state.name());
    }
    let active = nodes.iter().filter(|node| node.state == NodeState::Active).count();
    match (replicas, node.role) {
        (0, CatalogRole::Learner) => {
            format!(
                "{name}: nothing is left; stop it, then `{program} admin remove {name}`",
                program = program()
            )
        }
        (0, CatalogRole::Voter) => format!(
            "{name}: no replica is left, but it votes in the catalog, and no ACTIVE node can take \
             its vote: let another node join before you stop it"
        ),
        (1.., _) if active < REPLICAS => format!(
            "{name}: replicas to go: {replicas}; they wait for a node: {REPLICAS} have to be ACTIVE, \
             and {active} are"
        ),
        (1.., _) => format!("{name}: replicas to go: {replicas}"),
    }
}

fn goes_on(name: &str, options: &str) -> String {
    format!(
        "\nthe draining of {name} goes on without you. Watch it again:\n  \
         {program} admin {options} drain {name}\nTake it back:\n  \
         {program} admin {options} activate {name}",
        program = program()
    )
}
