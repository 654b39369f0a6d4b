//! Events about damaged replicas. They follow from counters, because a repair is often over before any reconciliation would see it.

use kube::runtime::events::EventType;

/// The counters of nodes, and the Event that a rise of each causes: its type, its reason, and what follows the count.
pub(super) const COUNTERS: [(&str, EventType, &str, &str); 3] = [
    (
        "stator_replica_damaged_total",
        EventType::Warning,
        "ReplicaDamaged",
        "damaged replicas. They are rebuilt from healthy ones; if this repeats, replace the disk",
    ),
    (
        "stator_replica_rebuilt_total",
        EventType::Normal,
        "ReplicaRebuilt",
        "damaged replicas replaced",
    ),
    (
        "stator_replica_diverged_total",
        EventType::Warning,
        "ReplicasDiffer",
        "partitions whose replicas differ. Its log names them, and says whether a majority decides",
    ),
];

/// The values of those counters at one node.
pub(super) type Counts = [f64; COUNTERS.len()];

/// An Event.
#[derive(Debug, PartialEq)]
pub(super) struct Report {
    pub(super) type_: EventType,
    pub(super) reason: &'static str,
    pub(super) note: String,
}

/// What has happened at a node between two scrapes.
pub(super) fn reports(node: &str, before: Counts, now: Counts) -> Vec<Report> {
    let rises = now.into_iter().zip(before).map(|(now, before)| now - before);
    let risen = COUNTERS.into_iter().zip(rises).filter(|(_, rise)| *rise > 0.0);
    risen
        .map(|((_, type_, reason, what), rise)| Report {
            type_,
            reason,
            note: format!("{node}: {rise} {what}"),
        })
        .collect()
}
