//! How many records of a change log are deleted or shortened in one step.
//!
//! A step is one entry of the log, and all writes of the node wait while that is applied. So steps are small, and grow only for as
//! long as a partition does not catch up.

use std::collections::BTreeMap;

use stator_model::PartitionId;

/// Records of the first step: about a millisecond to apply.
const SMALLEST: usize = 500;
/// Each further step has so many more.
const GROWTH: usize = 10;
const LARGEST: usize = 5_000;

/// The partitions that have more to do.
#[derive(Debug, Default)]
pub(super) struct Backlog {
    /// The size of the next step of each.
    steps: BTreeMap<PartitionId, usize>,
    /// Space counts for more than latency.
    pub(super) is_urgent: bool,
}

impl Backlog {
    pub(super) fn is_empty(&self) -> bool {
        self.steps.is_empty()
    }

    pub(super) fn contains(&self, partition: PartitionId) -> bool {
        self.steps.contains_key(&partition)
    }

    /// Records of a partition's next step, at most.
    pub(super) fn step(&self, partition: PartitionId) -> usize {
        match self.is_urgent {
            true => LARGEST,
            false => self.steps.get(&partition).copied().unwrap_or(SMALLEST),
        }
    }

    /// The backlog after a round of steps that has left these partitions with more to do.
    pub(super) fn next(&self, unfinished: impl IntoIterator<Item = PartitionId>) -> Self {
        let grown = |partition| (partition, LARGEST.min(self.step(partition) + GROWTH));
        Self { steps: unfinished.into_iter().map(grown).collect(), ..*self }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PARTITION: PartitionId = PartitionId::new(1);

    /// The steps, ten a second, until a partition with so many writes a second has made up for ten seconds; of five minutes at most.
    fn steps(rate: usize, is_urgent: bool) -> Vec<usize> {
        let (mut backlog, mut due) = (Backlog { is_urgent, ..Backlog::default() }, 10 * rate);
        let mut steps = Vec::new();
        while steps.is_empty() || (!backlog.is_empty() && steps.len() < 3_000) {
            let step = backlog.step(PARTITION);
            backlog = backlog.next((due >= step).then_some(PARTITION));
            due = due.saturating_sub(step) + rate / 10;
            steps.push(step);
        }
        steps
    }

    #[test]
    fn steps_stay_small_unless_writes_outrun_them() {
        assert!(steps(2_000, false).iter().all(|step| *step < 1_000));
        let fast = steps(40_000, false);
        assert!(fast.len() < 3_000, "it does not catch up");
        assert_eq!(fast.last(), Some(&LARGEST));
    }

    #[test]
    fn a_partition_that_has_caught_up_begins_small_again() {
        let backlog = Backlog::default().next([PARTITION]).next([PartitionId::new(2)]);
        assert!(!backlog.contains(PARTITION));
        assert_eq!(backlog.step(PARTITION), SMALLEST);
    }

    #[test]
    fn a_full_disk_gets_the_largest_steps_at_once() {
        assert_eq!(steps(2_000, true), [LARGEST; 5]);
    }
}
