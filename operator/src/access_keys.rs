//! The controller of `AccessKey` objects: has the nodes accept a key or a role, and writes what applications start with.
//!
//! It keeps no state. The Secret has the key of now, and the nodes have the older ones, each with its end.

mod grant;
mod revocation;
mod role;
mod secret;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt as _;
use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::jiff::Timestamp;
use kube::api::ListParams;
use kube::runtime::controller::{Action, Config};
use kube::runtime::finalizer::Event;
use kube::runtime::reflector::{ObjectRef, Store};
use kube::runtime::{Controller, watcher};
use kube::{Api, ResourceExt};
use stator_admin::api;
use stator_admin_client::Client;
use stator_policy::DEFAULT_ACCOUNT;
use tokio::sync::watch;

use crate::clusters::Feature;
use crate::context::{Context, MANAGER, RESYNC, Shared, is_paused, requeue, requeue_for};
use crate::databases::{Databases, api, until_served, watched};
use crate::error::Error;
use crate::kinds::{AccessKey, AccessKeyStatus, NodePool, Phase, Reason, Verdict};
use crate::objects::Settings;
use crate::policy_warnings;
use crate::process::until;
use crate::table::{failed, pool_of};

/// The object waits until the nodes no longer accept its keys.
const FINALIZER: &str = "stator.dev/access-key";
/// How the ids of the keys and roles of objects begin.
const PREFIX: &str = "STKEY";
/// Objects that are reconciled at the same time.
const AT_ONCE: u16 = 8;

/// One object, and what it is reconciled with.
struct Work<'a> {
    object: &'a AccessKey,
    context: &'a Context,
    cluster: &'a Client,
    settings: Settings<'a>,
    account: &'a str,
    /// What it says of all its keys.
    grant: api::Grant,
    /// Its keys that the nodes have.
    known: Vec<api::AccessKey>,
    now: Timestamp,
}

/// How an object is, and when that changes by itself.
type Outcome = (Verdict, Option<Timestamp>);

/// Reconciles the objects of a namespace, or of all, until the process stops.
pub(crate) async fn run(
    context: &Shared,
    scope: Option<&str>,
    pools: Store<NodePool>,
    stopped: &watch::Receiver<bool>,
) {
    tokio::select! {
        () = until_served::<AccessKey>(context, scope, &pools) => {}
        () = until(stopped.clone()) => return,
    }
    let (objects, changed) = watched::<AccessKey>(context, scope);
    context.metrics.count(objects.clone(), |it| it.status.as_ref().map(|it| &it.conditions));
    let known = objects.clone();
    let beside = move |pool: NodePool| {
        let all = known.state().into_iter();
        all.filter(move |it| it.namespace() == pool.namespace()).map(|it| ObjectRef::from_obj(&*it))
    };
    let databases = Databases { context: Arc::clone(context), pools, feature: Feature::POLICIES };
    let ours = watcher::Config::default().labels("app.kubernetes.io/managed-by=stator-operator");
    Controller::for_stream(changed, objects)
        .watches(api(context, scope), watcher::Config::default(), beside)
        .owns(api::<Secret>(context, scope), ours)
        .with_config(Config::default().concurrency(AT_ONCE))
        .graceful_shutdown_on(until(stopped.clone()))
        .run(reconcile, |it, error, all| all.context.retry(&*it, error), Arc::new(databases))
        .for_each(async |_| {})
        .await;
}

async fn reconcile(object: Arc<AccessKey>, databases: Arc<Databases>) -> Result<Action, Error> {
    let handle = |event| async {
        match event {
            Event::Apply(object) => apply(&object, &databases).await,
            Event::Cleanup(object) => revoke(&object, &databases).await,
        }
    };
    databases.context.finalized(object, FINALIZER, handle).await
}

async fn apply(object: &AccessKey, databases: &Databases) -> Result<Action, Error> {
    if databases.is_early(&object.namespace().unwrap_or_default()) {
        return Ok(requeue(Phase::Reconciling));
    }
    let before = object.status.clone().unwrap_or_default();
    let mut status = before.clone();
    let done = match is_paused(object) {
        true => Ok((Verdict::paused(), None)),
        false => match declare(object, databases, &mut status).await {
            Err(Error::Cluster(error)) => failed(error).map(|verdict| (verdict, None)),
            done => done,
        },
    };
    let verdict = done.as_ref().map_or_else(Error::verdict, |(verdict, _)| verdict.clone());
    status.observed_generation = object.metadata.generation;
    let others = [policy_warnings::find(&status.conditions), revocation::find(&status.conditions)];
    let own = verdict.conditions(&before.conditions, object.metadata.generation, Timestamp::now());
    status.conditions = own.into_iter().chain(others.into_iter().flatten().cloned()).collect();
    if status != before {
        databases.context.write_status(object, MANAGER, &status).await?;
        databases.context.announce(object, &verdict, &before.conditions).await;
        policy_warnings::announce(
            &databases.context,
            object,
            &before.conditions,
            &status.conditions,
        )
        .await;
    }
    let left =
        |moment| Duration::try_from(Timestamp::now().duration_until(moment)).unwrap_or_default();
    Ok(done?.1.map_or_else(
        || requeue_for(&verdict),
        |next| Action::requeue(left(next).clamp(Duration::from_secs(1), RESYNC)),
    ))
}

async fn declare(
    object: &AccessKey,
    databases: &Databases,
    status: &mut AccessKeyStatus,
) -> Result<Outcome, Error> {
    let (namespace, context, now) =
        (object.namespace().unwrap_or_default(), &*databases.context, Timestamp::now());
    let grant = match grant::of(object) {
        Ok(grant) => grant,
        Err(problem) => return Ok((Verdict::stalled(Reason::InvalidSpec, problem), None)),
    };
    let (cluster, pool) =
        match (databases.cluster(&namespace).await?, pool_of(&databases.pools, &namespace)) {
            (Ok(cluster), Some(pool)) => (cluster, pool),
            (Ok(_), None) => {
                return Ok((
                    Verdict::reconciling(
                        Reason::WaitingForNodes,
                        "the NodePool has no endpoint yet",
                    ),
                    None,
                ));
            }
            (Err(verdict), _) => return Ok((verdict, None)),
        };
    if grant.assumers.is_some()
        && let Some(waits) = cluster.lacks(Feature::AWS_POLICIES).await?
    {
        return Ok((waits, None));
    }
    let known = keys_of(object, &cluster.client).await?;
    let end = object.spec.expires_at.as_ref().map(|it| it.0);
    if end.is_some_and(|end| end <= now) {
        delete(&known, &cluster.client).await?;
        status.next_rotation = None;
        return Ok((
            Verdict::stalled(
                Reason::KeyExpired,
                "it is not accepted any more: set a later expiresAt, or delete it",
            ),
            None,
        ));
    }
    let endpoint = pool.status.as_ref().and_then(|it| it.endpoint.as_deref()).unwrap_or_default();
    let settings = Settings { endpoint, region: pool.region(&context.region) };
    let account = pool.spec.account.as_deref().unwrap_or(DEFAULT_ACCOUNT);
    let work =
        Work { object, context, cluster: &cluster.client, settings, account, grant, known, now };
    let (verdict, next) = work.run(status).await?;
    Ok((verdict, next.into_iter().chain(end).min()))
}

async fn revoke(object: &AccessKey, databases: &Databases) -> Result<Action, Error> {
    let refusal = databases
        .let_go(object, async |it| delete(&keys_of(object, &it.client).await?, &it.client).await);
    refusal.await?.map_or(Ok(Action::await_change()), |_| Err(Error::Stays))
}

/// Revokes the keys of objects that went while the nodes were away, or without their finalizer.
///
/// IMPORTANT: `known` is listed first. A key is made after its object.
pub(crate) async fn revoke_orphans(
    known: &[api::AccessKey],
    namespace: &str,
    cluster: &Client,
    context: &Context,
) -> Result<(), Error> {
    if !known.iter().any(|key| owner(key).is_some()) {
        return Ok(());
    }
    let objects = Api::<AccessKey>::namespaced(context.client.clone(), namespace);
    let names: BTreeSet<String> = match objects.list_metadata(&ListParams::default()).await {
        Ok(all) => all.iter().map(ResourceExt::name_any).collect(),
        // The definition is gone, and all objects with it.
        Err(kube::Error::Api(status)) if status.is_not_found() => BTreeSet::new(),
        Err(error) => return Err(error.into()),
    };
    let orphans: Vec<_> = known
        .iter()
        .filter(|key| owner(key).is_some_and(|name| !names.contains(name)))
        .cloned()
        .collect();
    Ok(delete(&orphans, cluster).await?)
}

/// The name of the object that a key is of.
fn owner(key: &api::AccessKey) -> Option<&str> {
    key.grant.as_ref().filter(|_| key.id.starts_with(PREFIX))?.name.as_deref()
}

async fn keys_of(
    object: &AccessKey,
    cluster: &Client,
) -> Result<Vec<api::AccessKey>, stator_admin_client::Error> {
    let mut keys = cluster.access_keys().await?.access_keys;
    keys.retain(|key| owner(key) == object.metadata.name.as_deref());
    Ok(keys)
}

async fn delete(
    keys: &[api::AccessKey],
    cluster: &Client,
) -> Result<(), stator_admin_client::Error> {
    for key in keys {
        cluster.delete_access_key(&key.id).await?;
    }
    Ok(())
}

impl Work<'_> {
    /// Has the nodes accept the key or the role, and takes over what they then say of it.
    async fn run(&self, status: &mut AccessKeyStatus) -> Result<Outcome, Error> {
        let outcome = match self.object.spec.service_accounts.is_some() || self.grant.is_role() {
            true => self.role(status).await?,
            false => self.secret(status).await?,
        };
        let keys = keys_of(self.object, self.cluster).await?;
        // They all have the same policy.
        let warnings = keys.first().map(|key| &*key.warnings).unwrap_or_default();
        policy_warnings::set(&mut status.conditions, warnings, self.object.metadata.generation);
        let left: Vec<&str> = keys.iter().map(|key| &*key.id).collect();
        self.report_revocation(&left, &mut status.conditions).await;
        Ok(outcome)
    }

    /// That of its user or role.
    fn arn(&self, kind: &str) -> String {
        format!("arn:aws:iam::{}:{kind}/{}", self.account, self.object.name_any())
    }

    /// The verdict if the Secret or the ConfigMap to write is there, and is not this object's.
    fn taken(&self, kind: &str, there: Option<&impl ResourceExt>) -> Option<Outcome> {
        let is_own = |it: &&_| {
            ResourceExt::owner_references(*it)
                .iter()
                .any(|owner| Some(&owner.uid) == self.object.metadata.uid.as_ref())
        };
        let name = there.filter(|it| !is_own(it))?.name_any();
        let text =
            format!("the {kind} {name} is not this object's: delete it, or choose another name");
        Some((Verdict::stalled(Reason::InUse, text), Some(self.now + Duration::from_secs(10))))
    }
}
