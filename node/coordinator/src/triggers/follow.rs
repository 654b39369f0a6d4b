//! The loop of a task: it reads into a backlog, begins the batches that are due, and notes how far that has come.

use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::task::Poll;
use std::time::Duration;

use futures_util::future::{Either, select};
use stator_catalog::FeatureLevel;
use stator_model::LogIndex;
use stator_replica::Event;
use stator_replica::trigger::{self, Outcomes, Position, Progress, Read};
use stator_trigger::Backlog;

use super::budget::Share;
use super::{Fate, Follower, LOOK_EVERY, send};
use crate::Environment;
use crate::base::consumer::Waiter;

/// Bytes of one read for each lane, about.
const READ_BYTES: usize = 4 << 20;
/// How long a busy node waits before it reads on.
const BUSY_PAUSE: Duration = Duration::from_millis(3);

/// Goes on from what the partition has stored, for as long as the task is wanted.
pub(super) async fn run<E: Environment>(
    follower: &Follower<'_, E>,
    progress: Progress,
) -> Option<()> {
    let env = follower.env;
    let mut run = Run {
        follower,
        backlog: Backlog::new(&follower.subscriber.settings, progress.next()),
        share: Share::of(env.shared()),
        read_all_of: None,
        next_read: env.now(),
        noted: None,
        next_note: env.now(),
        waiter: Waiter::default(),
    };
    let mut batches = Vec::new();
    while follower.is_wanted() && run.read().is_some() {
        for (lane, records) in run.backlog.take_due(run.due_by()) {
            batches.push((lane, Box::pin(send::deliver(follower, lane, records))));
        }
        run.note_now_and_then();
        let lane = match select(pin!(next_to_end(&mut batches)), pin!(run.wait())).await {
            Either::Left((Some(lane), _)) => lane,
            // Even if the partition is led here again by now: only a new task has those records.
            Either::Left((None, _)) => break,
            Either::Right(((), _)) => continue,
        };
        run.done(lane);
    }
    // IMPORTANT: a call is never dropped, or the next task would make one beside it.
    while !batches.is_empty() {
        next_to_end(&mut batches).await.into_iter().for_each(|lane| run.done(lane));
    }
    run.note()
}

/// Removes the next batch that ends. Returns its lane, unless it was broken off.
async fn next_to_end<F>(batches: &mut Vec<(usize, Pin<Box<F>>)>) -> Option<usize>
where
    F: Future<Output = Option<()>>,
{
    poll_fn(|context| {
        for (at, (_, batch)) in batches.iter_mut().enumerate() {
            if let Poll::Ready(end) = batch.as_mut().poll(context) {
                let (lane, _) = batches.remove(at);
                return Poll::Ready(end.map(|()| lane));
            }
        }
        Poll::Pending
    })
    .await
}

struct Run<'a, E> {
    follower: &'a Follower<'a, E>,
    backlog: Backlog<'a, Position>,
    share: Share<'a>,
    /// What was applied before a read that came to the end.
    read_all_of: Option<LogIndex>,
    next_read: Duration,
    /// What the partition was last seen to have stored.
    noted: Option<(Position, Outcomes)>,
    next_note: Duration,
    waiter: Waiter,
}

impl<E: Environment> Run<'_, E> {
    fn wants_to_read(&self) -> bool {
        self.backlog.wants_more() && self.share.room() > 0
    }

    fn has_read_all(&self) -> bool {
        self.read_all_of == Some(self.follower.handle.applied())
    }

    /// Reads once, if there is anything new and a lane needs it.
    fn read(&mut self) -> Option<()> {
        let Follower { env, handle, subscriber, .. } = self.follower;
        let (env, settings, table) = (*env, &subscriber.settings, self.follower.table()?);
        self.follower.watch_stream(&table);
        if !self.wants_to_read() || self.has_read_all() || env.now() < self.next_read {
            return Some(());
        }
        // Before the look: whatever is applied after it is read next.
        let applied = handle.applied();
        let room = self.share.room().min(READ_BYTES * settings.lanes);
        let limits = (settings.batch_size * settings.lanes, room);
        let read = trigger::read(env.engine(), handle, self.backlog.end(), limits);
        let Read { changes, until, is_cut } = self.follower.readable(read)?;
        let count = changes.len();
        let records = subscriber.records(env, &table, changes)?;
        self.follower.passed(Fate::Filtered, count - records.len());
        self.backlog.add(records, until, env.now());
        self.read_all_of = (!is_cut).then_some(applied);
        if count > 0 {
            self.give_way();
        }
        self.show();
        Some(())
    }

    fn done(&mut self, lane: usize) {
        self.backlog.done(lane);
        self.give_way();
        self.show();
    }

    /// A busy node that has caught up collects more records for the next call.
    fn give_way(&mut self) {
        let env = self.follower.env;
        if self.read_all_of.is_some() && env.is_busy() {
            self.next_read = env.now() + BUSY_PAUSE;
        }
    }

    fn show(&mut self) {
        self.share.hold(self.backlog.bytes());
        if let Position::Changes(_) = self.backlog.end() {
            let Follower { env, task, .. } = self.follower;
            task.update(*env, |status| status.behind_since = self.backlog.oldest());
        }
    }

    /// No batch waits for its window if nothing can be added to it.
    fn due_by(&self) -> Duration {
        let is_loaded = matches!(self.backlog.end(), Position::Items(pass) if pass.next.is_none());
        if is_loaded || self.share.room() == 0 { Duration::MAX } else { self.follower.env.now() }
    }

    /// The outcomes as they are to be stored; `None` if the cluster may not.
    fn outcomes(&self) -> Option<Outcomes> {
        let level = FeatureLevel::LASTING_TRIGGERS;
        self.follower
            .env
            .view(|view| view.catalog.has_level(level))
            .then(|| self.follower.outcomes())
    }

    fn is_noted(&self) -> bool {
        self.noted.as_ref().is_some_and(|(position, noted)| {
            position == self.backlog.position() && self.outcomes().is_none_or(|now| now == *noted)
        })
    }

    /// Each note is an entry of the log, so it waits for more writes. The core does not do all that it is asked.
    fn note_now_and_then(&mut self) -> Option<()> {
        let env = self.follower.env;
        (env.now() >= self.next_note).then_some(())?;
        let is_loading = matches!(self.backlog.end(), Position::Items(_));
        (is_loading || !self.is_noted()).then_some(())?;
        self.next_note = env.now() + env.settings().position_noted_every;
        let (progress, position) = (self.follower.progress()?, self.backlog.position());
        if is_loading {
            self.follower.show_lag(progress.position);
        }
        self.noted = progress.has_noted(position).then(|| (position.clone(), progress.outcomes));
        self.note()
    }

    fn note(&self) -> Option<()> {
        let Follower { env, handle, subscriber, .. } = self.follower;
        (!self.is_noted() && handle.is_serving()).then_some(())?;
        let (table, position) = (self.follower.table()?, self.backlog.position());
        let outcomes = self.outcomes();
        let note =
            trigger::note((handle, &table), subscriber.subscription, position, outcomes.as_ref());
        env.send(Event::Upkeep(note)).then_some(())
    }

    /// Until there may be something to read, to send or to note.
    async fn wait(&mut self) {
        let Follower { env, handle, .. } = self.follower;
        let (env, now) = (*env, env.now());
        let next_note = (!self.is_noted()).then_some(self.next_note);
        let moments = [self.backlog.next_due(), next_note].into_iter().flatten();
        let limit = moments.fold(now + LOOK_EVERY, Duration::min).saturating_sub(now);
        match self.read_all_of.filter(|_| self.has_read_all()) {
            _ if !self.wants_to_read() => env.sleep(limit).await,
            Some(applied) => _ = self.waiter.at_most(limit, env, handle, applied.next()).await,
            None if now < self.next_read => env.sleep(self.next_read - now).await,
            None => env.yield_now().await,
        }
    }
}
