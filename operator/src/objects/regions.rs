//! The Service by which other regions reach the nodes, and the NetworkPolicy that lets nodes reach another region.

use k8s_openapi::api::core::v1::Service;
use k8s_openapi::api::networking::v1::NetworkPolicy;
use kube::{Resource, ResourceExt};
use serde_json::json;

use super::{FURTHER_EGRESS, Frame, Object, egress_rules, selector, without_nulls};
use crate::kinds::{RegionService, RemoteCluster};

/// The Service for other regions.
pub(crate) const REGIONS: &str = "stator-regions";
/// The port for other regions.
pub(crate) const REGION_PORT: u16 = 7100;

/// The Service for other regions. Any node that serves answers them.
pub(crate) fn region_service(frame: Frame<'_>, wanted: &RegionService) -> Object {
    let RegionService { type_, node_port, load_balancer_source_ranges, annotations, .. } = wanted;
    let port = json!({"name": "regions", "protocol": "TCP", "port": REGION_PORT, "targetPort": "regions", "nodePort": node_port});
    let spec = json!({"type": type_, "selector": selector(None), "ports": [port], "loadBalancerSourceRanges": load_balancer_source_ranges, "ipFamilyPolicy": wanted.ip_family_policy});
    Object::owned::<Service>(
        frame,
        REGIONS,
        without_nulls(json!({"metadata": {"annotations": annotations}, "spec": spec})),
    )
}

/// The policy for a remote cluster. It is deleted with that.
pub(crate) fn remote_egress(remote: &RemoteCluster) -> Object {
    let (host, port) = remote.spec.address.rsplit_once(':').unwrap_or_default();
    let port = port.parse().unwrap_or(REGION_PORT);
    let rules = egress_rules::to_host(host, port, remote.namespace());
    let fields = json!({
        "metadata": {"ownerReferences": [remote.controller_owner_ref(&())]},
        "spec": {"podSelector": {"matchLabels": selector(None)}, "policyTypes": ["Egress"], "egress": rules},
    });
    Object::new::<NetworkPolicy>(&format!("{FURTHER_EGRESS}region.{}", remote.name_any()), fields)
}
