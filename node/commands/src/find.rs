//! Finds the node that a user names.

use stator_admin::api::{Node, NodeState};

use super::error::Error;

/// The node with this name or id. A name means the node that has it now, and a lost node only if no other has the name.
pub(super) fn node<'a>(nodes: &'a [Node], text: &str) -> Result<&'a Node, Error> {
    if let Some(node) = nodes.iter().find(|node| node.id.to_string() == text) {
        return Ok(node);
    }
    let named = || nodes.iter().filter(|node| node.name == text);
    if let Some(node) = named().find(|node| node.state != NodeState::Lost) {
        return Ok(node);
    }
    let mut lost = named();
    match (lost.next(), lost.next()) {
        (Some(node), None) => Ok(node),
        (Some(_), Some(_)) => Err(Error::Ambiguous(text.to_owned())),
        (None, _) => Err(Error::NoNode(text.to_owned())),
    }
}

#[cfg(test)]
pub(super) mod tests {
    use stator_admin::api::{Addresses, CatalogRole, Id};
    use stator_model::NodeId;

    use super::*;

    pub(crate) fn described(id: u64, name: &str, state: NodeState) -> Node {
        Node {
            id: Id(NodeId::new(id)),
            name: name.to_owned(),
            zone: String::new(),
            pool: String::new(),
            state,
            role: CatalogRole::Learner,
            addresses: Addresses::default(),
            reached: true,
            disk_full: false,
            troubles: Vec::new(),
            unable: false,
            catalog_index: None,
            away_since: None,
            replicas: 0,
            generation: 1,
        }
    }

    #[test]
    fn a_name_means_the_node_that_has_it_now() {
        let nodes = [
            described(1, "a", NodeState::Lost),
            described(2, "a", NodeState::Draining),
            described(3, "b", NodeState::Lost),
            described(4, "c", NodeState::Lost),
            described(5, "c", NodeState::Lost),
        ];
        let id = |text| node(&nodes, text).map(|node| node.id.0.get()).ok();
        assert_eq!((id("a"), id("b"), id("n1"), id("n4")), (Some(2), Some(3), Some(1), Some(4)));
        assert!(matches!(node(&nodes, "c"), Err(Error::Ambiguous(_))));
        assert!(matches!(node(&nodes, "n9"), Err(Error::NoNode(_))));
    }
}
