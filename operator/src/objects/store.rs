//! The NetworkPolicy that lets nodes reach an object store.

use axum::http::Uri;
use k8s_openapi::api::networking::v1::NetworkPolicy;
use kube::{Resource, ResourceExt};
use serde_json::{Value, json};

use super::{Object, selector};
use crate::kinds::ObjectStore;

/// How the names of these policies begin, and of those for other regions.
pub(crate) const FURTHER_EGRESS: &str = "stator-nodes-egress-";

/// The policy for a store. It is deleted with the store.
pub(crate) fn store_egress(store: &ObjectStore) -> Object {
    let fields = json!({
        "metadata": {"ownerReferences": [store.controller_owner_ref(&())]},
        "spec": {
            "podSelector": {"matchLabels": selector(None)},
            "policyTypes": ["Egress"],
            "egress": rules(store),
        },
    });
    Object::new::<NetworkPolicy>(&format!("{FURTHER_EGRESS}{}", store.name_any()), fields)
}

/// A policy cannot name hosts, so it allows the port of the store to all addresses.
fn rules(store: &ObjectStore) -> Vec<Value> {
    let port = |port: u16| json!([{"protocol": "TCP", "port": port}]);
    let url = store.spec.settings.endpoint.as_deref().and_then(|it| it.parse::<Uri>().ok());
    let url = url.unwrap_or_default();
    let usual = if url.scheme_str() == Some("http") { 80 } else { 443 };
    let mut rules = vec![json!({"ports": port(url.port_u16().unwrap_or(usual))})];
    rules.extend(behind_service(url.host().unwrap_or_default(), store.namespace()));
    if store.spec.credentials_secret_ref.is_none() {
        // A pod gets its identity from the token service of its cloud, or from an agent on its host.
        rules.push(json!({"ports": port(443)}));
        rules.push(json!({"to": [{"ipBlock": {"cidr": "169.254.0.0/16"}}], "ports": port(80)}));
    }
    rules
}

/// The rule for a host that is a Service, as the namespace `here` names it. Policies apply to the port of the pod behind it, which may be
/// another one.
pub(super) fn behind_service(host: &str, here: Option<String>) -> Option<Value> {
    let name = match *host.split('.').collect::<Vec<_>>() {
        [service] if !service.is_empty() => here?,
        [_, namespace, "svc", ..] => namespace.to_owned(),
        _ => return None,
    };
    Some(
        json!({"to": [{"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": name}}}]}),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn allowed(endpoint: Option<&str>) -> Vec<String> {
        let spec =
            json!({"uri": "s3://b", "endpoint": endpoint, "credentialsSecretRef": {"name": "s"}});
        let store = json!({"metadata": {"namespace": "shop"}, "spec": spec});
        let namespace = "/to/0/namespaceSelector/matchLabels/kubernetes.io~1metadata.name";
        let target =
            |it: &Value| it.pointer("/ports/0/port").or(it.pointer(namespace)).unwrap().to_string();
        rules(&serde_json::from_value(store).unwrap()).iter().map(target).collect()
    }

    #[test]
    fn nodes_reach_the_port_of_a_store_and_the_pods_behind_its_service() {
        assert_eq!(allowed(None), ["443"]);
        assert_eq!(allowed(Some("http://s3.example.com")), ["80"]);
        assert_eq!(
            allowed(Some("https://s3.storage.svc.cluster.local:8333")),
            ["8333", "\"storage\""]
        );
        assert_eq!(allowed(Some("http://s3:9000")), ["9000", "\"shop\""]);
    }
}
