//! `NodePool`: the nodes of the cluster that its namespace has.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{ResourceRequirements, Toleration};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use stator_admin::api::Throughput;

use super::crd::{Column, QUANTITY, Rule};
use super::remote_cluster::REGION;
use super::{
    Audit, AutoGrow, ClientService, ClientTls, Contact, Encryption, FEWEST_NODES, Ingress,
    NodeScaling, PodTemplate, RegionService, SCALING_ACTIVE, ScaledPool,
};
use crate::quantity::compare;

/// The nodes of a cluster, and where they run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema, CustomResource)]
#[serde(rename_all = "camelCase")]
#[kube(
    group = "stator.dev",
    version = "v1alpha1",
    kind = "NodePool",
    doc = "The storage nodes of the database that the namespace has. A namespace has one NodePool.",
    namespaced,
    status = "NodePoolStatus",
    shortname = "snp",
    category = "stator",
    derive = "PartialEq",
    scale(
        spec_replicas_path = ".spec.replicas",
        status_replicas_path = ".status.replicas",
        label_selector_path = ".status.selector"
    )
)]
pub struct NodePoolSpec {
    /// How many nodes there are, over all zones. A cluster begins with three or more; 3 if absent. Leave it out if an HPA or autoScaling sets the number.
    #[serde(default = "fewest_nodes")]
    #[schemars(range(min = 0, max = 300))]
    pub replicas: i32,
    /// How the number of nodes follows the load. In the mode Auto it takes the place of replicas.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub auto_scaling: Option<NodeScaling>,
    /// The zones of the nodes: values of the label topology.kubernetes.io/zone of hosts. If absent, nodes run wherever there is room, on
    /// different hosts if there are enough. Cannot be changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 16),
        inner(length(max = 40), regex(pattern = r"^[A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?$"))
    )]
    #[schemars(extend("x-kubernetes-list-type" = "set"))]
    pub zones: Option<Vec<String>>,
    /// The disk of each node.
    pub storage: Storage,
    /// If true, all nodes are stopped, and their disks stay. Tables serve again once it is false or absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub suspend: Option<bool>,
    /// If true, nodes write nothing that the previous version cannot read, so that the image can be set back. Otherwise that is impossible
    /// as soon as all nodes run the new version.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hold_feature_level: Option<bool>,
    /// When the nodes may begin to get a new version of the chart; at any time if absent. Changes of the pool itself never wait.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub upgrade_window: Option<UpgradeWindow>,
    /// Which limits of throughput the nodes enforce.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub throughput: Option<Throughput>,
    /// The AWS region of the database; that of the chart if absent. A change restarts the nodes, and applications have to sign for the new one.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 32), regex(pattern = REGION))]
    pub region: Option<String>,
    /// The AWS account of the database, so that policies from AWS match; "000000000000" if absent. ARNs with that one always match, too. A
    /// change restarts the nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 12), regex(pattern = r"^[0-9]{12}$"))]
    pub account: Option<String>,
    /// Opens the port 7100 of nodes to other regions, by the Service stator-regions. Global tables need it. To add or remove it restarts the
    /// nodes, one after the other.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub region_service: Option<RegionService>,
    /// TLS for clients. To add, change or remove it restarts the nodes, one after the other; a new certificate does not.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client_tls: Option<ClientTls>,
    /// A way in from outside of Kubernetes, by the Service dynamodb-external. It needs clientTls.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client_service: Option<ClientService>,
    /// The peers that the NetworkPolicy stator-nodes lets in. All, if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub network_policy: Option<Ingress>,
    /// Encrypts the disks of the nodes. It cannot be added or removed; other keys restart the nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub encryption: Option<Encryption>,
    /// Which requests about items the audit log has, beside all about tables. A change restarts the nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub audit: Option<Audit>,
    /// If false, there is no Secret stator-access-key, whose key may do everything. True if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub default_access_key: Option<bool>,
    /// The image of nodes; the one that the operator is configured with if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512))]
    pub image: Option<String>,
    /// The resources that each node requests, and their limits.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resources: Option<ResourceRequirements>,
    /// Labels that hosts of nodes have.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub node_selector: Option<BTreeMap<String, String>>,
    /// Taints of hosts that nodes tolerate.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 50))]
    pub tolerations: Option<Vec<Toleration>>,
    /// The PriorityClass of nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub priority_class_name: Option<String>,
    /// Further fields of the nodes' pods, as in a Deployment. A change restarts the nodes, one after the other.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub template: Option<PodTemplate>,
}

const fn fewest_nodes() -> i32 {
    FEWEST_NODES
}

impl NodePool {
    /// The pool as if a user had written into its `spec` what auto-scaling has decided.
    #[must_use]
    pub fn effective(&self) -> Self {
        let mut pool = self.clone();
        let status = self.status.clone().unwrap_or_default();
        if let Some(scaling) = self.spec.auto_scaling.filter(|it| it.is_auto()) {
            // It begins with the nodes that there are.
            let before = self.spec.replicas.max(status.replicas);
            pool.spec.replicas = scaling.clamp(status.scaled.desired_replicas.unwrap_or(before));
        }
        if self.spec.storage.auto_grow.is_some() {
            let size = &mut pool.spec.storage.size.0;
            for grown in
                [status.scaled.desired_storage_size, status.storage_size].into_iter().flatten()
            {
                if compare(&grown, size).is_some_and(|order| order.is_gt()) {
                    *size = grown;
                }
            }
        }
        pool
    }

    /// Its region, if that of the operator is `default`.
    pub fn region<'a>(&'a self, default: &'a str) -> &'a str {
        self.spec.region.as_deref().unwrap_or(default)
    }

    /// Whether clients may speak plain HTTP.
    pub fn allows_plain(&self) -> bool {
        self.spec.client_tls.as_ref().is_none_or(|tls| tls.allow_plain != Some(false))
    }

    /// Whether it asks for any kind of auto-scaling, or its status still shows some.
    pub fn is_scaled(&self) -> bool {
        self.spec.auto_scaling.is_some()
            || self.spec.storage.auto_grow.is_some()
            || self.status.as_ref().is_some_and(|it| it.scaled != ScaledPool::default())
    }
}

impl NodePoolStatus {
    /// The part that the controller of pools writes.
    #[must_use]
    pub fn without_scaling(mut self) -> Self {
        self.conditions.retain(|condition| condition.type_ != SCALING_ACTIVE);
        Self { scaled: ScaledPool::default(), ..self }
    }
}

/// Times that recur.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct UpgradeWindow {
    /// When it opens, in the format of cron: `0 2 * * SAT`.
    #[schemars(length(min = 1, max = 128))]
    pub schedule: String,
    /// How long it is open, such as 4h or 90m. An upgrade that has begun goes on.
    #[schemars(length(min = 2, max = 8), regex(pattern = r"^([0-9]{1,3}h)?([0-9]{1,3}m)?$"))]
    pub duration: String,
    /// The time zone of the schedule, such as Europe/Dublin; UTC if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 64))]
    pub time_zone: Option<String>,
}

/// The disk of a node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Storage {
    /// Its size, such as 100Gi. It grows if the StorageClass allows that. With a smaller size, the data moves to new disks.
    #[schemars(extend("pattern" = QUANTITY))]
    pub size: Quantity,
    /// Its StorageClass; the default one of the Kubernetes cluster if absent. With another name, the data moves to new disks.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub storage_class_name: Option<String>,
    /// What happens to the disk of a node that has left the cluster; Retain if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub when_scaled: Option<WhenScaled>,
    /// How it grows before it is full. The StorageClass has to allow that.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub auto_grow: Option<AutoGrow>,
}

/// What happens to the disk of a node that has left the cluster. It holds no data any more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum WhenScaled {
    /// It stays for the next node of the same name.
    Retain,
    /// Its claim is deleted.
    Delete,
}

/// How the nodes are.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct NodePoolStatus {
    /// The generation of the object that this status belongs to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// The id of the cluster: 32 hexadecimal digits that never change.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cluster: Option<String>,
    /// The newest format that nodes may write: versions that know this feature level can read it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub feature_level: Option<i32>,
    /// How many nodes there are.
    #[serde(default)]
    pub replicas: i32,
    /// How many of them serve.
    #[serde(default)]
    pub ready_replicas: i32,
    /// The size that the disks of new nodes have.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub storage_size: Option<String>,
    /// Which pods are nodes, for autoscalers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub selector: Option<String>,
    /// The URL for clients in this Kubernetes cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub endpoint: Option<String>,
    /// With clientTls: the URL with TLS for clients in this Kubernetes cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tls_endpoint: Option<String>,
    /// With clientService: the URL for clients outside.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub external_endpoint: Option<String>,
    /// With regionService: the spec of the RemoteCluster that other regions need for this one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub remote_cluster: Option<Contact>,
    /// What auto-scaling has decided.
    #[serde(flatten)]
    pub scaled: ScaledPool,
    /// How the object is: Ready, Reconciling and Stalled; with autoScaling also ScalingActive.
    #[serde(default)]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["type"]))]
    pub conditions: Vec<Condition>,
}

/// What the deletion of an object destroys.
pub(super) const PRUNING: &str =
    "Nothing: the nodes stop, and their disks stay for the next object.";

/// What `kubectl get` shows.
pub(super) const COLUMNS: &[Column] = &[
    Column::new("Nodes", "integer", ".status.replicas"),
    Column::new("Up", "integer", ".status.readyReplicas"),
    Column::READY,
    Column::REASON,
    Column::AGE,
    Column::MESSAGE,
];

/// What the API server refuses.
pub(super) const RULES: &[Rule] = &[
    Rule {
        field: ".spec",
        rule: "!self.metadata.name.contains('.') && self.metadata.name.size() <= 52 && \
               (!has(self.spec.zones) || \
               self.spec.zones.all(z, self.metadata.name.size() + z.size() <= 51))",
        message: "pods are named after pool and zone: a name without dots that has, with that of a zone, at most 51 characters",
    },
    Rule {
        field: ".spec.zones",
        rule: "has(self.spec.zones) == has(oldSelf.spec.zones) && \
               (!has(self.spec.zones) || self.spec.zones == oldSelf.spec.zones)",
        message: "zones cannot be changed",
    },
    Rule {
        field: ".spec.autoScaling",
        rule: "!has(self.spec.autoScaling) || !has(self.spec.autoScaling.minReplicas) || \
               self.spec.autoScaling.minReplicas <= self.spec.autoScaling.maxReplicas",
        message: "minReplicas is at most maxReplicas",
    },
    // The number has one owner. It becomes 3 when it is taken out.
    Rule {
        field: ".spec.replicas",
        rule: "self.spec.replicas == oldSelf.spec.replicas || self.spec.replicas == 3 || \
               !has(self.spec.autoScaling) || \
               (has(self.spec.autoScaling.mode) && self.spec.autoScaling.mode == 'Recommend')",
        message: "autoScaling sets the number of nodes: change its minReplicas, or set its mode to Recommend",
    },
    // StatefulSets are named after zones, and have no capitals, dots or underscores.
    Rule {
        field: ".spec.zones",
        rule: "!has(self.spec.zones) || self.spec.zones.all(z, self.spec.zones.exists_one(o, \
               o.lowerAscii().replace('.', '-').replace('_', '-') == \
               z.lowerAscii().replace('.', '-').replace('_', '-')))",
        message: "zones differ by more than capitals, dots and underscores",
    },
    // A smaller size would have no effect. The rule applies only when the size is reduced: all other writes pass, above all those of a
    // status.
    Rule {
        field: ".spec.storage.size",
        rule: "quantity(string(self.spec.storage.size)).compareTo(quantity(string(oldSelf.spec.storage.size))) >= 0 || \
               !has(self.spec.storage.autoGrow) || !has(self.status) || !has(self.status.storageSize) || \
               quantity(string(self.spec.storage.size)).compareTo(quantity(self.status.storageSize)) >= 0",
        message: "disks cannot shrink with autoGrow: take that out until they have shrunk",
    },
    Rule {
        field: ".spec.template.metadata.labels",
        rule: "!has(self.spec.template) || !has(self.spec.template.metadata) || \
               !has(self.spec.template.metadata.labels) || self.spec.template.metadata.labels.all(k, \
               !(k in ['app.kubernetes.io/name', 'app.kubernetes.io/component']) && !k.startsWith('stator.dev/'))",
        message: "nodes are found by the labels app.kubernetes.io/name, app.kubernetes.io/component and stator.dev/...: leave them out",
    },
    Rule {
        field: ".spec.template.metadata.annotations",
        rule: "!has(self.spec.template) || !has(self.spec.template.metadata) || \
               !has(self.spec.template.metadata.annotations) || \
               self.spec.template.metadata.annotations.all(k, !k.startsWith('stator.dev/'))",
        message: "annotations stator.dev/... are the operator's: leave them out",
    },
    Rule {
        field: ".spec.template.spec.volumes",
        rule: "!has(self.spec.template) || !has(self.spec.template.spec) || !has(self.spec.template.spec.volumes) || \
               self.spec.template.spec.volumes.all(v, \
               !(v.name in ['data', 'config', 'certificates', 'client-tls']) && !v.name.startsWith('key-'))",
        message: "the volumes data, config, certificates, client-tls and key-... are the operator's: choose another name",
    },
    Rule {
        field: ".spec.template.spec.containers",
        rule: "!has(self.spec.template) || !has(self.spec.template.spec) || !has(self.spec.template.spec.containers) || \
               self.spec.template.spec.containers.all(c, c.name != 'node' && !c.name.startsWith('key-'))",
        message: "the containers node and key-... are the operator's: choose another name, or add to the node in template.node",
    },
    Rule {
        field: ".spec.template.spec.initContainers",
        rule: "!has(self.spec.template) || !has(self.spec.template.spec) || !has(self.spec.template.spec.initContainers) || \
               self.spec.template.spec.initContainers.all(c, c.name != 'node' && !c.name.startsWith('key-'))",
        message: "the containers node and key-... are the operator's: choose another name, or add to the node in template.node",
    },
    Rule {
        field: ".spec.template.node.env",
        rule: "!has(self.spec.template) || !has(self.spec.template.node) || !has(self.spec.template.node.env) || \
               self.spec.template.node.env.all(e, !(e.name in ['POD_NAME', 'STATOR_MEMORY_REQUEST']))",
        message: "the variables POD_NAME and STATOR_MEMORY_REQUEST are the operator's: leave them out",
    },
    Rule {
        field: ".spec.template.node.volumeMounts",
        rule: "!has(self.spec.template) || !has(self.spec.template.node) || !has(self.spec.template.node.volumeMounts) || \
               self.spec.template.node.volumeMounts.all(m, \
               !m.mountPath.startsWith('/var/lib/stator') && !m.mountPath.startsWith('/etc/stator'))",
        message: "paths that begin with /var/lib/stator or /etc/stator are the node's: mount it elsewhere",
    },
    Rule {
        field: ".spec.clientService",
        rule: "!has(self.spec.clientService) || has(self.spec.clientTls) && \
               (self.spec.clientService.type == 'LoadBalancer' || has(self.spec.clientService.address))",
        message: "clientService needs clientTls, and an address unless it has a load balancer",
    },
    Rule {
        field: ".spec.clientTls",
        rule: "!has(self.spec.clientTls) || !has(self.spec.clientTls.secretName) || !has(self.spec.clientTls.hosts)",
        message: "hosts are for the certificate that the operator makes: put them into that of secretName",
    },
    Rule {
        field: ".spec.encryption",
        rule: "has(self.spec.encryption) == has(oldSelf.spec.encryption)",
        message: "encryption cannot be added or removed: restore the tables into a new database",
    },
    Rule {
        field: ".spec.encryption.keys",
        rule: "!has(self.spec.encryption) || self.spec.encryption.keys.all(k, \
               [has(k.secretName), has(k.vault), has(k.plugin)].exists_one(it, it) && \
               self.spec.encryption.keys.exists_one(o, o.name == k.name))",
        message: "each key has a name of its own, and exactly one of secretName, vault and plugin",
    },
    Rule {
        field: ".spec.encryption.keys",
        rule: "!has(self.spec.encryption) || self.spec.encryption.keys.all(k, !has(k.vault) || \
               has(k.vault.secretName) == (!has(k.vault.login) || has(k.vault.privateAuthority) && k.vault.privateAuthority))",
        message: "vault needs login or secretName; with login, secretName is only for privateAuthority",
    },
    // Other regions know the replicas here by that name, so it must not follow a value of the chart.
    Rule {
        field: ".spec.region",
        rule: "!has(self.spec.regionService) || has(self.spec.region)",
        message: "regionService needs region",
    },
    Rule {
        field: ".spec.region",
        rule: "!has(self.spec.regionService) || !has(oldSelf.spec.regionService) || \
               !has(self.spec.region) || self.spec.region == oldSelf.spec.region",
        message: "other regions know the database by its region: it cannot be changed while there is a regionService",
    },
    Rule {
        field: ".spec.regionService",
        rule: "!has(self.spec.regionService) || (self.spec.regionService.type == 'NodePort' ? \
               has(self.spec.regionService.nodePort) && has(self.spec.regionService.address) : \
               !has(self.spec.regionService.nodePort))",
        message: "the type NodePort needs nodePort and address, and no other type has nodePort",
    },
    Rule {
        field: ".spec.regionService.loadBalancerSourceRanges",
        rule: "!has(self.spec.regionService) || self.spec.regionService.type == 'LoadBalancer' || \
               !has(self.spec.regionService.loadBalancerSourceRanges)",
        message: "only the type LoadBalancer has loadBalancerSourceRanges",
    },
];
