//! Three nodes whose messages a test carries by hand.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use stator_catalog::{
    Addresses, Command, FeatureRange, NewNode, NodeCommand, NodeOutcome, Outcome,
};
use stator_log::{Log, MemoryDir};
use stator_model::{NodeId, PartitionId, ReplicaId, StartNumber, TableStatus, UnixMillis};
use stator_operation::{ItemCommand, Operation};
use stator_replica::recover::Survivor;
use stator_replica::{
    Answer, Applier, ApplyTask, CatalogAnswer, CatalogRequest, ChangeLimits, Core, Envelope, Event,
    Fault, Forming, LONGEST_ENTRY, LeaderChange, LogTask, NotDone, Now, Pace, PeerMessage,
    ProofRequest, Published, ReplicaHandle, SnapshotInbox, SnapshotOrder, Start, TICK,
    WriteRequest, prefetch, read_item,
};
use stator_store::{Engine, MemoryEngine};

use crate::rig::{Slot, create_body, create_command_of, options, parse_command, slot, text_of};

/// Bytes that a node keeps for slow followers: few, so that it takes no time to need a snapshot.
const KEEP_HERE: u64 = 100_000;
/// How much a piece of a snapshot weighs here: snapshots have several.
const PIECE: usize = 1_000;
/// How long nothing happens before a group sleeps: longer than what any other test waits for.
pub(crate) const SLEEP_AFTER_HERE: Duration = Duration::from_secs(10);
/// How long a node may be silent before others take its place: longer than most tests let one be.
pub(crate) const REPAIR_AFTER: Duration = Duration::from_secs(60);

/// One of the nodes.
pub(crate) struct Member {
    pub(crate) id: NodeId,
    pub(crate) core: Core,
    applier: Applier,
    pub(crate) engine: Arc<MemoryEngine>,
    disk: MemoryDir,
    log: Log,
    pub(crate) log_tasks: VecDeque<LogTask>,
    pub(crate) apply_tasks: VecDeque<ApplyTask>,
    pub(crate) picture: Option<Published>,
    inbox: SnapshotInbox,
    snapshots: Vec<SnapshotOrder>,
    /// Nothing of it goes on, nothing reaches it.
    pub(crate) is_stopped: bool,
    /// What was sent to it while it was stopped.
    pub(crate) missed: Vec<Frame>,
    /// By how much its wall clock is ahead of the world.
    pub(crate) ahead: Duration,
    /// What it would not write.
    pub(crate) faults: Vec<Fault>,
    pub(crate) leader_changes: Vec<LeaderChange>,
}

/// A message on its way.
pub(crate) struct Frame {
    pub(crate) from: NodeId,
    pub(crate) to: NodeId,
    pub(crate) message: PeerMessage,
}

/// Three nodes, or more that joined them, and the wire between them.
pub(crate) struct Trio {
    pub(crate) members: Vec<Member>,
    pub(crate) wire: VecDeque<Frame>,
    /// Pairs of nodes, from and to, between which nothing passes.
    pub(crate) cuts: Vec<(u64, u64)>,
    /// The piece of the next snapshot that does not arrive.
    pub(crate) loses_piece: Option<usize>,
    pub(crate) time: Duration,
    founders: u64,
    seed: u64,
    tables_made: u8,
}

impl Member {
    fn open(
        (id, founders, joined): (u64, u64, Option<ReplicaId>),
        seed: u64,
        disk: MemoryDir,
        engine: MemoryEngine,
        now: Duration,
    ) -> Self {
        let engine = Arc::new(engine);
        let (log, recovered) = Log::open(disk.clone(), options()).unwrap();
        let node = NodeId::new(id);
        let forming = Forming { cluster: [7; 16], node, replica: ReplicaId::new(1) };
        let nodes = (1..=founders).map(new_node).collect();
        let (began, seed) = (recovered.start, seed * 10 + id);
        let (keep, sleep_after) = (KEEP_HERE, SLEEP_AFTER_HERE);
        let repair_after = Some(REPAIR_AFTER);
        let start = Start {
            steps: stator_replica::Steps::Accepted,
            recovered,
            engine: &*engine,
            forming,
            nodes,
            joined,
            keep,
            remember: stator_replica::REMEMBER,
            sleep_after,
            greeted_at_once: stator_replica::GREETED_AT_ONCE,
            longest_entry: LONGEST_ENTRY,
            changes: ChangeLimits::default(),
            repair_after,
            now,
            seed,
        };
        let core = Core::start(start).unwrap();
        let store: Arc<dyn Engine> = Arc::clone(&engine) as _;
        Self {
            id: node,
            core,
            applier: Applier::new(Arc::clone(&store)),
            inbox: SnapshotInbox::new(store, began),
            snapshots: Vec::new(),
            engine,
            disk,
            log,
            log_tasks: VecDeque::new(),
            apply_tasks: VecDeque::new(),
            picture: None,
            is_stopped: false,
            missed: Vec::new(),
            ahead: Duration::ZERO,
            faults: Vec::new(),
            leader_changes: Vec::new(),
        }
    }

    /// Lets the core hand out what it has.
    pub(crate) fn flush(&mut self, time: Duration) -> Vec<Envelope> {
        let now = Now { wall: wall(time + self.ahead), running: time };
        let output = self.core.flush(now).unwrap();
        let (own, others): (Vec<_>, Vec<_>) =
            output.refused.into_iter().partition(|it| it.from == self.id);
        assert_eq!(others, [], "no node says what cannot be");
        self.faults.extend(own.into_iter().map(|refused| refused.fault));
        self.leader_changes.extend(output.leader_changes);
        self.log_tasks.extend(output.log);
        self.apply_tasks.extend(output.apply);
        self.snapshots.extend(output.snapshots);
        self.engine.drop_tablets(&output.drop).unwrap();
        self.picture = output.publish.or(self.picture.take());
        output.settled.into_iter().for_each(|settled| settled.send());
        output.send
    }

    /// Sends the snapshots that others need; returns where to, and all pieces.
    fn send_snapshots(&mut self) -> Vec<(NodeId, Vec<Bytes>)> {
        let mut sent = Vec::new();
        for order in std::mem::take(&mut self.snapshots) {
            let mut pieces = Vec::new();
            let mut put = |piece| {
                pieces.push(piece);
                true
            };
            let whole = order.send(&*self.engine, PIECE, &mut put).unwrap();
            self.core.step(order.sent(whole));
            sent.push((order.node(), pieces));
        }
        sent
    }

    fn take_piece(&mut self, from: NodeId, piece: &Bytes) {
        let picture = self.picture.as_ref();
        let is_here = |id| picture.is_some_and(|picture| picture.replicas.contains_key(&id));
        let events = self.inbox.take(from, piece, is_here).unwrap();
        events.into_iter().for_each(|event| self.core.step(event));
    }

    /// Writes and syncs the next log task.
    pub(crate) fn sync_one(&mut self) -> Option<Vec<Envelope>> {
        let task = self.log_tasks.pop_front()?;
        if !task.records.is_empty() {
            self.log.append(&task.records).unwrap();
        }
        self.core.step(Event::Logged { task: task.id, wants_checkpoint: false });
        Some(task.send)
    }

    pub(crate) fn apply_all(&mut self) -> bool {
        self.applier.push(self.apply_tasks.drain(..), Duration::ZERO);
        let mut any = false;
        loop {
            let round = self.applier.apply(Duration::ZERO, Pace::Regardless).unwrap();
            let (committed, applied) = (round.committed, round.applied);
            applied.into_iter().for_each(|applied| self.core.step(Event::Applied(applied)));
            any |= committed;
            if !committed {
                return any;
            }
        }
    }

    /// Whether it knows that the table is there, and has its replica.
    pub(crate) fn knows(&self, name: &str) -> bool {
        let Some(picture) = &self.picture else { return false };
        let Some(table) = picture.catalog.table_by_name(name) else { return false };
        let partitions = picture.catalog.partitions_of(table.id);
        table.status == TableStatus::Active
            && partitions.iter().all(|partition| picture.replicas.contains_key(&partition.id))
    }

    pub(crate) fn handle(&self, name: &str) -> Arc<ReplicaHandle> {
        let picture = self.picture.as_ref().expect("a picture was published");
        let table = picture.catalog.table_by_name(name).expect("the table is known");
        let partition = picture.catalog.partitions_of(table.id)[0].id;
        Arc::clone(&picture.replicas[&partition])
    }

    /// Whether its replica of the table leads.
    pub(crate) fn leads(&self, name: &str) -> bool {
        self.knows(name) && self.handle(name).is_serving()
    }

    /// How many tablets its store has.
    pub(crate) fn engine_tablets(&self) -> usize {
        self.engine.tablets().unwrap().len()
    }

    pub(crate) fn catalog_handle(&self) -> Arc<ReplicaHandle> {
        Arc::clone(&self.picture.as_ref().unwrap().replicas[&PartitionId::CATALOG])
    }

    pub(crate) fn stored(&self, key: &str) -> Option<String> {
        let command = self.put_command(key, "");
        let item = read_item(self.engine.as_ref(), &self.handle("tab"), command.location());
        item.unwrap().map(|item| text_of(&item))
    }

    pub(crate) fn put_command(&self, key: &str, value: &str) -> ItemCommand {
        self.put_command_on("tab", key, value)
    }

    fn put_command_on(&self, name: &str, key: &str, value: &str) -> ItemCommand {
        let body = format!(
            r#"{{"TableName":"{name}","Item":{{"pk":{{"S":"{key}"}},"v":{{"S":"{value}"}}}}}}"#
        );
        parse_command(Operation::PutItem, &body, &self.picture.as_ref().unwrap().catalog)
    }

    /// A put of an item that must not be there.
    pub(crate) fn create_item_command(&self, key: &str, value: &str) -> ItemCommand {
        let body = format!(
            r#"{{"TableName":"tab","ConditionExpression":"attribute_not_exists(pk)",
                "Item":{{"pk":{{"S":"{key}"}},"v":{{"S":"{value}"}}}}}}"#
        );
        parse_command(Operation::PutItem, &body, &self.picture.as_ref().unwrap().catalog)
    }

    pub(crate) fn submit(&mut self, command: ItemCommand) -> Slot<Answer> {
        self.submit_until(command, Duration::MAX)
    }

    pub(crate) fn submit_until(
        &mut self,
        command: ItemCommand,
        deadline: Duration,
    ) -> Slot<Answer> {
        let handle = self.handle(&command.description().name);
        let prefetched = prefetch(self.engine.as_ref(), &handle, &command).unwrap();
        let (slot, responder) = slot();
        let (partition, command) = (handle.partition(), Box::new(command));
        self.core.step(Event::Write(WriteRequest {
            partition,
            command,
            prefetched,
            deadline,
            responder,
        }));
        slot
    }

    pub(crate) fn put(&mut self, key: &str, value: &str) -> Slot<Answer> {
        self.put_on("tab", key, value)
    }

    pub(crate) fn put_on(&mut self, name: &str, key: &str, value: &str) -> Slot<Answer> {
        self.submit(self.put_command_on(name, key, value))
    }

    /// Asks for a proof of leadership.
    pub(crate) fn prove(&mut self) -> Slot<Result<stator_model::LogIndex, NotDone>> {
        let (slot, responder) = slot();
        let partition = self.handle("tab").partition();
        self.core.step(Event::Prove(ProofRequest { partition, responder }));
        slot
    }
}

/// What the world calls this time.
pub(crate) fn wall(time: Duration) -> UnixMillis {
    UnixMillis(1_000_000 + u64::try_from(time.as_millis()).unwrap())
}

pub(crate) fn new_node(id: u64) -> NewNode {
    NewNode {
        id: NodeId::new(id),
        name: format!("node-{id}"),
        zone: format!("zone-{id}"),
        pool: String::new(),
        addresses: Addresses::default(),
        start: StartNumber(1),
        features: FeatureRange::SUPPORTED,
    }
}

impl Trio {
    /// Three blank nodes; when they stand for election follows from the seed.
    fn blank(seed: u64) -> Self {
        Self::founded_by(3, seed)
    }

    /// So many blank nodes; others may join them.
    pub(crate) fn founded_by(founders: u64, seed: u64) -> Self {
        let time = Duration::from_secs(10);
        let open = |id| {
            let (disk, engine) = (MemoryDir::new(), MemoryEngine::new());
            Member::open((id, founders, None), seed, disk, engine, time)
        };
        let members = (1..=founders).map(open).collect();
        let (wire, cuts) = (VecDeque::new(), Vec::new());
        Self { members, wire, cuts, loses_piece: None, time, founders, seed, tables_made: 0 }
    }

    /// Three nodes with the active table `tab`, led by one of them.
    pub(crate) fn with_table() -> Self {
        Self::with_table_and(0)
    }

    /// Likewise, with other elections.
    pub(crate) fn with_table_and(seed: u64) -> Self {
        let mut trio = Self::blank(seed);
        trio.until("the cluster is formed", |trio| {
            trio.members.iter().all(|member| {
                let picture = member.picture.as_ref();
                picture.is_some_and(|picture| picture.ready && picture.catalog.meta().is_some())
            })
        });
        trio.create_table("tab");
        trio
    }

    pub(crate) fn create_table(&mut self, name: &str) {
        self.create_table_of(name, &create_body(name));
    }

    /// Creates the table of this request.
    pub(crate) fn create_table_of(&mut self, name: &str, body: &str) {
        self.tables_made += 1;
        let command = create_command_of(body, self.tables_made);
        let answer = self.decide(command);
        self.run();
        let answer = answer.lock().unwrap().take();
        assert!(matches!(answer, Some(CatalogAnswer::Done(Ok(_)))), "{answer:?}");
        self.until("the table serves", |trio| {
            let serves = |member: &Member| {
                let picture = member.picture.as_ref().unwrap();
                let Some(table) = picture.catalog.table_by_name(name) else { return false };
                let partition = &picture.catalog.partitions_of(table.id)[0];
                let is_here = partition.replicas.iter().any(|(node, _)| *node == member.id);
                let replica = picture.replicas.get(&partition.id);
                let is_led = replica.is_some_and(|it| it.leader().is_some());
                table.status == TableStatus::Active && is_led == is_here
            };
            trio.members.iter().all(serves)
        });
    }

    /// A fourth node registers and joins.
    pub(crate) fn join(&mut self) {
        let id = self.members.len() as u64 + 1;
        let command = Command::Node(NodeCommand::Register(Box::new(new_node(id))));
        let answer = self.decide(command);
        self.run();
        let answer = answer.lock().unwrap().take();
        let Some(CatalogAnswer::Done(Ok(Outcome::Node(NodeOutcome::Described(node))))) = answer
        else {
            panic!("{answer:?}");
        };
        let (disk, engine) = (MemoryDir::new(), MemoryEngine::new());
        let joined = Some(node.replica);
        self.members.push(Member::open(
            (id, self.founders, joined),
            self.seed,
            disk,
            engine,
            self.time,
        ));
    }

    /// Has the leader of the catalog decide.
    pub(crate) fn decide(&mut self, command: Command) -> Slot<CatalogAnswer> {
        let leads = |member: &Member| !member.is_stopped && member.catalog_handle().is_serving();
        let at = self.members.iter().position(leads).expect("the catalog has a leader");
        let (slot, responder) = slot();
        self.members[at].core.step(Event::Catalog(CatalogRequest { command, responder }));
        slot
    }

    /// The places of the leader of table `tab` and of the others.
    pub(crate) fn roles(&self) -> (usize, [usize; 2]) {
        let leads = |at: &usize| self.members[*at].handle("tab").is_serving();
        let leader = (0..3).find(leads).expect("there is a leader");
        let others: Vec<usize> = (0..3).filter(|at| *at != leader).collect();
        (leader, others.try_into().unwrap())
    }

    pub(crate) fn post(&mut self, from: usize, envelopes: Vec<Envelope>) {
        let from = self.members[from].id;
        for Envelope { to, message } in envelopes {
            // As over a wire.
            let message = PeerMessage::decode_bytes(&message.encode_bytes()).unwrap();
            if !self.cuts.contains(&(from.get(), to.get())) {
                self.wire.push_back(Frame { from, to, message });
            }
        }
    }

    /// Cuts a node off, both ways.
    pub(crate) fn isolate(&mut self, at: usize) {
        let id = self.members[at].id.get();
        let others = (1..=3).filter(|other| *other != id);
        self.cuts.extend(others.flat_map(|other| [(id, other), (other, id)]));
    }

    pub(crate) fn flush(&mut self, at: usize) {
        let envelopes = self.members[at].flush(self.time);
        self.post(at, envelopes);
    }

    pub(crate) fn sync(&mut self, at: usize) -> bool {
        let sent = self.members[at].sync_one();
        let any = sent.is_some();
        self.post(at, sent.unwrap_or_default());
        any
    }

    fn send_snapshots(&mut self, at: usize) -> bool {
        let from = self.members[at].id;
        let sent = self.members[at].send_snapshots();
        let any = !sent.is_empty();
        for (to, pieces) in sent {
            let is_cut = self.cuts.contains(&(from.get(), to.get()));
            if let Some(member) = self.members.iter_mut().find(|member| member.id == to)
                && !member.is_stopped
                && !is_cut
            {
                let lost = self.loses_piece.take();
                let there = pieces.iter().enumerate().filter(|(number, _)| Some(*number) != lost);
                there.for_each(|(_, piece)| member.take_piece(from, piece));
            }
        }
        any
    }

    pub(crate) fn deliver(&mut self, frame: Frame) {
        let Some(member) = self.members.iter_mut().find(|it| it.id == frame.to) else { return };
        if member.is_stopped {
            member.missed.push(frame);
        } else {
            let (from, message) = (frame.from, Box::new(frame.message));
            member.core.step(Event::Peer { from, at: self.time, message });
        }
    }

    /// Delivers what is on the wire.
    pub(crate) fn deliver_all(&mut self) -> bool {
        let any = !self.wire.is_empty();
        for frame in std::mem::take(&mut self.wire) {
            self.deliver(frame);
        }
        any
    }

    /// Lets all nodes work until none has anything to do; no time passes.
    pub(crate) fn run(&mut self) {
        while self.hop() {}
    }

    /// Lets all nodes work once, and delivers what they send. Returns whether there was anything to do.
    fn hop(&mut self) -> bool {
        let mut any = false;
        for at in 0..self.members.len() {
            if self.members[at].is_stopped {
                continue;
            }
            self.flush(at);
            any |= self.send_snapshots(at);
            any |= self.sync(at);
            any |= self.members[at].apply_all();
            self.flush(at);
        }
        self.deliver_all() || any
    }

    /// A tick on every node, and what follows.
    pub(crate) fn tick(&mut self) {
        self.step_tick();
        self.run();
    }

    /// A tick in which messages only arrive: their answers take another.
    pub(crate) fn tick_one_hop(&mut self) {
        self.step_tick();
        self.hop();
    }

    fn step_tick(&mut self) {
        self.time += TICK;
        let now = self.time;
        for member in self.members.iter_mut().filter(|member| !member.is_stopped) {
            member.core.step(Event::Tick { now });
        }
    }

    /// Lets time pass until this is so.
    pub(crate) fn until(&mut self, what: &str, is_so: impl Fn(&Self) -> bool) {
        self.run();
        for _ in 0..200 {
            if is_so(self) {
                return;
            }
            self.tick();
        }
        panic!("20 seconds were not enough until {what}");
    }

    /// Stops all nodes and reads what one of them has.
    pub(crate) fn survivor(&mut self, at: usize) -> Survivor {
        self.members.iter_mut().for_each(|member| member.is_stopped = true);
        let Member { id, disk, engine, .. } = &self.members[at];
        let (_log, recovered) = Log::open(disk.clone(), options()).unwrap();
        Survivor::new(*id, recovered, Arc::clone(engine) as _).unwrap()
    }

    /// Kills a node; what it had not synced is lost. It comes back stopped.
    pub(crate) fn power_loss(&mut self, at: usize, seed: u64) {
        let old = &self.members[at];
        let (id, disk, engine) = (old.id, old.disk.clone(), old.engine.crash(seed));
        drop(self.members.remove(at));
        disk.crash(seed);
        let id_and_past = (id.get(), self.founders, None);
        self.members.insert(at, Member::open(id_and_past, self.seed, disk, engine, self.time));
        self.wire.retain(|frame| frame.to != id);
    }
}
