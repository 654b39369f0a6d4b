//! The JSON of DescribeRoutes: all that it takes to find the partition and the node for a key, and no key of any item.

use serde::{Deserialize, Serialize};
use stator_model::{KeyAttribute, KeyAttributes, KeyType};

/// What DescribeRoutes is asked.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct RoutesInput {
    /// The name of the table.
    pub table_name: String,
}

/// What it answers.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct Routes {
    /// The id of the cluster.
    pub cluster: String,
    /// How old what an eventually consistent read finds may be.
    pub staleness_millis: u64,
    /// Whether all nodes keep that bound for transactions too. Older nodes do not say.
    #[serde(default)]
    pub staleness_covers_transactions: bool,
    /// The nodes that have an address for clients.
    pub nodes: Vec<NodeRoute>,
    /// What partition keys are hashed with.
    pub hash_secret: [u8; 16],
    /// The keys of the table.
    pub keys: RouteKeys,
    /// Its partitions, in order.
    pub partitions: Vec<PartitionRoute>,
    /// Its indexes.
    pub indexes: Vec<IndexRoutes>,
}

/// A node.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct NodeRoute {
    /// Its id.
    pub id: u64,
    /// `host:port`, with the kind of port that the request came to.
    pub address: String,
    /// Its zone.
    pub zone: String,
}

/// An index.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct IndexRoutes {
    /// Its name.
    pub name: String,
    /// Its keys.
    pub keys: RouteKeys,
    /// Those of a global index. A local one lies in those of its table.
    pub partitions: Option<Vec<PartitionRoute>>,
}

/// A partition.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct PartitionRoute {
    /// Its id.
    pub id: u64,
    /// The hash with which it begins.
    pub start: u64,
    /// The nodes of its replicas, the leader first.
    pub nodes: Vec<u64>,
}

/// The names and types of key attributes.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct RouteKeys {
    partition: Vec<(String, String)>,
    sort: Vec<(String, String)>,
}

impl From<&KeyAttributes> for RouteKeys {
    fn from(keys: &KeyAttributes) -> Self {
        let pair = |it: &KeyAttribute| (it.name.clone(), it.key_type.name().to_owned());
        let all = |attributes: &[KeyAttribute]| attributes.iter().map(pair).collect();
        Self { partition: all(&keys.partition), sort: all(&keys.sort) }
    }
}

impl RouteKeys {
    /// `None` if a type is not known.
    pub fn attributes(&self) -> Option<KeyAttributes> {
        let attribute = |(name, kind): &(String, String)| {
            let types = [KeyType::S, KeyType::N, KeyType::B];
            let key_type = types.into_iter().find(|it| it.name() == kind)?;
            Some(KeyAttribute { name: name.clone(), key_type })
        };
        let all = |pairs: &[_]| pairs.iter().map(attribute).collect::<Option<_>>();
        Some(KeyAttributes { partition: all(&self.partition)?, sort: all(&self.sort)? })
    }
}
