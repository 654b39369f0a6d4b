//! The NetworkPolicy that protects the ports of nodes.

use k8s_openapi::api::networking::v1::{NetworkPolicy, NetworkPolicyPeer};
use serde_json::{Value, json};

use super::{Frame, NODES, Object, clients, selector};

/// Ports for which the pool lists no peers are open to all: Prometheus and other regions may be anywhere. Without a certificate the admin
/// port answers only probes and requests for metrics.
pub(super) fn policy(frame: Frame<'_>) -> Object {
    let wanted = frame.pool.spec.network_policy.clone().unwrap_or_default();
    let listed = |peers: Option<Vec<NetworkPolicyPeer>>| {
        peers.map(|all| all.iter().map(|it| json!(it)).collect::<Vec<_>>())
    };
    let nodes = json!({"podSelector": {"matchLabels": selector(None)}});
    let of_admin =
        listed(wanted.metrics_from).map(|all| [all, vec![nodes.clone(), operator(frame)]].concat());
    let mut rules = vec![
        (clients::ports(frame.pool).iter().map(|it| it.0).collect(), listed(wanted.clients_from)),
        (vec!["admin"], of_admin),
        (vec!["peer"], Some(vec![nodes])),
    ];
    rules.extend(frame.has_region_port.then(|| (vec!["regions"], listed(wanted.regions_from))));
    let spec = json!({
        "podSelector": {"matchLabels": selector(None)},
        "policyTypes": ["Ingress"],
        "ingress": rules.into_iter().filter_map(rule).collect::<Vec<_>>(),
    });
    Object::owned::<NetworkPolicy>(frame, NODES, json!({"spec": spec}))
}

fn rule((ports, peers): (Vec<&str>, Option<Vec<Value>>)) -> Option<Value> {
    let ports: Vec<Value> = ports.iter().map(|it| json!({"protocol": "TCP", "port": it})).collect();
    match peers {
        None => Some(json!({"ports": ports})),
        // To Kubernetes an empty list means all.
        Some(peers) if peers.is_empty() => None,
        Some(peers) => Some(json!({"from": peers, "ports": ports})),
    }
}

fn operator(frame: Frame<'_>) -> Value {
    let namespace = frame.operator_namespace.map_or_else(
        || json!({}),
        |name| json!({"matchLabels": {"kubernetes.io/metadata.name": name}}),
    );
    let labels =
        json!({"app.kubernetes.io/name": "stator", "app.kubernetes.io/component": "operator"});
    json!({"namespaceSelector": namespace, "podSelector": {"matchLabels": labels}})
}
