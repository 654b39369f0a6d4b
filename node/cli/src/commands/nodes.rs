//! `stator restart` and `stator replace-node`: set annotations of the NodePool.

use clap::Args;
use k8s_openapi::api::core::v1::{ConfigMap, PersistentVolumeClaim, Pod};
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::api::{Patch, PatchParams};
use serde_json::json;
use stator_operator::kinds::NodePool;
use stator_operator::{identity, names};

use crate::error::{Error, Result};
use crate::kubernetes::{Namespace, State, Wait, is_ready, not_found};
use crate::options::Global;

#[derive(Args)]
pub(crate) struct Replace {
    /// The node, which has the name of its pod
    node: String,
    #[command(flatten)]
    wait: Wait,
}

async fn annotate(namespace: &Namespace, annotation: &str, value: Option<&str>) -> Result {
    let patch = Patch::Merge(json!({"metadata": {"annotations": {annotation: value}}}));
    let pool = namespace.pool().await?;
    if pool.spec.suspend == Some(true) {
        return Err(Error::NoNode);
    }
    namespace.api::<NodePool>().patch(&pool.name_any(), &PatchParams::default(), &patch).await?;
    Ok(())
}

pub(crate) async fn restart(global: &Global, wait: Wait) -> Result {
    let (namespace, now) = (global.namespace().await?, Timestamp::now().to_string());
    let old: Vec<_> = namespace.nodes().await?.iter().map(Pod::uid).collect();
    annotate(namespace, names::RESTART, Some(&now)).await?;
    let poll = async || {
        let is_done =
            namespace.nodes().await?.iter().all(|pod| is_ready(pod) && !old.contains(&pod.uid()));
        Ok(State::of(&namespace.pool().await?).if_done(is_done))
    };
    let outcome = wait.follow("is done", poll).await?;
    global.output.show(&namespace.pool().await?, || format!("The restart of all nodes {outcome}"));
    Ok(())
}

pub(crate) async fn replace(global: &Global, Replace { node, wait }: Replace) -> Result {
    let namespace = global.namespace().await?;
    let claim =
        async || namespace.api::<PersistentVolumeClaim>().get_opt(&format!("data-{node}")).await;
    let Some(old) = claim().await? else {
        return Err(not_found("node", &node, &namespace.nodes().await?));
    };
    if old.metadata.deletion_timestamp.is_none() {
        forget_last_replacement(namespace, wait).await?;
        annotate(namespace, names::REPLACE, Some(&node)).await?;
    }
    let poll = async || {
        let is_new = claim().await?.is_some_and(|claim| claim.uid() != old.uid());
        let serves = namespace.api::<Pod>().get_opt(&node).await?.as_ref().is_some_and(is_ready);
        Ok(match State::of(&namespace.pool().await?) {
            // A new disk may be the remedy.
            State::Stalled(why) if !is_new => State::Working(why),
            state @ (State::Ready | State::Working(_) | State::Stalled(_)) => {
                state.if_done(is_new && serves)
            }
        })
    };
    let outcome = wait.follow("is done", poll).await?;
    global.output.show(&namespace.pool().await?, || format!("The replacement of {node} {outcome}"));
    Ok(())
}

/// The operator carries out each value of the annotation once, so it has to see the annotation go.
async fn forget_last_replacement(namespace: &Namespace, wait: Wait) -> Result {
    annotate(namespace, names::REPLACE, None).await?;
    let poll = async || {
        let notes = namespace.api::<ConfigMap>().get(identity::NAME).await?;
        Ok(State::Ready.if_done(!notes.annotations().contains_key(names::REPLACED)))
    };
    wait.until_ready(poll).await
}
