//! `NodePool`: creates what a cluster consists of, has its nodes come, go and restart, and reports how it is.
//!
//! [`collect`] finds out what there is, [`plan`] decides, [`apply`] writes objects, and [`actions`] does the rest, such as to restart a node.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::Arc;

use k8s_openapi::api::apps::v1::StatefulSet;
use kube::ResourceExt;
use kube::runtime::{Controller, watcher};
use stator_admin::api::Command;

use self::authorities::Authorities;
use self::observed::Cluster;
use self::plan::{Plan, PoolAction};
use crate::context::Context;
use crate::driver::{Kind, Object, Outcome, Scope};
use crate::error::Error;
use crate::kinds::{NodePool, NodePoolStatus, Phase, Reason, Verdict};
use crate::objects::Frame;
use crate::{layout, objects, obstacles};

mod access;
mod actions;
pub(crate) mod annotations;
mod apply;
mod authorities;
mod claims;
mod client_tls;
mod collect;
mod connect;
mod damaged;
mod lost;
pub(crate) mod notes;
mod observed;
mod other_zones;
mod plan;
mod recovery;
mod region_port;
mod rollout;
mod secrets;
mod status;
mod triggers;
mod window;

pub(crate) use access::{Key, REVOKE};
pub(crate) use rollout::Rollout;

pub(crate) use self::observed::Disk;

impl Kind for NodePool {
    const AT_ONCE: u16 = 16;
    const WAITS_FOR_POOL: bool = false;

    async fn advance(&self, scope: &Scope, status: &mut NodePoolStatus) -> Result<Outcome, Error> {
        let (pool, namespace, context) = (&self.effective(), &self.home(), &scope.context);
        let advanced = advance(pool, namespace, context, status).await;
        // Other objects do not depend on whether the pool has got this far.
        if advanced.is_err() || !context.clusters.is_known(namespace) {
            self.observe(scope).await;
        }
        let verdict = obstacles::explain(pool, advanced?, context).await?;
        if pool.is_scaled() {
            context.scalers.wake(namespace);
        }
        Ok(verdict.into())
    }

    /// What belongs to the pool is deleted with it; the cluster's id and the disks stay.
    async fn release(
        &self,
        scope: &Scope,
        _: &mut NodePoolStatus,
    ) -> Result<Option<Verdict>, Error> {
        scope.context.clusters.set(&self.home(), None);
        Ok(None)
    }

    async fn observe(&self, scope: &Scope) {
        connect::connect(&self.home(), scope).await;
    }

    fn own_status(&self) -> NodePoolStatus {
        self.status.clone().unwrap_or_default().without_scaling()
    }

    /// What auto-scaling decides.
    fn inputs(&self) -> Option<u64> {
        let scaled = self.status.as_ref().map(|it| &it.scaled);
        Some(BuildHasherDefault::<DefaultHasher>::default().hash_one(scaled))
    }

    fn wake(controller: Controller<Self>, scope: &Arc<Scope>) -> Controller<Self> {
        let ours =
            watcher::Config::default().labels("app.kubernetes.io/managed-by=stator-operator");
        controller
            .owns(scope.context.api::<StatefulSet>(scope.namespace()), ours)
            .reconcile_on(triggers::from_nodes(Arc::clone(scope)))
            .reconcile_on(triggers::from_deletions(scope))
    }

    async fn background(scope: &Arc<Scope>) {
        claims::run(scope).await;
    }
}

/// Brings the cluster one step closer to what the pool says. Returns how far it is.
async fn advance(
    pool: &NodePool,
    namespace: &str,
    context: &Context,
    status: &mut NodePoolStatus,
) -> Result<Verdict, Error> {
    let sets = layout::sets(&pool.name_any(), &pool.spec);
    let found = secrets::identity(namespace, pool, &sets, context).await?;
    let (mut identity, mut notes) = match found {
        Some(found) if found.0.pool == pool.name_any() => found,
        other => return Ok(status::no_cluster(other.map(|(identity, _)| identity.pool))),
    };
    let authorities = Authorities::of(pool, &identity, context).await?;
    let (mut observed, client) = collect::collect(namespace, &authorities, context).await?;
    identity.is_formed |= observed.cluster.is_some();
    if identity.is_formed {
        notes.set((notes::FORMED, Some("true")), namespace, context).await?;
        if let Some(verdict) = other_zones::verdict(&identity.pool, &sets, &observed) {
            return Ok(verdict);
        }
    }
    let nodes = layout::nodes(&sets).len();
    if lost::is_accepted(pool, &identity.id) && lost::is_all_lost(&identity, nodes, &observed) {
        // Another cluster has another level.
        (status.cluster, status.feature_level) = (None, None);
        return lost::forget(pool, namespace, &observed, context).await;
    }
    claims::hold(&observed, &identity, namespace, context).await?;
    let mistake = annotations::carry_out(pool, &mut observed, &mut notes, context).await?;
    observed.asked.under_way = notes.get(notes::MOVE).and_then(|it| it.parse().ok());
    collect::measure_if_needed(&mut observed, &pool.spec.storage.size.0, &client).await;

    let mut plan = plan::next(pool, &sets, &identity, &observed);
    let level = observed.cluster.as_ref().map(|it| it.status.feature_level);
    let has_region_port = region_port::is_open(&pool.spec, status, identity.is_formed, level);
    let (pool, missing) = &client_tls::possible(pool, level, status, context).await?;
    let turn = rollout::turn(pool, &identity, &observed, &mut notes, context).await?;
    let pool = &turn.defaults.fill(pool);
    let frame = Frame {
        namespace,
        pool,
        identity: &identity,
        platform: context.platform,
        has_region_port,
        has_ipv6: turn.defaults.has_ipv6,
        operator_namespace: context.namespace.as_deref(),
    };
    if let Some(secret) = secrets::disk_keys(pool, namespace, context).await? {
        plan.lack_key(secret);
    } else {
        damaged::amend(&mut plan, frame, &observed, &client, &mut notes, context).await?;
        recovery::amend(&mut plan, frame, &observed, &client, &mut notes, context).await?;
    }
    let Plan { sizes, actions, mut verdict, under_way } = plan;
    notes.set((notes::MOVE, under_way.map(Into::into)), namespace, context).await?;
    let awaited = region_port::publish(frame, &authorities, level, status, context).await?;
    let awaited =
        missing.clone().or(client_tls::publish(frame, status, context).await?).or(awaited);
    let is_changed =
        apply::apply(frame, &sets, &sizes, &observed, &authorities, &notes, context).await?;
    if !is_changed {
        rollout::end(&verdict, namespace, &mut notes, context).await?;
    } else if verdict.phase == Phase::Ready {
        // It was about the nodes as they were to be until now.
        verdict =
            Verdict::reconciling(Reason::NodesRestarting, "the settings of nodes have changed");
    }
    let raises =
        |it: &PoolAction| matches!(it, PoolAction::Command { command: Command::RaiseLevel(_), .. });
    let is_raised = actions.iter().any(raises);
    let mut verdict =
        actions::carry_out(pool, namespace, actions, verdict, &client, context).await?;
    if verdict.phase == Phase::Ready
        && let Some(renewal) = authorities.renew(pool, &observed.pods, context).await?
    {
        verdict = renewal;
    }
    let key = access::key(pool, namespace, context).await?;
    let answers = observed.cluster.is_some();
    // Without a majority this would fail, and hide the verdict.
    if observed.cluster.as_ref().is_some_and(Cluster::reaches_majority) {
        access::allow(key.as_ref(), pool, namespace, &client, &mut notes, context).await?;
    }
    if answers && verdict.phase == Phase::Ready {
        verdict.message += &status::retained(&client.tables().await?.tables);
    }
    if let Some(mistake) = mistake.or(awaited).filter(|_| verdict.phase == Phase::Ready) {
        verdict = mistake;
    }
    if let Some(cluster) = observed.cluster.as_mut().filter(|_| is_raised) {
        // If all is well the pool is not reconciled again for long.
        cluster.status = client.status().await?;
    }
    context.clusters.set(namespace, answers.then_some(client));
    status::describe(
        status,
        &identity,
        &observed,
        objects::endpoint(namespace, pool.allows_plain()),
    );
    Ok(turn.explain(verdict))
}
