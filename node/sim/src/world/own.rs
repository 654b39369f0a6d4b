//! What nodes do by themselves for the partitions that they lead.

use std::sync::Arc;

use stator_coordinator::{Task, Thread, tasks};
use stator_model::TableId;
use stator_operation::feed::Feed;
use stator_replica::{ReplicaHandle, feed};

use super::{Fallen, World};
use crate::flight::{OwnTask, Pace};
use crate::process::Process;

impl World<'_> {
    /// Starts the tasks of a node that are wanted and do not run.
    pub(super) fn start_tasks(&mut self, at: usize) {
        let Some(process) = self.nodes.get(at).and_then(|node| node.process.as_ref()) else {
            return;
        };
        let env = Arc::clone(&process.around);
        let mut wanted = wanted(process);
        // Without stores a task for them would only look for them.
        if self.archived.is_none() {
            let of_stores = tasks::wanted(&process.picture, Thread::Archive);
            wanted.retain(|task| !of_stores.contains(task));
        }
        wanted.sort_by_key(|task| Pace::of(*task) == Pace::Linked);
        for task in wanted {
            let naps = match Pace::of(task) {
                Pace::Finite | Pace::Endless => 0,
                Pace::Periodic
                    if self.is_busy() && (self.may_split || task != Task::WatchSplits) =>
                {
                    0
                }
                Pace::Caring if self.plan.ailing.is_some() && !self.is_calm => 0,
                Pace::Linked if self.is_linked() => self.draw_naps(),
                Pace::Periodic | Pace::Caring | Pace::Linked => continue,
            };
            if let Some((node, task)) = self.nodes.get_mut(at).zip(OwnTask::listed(&env, task)) {
                node.own.push(OwnTask { naps, ..task });
            }
        }
    }

    /// Whether nodes run their periodic tasks.
    fn is_busy(&self) -> bool {
        self.plan.busy.is_some() && !self.is_calm
    }

    /// Ends the tasks of this pace on all nodes.
    pub(super) fn end_tasks(&mut self, pace: Pace) {
        self.nodes.iter_mut().for_each(|node| node.own.retain(|own| !own.purpose.has_pace(pace)));
    }

    /// Keeps the first feeds of a run with splits, and more of those that fill an index.
    pub(super) fn keep_feed(&mut self, feed: Feed) {
        let most = if feed.changes.iter().any(|change| change.at.is_none()) { 24 } else { 12 };
        if self.plan.splits.is_some() && !self.is_calm && self.late_feeds.len() < most {
            self.late_feeds.push(feed);
        }
    }

    /// Has them arrive at every node, after all splits: they must change nothing.
    pub(super) fn feed_late(&mut self) {
        let feeds = std::mem::take(&mut self.late_feeds);
        for node in self.nodes.iter_mut().filter(|_| !feeds.is_empty()) {
            let here = node.process.as_ref().map(|process| Arc::clone(&process.around));
            node.own.extend(here.map(|here| OwnTask::late_feeds(here, feeds.clone())));
        }
    }

    /// Has a node look for items that have expired, at its records and at its rows, unless it does.
    pub(super) fn keep_up(&mut self, at: usize) {
        let Some(node) = self.nodes.get_mut(at) else { return };
        let Some(process) = &node.process else { return };
        let has_rows = process.picture.catalog.table(&TableId::TRANSACTIONS).is_some();
        let rows = has_rows.then_some(OwnTask::rows as fn(_) -> _);
        for begin in [OwnTask::expiry, OwnTask::upkeep].into_iter().chain(rows) {
            let task = begin(Arc::clone(&process.around));
            if node.own.iter().all(|own| own.purpose != task.purpose) {
                node.own.push(task);
            }
        }
    }

    /// Lets one of these tasks go on by one step.
    pub(super) fn run_own(&mut self, at: usize, nth: usize) -> Result<(), Fallen> {
        let Some(node) = self.nodes.get_mut(at).filter(|node| nth < node.own.len()) else {
            return Ok(());
        };
        let mut own = node.own.remove(nth);
        self.trace.note(format_args!("{} n{} {:?}", self.moment, at + 1, own.purpose));
        let (done, about) = self.step_slow_task((at, own.naps), &mut own.task)?;
        self.summary.expired += about.expired;
        match (done, self.nodes.get_mut(at)) {
            (Some(has_more), _) => self.has_more |= has_more,
            (None, Some(node)) => node.own.push(own),
            (None, None) => {}
        }
        Ok(())
    }

    /// Whether all indexes have applied all there is, and that is noted.
    pub(super) fn is_all_fed(&self) -> bool {
        self.nodes.iter().filter_map(|node| node.process.as_ref()).all(|process| {
            wanted(process).into_iter().all(|task| {
                let Task::Feed(partition, index) = task else { return true };
                let handle = process.picture.replicas.get(&partition);
                handle.is_none_or(|handle| is_fed(process, handle, index))
            })
        })
    }
}

fn wanted(process: &Process) -> Vec<Task> {
    Thread::ALL.into_iter().flat_map(|thread| tasks::wanted(&process.picture, thread)).collect()
}

fn is_fed(process: &Process, handle: &ReplicaHandle, index: TableId) -> bool {
    let (engine, catalog) = (process.engine(), &process.picture.catalog);
    let table = catalog.partition(handle.partition()).and_then(|it| catalog.table(&it.table));
    let index = table.and_then(|it| it.global_indexes.iter().find(|it| it.id == index));
    let Some(index) = index else { return true };
    let progress = feed::index_progress(engine, handle, index).ok().flatten();
    progress.is_some_and(|progress| {
        let last = feed::last_change(engine, handle);
        progress.next.is_none()
            && last.is_ok_and(|last| last <= progress.until)
            && !feed::is_filled(handle, index, &progress)
    })
}
