//! Transactions in a run: what nodes do for them by themselves, what goes wrong right after their steps, and what is checked when.

use std::sync::Arc;

use stator_coordinator::transactions::Transactions;
use stator_coordinator::{Environment as _, Rpc};
use stator_model::PartitionId;
use stator_replica::Event;

use super::World;
use crate::flight::{OwnTask, Purpose};
use crate::invariants::staleness::OLDEST;
use crate::invariants::transactions::{self, Effects};
use crate::node::{Node, id_of};
use crate::plan::Step;
use crate::violation::{Verdict, Violation};

impl World<'_> {
    /// For how many milliseconds a task that begins may be held up between two steps.
    pub(super) fn draw_naps(&mut self) -> u64 {
        let slow = self.plan.transactions.filter(|_| !self.is_calm).map_or(0, |it| it.slow);
        if self.random.chance(slow, 100) { 30 << self.random.below(7) } else { 0 }
    }

    /// Begins a task for each attempt that a node has to finish.
    pub(super) fn follow_transactions(&mut self, at: usize) {
        let process = self.nodes.get(at).and_then(|node| node.process.as_ref());
        let Some(here) = process.map(|it| Arc::clone(&it.around)) else { return };
        while let Some(finishing) = here.shared().state::<Transactions>().take() {
            let naps = self.draw_naps();
            let task = OwnTask { naps, ..OwnTask::finishing(Arc::clone(&here), finishing) };
            self.nodes
                .get_mut(at)
                .into_iter()
                .zip([task])
                .for_each(|(node, task)| node.own.push(task));
        }
    }

    /// Has a node look for attempts that were abandoned, unless it does or leads none.
    pub(super) fn end_abandoned(&mut self, at: usize) {
        let Some(node) = self.nodes.get_mut(at).filter(|node| !holding(node).is_empty()) else {
            return;
        };
        if let Some(process) = &node.process
            && node.own.iter().all(|own| own.purpose != Purpose::Abandoned)
        {
            node.own.push(OwnTask::abandoned(Arc::clone(&process.around)));
        }
    }

    /// A node is about to apply these entries.
    pub(super) fn note_effects(&mut self, at: usize, entries: Vec<Effects>) -> Verdict {
        let mut steps = Vec::new();
        for entry in entries {
            steps.extend(self.log.add(entry, &self.history.lists.tables, self.moment));
        }
        steps.into_iter().try_for_each(|step| self.strike_after(step, at).map(drop))
    }

    /// A node has taken a step. Perhaps it is struck now, or one that leads intents, or one that a client waits for. Returns which.
    pub(super) fn strike_after(
        &mut self,
        step: Step,
        at: usize,
    ) -> Result<Option<usize>, Violation> {
        let aim = self.plan.transactions.and_then(|it| it.strikes);
        let aim = aim.filter(|(aim, _)| *aim == step && !self.is_calm && self.plan.steer.is_none());
        if !aim.is_some_and(|(_, times)| self.random.chance(1, times)) {
            return Ok(None);
        }
        let holds = |at: &usize| self.nodes.get(*at).is_some_and(|node| !holding(node).is_empty());
        let others: Vec<usize> = match self.random.below(4) {
            0 | 1 => (0..self.nodes.len()).filter(holds).collect(),
            2 => self.list_requests.iter().map(|it| it.on).collect(),
            _ => Vec::new(),
        };
        let at = others.get(self.random.place(others.len())).copied().unwrap_or(at);
        self.strike(step, at).map(|()| Some(at))
    }

    /// A node dies, is cut off, stops, or hands over the partitions in which it leads intents.
    fn strike(&mut self, step: Step, at: usize) -> Verdict {
        let count = self.nodes.len();
        let Some(node) = self.nodes.get_mut(at) else { return Ok(()) };
        let held = holding(node);
        let Some(process) = &mut node.process else { return Ok(()) };
        let (how, until) = (self.random.below(6), self.time + self.random.below(7_000));
        self.trace.note(format_args!(
            "{} n{} is struck after {step:?}: {how} {until}",
            self.moment,
            at + 1
        ));
        self.struck = Some(at);
        self.summary.transactions.strikes += 1;
        match how {
            _ if count == 1 || how < 2 => return self.bury(at, None),
            2 | 3 => self.network.isolate(&[at], count, until),
            4 => node.stopped_until = until,
            _ => {
                let to = id_of((at + 1 + self.random.place(count - 1)) % count);
                process
                    .events
                    .extend(held.into_iter().map(|partition| Event::Transfer { partition, to }));
            }
        }
        Ok(())
    }

    /// Whether nothing of a transaction is on its way, and no item is held.
    pub(super) fn are_transactions_over(&self) -> bool {
        self.plan.transactions.is_none()
            || self.list_requests.is_empty()
                && !self.network.has_request(Rpc::Write)
                && self.nodes.iter().all(|node| holding(node).is_empty())
    }

    /// In the end: compares what clients of lists saw with what was committed.
    pub(super) fn check_transactions(&mut self) -> Verdict {
        let Some(plan) = self.plan.transactions else { return Ok(()) };
        let catalogs = self.sites().into_iter().map(|(_, picture, _)| &picture.catalog);
        let living = catalogs.flat_map(|catalog| catalog.tables()).map(|table| table.id).collect();
        let kept = u64::try_from(plan.settings.kept.as_millis()).unwrap_or(u64::MAX);
        // A step that is too small to be held ends a token early.
        let early = if self.plan.clock_steps { stator_model::clock::LEAST_STEP_MILLIS } else { 0 };
        let kept = if self.plan.clock_jumps { 0 } else { kept.saturating_sub(early) };
        let oldest = self.has_peers().then_some(OLDEST);
        let figures = transactions::hold(&self.history, &self.log, &living, kept, oldest)?;
        self.summary.transactions.add(figures);
        Ok(())
    }
}

/// The partitions that a node leads and that have intents, in an order that is the same in every run.
fn holding(node: &Node) -> Vec<PartitionId> {
    let replicas = node.process.iter().flat_map(|process| process.picture.replicas.values());
    let holding = replicas.filter(|it| it.is_serving() && it.may_have_intents());
    let mut holding: Vec<_> = holding.map(|it| it.partition()).collect();
    holding.sort_unstable();
    holding
}
