//! Requests of a sidecar: beside the answer it gets the leader, and for how long it may cache.

use std::sync::Arc;

use stator_model::{KeyHash, PartitionId, TableDescription, planted};
use stator_operation::read::{Part, PartContent, Place};
use stator_operation::{ItemCommand, ItemRequest, ItemWork, ReadCommand, Reply};
use stator_protocol::ApiError;
use stator_protocol::sidecar::{Hints, Keep, Leader, Mode};
use stator_route::{Leaders as _, Reading};

use crate::base::local::holder;
use crate::base::route;
use crate::items::{self, Sent};
use crate::sidecars::{Exchange, Subscribers, WATCHED};
use crate::{DEADLINE, Environment, Known, look_up};

/// Answers a request about items.
pub(super) async fn answer(
    env: &impl Environment,
    request: ItemRequest,
    sent: Sent<'_>,
    exchange: &Exchange,
) -> Result<Reply, ApiError> {
    // IMPORTANT: before it is judged. If its policy changes in between, that is seen as a change.
    let table = watched_table(env, &request);
    let work = items::check(env, request, sent).await?;
    let partition = first_partition(env, &work);
    let may_keep = sent.guard.is_none_or(|guard| guard.allows_caching());
    let (result, keep) = if let ItemWork::Read(command) = work {
        let mode = match exchange.mode {
            Mode::Watch(_) if !may_keep => Mode::Leader,
            Mode::Any | Mode::Leader | Mode::Watch(_) => exchange.mode,
        };
        let (result, keep) = read(env, command, (partition, table.as_ref()), mode).await;
        let keep = (may_keep && result.is_ok()).then_some(keep);
        (result, keep)
    } else {
        (items::carry_out(env, work, sent.connection).await, None)
    };
    let leader = partition.and_then(|partition| {
        let node = env.view(|view| Known::new(env, view).leader(partition))?;
        Some(Leader { partition, node })
    });
    exchange.hints.get_or_init(|| Hints { keep, leader });
    result
}

/// The table of a request that can be watched.
fn watched_table(env: &impl Environment, request: &ItemRequest) -> Option<Arc<TableDescription>> {
    let table = if let ItemRequest::GetItem(input) = request {
        input.table()
    } else if let ItemRequest::Query(input) = request {
        input.table()
    } else {
        return None;
    };
    env.view(|view| view.catalog.table_by_name(table.name()).cloned())
}

fn first_partition(env: &impl Environment, work: &ItemWork) -> Option<PartitionId> {
    env.view(|view| {
        let of = |it: &ItemCommand| Some(view.catalog.locate(it.table(), it.location())?.id);
        match work {
            ItemWork::Write(command) => of(command),
            ItemWork::Batch(batch) => of(&batch.commands().next()?),
            ItemWork::Read(command) => Some(command.next()?.partition(&view.catalog)?.id),
            ItemWork::TransactWrite(transaction) => {
                let (table, location) = transaction.items().next()?;
                Some(view.catalog.locate(table.id, location)?.id)
            }
            ItemWork::TransactGet(_) | ItemWork::Statements(_) => None,
        }
    })
}

/// `table` is given for a GetItem or a Query.
async fn read(
    env: &impl Environment,
    mut command: ReadCommand,
    (partition, table): (Option<PartitionId>, Option<&Arc<TableDescription>>),
    mode: Mode,
) -> (Result<Reply, ApiError>, Keep) {
    if mode == Mode::Any || planted!(FilledAtFollower) {
        return (route::read(env, command).await, Keep::BRIEFLY);
    }
    // What may span partitions takes the way of any read, with its limits.
    let Some((partition, table)) = partition.zip(table) else {
        return (route::read(env, AtLeaders(command)).await, Keep::BRIEFLY);
    };
    let place = command.next().map(|part| part.place);
    let watch = || watch(env, mode, (partition, table), place.as_ref()?);
    let mut keep = if planted!(WatchAfterRead) { None } else { watch() };
    let deadline = env.now() + DEADLINE;
    while let Some(paid) = command.next() {
        let part = Part { consistent: true, ..paid.clone() };
        match look_up(env, partition, (&part, &paid), deadline).await {
            Ok(Some(found)) => command.found(&part, found),
            Ok(None) => return (route::read(env, AtLeaders(command)).await, Keep::BRIEFLY),
            Err(error) => return (command.give_up(error), Keep::BRIEFLY),
        }
    }
    if planted!(WatchAfterRead) {
        // Other threads run at any time, but in the simulator only while this one waits.
        env.sleep(std::time::Duration::from_millis(5)).await;
        keep = watch();
    }
    (command.reply(), keep.unwrap_or(Keep::BRIEFLY))
}

/// Adds a watch, if that is asked for and all of the place is led here.
fn watch(
    env: &impl Environment,
    mode: Mode,
    (partition, table): (PartitionId, &Arc<TableDescription>),
    place: &Place,
) -> Option<Keep> {
    let Mode::Watch(id) = mode else { return None };
    let hash = match place {
        Place::Item(location) => KeyHash::at(location.as_bytes()),
        Place::Range(walk) => KeyHash::at(&walk.collection()?.start),
        Place::Versioned(..) | Place::Near(..) | Place::Shards(_) | Place::Changes(_) => {
            return None;
        }
    };
    let handle = holder(env, partition, |it| it.covers(place))?;
    let subscriber = env.shared().state::<Subscribers>().reads(id, table, env.now())?;
    let leads = || handle.is_serving() && handle.vouches_for(place);
    let is_added = handle.watches().add((hash, &subscriber), env.now(), leads);
    is_added.then(|| Keep { lifetime: WATCHED, watched: Some((hash, handle.partition())) })
}

/// A read whose parts are all read as consistent ones, wherever they are led.
struct AtLeaders(ReadCommand);

impl Reading for AtLeaders {
    type Output = Reply;

    fn next(&self) -> Option<Part> {
        self.0.next().map(|part| Part { consistent: true, ..part })
    }

    fn found(&mut self, part: &Part, found: PartContent) {
        self.0.found(part, found);
    }

    fn skip(&mut self) -> bool {
        self.0.skip()
    }

    fn held(&self) -> usize {
        self.0.held()
    }

    fn reply(self) -> Result<Reply, ApiError> {
        self.0.reply()
    }

    fn give_up(self, error: ApiError) -> Result<Reply, ApiError> {
        self.0.give_up(error)
    }
}
