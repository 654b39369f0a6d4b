//! Snapshots between nodes: a replica's tablet as it is at one moment, for a replica that is too far behind to be
//! sent entries, or has nothing.
//!
//! ```text
//!  leader: Output::snapshots ──► SnapshotOrder::send ──pieces──► SnapshotInbox::take ──► Event::Snapshot
//!          Event::SnapshotSent ◄──┘                              (a tablet of its own, synced at the end)
//! ```
//!
//! This code reads and writes stores, so it does not belong to the core: both ends run on threads that may wait.
//! A snapshot is read from one view, so that the partition's state in it says exactly which entries it holds.
//! It is received into a fresh tablet that nothing reads; the core gets it when all of it is synced, and
//! decides whether it becomes the replica's. A stream that breaks off, or a crash of either end, leaves a
//! tablet that nothing needs: it is dropped when the next stream begins, or at the next start.
//!
//! A snapshot of one piece is committed like any batch; a longer one is ingested, which writes it only once. Pieces may be
//! lost, never reordered: one that does not follow the piece before ends its stream, and the leader begins another.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::{BufMut, Bytes, BytesMut};
use prost::Message;
use stator_model::{
    KeyRange, LogIndex, NodeId, PartitionId, ReplicaId, StartNumber, TabletId, planted,
};
use stator_store::state::PartitionState;
use stator_store::{Batch, Engine, Ingestion, KEYSPACES, keys, own_entries};

use crate::event::{Event, ReceivedSnapshot};
use crate::group::Restored;
use crate::handle::ReplicaHandle;
use crate::patch::Patch;
use crate::start::load_catalog;
use crate::undecodable;

const VERSION: u8 = 1;
/// How much a piece of a snapshot weighs between nodes: see [`SnapshotOrder::send`].
pub const PIECE_BYTES: usize = 1 << 20;
/// Snapshots that are received at one time, at most. If one more comes, the one with the longest pause is given up.
const STREAMS: usize = 64;
/// Tablets of snapshots are numbered from here on, those of the core from 0, so that the two never choose the same.
const FIRST_TABLET: u32 = 1 << 31;

/// The receiver and the sender of a snapshot, and the sender's term.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Address {
    pub(crate) to: ReplicaId,
    pub(crate) from: ReplicaId,
    pub(crate) term: u64,
}

/// A follower needs a snapshot.
pub struct SnapshotOrder {
    pub(crate) node: NodeId,
    pub(crate) address: Address,
    pub(crate) handle: Arc<ReplicaHandle>,
    pub(crate) cause: SnapshotCause,
    /// What a last copy sends in place of its tablet.
    pub(crate) patch: Option<Arc<Patch>>,
}

/// Why a follower needs a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SnapshotCause {
    /// It is new, or the log no longer has the entries that it lacks.
    CatchUp,
    /// It is damaged, or moves to another keyspace.
    Rebuild,
}

impl SnapshotCause {
    /// All of them.
    pub const ALL: [Self; 2] = [Self::CatchUp, Self::Rebuild];

    /// Its name in metrics and in the log.
    pub const fn name(self) -> &'static str {
        match self {
            Self::CatchUp => "catch-up",
            Self::Rebuild => "rebuild",
        }
    }
}

#[derive(Clone, PartialEq, Message)]
struct Piece {
    #[prost(uint64, tag = "1")]
    group: u64,
    #[prost(uint64, tag = "2")]
    to: u64,
    #[prost(uint64, tag = "3")]
    from: u64,
    #[prost(uint64, tag = "4")]
    term: u64,
    /// Up to which entry the snapshot goes: another one is another stream.
    #[prost(uint64, tag = "5")]
    index: u64,
    /// Counted from 0.
    #[prost(uint64, tag = "6")]
    number: u64,
    #[prost(bool, tag = "7")]
    is_last: bool,
    #[prost(message, repeated, tag = "8")]
    entries: Vec<Pair>,
}

#[derive(Clone, PartialEq, Eq, Message)]
struct Pair {
    #[prost(bytes = "bytes", tag = "1")]
    key: Bytes,
    #[prost(bytes = "bytes", tag = "2")]
    value: Bytes,
}

impl SnapshotOrder {
    /// The node that needs it.
    pub fn node(&self) -> NodeId {
        self.node
    }

    /// The partition.
    pub fn partition(&self) -> PartitionId {
        self.handle.partition()
    }

    /// The term of the leader that sends it.
    pub const fn term(&self) -> u64 {
        self.address.term
    }

    /// Why it is needed.
    pub const fn cause(&self) -> SnapshotCause {
        self.cause
    }

    /// Reads what the replica's tablet holds of its partition and hands it out in pieces, each a message for the node. A piece is closed once it weighs
    /// `piece_bytes`; one entry may exceed that. `put` waits until there is room for it, and returns whether to go on.
    /// Returns whether all of it was put.
    ///
    /// # Errors
    /// If the store fails.
    pub fn send(
        &self,
        engine: &dyn Engine,
        piece_bytes: usize,
        put: impl FnMut(Bytes) -> bool,
    ) -> Result<bool, stator_store::Error> {
        if let Some(patch) = &self.patch {
            return Ok(self.send_patch(patch, piece_bytes, put));
        }
        let tablet = self.handle.tablet();
        let view = engine.long_view(tablet)?;
        // IMPORTANT: after the view was taken. A tablet is dropped once its replica has ended, in parts.
        if self.handle.has_ended() || self.handle.must_yield() {
            return Ok(false);
        }
        let Some(state) = view.get(tablet, &keys::state_key(self.partition()))? else {
            return Ok(false);
        };
        let state = PartitionState::decode(&state)?;
        let range = if planted!(SiblingInSnapshot) { KeyRange::ALL } else { state.range };
        let mut pieces = self.pieces(state.applied, piece_bytes, put);
        for entry in own_entries(&*view, tablet, (self.partition(), &range), &[]) {
            let (key, value) = undecodable::checked(&self.handle, entry)?;
            if !pieces.add(key, Bytes::copy_from_slice(&value)) {
                return Ok(false);
            }
        }
        Ok(pieces.finish())
    }

    fn send_patch(
        &self,
        patch: &Patch,
        piece_bytes: usize,
        put: impl FnMut(Bytes) -> bool,
    ) -> bool {
        let (mut pieces, mut next) =
            (self.pieces(patch.index(), piece_bytes, put), Some(Vec::new()));
        let send = || {
            while let Some(from) = next {
                let stretch = patch.read(&self.handle, &from)?;
                next = stretch.next();
                stretch
                    .entries
                    .into_iter()
                    .all(|(key, value)| pieces.add(key, value))
                    .then_some(())?;
            }
            pieces.finish().then_some(())
        };
        let is_whole = send().is_some();
        // More may be damaged by now. And a follower that has to catch up once more needs a later state.
        if !is_whole || self.cause == SnapshotCause::CatchUp {
            self.handle.want_newer_patch();
        }
        is_whole
    }

    fn pieces<F>(&self, index: LogIndex, most: usize, put: F) -> Pieces<F> {
        let Address { to, from, term } = self.address;
        let (group, to, from, index) = (self.partition().get(), to.get(), from.get(), index.get());
        Pieces {
            piece: Piece { group, to, from, term, index, ..Piece::default() },
            weight: 0,
            most,
            put,
        }
    }

    /// The event for the core once all was sent, or not all.
    pub fn sent(&self, whole: bool) -> Event {
        Event::SnapshotSent { partition: self.partition(), to: self.address.to, whole }
    }
}

/// A snapshot that is being sent. Each call returns whether to go on.
struct Pieces<F> {
    piece: Piece,
    weight: usize,
    most: usize,
    put: F,
}

impl<F: FnMut(Bytes) -> bool> Pieces<F> {
    fn add(&mut self, key: Bytes, value: Bytes) -> bool {
        if self.weight >= self.most {
            if !(self.put)(self.piece.seal()) {
                return false;
            }
            (self.weight, self.piece.number) = (0, self.piece.number + 1);
            self.piece.entries.clear();
        }
        self.weight += key.len() + value.len() + 16;
        self.piece.entries.push(Pair { key, value });
        true
    }

    fn finish(mut self) -> bool {
        self.piece.is_last = true;
        (self.put)(self.piece.seal())
    }
}

impl Piece {
    fn seal(&self) -> Bytes {
        let mut bytes = BytesMut::with_capacity(1 + self.encoded_len());
        bytes.put_u8(VERSION);
        self.encode(&mut bytes).expect("BytesMut grows");
        bytes.freeze()
    }

    fn open(bytes: &Bytes) -> Result<Self, PieceError> {
        match bytes.first() {
            None => Err(PieceError::Empty),
            Some(&VERSION) => Ok(Self::decode(bytes.slice(1..))?),
            Some(&version) => Err(PieceError::Version { version }),
        }
    }
}

/// A piece that cannot be taken.
#[derive(Debug, thiserror::Error)]
pub enum PieceError {
    /// No bytes at all.
    #[error("a piece of a snapshot is empty")]
    Empty,
    /// Written by a later program.
    #[error("a piece of a snapshot has the unknown version {version}")]
    Version {
        /// The version byte.
        version: u8,
    },
    /// The protobuf does not decode.
    #[error("a piece of a snapshot does not decode")]
    Malformed(#[from] prost::DecodeError),
    /// Its entries do not follow those before.
    #[error("the entries of a snapshot are not in order")]
    Unsorted,
    /// The snapshot is whole and holds no state of its partition, or no readable one.
    #[error("a snapshot of {partition} says nothing of its partition")]
    Stateless {
        /// The partition.
        partition: PartitionId,
    },
    /// It holds a catalog that is none.
    #[error("a snapshot of the catalog holds none")]
    Catalog(#[source] Box<crate::StartError>),
    /// This node's store failed.
    #[error("a snapshot cannot be stored")]
    Store(#[from] stator_store::Error),
}

type OnNewTablet = Box<dyn Fn(PartitionId, TabletId) + Send>;

/// Snapshots that come in. One per node, owned by a thread that may wait for the store.
pub struct SnapshotInbox {
    on_new_tablet: OnNewTablet,
    engine: Arc<dyn Engine>,
    start: StartNumber,
    minted: u32,
    /// By sender and group.
    streams: BTreeMap<(NodeId, u64), Stream>,
    /// Tablets that are of no use any more.
    unused: Vec<TabletId>,
    /// Counts pieces: which sender sent last.
    received: u64,
}

struct Stream {
    index: u64,
    next: u64,
    tablet: TabletId,
    ingestion: Box<dyn Ingestion>,
    received: u64,
}

impl SnapshotInbox {
    /// The inbox of a process that has started so often.
    pub fn new(engine: Arc<dyn Engine>, start: StartNumber) -> Self {
        Self {
            on_new_tablet: Box::new(|_, _| {}),
            engine,
            start,
            minted: FIRST_TABLET,
            streams: BTreeMap::new(),
            unused: Vec::new(),
            received: 0,
        }
    }

    /// The same, but `call` learns of each tablet before anything is written to it.
    #[must_use]
    pub fn on_new_tablet(self, call: impl Fn(PartitionId, TabletId) + Send + 'static) -> Self {
        Self { on_new_tablet: Box::new(call), ..self }
    }

    /// Takes a piece in, if this node wants a snapshot of its partition; else what came before is given up. Returns the
    /// events for the core: tablets that are of no use any more, and a snapshot that is whole and synced.
    ///
    /// # Errors
    /// If the piece is none, or the store fails.
    pub fn take(
        &mut self,
        sender: NodeId,
        bytes: &Bytes,
        is_wanted: impl FnOnce(PartitionId) -> bool,
    ) -> Result<Vec<Event>, PieceError> {
        let piece = Piece::open(bytes)?;
        let (partition, at) = (PartitionId::new(piece.group), (sender, piece.group));
        let address = Address {
            to: ReplicaId::new(piece.to),
            from: ReplicaId::new(piece.from),
            term: piece.term,
        };
        let is_wanted = is_wanted(partition);
        if piece.number == 0 || !is_wanted {
            self.end(at)?;
        }
        let whole = match piece.number {
            _ if !is_wanted => None,
            0 => self.begin(at, piece)?,
            _ => self.go_on(at, piece)?,
        };
        let mut events = self.unused();
        if let Some(tablet) = whole {
            match self.read(sender, partition, tablet, address) {
                Ok(received) => events.push(Event::Snapshot(Box::new(received))),
                Err(error) => {
                    self.unused.push(tablet);
                    return Err(error);
                }
            }
        }
        Ok(events)
    }

    /// Takes the first piece in, and returns the tablet if it is the last one, too.
    fn begin(&mut self, at: (NodeId, u64), piece: Piece) -> Result<Option<TabletId>, PieceError> {
        let tablet = self.mint();
        (self.on_new_tablet)(PartitionId::new(piece.group), tablet);
        if piece.is_last {
            let mut batch = Batch::default();
            piece.entries.into_iter().for_each(|pair| batch.put(tablet, &pair.key, pair.value));
            self.engine.commit(batch)?;
            self.engine.persist()?;
            return Ok(Some(tablet));
        }
        self.make_room()?;
        let ingestion = Arc::clone(&self.engine).ingest(tablet)?;
        self.streams
            .insert(at, Stream { index: piece.index, next: 0, tablet, ingestion, received: 0 });
        self.go_on(at, piece)
    }

    /// Takes a piece in that follows others, and returns the tablet if it is the last one.
    fn go_on(&mut self, at: (NodeId, u64), piece: Piece) -> Result<Option<TabletId>, PieceError> {
        let Some(stream) = self.streams.get_mut(&at) else { return Ok(None) };
        if (stream.index, stream.next) != (piece.index, piece.number) {
            // Something was lost in between.
            self.end(at)?;
            return Ok(None);
        }
        self.received += 1;
        (stream.next, stream.received) = (piece.number + 1, self.received);
        let mut entries = piece.entries.into_iter();
        if let Err(error) =
            entries.try_for_each(|it| stream.ingestion.put(&it.key, it.value.into()))
        {
            self.end(at)?;
            let is_theirs = matches!(error, stator_store::Error::Unsorted { .. });
            return Err(if is_theirs { PieceError::Unsorted } else { error.into() });
        }
        if !piece.is_last {
            return Ok(None);
        }
        let Some(Stream { tablet, ingestion, .. }) = self.streams.remove(&at) else {
            return Ok(None);
        };
        ingestion.finish()?;
        Ok(Some(tablet))
    }

    fn unused(&mut self) -> Vec<Event> {
        self.unused.drain(..).map(Event::Unused).collect()
    }

    /// All of a snapshot is here and durable: reads what the core must know of it.
    fn read(
        &self,
        sender: NodeId,
        partition: PartitionId,
        tablet: TabletId,
        address: Address,
    ) -> Result<ReceivedSnapshot, PieceError> {
        let state = self.engine.get(tablet, &keys::state_key(partition))?;
        let state = state.and_then(|state| PartitionState::decode(&state).ok());
        let mut state = Box::new(state.ok_or(PieceError::Stateless { partition })?);
        if planted!(SnapshotLacksNewest) {
            state.applied = state.applied.next();
        }
        let catalog = (partition == PartitionId::CATALOG)
            .then(|| load_catalog(&*self.engine, tablet).map(Box::new))
            .transpose()
            .map_err(|error| PieceError::Catalog(Box::new(error)))?;
        Ok(ReceivedSnapshot {
            sender,
            partition,
            address,
            restored: Restored { tablet, state, catalog },
        })
    }

    /// Lets go of the stream that was silent for longest, if there are too many.
    fn make_room(&mut self) -> Result<(), stator_store::Error> {
        if self.streams.len() >= STREAMS
            && let Some(at) =
                self.streams.iter().min_by_key(|(_, it)| it.received).map(|(at, _)| *at)
        {
            self.end(at)?;
        }
        Ok(())
    }

    /// A stream is over before its end.
    fn end(&mut self, at: (NodeId, u64)) -> Result<(), stator_store::Error> {
        if let Some(stream) = self.streams.remove(&at) {
            self.unused.push(stream.tablet);
            stream.ingestion.finish()?;
        }
        Ok(())
    }

    /// In the next keyspace that is no larger than the mean, and has no damaged file to block its merges.
    fn mint(&mut self) -> TabletId {
        let (files, damaged) = (self.engine.table_files(), self.engine.damaged_files());
        let mean = files.iter().map(|file| file.bytes).sum::<u64>() / u64::from(KEYSPACES);
        let is_fit = |tablet: &TabletId| {
            let own = files.iter().filter(|file| file.keyspace == tablet.keyspace);
            own.map(|file| file.bytes).sum::<u64>() <= mean
                && damaged.iter().all(|file| file.keyspace != tablet.keyspace)
        };
        let fit = (0..KEYSPACES).map(|_| self.next_tablet()).find(is_fit);
        fit.unwrap_or_else(|| self.next_tablet())
    }

    fn next_tablet(&mut self) -> TabletId {
        let counter = self.minted;
        self.minted = counter.checked_add(1).expect("no process receives 2^31 snapshots");
        let [.., low] = counter.to_be_bytes();
        let prefix = u64::from(self.start.0) << 32 | u64::from(counter);
        TabletId { keyspace: low % KEYSPACES, prefix }
    }
}
