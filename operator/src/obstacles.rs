//! Obstacles that only a user can remove: a quota, a policy, a StorageClass. One sentence names the cause and the remedy.
//!
//! [`obstacle`] and [`risk`] are pure functions of the objects around the nodes. Their text is added to the verdict about the pool.

use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use k8s_openapi::api::events::v1::Event;
use k8s_openapi::api::networking::v1::NetworkPolicy;
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use kube::api::{DeleteParams, ListParams};
use kube::core::{Selector, SelectorExt};
use kube::{Api, ResourceExt};

use crate::context::Context;
use crate::error::Error;
use crate::kinds::{NodePool, NodePoolSpec, Phase, Reason, Verdict};
use crate::layout;
use crate::objects::{self, EGRESS, FURTHER_EGRESS, Frame, NODES, Object};
use crate::quantity::compare;

/// The objects around the nodes of a pool.
#[derive(Default)]
struct Surroundings {
    pods: Vec<Pod>,
    claims: Vec<PersistentVolumeClaim>,
    budgets: Vec<PodDisruptionBudget>,
    /// Warnings.
    events: Vec<Event>,
}

/// Adds an obstacle or a risk to a verdict, if there is one.
pub(crate) async fn explain(
    pool: &NodePool,
    verdict: Verdict,
    context: &Context,
) -> Result<Verdict, Error> {
    let concerns = [
        Reason::NodesReady,
        Reason::NodesStarting,
        Reason::NodeCannotRun,
        Reason::NodesRestarting,
        Reason::DisksGrowing,
        Reason::DisksMoving,
    ];
    if !concerns.contains(&verdict.reason) {
        return Ok(verdict);
    }
    let namespace = pool.namespace().unwrap_or_default();
    let surroundings = observe(&namespace, &verdict, context).await?;
    let found = match verdict.phase {
        Phase::Ready => risk(pool, &surroundings).or_else(|| context.rewritten(&namespace)),
        Phase::Reconciling | Phase::Stalled => obstacle(pool, &surroundings),
    };
    let message =
        found.map_or_else(|| verdict.message.clone(), |it| format!("{}; {it}", verdict.message));
    Ok(Verdict { message, ..verdict })
}

async fn observe(
    namespace: &str,
    verdict: &Verdict,
    context: &Context,
) -> Result<Surroundings, Error> {
    let client = || context.client.clone();
    let nodes = ListParams::default().labels(&objects::selector_text());
    let pods: Api<Pod> = Api::namespaced(client(), namespace);
    let budgets: Api<PodDisruptionBudget> = Api::namespaced(client(), namespace);
    let mut surroundings = Surroundings {
        pods: pods.list(&nodes).await?.items,
        budgets: budgets.list(&ListParams::default()).await?.items,
        ..Surroundings::default()
    };
    if verdict.phase != Phase::Ready {
        let claims: Api<PersistentVolumeClaim> = Api::namespaced(client(), namespace);
        surroundings.claims = claims.list(&nodes).await?.items;
        let events: Api<Event> = Api::namespaced(client(), namespace);
        let warnings = ListParams::default().fields("type=Warning").limit(500);
        // With the rights of an older chart the operator may not read Events: it works without them.
        surroundings.events = events.list(&warnings).await.map(|it| it.items).unwrap_or_default();
    }
    Ok(surroundings)
}

/// What keeps the pool from getting ready.
fn obstacle(pool: &NodePool, surroundings: &Surroundings) -> Option<String> {
    refused(pool, surroundings)
        .or_else(|| unreachable_disk(surroundings))
        .or_else(|| grows_only_unused(surroundings))
        .or_else(|| two_budgets(surroundings))
}

/// What will become a problem for nodes that all serve now.
fn risk(pool: &NodePool, surroundings: &Surroundings) -> Option<String> {
    two_budgets(surroundings)
        .or_else(|| one_host(&pool.spec, surroundings))
        .or_else(|| first_evicted(&pool.spec))
}

/// Pods or claims that the API server refuses. Only Events of their StatefulSet report that.
fn refused(pool: &NodePool, surroundings: &Surroundings) -> Option<String> {
    let sets = layout::sets(&pool.name_any(), &pool.spec);
    let is_there = |name: &str| surroundings.pods.iter().any(|pod| pod.name_any() == name);
    let why = surroundings
        .events
        .iter()
        .filter(|it| it.reason.as_deref() == Some("FailedCreate"))
        .find_map(|event| {
            // create Pod default-0 in StatefulSet default failed error: pods "default-0" is forbidden: exceeded quota: ...
            let set = event.regarding.as_ref()?.name.as_ref()?;
            let set = sets.iter().find(|it| it.name == *set)?;
            let (what, why) = event.note.as_ref()?.split_once(" failed error: ")?;
            let pod = what
                .split(' ')
                // While data moves to other disks, a set has one node more.
                .find(|word| set.ordinal(word).is_some_and(|it| it <= set.replicas))?;
            // A claim that is replaced goes by itself.
            (!is_there(pod) && !why.ends_with("is being deleted"))
                .then(|| why.split_once(" is forbidden: ").map_or(why, |(_, why)| why))
        })?;
    let remedies = [
        ("exceeded quota", "raise the ResourceQuota, or ask for less in the NodePool"),
        ("must specify", "set that in spec.resources of the NodePool"),
        ("usage per", "set spec.resources of the NodePool within the LimitRange"),
        (
            "security context constraint",
            "take securityContext out of the NodePool's template; `helm template` needs --api-versions security.openshift.io/v1",
        ),
        ("violates PodSecurity", "take securityContext out of the NodePool's template"),
    ];
    let remedy = remedies.iter().find(|(sign, _)| why.contains(sign));
    let remedy = remedy.map_or("have that policy accept the nodes", |(_, remedy)| remedy);
    Some(format!("Kubernetes refuses its pods or disks ({why}): {remedy}"))
}

/// Disks that were created before their pods had a host, in a place where these cannot run.
fn unreachable_disk(surroundings: &Surroundings) -> Option<String> {
    let signs = ["volume node affinity", "PersistentVolume's node affinity"];
    let is_kept = |pod: &&Pod| {
        let conditions = pod.status.iter().flat_map(|it| it.conditions.iter().flatten());
        let mut messages = conditions
            .filter(|it| it.type_ == "PodScheduled" && it.status == "False")
            .filter_map(|it| it.message.as_ref());
        messages.any(|message| signs.iter().any(|sign| message.contains(sign)))
    };
    let pod = surroundings.pods.iter().find(is_kept)?.name_any();
    let claim = surroundings.claims.iter().find(|it| it.name_any() == format!("data-{pod}"));
    let class =
        claim.and_then(|it| it.spec.as_ref()?.storage_class_name.as_deref()).unwrap_or("its class");
    Some(format!(
        "the disk of {pod} is not where {pod} may run: use a StorageClass with volumeBindingMode WaitForFirstConsumer, which {class} \
         may lack"
    ))
}

/// Disks that grow only while no pod uses them.
fn grows_only_unused(surroundings: &Surroundings) -> Option<String> {
    let size = |claim: &PersistentVolumeClaim| {
        let requested =
            claim.spec.as_ref()?.resources.as_ref()?.requests.as_ref()?.get("storage")?.clone();
        let there = claim.status.as_ref()?.capacity.as_ref()?.get("storage")?;
        compare(&there.0, &requested.0)?.is_lt().then_some(requested.0)
    };
    let fails = |claim: &PersistentVolumeClaim| {
        let name = claim.name_any();
        let event = surroundings.events.iter().any(|event| {
            event.reason.as_deref() == Some("VolumeResizeFailed")
                && event.regarding.as_ref().and_then(|it| it.name.as_ref()) == Some(&name)
        });
        let conditions = claim.status.iter().flat_map(|it| it.conditions.iter().flatten());
        event
            || conditions
                .into_iter()
                .any(|it| it.type_.ends_with("ResizeError") && it.status == "True")
    };
    let (claim, size) =
        surroundings.claims.iter().filter(|it| fails(it)).find_map(|it| Some((it, size(it)?)))?;
    Some(format!(
        "{0} does not grow: if its StorageClass enlarges only disks that no pod uses, set suspend to true until it has {size}, then to \
         false; else `kubectl describe pvc {0}` says why",
        claim.name_any()
    ))
}

/// Another budget for pods that have one already. Kubernetes evicts no pod that has two.
fn two_budgets(surroundings: &Surroundings) -> Option<String> {
    let is_other = |it: &&PodDisruptionBudget| it.name_any() != NODES;
    let selects = |it: &&PodDisruptionBudget| {
        let selector = it.spec.as_ref().and_then(|spec| spec.selector.as_ref());
        selector
            .is_some_and(|selector| surroundings.pods.iter().any(|pod| is_selected(selector, pod)))
    };
    let budget = surroundings.budgets.iter().filter(is_other).find(selects)?.name_any();
    Some(format!(
        "no node can be restarted or moved off its host, because Kubernetes evicts no pod with two PodDisruptionBudgets, {NODES} and {budget}: \
         delete {budget}, or have it select other pods"
    ))
}

/// A host with several nodes, which would fail together.
fn one_host(spec: &NodePoolSpec, surroundings: &Surroundings) -> Option<String> {
    // With a zone for each replica, the nodes of a host share no partition.
    if spec.zones.as_ref().is_some_and(|zones| zones.len() >= 3) {
        return None;
    }
    let host = |pod: &Pod| pod.spec.as_ref().and_then(|spec| spec.node_name.clone());
    let hosts: Vec<String> = surroundings.pods.iter().filter_map(host).collect();
    let count = |host: &String| hosts.iter().filter(|it| *it == host).count();
    let (most, host) = hosts.iter().map(|host| (count(host), host)).max()?;
    (most > 1).then(|| {
        format!("{most} of them on host {host}, and tables may stop with it: add hosts, and delete one pod after the other")
    })
}

/// Nodes without a memory request: a host that is out of memory evicts them first.
fn first_evicted(spec: &NodePoolSpec) -> Option<String> {
    let resources = spec.resources.as_ref();
    let memory = resources.and_then(|it| it.requests.as_ref().or(it.limits.as_ref()));
    let has_memory = memory.is_some_and(|it| it.contains_key("memory"));
    let text =
        "they ask for no memory, and are the first to be evicted: set resources.requests.memory";
    (!has_memory).then(|| text.to_owned())
}

fn is_selected(selector: &LabelSelector, pod: &Pod) -> bool {
    // An invalid selector selects nothing.
    Selector::try_from(selector.clone()).is_ok_and(|it| it.matches(pod.labels()))
}

/// Lets nodes reach each other if a policy of the user limits outgoing connections. Otherwise the operator keeps no such policy: it would
/// itself be a limit.
pub(crate) async fn let_out(frame: Frame<'_>, context: &Context) -> Result<(), Error> {
    let api: Api<NetworkPolicy> = Api::namespaced(context.client.clone(), frame.namespace);
    let policies = api.list(&ListParams::default()).await?.items;
    if is_egress_limited(&policies) {
        context.apply(frame.namespace, &objects::egress(frame)).await?;
        return Ok(());
    }
    // Those of object stores and regions go with it: alone they would cut the nodes off from each other.
    for name in policies.iter().map(ResourceExt::name_any).filter(|name| is_ours(name)) {
        api.delete(&name, &DeleteParams::default()).await?;
    }
    Ok(())
}

/// Applies a policy that lets nodes reach an object store or another region, if their outgoing connections are limited.
pub(crate) async fn let_out_by(
    policy: &Object,
    namespace: &str,
    context: &Context,
) -> Result<(), Error> {
    let api: Api<NetworkPolicy> = Api::namespaced(context.client.clone(), namespace);
    let policies = api.list(&ListParams::default()).await?.items;
    // As long as the policy of the pool is there, it is a limit itself.
    if policies.iter().any(|it| it.name_any() == EGRESS) {
        context.apply(namespace, policy).await?;
    }
    Ok(())
}

fn is_ours(policy: &str) -> bool {
    policy == EGRESS || policy.starts_with(FURTHER_EGRESS)
}

/// Whether a policy of the user limits the outgoing connections of nodes.
fn is_egress_limited(policies: &[NetworkPolicy]) -> bool {
    let labels = objects::selector(None).into_iter();
    let labels =
        labels.filter_map(|(key, value)| Some((key, value.as_str()?.to_owned()))).collect();
    let mut specs =
        policies.iter().filter(|it| !is_ours(&it.name_any())).filter_map(|it| it.spec.as_ref());
    specs.any(|spec| {
        let is_egress = match &spec.policy_types {
            Some(types) => types.iter().any(|it| it == "Egress"),
            None => spec.egress.is_some(),
        };
        let selector = Selector::try_from(spec.pod_selector.clone().unwrap_or_default());
        is_egress && selector.is_ok_and(|it| it.matches(&labels))
    })
}

#[cfg(test)]
mod tests;
