//! What nodes ask each other about a scrub, in JSON.

use std::sync::Arc;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use stator_admin::api::{Failure, Id, NodeScrub, Reason, Scrub, ScrubProgress};
use stator_catalog::FeatureLevel;
use stator_model::{NodeId, PartitionId};
use stator_replica::Damage;
use stator_replica::digest::Progress;

use super::{begin_here, requested};
use crate::base::damage;
use crate::base::nodes::ask_each;
use crate::{DEADLINE, Environment, Rpc, replica};

#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum Question {
    /// To scrub everything now.
    Begin,
    /// How far that is.
    Progress,
    /// To go on with the digest of a replica.
    Digest { partition: u64, index: u64 },
    /// What the view of such a digest has from a key on: about so many bytes.
    Stretch { partition: u64, index: u64, from: Vec<u8>, bytes: usize },
    /// To mark the replica of this partition as damaged.
    Rebuild(u64),
    /// Which of its replicas have data and no known damage.
    Healthy,
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum Answer {
    Progress(ScrubProgress),
    /// The replica has not applied the request for the digest yet.
    Behind,
    /// It has read so many more bytes, and is to be asked again.
    Read(u64),
    Digest([u8; 16]),
    /// Keys and values in Base64.
    Stretch {
        entries: Vec<(String, String)>,
        is_last: bool,
    },
    Marked,
    Healthy(Vec<u64>),
    /// The node has no such thing.
    Nothing,
}

/// Has all nodes begin a scrub.
///
/// # Errors
/// If the feature level is too low.
pub async fn begin(env: &impl Environment) -> Result<Scrub, Failure> {
    ask_all(env, Question::Begin).await
}

/// How far all nodes are with it.
///
/// # Errors
/// If the feature level is too low.
pub async fn progress(env: &impl Environment) -> Result<Scrub, Failure> {
    ask_all(env, Question::Progress).await
}

/// The partitions of which a node has a replica with data and without known damage; none if it does not answer.
pub(crate) async fn healthy_replicas(env: &impl Environment, node: NodeId) -> Vec<PartitionId> {
    let Some(Answer::Healthy(all)) = ask(env, node, Question::Healthy).await else {
        return Vec::new();
    };
    all.into_iter().map(PartitionId::new).collect()
}

async fn ask_all(env: &impl Environment, question: Question) -> Result<Scrub, Failure> {
    let catalog = env.view(|view| Arc::clone(&view.catalog));
    if !catalog.has_level(FeatureLevel::SCRUB) && !env.is_alone() {
        let message = "a scrub needs feature level 14: upgrade all nodes, then run `stator-node admin raise-level`";
        return Err(Failure::new(Reason::Conflict, message));
    }
    let question = &question;
    let of = |(node, name): (NodeId, String)| async move {
        let answer = ask(env, node, question.clone()).await;
        let progress = if let Some(Answer::Progress(it)) = answer { Some(it) } else { None };
        NodeScrub { node: Id(node), name, progress }
    };
    Ok(Scrub { nodes: ask_each(env, of).await })
}

pub(super) async fn ask(
    env: &impl Environment,
    node: NodeId,
    question: Question,
) -> Option<Answer> {
    if node == env.id() {
        return answer_here(env, question).await;
    }
    let question = serde_json::to_vec(&question).ok()?.into();
    serde_json::from_slice(&env.ask(node, Rpc::Scrub, question, DEADLINE / 2).await.ok()?).ok()
}

/// Answers another node.
pub async fn answer(env: &impl Environment, question: &[u8]) -> Bytes {
    let answer = match serde_json::from_slice(question) {
        Ok(question) => answer_here(env, question).await,
        Err(_) => None,
    };
    serde_json::to_vec(&answer.unwrap_or(Answer::Nothing)).unwrap_or_default().into()
}

async fn answer_here(env: &impl Environment, question: Question) -> Option<Answer> {
    match question {
        Question::Begin => {
            begin_here(env);
            requested(env).clone().map(Answer::Progress)
        }
        Question::Progress => requested(env).clone().map(Answer::Progress),
        Question::Digest { partition, index } => {
            digest(env, PartitionId::new(partition), index).await
        }
        Question::Stretch { partition, index, from, bytes } => {
            super::patches::answer(env, (PartitionId::new(partition), index), from, bytes).await
        }
        Question::Rebuild(partition) => {
            let handle = replica(env, PartitionId::new(partition))?;
            let why = "its records differ from those of most replicas";
            damage::found(env, &handle, Damage::Diverged, why);
            Some(Answer::Marked)
        }
        Question::Healthy => Some(Answer::Healthy(env.view(|view| {
            let healthy =
                view.replicas.values().filter(|it| !it.is_damaged() && it.applied().get() > 0);
            healthy.map(|it| it.partition().get()).collect()
        }))),
    }
}

async fn digest(env: &impl Environment, partition: PartitionId, index: u64) -> Option<Answer> {
    let handle = replica(env, partition)?;
    // Before the digest is looked for: the applier sets that first.
    let is_behind = handle.applied().get() < index;
    let Some(digest) = handle.digest().filter(|it| it.index().get() == index) else {
        return is_behind.then_some(Answer::Behind);
    };
    let entries = env.settings().looked_at_once;
    let read = env.read_apart(move |_| digest.step(entries)).await?;
    if damage::is_met(env, &handle, &read) || handle.has_ended() {
        return None;
    }
    match env.readable(partition, "a replica cannot be read for its digest", read)? {
        Progress::Read(bytes) => Some(Answer::Read(bytes as u64)),
        Progress::Done(digest) => Some(Answer::Digest(digest.to_le_bytes())),
        Progress::GivenUp => None,
    }
}
