//! When the oldest records of streams make room: for the disk of their leader, or for that of a follower which its quorum needs.

use std::collections::{BTreeMap, BTreeSet};

use stator_catalog::balance::Disk;
use stator_model::{NodeId, PartitionId};

use crate::Environment;
use crate::base::leader::members;
use crate::base::{quorum_has_room, reports};

/// Streams make room once only this part of the disk is left before new data is refused.
const SPARE: u64 = 10;
/// Of so many records one goes at one time: as many as what is missing is of the disk, within these bounds.
const MOST: u64 = 5;
const LEAST: u64 = 50;

/// If so little is left of a disk that streams should make room: one of how many records should go now.
pub fn relief_of(Disk { size, left }: Disk) -> Option<u64> {
    let missing = (size / SPARE).checked_sub(left).filter(|missing| *missing > 0)?;
    Some(((size - left) / missing).clamp(MOST, LEAST))
}

/// One of how many records go in the partitions that are led here.
#[derive(Default)]
pub(super) struct Relief {
    own: Option<u64>,
    for_followers: BTreeMap<PartitionId, u64>,
}

impl Relief {
    pub(super) async fn find(here: &impl Environment) -> Self {
        let full = full_followers(here);
        let mut relief = Self { own: here.relief(), ..Self::default() };
        if full.is_empty() {
            return relief;
        }
        let nodes: BTreeSet<_> = full.values().flatten().copied().collect();
        let reports = reports::of(here, nodes.into_iter().collect()).await;
        let need = |node: &NodeId| relief_of(reports.get(node)?.disk?);
        // A quorum needs only one of them: the one that lacks least, or that its merges give room.
        let least_need = |(partition, nodes): (&PartitionId, &Vec<NodeId>)| {
            let needs: Option<Vec<_>> = nodes.iter().map(need).collect();
            Some((*partition, needs?.into_iter().max()?))
        };
        relief.for_followers = full.iter().filter_map(least_need).collect();
        relief
    }

    pub(super) fn is_needed(&self) -> bool {
        self.own.is_some() || !self.for_followers.is_empty()
    }

    pub(super) fn of(&self, partition: PartitionId) -> Option<u64> {
        self.own.into_iter().chain(self.for_followers.get(&partition).copied()).min()
    }
}

/// The partitions that are led here and refuse new data for the disks of followers, with those followers.
fn full_followers(here: &impl Environment) -> BTreeMap<PartitionId, Vec<NodeId>> {
    let mut full: BTreeMap<_, _> = here.view(|view| {
        let followers = |partition| {
            let mut nodes = members(&view.catalog, partition);
            nodes.retain(|node| view.full.contains(node) && here.is_up(*node));
            (partition, nodes)
        };
        let led = view.led().filter(|_| !view.full.is_empty());
        led.map(|(handle, _)| followers(handle.partition())).collect()
    });
    full.retain(|partition, _| !quorum_has_room(here, *partition));
    full
}
