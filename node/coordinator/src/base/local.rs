//! What the replicas of this node do: carry a command out, look something up, prove that they lead.

use std::sync::Arc;
use std::time::Duration;

use stator_capacity::Touched;
use stator_model::{Access, ItemSize, KeyHash, LogIndex, PartitionId, UnixMillis, planted};
use stator_operation::read::{Part, PartContent, Place};
use stator_operation::transaction::Admission;
use stator_operation::{CapacityUnits, ItemCommand};
use stator_protocol::{ApiError, ErrorCode};
use stator_replica::{
    Answer, Event, NotDone, ProofRequest, Published, ReadPoint, ReplicaHandle, WriteRequest,
    prefetch, read, undecodable,
};
use stator_route::Attempt;
use stator_store::Error;
use tokio::sync::oneshot;

use crate::base::attempts::{self, Waiting};
use crate::base::known::oldest;
use crate::base::{damage, quorum_has_room, room_or_handover};
use crate::{Environment, Observation, loads, throughput, within};

const LEADERSHIP_LOST: &str = "the leader lost its leadership";

/// The replica of a partition here.
pub fn replica(env: &impl Environment, partition: PartitionId) -> Option<Arc<ReplicaHandle>> {
    env.view(|view| view.replicas.get(&partition).cloned())
}

/// The replica here that has what the catalog shows in a partition: its own or, once it is split, that of its planned child. So requests do not
/// wait for the catalog to learn of a split.
pub(crate) fn holder(
    env: &impl Environment,
    partition: PartitionId,
    holds: impl Fn(&ReplicaHandle) -> bool,
) -> Option<Arc<ReplicaHandle>> {
    env.view(|view| {
        let holding = |id| view.replicas.get(&id).filter(|handle| holds(handle)).cloned();
        holding(partition)
            .or_else(|| holding(view.catalog.partition(partition)?.split.as_ref()?.child))
    })
}

/// Hands a command to the replica here, and again as long as it waits for a transaction that holds its item.
///
/// # Errors
/// If it is throttled, there is no room for more data, the item cannot be read, or the transaction does not end in time.
pub(crate) async fn submit(
    env: &impl Environment,
    partition: PartitionId,
    mut command: Box<ItemCommand>,
    deadline: Duration,
) -> Result<Attempt, ApiError> {
    let Some(handle) = holder(env, partition, |it| it.contains(command.location())) else {
        return Ok(Attempt::NotLeader(command, None));
    };
    let in_doubt = |why| {
        env.note(Observation::WriteInDoubt { partition: Some(partition), leader: env.id(), why });
        Attempt::Unknown
    };
    let mut waiting = None;
    loop {
        return Ok(match ask_core(env, &handle, command, deadline).await? {
            Some(Answer::Done(reply)) => Attempt::Done(reply),
            Some(Answer::Held(intent, held)) => {
                let waiting = waiting.get_or_insert_with(|| Waiting::begin(env, deadline));
                waiting.wait(env, &held, &intent).await?;
                command = held;
                continue;
            }
            Some(Answer::NotDone(reason, Some(command))) => match reason {
                NotDone::PrefetchTooOld => Attempt::ReadAgain(command),
                NotDone::Stale => Attempt::TableChanged(command),
                NotDone::Throttled => Attempt::Throttled(command),
                NotDone::NotHere => Attempt::NotLeader(command, None),
                NotDone::NotLeader(hint) => Attempt::NotLeader(command, hint),
                NotDone::Busy => Attempt::WaitAndRetry(command),
                NotDone::Unknown => in_doubt(LEADERSHIP_LOST),
            },
            Some(Answer::NotDone(_, None)) => in_doubt(LEADERSHIP_LOST),
            None => in_doubt("it was not committed and applied in time"),
        });
    }
}

/// Has the core evaluate a command, and pays for it; `None` if there is no answer in time.
async fn ask_core(
    env: &impl Environment,
    handle: &Arc<ReplicaHandle>,
    command: Box<ItemCommand>,
    deadline: Duration,
) -> Result<Option<Answer>, ApiError> {
    let partition = handle.partition();
    let to_another = |command| {
        let leader = handle.leader().filter(|leader| *leader != env.id());
        Ok(Some(Answer::NotDone(NotDone::NotLeader(leader), Some(command))))
    };
    if handle.must_yield() {
        return to_another(command);
    }
    if command.adds_data() && handle.is_serving() && env.has_room().is_err() {
        Box::pin(room_or_handover(env, partition, deadline.saturating_sub(env.now()))).await?;
    }
    if command.adds_data() && handle.is_serving() && !quorum_has_room(env, partition) {
        return Err(ApiError::quorum_full());
    }
    // A follower only names the leader.
    let admission = command.admission().filter(|_| handle.is_serving());
    let ticket = match admission {
        Some(it) => {
            let id = (command.table(), Access::Write);
            let touched = Touched::Item(command.location().as_bytes());
            let admitted = throughput::admit(env, handle, id, it).await;
            Some(admitted.inspect_err(|_| throughput::count_throttled(env, id, touched))?)
        }
        None => None,
    };
    env.step().await;
    let applied = handle.applied();
    let mut prefetched = prefetch(env.engine(), handle, &command);
    if damage::is_met(env, handle, &prefetched) {
        return to_another(command);
    }
    if matches!(prefetched, Err(Error::Undecodable { .. })) && command.replaces_item() {
        prefetched = undecodable::prefetch(env.engine(), handle, &command, applied);
    }
    let prefetched = readable(env, partition, prefetched)?;
    env.step().await;
    let location = command.location().clone();
    let (is_prepare, is_row) =
        (matches!(*command, ItemCommand::Prepare(_)), matches!(*command, ItemCommand::Row(_)));
    let found = prefetched.item.as_ref().map_or(ItemSize(0), |item| item.size());
    if planted!(InvalidatedTooEarly) {
        handle.watches().changed([KeyHash::at(location.as_bytes())].into_iter());
    }
    let (answer, answered) = oneshot::channel();
    let request = WriteRequest {
        partition,
        command,
        prefetched,
        deadline,
        // The caller may not wait any more; a write that is proposed goes on.
        responder: Box::new(move |outcome| drop(answer.send(outcome))),
    };
    if !env.send(Event::Write(request)) {
        return Ok(None);
    }
    let mut answer = before(env, deadline, answered).await;
    // A condition that fails costs what it takes to write the item that it found.
    let refused = CapacityUnits::of_write(found, found);
    if let Some(ticket) = ticket {
        let units = units_of(answer.as_ref(), if is_prepare { refused.twice() } else { refused });
        loads::count_write(handle, &location, units);
        ticket.count(env, units, || Touched::Item(location.as_bytes()));
        ticket.pay(units);
        if let (Some(Admission::Whole), Some(Answer::Done(Err(error)))) = (admission, &mut answer) {
            error.set_unpaid_halves(units.halves());
        }
    } else if is_row {
        // It is free, and heats its partition all the same.
        loads::count_write(handle, &location, refused);
    }
    Ok(answer)
}

/// The units of a write, which takes `refused` if its condition fails.
fn units_of(answer: Option<&Answer>, refused: CapacityUnits) -> CapacityUnits {
    match answer {
        Some(Answer::Done(Ok(written))) => written.consumed().of_table(),
        Some(Answer::Done(Err(error)))
            if error.code() == ErrorCode::ConditionalCheckFailedException =>
        {
            refused
        }
        Some(Answer::Done(Err(_)) | Answer::NotDone(..) | Answer::Held(..)) | None => {
            CapacityUnits::default()
        }
    }
}

/// Reads a part from the store, and pays for it as for `paid`; `None` if the replica here may not answer.
///
/// # Errors
/// If it is throttled, or cannot be read.
pub(crate) async fn look_up(
    env: &impl Environment,
    partition: PartitionId,
    (part, paid): (&Part, &Part),
    deadline: Duration,
) -> Result<Option<PartContent>, ApiError> {
    let Some(handle) = holder(env, partition, |it| it.covers(&part.place)) else {
        return Ok(None);
    };
    if handle.must_yield() || !may_read(env, &handle, part.consistent, deadline).await {
        return Ok(None);
    }
    read_store(env, &handle, (part, paid), deadline).await
}

/// The same at a replica that has applied all that the read must see.
pub(crate) async fn read_store(
    env: &impl Environment,
    handle: &Arc<ReplicaHandle>,
    (part, paid): (&Part, &Part),
    deadline: Duration,
) -> Result<Option<PartContent>, ApiError> {
    let partition = handle.partition();
    // IMPORTANT: before the store is read.
    if handle.may_have_intents()
        && !planted!(IntentsReadLate)
        && !attempts::make_way(env, handle, part, deadline).await?
    {
        return Ok(None);
    }
    let ticket = match part.admission() {
        Some(it) => {
            let id = (part.table, Access::Read);
            let admitted = throughput::admit(env, handle, id, it).await;
            Some(
                admitted
                    .inspect_err(|_| throughput::count_throttled(env, id, touched(&part.place)))?,
            )
        }
        None => None,
    };
    env.step().await;
    let found = read(env.engine(), handle, &part.place);
    if damage::is_met(env, handle, &found) {
        return Ok(None);
    }
    let found = readable(env, partition, found)?;
    env.step().await;
    if planted!(IntentsReadLate) && handle.may_have_intents() {
        attempts::make_way(env, handle, part, deadline).await?;
        return readable(env, partition, read(env.engine(), handle, &part.place)).map(Some);
    }
    // IMPORTANT: after it was read.
    if !handle.vouches_for(&part.place) {
        return Ok(None);
    }
    if !part.consistent && !handle.is_serving() {
        env.note(Observation::ReadAtFollower);
    }
    if let Some(ticket) = ticket {
        let units = paid.units(&found);
        loads::count_read(handle, &part.place, units);
        ticket.count(env, units, || touched(&part.place));
        ticket.pay(units);
    }
    Ok(Some(found))
}

fn touched(place: &Place) -> Touched<'_> {
    match place {
        Place::Item(location) | Place::Versioned(location, _) => Touched::Item(location.as_bytes()),
        Place::Range(walk) if walk.collection().is_some() => Touched::Collection(&walk.range.start),
        Place::Range(_) | Place::Near(..) | Place::Shards(_) | Place::Changes(_) => Touched::Range,
    }
}

/// Waits until the store may be read; `false` if this replica may not answer, or not in time.
pub(crate) async fn may_read(
    env: &impl Environment,
    handle: &Arc<ReplicaHandle>,
    consistent: bool,
    deadline: Duration,
) -> bool {
    let point = match consistent {
        true => handle.read_point(|| env.now()),
        false => handle.eventual_read_point(|| env.now(), oldest(env)),
    };
    let index = match point {
        ReadPoint::NotServing => return false,
        ReadPoint::Now => return true,
        ReadPoint::At(index) => index,
        ReadPoint::Unproven => match prove(env, handle.partition(), deadline).await {
            Some(_) if !consistent => return true,
            Some(index) => index,
            None => return false,
        },
    };
    let (reached, wait) = oneshot::channel();
    // The caller may not wait any more.
    handle.when_applied(index, Box::new(move || _ = reached.send(())));
    before(env, deadline, wait).await.is_some() && handle.is_serving()
}

/// The index from which on a read may be answered; `None` if this replica does not lead, or cannot say so
/// in time.
pub(crate) async fn prove(
    env: &impl Environment,
    partition: PartitionId,
    deadline: Duration,
) -> Option<LogIndex> {
    let (proven, wait) = oneshot::channel();
    let responder = Box::new(move |result| _ = proven.send(result));
    if !env.send(Event::Prove(ProofRequest { partition, responder })) {
        return None;
    }
    before(env, deadline, wait).await?.ok()
}

/// Up to where the catalog is committed, if it is led here.
pub async fn committed(env: &impl Environment, deadline: Duration) -> Option<LogIndex> {
    let replica = replica(env, PartitionId::CATALOG)?;
    match replica.read_point(|| env.now()) {
        ReadPoint::NotServing => None,
        ReadPoint::Now => Some(replica.applied()),
        ReadPoint::At(index) => Some(index),
        ReadPoint::Unproven => prove(env, PartitionId::CATALOG, deadline).await,
    }
}

/// What was read for a client, or what the client gets if it could not be read.
fn readable<T>(
    env: &impl Environment,
    partition: PartitionId,
    read: stator_store::Result<T>,
) -> Result<T, ApiError> {
    let refusal = read.as_ref().err().and_then(|error| naming_item(env, partition, error));
    let found = env.readable(partition, "an item cannot be read", read);
    found.ok_or_else(|| refusal.unwrap_or_else(ApiError::internal))
}

/// The answer that has the key of an item which cannot be decoded: a client has no other way to learn that.
fn naming_item(env: &impl Environment, partition: PartitionId, error: &Error) -> Option<ApiError> {
    let Error::Undecodable { key, .. } = error else { return None };
    env.view(|view| {
        let table = view.catalog.table(&view.catalog.partition(partition)?.table)?;
        let location = undecodable::location(table, key).filter(|_| table.index_of.is_none())?;
        Some(ApiError::undecodable(&table.key_schema.key_at(&location)?))
    })
}

/// What is sent before the deadline; `None` if nothing is.
async fn before<T>(
    env: &impl Environment,
    deadline: Duration,
    receiver: oneshot::Receiver<T>,
) -> Option<T> {
    within(env, deadline.saturating_sub(env.now()), receiver).await?.ok()
}

/// The time by which things age that are kept for so long.
pub(crate) fn aging_time(env: &impl Environment, kept: Duration) -> UnixMillis {
    let now = env.wall();
    env.view(|view| view.catalog.aging_time(now, kept))
}

/// Whether this node leads a group, and serves it.
pub(crate) fn leads(view: &Published, partition: PartitionId) -> bool {
    view.replicas.get(&partition).is_some_and(|handle| handle.is_serving())
}
