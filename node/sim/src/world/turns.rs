//! What goes on, one after the other: threads of nodes, clients, messages and time.

use std::time::Duration;

use stator_model::Timestamp;
use stator_replica::Event;

use super::{Fallen, World};
use crate::invariants::{change_log, local_indexes};
use crate::node::Node;
use crate::plan::Loss;
use crate::process::Actor;

/// What goes on.
#[derive(Clone, Copy, Debug)]
pub(super) enum Turn {
    /// A thread of a node.
    Actor(usize, Actor),
    /// A client.
    Client(usize),
    /// A client of lists.
    ListClient(usize),
    /// A request of such a client: the so-and-so-manieth.
    ListRequest(usize),
    /// Work that a node does for another: the so-and-so-manieth.
    Job(usize, usize),
    /// What a node does by itself: likewise.
    Own(usize, usize),
    /// One of so many messages.
    Message(usize),
    /// Time goes by.
    Time,
    /// Time goes by until there is something to do.
    Idle,
    /// A clock is set.
    Jump,
    /// A store falls behind, or catches up.
    Pressure,
}

impl World<'_> {
    pub(super) fn draw_turn(&mut self) -> Turn {
        self.set_times();
        let weights = &self.weights;
        let mut turns = Vec::with_capacity(16);
        for (at, node) in self.nodes.iter().enumerate() {
            let Some(process) = node.process.as_ref().filter(|_| node.is_awake(self.time)) else {
                continue;
            };
            let now = node.now(self.time).running;
            let actors = Actor::ALL.iter().zip(node.pace);
            turns.extend(
                actors
                    .filter(|(actor, _)| {
                        process.is_enabled(**actor, now) && !self.waits_for_disk(at, **actor)
                    })
                    .map(|(actor, weight)| (Turn::Actor(at, *actor), weight)),
            );
            let jobs = node.jobs.iter().enumerate().filter(|(_, job)| job.task.is_runnable());
            turns.extend(jobs.map(|(nth, _)| (Turn::Job(at, nth), weights.messages)));
            let own = node.own.iter().enumerate().filter(|(_, own)| own.task.is_runnable());
            turns.extend(own.map(|(nth, _)| (Turn::Own(at, nth), weights.messages)));
        }
        let clients = (0..self.clients.len()).filter(|at| self.client_may_go_on(*at));
        turns.extend(clients.map(|at| (Turn::Client(at), weights.clients)));
        turns.extend(self.list_turns().map(|turn| (turn, weights.clients + weights.messages)));
        let messages = self.network.due(self.time, |to| self.takes_messages(to));
        if messages > 0 {
            turns.push((Turn::Message(messages), weights.messages));
        }
        if turns.is_empty() && self.is_one_of_several() {
            return Turn::Idle;
        }
        turns.extend([
            (Turn::Time, weights.time),
            (Turn::Jump, weights.jump),
            (Turn::Pressure, weights.pressure),
        ]);
        self.random.weighted(&turns).unwrap_or(Turn::Time)
    }

    /// A machine whose process is stopped keeps what arrives; one without a process does not.
    pub(super) fn takes_messages(&self, to: usize) -> bool {
        self.nodes.get(to).is_some_and(|node| self.time >= node.stopped_until)
    }

    pub(super) fn take_turn(&mut self, turn: Turn, may_ask: bool) -> Result<(), Fallen> {
        self.moment += 1;
        self.history.times.note(self.moment, self.time);
        match turn {
            Turn::Actor(at, actor) => self.run_actor(at, actor),
            Turn::Client(at) => self.run_client(at, may_ask),
            Turn::ListClient(at) => Ok(self.run_list_client(at)?),
            Turn::ListRequest(nth) => self.run_list_request(nth),
            Turn::Job(at, nth) => self.run_job(at, nth),
            Turn::Own(at, nth) => self.run_own(at, nth),
            Turn::Message(messages) => {
                let nth = self.random.place(messages);
                self.deliver(nth)
            }
            Turn::Time => {
                // Time goes by for several nodes when none has anything to do: see `Turn::Idle`.
                let often = if self.is_one_of_several() { 100 } else { 10 };
                let most = if self.random.chance(1, often) { 200 } else { 4 };
                self.time += self.random.below(most);
                Ok(())
            }
            Turn::Idle => {
                self.pass_to_next_wake();
                self.time += self.random.below(3);
                Ok(())
            }
            Turn::Pressure => {
                self.press();
                Ok(())
            }
            Turn::Jump => {
                let most = if self.random.chance(1, 4) { 3_600_000 } else { 1_500 };
                let (jump, forward) = (self.random.below(most), self.random.chance(1, 2));
                let at = self.random.place(self.nodes.len());
                if let Some(node) = self.nodes.get_mut(at) {
                    node.clock.jump(jump, forward);
                    let wall = node.now(self.time).wall.0;
                    self.trace.note(format_args!(
                        "{} the clock of n{} jumps to {wall}",
                        self.moment,
                        at + 1
                    ));
                }
                Ok(())
            }
        }
    }

    fn run_actor(&mut self, at: usize, actor: Actor) -> Result<(), Fallen> {
        let (has_peers, forgotten) = (self.has_peers(), self.forgotten());
        let pace = (actor == Actor::Tick && self.plan.limps).then(|| self.disk_pace(at));
        if actor == Actor::Log {
            self.has_synced(at);
        }
        let Some(node) = self.nodes.get_mut(at) else { return Ok(()) };
        let now = node.now(self.time);
        let Some(process) = &mut node.process else { return Ok(()) };
        self.trace.note(format_args!("{} n{} {actor:?}", self.moment, at + 1));
        process.events.extend(pace.map(Event::DiskPace));
        let (version, was_ready) = (process.version, process.picture.ready);
        process
            .run(actor, now, &mut self.random, &mut node.watch)
            .map_err(|death| Fallen { at, death })?;
        let has_changed = process.version != version;
        if has_changed {
            let nodes = process.picture.catalog.nodes();
            self.away.extend(nodes.filter_map(|it| Some((it.id, it.away?))));
        }
        if has_changed && process.picture.ready && !was_ready {
            node.watch.ready(&process.picture)?;
            local_indexes::hold(&process.picture, process.engine())?;
            change_log::hold(&[(node.id, &process.picture, process.engine())], forgotten)?;
        }
        if has_peers {
            self.staleness.look(node.id, &process.picture, (self.time, now.running))?;
        }
        if has_changed {
            self.log.look(&process.picture.catalog);
            change_log::children_record(&process.picture, process.engine())?;
        }
        if let Some(archived) = &mut self.archived {
            archived.watch.committed(node.watch.take_item_writes())?;
            if has_changed {
                archived.watch.look(&process.picture.catalog, self.moment)?;
            }
        }
        let post = std::mem::take(&mut process.post);
        let streams = std::mem::take(&mut process.streams);
        self.agreement.committed(node.id, &node.watch.take_committed())?;
        let effects = node.watch.take_effects();
        let members = node.watch.take_members();
        let has_destroyed = members.has_destroyed();
        self.members.received(node.id, members)?;
        post.into_iter().try_for_each(|envelope| self.post(at, envelope))?;
        streams.into_iter().for_each(|(to, pieces)| self.stream(at, to, pieces));
        if has_changed || actor == Actor::Upkeep {
            self.report_catalog(at);
            self.start_tasks(at);
        }
        // There is no end to it by itself: see `expire_everything`.
        if actor == Actor::Upkeep && (!self.is_calm || self.is_linked()) {
            self.keep_up(at);
        }
        if actor == Actor::Upkeep {
            self.switch_class(at);
            self.end_abandoned(at);
        }
        if has_changed {
            self.check_tasks(at)?;
        }
        self.report_entries(&effects);
        self.note_effects(at, effects)?;
        if has_destroyed && !self.is_calm && !self.plan.limps && self.random.chance(1, 4) {
            // Those that stay lose power, and with it whatever they do not know for certain.
            let stay = (0..self.nodes.len()).filter(|other| *other != at);
            stay.for_each(|other| self.crash(other, Loss::Power));
        }
        Ok(())
    }

    /// Up to when changes may be deleted.
    pub(super) fn forgotten(&self) -> Timestamp {
        self.nodes.iter().map(|node| node.watch.forgotten()).max().unwrap_or_default()
    }

    /// Lets time go by until there is something to do.
    pub(super) fn pass_to_next_wake(&mut self) {
        let mut next = u64::MAX;
        let sooner = |next: u64, node: &Node, at: Option<Duration>| {
            let at = at.map_or(u64::MAX, |at| node.clock.when(at));
            next.min(at.max(node.stopped_until))
        };
        for node in &self.nodes {
            match &node.process {
                Some(process) => {
                    next = sooner(next, node, Some(process.wakes_at()));
                    next = sooner(next, node, process.around.wakes_at());
                }
                None => next = next.min(node.starts_at),
            }
        }
        for client in &self.clients {
            match &client.call {
                Some(_) if self.has_peers() && !self.is_calm => {
                    next = next.min(client.waits_until);
                }
                None if client.asks_at > self.time => next = next.min(client.asks_at),
                Some(_) | None => {}
            }
        }
        let asks = self.list_clients.iter().map(|it| it.asks_at).filter(|at| *at > self.time);
        next = asks.filter(|_| !self.is_calm).fold(next, u64::min);
        next = next.min(
            self.network
                .wakes_at(|to| self.nodes.get(to).map_or(u64::MAX, |node| node.stopped_until)),
        );
        let bucket = self.archived.as_ref().and_then(|it| it.stores.bucket.wakes_at());
        next = next.min(bucket.unwrap_or(u64::MAX));
        let next = if next == u64::MAX { self.time } else { next };
        self.time = next.max(self.time + 1);
    }
}
