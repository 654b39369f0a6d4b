//! `AccessKey`: has the nodes accept a key or a role, and writes what applications start with.
//!
//! It keeps no state. The Secret has the key of now, and the nodes have the older ones, each with its end.

mod grant;
mod revocation;
mod role;
mod secret;

use std::sync::Arc;

use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::runtime::{Controller, watcher};
use stator_admin::api;
use stator_admin_client::{Client, Error as RequestError};
use stator_policy::DEFAULT_ACCOUNT;

use crate::clusters::{Cluster, Feature};
use crate::context::Context;
use crate::driver::sweep::{self, Owned, Sweep};
use crate::driver::{Kind, OUTSIDE_PACE, Object, Outcome, Scope};
use crate::error::{Error, failed};
use crate::kinds::{AccessKey, AccessKeyStatus, NodePool, Reason, Verdict};
use crate::objects::Settings;
use crate::policy_warnings;

/// How the ids of the keys and roles of objects begin.
const PREFIX: &str = "STKEY";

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

impl Kind for AccessKey {
    const FINALIZER: Option<&'static str> = Some("stator.dev/access-key");

    async fn advance(&self, scope: &Scope, status: &mut AccessKeyStatus) -> Result<Outcome, Error> {
        match declare(self, scope, status).await {
            Err(Error::Cluster(error)) => failed(error).map(Outcome::from),
            done => done,
        }
    }

    async fn release(
        &self,
        scope: &Scope,
        _: &mut AccessKeyStatus,
    ) -> Result<Option<Verdict>, Error> {
        let revoke =
            async |it: &Cluster| delete(&keys_of(self, &it.client).await?, &it.client).await;
        scope.let_go_or_abandon(self, Feature::POLICIES, revoke).await
    }

    async fn announce(&self, before: &AccessKeyStatus, now: &AccessKeyStatus, context: &Context) {
        policy_warnings::announce(context, self, &before.conditions, &now.conditions).await;
    }

    fn wake(controller: Controller<Self>, scope: &Arc<Scope>) -> Controller<Self> {
        let ours =
            watcher::Config::default().labels("app.kubernetes.io/managed-by=stator-operator");
        let secrets = scope.context.api::<Secret>(scope.namespace());
        scope.on_change::<NodePool, _>(controller, |_, _| true).owns(secrets, ours)
    }

    async fn background(scope: &Arc<Scope>) {
        sweep::run::<Self>(scope).await;
    }
}

impl Sweep for AccessKey {
    const REASON: &'static str = "KeyRevoked";
    const FATE: &'static str = "is revoked";

    async fn owned(cluster: &Cluster, namespace: &str) -> Result<Vec<Owned>, RequestError> {
        let owned = |key: &api::AccessKey| {
            Some(Owned { name: key.id.clone(), object: format!("{namespace}/{}", owner(key)?) })
        };
        Ok(cluster.client.access_keys().await?.access_keys.iter().filter_map(owned).collect())
    }

    async fn forget(orphan: &Owned, nodes: &Client) -> Result<(), RequestError> {
        nodes.delete_access_key(&orphan.name).await.map(drop)
    }
}

async fn declare(
    object: &AccessKey,
    scope: &Scope,
    status: &mut AccessKeyStatus,
) -> Result<Outcome, Error> {
    let (namespace, context, now) = (object.home(), &*scope.context, Timestamp::now());
    let grant = match grant::of(object) {
        Ok(grant) => grant,
        Err(problem) => return Ok(Verdict::stalled(Reason::InvalidSpec, problem).into()),
    };
    let cluster = match scope.cluster(&namespace, Feature::POLICIES).await? {
        Ok(cluster) => cluster,
        Err(verdict) => return Ok(verdict.into()),
    };
    let Some(pool) = scope.pool(&namespace) else {
        let text = "the NodePool has no endpoint yet";
        return Ok(Verdict::reconciling(Reason::WaitingForNodes, text).into());
    };
    if grant.assumers.is_some()
        && let Some(waits) = cluster.lacks(Feature::AWS_POLICIES).await?
    {
        return Ok(waits.into());
    }
    let known = keys_of(object, &cluster.client).await?;
    let end = object.spec.expires_at.as_ref().map(|it| it.0);
    if end.is_some_and(|end| end <= now) {
        delete(&known, &cluster.client).await?;
        status.next_rotation = None;
        let text = "it is not accepted any more: set a later expiresAt, or delete it";
        return Ok(Verdict::stalled(Reason::KeyExpired, text).into());
    }
    let endpoint = pool.status.as_ref().and_then(|it| it.endpoint.as_deref()).unwrap_or_default();
    let settings = Settings { endpoint, region: pool.region(&context.region) };
    let account = pool.spec.account.as_deref().unwrap_or(DEFAULT_ACCOUNT);
    let work =
        Work { object, context, cluster: &cluster.client, settings, account, grant, known, now };
    Ok(work.run(status).await?.until(end))
}

/// The name of the object that a key is of.
fn owner(key: &api::AccessKey) -> Option<&str> {
    key.grant.as_ref().filter(|_| key.id.starts_with(PREFIX))?.name.as_deref()
}

async fn keys_of(
    object: &AccessKey,
    cluster: &Client,
) -> Result<Vec<api::AccessKey>, RequestError> {
    let mut keys = cluster.access_keys().await?.access_keys;
    keys.retain(|key| owner(key) == object.metadata.name.as_deref());
    Ok(keys)
}

async fn delete(keys: &[api::AccessKey], cluster: &Client) -> Result<(), RequestError> {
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
        Some(Outcome::after(Verdict::stalled(Reason::InUse, text), OUTSIDE_PACE))
    }
}
