//! The NetworkPolicy that lets nodes reach an object store.

use k8s_openapi::api::networking::v1::NetworkPolicy;
use kube::{Resource, ResourceExt};
use serde_json::json;

use super::{Object, egress_rules, selector};
use crate::kinds::ObjectStore;

/// How the names of these policies begin, and of those for other regions.
pub(crate) const FURTHER_EGRESS: &str = "stator-nodes-egress-";

/// The policy for a store with credentials of these names. It is deleted with the store.
pub(crate) fn store_egress<'a>(
    store: &ObjectStore,
    mut credentials: impl Iterator<Item = &'a str>,
) -> Object {
    let mut rules =
        egress_rules::to_url(store.spec.settings.endpoint.as_deref(), store.namespace());
    if credentials.all(|name| name == "AZURE_STORAGE_ACCOUNT_NAME") {
        rules.extend(egress_rules::to_identity());
    }
    let fields = json!({
        "metadata": {"ownerReferences": [store.controller_owner_ref(&())]},
        "spec": {
            "podSelector": {"matchLabels": selector(None)},
            "policyTypes": ["Egress"],
            "egress": rules,
        },
    });
    Object::new::<NetworkPolicy>(&format!("{FURTHER_EGRESS}{}", store.name_any()), fields)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_reach_the_agents_of_identities_unless_they_have_a_key() {
        let store = json!({"metadata": {"namespace": "shop"}, "spec": {"uri": "az://b"}});
        let store = serde_json::from_value(store).unwrap();
        let reaches = |names: &[&str]| {
            store_egress(&store, names.iter().copied()).value.to_string().contains("169.254.")
        };
        assert!(reaches(&[]) && reaches(&["AZURE_STORAGE_ACCOUNT_NAME"]));
        assert!(!reaches(&["AZURE_STORAGE_ACCOUNT_NAME", "AZURE_STORAGE_SAS_KEY"]));
    }
}
