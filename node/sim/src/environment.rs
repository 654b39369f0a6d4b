//! What the coordination of a node runs on here: clocks that the world sets, a core that it lets go on, and other nodes behind its network.
//!
//! The functions are those of the server (`stator-coordinator`). Each is a [`Task`](crate::task::Task); wherever it waits, or another thread of
//! a server could get in between, a step ends and the world chooses what goes on.

use std::collections::BTreeMap;
use std::future::Future;
use std::num::NonZeroU32;
use std::pin::{Pin, pin};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::select;
use stator_archive::{Bucket, BucketError, Scratch};
use stator_catalog::balance::Disk;
use stator_coordinator::{Calls, Environment, Lost, Observation, Rpc, Settings, Shared, within};
use stator_log::Log;
use stator_model::lives::{Life, Lives, LogProgress};
use stator_model::{
    DEFAULT_STORE, NodeId, ObjectStore, PartitionId, RemoteCluster, StartNumber, TableId,
    Timestamp, UnixMillis,
};
use stator_operation::{Operation, ServiceInfo};
use stator_protocol::ApiError;
use stator_replica::{Event, Now, Published};
use stator_store::Engine;
use stator_trigger::{Answer, Call, Target};

use crate::owner::Statement;
use crate::random::Random;
use crate::regions::Port;
use crate::stores::Stores;
use crate::task::{Parts, Pause};
use crate::tuning::Tuning;

/// What another node is asked for.
#[derive(Debug)]
pub struct Outgoing {
    /// The node.
    pub to: NodeId,
    /// The number under which the answer is waited for.
    pub call: u64,
    /// What is wanted.
    pub question: Rpc,
    /// The request.
    pub bytes: Bytes,
}

/// What came of one step of a task, beside its outcome.
#[derive(Default)]
pub struct Traces {
    /// For the core.
    pub events: Vec<Event>,
    /// For other nodes.
    pub calls: Vec<Outgoing>,
    /// What the history must know.
    pub about: About,
    /// Changes from then or before are about to go.
    pub outdated: Option<Timestamp>,
    /// The store failed: the process ends.
    pub failed: Option<String>,
    /// Another node sent what makes no sense.
    pub strange: Option<String>,
    /// What was said of the archive.
    pub statements: Vec<Statement>,
}

/// What the history must know of a request beyond its answer.
#[derive(Clone, Copy, Debug, Default)]
pub struct About {
    /// The life of the table that an operation on items means.
    pub table: Option<TableId>,
    /// Whether something of it may have been carried out.
    pub begun: bool,
    /// Whether a follower on this node answered an eventually consistent part of it.
    pub followed: bool,
    /// Whether one answered a consistent part.
    pub followed_consistently: bool,
    /// Items that had expired and were deleted.
    pub expired: u64,
    /// Attempts of transactions that were cancelled in their rows.
    pub abandoned: u64,
}

impl About {
    /// With what another step adds.
    pub fn add(&mut self, more: Self) {
        self.table = more.table.or(self.table);
        self.begun |= more.begun;
        self.followed |= more.followed;
        self.followed_consistently |= more.followed_consistently;
    }
}

/// What a process is given: its store, object stores and a port for other regions if the world has any, and its settings.
pub type Equipment = (Arc<dyn Engine>, Option<Arc<Stores>>, Option<Arc<Port>>, Arc<Tuning>);

/// See the module.
pub struct Surroundings {
    id: NodeId,
    has_peers: bool,
    service: ServiceInfo,
    engine: Arc<dyn Engine>,
    shared: Shared,
    calls: Calls,
    stores: Option<Arc<Stores>>,
    port: Option<Arc<Port>>,
    tuning: Arc<Tuning>,
    inner: Mutex<Inner>,
}

struct Inner {
    log_progress: Option<Arc<LogProgress>>,
    now: Now,
    picture: Arc<Published>,
    /// Counts pictures.
    version: u64,
    random: Random,
    /// What waits for a time, or for a newer picture, by number.
    timers: BTreeMap<u64, (Duration, Waker)>,
    watchers: BTreeMap<u64, Waker>,
    waits: u64,
    /// For how many milliseconds the task whose turn it is may be held up.
    naps: u64,
    traces: Traces,
}

impl Surroundings {
    /// Those of a process that begins.
    pub fn new(
        (id, has_peers): (NodeId, bool),
        (engine, stores, port, tuning): Equipment,
        (now, random): (Now, Random),
    ) -> Arc<Self> {
        let calls = Calls::new(random.clone().bits());
        let inner = Inner {
            log_progress: None,
            now,
            picture: Arc::default(),
            version: 0,
            random,
            timers: BTreeMap::new(),
            watchers: BTreeMap::new(),
            waits: 0,
            naps: 0,
            traces: Traces::default(),
        };
        let service = ServiceInfo {
            region: port.as_ref().map_or("local", |port| port.region).to_owned(),
            account: "000000000000".to_owned(),
            keys: Default::default(),
        };
        let (shared, inner) = (Shared::default(), Mutex::new(inner));
        Arc::new(Self {
            id,
            has_peers,
            service,
            engine,
            shared,
            calls,
            stores,
            port,
            tuning,
            inner,
        })
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Has the log record the life of this process, if there is an archive: nothing else here is a witness.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn begin_life(&self, log: &mut Log, start: StartNumber) -> Result<(), stator_log::Error> {
        let id = self.lock().random.clone().secret();
        let unrecorded = Lives::new(Vec::new(), Life { start, id, began_at: 0 });
        let progress = match self.stores {
            Some(_) => log.begin_life(id)?,
            None => Arc::new(LogProgress::new(unrecorded, 0)),
        };
        self.lock().log_progress = Some(progress);
        Ok(())
    }

    /// The node says this of the archive.
    pub fn says(&self, statement: Statement) {
        self.lock().traces.statements.push(statement);
    }

    /// It is so late.
    pub fn set_time(&self, now: Now) {
        let mut inner = self.lock();
        if std::mem::replace(&mut inner.now, now).running == now.running {
            return;
        }
        let due = inner.timers.extract_if(.., |_, (at, _)| *at <= now.running);
        let due: Vec<Waker> = due.map(|(_, (_, waker))| waker).collect();
        drop(inner);
        due.into_iter().for_each(Waker::wake);
    }

    /// When something goes on by itself.
    pub fn wakes_at(&self) -> Option<Duration> {
        self.lock().timers.values().map(|(at, _)| *at).min()
    }

    /// There is a newer picture.
    pub fn publish(&self, picture: Published) {
        let mut inner = self.lock();
        inner.picture = Arc::new(picture);
        inner.version += 1;
        let watchers = std::mem::take(&mut inner.watchers);
        drop(inner);
        watchers.into_values().for_each(Waker::wake);
    }

    /// What came of a call to this node; perhaps nothing waits for it any more.
    pub fn answered(&self, from: NodeId, call: u64, answer: Result<Bytes, Lost>) {
        self.calls.answered(from, call, answer);
    }

    /// A request turns out to be about this table.
    pub fn concerns(&self, table: Option<TableId>) {
        self.lock().traces.about.table = table;
    }

    /// The task whose turn it is may be held up for so many milliseconds, wherever another thread could get in between.
    pub fn set_naps(&self, millis: u64) {
        self.lock().naps = millis;
    }

    async fn nap(&self) {
        let millis = {
            let Inner { naps, random, .. } = &mut *self.lock();
            if *naps > 0 && random.chance(1, 5) { random.below(*naps) } else { 0 }
        };
        self.sleep(Duration::from_millis(millis)).await;
    }

    /// What the last step left.
    pub fn take_traces(&self) -> Traces {
        std::mem::take(&mut self.lock().traces)
    }
}

impl Environment for Surroundings {
    fn id(&self) -> NodeId {
        self.id
    }

    fn log_progress(&self) -> Arc<LogProgress> {
        self.lock().log_progress.clone().expect("a process opens its log first")
    }

    fn service(&self) -> &ServiceInfo {
        &self.service
    }

    fn settings(&self) -> &Settings {
        self.tuning.settings()
    }

    fn shared(&self) -> &Shared {
        &self.shared
    }

    fn engine(&self) -> &dyn Engine {
        &*self.engine
    }

    fn report_unreadable(&self, _: PartitionId, _: &'static str, error: &stator_store::Error) {
        self.lock().traces.failed = Some(error.to_string());
    }

    fn view<T>(&self, look: impl FnOnce(&Published) -> T) -> T {
        let picture = Arc::clone(&self.lock().picture);
        look(&picture)
    }

    fn send(&self, event: Event) -> bool {
        let mut inner = self.lock();
        let about = &mut inner.traces.about;
        about.begun |= matches!(event, Event::Write(_) | Event::Catalog(_));
        inner.traces.events.push(event);
        true
    }

    fn now(&self) -> Duration {
        self.lock().now.running
    }

    fn wall(&self) -> UnixMillis {
        let inner = self.lock();
        inner.picture.clock.steady(inner.now)
    }

    fn system_time(&self) -> UnixMillis {
        self.lock().now.wall
    }

    fn secret(&self) -> [u8; 32] {
        self.lock().random.secret()
    }

    fn is_busy(&self) -> bool {
        self.id.get().is_multiple_of(2)
    }

    fn first_partitions(&self) -> NonZeroU32 {
        let drawn = u32::try_from(self.lock().random.within(1, 3));
        drawn.ok().and_then(NonZeroU32::new).unwrap_or(NonZeroU32::MIN)
    }

    fn sleep(&self, length: Duration) -> impl Future<Output = ()> + Send {
        let at = self.now().saturating_add(length);
        Wait { here: self, number: None, is_over: move |inner: &Inner| inner.now.running >= at, at }
    }

    async fn changed(&self, limit: Duration) {
        let seen = self.lock().version;
        let is_over = move |inner: &Inner| inner.version != seen;
        let newer = Wait { here: self, number: None, is_over, at: Duration::MAX };
        select(pin!(newer), pin!(self.sleep(limit))).await;
    }

    async fn step(&self) {
        self.nap().await;
        Pause::default().await;
    }

    async fn yield_now(&self) {
        self.step().await;
    }

    async fn read_apart<T: Send + 'static>(
        &self,
        read: impl FnOnce(&dyn Engine) -> T + Send + 'static,
    ) -> Option<T> {
        let found = read(&*self.engine);
        self.step().await;
        Some(found)
    }

    fn all<F>(&self, work: Vec<F>) -> impl Future<Output = Vec<F::Output>> + Send
    where
        F: Future + Send,
        F::Output: Send,
    {
        Parts::new(work)
    }

    fn is_alone(&self) -> bool {
        !self.has_peers
    }

    fn is_up(&self, _node: NodeId) -> bool {
        // Connections show it too late.
        self.has_peers
    }

    async fn ask(
        &self,
        to: NodeId,
        question: Rpc,
        bytes: Bytes,
        remaining: Duration,
    ) -> Result<Bytes, Lost> {
        self.nap().await;
        let call = self.calls.begin(to);
        let asked = Outgoing { to, call: call.number(), question, bytes };
        {
            let mut inner = self.lock();
            inner.traces.about.begun |= matches!(question, Rpc::Write | Rpc::Control);
            inner.traces.calls.push(asked);
        }
        within(self, remaining, call.answer()).await.unwrap_or(Err(Lost::Unanswered))
    }

    async fn ask_region(
        &self,
        remote: &RemoteCluster,
        bytes: Bytes,
        limit: Duration,
    ) -> Result<Bytes, String> {
        let port = self.port.as_ref().ok_or("the world has one cluster")?;
        self.nap().await;
        let answer = within(self, limit, port.ask(remote, bytes)).await;
        answer.and_then(Result::ok).ok_or_else(|| format!("{} does not answer", remote.region))
    }

    async fn call(&self, target: &Arc<Target>, call: &Call) -> Answer {
        let (answer, after) = self.tuning.receiver().call(target, call, &mut self.lock().random);
        // The clock of this node may be fast.
        self.sleep(after + after / 8).await;
        answer
    }

    fn kinesis(&self) -> Option<(String, BTreeMap<String, String>)> {
        None
    }

    fn own_store(&self) -> Option<Arc<ObjectStore>> {
        self.stores.as_ref().map(|stores| stores.declared(DEFAULT_STORE))
    }

    fn connect(&self, store: &ObjectStore) -> Result<Arc<dyn Bucket>, BucketError> {
        let bucket = self.stores.as_ref().map(|stores| stores.connect(store));
        bucket.ok_or_else(|| BucketError::Failed(format!("the world has no {}", store.uri)))
    }

    fn scratch(&self) -> Scratch {
        stator_archive::in_memory()
    }

    fn has_room(&self) -> Result<(), ApiError> {
        Ok(())
    }

    fn disk(&self) -> Option<Disk> {
        None
    }

    fn relief(&self) -> Option<u64> {
        None
    }

    fn may_change(&self, _operation: Operation, _table: &str) -> Result<(), ApiError> {
        Ok(())
    }

    fn note(&self, what: Observation) {
        let mut inner = self.lock();
        match what {
            Observation::ReadAtFollower => inner.traces.about.followed = true,
            Observation::ConsistentReadAtFollower => {
                inner.traces.about.followed_consistently = true
            }
            Observation::Misunderstood { from, what, error } => {
                inner.traces.strange = Some(format!("{what} of {from} is not understood: {error}"));
            }
            // Neither the bucket nor the stores of the simulator lose anything.
            Observation::BackupDamaged { .. }
            | Observation::Diverged(_)
            | Observation::ArchiveDiffers { .. } => {
                inner.traces.strange = Some(format!("{what:?}"))
            }
            Observation::Expired => inner.traces.about.expired += 1,
            Observation::AttemptCancelled => inner.traces.about.abandoned += 1,
            Observation::ChangesOutdated(until) => inner.traces.outdated = Some(until),
            Observation::ArchiveGap { table, to, .. } => {
                inner.traces.statements.push(Statement::Gap(table, to));
            }
            Observation::ArchiveFailed { .. }
            | Observation::ArchiveDamaged { .. }
            | Observation::HousekeepingFailed { .. }
            | Observation::RestoreFailed { .. } => {
                inner.traces.statements.push(Statement::Problem(format!("{what:?}")));
            }
            Observation::IndexFed(_)
            | Observation::Conflict
            | Observation::RecordsMissed { .. }
            | Observation::WriteInDoubt { .. }
            | Observation::Shipped(..)
            | Observation::MemberMoved { .. }
            | Observation::RegionTrouble { .. }
            | Observation::JobWaits { .. }
            | Observation::JobDenied { .. }
            | Observation::ReplicaDamaged { .. }
            | Observation::ReplicaRebuilt(_)
            | Observation::TaskFailed { .. }
            | Observation::TaskRecovered { .. }
            | Observation::PolicyWarning { .. }
            | Observation::Split { .. }
            | Observation::IndexRebuilt { .. }
            | Observation::TableFollows { .. } => {}
        }
    }
}

/// Waits for something that the world says.
struct Wait<'a, O> {
    here: &'a Surroundings,
    number: Option<u64>,
    is_over: O,
    /// When it is over at the latest; never: it waits for a newer picture.
    at: Duration,
}

impl<O: Fn(&Inner) -> bool + Unpin> Future for Wait<'_, O> {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        let mut inner = self.here.lock();
        if (self.is_over)(&inner) {
            return Poll::Ready(());
        }
        let number = self.number.unwrap_or(inner.waits);
        inner.waits = inner.waits.max(number + 1);
        let waker = context.waker().clone();
        if self.at == Duration::MAX {
            inner.watchers.insert(number, waker);
        } else {
            inner.timers.insert(number, (self.at, waker));
        }
        drop(inner);
        self.number = Some(number);
        Poll::Pending
    }
}

impl<O> Drop for Wait<'_, O> {
    fn drop(&mut self) {
        if let Some(number) = self.number {
            let mut inner = self.here.lock();
            inner.timers.remove(&number);
            inner.watchers.remove(&number);
        }
    }
}
