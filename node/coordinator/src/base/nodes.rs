//! Asks all nodes the same for an operator.

use stator_catalog::NodeState;
use stator_model::NodeId;

use crate::Environment;

/// The answers of all nodes that are not lost, in the order of their names. `ask` gets the id and the name of each.
pub(crate) async fn ask_each<F>(
    env: &impl Environment,
    ask: impl Fn((NodeId, String)) -> F,
) -> Vec<F::Output>
where
    F: Future + Send,
    F::Output: Send,
{
    let mut nodes: Vec<_> = env.view(|view| {
        let present = view.catalog.nodes().filter(|node| node.state != NodeState::Lost);
        present.map(|node| (node.id, node.name.clone())).collect()
    });
    nodes.sort_by(|(_, one), (_, other)| one.cmp(other));
    env.all(nodes.into_iter().map(ask).collect()).await
}
