//! **Each key has one partition, and a child has the majority that its split had.** Of the partitions that share a tablet, none would answer for
//! the first key of another. A replica whose log has a committed split opens the child before a snapshot replaces its tablet. An index that lacks
//! items of a parent waits for its planned child, too.
//!
//! Reference: docs/internals/adr/0013.

use std::collections::{BTreeMap, BTreeSet};

use stator_catalog::Catalog;
use stator_log::Record;
use stator_model::{Location, LogIndex, PartitionId, Term};
use stator_operation::read::Place;
use stator_replica::Published;
use stator_store::state::PartitionState;

use crate::violation::{Verdict, ensure};

const NAME: &str = "splits";

/// Looks at the replicas of a node.
///
/// # Errors
/// If two would answer for one key, or an index would never get the items of a child.
pub fn hold(picture: &Published) -> Verdict {
    children_fill(&picture.catalog)?;
    let all = || picture.replicas.values();
    for one in all() {
        for other in
            all().filter(|it| it.tablet() == one.tablet() && it.partition() != one.partition())
        {
            let first = Place::Item(Location::from_bytes(other.range().start));
            ensure(!one.vouches_for(&first), NAME, || {
                format!("{} answers for the first key of {}", one.partition(), other.partition())
            })?;
        }
    }
    Ok(())
}

fn children_fill(catalog: &Catalog) -> Verdict {
    for parent in catalog.partitions() {
        let (Some(split), Some(table)) = (&parent.split, catalog.table(&parent.table)) else {
            continue;
        };
        for filling in table.global_indexes.iter().filter_map(|index| index.filling.as_ref()) {
            let waits_for = |partition| filling.left.contains(&partition);
            ensure(!waits_for(parent.id) || waits_for(split.child), NAME, || {
                format!("an index waits for {}, and not for its child {}", parent.id, split.child)
            })?;
        }
    }
    Ok(())
}

/// What one node has handed to its log.
#[derive(Default)]
pub struct Watch {
    /// The entries of this process.
    entries: BTreeMap<PartitionId, Vec<(LogIndex, Term)>>,
    /// The partitions that ever had a replica here.
    installed: BTreeSet<PartitionId>,
}

impl Watch {
    /// A crash may have taken any of the entries.
    pub fn restarted(&mut self) {
        self.entries.clear();
    }

    /// The core hands these out.
    ///
    /// # Errors
    /// If a snapshot takes the place of a split.
    pub fn handed_to_log(&mut self, records: &[Record]) -> Verdict {
        for record in records {
            match record {
                Record::Entry { group, index, term, .. } => {
                    let entries = self.entries.entry(*group).or_default();
                    entries.truncate(entries.partition_point(|(at, _)| at < index));
                    entries.push((*index, *term));
                }
                Record::Installed { group, state, .. } => {
                    self.installed.insert(*group);
                    let entries = self.entries.remove(group).unwrap_or_default();
                    let last = PartitionState::decode(state)
                        .ok()
                        .and_then(|it| it.last_split.zip(it.next));
                    if let Some((_, child)) =
                        last.filter(|(it, _)| entries.contains(&(it.index, it.term)))
                    {
                        ensure(self.installed.contains(&child), NAME, || {
                            format!("{group} takes a snapshot, and loses {child}")
                        })?;
                    }
                }
                Record::Destroyed { group, .. } => _ = self.entries.remove(group),
                Record::HardState { .. } => {}
            }
        }
        Ok(())
    }
}
