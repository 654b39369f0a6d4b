//! Carries out the actions of a plan, and reports them by Events.

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use kube::Api;
use kube::api::{DeleteParams, EvictParams, Patch, PatchParams, Preconditions};
use kube::core::Status;
use kube::runtime::events::EventType;
use serde_json::json;
use stator_admin_client::Client;

use super::claims;
use super::plan::{self, PoolAction};
use crate::context::Context;
use crate::error::Error;
use crate::kinds::{NodePool, Phase, Reason, Verdict};

/// Why an action is not carried out.
enum Failure {
    /// Kubernetes does not let a pod be stopped now.
    Eviction(String),
    /// Kubernetes does not let a disk grow.
    Growth(String),
    Other(Error),
}

impl<E: Into<Error>> From<E> for Failure {
    fn from(error: E) -> Self {
        Self::Other(error.into())
    }
}

/// Carries out all actions. Returns the verdict with what a user may have to do for them.
pub(super) async fn carry_out(
    pool: &NodePool,
    namespace: &str,
    actions: Vec<PoolAction>,
    mut verdict: Verdict,
    cluster: &Client,
    context: &Context,
) -> Result<Verdict, Error> {
    for action in actions {
        match carry_out_one(&action, namespace, cluster, context).await {
            Ok((reason, note)) => {
                context.record_event(pool, EventType::Normal, reason, &note).await;
            }
            Err(Failure::Eviction(why)) => {
                if verdict.phase == Phase::Reconciling {
                    verdict.message = format!("{}; {why}", verdict.message);
                }
            }
            Err(Failure::Growth(why)) => {
                // Whatever else goes on is more urgent.
                if verdict.reason == Reason::DisksGrowing {
                    verdict = Verdict::stalled(Reason::DisksCannotGrow, why);
                }
            }
            // The next plan decides again.
            Err(Failure::Other(error)) if error.is_refusal() => {
                tracing::info!(namespace, %error, ?action, "refused");
            }
            Err(Failure::Other(error)) => return Err(error),
        }
    }
    Ok(verdict)
}

/// Returns the reason and the text of the Event that reports the action.
async fn carry_out_one(
    action: &PoolAction,
    namespace: &str,
    cluster: &Client,
    context: &Context,
) -> Result<(&'static str, String), Failure> {
    let kubernetes = || context.client.clone();
    let claims: Api<PersistentVolumeClaim> = Api::namespaced(kubernetes(), namespace);
    Ok(match action {
        PoolAction::Command { node, command } => {
            cluster.command(*command).await?;
            ("NodeChanged", format!("{node} {}", plan::describe(*command)))
        }
        PoolAction::Restart { pod, uid, runs } => {
            stop(&Api::namespaced(kubernetes(), namespace), pod, uid, *runs).await?;
            ("NodeRestarted", format!("{pod} is stopped, and another pod takes its place"))
        }
        PoolAction::ReleaseClaim { node } => {
            claims::release(node, namespace, context).await?;
            ("DiskLetGo", format!("{node} gets a new disk: others have all that is on its old one"))
        }
        PoolAction::DeleteDisk { node } => {
            claims.delete(&format!("data-{node}"), &DeleteParams::default()).await?;
            ("DiskDeleted", format!("{node} holds nothing, and its disk is deleted"))
        }
        PoolAction::DeleteUnusedClaim { node } => {
            claims.delete(&format!("data-{node}"), &DeleteParams::default()).await?;
            let note =
                format!("{node} gets another disk: the one that was claimed before never came");
            ("ClaimDeleted", note)
        }
        PoolAction::GrowDisk { node, size } => {
            grow(&claims, node, size).await?;
            ("DiskGrows", format!("{node}: to {size}"))
        }
        PoolAction::RecreateSet { set } => {
            let sets: Api<StatefulSet> = Api::namespaced(kubernetes(), namespace);
            sets.delete(set, &DeleteParams::orphan()).await?;
            let note = format!(
                "{set}: new nodes get disks as storage says; those that run are left alone"
            );
            ("StatefulSetRemade", note)
        }
    })
}

async fn stop(pods: &Api<Pod>, pod: &str, uid: &str, runs: bool) -> Result<(), Failure> {
    let same = Preconditions { uid: Some(uid.to_owned()), resource_version: None };
    let delete = DeleteParams { preconditions: Some(same), ..DeleteParams::default() };
    if !runs {
        // A budget of disruptions counts it as down already, and may refuse for ever to have it evicted.
        pods.delete(pod, &delete).await?;
        return Ok(());
    }
    let how = EvictParams { delete_options: Some(delete), ..EvictParams::default() };
    match pods.evict(pod, &how).await {
        Err(kube::Error::Api(refused)) if refused.code == 429 => {
            Err(Failure::Eviction(eviction_refused(pod, &refused)))
        }
        evicted => Ok(evicted.map(|_| ())?),
    }
}

/// Why a pod cannot be stopped now: the API server names the budget of disruptions in the causes of its answer.
fn eviction_refused(pod: &str, refused: &Status) -> String {
    let causes = refused.details.iter().flat_map(|details| &details.causes);
    let causes: Vec<&str> = causes.map(|cause| cause.message.as_str()).collect();
    let why = if causes.is_empty() { refused.message.clone() } else { causes.join("; ") };
    format!("{pod} cannot be stopped now: {why}")
}

async fn grow(claims: &Api<PersistentVolumeClaim>, node: &str, size: &str) -> Result<(), Failure> {
    let larger = Patch::Merge(json!({"spec": {"resources": {"requests": {"storage": size}}}}));
    match claims.patch(&format!("data-{node}"), &PatchParams::default(), &larger).await {
        Err(kube::Error::Api(refused)) if matches!(refused.code, 403 | 422) => {
            let why = &refused.message;
            Err(Failure::Growth(format!(
                "disks cannot grow to {size}: allow expansion in the StorageClass, or put storage.size back and take autoGrow out ({why})"
            )))
        }
        grown => Ok(grown.map(|_| ())?),
    }
}
