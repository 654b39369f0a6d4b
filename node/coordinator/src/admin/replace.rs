//! Asks the nodes which replicas are healthy, so that the catalog can decide whether a node may be replaced (ADR 37).

use std::sync::Arc;

use stator_admin::api::{Failure, Replace};
use stator_catalog::{Command, FeatureLevel, Generation, NodeCommand, NodeState};
use stator_model::NodeId;

use super::catalog::refused;
use crate::{Environment, scrub};

/// The command for the catalog. A node that does not answer has no healthy replica.
pub(super) async fn command(here: &impl Environment, replace: Replace) -> Result<Command, Failure> {
    let node = replace.node.0;
    let catalog = here.view(|view| Arc::clone(&view.catalog));
    catalog.check_level(true, FeatureLevel::SCRUB).map_err(|refusal| refused(&refusal))?;
    let others = catalog.nodes().filter(|it| it.id != node && it.state != NodeState::Lost);
    let others: Vec<NodeId> = others.map(|it| it.id).collect();
    let of = |other| async move {
        let partitions = scrub::healthy_replicas(here, other).await;
        partitions.into_iter().map(move |partition| (other, partition))
    };
    let healthy =
        here.all(others.into_iter().map(of).collect()).await.into_iter().flatten().collect();
    let generation = Generation::new(replace.generation);
    Ok(Command::Node(NodeCommand::Replace { node, generation, healthy }))
}
