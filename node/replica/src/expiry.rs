//! Items that expire, as the leader of their partition sees to it: which are due, and that none is missed.
//!
//! Every write of an item writes its entry in the order of expiry with it ([`stator_operation::expire_item`]). Items that were there
//! before the partition knew that items expire have none: a pass over all items makes them up. It goes on where it was, under any
//! leader, and what it does may be done twice, because entries are hints.

mod due;

use std::ops::Bound;

use bytes::Bytes;
use stator_model::{
    DescriptionVersion, Expiry, KeyRange, Location, TableDescription, TabletId, planted,
};
use stator_store::keys::{self, Key};
use stator_store::state::PartitionState;
use stator_store::{Engine, Error, Pass, ReadView, StoredItem, Value};

pub use self::due::{Due, Position, due};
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

/// Where the removal of entries goes on after TTL was switched off. Only in memory: a new leader starts at the front once.
#[derive(Default)]
pub(crate) struct Removal {
    /// The version that switched it off. No entry is written until it is switched on again, which makes another version.
    since: Option<DescriptionVersion>,
    /// The partition has no entry before this key.
    first: Bytes,
}

/// A step of the pass.
pub struct Step {
    /// What it writes.
    pub upkeep: Upkeep,
    /// The items that it has read; none if entries are removed.
    pub read: ItemsRead,
}

/// Items that a backfill has read.
#[derive(Debug, Default)]
pub struct ItemsRead {
    /// All of them.
    pub count: usize,
    /// The entries of those that say when they expire.
    pub entries: Vec<(Expiry, Location)>,
}

/// The effect that an item has this entry, or has not.
pub(crate) fn entry(expiry: Expiry, location: &Location, is_there: bool) -> Effect {
    let value = is_there.then_some(Bytes::from_static(ENTRY));
    Effect { key: keys::expiry_key(expiry, location).into(), value }
}

/// How far the last pass of a partition is.
///
/// # Errors
/// If the store fails, or holds what it should not.
pub fn backfill(engine: &dyn Engine, handle: &ReplicaHandle) -> Result<Option<Pass>, Error> {
    let value = engine.get(handle.tablet(), &keys::job_key(handle.partition(), JOB))?;
    Ok(value.map(|value| Pass::decode(&value)).transpose()?)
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
) -> Result<Option<Step>, Error> {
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
    let mut read = ItemsRead::default();
    let (mut effects, next) = match table.expiry_attribute() {
        Some(attribute) => missing(&*view, tablet, (&from, &state), (attribute, most), &mut read)?,
        None => {
            let mut removal = handle.expiry_removal();
            if removal.since.replace(time_to_live.since) != Some(time_to_live.since) {
                removal.first = Bytes::copy_from_slice(&keys::expiry_bound(Expiry(0)));
            }
            left(&*view, tablet, &state, &mut removal.first, most)?
        }
    };
    let next = next.filter(|_| !planted!(PassCutShort));
    let value = Pass { version: time_to_live.since, next }.encode();
    effects.push(Effect { key: key.into(), value: Some(value) });
    let upkeep = Upkeep::new(partition, state.description_version, found, effects);
    Ok(Some(Step { upkeep, read }))
}

/// The entries of items from a location on, and how far that goes.
fn missing(
    view: &dyn ReadView,
    tablet: TabletId,
    (from, state): (&[u8], &PartitionState),
    (attribute, most): (&str, usize),
    read: &mut ItemsRead,
) -> Result<(Vec<Effect>, Option<Bytes>), Error> {
    // A pass that a parent began may not have come to this range yet.
    let (start, end) = keys::item_bounds(&state.range);
    let start = start.max(keys::item_bound(from));
    let items = view.scan(tablet, Bound::Included(&start), Bound::Excluded(&end));
    let (mut effects, mut bytes, mut written) = (Vec::new(), 0, 0);
    for item in items {
        let (key, value) = item?;
        let Key::Item(location) = Key::parse(&key)? else { continue };
        if read.count == most || bytes > LOOKED_AT || written >= STEP_BYTES {
            return Ok((effects, Some(Bytes::copy_from_slice(location.as_bytes()))));
        }
        bytes += value.len();
        read.count += 1;
        let expiry = Expiry::of(&StoredItem::decode(tablet, &key, value)?, attribute);
        let entry = expiry.map(|expiry| entry(expiry, &location, true));
        written += entry.as_ref().map_or(0, Effect::bytes);
        effects.extend(entry);
        read.entries.extend(expiry.map(|expiry| (expiry, location)));
    }
    Ok((effects, None))
}

/// Entries that are of no use any more go, and whether there are more. `first` moves to the first of them and no further, for
/// the step may be lost.
fn left(
    view: &dyn ReadView,
    tablet: TabletId,
    state: &PartitionState,
    first: &mut Bytes,
    most: usize,
) -> Result<(Vec<Effect>, Option<Bytes>), Error> {
    let entries = view.scan(tablet, Bound::Included(first), Bound::Excluded(&keys::expiry_end()));
    let (mut effects, mut written) = (Vec::new(), 0);
    for found in own(entries, state.range.clone()) {
        let (expiry, location) = found?;
        if effects.len() == most || written >= STEP_BYTES {
            return Ok((effects, Some(state.range.start.clone())));
        }
        let entry = entry(expiry, &location, false);
        if effects.is_empty() {
            first.clone_from(&entry.key);
        }
        written += entry.bytes();
        effects.push(entry);
    }
    Ok((effects, None))
}

fn parse(key: &[u8]) -> Result<(Expiry, Location), Error> {
    keys::expiry_entry(key).map_err(Error::from)
}
