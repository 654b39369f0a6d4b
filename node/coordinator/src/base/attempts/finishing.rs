//! Finishes the items of an attempt, without its client: after the answer, or after the client has gone.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use stator_model::{AttemptId, Commit, Location, RowKey, TableDescription, Timestamp};
use stator_operation::ItemCommand;
use stator_operation::transaction::Finish;
use stator_protocol::{ApiError, ErrorCode};
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore, oneshot};

use super::rows::Rows;
use crate::base::route;
use crate::{Environment, within};

/// Attempts of this node that are not finished, at most. More wait.
const ATTEMPTS: usize = 4096;
/// How long a refusal waits for its items to be released: the client's next request should not meet them.
const RELEASED_WITHIN: Duration = Duration::from_secs(1);
/// How often a finish is sent that gets no answer. After that it is left to the leader of its partition.
const TRIES: usize = 3;

/// What a node has left to do of transactions.
#[derive(Debug)]
pub struct Transactions {
    room: Arc<Semaphore>,
    queue: Mutex<VecDeque<Finishing>>,
    queued: Notify,
    /// Since when each attempt is known to have intents in the partitions that are led here.
    pub(crate) known: Mutex<BTreeMap<AttemptId, Duration>>,
}

/// How an attempt stands, as far as its node knows.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Standing {
    /// It never commits.
    Cancelled,
    /// Its row was asked to commit it with this timestamp.
    Undecided(Timestamp),
    Committed(Commit),
}

/// An attempt whose items are to be finished.
#[derive(Debug)]
pub struct Finishing {
    attempt: AttemptId,
    row: RowKey,
    standing: Standing,
    items: Vec<(Arc<TableDescription>, Location)>,
    /// Dropped when it is done.
    done: Option<oneshot::Sender<()>>,
    _room: Option<OwnedSemaphorePermit>,
}

/// An attempt that is under way. When this is dropped, its items are finished as it stands then.
pub(crate) struct Holding<'a> {
    of: &'a Transactions,
    finishing: Option<Finishing>,
}

impl Default for Transactions {
    fn default() -> Self {
        let room = Arc::new(Semaphore::new(ATTEMPTS));
        Self { room, queue: Mutex::default(), queued: Notify::new(), known: Mutex::default() }
    }
}

impl Transactions {
    fn queue(&self) -> MutexGuard<'_, VecDeque<Finishing>> {
        self.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// An attempt that is to be finished, if there is one.
    pub fn take(&self) -> Option<Finishing> {
        self.queue().pop_front()
    }

    /// The next attempt that is to be finished.
    pub async fn next(&self) -> Finishing {
        loop {
            match self.take() {
                Some(finishing) => return finishing,
                None => self.queued.notified().await,
            }
        }
    }
}

impl<'a> Holding<'a> {
    /// An attempt on these items begins, once there is room for it.
    pub(crate) fn begin<'t, E: Environment, I>(
        env: &'a E,
        (attempt, row): (AttemptId, RowKey),
        items: I,
    ) -> impl Future<Output = Self> + use<'a, E, I>
    where
        I: Iterator<Item = (&'t Arc<TableDescription>, &'t Location)>,
    {
        let items = items.map(|(table, location)| (Arc::clone(table), location.clone())).collect();
        let of = env.shared().state::<Transactions>();
        async move {
            let room = Arc::clone(&of.room).acquire_owned().await.ok();
            let standing = Standing::Cancelled;
            let finishing = Finishing { attempt, row, standing, items, done: None, _room: room };
            Self { of, finishing: Some(finishing) }
        }
    }

    pub(crate) fn stands(&mut self, standing: Standing) {
        self.finishing.iter_mut().for_each(|it| it.standing = standing);
    }

    /// For each of its items, whether it may hold that.
    pub(crate) fn only(&mut self, mut may_hold: impl Iterator<Item = bool>) {
        self.finishing.iter_mut().for_each(|it| it.items.retain(|_| may_hold.next() == Some(true)));
    }

    /// Has its items be finished, and waits a while for that.
    pub(crate) async fn end_soon(mut self, env: &impl Environment) {
        let (done, wait) = oneshot::channel();
        if let Some(finishing) = &mut self.finishing {
            finishing.done = Some(done);
        }
        drop(self);
        within(env, RELEASED_WITHIN, wait).await;
    }
}

impl Drop for Holding<'_> {
    fn drop(&mut self) {
        if let Some(finishing) = self.finishing.take().filter(|it| !it.items.is_empty()) {
            self.of.queue().push_back(finishing);
            self.of.queued.notify_one();
        }
    }
}

impl Finishing {
    /// Does it. What fails is left to the leaders of its partitions.
    pub async fn run(self, env: &impl Environment) {
        let commit = match self.standing {
            Standing::Cancelled => None,
            Standing::Committed(commit) => Some(commit),
            Standing::Undecided(prepared) => {
                let Ok(rows) = Rows::find(env).await else { return };
                let decided = rows.decide(env, self.row, (self.attempt, prepared)).await;
                let Ok(commit) = decided else { return };
                commit
            }
        };
        let mut finishes = Vec::new();
        for (table, location) in &self.items {
            finishes.push(finish(env, Finish::new(table, location.clone(), self.attempt, commit)));
        }
        env.all(finishes).await;
    }
}

/// Finishes one item, wherever its partition is led.
///
/// # Errors
/// If its intent may still be there.
pub(crate) async fn finish(env: &impl Environment, finish: Finish) -> Result<(), ApiError> {
    for _ in 0..TRIES {
        match route::write(env, Box::new(ItemCommand::Finish(finish.clone()))).await {
            Err(error) if error.code() == ErrorCode::InternalServerError => {}
            Err(error) if error.code() != ErrorCode::ResourceNotFoundException => break,
            // If the table is gone, so is the intent.
            Ok(_) | Err(_) => return Ok(()),
        }
    }
    Err(ApiError::unavailable())
}
