//! What nodes ask each other about the archive: a byte for the kind of question, and a protobuf message. An answer has the same form.
//!
//! A node of an earlier release gives an empty answer to a kind that it does not know.

use std::time::Duration;

use bytes::Bytes;
use prost::Message;
use stator_model::NodeId;

use super::{claims, load, probe, status};
use crate::{Environment, Rpc};

/// How long another node may take to answer.
pub(super) const PATIENCE: Duration = Duration::from_secs(1);

/// A kind of question.
pub(super) trait Asked: Message + Default {
    /// The first byte.
    const KIND: u8;
    /// What comes back.
    type Answer: Message + Default;
}

/// Why there is no answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Unanswered {
    /// The node is not reached, or is too slow.
    Lost,
    /// The node is of an earlier release.
    Unknown,
}

pub(super) async fn ask<Q: Asked>(
    here: &impl Environment,
    node: NodeId,
    question: &Q,
) -> Result<Q::Answer, Unanswered> {
    let answer = here.ask(node, Rpc::Archive, seal(Q::KIND, question), PATIENCE).await;
    open(Q::KIND, &answer.map_err(|_| Unanswered::Lost)?).ok_or(Unanswered::Unknown)
}

/// Answers another node.
pub async fn answer(here: &impl Environment, bytes: &[u8]) -> Bytes {
    if let Some(ask) = open(status::Ask::KIND, bytes) {
        seal(status::Ask::KIND, &status::answer(here, &ask).await)
    } else if let Some(ask) = open(probe::Sees::KIND, bytes) {
        seal(probe::Sees::KIND, &probe::answer(here, &ask).await)
    } else if let Some(ask) = open(load::Indexed::KIND, bytes) {
        seal(load::Indexed::KIND, &load::answer(here, &ask))
    } else if let Some(ask) = open(claims::Compare::KIND, bytes) {
        seal(claims::Compare::KIND, &claims::compare(here, &ask))
    } else if let Some(ask) = open(claims::Note::KIND, bytes) {
        claims::note(here, &ask).await;
        seal(claims::Note::KIND, &())
    } else {
        Bytes::new()
    }
}

fn seal(kind: u8, message: &impl Message) -> Bytes {
    [&[kind][..], &message.encode_to_vec()].concat().into()
}

fn open<M: Message + Default>(kind: u8, bytes: &[u8]) -> Option<M> {
    M::decode(bytes.strip_prefix(&[kind])?).ok()
}
