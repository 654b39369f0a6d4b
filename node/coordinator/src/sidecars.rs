//! What a node does for sidecars beside their requests: names leaders, says what may be cached, and watches what is.

mod routes;
mod subscribers;

use std::sync::{Arc, OnceLock};

use stator_model::{KeyHash, PartitionId, TableDescription, planted};
use stator_operation::read::{Part, PartContent, Place};
use stator_operation::{ItemCommand, ItemRequest, ItemWork, ReadCommand, Reply};
use stator_protocol::ApiError;
use stator_protocol::sidecar::{Hints, Keep, Leader, Mode};
use stator_route::{Leaders as _, Reading};

pub use self::routes::{cluster_id, routes};
use self::subscribers::WATCHED;
pub use self::subscribers::{Subscribers, Subscription, drop_old_watches};
use crate::here::holder;
use crate::items::{self, Sent};
use crate::{DEADLINE, Environment, Known, look_up};

/// What a sidecar asks for beside a request, and what it gets beside the answer.
#[derive(Debug)]
pub struct Exchange {
    /// What it asks for.
    pub mode: Mode,
    hints: OnceLock<Hints>,
}

impl Exchange {
    /// That of a request which is not answered yet.
    pub const fn new(mode: Mode) -> Self {
        Self { mode, hints: OnceLock::new() }
    }

    /// What it gets, once its request is answered.
    pub fn hints(&self) -> Hints {
        self.hints.get().copied().unwrap_or_default()
    }
}

/// Answers a request about items.
pub(crate) async fn answer(
    here: &impl Environment,
    request: ItemRequest,
    sent: Sent<'_>,
    exchange: &Exchange,
) -> Result<Reply, ApiError> {
    // IMPORTANT: before it is judged. If its policy changes in between, that is seen as a change.
    let table = watched_table(here, &request);
    let work = items::check(here, request, sent).await?;
    let partition = first_partition(here, &work);
    let may_keep = sent.guard.is_none_or(|guard| guard.allows_caching());
    let (result, keep) = if let ItemWork::Read(command) = work {
        let mode = match exchange.mode {
            Mode::Watch(_) if !may_keep => Mode::Leader,
            Mode::Any | Mode::Leader | Mode::Watch(_) => exchange.mode,
        };
        let (result, keep) = read(here, command, (partition, table.as_ref()), mode).await;
        let keep = (may_keep && result.is_ok()).then_some(keep);
        (result, keep)
    } else {
        (items::carry_out(here, work).await, None)
    };
    let leader = partition.and_then(|partition| {
        let node = here.view(|picture| Known::new(here, picture).leader(partition))?;
        Some(Leader { partition, node })
    });
    exchange.hints.get_or_init(|| Hints { keep, leader });
    result
}

/// The table of a request that can be watched.
fn watched_table(here: &impl Environment, request: &ItemRequest) -> Option<Arc<TableDescription>> {
    let table = if let ItemRequest::GetItem(input) = request {
        input.table()
    } else if let ItemRequest::Query(input) = request {
        input.table()
    } else {
        return None;
    };
    here.view(|picture| picture.catalog.table_by_name(table.name()).cloned())
}

fn first_partition(here: &impl Environment, work: &ItemWork) -> Option<PartitionId> {
    here.view(|picture| {
        let of = |it: &ItemCommand| Some(picture.catalog.locate(it.table(), it.location())?.id);
        match work {
            ItemWork::Write(command) => of(command),
            ItemWork::Batch(batch) => of(&batch.commands().next()?),
            ItemWork::Read(command) => Some(command.next()?.partition(&picture.catalog)?.id),
            ItemWork::TransactWrite(transaction) => {
                let (table, location) = transaction.items().next()?;
                Some(picture.catalog.locate(table.id, location)?.id)
            }
            ItemWork::TransactGet(_) | ItemWork::Statements(_) => None,
        }
    })
}

/// `table` is given for a GetItem or a Query.
async fn read(
    here: &impl Environment,
    mut command: ReadCommand,
    (partition, table): (Option<PartitionId>, Option<&Arc<TableDescription>>),
    mode: Mode,
) -> (Result<Reply, ApiError>, Keep) {
    if mode == Mode::Any || planted!(FilledAtFollower) {
        return (items::read(here, command).await, Keep::BRIEFLY);
    }
    // What may span partitions takes the way of any read, with its limits.
    let Some((partition, table)) = partition.zip(table) else {
        return (items::read(here, AtLeaders(command)).await, Keep::BRIEFLY);
    };
    let place = command.next().map(|part| part.place);
    let watch = || watch(here, mode, (partition, table), place.as_ref()?);
    let mut keep = if planted!(WatchAfterRead) { None } else { watch() };
    let deadline = here.now() + DEADLINE;
    while let Some(paid) = command.next() {
        let part = Part { consistent: true, ..paid.clone() };
        match look_up(here, partition, (&part, &paid), deadline).await {
            Ok(Some(found)) => command.found(&part, found),
            Ok(None) => return (items::read(here, AtLeaders(command)).await, Keep::BRIEFLY),
            Err(error) => return (command.give_up(error), Keep::BRIEFLY),
        }
    }
    if planted!(WatchAfterRead) {
        // Other threads run at any time, but in the simulator only while this one waits.
        here.sleep(std::time::Duration::from_millis(5)).await;
        keep = watch();
    }
    (command.reply(), keep.unwrap_or(Keep::BRIEFLY))
}

/// Adds a watch, if that is asked for and all of the place is led here.
fn watch(
    here: &impl Environment,
    mode: Mode,
    (partition, table): (PartitionId, &Arc<TableDescription>),
    place: &Place,
) -> Option<Keep> {
    let Mode::Watch(id) = mode else { return None };
    let hash = match place {
        Place::Item(location) => KeyHash::at(location.as_bytes()),
        Place::Range(walk) => KeyHash::at(&walk.collection()?.start),
        Place::Versioned(..) | Place::Shards(_) | Place::Changes(_) => return None,
    };
    let handle = holder(here, partition, |it| it.covers(place))?;
    let subscriber = here.shared().subscribers.reads(id, table, here.now())?;
    let leads = || handle.is_serving() && handle.vouches_for(place);
    let is_added = handle.watches().add((hash, &subscriber), here.now(), leads);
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
