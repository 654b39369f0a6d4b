//! What nodes report when they are asked: their disk, and the bytes and the load of their replicas.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use stator_catalog::balance::{Disk, Report, Usage};
use stator_model::{NodeId, PartitionId};

use crate::{Environment, Rpc, loads};

/// The question.
pub(crate) const REPORT: &[u8] = &[0];
/// How long another node may take to answer.
pub(crate) const PATIENCE: Duration = Duration::from_secs(1);

/// Those of the nodes that answer.
pub(crate) async fn of(env: &impl Environment, nodes: Vec<NodeId>) -> BTreeMap<NodeId, Report> {
    let ask = |node| async move {
        let report = match node == env.id() {
            true => own(env),
            false => {
                env.ask(node, Rpc::Balance, Bytes::from_static(REPORT), PATIENCE).await.ok()?
            }
        };
        Some((node, decode(&report)?))
    };
    env.all(nodes.into_iter().map(ask).collect()).await.into_iter().flatten().collect()
}

/// A node that is starting reports nothing: it would seem to be idle.
pub(crate) fn own(env: &impl Environment) -> Bytes {
    if env.view(|view| view.catalog.meta().is_none()) {
        return Bytes::new();
    }
    let Disk { size, left } = env.disk().unwrap_or(Disk { size: 0, left: 0 });
    let all = [0, u64::MAX].map(u64::to_le_bytes).concat();
    [&size.to_le_bytes(), &left.to_le_bytes(), &*loads::answer(env, &all)].concat().into()
}

fn decode(report: &[u8]) -> Option<Report> {
    let ([size, left], replicas) =
        report.as_chunks::<8>().0.split_first_chunk().map(|(disk, rest)| (*disk, rest))?;
    let disk = Disk { size: u64::from_le_bytes(size), left: u64::from_le_bytes(left) };
    let replica = |numbers: &[[u8; 8]; 4]| {
        let [id, bytes, read, write] = numbers.map(u64::from_le_bytes);
        (PartitionId::new(id), Usage { bytes, read, write })
    };
    let replicas = replicas.as_chunks().0.iter().map(replica).collect();
    Some(Report { disk: Some(disk).filter(|it| it.size > 0), replicas })
}
