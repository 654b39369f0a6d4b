//! Annotations of a pool by which a user restarts all nodes, or gives one of them a new disk.
//!
//! Each value is carried out once and then [noted](super::notes): an annotation that stays, as one in Git does, has no further effect.
//! Removed and set again, it has.

use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::api::DeleteParams;
use kube::runtime::events::EventType;
use kube::{Api, ResourceExt};
use serde_json::{Value, json};

use super::notes::{self, Notes};
use super::observed::Observed;
use crate::context::Context;
use crate::error::Error;
use crate::kinds::{NodePool, Reason, Verdict};
use crate::objects::Object;

/// Whenever its value changes, all nodes restart, one after the other.
pub const RESTART: &str = "stator.dev/restart";
/// Names a node that gets a new disk, as if its claim had been deleted.
pub const REPLACE: &str = "stator.dev/replace-node";
/// `kubectl rollout restart` sets this annotation of pods, too.
const RESTARTED_AT: &str = "kubectl.kubernetes.io/restartedAt";

/// Carries out what is new. Returns a verdict if an annotation is wrong.
pub(super) async fn carry_out(
    pool: &NodePool,
    namespace: &str,
    observed: &mut Observed,
    notes: &mut Notes,
    context: &Context,
) -> Result<Option<Verdict>, Error> {
    if let Some(value) = pool.annotations().get(RESTART) {
        notes.set((notes::RESTARTED, Some(value)), namespace, context).await?;
    }
    let node = pool.annotations().get(REPLACE).map(String::as_str);
    if node == notes.get(notes::REPLACED) {
        return Ok(None);
    }
    if let Some(node) = node {
        let Some(disk) = observed.disks.iter_mut().find(|disk| disk.node == node) else {
            let text = format!("the annotation {REPLACE} names {node:?}, which has no disk here");
            return Ok(Some(Verdict::stalled(Reason::InvalidSpec, text)));
        };
        if !disk.is_deleted {
            if !disk.is_held {
                // Its disk would be deleted at once. The claim gets its finalizer once the cluster answers.
                return Ok(None);
            }
            let api: Api<PersistentVolumeClaim> =
                Api::namespaced(context.client.clone(), namespace);
            api.delete_opt(&format!("data-{node}"), &DeleteParams::default()).await?;
            disk.is_deleted = true;
            let note = format!("{node} gets a new disk, as the annotation {REPLACE} says");
            context.record_event(pool, EventType::Normal, "NodeReplaced", &note).await;
        }
    }
    notes.set((notes::REPLACED, node), namespace, context).await?;
    Ok(None)
}

/// Puts the value that was last carried out into the template of a set: pods without it are outdated, and restart.
pub(super) fn mark_restart(set: &mut Object, notes: &Notes) {
    let annotations = set.value.pointer_mut("/spec/template/metadata/annotations");
    if let (Some(restarted), Some(Value::Object(annotations))) =
        (notes.get(notes::RESTARTED), annotations)
    {
        annotations.insert(RESTARTED_AT.to_owned(), json!(restarted));
    }
}
