//! **Replicas agree.** What one applies at an index every other applies there: the same entry of the same
//! term. No term of a group has two leaders. At rest every replica of a partition holds the same, byte for
//! byte, and one of them serves.
//!
//! Reference: Ongaro, "Consensus: Bridging Theory and Practice", 2014, figure 3.2: election safety, log
//! matching, state machine safety; docs/internals/ARCHITECTURE.md, "What must stay true".

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};

use stator_model::{KeyRange, LogIndex, NodeId, PartitionId, TabletId, Term};
use stator_replica::message::Body;
use stator_replica::{ApplyTask, PeerMessage, Published};
use stator_store::{Engine, own_entries};

use crate::violation::{Verdict, Violation, ensure};

const NAME: &str = "agreement";

/// An entry that a replica is about to apply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Committed {
    partition: PartitionId,
    index: LogIndex,
    term: Term,
    /// Stands for its bytes.
    digest: u64,
}

impl Committed {
    /// The entries of these tasks.
    pub fn of(tasks: &[ApplyTask]) -> Vec<Self> {
        let mut all = Vec::new();
        for task in tasks {
            let ApplyTask::Entries { handle, entries } = task else { continue };
            all.extend(entries.iter().map(|entry| {
                let mut digest = DefaultHasher::new();
                entry.writes().map(|writes| writes.encode_entry()).hash(&mut digest);
                let (partition, digest) = (handle.partition(), digest.finish());
                Self { partition, index: entry.index(), term: entry.term(), digest }
            }));
        }
        all
    }
}

/// What all nodes have applied, and which node led when.
#[derive(Default)]
pub struct Watch {
    entries: BTreeMap<(PartitionId, LogIndex), (Committed, NodeId)>,
    leaders: BTreeMap<(u64, u64), NodeId>,
}

impl Watch {
    /// A node is about to apply these.
    ///
    /// # Errors
    /// If another has applied something else there.
    pub fn committed(&mut self, node: NodeId, entries: &[Committed]) -> Verdict {
        for entry in entries {
            let at = (entry.partition, entry.index);
            let (other, of) = *self.entries.entry(at).or_insert((*entry, node));
            ensure(other == *entry, NAME, || {
                format!("{node} applies {entry:?}, and {of} has applied {other:?}")
            })?;
        }
        Ok(())
    }

    /// A node says this.
    ///
    /// # Errors
    /// If another node leads in the same term.
    pub fn said(&mut self, node: NodeId, message: &PeerMessage) -> Verdict {
        let beats = message.heartbeats.iter().map(|beat| (beat.group, beat.term));
        let appends = message.raft.iter().filter_map(|message| {
            let leads = matches!(message.body, Some(Body::Append(_)));
            leads.then_some((message.group, message.term))
        });
        for (group, term) in beats.chain(appends) {
            let leader = *self.leaders.entry((group, term)).or_insert(node);
            ensure(leader == node, NAME, || {
                format!("{node} leads group {group} in term {term}, and so does {leader}")
            })?;
        }
        Ok(())
    }

    /// How many terms had a leader.
    pub fn terms(&self) -> u64 {
        u64::try_from(self.leaders.len()).unwrap_or(u64::MAX)
    }
}

/// What a node shows and stores.
pub type Site<'a> = (NodeId, &'a Published, &'a dyn Engine);

/// Whether every replica is as far as all others and one of them serves.
pub fn is_reached(sites: &[Site<'_>]) -> bool {
    let Some((_, picture, _)) = sites.first() else { return true };
    let partitions = picture.catalog.partitions().map(|partition| partition.id);
    partitions.chain([PartitionId::CATALOG]).all(|partition| {
        let handles = sites.iter().filter_map(|(_, picture, _)| picture.replicas.get(&partition));
        let applied: Vec<_> = handles.clone().map(|handle| handle.applied()).collect();
        let serving = handles.filter(|handle| handle.is_serving()).count();
        serving == 1 && applied.iter().all(|index| Some(index) == applied.first())
    })
}

/// Compares the tablets of all replicas.
///
/// # Errors
/// The first that differs from another.
pub fn hold(sites: &[Site<'_>]) -> Verdict {
    let mut seen: BTreeMap<PartitionId, (NodeId, u64)> = BTreeMap::new();
    for (node, picture, engine) in sites {
        let replicas: BTreeMap<_, _> = picture.replicas.iter().collect();
        for (partition, handle) in replicas {
            let range = picture.catalog.partition(*partition).map(|it| it.range.clone());
            let digest =
                digest(*engine, handle.tablet(), (*partition, &range.unwrap_or(KeyRange::ALL)))?;
            let (other, expected) = *seen.entry(*partition).or_insert((*node, digest));
            ensure(digest == expected, NAME, || {
                format!("{partition} holds one thing on {node} and another on {other}")
            })?;
        }
    }
    Ok(())
}

fn digest(
    engine: &dyn Engine,
    tablet: TabletId,
    partition: (PartitionId, &KeyRange),
) -> Result<u64, Violation> {
    let broken = |error: &dyn std::fmt::Display| Violation::new(NAME, format!("{tablet}: {error}"));
    let view = engine.snapshot().map_err(|error| broken(&error))?;
    let mut digest = DefaultHasher::new();
    for pair in own_entries(&*view, tablet, partition, &[]) {
        let (key, value) = pair.map_err(|error| broken(&error))?;
        key.hash(&mut digest);
        value[..].hash(&mut digest);
    }
    Ok(digest.finish())
}

#[cfg(test)]
mod tests {
    use stator_replica::message::Heartbeat;

    use super::*;

    #[test]
    fn a_term_with_two_leaders_and_an_index_with_two_entries_are_found() {
        let (one, other) = (NodeId::new(1), NodeId::new(2));
        let beat = |term| PeerMessage {
            heartbeats: vec![Heartbeat { group: 3, term, ..Heartbeat::default() }],
            ..PeerMessage::default()
        };
        let mut watch = Watch::default();
        assert_eq!(watch.said(one, &beat(1)), Ok(()));
        assert_eq!(watch.said(other, &beat(2)), Ok(()));
        assert!(watch.said(other, &beat(1)).is_err());

        let entry = Committed {
            partition: PartitionId::new(1),
            index: LogIndex::new(4),
            term: Term::new(1),
            digest: 7,
        };
        assert_eq!(watch.committed(one, &[entry]), Ok(()));
        assert_eq!(watch.committed(other, &[entry]), Ok(()));
        assert!(watch.committed(other, &[Committed { digest: 8, ..entry }]).is_err());
    }
}
