//! Tables in a namespace whose nodes do not answer: the pool that they wait for is made if there is none.

use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::api::PostParams;
use kube::{Api, ResourceExt};

use crate::driver::{Object, Scope};
use crate::error::Error;
use crate::identity::{self, Identity};
use crate::kinds::{NodePool, NodePoolSpec, Reason, Table, Verdict};
use crate::layout;

/// The name of the pool that is made.
const NAME: &str = "default";
/// How long a table waits for a pool that is applied together with it. Encryption and zones cannot be added to a pool later.
const GRACE: SignedDuration = SignedDuration::from_secs(5);

/// Returns what tables of this namespace wait for.
pub(super) async fn without_cluster(table: &Table, scope: &Scope) -> Result<Verdict, Error> {
    let (namespace, context) = (&table.home(), &scope.context);
    if let Some(pool) = scope.all(namespace).first() {
        return Ok(waits_for(pool));
    }
    let age = table.creation_timestamp().map_or(GRACE, |it| Timestamp::now().duration_since(it.0));
    let defaults = match spec_for(context.pool_defaults.as_ref(), age) {
        Ok(defaults) => defaults,
        Err(verdict) => return Ok(verdict),
    };
    let identities: Api<ConfigMap> = context.api(Some(namespace));
    let identity = identities.get_opt(identity::NAME).await?.and_then(|it| it.data);
    let identity = identity.as_ref().and_then(Identity::read);
    if let Some(verdict) = identity.and_then(|identity| needs_another(&identity, defaults)) {
        return Ok(verdict);
    }
    let mut pool = NodePool::new(NAME, defaults.clone());
    pool.metadata = ObjectMeta { namespace: Some(namespace.to_owned()), ..pool.metadata };
    let api: Api<NodePool> = context.api(Some(namespace));
    match api.create(&PostParams::default(), &pool).await {
        // Another table of the namespace was faster.
        Err(kube::Error::Api(status)) if status.is_already_exists() => {}
        made => _ = made?,
    }
    let text = format!("this namespace had no NodePool, so {NAME} was created");
    Ok(Verdict::reconciling(Reason::NodePoolCreated, text))
}

/// The pool that is created for a table of this age, or why none is.
fn spec_for(
    defaults: Option<&NodePoolSpec>,
    age: SignedDuration,
) -> Result<&NodePoolSpec, Verdict> {
    // The clock of the API server may be ahead.
    if age.abs() < GRACE {
        return Err(Verdict::reconciling(
            Reason::WaitingForNodes,
            "this namespace has no NodePool yet",
        ));
    }
    let text =
        "this namespace has no NodePool, and the chart has createDefaultPool: false: apply one";
    defaults.ok_or_else(|| Verdict::stalled(Reason::WaitingForNodes, text))
}

/// Repeats what the pool reports, so that a user need not look there.
fn waits_for(pool: &NodePool) -> Verdict {
    let ready = pool.conditions().iter().find(|it| it.type_ == "Ready");
    let why = ready.map(|it| format!(": {}", it.message)).unwrap_or_default();
    let text = format!("waits for NodePool {}{why}", pool.name_any());
    Verdict::reconciling(Reason::WaitingForNodes, text)
}

/// What a user has to do if the namespace has a cluster whose disks the default pool would not use: its own pool was deleted.
fn needs_another(cluster: &Identity, defaults: &NodePoolSpec) -> Option<Verdict> {
    let sets = layout::sets(NAME, defaults);
    let fits = |node: &String| sets.iter().any(|set| set.ordinal(node).is_some());
    let is_other = cluster.pool != NAME || !cluster.initial_nodes.iter().all(fits);
    let text = format!(
        "the NodePool {} of this namespace was deleted: apply it again; its disks are those of the nodes {}",
        cluster.pool,
        cluster.initial_nodes.join(", ")
    );
    is_other.then(|| Verdict::stalled(Reason::WaitingForNodes, text))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kinds::Phase;

    #[test]
    fn a_pool_is_created_only_after_some_seconds_and_only_if_the_chart_allows_it() {
        let spec = layout::tests::spec(3, &[]);
        let phase = |defaults, age| {
            spec_for(defaults, SignedDuration::from_secs(age)).err().map(|it| it.phase)
        };
        assert_eq!(phase(Some(&spec), 4), Some(Phase::Reconciling));
        assert_eq!(phase(Some(&spec), 5), None);
        assert_eq!(phase(None, 5), Some(Phase::Stalled));
    }
}
