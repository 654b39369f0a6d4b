//! Has the store keep each replica here as the class of its table says, one tablet at a time. An index has the class of its table.

use std::collections::BTreeMap;
use std::sync::Arc;

use stator_catalog::FeatureLevel;
use stator_model::{PartitionId, TableClass, TableDescription, TabletId};
use stator_replica::{Published, ReplicaHandle};
use stator_store::{Conversion, Engine};

use crate::{Environment, Task};

/// A tablet that was too small to compress is tried again when it has grown by so many bytes.
const GROWTH: u64 = 256 << 10;
/// On a busy node a step is followed by a rest that is so many times as long.
const RESTS: u32 = 4;

/// The task, if a table here has or had another class than the standard one.
pub(crate) fn task(view: &Published) -> Option<Task> {
    view.held().any(|(_, table)| class(view, table).is_some()).then_some(Task::TableClass)
}

/// `None` if nothing of it can be compressed.
fn class(view: &Published, table: &TableDescription) -> Option<TableClass> {
    let table = match table.index_of {
        // Floats do not get smaller.
        Some(_) if view.catalog.vector_index(table.id).is_some() => return None,
        Some(indexed) => view.catalog.table(&indexed)?,
        None => table,
    };
    (table.may_be_compressed() && view.catalog.has_level(FeatureLevel::COMPRESSION))
        .then_some(table.settings.class)
}

/// Converts what is due, for as long as the task is wanted.
pub(crate) async fn run(here: &impl Environment) {
    let mut settled: BTreeMap<(PartitionId, TabletId), (TableClass, u64)> = BTreeMap::new();
    while here.view(task).is_some() {
        let (known, mut due) = (std::mem::take(&mut settled), Vec::new());
        here.view(|view| {
            for (handle, table) in view.held() {
                let Some(class) = class(view, table) else { continue };
                let (id, state) =
                    ((handle.partition(), handle.tablet()), (class, handle.bytes() / GROWTH));
                match known.get(&id) == Some(&state) {
                    true => _ = settled.insert(id, state),
                    false => due.push((Arc::clone(handle), id, state)),
                }
            }
        });
        let total = due.iter().map(|(handle, ..)| handle.items().max(1)).sum();
        Task::TableClass.update(here, |it| (it.done, it.total) = (0, Some(total)));
        for (handle, id, state) in due {
            match convert(here, &handle, state.0).await {
                Ok(Conversion::Done) => _ = settled.insert(id, state),
                Ok(Conversion::Passed(_) | Conversion::Later) => {}
                Err(why) => Task::TableClass.retries(here, why),
            }
        }
        if total == 0 {
            Task::TableClass.succeeded(here);
        }
        here.sleep(here.settings().intervals.short()).await;
    }
}

/// Takes steps until a tablet is done or has to wait, or its table has another class.
async fn convert(
    here: &impl Environment,
    handle: &Arc<ReplicaHandle>,
    to: TableClass,
) -> Result<Conversion, String> {
    let wanted = |view: &Published| {
        class(view, view.catalog.table(&view.catalog.partition(handle.partition())?.table)?)
    };
    while here.view(wanted) == Some(to) && !handle.is_damaged() {
        here.has_room().map_err(|_| "the disk has no room to convert a table: enlarge it")?;
        let (began, own) = (here.now(), Arc::clone(handle));
        let step =
            move |engine: &dyn Engine| engine.convert(own.tablet(), to, &|| !own.has_ended());
        let Some(step) = here.read_apart(step).await else { break };
        match here.readable(handle.partition(), "a table cannot be converted", step) {
            Some(Conversion::Passed(items)) => {
                // A tablet also has entries of local indexes, and items of other partitions.
                Task::TableClass
                    .update(here, |it| it.done = (it.done + items).min(it.total.unwrap_or(0)));
            }
            Some(end @ (Conversion::Done | Conversion::Later)) => return Ok(end),
            None => return Err(format!("{} cannot be read", handle.partition())),
        }
        if here.is_busy() {
            here.sleep(here.now().saturating_sub(began) * RESTS).await;
        }
    }
    Ok(Conversion::Later)
}
