//! Goes on without a majority, by the procedure "Most disks are gone" of docs/operations/nodes.md.
//!
//! [`loss`] finds out whether that is needed, and [`steps`] says what comes next. This module does it. Nothing begins before the
//! annotation [`ACCEPTED`] names the very nodes that are gone, so one that stays in Git accepts no later loss. How far it is stands in
//! the [notes], and each step may be repeated. Without the annotation it is given up, and the nodes start as they are.

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use kube::api::{DeleteParams, LogParams};
use kube::runtime::events::EventType;
use serde_json::json;
use stator_admin_client::Client;

use self::loss::Loss;
use self::steps::{Recovery, Run, Step, is_run};
use super::lost::ACCEPTED;
use super::notes::{self, Notes};
use super::observed::Observed;
use super::plan::{Plan, PoolAction};
use crate::context::Context;
use crate::error::Error;
use crate::kinds::{Reason, Verdict};
use crate::layout;
use crate::objects::{self, Frame};

mod loss;
mod steps;
#[cfg(test)]
mod tests;

/// The container of a pod that runs the command.
const CONTAINER: &str = "node";
/// How much of its output is read. What counts is in the first line after its logs.
const OUTPUT_BYTES: i64 = 1 << 16;

/// Changes the plan if a majority is lost, or is being recovered from.
pub(super) async fn amend(
    plan: &mut Plan,
    frame: Frame<'_>,
    observed: &Observed,
    client: &Client,
    notes: &mut Notes,
    context: &Context,
) -> Result<(), Error> {
    let accepted = frame.pool.annotations().get(ACCEPTED);
    let noted: Option<Recovery> =
        notes.get(notes::RECOVERY).and_then(|it| serde_json::from_str(it).ok());
    let mut recovery = noted.filter(|it| it.step == Step::Done || accepted == Some(&it.consent()));
    let runs = recovery.as_ref().map(|it| it.runs(&frame.identity.id)).unwrap_or_default();
    if !runs.is_empty() || observed.pods.iter().any(|pod| is_run(&pod.name)) {
        *plan = steps::stopped(plan.sizes.len(), observed);
        let outputs = run(&runs, frame, observed, context).await?;
        if let Some((recovery, outputs)) = recovery.as_mut().zip(outputs)
            && let Err(verdict) = recovery.advance(&outputs)
        {
            plan.verdict = verdict;
        }
    } else if let Some(recovery) = recovery.as_mut().filter(|it| it.step == Step::Declare) {
        recovery.declare(plan, observed);
        if is_declared(recovery, frame.namespace, client).await {
            recovery.step = Step::Partitions;
        }
    } else if let Some(loss) = find(observed, recovery.as_ref(), client).await? {
        // To declare a node lost is final, and its disk may still come back.
        plan.actions.retain(|it| !matches!(it, PoolAction::Command { .. }));
        plan.verdict = loss.verdict(accepted);
        if let Some(begun) = loss.accepted_by(accepted) {
            let text =
                format!("the loss is accepted: the cluster goes on without {}", loss.names());
            context.record_event(frame.pool, EventType::Warning, "LossAccepted", &text).await;
            (recovery, plan.verdict) =
                (Some(begun), Verdict::reconciling(Reason::Recovering, text));
        }
    }
    let text = recovery.map(|it| json!(it).to_string());
    notes.set((notes::RECOVERY, text.as_deref()), frame.namespace, context).await
}

async fn find<'a>(
    observed: &'a Observed,
    last: Option<&Recovery>,
    client: &Client,
) -> Result<Option<Loss<'a>>, Error> {
    let Some(loss) = Loss::suspect(observed, last.map_or(&[], |it| &it.lost)) else {
        return Ok(None);
    };
    let is_certain = loss.has_catalog || loss.has_any(&client.partitions().await?.partitions);
    Ok(is_certain.then_some(loss))
}

/// Whether each node that is left has it in its own catalog that the others are lost. The command goes by that.
async fn is_declared(recovery: &Recovery, namespace: &str, client: &Client) -> bool {
    for node in &recovery.survivors {
        let known = client.at(objects::admin_address(node, namespace)).nodes().await;
        if !known.is_ok_and(|it| recovery.undeclared(&it.nodes).is_empty()) {
            return false;
        }
    }
    true
}

/// Has these be the only pods. Returns their outputs once all have succeeded.
async fn run(
    runs: &[Run],
    frame: Frame<'_>,
    observed: &Observed,
    context: &Context,
) -> Result<Option<Vec<String>>, Error> {
    let pods = context.api::<Pod>(Some(frame.namespace));
    let others: Vec<_> =
        observed.pods.iter().filter(|pod| runs.iter().all(|it| it.pod != pod.name)).collect();
    for pod in others.iter().filter(|pod| is_run(&pod.name) && !pod.is_deleted) {
        pods.delete_opt(&pod.name, &DeleteParams::default()).await?;
    }
    if !others.is_empty() || observed.sets.iter().any(|set| set.replicas > 0) {
        return Ok(None);
    }
    let how = LogParams {
        container: Some(CONTAINER.to_owned()),
        limit_bytes: Some(OUTPUT_BYTES),
        ..LogParams::default()
    };
    let mut outputs = Vec::new();
    for run in runs {
        match pods.get_opt(&run.pod).await? {
            None => start(run, frame, context).await?,
            Some(pod) if has_succeeded(&pod) => outputs.push(pods.logs(&run.pod, &how).await?),
            Some(_) => {}
        }
    }
    Ok((outputs.len() == runs.len()).then_some(outputs))
}

async fn start(run: &Run, frame: Frame<'_>, context: &Context) -> Result<(), Error> {
    let (pool, node) = (frame.pool, run.node.as_str());
    let sets = layout::sets(&pool.name_any(), &pool.spec);
    let set = sets.iter().find(|set| set.ordinal(node).is_some());
    let set =
        set.ok_or_else(|| Error::Unreadable { what: format!("the StatefulSet of {node}") })?;
    let settings =
        (pool.spec.image.as_deref().unwrap_or(&context.image), pool.region(&context.region));
    let pod = objects::recovery_pod(frame, (set, node), &run.pod, &run.options, settings);
    context.create(frame.namespace, &pod).await
}

/// By its container: the proxy of a service mesh may keep the pod running.
fn has_succeeded(pod: &Pod) -> bool {
    let mut containers = pod.status.iter().flat_map(|it| it.container_statuses.iter().flatten());
    let ended = containers
        .find(|it| it.name == CONTAINER)
        .and_then(|it| it.state.as_ref()?.terminated.as_ref());
    ended.is_some_and(|it| it.exit_code == 0)
}
