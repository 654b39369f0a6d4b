//! What the operator notes about a cluster: annotations of the ConfigMap with the cluster's identity.
//!
//! They outlive the disks and the pool, and the next operator finds them.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::ConfigMap;
use kube::Api;
use kube::api::{Patch, PatchParams};
use serde_json::json;

use crate::context::{Context, MANAGER};
use crate::error::Error;
use crate::identity;

/// The cluster was formed: it has answered at least once.
pub(super) const FORMED: &str = "stator.dev/formed";
/// The value of the pool's annotation `stator.dev/restart` that was carried out last.
pub(super) const RESTARTED: &str = "stator.dev/restarted-for";
/// The same by an operator before 0.3.0, which marked pods as `kubectl rollout restart` does. That stays until the next restart.
pub(super) const RESTARTED_AS_KUBECTL: &str = "stator.dev/restarted";
/// The node that the annotation `stator.dev/remove-node` names, and the uid that its claim had then.
pub(super) const REMOVED: &str = "stator.dev/removed-node";
/// Data moves to other disks, and why.
pub(super) const MOVE: &str = "stator.dev/disk-move";
/// The node that was replaced last because the annotation `stator.dev/replace-node` named it.
pub const REPLACED: &str = "stator.dev/replaced-node";
/// Access keys that are in no Secret any more, as JSON: until when each is valid.
pub(super) const OLD_KEYS: &str = "stator.dev/old-access-keys";
/// The value of the pool's annotation `stator.dev/revoke-access-key` that was looked at last.
pub(super) const REVOKED: &str = "stator.dev/revoked-access-key";
/// The last recovery without a majority, as JSON: which nodes are gone, and how far it is.
pub(super) const RECOVERY: &str = "stator.dev/recovery";
/// The disk of a damaged node that is kept until its replicas are rebuilt, as JSON.
pub(super) const KEPT_DISK: &str = "stator.dev/kept-disk";
/// The settings of the operator that the nodes have, as JSON.
pub(super) const DEFAULTS: &str = "stator.dev/node-defaults";
/// The nodes are getting new ones, and other clusters wait for that.
pub(super) const UPGRADING: &str = "stator.dev/upgrading";

/// The notes about one cluster.
#[derive(Debug, Default)]
pub(super) struct Notes(BTreeMap<String, String>);

impl Notes {
    pub(super) fn of(found: &ConfigMap) -> Self {
        Self(found.metadata.annotations.clone().unwrap_or_default())
    }

    pub(super) fn get(&self, key: &str) -> Option<&str> {
        self.0.get(key).map(String::as_str)
    }

    /// Writes a note, or deletes it, unless nothing would change.
    pub(super) async fn set(
        &mut self,
        (key, value): (&str, Option<&str>),
        namespace: &str,
        context: &Context,
    ) -> Result<(), Error> {
        if self.get(key) == value {
            return Ok(());
        }
        let api: Api<ConfigMap> = Api::namespaced(context.client.clone(), namespace);
        let patch = Patch::Merge(json!({"metadata": {"annotations": {key: value}}}));
        let field_manager = Some(MANAGER.to_owned());
        let how = PatchParams { field_manager, ..PatchParams::default() };
        api.patch(identity::NAME, &how, &patch).await?;
        context.metrics.wrote("ConfigMap");
        match value {
            Some(value) => _ = self.0.insert(key.to_owned(), value.to_owned()),
            None => _ = self.0.remove(key),
        }
        Ok(())
    }
}
