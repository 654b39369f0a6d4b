//! Consumes the change log of a partition, as long as that is led here: reads on, hands out what is new, and notes how far that is until the
//! store shows the note.
//!
//! What is changed meanwhile waits and is handed out together, so that a slow reader gets more in one go. A new leader begins where the last
//! one noted that it was: what is handed out may have been handed out before, and must do no harm then.

use std::time::Duration;

use stator_model::LogIndex;
use stator_replica::{Event, Published, ReplicaHandle, Upkeep};
use stator_store::{Engine, Result};
use tokio::sync::oneshot;

use crate::{Environment, within};

/// How often to look for changes if nothing is applied.
const LOOK_EVERY: Duration = Duration::from_secs(1);

/// What is made of the changes of a partition.
pub(crate) trait Consumer: Sync {
    /// What it takes to read them: the table, and for what they are read.
    type About: Send + Sync;
    /// How far it is.
    type Position: Send + Sync;
    /// What is handed out in one go.
    type Batch: Send;

    /// `None`: the changes are not wanted any more.
    fn about(&self, view: &Published, handle: &ReplicaHandle) -> Option<Self::About>;
    /// The position that was noted last; `None` if none was.
    fn noted(
        &self,
        engine: &dyn Engine,
        handle: &ReplicaHandle,
        about: &Self::About,
    ) -> Result<Option<Self::Position>>;
    /// Where it begins if nothing was noted; `None` if it cannot yet.
    fn begin(
        &self,
        engine: &dyn Engine,
        handle: &ReplicaHandle,
        about: &Self::About,
    ) -> Result<Option<Self::Position>>;
    /// What comes after a position, and the position after that; `None` if there is nothing new.
    fn read(
        &self,
        env: &impl Environment,
        handle: &ReplicaHandle,
        about: &Self::About,
        position: &Self::Position,
    ) -> Result<Option<(Self::Batch, Self::Position)>>;
    /// Hands a batch out; `false` if it is not for this node to do so any more.
    fn hand_out(
        &self,
        env: &impl Environment,
        handle: &ReplicaHandle,
        batch: Self::Batch,
    ) -> impl Future<Output = bool> + Send;
    /// The note of a position.
    fn note(
        &self,
        handle: &ReplicaHandle,
        about: &Self::About,
        position: &Self::Position,
    ) -> Upkeep;
    /// It is so far. Repeated as long as it runs.
    fn reached(
        &self,
        env: &impl Environment,
        handle: &ReplicaHandle,
        about: &Self::About,
        position: &Self::Position,
    );
}

/// Consumes a partition until it is led elsewhere, or its changes are not wanted any more.
pub(crate) async fn consume<F>(env: &impl Environment, handle: &ReplicaHandle, consumer: &F)
where
    F: Consumer,
    F::Position: PartialEq,
{
    let what = "a change log cannot be read";
    let Some(mut position) = begin(env, handle, consumer).await else { return };
    let (mut noted_at, mut waiter) = (env.now(), Waiter::default());
    while handle.is_serving()
        && let Some(about) = env.view(|view| consumer.about(view, handle))
    {
        // Before the look: whatever is applied after it wakes this.
        let applied = handle.applied();
        let next = consumer.read(env, handle, &about, &position);
        let Some(next) = env.readable(handle.partition(), what, next) else { return };
        let is_quiet = next.is_none();
        if let Some((batch, after)) = next {
            if !consumer.hand_out(env, handle, batch).await {
                return;
            }
            position = after;
        }
        if is_quiet || env.now() >= noted_at + env.settings().position_noted_every {
            consumer.reached(env, handle, &about, &position);
            let noted = consumer.noted(env.engine(), handle, &about);
            let Some(noted) = env.readable(handle.partition(), what, noted) else { return };
            // The core does not do all that it is asked.
            if noted.as_ref() != Some(&position)
                && !env.send(Event::Upkeep(consumer.note(handle, &about, &position)))
            {
                return;
            }
            noted_at = env.now();
        }
        if is_quiet {
            waiter.until_applied(env, handle, applied.next()).await;
        } else {
            env.step().await;
        }
    }
}

/// Where it goes on. A consumer that is new begins now, and that is noted first.
async fn begin<F: Consumer>(
    env: &impl Environment,
    handle: &ReplicaHandle,
    consumer: &F,
) -> Option<F::Position> {
    let what = "a change log cannot be read";
    let (mut begin, mut waiter) = (None, Waiter::default());
    while handle.is_serving() {
        let about = env.view(|view| consumer.about(view, handle))?;
        let applied = handle.applied();
        let noted = consumer.noted(env.engine(), handle, &about);
        let noted = env.readable(handle.partition(), what, noted)?;
        if noted.is_some() {
            return noted;
        }
        // IMPORTANT: once. What is noted again must not be later than what was handed out since.
        if begin.is_none() {
            let first = consumer.begin(env.engine(), handle, &about);
            begin = env.readable(handle.partition(), what, first)?;
        }
        if let Some(begin) = &begin
            && !env.send(Event::Upkeep(consumer.note(handle, &about, begin)))
        {
            return None;
        }
        waiter.until_applied(env, handle, applied.next()).await;
    }
    None
}

/// Waits for entries of a partition. While none comes it stays one waiter of the replica, however often it waits.
#[derive(Default)]
pub(crate) struct Waiter(Option<(LogIndex, oneshot::Receiver<()>)>);

impl Waiter {
    /// Waits until this is applied or the replica stops serving, or for a while. Returns whether it was one of the first two.
    pub(crate) async fn until_applied(
        &mut self,
        env: &impl Environment,
        handle: &ReplicaHandle,
        index: LogIndex,
    ) -> bool {
        self.at_most(LOOK_EVERY, env, handle, index).await
    }

    /// The same for this long.
    pub(crate) async fn at_most(
        &mut self,
        limit: Duration,
        env: &impl Environment,
        handle: &ReplicaHandle,
        index: LogIndex,
    ) -> bool {
        self.0.take_if(|(waited_for, _)| *waited_for != index);
        let (_, wait) = self.0.get_or_insert_with(|| {
            let (woken, wait) = oneshot::channel();
            handle.when_applied(index, Box::new(move || _ = woken.send(())));
            (index, wait)
        });
        let is_woken = within(env, limit, wait).await.is_some();
        self.0.take_if(|_| is_woken);
        is_woken
    }
}
