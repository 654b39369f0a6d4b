//! A fenced node: its pod runs, and its process opens no file of its disk.
//!
//! The configuration names it, and a node reads that when it starts. So a node restarts whenever it is not as it is to be.

use super::PoolAction;
use crate::kinds::{Reason, Verdict};
use crate::node_pool::annotations::FENCE;
use crate::node_pool::observed::{Observed, Pod, Standing};

/// The restarts that are due.
pub(super) fn actions(observed: &Observed) -> impl Iterator<Item = PoolAction> {
    let is_due = |pod: &&Pod| match pod.standing {
        _ if pod.is_deleted => false,
        Standing::Fenced => !is_asked(pod, observed),
        Standing::Unfenced => is_asked(pod, observed),
        Standing::Unknown => is_asked(pod, observed) && (pod.is_ready || pod.crashes),
    };
    // One that does not serve counts as down in the budget of disruptions already.
    let restart = |pod: &Pod| PoolAction::Restart {
        pod: pod.name.clone(),
        uid: pod.uid.clone(),
        runs: pod.is_ready,
    };
    observed.pods.iter().filter(is_due).map(restart)
}

/// What the pool says while a node is to be fenced.
pub(super) fn verdict(observed: &Observed) -> Option<Verdict> {
    let name = observed.asked.fenced.as_ref()?;
    let is_fenced = |pod: &Pod| pod.name == *name && pod.standing == Standing::Fenced;
    Some(if observed.pods.iter().any(is_fenced) {
        let text = format!(
            "{name} is fenced and its disk is left alone; no other node restarts until the annotation {FENCE} is removed"
        );
        Verdict::stalled(Reason::NodeFenced, text)
    } else {
        Verdict::reconciling(Reason::NodesRestarting, format!("{name} is being fenced"))
    })
}

fn is_asked(pod: &Pod, observed: &Observed) -> bool {
    observed.asked.fenced.as_ref() == Some(&pod.name)
}
