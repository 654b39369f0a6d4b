//! Items that expire, as the leader of their partition sees to it: which are due, and that none is missed.
//!
//! Every write of an item writes its entry in the order of expiry with it ([`stator_operation::expire_item`]). Items that were there
//! before the partition knew that items expire have none: a pass over all items makes them up. It goes on where it was, under any
//! leader, and what it does may be done twice, because entries are hints.

use std::ops::Bound;
use std::sync::Arc;

use bytes::Bytes;
use stator_model::{Expiry, KeyRange, Location, TableDescription, TabletId, UnixMillis, planted};
use stator_operation::ItemCommand;
use stator_operation::expire_item::ExpireItem;
use stator_store::keys::{self, Key};
use stator_store::state::PartitionState;
use stator_store::{Engine, Error, Pass, ReadView, StoredItem, Value};

use crate::ReplicaHandle;
use crate::changes::read_state;
use crate::entry::{Effect, STEP_BYTES};
use crate::event::Upkeep;

/// The name of the pass.
const JOB: &[u8] = b"expiry";
/// What an entry is, of which the key says all there is to say: a version, as every record has one.
const ENTRY: &[u8] = &[1];
/// Bytes of items that are looked at in one step of the pass, about.
const LOOKED_AT: usize = 4 << 20;

/// Entries of siblings that one look passes, at most. They are older, and the siblings delete them.
const PASSED: usize = 4096;

/// The effect that an item has this entry, or has not.
pub(crate) fn entry(expiry: Expiry, location: &Location, is_there: bool) -> Effect {
    let value = is_there.then_some(Bytes::from_static(ENTRY));
    Effect { key: keys::expiry_key(expiry, location).into(), value }
}

/// Looks at those items of a partition that seem to have expired by `now` and not before `since`, the first ones first and at
/// most so many.
///
/// # Errors
/// If the store fails, or holds what it should not.
pub fn due(
    engine: &dyn Engine,
    handle: &ReplicaHandle,
    table: &Arc<TableDescription>,
    (since, now): (Expiry, UnixMillis),
    most: usize,
) -> Result<Vec<ItemCommand>, Error> {
    if table.expiry_attribute().is_none() {
        return Ok(Vec::new());
    }
    let view = engine.snapshot()?;
    let first = keys::expiry_bound(since.max(Expiry::first_due(now)));
    let end = keys::expiry_bound(Expiry::end_of_due(now));
    let entries = view.scan(handle.tablet(), Bound::Included(&first), Bound::Excluded(&end));
    let command =
        |(expiry, location)| ItemCommand::Expire(ExpireItem::new(table, location, expiry));
    let own = own(entries.take(most.saturating_add(PASSED)), handle.range()).take(most);
    own.map(|entry| entry.map(command)).collect()
}

/// Those of the entries that are of items in this range: partitions that were one share a tablet, and this order.
fn own(
    entries: impl Iterator<Item = Result<(Bytes, Value), Error>>,
    range: KeyRange,
) -> impl Iterator<Item = Result<(Expiry, Location), Error>> {
    let parsed = entries.map(|entry| parse(&entry?.0));
    parsed
        .filter(move |entry| entry.as_ref().map_or(true, |(_, location)| range.contains(location)))
}

/// The next step of the pass that has the order of expiry fit the table's description, over so many items or entries at most; `None` if
/// it does, or if the partition does not know of that yet.
///
/// # Errors
/// If the store fails, or holds what it should not.
pub fn next_step(
    engine: &dyn Engine,
    handle: &ReplicaHandle,
    table: &TableDescription,
    most: usize,
) -> Result<Option<Upkeep>, Error> {
    let Some(time_to_live) = &table.time_to_live else { return Ok(None) };
    let (found, view) = (handle.applied(), engine.snapshot()?);
    let (partition, tablet) = (handle.partition(), handle.tablet());
    let state = read_state(&*view, partition, tablet)?;
    // IMPORTANT: every write of an item after this was read writes its entry, too.
    if state.description_version < time_to_live.since {
        return Ok(None);
    }
    let key = keys::job_key(partition, JOB);
    let pass = view.get(tablet, &key)?.map(|value| Pass::decode(&value)).transpose()?;
    let from = match pass.filter(|pass| pass.version == time_to_live.since) {
        Some(Pass { next: None, .. }) => return Ok(None),
        Some(Pass { next: Some(next), .. }) => next,
        None => state.range.start.clone(),
    };
    let (mut effects, next) = match table.expiry_attribute() {
        Some(attribute) => missing(&*view, tablet, (&from, &state), (attribute, most))?,
        None => left(&*view, tablet, &state, most)?,
    };
    let next = next.filter(|_| !planted!(PassCutShort));
    let value = Pass { version: time_to_live.since, next }.encode();
    effects.push(Effect { key: key.into(), value: Some(value) });
    let (version, not_before) = (state.description_version, UnixMillis::default());
    Ok(Some(Upkeep { not_before, ..Upkeep::new(partition, version, found, effects) }))
}

/// The entries of items from a location on, and how far that goes.
fn missing(
    view: &dyn ReadView,
    tablet: TabletId,
    (from, state): (&[u8], &PartitionState),
    (attribute, most): (&str, usize),
) -> Result<(Vec<Effect>, Option<Bytes>), Error> {
    // A pass that a parent began may not have come to this range yet.
    let (start, end) = keys::item_bounds(&state.range);
    let start = start.max(keys::item_bound(from));
    let items = view.scan(tablet, Bound::Included(&start), Bound::Excluded(&end));
    let (mut effects, mut bytes, mut written) = (Vec::new(), 0, 0);
    for (count, item) in items.enumerate() {
        let (key, value) = item?;
        let Key::Item(location) = Key::parse(&key)? else { continue };
        if count == most || bytes > LOOKED_AT || written >= STEP_BYTES {
            return Ok((effects, Some(Bytes::copy_from_slice(location.as_bytes()))));
        }
        bytes += value.len();
        let expiry = Expiry::of(&StoredItem::decode(tablet, &key, value)?, attribute);
        let entry = expiry.map(|expiry| entry(expiry, &location, true));
        written += entry.as_ref().map_or(0, Effect::bytes);
        effects.extend(entry);
    }
    Ok((effects, None))
}

/// Entries that are of no use any more go, and whether there are more.
fn left(
    view: &dyn ReadView,
    tablet: TabletId,
    state: &PartitionState,
    most: usize,
) -> Result<(Vec<Effect>, Option<Bytes>), Error> {
    let (first, end) = (keys::expiry_bound(Expiry(0)), keys::expiry_end());
    let entries = view.scan(tablet, Bound::Included(&first), Bound::Excluded(&end));
    let (mut effects, mut written) = (Vec::new(), 0);
    for found in own(entries, state.range.clone()) {
        let (expiry, location) = found?;
        if effects.len() == most || written >= STEP_BYTES {
            return Ok((effects, Some(state.range.start.clone())));
        }
        let entry = entry(expiry, &location, false);
        written += entry.bytes();
        effects.push(entry);
    }
    Ok((effects, None))
}

fn parse(key: &[u8]) -> Result<(Expiry, Location), Error> {
    keys::expiry_entry(key).map_err(Error::from)
}
