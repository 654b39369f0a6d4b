//! Writes the objects that a cluster consists of.

use std::collections::BTreeMap;

use super::authorities::Authorities;
use super::notes::Notes;
use super::observed::Observed;
use super::{annotations, secrets};
use crate::context::Context;
use crate::error::Error;
use crate::layout::Set;
use crate::objects::{self, Frame};
use crate::obstacles;

/// Applies all objects; what a StatefulSet needs comes before it. Returns whether one of these has changed.
pub(super) async fn apply(
    frame: Frame<'_>,
    sets: &[Set],
    sizes: &[i32],
    observed: &Observed,
    authorities: &Authorities,
    notes: &Notes,
    context: &Context,
) -> Result<bool, Error> {
    let namespace = frame.namespace;
    let mut is_changed = false;
    for object in objects::network(frame) {
        context.apply(namespace, &object).await?;
    }
    let budget = objects::budget(frame, nodes_meanwhile(sets, sizes, observed));
    context.apply(namespace, &budget).await?;
    obstacles::let_out(frame, context).await?;
    let image = frame.pool.spec.image.as_deref().unwrap_or(&context.image);
    let region = frame.pool.region(&context.region);
    for (set, &size) in sets.iter().zip(sizes) {
        secrets::certificates(frame, set, size, authorities, context).await?;
        context.apply(namespace, &objects::config(frame, set, region)).await?;
        // The API server refuses to change the disks of a set that exists.
        let there = observed.sets.iter().find(|it| it.name == set.name);
        let disk = there.map_or(&frame.pool.spec.storage.size.0, |it| &it.disk);
        let mut object = objects::stateful_set(frame, set, (size, disk), image, region);
        annotations::mark_restart(&mut object, notes);
        is_changed |= context.apply(namespace, &object).await?;
    }
    Ok(is_changed)
}

/// How many nodes there are while these sets get these sizes: one that shrinks or is deleted still has what it had.
fn nodes_meanwhile(sets: &[Set], sizes: &[i32], observed: &Observed) -> i32 {
    let mut nodes: BTreeMap<&str, i32> =
        observed.sets.iter().map(|set| (set.name.as_str(), set.replicas)).collect();
    for (set, size) in sets.iter().zip(sizes) {
        let now = nodes.entry(&set.name).or_default();
        *now = (*now).max(*size);
    }
    nodes.values().sum()
}
