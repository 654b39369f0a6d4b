//! Brings new settings of the operator, such as the image after `helm upgrade`, to one database at a time.
//!
//! Each cluster [notes](super::notes) the settings that it runs with, and keeps them until no other cluster is upgrading. It is upgrading
//! until all its nodes serve with the new ones. So one that fails stops all others, and the next operator goes on where this one was.
//! A pool with a [`window`] also waits for that. Changes of a pool itself never wait.

use std::time::Duration;

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::api::ListParams;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::sync::Mutex;
use tokio::time::Instant;

use super::notes::{self, Notes};
use super::observed::Observed;
use super::window;
use crate::annotations::is_paused;
use crate::cli::Cli;
use crate::context::Context;
use crate::driver::read;
use crate::error::Error;
use crate::identity::{self, Identity};
use crate::kinds::{NodePool, Phase, Reason, Verdict};

/// For how long pools that wait share the answer to which cluster is upgrading.
const FRESH: Duration = Duration::from_secs(3);

/// What the operator gives to nodes, unless their pool says otherwise.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Defaults {
    image: String,
    region: String,
    pub(super) has_ipv6: bool,
}

/// The state that all pools share.
pub(crate) struct Rollout {
    /// Whether pods have addresses of IPv6.
    has_ipv6: bool,
    /// Whether that is their first family.
    needs_ipv6: bool,
    /// Those that the operator works in; all if there is none.
    namespaces: Vec<String>,
    /// The namespace whose cluster was last seen upgrading, and when. Its lock lets one pool at a time decide.
    upgrading: Mutex<Option<(String, Instant)>>,
}

/// What a cluster runs with now.
pub(super) struct Turn {
    pub(super) defaults: Defaults,
    /// Until when it keeps them, in words.
    waits_for: Option<String>,
    /// What is wrong with its window.
    mistake: Option<String>,
}

impl Rollout {
    pub(crate) fn new(cli: &Cli) -> Self {
        Self {
            has_ipv6: cli.has_ipv6(),
            needs_ipv6: cli.pod_ips.first().is_some_and(|it| it.is_ipv6()),
            namespaces: cli.watch_namespaces.clone(),
            upgrading: Mutex::default(),
        }
    }
}

impl Defaults {
    fn wanted(context: &Context) -> Self {
        let (image, region) = (context.image.clone(), context.region.clone());
        Self { image, region, has_ipv6: context.rollout.has_ipv6 }
    }

    /// The pool as if a user had written these into its `spec`.
    pub(super) fn fill(&self, pool: &NodePool) -> NodePool {
        let mut pool = pool.clone();
        pool.spec.image.get_or_insert_with(|| self.image.clone());
        pool.spec.region.get_or_insert_with(|| self.region.clone());
        pool
    }

    /// Whether the nodes of this pool restart when they go from these to the others.
    fn restart_for(&self, others: &Self, pool: &NodePool) -> bool {
        self.has_ipv6 != others.has_ipv6 || self.fill(pool).spec != others.fill(pool).spec
    }
}

/// Gives a cluster the operator's settings, unless it has to wait for another one.
pub(super) async fn turn(
    pool: &NodePool,
    identity: &Identity,
    observed: &Observed,
    notes: &mut Notes,
    context: &Context,
) -> Result<Turn, Error> {
    let (namespace, wanted) = (&pool.namespace().unwrap_or_default(), &Defaults::wanted(context));
    let has_nodes = identity.is_formed && !(observed.sets.is_empty() && observed.pods.is_empty());
    let noted = notes.get(notes::DEFAULTS).and_then(|it| serde_json::from_str(it).ok());
    let before = match noted {
        _ if !has_nodes => wanted.clone(),
        Some(noted) => noted,
        None => found_in_objects(namespace, observed, context).await?,
    };
    let needs_turn = before.restart_for(wanted, pool) && notes.get(notes::UPGRADING).is_none();
    let window = pool.spec.upgrade_window.as_ref();
    let closed = window.map_or(Ok(None), |it| window::next(it, Timestamp::now()));
    let waits_for = match &closed {
        _ if !needs_turn => None,
        Err(_) => Some("once upgradeWindow is corrected".to_owned()),
        Ok(Some(opens)) => Some(format!("in the window that opens at {opens}")),
        Ok(None) => begin(namespace, notes, context).await?.map(|other| {
            format!("after those of the namespace {other}: if that lasts, see its NodePool")
        }),
    };
    let defaults = if waits_for.is_some() { before } else { wanted.clone() };
    notes.set((notes::DEFAULTS, Some(&json!(defaults).to_string())), namespace, context).await?;
    Ok(Turn { defaults, waits_for, mistake: closed.err() })
}

/// Lets the next cluster begin, if the plan for this one has found all nodes up to date and serving.
pub(super) async fn end(
    planned: &Verdict,
    namespace: &str,
    notes: &mut Notes,
    context: &Context,
) -> Result<(), Error> {
    let of_disks = [Reason::DisksGrowing, Reason::DisksFull, Reason::DisksTooSmall];
    if planned.phase == Phase::Ready || of_disks.contains(&planned.reason) {
        notes.set((notes::UPGRADING, None), namespace, context).await?;
    }
    Ok(())
}

impl Turn {
    /// Says so if a cluster that is well has to wait.
    pub(super) fn explain(&self, verdict: Verdict) -> Verdict {
        match (&self.mistake, &self.waits_for) {
            _ if verdict.reason != Reason::NodesReady => verdict,
            (Some(mistake), _) => Verdict::stalled(Reason::InvalidSpec, mistake),
            (None, Some(when)) => {
                let text = format!("{}, and are upgraded {when}", verdict.message);
                Verdict::ready(Reason::UpgradeQueued, text)
            }
            (None, None) => verdict,
        }
    }
}

/// Notes that this cluster is upgrading, or returns the namespace of another one that is.
async fn begin(
    namespace: &str,
    notes: &mut Notes,
    context: &Context,
) -> Result<Option<String>, Error> {
    let mut seen = context.rollout.upgrading.lock().await;
    let is_recent = |(other, at): &&(String, Instant)| other != namespace && at.elapsed() < FRESH;
    if let Some((other, _)) = seen.as_ref().filter(is_recent) {
        return Ok(Some(other.clone()));
    }
    let other = upgrading(context).await?;
    if other.is_none() {
        notes.set((notes::UPGRADING, Some("true")), namespace, context).await?;
    }
    *seen = Some((other.clone().unwrap_or_else(|| namespace.to_owned()), Instant::now()));
    Ok(other)
}

/// A namespace whose cluster is upgrading. One whose pool is paused or deleted does not count.
async fn upgrading(context: &Context) -> Result<Option<String>, Error> {
    let listed = &context.rollout.namespaces;
    let scopes = listed.iter().map(|it| Some(it.as_str())).chain(listed.is_empty().then_some(None));
    let identities = ListParams::default().fields(&format!("metadata.name={}", identity::NAME));
    for scope in scopes.collect::<Vec<_>>() {
        let all = match context.api::<ConfigMap>(scope).list(&identities).await {
            // A namespace that is deleted takes the operator's rights in it along.
            Err(kube::Error::Api(status)) if status.is_forbidden() && scope.is_some() => continue,
            all => all?,
        };
        for found in all {
            let is_upgrading = Notes::of(&found).get(notes::UPGRADING).is_some();
            let identity = found.data.as_ref().and_then(Identity::read).filter(|_| is_upgrading);
            let Some((identity, namespace)) = identity.zip(found.namespace()) else { continue };
            let pool = read::get::<NodePool>(context, &namespace, &identity.pool).await?;
            if pool.is_some_and(|it| !is_paused(&it) && it.metadata.deletion_timestamp.is_none()) {
                return Ok(Some(namespace));
            }
        }
    }
    Ok(None)
}

/// The settings of a cluster without a note, as operators before 0.3.0 leave it. They had nodes listen on IPv4 alone.
async fn found_in_objects(
    namespace: &str,
    observed: &Observed,
    context: &Context,
) -> Result<Defaults, Error> {
    let wanted = Defaults::wanted(context);
    let Some(name) = observed.sets.first().map(|set| &set.name) else { return Ok(wanted) };
    let set = context.api::<StatefulSet>(Some(namespace)).get_opt(name).await?;
    let image = set.and_then(|it| it.spec.template.spec?.containers.into_iter().next()?.image);
    let config = context.api::<ConfigMap>(Some(namespace)).get_opt(name).await?;
    let config = config.and_then(|it| it.data?.remove("node.yaml")).unwrap_or_default();
    let region = config.lines().find_map(|line| line.strip_prefix("region: "));
    Ok(Defaults {
        image: image.unwrap_or(wanted.image),
        region: region.map_or(wanted.region, str::to_owned),
        has_ipv6: context.rollout.needs_ipv6 || config.contains("[::]"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::layout::tests::spec;

    #[test]
    fn a_pool_waits_only_for_settings_that_it_does_not_have_itself() {
        let old = Defaults { image: "1".to_owned(), region: "eu".to_owned(), has_ipv6: false };
        let changes = [
            old.clone(),
            Defaults { image: "2".to_owned(), ..old.clone() },
            Defaults { region: "us".to_owned(), ..old.clone() },
            Defaults { has_ipv6: true, ..old.clone() },
        ];
        let restarts = |pool: &NodePool| changes.each_ref().map(|new| old.restart_for(new, pool));
        let mut pool = NodePool::new("default", spec(3, &[]));
        assert_eq!(restarts(&pool), [false, true, true, true]);
        (pool.spec.image, pool.spec.region) = (Some("own".to_owned()), Some("own".to_owned()));
        assert_eq!(restarts(&pool), [false, false, false, true]);
    }
}
