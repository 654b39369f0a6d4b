//! How the leader of a group is found and asked: the catalog, or a partition.

use std::time::Duration;

use stator_catalog::Catalog;
use stator_model::{NodeId, PartitionId};
use stator_route::{Leaders as _, worth_asking};

use crate::{Environment, Known, RETRY_AFTER};

/// How often in a row a node is asked because another one named it, before the nodes get time to agree: two that take each other for the
/// leader would send a request to and fro.
const DETOURS: usize = 3;

/// What comes of asking a node for something that only the leader does.
#[derive(Debug)]
pub enum LeaderAnswer<T> {
    /// It is done, or refused, or it is not known which: no other node is to be asked.
    Done(T),
    /// Nothing was done. The node that leads, as far as the one that was asked knows.
    NotLeader(Option<NodeId>),
}

/// Has the leader of a group do something, wherever it is; `None` if no node that leads is found in time.
pub async fn ask_leader<E, T, F>(
    env: &E,
    group: PartitionId,
    deadline: Duration,
    ask: impl Fn(NodeId) -> F,
) -> Option<T>
where
    E: Environment,
    F: Future<Output = LeaderAnswer<T>>,
{
    let (mut named, mut detours) = (None, 0);
    while env.now() < deadline {
        let leader = named.take().or_else(|| leader_of(env, group));
        if let Some(node) = leader {
            match ask(node).await {
                LeaderAnswer::Done(done) => return Some(done),
                LeaderAnswer::NotLeader(leader) => named = leader,
            }
            if env.view(|view| !view.replicas.contains_key(&group)) {
                env.shared().learn(group, named);
            }
        }
        detours += 1;
        if named.is_none() || named == leader || detours > DETOURS {
            detours = 0;
            env.changed(RETRY_AFTER).await;
        }
    }
    None
}

/// The node that leads a group, or one that should know.
pub fn leader_of(env: &impl Environment, group: PartitionId) -> Option<NodeId> {
    env.view(|view| {
        if let Some(replica) = view.replicas.get(&group) {
            return replica.leader();
        }
        let known = Known::new(env, view);
        known.leader(group).or_else(|| {
            let members = members(&view.catalog, group).into_iter().filter(|node| env.is_up(*node));
            members.clone().find(worth_asking(members, &known))
        })
    })
}

/// The nodes that can lead a group.
pub fn members(catalog: &Catalog, group: PartitionId) -> Vec<NodeId> {
    if group == PartitionId::CATALOG {
        return catalog.voters().map(|(node, _)| node).collect();
    }
    let record = catalog.partition(group);
    record.map_or_else(Vec::new, |it| it.replicas.iter().map(|(node, _)| *node).collect())
}
