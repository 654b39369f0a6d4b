//! `RemoteCluster`: the database of another region, which the one of this namespace trusts. Also what a `NodePool` needs to be one.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::crd::{Column, Rule};

/// The names of regions that can be names of objects, too.
pub(super) const REGION: &str = r"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$";
pub(super) const ADDRESS: &str = r"^[-._:A-Za-z0-9\[\]]+:[0-9]{1,5}$";

/// What status.remoteCluster of its NodePool says, and what it may do here.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, CustomResource)]
#[serde(rename_all = "camelCase")]
#[kube(
    group = "stator.dev",
    version = "v1alpha1",
    kind = "RemoteCluster",
    doc = "The database of another region, which may have replicas of the tables of this namespace. It is named after its region.",
    namespaced,
    status = "RemoteClusterStatus",
    shortname = "srcl",
    category = "stator",
    derive = "PartialEq"
)]
pub struct RemoteClusterSpec {
    /// The name of its region.
    #[schemars(length(max = 32), regex(pattern = REGION))]
    pub region_name: String,
    /// Its id.
    #[schemars(length(max = 32), regex(pattern = r"^[0-9a-f]{32}$"))]
    pub cluster_id: String,
    /// HOST:PORT of its Service for regions.
    #[schemars(length(max = 260), regex(pattern = ADDRESS))]
    pub address: String,
    /// The certificates of its authorities, in PEM.
    #[schemars(length(max = 65_536))]
    pub ca_certificate: String,
    /// If true, its clients may do everything here, by requests that they sign for this region. Terraform needs that.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub accept_clients: Option<bool>,
}

/// All that another region needs to reach a cluster and to trust it. Nothing of it is a secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Contact {
    /// The name of its region.
    pub region_name: String,
    /// Its id.
    pub cluster_id: String,
    /// HOST:PORT of its Service for regions, once that is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
    /// The certificate of its authority, in PEM. While the authority is replaced, there are two.
    pub ca_certificate: String,
}

/// How a remote cluster is.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RemoteClusterStatus {
    /// The generation of the object that this status belongs to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// How the object is: Ready, Reconciling and Stalled.
    #[serde(default)]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["type"]))]
    pub conditions: Vec<Condition>,
}

/// The Service by which other regions reach the nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RegionService {
    /// Its type. ClusterIP is for regions in one Kubernetes cluster, or behind a gateway of your own.
    #[serde(rename = "type")]
    pub type_: ServiceType,
    /// HOST:PORT that other regions dial. If absent, that of the load balancer, or the name of the Service in this Kubernetes cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 260), regex(pattern = ADDRESS))]
    pub address: Option<String>,
    /// Its port on all hosts.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65_535))]
    pub node_port: Option<i32>,
    /// The networks that its load balancer lets in; all if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 100))]
    pub load_balancer_source_ranges: Option<Vec<String>>,
    /// Its families of addresses; the first family of the Kubernetes cluster if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ip_family_policy: Option<IpFamilyPolicy>,
    /// Its annotations, such as those for an internal load balancer.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("maxProperties" = 64))]
    pub annotations: Option<BTreeMap<String, String>>,
}

/// The type of a Service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum ServiceType {
    /// It is reached in this Kubernetes cluster.
    #[serde(rename = "ClusterIP")]
    ClusterIp,
    /// It is reached at a port of each host.
    NodePort,
    /// It has a load balancer.
    LoadBalancer,
}

/// Whether a Service has addresses of IPv4 and of IPv6.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum IpFamilyPolicy {
    /// It has one.
    SingleStack,
    /// It has both if the Kubernetes cluster has.
    PreferDualStack,
    /// It has both, or is refused.
    RequireDualStack,
}

/// What the deletion of an object destroys.
pub(super) const PRUNING: &str =
    "Nothing but the trust in that cluster. It waits while a table has a replica there.";

/// What `kubectl get` shows.
pub(super) const COLUMNS: &[Column] = &[
    Column::new("Address", "string", ".spec.address"),
    Column::READY,
    Column::REASON,
    Column::AGE,
    Column::new("Cluster", "string", ".spec.clusterId").wide(),
    Column::MESSAGE,
];

/// What the API server refuses.
pub(super) const RULES: &[Rule] = &[
    // Two objects for one region would undo each other.
    Rule {
        field: ".spec.regionName",
        rule: "self.metadata.name == self.spec.regionName",
        message: "a RemoteCluster has the name of its region",
    },
    Rule {
        field: ".spec.caCertificate",
        rule: "self.spec.caCertificate.contains('-----BEGIN CERTIFICATE-----') && \
               !self.spec.caCertificate.contains('PRIVATE KEY')",
        message: "caCertificate has certificates in PEM, and no key",
    },
];
