//! The controller of `NodePool` objects: creates what a cluster consists of, has its nodes come, go and restart, and reports how it is.
//!
//! [`collect`] finds out what there is, [`plan`] decides, [`apply`] writes objects, and [`actions`] does the rest, such as to restart a node.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::Arc;

use futures_util::future::join;
use futures_util::{FutureExt, StreamExt};
use k8s_openapi::api::apps::v1::StatefulSet;
use kube::runtime::controller::{Action, Config};
use kube::runtime::reflector::{self, Store};
use kube::runtime::{Controller, Predicate, WatchStreamExt, predicates, watcher};
use kube::{Api, ResourceExt};
use stator_admin::api::Command;

use self::authorities::Authorities;
use self::observed::Cluster;
use self::plan::{Plan, PoolAction};
use crate::context::{Context, MANAGER, Shared, is_paused, requeue_for};
use crate::error::Error;
use crate::kinds::{NodePool, NodePoolStatus, Phase, Reason, Verdict};
use crate::objects;
use crate::objects::Frame;
use crate::{layout, obstacles};

mod access;
mod actions;
pub(crate) mod annotations;
mod apply;
mod authorities;
mod claims;
mod client_tls;
mod collect;
mod damaged;
mod lost;
pub(crate) mod notes;
mod observed;
mod orphans;
mod other_zones;
mod plan;
mod recovery;
mod region_port;
mod rollout;
mod secrets;
mod status;
mod triggers;

pub(crate) use access::{Key, REVOKE};
pub(crate) use claims::is_namespace_deleted;
pub(crate) use rollout::Rollout;

pub(crate) use self::observed::Disk;

/// Pools that are reconciled at the same time.
const AT_ONCE: u16 = 16;

/// Reconciles all pools of a namespace, or of all, until the process stops. Returns the store of these pools, too.
pub(crate) fn run<S>(
    context: &Shared,
    namespace: Option<&str>,
    stop: S,
) -> (Store<NodePool>, impl Future<Output = ()> + use<S>)
where
    S: Future<Output = ()> + Send + Sync + 'static,
{
    let client = || context.client.clone();
    let (pools, sets): (Api<NodePool>, Api<StatefulSet>) = match namespace {
        Some(name) => (Api::namespaced(client(), name), Api::namespaced(client(), name)),
        None => (Api::all(client()), Api::all(client())),
    };
    let (store, writer) = reflector::store();
    // The controller writes into status itself: only other changes matter, and what auto-scaling decides.
    let scaled = |pool: &NodePool| {
        let scaled = pool.status.as_ref().map(|it| &it.scaled);
        Some(BuildHasherDefault::<DefaultHasher>::default().hash_one(scaled))
    };
    let relevant = predicates::generation.combine(predicates::annotations).combine(scaled);
    let stream = reflector::reflector(writer, watcher(pools, watcher::Config::default()))
        .default_backoff()
        .applied_objects()
        .predicate_filter(relevant, Default::default());
    let ours = watcher::Config::default().labels("app.kubernetes.io/managed-by=stator-operator");
    let stop = stop.shared();
    let claims = claims::run(Arc::clone(context), namespace, stop.clone());
    let running = Controller::for_stream(stream, store.clone())
        .owns(sets, ours)
        .reconcile_on(triggers::from_nodes(Arc::clone(context), store.clone()))
        .reconcile_on(triggers::from_deletions(&context.client, namespace, store.clone()))
        .with_config(Config::default().concurrency(AT_ONCE))
        .graceful_shutdown_on(stop)
        .run(
            async |pool, context| context.measure(&*pool, reconcile(&pool, &context)).await,
            |pool, error, context| context.retry(&*pool, error),
            Arc::clone(context),
        );
    (store, join(running.for_each(async |_| {}), claims).map(|_| ()))
}

async fn reconcile(pool: &NodePool, context: &Context) -> Result<Action, Error> {
    let namespace = pool.namespace().unwrap_or_default();
    if pool.metadata.deletion_timestamp.is_some() {
        // What belongs to the pool is deleted with it; the cluster's id and the disks stay.
        context.clusters.set(&namespace, None);
        return Ok(Action::await_change());
    }
    let pool = &pool.effective();
    let mut status = pool.status.clone().unwrap_or_default().without_scaling();
    if is_paused(pool) {
        report(pool, &Verdict::paused(), status, context).await?;
        return Ok(Action::await_change());
    }
    match advance(pool, &namespace, context, &mut status).await {
        Ok(verdict) => {
            let verdict = obstacles::explain(pool, verdict, &status, context).await?;
            report(pool, &verdict, status, context).await?;
            if pool.is_scaled() {
                context.scalers.wake(&namespace);
            }
            Ok(requeue_for(&verdict))
        }
        Err(error) => {
            report(pool, &error.verdict(), status, context).await?;
            Err(error)
        }
    }
}

/// Writes the status of a pool if it has changed.
async fn report(
    pool: &NodePool,
    verdict: &Verdict,
    mut status: NodePoolStatus,
    context: &Context,
) -> Result<(), Error> {
    let before = pool.status.clone().map(NodePoolStatus::without_scaling);
    let before = before.as_ref();
    let generation = pool.metadata.generation;
    let now = k8s_openapi::jiff::Timestamp::now();
    status.observed_generation = generation;
    status.conditions = verdict.conditions(&status.conditions, generation, now);
    if before != Some(&status) {
        context.write_status(pool, MANAGER, &status).await?;
        let before = before.map(|it| it.conditions.as_slice()).unwrap_or_default();
        context.announce(pool, verdict, before).await;
    }
    Ok(())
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
    let mistake =
        annotations::carry_out(pool, namespace, &mut observed, &mut notes, context).await?;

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
    let Plan { sizes, actions, mut verdict } = plan;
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
        let names = orphans::release(pool, namespace, &client, context).await?;
        if !names.is_empty() {
            let names = names.join(", ");
            verdict.message = format!("{}; tables without an object: {names}", verdict.message);
        }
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
