//! What the status of a pool says.

use std::cmp::Ordering;

use stator_admin::api::{Owner, Table};

use super::observed::Observed;
use crate::identity::Identity;
use crate::kinds::{NodePoolStatus, Reason, Verdict};
use crate::objects;
use crate::quantity::compare;

/// The verdict about a pool whose namespace has no cluster, or that of this other pool.
pub(super) fn no_cluster(other: Option<String>) -> Verdict {
    match other {
        None => Verdict::stalled(
            Reason::TooFewNodes,
            "a cluster begins with three nodes, one for each replica: set replicas to 3 or more",
        ),
        Some(other) => Verdict::stalled(
            Reason::AnotherPool,
            format!(
                "this namespace has the cluster of NodePool {other}, and a namespace has one: change that one, or use \
                 another namespace"
            ),
        ),
    }
}

/// How the list of tables that belong to no object begins.
const RETAINED: &str = "; tables without an object: ";

/// What the message of a pool that is Ready says about such tables.
pub(super) fn retained(tables: &[Table]) -> String {
    let retained = tables.iter().filter(|it| it.owner == Owner::Retained);
    let names: Vec<&str> = retained.map(|it| &*it.name).collect();
    if names.is_empty() { String::new() } else { format!("{RETAINED}{}", names.join(", ")) }
}

/// That part of a message. A risk may follow it.
pub(super) fn retained_in(message: &str) -> String {
    let names = message.split_once(RETAINED).and_then(|(_, rest)| rest.split(';').next());
    names.map(|names| format!("{RETAINED}{names}")).unwrap_or_default()
}

/// Takes over what there is of the cluster. What is not known now stays as it was.
pub(super) fn describe(
    status: &mut NodePoolStatus,
    identity: &Identity,
    observed: &Observed,
    endpoint: String,
) {
    let count = |pods: usize| i32::try_from(pods).unwrap_or(i32::MAX);
    status.cluster = Some(identity.id.clone());
    let level = observed.cluster.as_ref().map(|it| it.status.feature_level);
    status.feature_level = level.and_then(|it| i32::try_from(it).ok()).or(status.feature_level);
    status.replicas = count(observed.pods.len());
    status.ready_replicas = count(observed.pods.iter().filter(|pod| pod.is_ready).count());
    let sizes = observed.sets.iter().map(|set| &set.disk);
    let smallest = sizes.min_by(|one, other| compare(one, other).unwrap_or(Ordering::Equal));
    status.storage_size = smallest.cloned().or_else(|| status.storage_size.take());
    status.selector = Some(objects::selector_text());
    status.endpoint = Some(endpoint);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retained_tables_are_found_in_a_message_whatever_follows_them() {
        for risk in ["", "; they ask for no memory"] {
            let named = format!("{RETAINED}a, b");
            assert_eq!(retained_in(&format!("3 nodes serve{named}{risk}")), named);
            assert_eq!(retained_in(&format!("3 nodes serve{risk}")), "");
        }
    }
}
