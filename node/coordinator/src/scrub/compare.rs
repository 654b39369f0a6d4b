//! Compares the replicas of a partition that is led here, and has a minority rebuilt.

use std::sync::Arc;
use std::time::Duration;

use stator_model::{LogIndex, NodeId, PartitionId};
use stator_replica::Event;
use stator_replica::digest::{self, Digest};

use super::patches::needs_patch;
use super::question::{Answer, Question, ask};
use super::rest_after;
use crate::{Environment, Observation, RETRY_AFTER, members, replica};

/// How long a replica may take to apply the request for a digest.
pub(super) const PATIENCE: Duration = Duration::from_secs(5);
/// How often digests are taken before a partition is left unchecked.
const ATTEMPTS: usize = 4;

/// What comes of checking a file or a partition.
pub(super) enum Outcome {
    Sound,
    Damaged(String),
    /// Copies differ, and no majority says which are right.
    Undecided(String),
    Unchecked(String),
}

/// What the digests of one index show.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Verdict {
    Equal,
    /// Those that there are agree, and these nodes gave none.
    Lacking(Vec<NodeId>),
    /// These differ from the majority.
    Minority(Vec<NodeId>),
    NoMajority,
}

fn judge(digests: &[(NodeId, Option<u128>)]) -> Verdict {
    let nodes = |is: &dyn Fn(Option<u128>) -> bool| -> Vec<NodeId> {
        digests.iter().filter(|(_, digest)| is(*digest)).map(|(node, _)| *node).collect()
    };
    let given = || digests.iter().filter_map(|(_, digest)| *digest);
    if given().min() == given().max() {
        let lacking = nodes(&|digest| digest.is_none());
        return if lacking.is_empty() { Verdict::Equal } else { Verdict::Lacking(lacking) };
    }
    match given().find(|one| given().filter(|other| other == one).count() * 2 > digests.len()) {
        Some(most) => Verdict::Minority(nodes(&|digest| digest.is_some_and(|it| it != most))),
        None => Verdict::NoMajority,
    }
}

/// Acts only on a difference that two looks in a row show: a fault of memory may spoil one digest.
pub(super) async fn replicas(env: &impl Environment, partition: PartitionId) -> Outcome {
    let mut last = None;
    for _ in 0..ATTEMPTS {
        if env.view(|view| members(&view.catalog, partition).len() < 2) {
            return Outcome::Sound;
        }
        // A digest would take the views that the patch is made of.
        if replica(env, partition).is_some_and(|handle| needs_patch(&handle)) {
            let why = format!("{partition} was not compared: its replicas wait to be rebuilt");
            return Outcome::Unchecked(why);
        }
        let verdict = digests(env, partition).await.map(|digests| judge(&digests));
        match &verdict {
            Some(Verdict::Equal) => return Outcome::Sound,
            Some(Verdict::Minority(nodes)) if verdict == last => {
                return rebuild(env, partition, nodes).await;
            }
            Some(Verdict::NoMajority) if verdict == last => {
                let why = format!(
                    "the replicas of {partition} differ, and no majority agrees: none is rebuilt; compare its items with a backup"
                );
                env.note(Observation::Diverged(why.clone()));
                return Outcome::Undecided(why);
            }
            Some(_) | None => last = verdict,
        }
    }
    Outcome::Unchecked(match last {
        Some(Verdict::Lacking(nodes)) => {
            format!("{partition} was not compared on {}", names(env, &nodes))
        }
        Some(_) | None => {
            format!("{partition} was not compared: it has changed its leader or its table")
        }
    })
}

async fn rebuild(env: &impl Environment, partition: PartitionId, nodes: &[NodeId]) -> Outcome {
    let why = format!("{partition} on {} differs from most of its replicas", names(env, nodes));
    env.note(Observation::Diverged(why.clone()));
    for node in nodes {
        if ask(env, *node, Question::Rebuild(partition.get())).await != Some(Answer::Marked) {
            return Outcome::Undecided(format!("{why}, and does not answer"));
        }
    }
    Outcome::Damaged(why)
}

fn names(env: &impl Environment, nodes: &[NodeId]) -> String {
    env.view(|view| {
        let known = nodes.iter().filter_map(|node| view.catalog.node(*node));
        known.map(|node| node.name.clone()).collect::<Vec<_>>().join(", ")
    })
}

/// Has all replicas take a view at one index, and returns the one here; `None` if the partition is not led here.
pub(super) async fn request_digest(
    env: &impl Environment,
    partition: PartitionId,
) -> Option<Arc<Digest>> {
    let (handle, request) = env.view(|view| {
        let handle = view.replicas.get(&partition).filter(|it| it.is_serving())?;
        let table = view.catalog.table(&view.catalog.partition(partition)?.table)?;
        table.deleted().is_none().then(|| (handle.clone(), digest::request(handle, table)))
    })?;
    let (before, deadline) = (request.found, env.now() + PATIENCE);
    env.send(Event::Upkeep(request));
    loop {
        match handle.digest().filter(|it| it.index() > before) {
            Some(digest) => return Some(digest),
            None if env.now() >= deadline || !handle.is_serving() => return None,
            None => env.sleep(RETRY_AFTER).await,
        }
    }
}

/// The digest of each replica, all at one index.
async fn digests(
    env: &impl Environment,
    partition: PartitionId,
) -> Option<Vec<(NodeId, Option<u128>)>> {
    let index = request_digest(env, partition).await?.index();
    let nodes = env.view(|view| members(&view.catalog, partition));
    let of = |node| async move { (node, digest_on(env, node, partition, index).await) };
    Some(env.all(nodes.into_iter().map(of).collect()).await)
}

async fn digest_on(
    env: &impl Environment,
    node: NodeId,
    partition: PartitionId,
    index: LogIndex,
) -> Option<u128> {
    let deadline = env.now() + PATIENCE;
    loop {
        match ask(env, node, Question::Digest { partition: partition.get(), index: index.get() })
            .await?
        {
            Answer::Digest(digest) => return Some(u128::from_le_bytes(digest)),
            Answer::Read(bytes) => rest_after(env, bytes).await,
            Answer::Behind if env.now() < deadline => env.sleep(RETRY_AFTER).await,
            Answer::Behind
            | Answer::Nothing
            | Answer::Marked
            | Answer::Stretch { .. }
            | Answer::Progress(_)
            | Answer::Healthy(_) => return None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_majority_of_all_replicas_outvotes_one() {
        let of = |digests: &[Option<u128>]| {
            judge(&(1..).map(NodeId::new).zip(digests.iter().copied()).collect::<Vec<_>>())
        };
        let second = vec![NodeId::new(2)];
        assert_eq!(of(&[Some(1); 3]), Verdict::Equal);
        assert_eq!(of(&[Some(1), None, Some(1)]), Verdict::Lacking(second.clone()));
        assert_eq!(of(&[Some(1), Some(2), Some(1)]), Verdict::Minority(second));
        for tie in
            [&[Some(1), Some(2), None][..], &[Some(1), Some(2), Some(3)], &[Some(1), Some(2)]]
        {
            assert_eq!(of(tie), Verdict::NoMajority);
        }
    }
}
