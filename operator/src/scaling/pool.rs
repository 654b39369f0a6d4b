//! Writes into the status of a pool how many nodes it is to have, and how large their disks are to be. Its controller does the rest.

use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::api::ListParams;
use kube::{Api, Resource};

use super::status::Activity;
use super::{Scaler, disks, nodes};
use crate::error::Error;
use crate::kinds::{NodePool, NodePoolSpec, NodePoolStatus, ScaledPool, is_ready};
use crate::node_pool::Disk;
use crate::objects;
use crate::quantity::compare;

const MOVING: &str = "replicas move, or a node restarts";

impl Scaler {
    pub(super) async fn scale_pool(&self, pool: &NodePool, is_new: bool) -> Result<(), Error> {
        let Some(status) = &pool.status else { return Ok(()) };
        let (spec, mut events) = (pool.effective().spec, Vec::new());
        let (mut scaled, mut activity) = (ScaledPool::default(), Activity::Unwanted);
        if let Some(bounds) = spec.auto_scaling {
            let (now, mut next) = (spec.replicas, spec.replicas);
            let recommended = nodes::recommend(&spec, bounds, &self.history, &self.settings);
            if let Some(it) = recommended.as_ref().filter(|_| bounds.is_auto())
                && (it.nodes > now || self.is_at_rest(status, now).await)
            {
                next = it.nodes.max(now - 1);
                events.push(("NodesScaled", format!("nodes from {now} to {next}: {}", it.reason)));
            }
            scaled.scale_in_held_by = match &recommended {
                Some(it) if it.nodes < now => {
                    (bounds.is_auto() && next == now).then(|| MOVING.to_owned())
                }
                Some(_) | None => nodes::kept_by(&spec, bounds, &self.history),
            };
            scaled.desired_replicas = bounds.is_auto().then_some(next);
            scaled.recommended_replicas =
                Some(bounds.clamp(recommended.map_or(now, |it| it.nodes)));
            activity = self.activity();
        }
        if let Some(grow) = &spec.storage.auto_grow {
            scaled.desired_storage_size.clone_from(&status.scaled.desired_storage_size);
            let size = &spec.storage.size.0;
            if let Some(used) = self.source.fullest_disk().filter(|_| is_new)
                && let Some(next) = disks::grown(size, used, grow)
                && self.have_grown(&spec).await?
            {
                events.push((
                    "DisksScaled",
                    format!("disks from {size} to {next}: {:.0} % of one is used", used * 100.0),
                ));
                scaled.desired_storage_size = Some(next);
            }
        }
        self.report(pool, (&status.scaled, &status.conditions), (&scaled, activity)).await?;
        for (reason, note) in events {
            self.context.record_decision(&pool.object_ref(&()), reason, &note).await;
        }
        Ok(())
    }

    /// Whether exactly so many nodes serve, and nothing moves or restarts.
    async fn is_at_rest(&self, status: &NodePoolStatus, nodes: i32) -> bool {
        let has_arrived = is_ready(&status.conditions) && status.replicas == nodes;
        let cluster = self.context.clusters.get(&self.namespace);
        let Some(cluster) = cluster.filter(|_| has_arrived) else { return false };
        let partitions = cluster.client.status().await.map(|it| it.partitions);
        partitions.is_ok_and(|it| it.changing == 0 && it.under_replicated == 0)
    }

    /// Whether the disks of all nodes that run have the size of the last step.
    async fn have_grown(&self, spec: &NodePoolSpec) -> Result<bool, Error> {
        let claims: Api<PersistentVolumeClaim> =
            Api::namespaced(self.context.client.clone(), &self.namespace);
        let claims = claims.list(&ListParams::default().labels(&objects::selector_text())).await?;
        let disks =
            claims.iter().filter_map(Disk::of).filter(|disk| self.source.has_answered(&disk.node));
        let mut sizes = disks.filter_map(|disk| disk.capacity);
        Ok(sizes
            .all(|size| compare(&size, &spec.storage.size.0).is_some_and(|order| order.is_ge())))
    }
}
