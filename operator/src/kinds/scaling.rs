//! The fields of both kinds that concern auto-scaling.
//!
//! Those of a status have a field manager of their own, like the condition [`SCALING_ACTIVE`]: the controllers neither write nor remove them.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use stator_admin::ScalingMode;

/// The condition that says whether there are metrics to scale by.
pub const SCALING_ACTIVE: &str = "ScalingActive";

/// A number of nodes that follows the load.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct NodeScaling {
    /// Auto if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mode: Option<ScalingMode>,
    /// The fewest nodes; 3 if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 3, max = 300))]
    pub min_replicas: Option<i32>,
    /// The most nodes.
    #[schemars(range(min = 3, max = 300))]
    pub max_replicas: i32,
}

/// Disks that grow before they are full.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct AutoGrow {
    /// All disks grow when this percentage of one is used; 80 if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 10, max = 95))]
    pub threshold_percent: Option<i32>,
    /// By this percentage of their size; 20 if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 5, max = 400))]
    pub step_percent: Option<i32>,
    /// Up to this size, such as 1Ti.
    #[schemars(length(max = 16), regex(pattern = r"^[0-9]{1,9}(\.[0-9]{1,3})?[MGT]i?$"))]
    pub max_size: String,
}

/// What auto-scaling has decided about a pool.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ScaledPool {
    /// How many nodes there are to be, in place of spec.replicas. Only with autoScaling in the mode Auto.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub desired_replicas: Option<i32>,
    /// How many nodes the load asks for.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub recommended_replicas: Option<i32>,
    /// What keeps the pool from having fewer nodes, while it has more than autoScaling.minReplicas.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub scale_in_held_by: Option<String>,
    /// The size that storage.autoGrow has chosen. It counts if it is larger than storage.size.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub desired_storage_size: Option<String>,
}

/// What auto-scaling has decided about a table.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ScaledTable {
    /// The units that the table has now, if they are scaled.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub provisioned_throughput: Option<Throughput>,
    /// Those of each global index whose units are scaled.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub index_throughput: Vec<Throughput>,
}

/// Units that are scaled.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Throughput {
    /// The name of the index.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub index_name: Option<String>,
    /// Units to read.
    pub read_capacity_units: i64,
    /// Units to write.
    pub write_capacity_units: i64,
    /// The units to read that auto-scaling would set next, if it may not.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub recommended_read_capacity_units: Option<i64>,
    /// The same for writes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub recommended_write_capacity_units: Option<i64>,
    /// When units last went up.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_increase_date_time: Option<Time>,
    /// When they last went down.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_decrease_date_time: Option<Time>,
    /// How often they went down on this UTC day.
    pub number_of_decreases_today: i64,
}

impl NodeScaling {
    /// Whether it takes the place of `replicas`.
    pub fn is_auto(self) -> bool {
        self.mode.unwrap_or_default() == ScalingMode::Auto
    }

    /// The number within the bounds that is nearest to this one.
    pub fn clamp(self, nodes: i32) -> i32 {
        nodes.max(self.min_replicas.unwrap_or(super::FEWEST_NODES)).min(self.max_replicas)
    }
}
