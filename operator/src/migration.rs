//! `Migration`: keeps a pod and a volume for each, and reports what the pod says.
//!
//! The pod decides everything, and goes on without the operator. A changed spec replaces it.

mod status;

use std::net::SocketAddr;
use std::time::Duration;

use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use kube::ResourceExt;
use kube::api::{DeleteParams, LogParams, Preconditions};

use self::status::{Observed, Report};
use crate::driver::{Kind, Object, Outcome, Scope};
use crate::error::Error;
use crate::kinds::{Migration, MigrationStatus};
use crate::objects::migration as objects;

const LOOK_EVERY: Duration = Duration::from_secs(5);

impl Kind for Migration {
    async fn advance(&self, scope: &Scope, status: &mut MigrationStatus) -> Result<Outcome, Error> {
        let (verdict, described) = provide(self, scope).await?.describe(&self.spec);
        *status = described;
        Ok(Outcome::after(verdict, LOOK_EVERY))
    }

    /// The source may be deleted afterwards, so a new version of the operator starts no pod for it.
    fn is_finished(&self) -> bool {
        let status = self.own_status();
        status::has_ended(&status) && status.observed_generation == self.metadata.generation
    }

    fn last_known(&self) -> MigrationStatus {
        MigrationStatus::default()
    }
}

/// Why a Migration that has no pod must not get one now.
async fn obstacle(object: &Migration, scope: &Scope) -> Result<Option<Observed>, Error> {
    let (context, namespace) = (&scope.context, object.home());
    let claims = context.api::<PersistentVolumeClaim>(Some(&namespace));
    // IMPORTANT: such an object is from Git, after the loss of its namespace. It would bring the items of the old source back.
    if object.spec.cutover.is_some()
        && claims.get_metadata_opt(&objects::name(object)).await?.is_none()
    {
        let text = "it has spec.cutover, but no volume with a copy: delete it if it has ended before, or remove cutover to copy anew";
        return Ok(Some(Observed::Failed(text.to_owned())));
    }
    let needs_pool = objects::pod(object, None, "", context.platform).is_none();
    let pool = scope.pool(&namespace).filter(|_| context.clusters.get(&namespace).is_some());
    let serves = pool.is_some_and(|it| it.status.as_ref().is_some_and(|it| it.ready_replicas > 0));
    let text = "the nodes do not serve yet: see the NodePool";
    Ok((needs_pool && !serves).then(|| Observed::Pending(text.to_owned())))
}

async fn provide(object: &Migration, scope: &Scope) -> Result<Observed, Error> {
    let (context, namespace) = (&scope.context, object.home());
    let pool = scope.pool(&namespace);
    let Some(wanted) =
        objects::pod(object, pool.as_deref(), &context.migration_image, context.platform)
    else {
        let text = "this namespace has no database yet: apply a NodePool";
        return Ok(Observed::Pending(text.to_owned()));
    };
    let (pods, name) = (context.api::<Pod>(Some(&namespace)), wanted.name());
    let starting = Observed::Pending(format!("the pod {name} starts"));
    let claim = context.api::<PersistentVolumeClaim>(Some(&namespace)).get_opt(name).await?;
    if let Some(mistake) = correct_class(object, claim.as_ref(), scope).await? {
        return Ok(mistake);
    }
    let Some(pod) = pods.get_opt(name).await? else {
        if let Some(obstacle) = obstacle(object, scope).await? {
            return Ok(obstacle);
        }
        context.apply(&namespace, &objects::claim(object)).await?;
        return context.create(&namespace, &wanted).await.map(|()| starting);
    };
    if !pod.owner_references().iter().any(|it| it.kind == "Migration") {
        return Ok(Observed::Failed(format!(
            "another pod is named {name}: delete it, or rename the Migration"
        )));
    }
    let phase = pod.status.as_ref().and_then(|it| it.phase.as_deref());
    let is_current = objects::is_current(&pod, &wanted);
    if is_current && phase == Some("Succeeded") {
        let log =
            pods.logs(name, &LogParams { tail_lines: Some(5), ..LogParams::default() }).await?;
        if let Some(line) = log.lines().find(|line| line.starts_with("Cut ")) {
            return Ok(Observed::Ended(line.to_owned()));
        }
    }
    // A pod fails only if it is evicted. If the log of one that has succeeded is gone, the next says it again.
    if !is_current || claim.is_none() || matches!(phase, Some("Failed" | "Succeeded")) {
        pods.delete(name, &DeleteParams::default()).await?;
        return Ok(starting);
    }
    let silent = || Observed::of_silent(&pod, claim.as_ref());
    Ok(report(&pod).await.map_or_else(silent, Observed::Running))
}

/// Deletes a claim of another StorageClass than the object says, unless it has a volume. Returns how the object is, if there was one.
async fn correct_class(
    object: &Migration,
    claim: Option<&PersistentVolumeClaim>,
    scope: &Scope,
) -> Result<Option<Observed>, Error> {
    let (context, namespace, name) = (&scope.context, object.home(), objects::name(object));
    let Some((claim, there)) = claim.and_then(|it| Some((it, it.spec.as_ref()?))) else {
        return Ok(None);
    };
    let wanted = object.spec.storage.as_ref().and_then(|it| it.storage_class_name.as_ref());
    // The API server writes the default class into a claim without one, so the claim cannot tell.
    let is_other = match wanted {
        Some(_) => wanted != there.storage_class_name.as_ref(),
        None => there.volume_name.is_none() && !objects::is_current(claim, &objects::claim(object)),
    };
    if !is_other {
        return Ok(None);
    }
    if there.volume_name.is_some() {
        let class = there.storage_class_name.as_deref().unwrap_or_default();
        return Ok(Some(Observed::Failed(format!(
            "its copy is on a volume of the StorageClass {class:?}: set storageClassName back, or delete the claim {name} and its pod to copy anew"
        ))));
    }
    // Unless it has got a volume meanwhile.
    let same = Preconditions { resource_version: claim.resource_version(), uid: None };
    let how = DeleteParams::default().preconditions(same);
    context.api::<PersistentVolumeClaim>(Some(&namespace)).delete_opt(&name, &how).await?;
    context.api::<Pod>(Some(&namespace)).delete_opt(&name, &DeleteParams::default()).await?;
    Ok(Some(Observed::Pending(format!("the claim {name} is made again"))))
}

async fn report(pod: &Pod) -> Option<Report> {
    let address =
        SocketAddr::new(pod.status.as_ref()?.pod_ip.as_ref()?.parse().ok()?, objects::PORT);
    let client = reqwest::Client::builder()
        .no_proxy()
        .tls_certs_only([])
        .timeout(Duration::from_secs(3))
        .build()
        .ok()?;
    let body =
        client.get(format!("http://{address}/status")).send().await.ok()?.bytes().await.ok()?;
    serde_json::from_slice(&body).ok()
}
