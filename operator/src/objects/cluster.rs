//! Objects that a cluster has once: its identity, its authority, and its network.

use k8s_openapi::api::core::v1::{ConfigMap, Secret, Service, ServiceAccount};
use k8s_openapi::api::networking::v1::NetworkPolicy;
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use serde_json::{Value, json};

use super::{Frame, Object, encoded, selector};
use super::{clients, encryption, ingress, without_nulls};
use crate::authority::Authority;
use crate::identity::{self, Identity};

/// The Service for clients.
pub(super) const CLIENTS: &str = "dynamodb";
/// Another name of the same, for clients with one endpoint for each API.
pub(super) const STREAMS: &str = "dynamodb-streams";
/// The Service that gives each node a host name. Other objects for all nodes have the same name.
pub(crate) const NODES: &str = "stator-nodes";
/// The NetworkPolicy that lets nodes reach each other if another policy limits outgoing connections.
pub(crate) const EGRESS: &str = "stator-nodes-egress";
/// The Secret with the key of the authority.
pub const AUTHORITY: &str = "stator-ca";
/// The port for clients.
pub(crate) const CLIENT_PORT: u16 = 8000;
/// The port for other nodes.
pub(super) const PEER_PORT: u16 = 7000;
/// The port of the admin API.
pub const ADMIN_PORT: u16 = 9000;

/// The identity of the cluster, which never changes.
pub(crate) fn identity(identity: &Identity) -> Object {
    Object::new::<ConfigMap>(identity::NAME, json!({"immutable": true, "data": identity.data()}))
}

/// The authority. A program that can read it can act as any node of this cluster.
pub(crate) fn authority(authority: &Authority, annotations: Value) -> Object {
    let files = [("ca.crt", authority.certificate()), ("ca.key", &authority.key())];
    let metadata = json!({"annotations": annotations});
    let fields = json!({"metadata": metadata, "type": "Opaque", "data": encoded(files)});
    Object::new::<Secret>(AUTHORITY, fields)
}

/// Lets one of so many nodes be down at any time, because one of three replicas may be.
///
/// IMPORTANT: the budget says how many nodes must be up, not how many may be down. For the second, Kubernetes counts the StatefulSets of the
/// pods that exist, and each zone has one: while the pod of a drained host is gone and not created again, that of the next host could be
/// evicted, too.
pub(crate) fn budget(frame: Frame<'_>, nodes: i32) -> Object {
    let spec = json!({
        "minAvailable": (nodes - 1).max(0),
        "selector": {"matchLabels": selector(None)},
    });
    Object::owned::<PodDisruptionBudget>(frame, NODES, json!({"spec": spec}))
}

/// The Services for clients and nodes, and the policy that protects the ports of nodes.
pub(crate) fn network(frame: Frame<'_>) -> Vec<Object> {
    let nodes = selector(None);
    let port = |name: &str, port: u16| json!({"name": name, "protocol": "TCP", "port": port, "targetPort": name});
    let of_clients = clients::ports(frame.pool);
    let ports: Vec<Value> = of_clients.iter().map(|(name, number)| port(name, *number)).collect();
    let of_nodes =
        [ports.clone(), vec![port("peer", PEER_PORT), port("admin", ADMIN_PORT)]].concat();
    let clients = |name: &str| {
        let families = frame.has_ipv6.then_some("PreferDualStack");
        let spec = json!({"type": "ClusterIP", "selector": nodes, "ports": ports, "ipFamilyPolicy": families});
        Object::owned::<Service>(frame, name, without_nulls(json!({"spec": spec})))
    };
    vec![
        clients(CLIENTS),
        clients(STREAMS),
        // Nodes find each other before they serve.
        Object::owned::<Service>(
            frame,
            NODES,
            json!({"spec": {
                "type": "ClusterIP",
                "clusterIP": "None",
                "publishNotReadyAddresses": true,
                "selector": nodes,
                "ports": of_nodes,
            }}),
        ),
        ingress::policy(frame),
        Object::owned::<ServiceAccount>(
            frame,
            NODES,
            json!({"automountServiceAccountToken": false}),
        ),
    ]
}

/// Lets nodes reach each other and the DNS if another policy limits outgoing connections.
pub(crate) fn egress(frame: Frame<'_>) -> Object {
    let nodes = selector(None);
    // The pods of OpenShift's DNS listen on port 5353.
    let names = [("UDP", 53), ("TCP", 53), ("UDP", 5353), ("TCP", 5353)]
        .map(|(protocol, port)| json!({"protocol": protocol, "port": port}));
    let mut rules =
        vec![json!({"to": [{"podSelector": {"matchLabels": nodes}}]}), json!({"ports": names})];
    rules.extend(encryption::egress(frame));
    let spec = json!({
        "podSelector": {"matchLabels": nodes},
        "policyTypes": ["Egress"],
        "egress": rules,
    });
    Object::owned::<NetworkPolicy>(frame, EGRESS, json!({"spec": spec}))
}
