//! Gathers what the groups of a node have to say into few messages.

use stator_model::{NodeId, PartitionId, UnixMillis};

use super::{
    Aligned, Body, Configured, Envelope, Filled, Heartbeat, HeartbeatAnswer, PeerMessage,
    RaftMessage, Rebuild, SplitDone,
};

/// A message is closed once it weighs this much; one part of it, such as a large entry, may exceed it.
const FULL_BYTES: usize = 4 << 20;

/// Messages for peers, batched by the node that they go to.
#[derive(Default)]
pub(crate) struct PeerBatches {
    full: Vec<Envelope>,
    /// Few nodes: looked through in order.
    open: Vec<(Envelope, usize)>,
}

impl PeerBatches {
    fn to(&mut self, node: NodeId, bytes: usize) -> &mut PeerMessage {
        let at = match self.open.iter().position(|(envelope, _)| envelope.to == node) {
            Some(at) => at,
            None => {
                let message = PeerMessage::default();
                self.open.push((Envelope { to: node, message }, 0));
                self.open.len() - 1
            }
        };
        let (envelope, weight) = self.open.get_mut(at).expect("a place that was just found");
        if *weight >= FULL_BYTES {
            *weight = 0;
            let message = std::mem::take(&mut envelope.message);
            self.full.push(Envelope { to: node, message });
        }
        *weight += bytes;
        &mut envelope.message
    }

    pub(crate) fn greet(&mut self, node: NodeId, start: u32, is_low: bool, silent: &[u64]) {
        let message = self.to(node, size_of::<u32>() + size_of_val(silent));
        (message.start, message.is_low, message.silent) = (start, is_low, silent.to_vec());
    }

    pub(crate) fn heartbeat(&mut self, node: NodeId, heartbeat: Heartbeat) {
        self.to(node, size_of::<Heartbeat>()).heartbeats.push(heartbeat);
    }

    pub(crate) fn heartbeat_answer(&mut self, node: NodeId, answer: HeartbeatAnswer) {
        self.to(node, size_of::<HeartbeatAnswer>()).heartbeat_answers.push(answer);
    }

    pub(crate) fn raft(&mut self, node: NodeId, message: RaftMessage) {
        let entries = match &message.body {
            Some(Body::Append(append)) => append.entries.as_slice(),
            Some(
                Body::AppendAnswer(_) | Body::Vote(_) | Body::VoteAnswer(_) | Body::TimeoutNow(_),
            )
            | None => &[],
        };
        let bytes: usize = entries.iter().map(|entry| entry.data.len() + 16).sum();
        self.to(node, bytes + size_of::<RaftMessage>()).raft.push(message);
    }

    pub(crate) fn ready(&mut self, node: NodeId, partition: PartitionId) {
        self.to(node, size_of::<u64>()).ready.push(partition.get());
    }

    pub(crate) fn configured(&mut self, node: NodeId, configured: Configured) {
        self.to(node, size_of::<Configured>()).configured.push(configured);
    }

    pub(crate) fn filled(&mut self, node: NodeId, filled: Filled) {
        self.to(node, size_of::<Filled>()).filled.push(filled);
    }

    pub(crate) fn rebuild(&mut self, node: NodeId, rebuild: Rebuild) {
        self.to(node, size_of::<Rebuild>()).rebuild.push(rebuild);
    }

    pub(crate) fn split(&mut self, node: NodeId, split: SplitDone) {
        self.to(node, size_of::<SplitDone>()).split.push(split);
    }

    pub(crate) fn aligned(&mut self, node: NodeId, aligned: Aligned) {
        self.to(node, size_of::<Aligned>()).aligned.push(aligned);
    }

    /// All of them, for each node in the order in which they came; it is this time now.
    pub(crate) fn close(self, now: UnixMillis) -> Vec<Envelope> {
        let mut all = self.full;
        all.extend(self.open.into_iter().map(|(envelope, _)| envelope));
        all.iter_mut().for_each(|envelope| envelope.message.wall = now.0);
        all
    }
}
