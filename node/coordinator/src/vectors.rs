//! Keeps the replicas of vector indexes in this node's memory, as far as they fit. The others are searched by a scan.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use stator_model::{PartitionId, TabletId};
use stator_replica::vectors::Builder;
use stator_replica::{Published, ReplicaHandle};
use stator_store::Engine;

use crate::{Environment, Task};

/// How long changes may wait while there is nothing else to do. Each search reads them meanwhile.
const PAUSE: Duration = Duration::from_millis(50);

/// The task, if a replica of a vector index is here.
pub(crate) fn task(view: &Published) -> Option<Task> {
    replicas(view).next().map(|_| Task::Vectors)
}

fn replicas(view: &Published) -> impl Iterator<Item = &Arc<ReplicaHandle>> {
    let indexes = view.held().filter(|(_, table)| table.index_of.is_some());
    indexes
        .filter(|(_, table)| view.catalog.vector_index(table.id).is_some())
        .map(|(handle, _)| handle)
}

enum State {
    Built(Builder),
    /// With so many entries it did not fit into so many bytes.
    TooLarge {
        entries: u64,
        room: u64,
    },
    /// It could not be read, and is left alone until then.
    Unreadable {
        until: Duration,
    },
}

impl State {
    const fn bytes(&self) -> u64 {
        if let Self::Built(builder) = self { builder.bytes() } else { 0 }
    }
}

/// Gives each replica a step in turn, for as long as the task is wanted.
pub(crate) async fn run(here: &impl Environment) {
    let mut states: BTreeMap<(PartitionId, TabletId), State> = BTreeMap::new();
    loop {
        let (began, mut known) = (here.now(), std::mem::take(&mut states));
        let (mut used, mut done, mut total, mut has_more) =
            (known.values().map(State::bytes).sum::<u64>(), 0, 0, false);
        let round = async {
            for handle in here.view(|view| replicas(view).cloned().collect::<Vec<_>>()) {
                let (id, entries) = ((handle.partition(), handle.tablet()), handle.items());
                let before = known.remove(&id);
                used -= before.as_ref().map_or(0, State::bytes);
                let room = here.settings().vector_bytes.saturating_sub(used);
                let Some(state) = advance(here, &handle, before, room).await else { continue };
                match &state {
                    State::Built(builder) => {
                        let left = builder.left();
                        (done, has_more) =
                            (done + entries.saturating_sub(left), has_more || left > 0);
                    }
                    State::TooLarge { .. } => Task::Vectors.retries(here, too_large(here, id.0)),
                    State::Unreadable { .. } => {
                        Task::Vectors.retries(here, format!("{} cannot be read", id.0))
                    }
                }
                (used, total) = (used + state.bytes(), total + entries);
                states.insert(id, state);
            }
        };
        Task::Vectors.round(here, round).await;
        Task::Vectors.update(here, |status| (status.done, status.total) = (done, Some(total)));
        match (has_more, here.is_busy()) {
            _ if here.view(task).is_none() => return,
            (false, _) => here.sleep(PAUSE).await,
            (true, true) => here.sleep(here.now().saturating_sub(began).min(PAUSE)).await,
            (true, false) => {}
        }
    }
}

/// The state of a replica after a step, in which it may take `room` bytes. `None` if it has to begin anew.
async fn advance(
    here: &impl Environment,
    handle: &Arc<ReplicaHandle>,
    state: Option<State>,
    room: u64,
) -> Option<State> {
    let mut builder = match state {
        Some(State::Built(ref it)) if it.left() == 0 && !it.is_outdated() => return state,
        Some(State::Built(builder)) => builder,
        // Each try reads much, so a quarter has to change first.
        Some(State::TooLarge { entries, room: had })
            if handle.items() >= entries / 4 * 3 && room <= had + had / 4 =>
        {
            return state;
        }
        Some(State::Unreadable { until }) if here.now() < until => return state,
        Some(State::TooLarge { .. } | State::Unreadable { .. }) | None => here.view(|view| {
            let (index, vector) =
                view.catalog.vector_index(view.catalog.partition(handle.partition())?.table)?;
            Some(Builder::new(
                Arc::clone(handle),
                Arc::clone(vector),
                !index.key_schema.partition.is_empty(),
            ))
        })?,
    };
    let entries = handle.items();
    let step = move |engine: &dyn Engine| {
        let stepped = (!builder.is_outdated()).then(|| builder.step(engine))?;
        Some(stepped.map(|()| match builder.bytes() <= room {
            true => State::Built(builder),
            false => State::TooLarge { entries, room },
        }))
    };
    let stepped = here.read_apart(step).await??;
    let until = here.now() + here.settings().intervals.upkeep;
    Some(
        here.readable(handle.partition(), "a vector index cannot be read", stepped)
            .unwrap_or(State::Unreadable { until }),
    )
}

fn too_large(here: &impl Environment, partition: PartitionId) -> String {
    let table = |view: &Published| {
        Some(view.catalog.table(&view.catalog.partition(partition)?.table)?.name.clone())
    };
    format!(
        "{partition} of {} does not fit into the {} MiB for vectors, so each search scans it: give the node more memory, or raise \
         memory.vectorsMib",
        here.view(table).unwrap_or_default(),
        here.settings().vector_bytes >> 20
    )
}
