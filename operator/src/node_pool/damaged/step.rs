//! Decides the next step.

use serde::{Deserialize, Serialize};
use stator_admin::api::{Node, NodeState};

use crate::kinds::{Reason, Verdict};
use crate::node_pool::observed::{Disk, Observed};

/// The volume of a damaged node that is lost.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Kept {
    pub(super) node: String,
    pub(super) volume: String,
    /// The reclaim policy that the volume had.
    pub(super) policy: String,
}

impl Kept {
    pub(super) fn verdict(&self) -> Verdict {
        let Self { node, volume, .. } = self;
        let text = format!(
            "the files of {node} are damaged: it gets a new disk, and the volume {volume} stays until its replicas are rebuilt"
        );
        Verdict::reconciling(Reason::DiskDamaged, text)
    }
}

/// A node that needs a new disk.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Candidate<'a> {
    pub(super) name: &'a str,
    pub(super) volume: &'a str,
    /// `None` if it is lost already.
    pub(super) member: Option<&'a Node>,
}

#[derive(Debug, PartialEq)]
pub(super) enum Step<'a> {
    Nothing,
    /// With the first of these that the catalog can do without.
    Begin(Vec<Candidate<'a>>),
    DeleteClaim(Kept),
    Wait(Kept),
    End(Kept),
}

/// Only a cluster whose catalog has a leader knows which disks it needs.
pub(super) fn next(kept: Option<Kept>, observed: &Observed) -> Step<'_> {
    let cluster = observed.cluster.as_ref().filter(|it| it.status.catalog_leader.is_some());
    let Some(cluster) = cluster else { return Step::Nothing };
    let named = |name: &str, is_lost: bool| {
        cluster.nodes.iter().find(|it| it.name == name && (it.state == NodeState::Lost) == is_lost)
    };
    if let Some(kept) = kept {
        return match observed.disks.iter().find(|it| it.volume.as_ref() == Some(&kept.volume)) {
            Some(disk) if !disk.is_deleted => Step::DeleteClaim(kept),
            None if named(&kept.node, true).is_none() => Step::End(kept),
            Some(_) | None => Step::Wait(kept),
        };
    }
    let is_damaged = |disk: &&Disk| {
        !disk.is_deleted
            && observed.asked.fenced.as_ref() != Some(&disk.node)
            && observed.pods.iter().any(|pod| pod.name == disk.node && pod.is_damaged)
    };
    let damaged = observed.disks.iter().filter(is_damaged);
    let candidates: Vec<_> = damaged
        .filter_map(|disk| {
            let (name, volume) = (disk.node.as_str(), disk.volume.as_deref()?);
            Some(Candidate { name, volume, member: named(name, false) })
        })
        .collect();
    if candidates.is_empty() { Step::Nothing } else { Step::Begin(candidates) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node_pool::plan::tests::well;

    #[test]
    fn the_old_volume_stays_until_the_lost_node_is_forgotten() {
        let mut observed = well(3);
        let (node, volume) =
            (observed.disks[0].node.clone(), observed.disks[0].volume.clone().unwrap());
        let members = |observed: &Observed| {
            let Step::Begin(found) = next(None, observed) else { return None };
            Some(found.iter().map(|it| it.member.map(|it| it.name.clone())).collect::<Vec<_>>())
        };
        observed.pod(&node).trouble = Some("CrashLoopBackOff".to_owned());
        assert_eq!(members(&observed), None, "a node may fail for other reasons");
        observed.pod(&node).is_damaged = true;
        assert_eq!(members(&observed), Some(vec![Some(node.clone())]));
        // The operator stops before it has written its note.
        observed.node(&node).state = NodeState::Lost;
        assert_eq!(members(&observed), Some(vec![None]));

        let kept =
            || Kept { node: node.clone(), volume: volume.clone(), policy: "Delete".to_owned() };
        let other = observed.pods[1].name.clone();
        observed.pod(&other).is_damaged = true;
        assert_eq!(next(Some(kept()), &observed), Step::DeleteClaim(kept()));
        observed.disks[0].is_deleted = true;
        assert_eq!(next(Some(kept()), &observed), Step::Wait(kept()));
        observed.disks[0] =
            Disk { volume: Some("new".to_owned()), is_deleted: false, ..observed.disks[0].clone() };
        assert_eq!(next(Some(kept()), &observed), Step::Wait(kept()));

        // Its successor has its name.
        observed.node(&node).state = NodeState::Active;
        assert_eq!(next(Some(kept()), &observed), Step::End(kept()));
        observed.cluster.as_mut().unwrap().status.catalog_leader = None;
        assert_eq!(next(Some(kept()), &observed), Step::Nothing);
    }
}
