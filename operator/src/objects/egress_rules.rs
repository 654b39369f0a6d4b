//! Rules of NetworkPolicies that let nodes reach other services. A policy cannot name hosts, so a rule allows a port to all addresses.

use axum::http::Uri;
use serde_json::{Value, json};

/// The agents on a host from which pods get their identity: those of EKS, AKS and GKE; GKE's without Dataplane V2; those of EKS with IPv6.
const AGENTS: [(&str, u16); 3] =
    [("169.254.0.0/16", 80), ("169.254.169.252/32", 988), ("fd00:ec2::/64", 80)];

fn ports(port: u16) -> Value {
    json!([{"protocol": "TCP", "port": port}])
}

/// The rules for a server at this URL, or for the port of HTTPS. Pods of this namespace connect to it.
pub(super) fn to_url(url: Option<&str>, namespace: Option<String>) -> Vec<Value> {
    let url = url.and_then(|it| it.parse::<Uri>().ok()).unwrap_or_default();
    let usual = if url.scheme_str() == Some("http") { 80 } else { 443 };
    to_host(url.host().unwrap_or_default(), url.port_u16().unwrap_or(usual), namespace)
}

/// If the host is a Service, policies apply to the port of the pod behind it, which may be another one.
pub(super) fn to_host(host: &str, port: u16, namespace: Option<String>) -> Vec<Value> {
    let of_service = match *host.split('.').collect::<Vec<_>>() {
        [service] if !service.is_empty() && !service.contains(':') => namespace,
        [_, namespace, "svc", ..] => Some(namespace.to_owned()),
        _ => None,
    };
    let pods = |name| json!({"to": [{"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": name}}}]});
    [json!({"ports": ports(port)})].into_iter().chain(of_service.map(pods)).collect()
}

/// A pod gets its identity from the token service of its cloud, or from an agent on its host.
pub(super) fn to_identity() -> Vec<Value> {
    let agent = |(range, port)| json!({"to": [{"ipBlock": {"cidr": range}}], "ports": ports(port)});
    [json!({"ports": ports(443)})].into_iter().chain(AGENTS.map(agent)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn allowed(url: Option<&str>) -> Vec<String> {
        let namespace = "/to/0/namespaceSelector/matchLabels/kubernetes.io~1metadata.name";
        let target =
            |it: &Value| it.pointer("/ports/0/port").or(it.pointer(namespace)).unwrap().to_string();
        to_url(url, Some("shop".to_owned())).iter().map(target).collect()
    }

    #[test]
    fn nodes_reach_the_port_of_a_server_and_the_pods_behind_its_service() {
        assert_eq!(allowed(None), ["443"]);
        assert_eq!(allowed(Some("http://s3.example.com")), ["80"]);
        assert_eq!(
            allowed(Some("https://s3.storage.svc.cluster.local:8333")),
            ["8333", "\"storage\""]
        );
        assert_eq!(allowed(Some("http://s3:9000")), ["9000", "\"shop\""]);
        assert_eq!(allowed(Some("http://[fd00::7]:9000")), ["9000"]);
    }
}
