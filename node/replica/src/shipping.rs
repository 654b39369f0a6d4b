//! What a partition of a global table ships to another member: its own writes from the change log, and a copy of what was there before.
//!
//! The copy is a pass over the items, then over the tombstones. The log is followed meanwhile, from where the pass began. No order
//! matters, for the other side goes by stamps. A child goes on with the [`Position`] of its parent, whose log has all that was written
//! before the split.

use std::ops::Bound;

use bytes::Bytes;
use stator_model::binary::BinaryItem;
use stator_model::{
    ItemView, KeyRange, LastWrite, Phase, RegionId, Replication, Stamp, TableDescription,
    Timestamp, planted,
};
use stator_store::keys::{self, Key};
use stator_store::state::PartitionState;
use stator_store::{ChangeRecord, Engine, Error, ReadView, StoredItem, Tombstone, Value};

use crate::ReplicaHandle;
use crate::changes::read_state;
use crate::recover::leaps;
use crate::trim::deleted_until;

mod position;

pub use self::position::Position;
pub(crate) use self::position::noted_by_all;

/// Bytes that one batch reads of the log, and again of the items, about.
const BYTES: usize = 256 << 10;
/// Bytes of the log that are counted at one time, about.
const COUNTED: usize = 4 << 20;

/// A write on its way to another member.
pub struct Shipped {
    /// The item; for a delete, its key at least.
    pub item: BinaryItem,
    /// Its stamp, as the others know it.
    pub write: LastWrite,
}

/// What is shipped in one go.
pub struct Batch {
    /// The writes; none if only those of other regions were read.
    pub writes: Vec<Shipped>,
    /// When the first of them was written that is from the log.
    pub oldest: Option<Timestamp>,
    /// Bytes of the records of those.
    pub log_bytes: u64,
    /// How far the partition is once they have arrived.
    pub position: Position,
}

/// Why a partition does not go on from a position.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stop {
    /// Records are deleted that the member lacks: it needs a new copy.
    Gap,
    /// The partition was recovered without a majority. It may lack writes that the others take for delivered.
    WritesLost,
}

/// A partition of a global table at one moment. It pins memory and files of the store: not to be kept while anything is waited for.
pub struct Source<'a> {
    view: Box<dyn ReadView>,
    handle: &'a ReplicaHandle,
    table: &'a TableDescription,
    members: &'a Replication,
    state: PartitionState,
    /// The view has every write that is stamped up to then.
    closed: Timestamp,
}

impl<'a> Source<'a> {
    /// `None` unless the partition runs under this description, and all its writes are above the floor from now on.
    ///
    /// # Errors
    /// If the store fails, or holds what it should not.
    pub fn of(
        engine: &dyn Engine,
        handle: &'a ReplicaHandle,
        table: &'a TableDescription,
    ) -> Result<Option<Self>, Error> {
        let Some(members) = table.global() else { return Ok(None) };
        let (closed, view) = (handle.closed(), engine.snapshot()?);
        let state = read_state(&*view, handle.partition(), handle.tablet())?;
        // IMPORTANT: under a version that this node does not know yet, items may be stamped by members that it does not know.
        let is_ready = state.description_version == table.version && closed >= members.floor;
        Ok(is_ready.then_some(Self { view, handle, table, members, state, closed }))
    }

    /// What the partition holds.
    pub const fn range(&self) -> &KeyRange {
        &self.state.range
    }

    /// No write has a later timestamp.
    pub const fn highest(&self) -> Timestamp {
        self.state.highest
    }

    /// How far shipping to a member is, as that was noted last.
    ///
    /// # Errors
    /// If the store fails, or holds what it should not.
    pub fn noted(&self, peer: RegionId) -> Result<Option<Position>, Error> {
        position::noted(&*self.view, self.handle, peer)
    }

    /// Where shipping to a member goes on: at the note, or at the start of a copy that is new.
    ///
    /// # Errors
    /// If the store fails, or holds what it should not.
    pub fn resume(&self, peer: RegionId, copy: u32) -> Result<Position, Error> {
        let noted = self.noted(peer)?;
        let line = noted.as_ref().map_or(leaps(self.state.applied), |noted| noted.line);
        let (until, pass) = (self.state.highest, Some(Bytes::new()));
        let first = Position { copy, until, closed: Timestamp::ZERO, pass, line };
        Ok(noted.filter(|noted| noted.copy == copy).unwrap_or(first))
    }

    /// What comes after a position: so many writes of the log at most, and as many of the copy.
    ///
    /// # Errors
    /// If the store fails, or holds what it should not.
    pub fn next(
        &self,
        peer: RegionId,
        position: &Position,
        most: usize,
    ) -> Result<Result<Batch, Stop>, Error> {
        if leaps(self.state.applied) != position.line {
            return Ok(Err(Stop::WritesLost));
        }
        if deleted_until(&*self.view, self.handle)? > position.until {
            return Ok(Err(Stop::Gap));
        }
        let position = position.clone();
        let mut batch = Batch { writes: Vec::new(), oldest: None, log_bytes: 0, position };
        self.add_log(&mut batch, most)?;
        if let Some(from) = batch.position.pass.take() {
            batch.position.pass = self.add_copy(&mut batch.writes, peer, &from, most)?;
        }
        Ok(Ok(batch))
    }

    /// The bytes of some own writes after a moment, and up to when that goes.
    ///
    /// # Errors
    /// If the store fails, or holds what it should not.
    pub fn count(&self, after: Timestamp) -> Result<(u64, Timestamp), Error> {
        let (mut own, mut looked_at) = (0, 0);
        for record in self.log(after) {
            let (at, value) = record?;
            let is_own = ChangeRecord::decode(&value)?.regions.origin == RegionId::HERE;
            own += if is_own { value.len() as u64 } else { 0 };
            looked_at += value.len();
            if looked_at >= COUNTED {
                return Ok((own, at));
            }
        }
        Ok((own, self.state.highest.max(after)))
    }

    fn log(&self, after: Timestamp) -> impl Iterator<Item = Result<(Timestamp, Value), Error>> {
        let key = |at| keys::change_key(self.handle.partition(), at);
        let (from, end) = (key(after), key(self.state.highest.max(after)));
        let all =
            self.view.scan(self.handle.tablet(), Bound::Excluded(&from), Bound::Included(&end));
        all.map(|record| record.and_then(|(key, value)| Ok((keys::timestamp_in(&key)?, value))))
    }

    fn add_log(&self, batch: &mut Batch, most: usize) -> Result<(), Error> {
        let (mut until, mut closed, mut bytes) = (self.state.highest, self.closed, 0);
        for record in self.log(batch.position.until) {
            let (at, value) = record?;
            let ChangeRecord { regions, transactions, old, new, .. } =
                ChangeRecord::decode(&value)?;
            if regions.origin == RegionId::HERE || planted!(ShippedBack) {
                let own = Stamp::here(transactions.commit.map_or(at, |commit| commit.at));
                let stamp = self.members.counted(regions.expired.unwrap_or(own));
                let write = LastWrite { stamp, is_delete: new.is_none() };
                batch.writes.extend(new.or(old).map(|item| Shipped { item, write }));
                batch.oldest.get_or_insert(at);
                batch.log_bytes += value.len() as u64;
            }
            bytes += value.len();
            if batch.writes.len() >= most || bytes >= BYTES {
                // No later record is stamped before this one, or before an intent that was open then.
                let before = |intent: Timestamp| Timestamp::from_bits(intent.bits() - 1);
                (until, closed) = (at, transactions.oldest_intent.map_or(at, before).min(at));
                break;
            }
        }
        let position = &mut batch.position;
        (position.until, position.closed) =
            (position.until.max(until), position.closed.max(closed));
        Ok(())
    }

    /// Adds items and tombstones from a key on. Returns the key with which the pass goes on, if any is left.
    fn add_copy(
        &self,
        writes: &mut Vec<Shipped>,
        peer: RegionId,
        from: &[u8],
        most: usize,
    ) -> Result<Option<Bytes>, Error> {
        // A member that has had a copy from all has everything up to the horizon.
        let has_had_all = self.members.member(peer).is_some_and(|it| it.phase == Phase::Active);
        let known = has_had_all.then_some(self.members.horizon);
        let (mut count, mut bytes) = (0, 0);
        for (start, end) in [keys::item_bounds(self.range()), keys::tombstone_bounds(self.range())]
        {
            let start = Bound::Included(start.as_slice().max(from).min(&end));
            for entry in self.view.scan(self.handle.tablet(), start, Bound::Excluded(&end)) {
                let (key, value) = entry?;
                if count >= most || bytes >= BYTES {
                    return Ok(Some(key));
                }
                bytes += key.len() + value.len();
                let shipped = self.copied(&key, value)?.filter(|Shipped { write, .. }| {
                    write.is_delete || known.is_none_or(|known| write.stamp.at > known)
                });
                count += usize::from(shipped.is_some());
                writes.extend(shipped);
            }
        }
        Ok(None)
    }

    /// What a copy has of an item or a tombstone. An item that another member wrote is in the copy of that member, unless it is gone.
    fn copied(&self, key: &[u8], value: Value) -> Result<Option<Shipped>, Error> {
        let shipped = |item: &dyn ItemView, stamp, is_delete| {
            let write = LastWrite { stamp: self.members.counted(stamp), is_delete };
            Shipped { item: BinaryItem::of(item), write }
        };
        if let Key::Tombstone(location) = Key::parse(key)? {
            let (key, stamp) =
                (self.table.key_schema.key_at(&location), Tombstone::decode(&value)?.stamp);
            return Ok(key.map(|key| shipped(&key, stamp, true)));
        }
        let item = StoredItem::decode(self.handle.tablet(), key, value)?;
        let stamp = item.header().stamp();
        let is_others = self.members.peers().any(|(id, ..)| id == stamp.region);
        Ok((!is_others).then(|| shipped(&item, stamp, false)))
    }
}
