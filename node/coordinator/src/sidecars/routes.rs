//! DescribeRoutes. Every node answers from its own catalog.

use std::sync::Arc;

use stator_catalog::{FeatureLevel, NodeState, PartitionDescription};
use stator_model::{KeyAttributes, KeyHash, TableDescription, TableId};
use stator_protocol::sidecar::{IndexRoutes, NodeRoute, PartitionRoute, Routes};
use stator_route::Leaders as _;

use crate::{Environment, Known};

/// The id of the cluster, as sidecars know it.
pub fn cluster_id(here: &impl Environment) -> String {
    let id = here.view(|picture| picture.catalog.cluster());
    format!("{:032x}", id.map_or(0, |id| u128::from_be_bytes(id.0)))
}

/// The routes of the table of this name, if there is one and the caller `may_use` it.
pub fn routes(
    here: &impl Environment,
    name: &str,
    may_use: impl FnOnce(&Arc<TableDescription>) -> bool,
) -> Option<Routes> {
    here.view(|picture| {
        let (catalog, known) = (&picture.catalog, Known::new(here, picture));
        let table = catalog.table_by_name(name)?;
        if !may_use(table) {
            return None;
        }
        let partition = |it: &Arc<PartitionDescription>| {
            let mut nodes: Vec<_> = it.replicas.iter().map(|(node, _)| *node).collect();
            nodes.sort_by_key(|node| Some(*node) != known.leader(it.id));
            let nodes = nodes.into_iter().map(|node| node.get()).collect();
            PartitionRoute { id: it.id.get(), start: KeyHash::at(&it.range.start).0, nodes }
        };
        let partitions = |id: TableId| catalog.partitions_of(id).iter().map(partition).collect();
        let local = table.local_indexes.iter().map(|index| IndexRoutes {
            name: index.name.clone(),
            keys: (&KeyAttributes::from(&index.key_schema(&table.key_schema))).into(),
            partitions: None,
        });
        let global = table.secondary_indexes().map(|index| IndexRoutes {
            name: index.name.clone(),
            keys: (&index.key_schema).into(),
            partitions: Some(partitions(index.id)),
        });
        let nodes = catalog.nodes().filter(|it| it.state != NodeState::Lost && it.away.is_none());
        let nodes = nodes.filter(|it| !it.addresses.client.is_empty()).map(|it| NodeRoute {
            id: it.id.get(),
            address: it.addresses.client.clone(),
            zone: it.zone.clone(),
        });
        Some(Routes {
            cluster: cluster_id(here),
            staleness_millis: here.settings().staleness.as_millis().try_into().unwrap_or(u64::MAX),
            staleness_covers_transactions: catalog.has_level(FeatureLevel::WHOLE_TRANSACTIONS),
            nodes: nodes.collect(),
            hash_secret: *table.hash_secret.as_bytes(),
            keys: (&KeyAttributes::from(&table.key_schema)).into(),
            partitions: partitions(table.id),
            indexes: local.chain(global).collect(),
        })
    })
}
