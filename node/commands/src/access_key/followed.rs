//! Which nodes have not followed a change of the catalog.

use std::time::Duration;

use stator_admin::api::{Node, NodeState};

use crate::AdminCli;
use crate::error::Error;

const LOOK_EVERY: Duration = Duration::from_millis(100);
/// Reports take some seconds among hundreds of nodes.
const LOOKS: usize = 50;

impl AdminCli {
    /// Waits until all nodes have the catalog of the one that was asked. Returns the names of those of which that is not known.
    pub(super) async fn until_followed(&self) -> Result<Vec<String>, Error> {
        let mut nodes = self.client.nodes().await?.nodes;
        let Some(index) = nodes.iter().filter_map(|node| node.catalog_index).max() else {
            // The node that answers is of a version without reports.
            return Ok(Vec::new());
        };
        let is_behind = |node: &Node| {
            (node.reached || node.catalog_index.is_some()) && node.catalog_index < Some(index)
        };
        for _ in 0..LOOKS {
            if !nodes.iter().any(is_behind) {
                break;
            }
            tokio::time::sleep(LOOK_EVERY).await;
            nodes = self.client.nodes().await?.nodes;
        }
        nodes.retain(|node| node.state != NodeState::Lost && node.catalog_index < Some(index));
        Ok(nodes.into_iter().map(|node| node.name).collect())
    }
}
