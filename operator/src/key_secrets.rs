//! The Secrets of users without which data is lost: disk keys and key rings.
//!
//! They get a label while a NodePool or an ObjectStore names them. By that label the chart's policy `data-protection` refuses their
//! deletion, even while no operator runs. Only their metadata is read here.

use k8s_openapi::api::core::v1::Secret;
use kube::ResourceExt;
use kube::api::{ListParams, Patch, PatchParams};
use serde_json::json;

use crate::context::{Context, MANAGER};
use crate::error::Error;
use crate::kinds::{Reason, Verdict};

/// The label of disk keys.
pub(crate) const DISK_KEY: &str = "stator.dev/disk-key";

/// The label of a store's key ring. Each store has its own, because several may share a ring.
pub(crate) fn key_ring(store: &str) -> String {
    format!("key-ring.stator.dev/{store}")
}

/// Has these Secrets carry the label, and no others. Returns one that does not exist.
pub(crate) async fn protect<'a>(
    label: &str,
    names: &[&'a str],
    namespace: &str,
    context: &Context,
) -> Result<Option<&'a str>, Error> {
    let secrets = context.api::<Secret>(Some(namespace));
    let labelled = secrets.list_metadata(&ListParams::default().labels(label)).await?;
    let labelled: Vec<String> = labelled.iter().map(ResourceExt::name_any).collect();
    let how = PatchParams { field_manager: Some(MANAGER.to_owned()), ..PatchParams::default() };
    let set = |value: Option<&str>| Patch::Merge(json!({"metadata": {"labels": {label: value}}}));
    let mut missing = None;
    for name in names.iter().filter(|name| labelled.iter().all(|it| it != *name)) {
        match secrets.patch_metadata(name, &how, &set(Some("true"))).await {
            Ok(_) => context.metrics.wrote("Secret"),
            Err(kube::Error::Api(status)) if status.code == 404 => missing = Some(*name),
            Err(error) => return Err(error.into()),
        }
    }
    // IMPORTANT: after a typing error in a name, the Secret that was named before is still the key.
    for name in labelled.iter().filter(|it| missing.is_none() && !names.contains(&it.as_str())) {
        secrets.patch_metadata(name, &how, &set(None)).await?;
        context.metrics.wrote("Secret");
    }
    Ok(missing)
}

/// The verdict about an object whose Secret is missing, with what follows from that.
pub(crate) fn missing(name: &str, consequence: &str) -> Verdict {
    let text = format!(
        "the Secret {name} is missing, and {consequence}: create it, from your copy if it was in use, or correct its name"
    );
    Verdict::stalled(Reason::KeyMissing, text)
}
