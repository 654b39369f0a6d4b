//! The port for other regions: whether nodes have it, its Service, and what the status of a pool says about it.

use k8s_openapi::api::core::v1::Service;
use kube::Api;
use kube::api::DeleteParams;
use stator_admin::api::REGIONS_LEVEL;

use super::authorities::Authorities;
use crate::clusters::Feature;
use crate::context::Context;
use crate::error::Error;
use crate::kinds::{
    Contact, NodePoolSpec, NodePoolStatus, Reason, RegionService, ServiceType, Verdict,
};
use crate::objects::{self, Frame, REGION_PORT, REGIONS};

/// Whether nodes get the port. `level` is the feature level of the cluster, if it answers.
///
/// IMPORTANT: nodes of earlier releases do not start with it. The feature level proves that there are none. A new cluster with the image of
/// the operator has the port from the start, which saves a restart.
pub(super) fn is_open(
    spec: &NodePoolSpec,
    status: &NodePoolStatus,
    is_formed: bool,
    level: Option<u32>,
) -> bool {
    let level = level.or_else(|| status.feature_level?.try_into().ok());
    let began_so = spec.image.is_none() && (!is_formed || status.remote_cluster.is_some());
    spec.region_service.is_some() && (began_so || level.is_some_and(|it| it >= REGIONS_LEVEL))
}

/// Writes or deletes the Service, and notes in the status what other regions need. Returns what that waits for.
pub(super) async fn publish(
    frame: Frame<'_>,
    authorities: &Authorities,
    level: Option<u32>,
    status: &mut NodePoolStatus,
    context: &Context,
) -> Result<Option<Verdict>, Error> {
    let Frame { namespace, pool, identity, .. } = frame;
    let api: Api<Service> = Api::namespaced(context.client.clone(), namespace);
    let too_old = level.and_then(|level| Feature::REGIONS.missing_at(level));
    let Some(wanted) = pool.spec.region_service.as_ref().filter(|_| frame.has_region_port) else {
        if status.remote_cluster.is_some() && api.get_opt(REGIONS).await?.is_some() {
            api.delete(REGIONS, &DeleteParams::default()).await?;
        }
        status.remote_cluster = None;
        return Ok(too_old.filter(|_| pool.spec.region_service.is_some()));
    };
    context.apply(namespace, &objects::region_service(frame, wanted)).await?;
    let address = address(wanted, namespace, &api.get(REGIONS).await?);
    let text = format!(
        "the Service {REGIONS} has no load balancer yet: if that lasts, see its Events, or choose another type in regionService"
    );
    let waits = address.is_none().then(|| Verdict::reconciling(Reason::WaitingForAddress, text));
    status.remote_cluster = Some(Contact {
        region_name: pool.region(&context.region).to_owned(),
        cluster_id: identity.id.clone(),
        address,
        ca_certificate: authorities.trusted(),
    });
    Ok(too_old.or(waits))
}

/// What other regions dial, if that is known yet.
fn address(wanted: &RegionService, namespace: &str, there: &Service) -> Option<String> {
    if wanted.address.is_some() {
        return wanted.address.clone();
    }
    if wanted.type_ != ServiceType::LoadBalancer {
        return Some(format!("{REGIONS}.{namespace}.svc:{REGION_PORT}"));
    }
    balancer(there, REGION_PORT)
}

/// HOST:PORT of the load balancer of a Service, if it has one yet.
pub(super) fn balancer(there: &Service, port: u16) -> Option<String> {
    let ingress = there.status.as_ref()?.load_balancer.as_ref()?.ingress.as_ref()?.first()?;
    let host = ingress.hostname.as_ref().or(ingress.ip.as_ref())?;
    Some(match host.contains(':') {
        true => format!("[{host}]:{port}"),
        false => format!("{host}:{port}"),
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;

    fn spec(image: Option<&str>) -> NodePoolSpec {
        let service = json!({"type": "LoadBalancer"});
        from_value(json!({"storage": {"size": "1Gi"}, "image": image, "regionService": service}))
            .unwrap()
    }

    #[test]
    fn nodes_that_may_be_of_an_earlier_release_get_no_port() {
        let (usual, pinned, new) = (spec(None), spec(Some("old")), NodePoolStatus::default());
        let below = Some(REGIONS_LEVEL - 1);
        assert!(!is_open(&usual, &new, true, below));
        assert!(!is_open(&usual, &new, true, None));
        assert!(!is_open(&pinned, &new, false, None));
        assert!(is_open(&pinned, &new, true, Some(REGIONS_LEVEL)));
        let plain = NodePoolSpec { region_service: None, ..usual };
        assert!(!is_open(&plain, &new, false, Some(REGIONS_LEVEL)));
    }

    #[test]
    fn a_port_stays_open_before_the_level_is_raised_and_while_no_node_answers() {
        assert!(is_open(&spec(None), &NodePoolStatus::default(), false, None));
        let contact = json!({"regionName": "eu", "clusterId": "", "caCertificate": ""});
        let begun = from_value(json!({"remoteCluster": contact})).unwrap();
        assert!(is_open(&spec(None), &begun, true, Some(1)));
        let known = from_value(json!({"featureLevel": REGIONS_LEVEL})).unwrap();
        assert!(is_open(&spec(Some("new")), &known, true, None));
    }

    #[test]
    fn the_address_is_that_of_the_load_balancer_unless_the_pool_names_one() {
        let of = |wanted: Value, ingress: Value| {
            let there = from_value(json!({"status": {"loadBalancer": {"ingress": ingress}}}));
            address(&from_value(wanted).unwrap(), "shop", &there.unwrap())
        };
        let balanced = |ingress| of(json!({"type": "LoadBalancer"}), ingress);
        assert_eq!(balanced(json!([])), None);
        assert_eq!(balanced(json!([{"hostname": "lb.example"}])).unwrap(), "lb.example:7100");
        assert_eq!(balanced(json!([{"ip": "2001:db8::1"}])).unwrap(), "[2001:db8::1]:7100");
        let named = json!({"type": "LoadBalancer", "address": "eu.example:443"});
        assert_eq!(of(named, json!([{"ip": "192.0.2.1"}])).unwrap(), "eu.example:443");
        let inside = of(json!({"type": "ClusterIP"}), json!([]));
        assert_eq!(inside.unwrap(), "stator-regions.shop.svc:7100");
    }
}
