//! The controller of `Migration` objects: keeps a pod and a volume for each, and reports what the pod says.
//!
//! The pod decides everything, and goes on without the operator. A changed spec replaces it.

mod status;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt as _;
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::api::{DeleteParams, LogParams};
use kube::runtime::Controller;
use kube::runtime::controller::Action;
use kube::runtime::reflector::Store;
use tokio::sync::watch;

use self::status::{Observed, Report};
use crate::context::{MANAGER, Shared, is_paused};
use crate::databases::{api, until_served, watched};
use crate::error::Error;
use crate::kinds::{Migration, MigrationStatus, NodePool, Verdict};
use crate::objects::migration as objects;
use crate::process::until;

const LOOK_EVERY: Duration = Duration::from_secs(5);

struct Migrations {
    context: Shared,
    pools: Store<NodePool>,
}

/// Reconciles the objects of a namespace, or of all, until the process stops.
pub(crate) async fn run(
    context: &Shared,
    scope: Option<&str>,
    pools: Store<NodePool>,
    stopped: &watch::Receiver<bool>,
) {
    tokio::select! {
        () = until_served::<Migration>(context, scope, &pools) => {}
        () = until(stopped.clone()) => return,
    }
    let (objects, changed) = watched::<Migration>(context, scope);
    context.metrics.count(objects.clone(), |it| it.status.as_ref().map(|it| &it.conditions));
    let reconcile = async |it: Arc<Migration>, all: Arc<Migrations>| {
        all.context.measure(&*it, all.apply(&it)).await
    };
    Controller::for_stream(changed, objects)
        .graceful_shutdown_on(until(stopped.clone()))
        .run(
            reconcile,
            |it, error, all| all.context.retry(&*it, error),
            Arc::new(Migrations { context: Arc::clone(context), pools }),
        )
        .for_each(async |_| {})
        .await;
}

impl Migrations {
    async fn apply(&self, object: &Migration) -> Result<Action, Error> {
        let before = object.status.clone().unwrap_or_default();
        // The source may be deleted afterwards, so a new version of the operator starts no pod for it.
        let has_ended =
            status::has_ended(&before) && before.observed_generation == object.metadata.generation;
        if has_ended || object.metadata.deletion_timestamp.is_some() {
            return Ok(Action::await_change());
        }
        let described = match is_paused(object) {
            true => Ok((Verdict::paused(), MigrationStatus::default())),
            false => self.provide(object).await.map(|observed| observed.describe(&object.spec)),
        };
        let (verdict, mut status) = described
            .as_ref()
            .map_or_else(|error| (error.verdict(), MigrationStatus::default()), Clone::clone);
        status.observed_generation = object.metadata.generation;
        status.conditions =
            verdict.conditions(&before.conditions, status.observed_generation, Timestamp::now());
        if status != before {
            self.context.write_status(object, MANAGER, &status).await?;
            self.context.announce(object, &verdict, &before.conditions).await;
        }
        described.map(|_| Action::requeue(LOOK_EVERY))
    }

    async fn provide(&self, object: &Migration) -> Result<Observed, Error> {
        let (context, namespace) = (&self.context, object.namespace().unwrap_or_default());
        let has_endpoint =
            |pool: &NodePool| pool.status.as_ref().is_some_and(|it| it.endpoint.is_some());
        let pool = self.pools.find(|it| it.namespace() == object.namespace() && has_endpoint(it));
        let Some(wanted) =
            objects::pod(object, pool.as_deref(), &context.migration_image, context.platform)
        else {
            return Ok(Observed::Pending(
                "this namespace has no database yet: apply a NodePool".to_owned(),
            ));
        };
        let (pods, name) = (api::<Pod>(context, Some(&namespace)), wanted.name());
        let starting = Observed::Pending(format!("the pod {name} starts"));
        let Some(pod) = pods.get_opt(name).await? else {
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
        if !is_current || matches!(phase, Some("Failed" | "Succeeded")) {
            pods.delete(name, &DeleteParams::default()).await?;
            return Ok(starting);
        }
        Ok(report(&pod).await.map_or_else(|| Observed::of_silent(&pod), Observed::Running))
    }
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
