//! Delivers the changes of tables to the targets of their triggers, wherever this node leads a partition (ADR 38).
//!
//! For each such partition and trigger there is one task. It reads some records, delivers them all, and only then moves its position,
//! which it notes in the partition now and then. The next leader begins at the note, so records may come again, but none is left out.

mod counts;
pub(crate) mod kinesis;
mod lease;
mod question;
pub mod resend;
mod send;
mod status;
mod subscriber;

use std::sync::{Arc, Mutex};
use std::time::Duration;

use stator_model::{DescriptionVersion, PartitionId, Timestamp, planted};
use stator_replica::trigger::{self, Progress};
use stator_replica::{Event, Published, ReplicaHandle};
use stator_trigger::Record;

pub use self::counts::{Counts, Fate, Shown, of_node};
pub use self::question::answer;
pub use self::status::{all, not_found, probed};
use self::subscriber::{Entry, Subscriber};
use crate::base::consumer::Waiter;
use crate::base::{Backoff, leads};
use crate::{Environment, Observation, Task, replica};

/// Bytes of records that one trigger holds on a node, about. The partitions that are led here share them.
const HELD_BYTES: usize = 32 << 20;
/// Bytes of stored records for one call, about. In JSON they are more.
const CALL_BYTES: usize = 4 << 20;
/// How long a busy node collects records for the next call.
const BUSY_PAUSE: Duration = Duration::from_millis(3);
/// How often a task that waits looks whether the trigger was changed.
const LOOK_EVERY: Duration = Duration::from_secs(1);
const UNREADABLE: &str = "a change log cannot be read for a trigger";

/// A task for each partition that is led here, and each trigger of its table.
pub(crate) fn tasks(view: &Published) -> Vec<Task> {
    let mut tasks = Vec::new();
    for table in view.catalog.tables_with_triggers() {
        let partitions = view.catalog.partitions_of(table.id).iter().map(|it| it.id);
        for partition in partitions.filter(|id| leads(view, *id)) {
            tasks.extend(
                table.triggers.subscriptions().map(|it| Task::Trigger(partition, it.since)),
            );
        }
    }
    tasks
}

/// Delivers the changes of a partition, until it is led elsewhere or the trigger is changed.
pub(crate) async fn run(
    env: &impl Environment,
    partition: PartitionId,
    since: DescriptionVersion,
) -> Option<()> {
    let (task, handle) = (Task::Trigger(partition, since), replica(env, partition)?);
    let table =
        env.view(|view| view.catalog.table(&view.catalog.partition(partition)?.table).cloned())?;
    let subscriber = match Subscriber::of(env, &table, since)? {
        Ok(subscriber) => subscriber,
        Err(why) => {
            task.retries(env, why);
            while handle.is_serving()
                && env.view(|view| {
                    view.catalog.table(&table.id).is_some_and(|it| it.triggers == table.triggers)
                })
            {
                env.sleep(LOOK_EVERY).await;
            }
            return None;
        }
    };
    let follower = Follower { env, handle, task, subscriber, lost: Default::default() };
    let begun = follower.begin().await?;
    let mut position = begun;
    follower.follow(&mut position).await;
    (position > begun).then(|| follower.note(position))?
}

/// One such task.
struct Follower<'a, E> {
    env: &'a E,
    handle: Arc<ReplicaHandle>,
    task: Task,
    subscriber: Subscriber,
    /// The partition's count of lost records, when it was last read.
    lost: Mutex<Option<u64>>,
}

impl<E: Environment> Follower<'_, E> {
    /// Whether it is to go on.
    fn is_wanted(&self) -> bool {
        self.handle.is_serving() && self.subscriber.is_current(self.env)
    }

    fn readable<T>(&self, read: stator_store::Result<T>) -> Option<T> {
        self.env.readable(self.handle.partition(), UNREADABLE, read)
    }

    /// What the partition has stored, once it knows the trigger. Reports the records that were lost since the last look.
    fn progress(&self) -> Option<Progress> {
        let progress = self.readable(trigger::progress(
            self.env.engine(),
            &self.handle,
            self.subscriber.subscription,
        ))??;
        let before = self.lost.lock().ok()?.replace(progress.lost);
        if let Some(count @ 1..) = before.map(|before| progress.lost.saturating_sub(before)) {
            self.missed(
                Fate::Lost,
                count,
                "deleted from the change log, for their age or for a full disk".to_owned(),
            );
        }
        Some(progress)
    }

    fn count(&self, fate: Fate, count: u64) {
        counts::add(self.env, &self.subscriber, |counts| counts.add(fate, count));
    }

    fn missed(&self, fate: Fate, count: u64, what: String) {
        self.count(fate, count);
        self.env.note(Observation::RecordsMissed {
            trigger: self.subscriber.name.clone(),
            count,
            what,
        });
    }

    /// Shows how old the first record after a position is.
    fn show_lag(&self, position: Timestamp) -> Option<()> {
        let first = self
            .readable(trigger::read(self.env.engine(), &self.handle, position, (1, 1)))?
            .changes;
        self.task.update(self.env, |status| {
            status.behind_since = first.first().map(|it| it.logged.at.millis())
        })
    }

    /// The position to go on from, once the partition knows the trigger, that is not paused, and all older changes of its items are delivered.
    async fn begin(&self) -> Option<Timestamp> {
        let mut backoff = Backoff::between(Duration::from_millis(10), LOOK_EVERY);
        while self.is_wanted() {
            if let Some(Progress { position, parent, .. }) = self.progress() {
                // No object is left whose owner an alert could reach.
                if !matches!(&self.subscriber.entry, Entry::Declared(it) if it.released.is_some()) {
                    self.show_lag(position)?;
                }
                let may_begin = match parent {
                    _ if !self.subscriber.settings.is_enabled => false,
                    Some(parent) if !planted!(ChildDeliversFirst) => {
                        question::has_reached(self.env, parent, self.subscriber.subscription.since)
                            .await
                    }
                    Some(_) | None => true,
                };
                if may_begin {
                    return Some(position);
                }
            }
            backoff.wait(self.env).await;
        }
        None
    }

    async fn follow(&self, position: &mut Timestamp) -> Option<()> {
        let (env, mut waiter) = (self.env, Waiter::default());
        let (mut noted_at, mut is_noted) = (env.now(), false);
        while self.is_wanted() {
            // Before the look: whatever is applied after it wakes this.
            let applied = self.handle.applied();
            let (records, until, is_full) = self.collect(*position, &mut waiter).await?;
            let is_quiet = until == *position;
            if planted!(NotedBeforeDelivery) && !records.is_empty() {
                self.note(until)?;
            }
            send::all(self, records).await?;
            (*position, is_noted) = (until, is_noted && is_quiet);
            // Each note is an entry of the log, so it waits for more writes. The core does not do all that it is asked.
            if !is_noted && env.now() >= noted_at + env.settings().position_noted_every {
                is_noted = self.progress().is_some_and(|it| it.is_noted && it.position >= until);
                if !is_noted {
                    self.note(until)?;
                }
                noted_at = env.now();
            }
            if is_full {
                env.step().await;
                continue;
            }
            self.task.update(env, |status| status.behind_since = None);
            if !is_quiet && env.is_busy() {
                env.sleep(BUSY_PAUSE).await;
            }
            while !waiter.until_applied(env, &self.handle, applied.next()).await
                && is_noted
                && self.is_wanted()
            {}
        }
        Some(())
    }

    /// The next records that the filter lets pass, the position after them, and whether there may be more. Waits for the batching window.
    async fn collect(
        &self,
        mut until: Timestamp,
        waiter: &mut Waiter,
    ) -> Option<(Vec<Record>, Timestamp, bool)> {
        let (env, settings, mut records) =
            (self.env, &self.subscriber.settings, Vec::<Record>::new());
        let most = settings.batch_size * settings.lanes;
        let (mut room, mut deadline) = (self.room(), None);
        loop {
            let applied = self.handle.applied();
            let read =
                trigger::read(env.engine(), &self.handle, until, (most - records.len(), room));
            let trigger::Read { changes, until: after, is_cut } = self.readable(read)?;
            let (count, before) = (changes.len(), records.len());
            let table = env.view(|view| view.catalog.table(&self.subscriber.table).cloned())?;
            records.extend(self.subscriber.records(env, &table, changes)?);
            self.count(Fate::Filtered, (count + before - records.len()) as u64);
            room = room.saturating_sub(records.iter().skip(before).map(|it| it.json.len()).sum());
            until = after;
            let Some(first) = records.first() else { return Some((records, until, is_cut)) };
            self.task.update(env, |status| status.behind_since = Some(first.at.millis()));
            let left =
                deadline.get_or_insert(env.now() + settings.window).saturating_sub(env.now());
            if left.is_zero() || records.len() >= most || room == 0 {
                return Some((records, until, is_cut));
            }
            if !is_cut {
                waiter.at_most(left.min(LOOK_EVERY), env, &self.handle, applied.next()).await;
            }
            self.is_wanted().then_some(())?;
        }
    }

    /// The bytes that it may read at once.
    fn room(&self) -> usize {
        let (partitions, nodes) = self.env.view(|view| {
            (view.catalog.partitions_of(self.subscriber.table).len(), view.catalog.nodes().count())
        });
        // A node leads at most what it has replicas of.
        let here = (partitions * 3).div_ceil(nodes.max(3));
        (HELD_BYTES / here.max(1)).min(CALL_BYTES * self.subscriber.settings.lanes)
    }

    fn note(&self, position: Timestamp) -> Option<()> {
        let table = self.env.view(|view| view.catalog.table(&self.subscriber.table).cloned())?;
        let note =
            trigger::note(&self.handle, &table, self.subscriber.subscription.since, position);
        (self.handle.is_serving() && self.env.send(Event::Upkeep(note))).then_some(())
    }
}
