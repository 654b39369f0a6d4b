//! Clients: what they ask of which node, and how that goes on there.

use std::sync::Arc;

use stator_protocol::{ApiError, ErrorCode};
use stator_replica::Event;

use super::short::Command;
use super::{Client, Fallen, World};
use crate::client::{self, Ask, Call};
use crate::environment::{About, Traces};
use crate::node::Node;
use crate::process::{Death, Process};
use crate::task::Task;
use crate::violation::Violation;

impl World<'_> {
    pub(super) fn may_ask(&self, node: &Node) -> bool {
        let process = node.process.as_ref().filter(|_| node.is_awake(self.time));
        process.is_some_and(Process::is_open)
    }

    pub(super) fn client_may_go_on(&self, at: usize) -> bool {
        let Some(client) = self.clients.get(at) else { return false };
        if self.hangs_up(client) {
            return true;
        }
        match &client.call {
            Some((on, call)) => self
                .nodes
                .get(*on)
                .is_some_and(|node| node.is_awake(self.time) && call.flight.task.is_runnable()),
            None => {
                self.time >= client.asks_at
                    && !self.is_calm
                    && self.nodes.iter().any(|node| self.may_ask(node))
            }
        }
    }

    fn hangs_up(&self, client: &Client) -> bool {
        let may = self.has_peers() && !self.is_calm;
        may && client.call.is_some() && self.time >= client.waits_until
    }

    pub(super) fn run_client(&mut self, at: usize, may_ask: bool) -> Result<(), Fallen> {
        let hangs_up = self.clients.get(at).is_some_and(|client| self.hangs_up(client));
        let Some(client) = self.clients.get_mut(at) else { return Ok(()) };
        let began = client.began;
        if let Some((on, call)) = client.call.take_if(|_| hangs_up) {
            // The server drops the request where it is; what was begun goes on.
            let Call { ask, called, flight } = call;
            self.trace.note(format_args!(
                "{} {ask:?} of {called}: the client hangs up on n{}",
                self.moment,
                on + 1
            ));
            client::lost(&mut self.history, ask, called, flight.about);
            if ask.item_name().is_some() {
                self.judge_service(on, began, false)?;
            }
            return Ok(());
        }
        let Some((on, call)) = client.call.take() else {
            if may_ask {
                let ask = self.draw_ask(at);
                if let Some(to) = self.draw_node() {
                    let call = self.begin(ask, to)?;
                    self.put_call(at, Some((to, call)));
                    let most = if self.random.chance(1, 2) { 400 } else { 4_000 };
                    let patience = 100 + self.random.below(most);
                    if let Some(client) = self.clients.get_mut(at) {
                        (client.began, client.waits_until) = (self.time, self.time + patience);
                    }
                }
            }
            return Ok(());
        };
        let ask = call.ask;
        match self.step_call(on, call)? {
            Some(call) => self.put_call(at, Some((on, call))),
            None => {
                if ask.item_name().is_some() {
                    let has_failed = matches!(
                        self.last_error,
                        Some(ErrorCode::InternalServerError | ErrorCode::ServiceUnavailable)
                    );
                    self.judge_service(on, began, has_failed)?;
                }
                let missed = self.last_error == Some(ErrorCode::ResourceNotFoundException);
                let (times, of, most) = if self.has_peers() { (3, 4, 600) } else { (1, 4, 50) };
                let pauses = self.random.chance(times, of) && !self.plan.is_racing;
                let pause = if pauses { self.random.below(most) } else { 0 };
                if let Some(client) = self.clients.get_mut(at) {
                    client.asks_at = self.time + pause;
                    client.missed = ask.item_name().filter(|_| missed);
                }
            }
        }
        Ok(())
    }

    /// What a client asks next.
    fn draw_ask(&mut self, at: usize) -> Ask {
        let makes = self.random.chance(1, 2);
        let missed = self.clients.get_mut(at).and_then(|client| client.missed.take());
        match missed.filter(|_| makes) {
            Some(name) => Ask::Create { name, indexed: self.random.chance(1, 2) },
            None => {
                let versions = &self.history.versions;
                Ask::draw(self.plan, &mut self.random, &mut self.writes, versions)
            }
        }
    }

    /// A node that lets clients in.
    pub(super) fn draw_node(&mut self) -> Option<usize> {
        let places = self.nodes.iter().enumerate();
        let open: Vec<usize> = places
            .filter(|(at, node)| self.may_ask(node) && !self.is_unable(*at))
            .map(|(at, _)| at)
            .collect();
        open.get(self.random.place(open.len())).copied()
    }

    pub(super) fn put_call(&mut self, at: usize, call: Option<(usize, Call)>) {
        if let Some(client) = self.clients.get_mut(at) {
            client.call = call;
        }
    }

    pub(super) fn begin(&mut self, ask: Ask, to: usize) -> Result<Call, Violation> {
        self.flights += 1;
        let (moment, flight) = (self.moment, self.flights);
        self.trace.note(format_args!("{moment} f{flight} asks n{} {ask:?}", to + 1));
        let process = self.nodes.get(to).and_then(|node| node.process.as_ref());
        let asked = process
            .map(|process| Call::begin((ask, self.plan), Arc::clone(&process.around), moment));
        asked.unwrap_or_else(|| Err(Violation::new("replies", "a node without a process is asked")))
    }

    /// Lets a client's request go on by one step. Gives it back unless it is answered.
    pub(super) fn step_call(&mut self, on: usize, mut call: Call) -> Result<Option<Call>, Fallen> {
        let (done, about) = self.step_task(on, &mut call.flight.task)?;
        call.flight.about.add(about);
        let Some(result) = done else { return Ok(Some(call)) };
        let Call { ask, called, flight } = call;
        let verdict = result.as_ref().map_or_else(|error| error.code().name(), |_| "success");
        self.trace.note(format_args!("{} {ask:?} of {called} gets {verdict}", self.moment));
        self.last_error = result.as_ref().err().map(ApiError::code);
        self.summary.followed += u64::from(flight.about.followed);
        self.summary.followed_consistently += u64::from(flight.about.followed_consistently);
        let at = (ask, called, self.moment);
        // A node knows of tables what it has applied of the catalog.
        let may_lag = self.has_peers() && !self.at_rest;
        let known = (self.plan.names, self.plan.keys, may_lag);
        client::answered(&mut self.history, known, at, flight.about, &result)?;
        Ok(None)
    }

    /// Lets a task of a node go on by one step; with its outcome if that was the last.
    pub(super) fn step_task<T>(
        &mut self,
        on: usize,
        task: &mut Task<T>,
    ) -> Result<(Option<T>, About), Fallen> {
        self.step_slow_task((on, 0), task)
    }

    /// Likewise one that may be held up for so many milliseconds.
    pub(super) fn step_slow_task<T>(
        &mut self,
        (on, naps): (usize, u64),
        task: &mut Task<T>,
    ) -> Result<(Option<T>, About), Fallen> {
        let no_process = || Violation::new("replies", "a task goes on without a process");
        let node = self.nodes.get_mut(on).ok_or_else(no_process)?;
        node.set_time(self.time);
        let process = node.process.as_mut().ok_or_else(no_process)?;
        process.around.set_naps(if self.is_calm { 0 } else { naps });
        let done = task.step();
        let Traces { events, calls, about, outdated, failed, strange, statements } =
            process.around.take_traces();
        let mut feeds = Vec::new();
        for mut event in events {
            if let Event::Write(request) = &event {
                let (moment, partition) = (self.moment, request.partition);
                self.trace.note(format_args!(
                    "{moment} n{} {partition} gets {}",
                    on + 1,
                    Command(&request.command)
                ));
            }
            if let Event::Feed(request) = &event {
                feeds.push(request.feed.clone());
            }
            if let (Event::Write(request), Some(archived)) = (&event, &mut self.archived) {
                archived.keep_put(&request.command);
            }
            if let Event::Catalog(request) = &mut event {
                self.names.asked(&mut self.history, self.moment, request);
                self.epochs.asked(request);
            }
            process.events.push_back(event);
        }
        outdated.into_iter().for_each(|until| node.watch.forgets(until));
        feeds.into_iter().for_each(|feed| self.keep_feed(feed));
        calls.into_iter().for_each(|call| self.call(on, call));
        self.summary.transactions.abandoned += about.abandoned;
        self.follow_transactions(on);
        for statement in statements {
            self.trace.note(format_args!("{} n{} says: {statement}", self.moment, on + 1));
            let forgotten = self.forgotten();
            let archived = self.archived.as_mut().filter(|it| !it.is_pruned);
            archived.map_or(Ok(()), |it| it.watch.said(statement, forgotten))?;
        }
        if let Some(causes) = failed {
            return Err(Fallen {
                at: on,
                death: Death::Failed { doing: "read the store", causes },
            });
        }
        strange.map_or(Ok((done, about)), |seen| Err(Violation::new("replies", seen).into()))
    }
}
