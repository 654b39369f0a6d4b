//! How far a table has shipped to each member. The leaders of its partitions know that; their answers count only if their ranges cover all
//! keys, for a table may have more partitions than the catalog here shows.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use stator_model::{KeyRange, NodeId, RegionId, TableDescription, TableId, Timestamp};
use stator_replica::{Event, Upkeep};

use super::message::{AskProgress, Inquiry, Standing, Standings, open, seal};
use super::state::Backlog;
use crate::regions::Regions;
use crate::{Environment, Rpc};

/// How long another node may take to answer.
const PATIENCE: Duration = Duration::from_secs(1);

/// All partitions of a table together, for one member.
#[derive(Clone, Debug, Default)]
pub(crate) struct Progress {
    /// What waits; `None` unless there is an answer for all keys.
    pub(crate) backlog: Option<Backlog>,
    /// Why it waits, if a batch has failed.
    pub(crate) problem: Option<String>,
    /// The member has all own writes up to this timestamp; `None` unless it has its copy.
    pub(super) shipped: Option<Timestamp>,
    /// The highest timestamp of any partition; `None` unless all have answered under the table's version.
    pub(super) highest: Option<Timestamp>,
    pub(super) has_gap: bool,
    pub(super) has_lost_writes: bool,
}

impl Progress {
    fn of(table: &TableDescription, standings: &[&Standing]) -> Self {
        let all = || standings.iter().copied();
        let is_all = KeyRange::cover_all(all().map(|it| (&it.start, it.end.as_ref())));
        let is_current = is_all && all().all(|it| it.version == table.version.get());
        Self {
            backlog: is_all.then(|| Backlog::of(all())),
            problem: all().find_map(|it| it.problem.clone()),
            shipped: all()
                .map(|it| it.shipped)
                .min()
                .flatten()
                .filter(|_| is_all)
                .map(Timestamp::from_bits),
            highest: all()
                .map(|it| it.highest)
                .max()
                .filter(|_| is_current)
                .map(Timestamp::from_bits),
            has_gap: all().any(|it| it.has_gap),
            has_lost_writes: all().any(|it| it.has_lost_writes),
        }
    }
}

/// Asks all leaders how far each member is that gets writes, and has their partitions close at a timestamp.
pub(crate) async fn progress(
    here: &impl Environment,
    table: &TableDescription,
    close: Timestamp,
) -> BTreeMap<RegionId, Progress> {
    let nodes: BTreeSet<NodeId> = here.view(|picture| {
        let partitions = picture.catalog.partitions_of(table.id).iter();
        partitions.flat_map(|it| it.members()).map(|(node, _)| node).collect()
    });
    let ask = &AskProgress { table: table.id.as_bytes().to_vec(), close: close.bits() };
    let mut asked = Vec::new();
    for node in nodes.into_iter().filter(|node| *node == here.id() || here.is_up(*node)) {
        asked.push(async move {
            if node == here.id() {
                return Some(answer(here, ask));
            }
            let inquiry = seal(&Inquiry { progress: Some(ask.clone()), ..Inquiry::default() });
            open(here.ask(node, Rpc::Regions, inquiry, PATIENCE).await.ok()?)
        });
    }
    let all: Vec<Standing> =
        here.all(asked).await.into_iter().flatten().flat_map(|it| it.all).collect();
    let peers = table.global().into_iter().flat_map(|it| it.peers()).filter(|it| it.1.receives());
    let of = |peer: RegionId, copy: u32| {
        let own = all.iter().filter(|it| (it.peer, it.copy) == (peer.0.into(), copy));
        Progress::of(table, &own.collect::<Vec<_>>())
    };
    peers.map(|(peer, _, link)| (peer, of(peer, link.copy))).collect()
}

/// How far the partitions are that are led here.
pub(super) fn answer(here: &impl Environment, ask: &AskProgress) -> Standings {
    let Ok(id) = ask.table.as_slice().try_into().map(TableId::from_bytes) else {
        return Standings::default();
    };
    if ask.close > 0 {
        here.view(|picture| {
            let Some(table) = picture.catalog.table(&id) else { return };
            let partitions =
                picture.catalog.partitions_of(id).iter().flat_map(|it| it.with_child());
            for handle in
                partitions.filter_map(|it| picture.replicas.get(&it)).filter(|it| it.is_serving())
            {
                let upkeep =
                    Upkeep::new(handle.partition(), table.version, handle.applied(), Vec::new());
                here.send(Event::Upkeep(Upkeep {
                    closes: Timestamp::from_bits(ask.close),
                    ..upkeep
                }));
            }
        });
    }
    Standings { all: here.shared().state::<Regions>().standings(id) }
}
