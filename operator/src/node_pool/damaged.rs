//! Gives a new disk to a node that cannot start because its files are damaged (ADR 37).
//!
//! 1. The catalog declares the node lost, if it can do without it.
//! 2. The volume is set to `Retain`, and its claim is deleted. The plan replaces it like any deleted claim.
//! 3. When all replicas of the lost node are rebuilt, the volume gets its own reclaim policy back.
//!
//! The kept volume stands in the [notes], and each step may be repeated.

use k8s_openapi::api::core::v1::{PersistentVolume, PersistentVolumeClaim};
use kube::Api;
use kube::api::{DeleteParams, Patch, PatchParams};
use kube::runtime::events::EventType;
use serde_json::json;
use stator_admin::api::{Command, Node, Replace};
use stator_admin_client::{Client, Error as RequestError};

use self::step::{Candidate, Kept, Step};
use super::notes::{self, Notes};
use super::observed::Observed;
use super::plan::Plan;
use crate::context::Context;
use crate::error::Error;
use crate::kinds::{Reason, Verdict};
use crate::objects::Frame;

mod step;

const RETAIN: &str = "Retain";

/// Takes the next step, if there is one, and has the verdict of the plan say so.
pub(super) async fn amend(
    plan: &mut Plan,
    frame: Frame<'_>,
    observed: &Observed,
    client: &Client,
    notes: &mut Notes,
    context: &Context,
) -> Result<(), Error> {
    let kept: Option<Kept> =
        notes.get(notes::KEPT_DISK).and_then(|it| serde_json::from_str(it).ok());
    match step::next(kept, observed) {
        Step::Nothing => {}
        Step::Begin(candidates) => {
            for candidate in candidates {
                let kept = match give_up(&candidate, client, context).await? {
                    Ok(kept) => kept,
                    Err(verdict) => {
                        plan.verdict = verdict;
                        continue;
                    }
                };
                let text = json!(kept).to_string();
                notes.set((notes::KEPT_DISK, Some(&text)), frame.namespace, context).await?;
                plan.verdict = kept.verdict();
                context
                    .record_event(
                        frame.pool,
                        EventType::Warning,
                        "NodeReplaced",
                        &plan.verdict.message,
                    )
                    .await;
                break;
            }
        }
        Step::DeleteClaim(kept) => {
            set_policy(&kept.volume, RETAIN, context).await?;
            let claims: Api<PersistentVolumeClaim> =
                Api::namespaced(context.client.clone(), frame.namespace);
            claims.delete_opt(&format!("data-{}", kept.node), &DeleteParams::default()).await?;
            plan.verdict = kept.verdict();
        }
        Step::Wait(kept) => {
            let message = format!("{}; {}", kept.verdict().message, plan.verdict.message);
            plan.verdict = Verdict { message, ..kept.verdict() };
        }
        Step::End(Kept { node, volume, policy }) => {
            set_policy(&volume, &policy, context).await?;
            notes.set((notes::KEPT_DISK, None), frame.namespace, context).await?;
            let note = format!(
                "the replicas of {node} are rebuilt; its old volume {volume} has the reclaim policy {policy}"
            );
            context.record_event(frame.pool, EventType::Normal, "DiskReplaced", &note).await;
        }
    }
    Ok(())
}

/// Has the catalog declare a node lost. Returns its volume, or why it stays as it is.
async fn give_up(
    candidate: &Candidate<'_>,
    client: &Client,
    context: &Context,
) -> Result<Result<Kept, Verdict>, Error> {
    let Candidate { name, volume, member } = *candidate;
    let found = match volumes(context).get(volume).await {
        Err(kube::Error::Api(refused)) if refused.code == 403 => {
            let text = format!(
                "the files of {name} are damaged, and the operator has no right to keep its volume: delete the claim data-{name} to give it a new disk"
            );
            return Ok(Err(Verdict::stalled(Reason::DiskNotReplaced, text)));
        }
        found => found?,
    };
    if let Some(&Node { id, generation, .. }) = member {
        match client.command(Command::Replace(Replace { node: id, generation })).await {
            Err(RequestError::Refused(failure)) => {
                let text = format!(
                    "the files of {name} are damaged, and it cannot get a new disk yet: {}",
                    failure.message
                );
                return Ok(Err(Verdict::reconciling(Reason::DiskDamaged, text)));
            }
            answer => answer?,
        };
    }
    let policy = found.spec.and_then(|it| it.persistent_volume_reclaim_policy);
    let policy = policy.unwrap_or_else(|| RETAIN.to_owned());
    Ok(Ok(Kept { node: name.to_owned(), volume: volume.to_owned(), policy }))
}

/// A user may have deleted the volume.
async fn set_policy(volume: &str, policy: &str, context: &Context) -> Result<(), Error> {
    let patch = Patch::Merge(json!({"spec": {"persistentVolumeReclaimPolicy": policy}}));
    match volumes(context).patch(volume, &PatchParams::default(), &patch).await {
        Err(kube::Error::Api(gone)) if gone.code == 404 => Ok(()),
        patched => Ok(patched.map(drop)?),
    }
}

fn volumes(context: &Context) -> Api<PersistentVolume> {
    Api::all(context.client.clone())
}
