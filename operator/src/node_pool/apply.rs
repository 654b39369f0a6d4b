//! Writes the objects that a cluster consists of.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::api::resource::Quantity;

use super::authorities::Authorities;
use super::notes::Notes;
use super::observed::Observed;
use super::{annotations, secrets};
use crate::context::Context;
use crate::error::Error;
use crate::kinds::Storage;
use crate::layout::Set;
use crate::objects::{self, Frame, Nodes};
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
        context
            .apply(
                namespace,
                &objects::config(frame, set, region, observed.asked.fenced.as_deref()),
            )
            .await?;
        // The API server refuses to change the disks of a set that exists.
        let there = observed.sets.iter().find(|it| it.name == set.name);
        let Storage { size: Quantity(disk), storage_class_name: class, .. } =
            &frame.pool.spec.storage;
        let nodes = Nodes {
            replicas: size,
            disk: there.map_or(disk, |it| &it.disk),
            class: there.map_or(class, |it| &it.class).as_deref(),
            restart_mark: annotations::restart_mark(notes),
        };
        let object = objects::stateful_set(frame, set, nodes, image, region);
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
