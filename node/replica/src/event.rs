//! What goes into the core and what comes out of it.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use rpds::RedBlackTreeMapSync;
use stator_catalog::{Catalog, Command, Outcome, Refusal};
use stator_log::{Checkpoint, Record};
use stator_model::{
    DescriptionVersion, Intent, LastWrite, LogIndex, NodeId, PartitionId, ReplicaId, SharedItem,
    TableDescription, TableId, TabletId, Timestamp, UnixMillis, planted,
};
use stator_operation::{Current, EntryWrite, ItemCommand, Preview, Written};
use stator_protocol::ApiError;

use crate::apply::{Applied, ApplyTask};
use crate::clear::Clearing;
use crate::core::SharedClock;
use crate::entry::Effect;
use crate::feed::FeedRequest;
use crate::group::{LeaderChange, Refused, Restored};
use crate::handle::ReplicaHandle;
use crate::health::{DiskPace, Health};
use crate::machine::{Deferred, Fate};
use crate::message::{Envelope, PeerMessage};
use crate::proof::ProofResponder;
use crate::snapshot::{Address, SnapshotOrder};
use crate::split::SplitRequest;

/// Gives a write its answer.
pub type Responder = Box<dyn FnOnce(Answer) + Send>;
/// Gives a catalog command its answer.
pub type CatalogResponder = Box<dyn FnOnce(CatalogAnswer) + Send>;

/// The answer to a command on an item.
#[derive(Debug)]
pub enum Answer {
    /// It was evaluated, and what it did is durable and visible. A refusal that depends on the item
    /// is such an answer too.
    Done(Result<Written, ApiError>),
    /// It was not carried out, or that is unknown; the command comes back where it was not begun.
    NotDone(NotDone, Option<Box<ItemCommand>>),
    /// Nothing was done: a transaction holds the item so.
    Held(Arc<Intent>, Box<ItemCommand>),
}

/// The answer to a command on the catalog.
#[derive(Debug)]
pub enum CatalogAnswer {
    /// It was decided, and the decision is durable and visible.
    Done(Result<Outcome, Refusal>),
    /// It was not carried out, or that is unknown.
    NotDone(NotDone),
}

/// Why the node could not do its job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NotDone {
    /// Validated against a description or range that changed since: validate again. Nothing was done.
    Stale,
    /// The item was read too long ago: read it again. Nothing was done.
    PrefetchTooOld,
    /// No replica of that partition is here. Nothing was done.
    NotHere,
    /// The replica here does not lead (yet). Nothing was done. The node that does, as far as is known.
    NotLeader(Option<NodeId>),
    /// Too much is under way. Nothing was done.
    Busy,
    /// The store cannot keep up with the writes to this partition, and has not for a while. Nothing was
    /// done.
    Throttled,
    /// Leadership was lost on the way: perhaps done, perhaps not.
    Unknown,
}

/// A command on an item, for the partition that holds it.
pub struct WriteRequest {
    /// The partition that the router found.
    pub partition: PartitionId,
    /// The validated command.
    pub command: Box<ItemCommand>,
    /// The item as read on the way here.
    pub prefetched: Prefetched,
    /// From then on it is not proposed: its client may have sent later writes.
    pub deadline: Duration,
    /// Where the answer goes.
    pub responder: Responder,
}

impl WriteRequest {
    /// Gives the command back: it was not begun.
    pub(crate) fn refuse(self, reason: NotDone) {
        if planted!(ConditionReadAtFollower) && matches!(reason, NotDone::NotLeader(_)) {
            let found = Current { item: self.prefetched.item.clone(), ..Current::default() };
            let evaluation = self.command.evaluate(found);
            if evaluation.write.is_none() {
                return (self.responder)(Answer::Done(evaluation.reply));
            }
        }
        (self.responder)(Answer::NotDone(reason, Some(self.command)));
    }
}

/// An item read ahead of its command.
#[derive(Clone)]
pub struct Prefetched {
    /// What the partition's applied index was before the item was read.
    pub applied: LogIndex,
    /// The item.
    pub item: Option<SharedItem>,
    /// The last write of its key, if the command asks for that.
    pub last_write: Option<LastWrite>,
    /// What was evaluated of the command against it.
    pub preview: Option<Box<Preview>>,
    /// Bytes of the item's collection; 0 where nothing asks for them.
    pub collection_bytes: u64,
    /// If the command replaces an item that cannot be decoded, the deletions of its entries in local indexes.
    pub undecodable: Option<Box<[EntryWrite]>>,
}

/// Changes of a partition's own records: those that no command reads.
///
/// They follow from what was read in the store some time before they are made. So they must still be right then.
#[derive(Clone)]
pub struct Upkeep {
    /// The partition.
    pub partition: PartitionId,
    /// The version of the table's description at the time of reading: nothing is done under another.
    pub version: DescriptionVersion,
    /// The changes.
    pub effects: Vec<Effect>,
    /// What was applied here before the reading. If another node has led since, nothing is done.
    pub found: LogIndex,
    /// Nothing is done before this moment. This node's own clock may have been ahead at the time of reading.
    pub not_before: UnixMillis,
    /// All later writes get timestamps after this one.
    pub closes: Timestamp,
}

impl Upkeep {
    /// Changes that may be made at any time.
    pub const fn new(
        partition: PartitionId,
        version: DescriptionVersion,
        found: LogIndex,
        effects: Vec<Effect>,
    ) -> Self {
        Self {
            partition,
            version,
            effects,
            found,
            not_before: UnixMillis(0),
            closes: Timestamp::ZERO,
        }
    }
}

/// A command on the catalog.
pub struct CatalogRequest {
    /// The command.
    pub command: Command,
    /// Where the answer goes.
    pub responder: CatalogResponder,
}

/// A read that needs a proof of leadership: see [`ReadPoint::Unproven`](crate::ReadPoint::Unproven).
pub struct ProofRequest {
    /// The partition.
    pub partition: PartitionId,
    /// Gets the index from which on the read may be answered.
    pub responder: ProofResponder,
}

/// The time of a flush, by both clocks.
#[derive(Clone, Copy, Debug)]
pub struct Now {
    /// Wall-clock time; it may jump in either direction.
    pub wall: UnixMillis,
    /// On a clock that never goes back and goes on while the machine sleeps (`CLOCK_BOOTTIME`): what
    /// promises and leases are counted in.
    pub running: Duration,
}

/// What happens to a core.
pub enum Event {
    /// A command on an item arrived.
    Write(WriteRequest),
    /// A command on the catalog arrived.
    Catalog(CatalogRequest),
    /// A partition of an index is fed changes.
    Feed(FeedRequest),
    /// A read wants a proof of leadership.
    Prove(ProofRequest),
    /// A message of a peer arrived.
    Peer {
        /// The node that sent it, as the transport knows it.
        from: NodeId,
        /// When it arrived, on the clock of [`Now::running`]. Read after the message was received, never
        /// before: promises count from here.
        at: Duration,
        /// The message.
        message: Box<PeerMessage>,
    },
    /// Time goes by. To be sent about every [`TICK`](crate::TICK) where groups have several members; one
    /// that comes sooner after another does nothing.
    Tick {
        /// The time on the clock of [`Now::running`].
        now: Duration,
    },
    /// What room there is on the disk here.
    DiskRoom(DiskRoom),
    /// How fast it is. To be sent with each tick.
    DiskPace(DiskPace),
    /// Another replica is to lead, because the caller wants this node to lead less. Does nothing if that is not possible.
    Transfer {
        /// The partition.
        partition: PartitionId,
        /// The node whose replica is to lead.
        to: NodeId,
    },
    /// Changes of a partition's own records. Does nothing if the partition is not led here.
    Upkeep(Upkeep),
    /// A partition is to be split as the catalog has planned. Does nothing if the partition is not led here.
    Split(Box<SplitRequest>),
    /// A global index has applied all items that a partition had when it came. To be sent again until the catalog knows.
    IndexFilled {
        /// The partition, led here.
        partition: PartitionId,
        /// The index.
        index: TableId,
    },
    /// A global index is to be rebuilt: see [`rebuild`](crate::rebuild). To be sent again until it is deleted.
    RebuildIndex {
        /// The partition that has the record of that, led here.
        partition: PartitionId,
        /// The index.
        index: TableId,
    },
    /// Sending a snapshot has ended: see [`SnapshotOrder::sent`].
    SnapshotSent {
        /// The partition.
        partition: PartitionId,
        /// The replica that needs it.
        to: ReplicaId,
        /// Whether all of it was sent.
        whole: bool,
    },
    /// A snapshot has come: see [`SnapshotInbox`](crate::SnapshotInbox).
    Snapshot(Box<ReceivedSnapshot>),
    /// Nothing needs this tablet.
    Unused(TabletId),
    /// A log task, and all before it, are synced.
    Logged {
        /// The task.
        task: LogTaskId,
        /// The log's segment is full: the next task should carry a checkpoint.
        wants_checkpoint: bool,
    },
    /// The applier did this.
    Applied(Applied),
    /// The store has synced all that was applied when this was looked up: see [`Published::applied`].
    Durable(AppliedIndexes),
    /// The clock may have made a step. The next flush finds out.
    LookAtClock,
    /// The node stops: what drives the core ends with this event.
    Stop,
}

/// A snapshot that is in the store of this node, whole and synced.
pub struct ReceivedSnapshot {
    pub(crate) sender: NodeId,
    pub(crate) partition: PartitionId,
    pub(crate) address: Address,
    pub(crate) restored: Restored,
}

/// Numbers log tasks in order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct LogTaskId(pub(crate) u64);

/// Records for the Raft log, to be synced as one batch (or together with others).
pub struct LogTask {
    /// Comes back in [`Event::Logged`].
    pub id: LogTaskId,
    /// If present, begins a new segment, before the records.
    pub checkpoint: Option<Checkpoint>,
    /// The records.
    pub records: Vec<Record>,
    /// If present, what the store has synced, for the release of segments.
    pub release: Option<Release>,
    /// What may go to peers once the records are synced, and after [`Event::Logged`] was queued: an
    /// answer must not overtake it.
    pub send: Vec<Envelope>,
}

/// What the store has synced: partitions and indexes.
pub type Release = HashMap<PartitionId, LogIndex>;

/// Replicas by partition. A clone shares all that neither has changed since.
pub type Replicas = RedBlackTreeMapSync<PartitionId, Arc<ReplicaHandle>>;

/// What edge threads look at, replaced as a whole when it changes.
#[derive(Clone, Default)]
pub struct Published {
    /// The catalog as applied.
    pub catalog: Arc<Catalog>,
    /// Up to where its log is in it.
    pub index: LogIndex,
    /// Replicas here.
    pub replicas: Replicas,
    /// Whether the catalog is formed and every partition of an active table here serves.
    pub ready: bool,
    /// Other nodes that have no room for new data.
    pub full: Vec<NodeId>,
    /// The agreed and the steady time. The values inside are kept up to date.
    pub clock: Arc<SharedClock>,
    /// What is wrong with this node and the others. Likewise.
    pub health: Arc<Health>,
}

/// Up to where replicas are applied, and in which tablet. After a snapshot a replica has another tablet, for which the index does not
/// count.
pub type AppliedIndexes = HashMap<PartitionId, (TabletId, LogIndex)>;

impl Published {
    /// The replicas here that lead, in no order, each with the table that its partition is of.
    pub fn led(&self) -> impl Iterator<Item = (&Arc<ReplicaHandle>, &Arc<TableDescription>)> {
        self.held().filter(|(handle, _)| handle.is_serving())
    }

    /// All replicas here of partitions of tables, likewise.
    pub fn held(&self) -> impl Iterator<Item = (&Arc<ReplicaHandle>, &Arc<TableDescription>)> {
        self.replicas.values().filter_map(|handle| {
            let partition = self.catalog.partition(handle.partition())?;
            Some((handle, self.catalog.table(&partition.table)?))
        })
    }

    /// Up to where replicas here are applied now.
    pub fn applied(&self) -> AppliedIndexes {
        let replicas = self.replicas.iter();
        replicas.map(|(id, handle)| (*id, (handle.tablet(), handle.applied()))).collect()
    }
}

/// What room a node has on its disk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DiskRoom {
    /// Enough.
    #[default]
    Enough,
    /// None for new data. Others lead meanwhile, if they have room.
    Low,
    /// None for entries of other leaders either, as long as their groups can do without this node: its replicas fall behind until there
    /// is room.
    VeryLow,
    /// None for entries, also if their groups stop. A write that fails ends the process, which could not even be started again.
    None,
}

/// What follows from events.
#[derive(Default)]
pub struct Output {
    /// For the log thread.
    pub log: Option<LogTask>,
    /// For the applier, in order.
    pub apply: Vec<ApplyTask>,
    /// The new picture for edge threads.
    pub publish: Option<Published>,
    /// Answers that may go out once the new picture is published: a request after them finds what they confirm.
    pub settled: Vec<Settled>,
    /// Tablets that nothing needs any more.
    pub drop: Vec<TabletId>,
    /// What partitions have left in tablets that others go on using.
    pub clear: Vec<Clearing>,
    /// What may go to peers at once. Messages may be lost, and come late, twice and out of order.
    pub send: Vec<Envelope>,
    /// Snapshots that followers need, to be sent one after the other.
    pub snapshots: Vec<SnapshotOrder>,
    /// Messages of peers that no honest peer sends; some of them, if there are many.
    pub refused: Vec<Refused>,
    /// Replicas here that have begun or ceased to lead.
    pub leader_changes: Vec<LeaderChange>,
}

/// Refused messages that one flush reports.
const REFUSED: usize = 16;

impl Output {
    /// Notes a message that no honest peer sends; only some of them, if there are many.
    pub(crate) fn refuse(&mut self, refused: Refused) {
        if self.refused.len() < REFUSED {
            self.refused.push(refused);
        }
    }
}

/// An answer that is due.
pub struct Settled(pub(crate) Deferred);

impl Settled {
    /// Sends it.
    pub fn send(self) {
        self.0.settle(Fate::Applied);
    }
}
