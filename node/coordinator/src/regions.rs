//! Global tables at work: what goes to other regions, and what comes from them.
//!
//! | work | done by | module |
//! |---|---|---|
//! | shipping writes and copies | the leaders of a table's partitions | `ship` |
//! | merging them | any node of the other region | `merge` |
//! | how far all partitions are | any node, which asks their leaders | `progress` |
//! | members, the horizon, settings | the leader of the catalog, in rounds | `round`, `settings` |
//! | making a replica, and taking in what a member knows | the leader of the other catalog | `exchange` |
//! | dropping tombstones | the leaders of partitions | `sweep` |
//!
//! No write of a client waits for any of it.

mod exchange;
mod members;
mod merge;
mod message;
mod progress;
mod protection;
pub(crate) mod round;
mod settings;
pub(crate) mod ship;
mod state;
pub(crate) mod sweep;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use stator_catalog::FeatureLevel;
use stator_model::{NodeId, PartitionId, RemoteCluster, UnixMillis};
use stator_replica::Published;

pub(crate) use self::members::{set_members, update_replicas};
use self::message::{Answer, Asked, Inquiry, Request, Verdict, open, seal};
pub(crate) use self::progress::progress;
pub(crate) use self::protection::check_removal;
pub use self::state::{Backlog, Regions};
use crate::base::remote::misunderstood;
use crate::{Environment, Task};

/// How long another region may take to answer a question of few bytes.
const ANSWER_TIME: Duration = Duration::from_secs(3);

/// What this node has to do for global tables now.
pub(crate) fn tasks(view: &Published) -> Vec<Task> {
    let leads = |id: &PartitionId| view.replicas.get(id).is_some_and(|it| it.is_serving());
    let mut tasks =
        Vec::from_iter(view.catalog.replicated_tables().next().map(|_| Task::Tombstones));
    for table in view.catalog.replicated_tables() {
        let Some(members) = table.global() else { continue };
        tasks.extend(leads(&PartitionId::CATALOG).then_some(Task::Members(table.id)));
        let partitions = view.catalog.partitions_of(table.id).iter().flat_map(|it| it.with_child());
        for partition in partitions.filter(leads) {
            let peers = members.peers().filter(|(_, member, _)| member.receives());
            tasks.extend(peers.map(|(peer, ..)| Task::Ship(table.id, partition, peer)));
        }
    }
    tasks
}

/// Answers a node of another cluster, which has proven that it is of this one.
pub async fn answer(here: &impl Environment, from: &RemoteCluster, bytes: Bytes) -> Bytes {
    seal(&match open(bytes).and_then(|Request { asked }| asked) {
        Some(Asked::Probe(name)) => exchange::probe(here, &name).await,
        Some(Asked::Exchange(record)) => exchange::take(here, &from.region, record).await,
        Some(Asked::Shipment(shipment)) => merge::take(here, &from.region, shipment).await,
        Some(Asked::Time(_)) => Answer::done(here.wall().0.to_be_bytes().to_vec().into()),
        None => Answer::refused("it does not understand the request: upgrade it"),
    })
}

/// Answers another node of this cluster.
pub async fn answer_node(here: &impl Environment, from: NodeId, bytes: Bytes) -> Bytes {
    match open(bytes) {
        Some(Inquiry { progress: Some(ask), .. }) => seal(&progress::answer(here, &ask)),
        Some(Inquiry { region, record, .. }) => {
            let answer = exchange::take_here(here, &region, &record).await;
            answer.as_ref().map(seal).unwrap_or_default()
        }
        None => {
            misunderstood(here, from, "a question about regions", &"it is malformed");
            Bytes::new()
        }
    }
}

/// Whether the cluster of a region answers, and trusts this one.
///
/// # Errors
/// Why not.
pub(crate) async fn reach(here: &impl Environment, region: &str) -> Result<(), String> {
    ask(here, region, Asked::Probe(String::new()), ANSWER_TIME).await.map(drop)
}

/// The latest steady time of the regions that answer.
pub(crate) async fn time(here: &impl Environment) -> Option<UnixMillis> {
    let remotes: Vec<_> = here.view(|picture| picture.catalog.remote_clusters().cloned().collect());
    let mut asked = Vec::new();
    for remote in &remotes {
        asked.push(ask(here, &remote.region, Asked::Time(true), ANSWER_TIME));
    }
    let time = |answer: Answer| {
        let Some(Verdict::Done(bytes)) = answer.verdict else { return None };
        Some(UnixMillis(u64::from_be_bytes(bytes[..].try_into().ok()?)))
    };
    here.all(asked).await.into_iter().flatten().filter_map(time).max()
}

/// Whether all nodes here can store what members say of their protection and their encryption.
fn stores_security(here: &impl Environment) -> bool {
    here.view(|picture| picture.catalog.has_level(FeatureLevel::REPLICA_SECURITY))
}

/// Asks the cluster of a region.
async fn ask(
    here: &impl Environment,
    region: &str,
    asked: Asked,
    limit: Duration,
) -> Result<Answer, String> {
    let remote = here.view(|picture| picture.catalog.remote_cluster(region).map(Arc::clone));
    let remote = remote.ok_or_else(|| undeclared(region))?;
    let answer = here.ask_region(&remote, seal(&Request { asked: Some(asked) }), limit).await?;
    open(answer).ok_or_else(|| format!("the answer of region {region} is not understood"))
}

/// What to do about a region that has no remote cluster.
pub(crate) fn undeclared(region: &str) -> String {
    format!(
        "region {region} is not known here: declare its cluster by a RemoteCluster, or by `stator-node admin region put`"
    )
}
