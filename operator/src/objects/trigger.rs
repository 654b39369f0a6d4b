//! The NetworkPolicy that lets nodes reach the targets of a trigger.

use k8s_openapi::api::networking::v1::NetworkPolicy;
use kube::{Resource, ResourceExt};
use serde_json::json;

use super::store::FURTHER_EGRESS;
use super::{Object, egress_rules, selector};
use crate::kinds::Trigger;

/// It is deleted with the trigger.
pub(crate) fn trigger_egress(trigger: &Trigger) -> Object {
    let mut rules = Vec::new();
    for target in trigger.spec.settings.targets() {
        let endpoint = target.aws_endpoint();
        let urls = target.http.iter().map(|it| Some(it.url.as_str())).chain(endpoint);
        rules.extend(urls.flat_map(|url| egress_rules::to_url(url, trigger.namespace())));
        if endpoint == Some(None) && target.secret_name.is_none() {
            rules.extend(egress_rules::to_identity());
        }
        let brokers =
            target.kafka.iter().flat_map(|it| &it.brokers).filter_map(|it| it.rsplit_once(':'));
        rules.extend(brokers.flat_map(|(host, port)| {
            egress_rules::to_host(host, port.parse().unwrap_or(9092), trigger.namespace())
        }));
    }
    let fields = json!({
        "metadata": {"ownerReferences": [trigger.controller_owner_ref(&())]},
        "spec": {"podSelector": {"matchLabels": selector(None)}, "policyTypes": ["Egress"], "egress": rules},
    });
    Object::new::<NetworkPolicy>(&format!("{FURTHER_EGRESS}trigger.{}", trigger.name_any()), fields)
}
