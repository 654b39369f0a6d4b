//! Annotations of a pool by which a user restarts all nodes, or replaces, removes or fences one.
//!
//! Except for a fence, each value is carried out once and then [noted](super::notes): an annotation that stays, as one in Git does, has no
//! further effect. Removed and set again, it has.

use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::ResourceExt;
use kube::api::DeleteParams;
use kube::runtime::events::EventType;
use stator_admin::api::FENCE_LEVEL;

use super::notes::{self, Notes};
use super::observed::Observed;
use crate::context::Context;
use crate::driver::Object;
use crate::error::Error;
use crate::kinds::{NodePool, Reason, Verdict};

/// Whenever its value changes, all nodes restart, one after the other.
pub const RESTART: &str = "stator.dev/restart";
/// Names a node that gets a new disk, as if its claim had been deleted.
pub const REPLACE: &str = "stator.dev/replace-node";
/// Names a node that is drained, and then leaves with its disk.
const REMOVE: &str = "stator.dev/remove-node";
/// Names a node that stops, while its pod and its disk stay.
pub(super) const FENCE: &str = "stator.dev/fence-node";

/// Carries out what is new, and adds to `observed` what the plan is to do. Returns a verdict if an annotation is wrong.
pub(super) async fn carry_out(
    pool: &NodePool,
    observed: &mut Observed,
    notes: &mut Notes,
    context: &Context,
) -> Result<Option<Verdict>, Error> {
    restart(pool, notes, context).await?;
    let replaced = replace(pool, observed, notes, context).await?;
    let removed = remove(pool, observed, notes, context).await?;
    Ok(fence(pool, observed).or(replaced).or(removed))
}

/// The annotation of pods by which those from before the last restart are outdated.
pub(super) fn restart_mark(notes: &Notes) -> Option<(&'static str, &str)> {
    let mark = |note, annotation| Some((annotation, notes.get(note)?));
    mark(notes::RESTARTED, RESTART)
        .or_else(|| mark(notes::RESTARTED_AS_KUBECTL, "kubectl.kubernetes.io/restartedAt"))
}

async fn restart(pool: &NodePool, notes: &mut Notes, context: &Context) -> Result<(), Error> {
    let value = pool.annotations().get(RESTART).map(String::as_str);
    if value.is_some() && value != restart_mark(notes).map(|(_, last)| last) {
        notes.set((notes::RESTARTED, value), &pool.home(), context).await?;
    }
    Ok(())
}

async fn replace(
    pool: &NodePool,
    observed: &mut Observed,
    notes: &mut Notes,
    context: &Context,
) -> Result<Option<Verdict>, Error> {
    let node = pool.annotations().get(REPLACE).map(String::as_str);
    if node == notes.get(notes::REPLACED) {
        return Ok(None);
    }
    if let Some(node) = node {
        let Some(disk) = observed.disks.iter_mut().find(|disk| disk.node == node) else {
            return Ok(Some(no_such_node(REPLACE, node)));
        };
        if !disk.is_deleted {
            if !disk.is_held {
                // Its disk would be deleted at once. The claim gets its finalizer once the cluster answers.
                return Ok(None);
            }
            let claims = context.api::<PersistentVolumeClaim>(Some(&pool.home()));
            claims.delete_opt(&format!("data-{node}"), &DeleteParams::default()).await?;
            disk.is_deleted = true;
            let note = format!("{node} gets a new disk, as the annotation {REPLACE} says");
            context.record_event(pool, EventType::Normal, "NodeReplaced", &note).await;
        }
    }
    notes.set((notes::REPLACED, node), &pool.home(), context).await?;
    Ok(None)
}

/// The node leaves for as long as it has the claim that it had when the annotation was set.
async fn remove(
    pool: &NodePool,
    observed: &mut Observed,
    notes: &mut Notes,
    context: &Context,
) -> Result<Option<Verdict>, Error> {
    let Some(node) = pool.annotations().get(REMOVE) else {
        return notes.set((notes::REMOVED, None), &pool.home(), context).await.map(|()| None);
    };
    let disk = observed.disks.iter().find(|disk| disk.node == *node);
    let now = disk.map(|disk| format!("{node} {}", disk.uid));
    if notes.get(notes::REMOVED).and_then(|it| it.split(' ').next()) != Some(node) {
        notes.set((notes::REMOVED, now.as_deref()), &pool.home(), context).await?;
        if now.is_none() {
            return Ok(Some(no_such_node(REMOVE, node)));
        }
    }
    observed.asked.leaving = (notes.get(notes::REMOVED) == now.as_deref()).then(|| node.clone());
    Ok(None)
}

fn fence(pool: &NodePool, observed: &mut Observed) -> Option<Verdict> {
    let node = pool.annotations().get(FENCE)?;
    let known = pool.status.as_ref().and_then(|it| u32::try_from(it.feature_level?).ok());
    let level = observed.cluster.as_ref().map(|it| it.status.feature_level).or(known);
    if !observed.disks.iter().any(|disk| disk.node == *node) {
        return Some(no_such_node(FENCE, node));
    }
    // IMPORTANT: no earlier node starts with a configuration that names a fence.
    if level.is_none_or(|level| level < FENCE_LEVEL) {
        let text =
            format!("the annotation {FENCE} needs feature level {FENCE_LEVEL}: upgrade first");
        return Some(Verdict::stalled(Reason::InvalidSpec, text));
    }
    observed.asked.fenced = Some(node.clone());
    None
}

fn no_such_node(annotation: &str, node: &str) -> Verdict {
    let text = format!("the annotation {annotation} names {node:?}, which has no disk here");
    Verdict::stalled(Reason::InvalidSpec, text)
}
