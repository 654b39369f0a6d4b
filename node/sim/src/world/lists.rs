//! Clients of lists: what they ask of which node, and when they ask again.
//!
//! One that has waited long enough goes on. Its node may not notice that: then the request goes on too, beside the next try.

use std::sync::Arc;
use std::time::Duration;

use stator_coordinator::Environment as _;
use stator_operation::transaction::Try;
use stator_operation::{Reply, Request};
use stator_protocol::{ApiError, ErrorCode};

use super::turns::Turn;
use super::{Fallen, World};
use crate::flight;
use crate::invariants::progress;
use crate::linear::Moment;
use crate::lists::{Ask, Fate, Key, Way};
use crate::plan::Step;
use crate::task::Task;
use crate::violation::{Verdict, Violation};

/// Tries of one call, at most.
const TRIES: usize = 4;

/// A client of lists.
#[derive(Default)]
pub(super) struct ListClient {
    /// It asks then, whether it has its answer or not.
    pub(super) asks_at: u64,
    /// What it has asked last, and when.
    last: Option<(Ask, Moment)>,
    /// What the answer to that said of a change.
    fate: Option<Fate>,
}

/// A request of such a client in a node.
pub(super) struct ListRequest {
    pub(super) on: usize,
    pub(super) ask: Ask,
    called: Moment,
    delay: Delay,
    pub(super) task: Task<Result<Reply, ApiError>>,
}

/// For how many milliseconds a request is held up.
#[derive(Clone, Copy, Default)]
struct Delay {
    /// On its way to the node. The node does not notice if the client goes on meanwhile.
    first: u64,
    /// Between two steps, at most.
    naps: u64,
}

impl World<'_> {
    /// The clients and the requests that may go on.
    pub(super) fn list_turns(&self) -> impl Iterator<Item = Turn> {
        let is_due = |it: &ListClient| {
            !self.is_calm && self.time >= it.asks_at && self.nodes.iter().any(|it| self.may_ask(it))
        };
        let is_runnable = |it: &ListRequest| {
            it.task.is_runnable() && self.nodes.get(it.on).is_some_and(|it| it.is_awake(self.time))
        };
        let clients = self.list_clients.iter().enumerate().filter(move |(_, it)| is_due(it));
        let requests = self.list_requests.iter().enumerate().filter(move |(_, it)| is_runnable(it));
        clients
            .map(|(at, _)| Turn::ListClient(at))
            .chain(requests.map(|(at, _)| Turn::ListRequest(at)))
    }

    pub(super) fn run_list_client(&mut self, at: usize) -> Verdict {
        let Some(client) = self.list_clients.get_mut(at).map(std::mem::take) else { return Ok(()) };
        let called = client.last.as_ref().map(|(_, called)| *called);
        let waiting = self
            .list_requests
            .iter()
            .position(|it| Some(it.called) == called && it.delay.first == 0);
        if let Some(nth) = waiting.filter(|_| self.random.chance(1, 2)) {
            let ListRequest { on, called, .. } = self.list_requests.remove(nth);
            self.trace.note(format_args!(
                "{} n{} drops the request of {called}",
                self.moment,
                on + 1
            ));
            self.follow_transactions(on);
        }
        let is_open = |at: &usize| self.nodes.get(*at).is_some_and(|node| self.may_ask(node));
        let struck = self.struck.filter(is_open).filter(|_| self.random.chance(1, 3));
        let Some(on) = struck.or_else(|| self.draw_node()) else { return Ok(()) };
        let ask = self.draw_list_ask(&client, on);
        let (delay, most) = self.draw_delay(ask.as_ref());
        let asks_at = self.time + 10 + self.random.below(most);
        if let Some(client) = self.list_clients.get_mut(at) {
            let last = ask.clone().map(|ask| (ask, self.moment));
            *client = ListClient { asks_at, last, fate: None };
        }
        ask.map_or(Ok(()), |ask| self.send_list_ask(ask, on, delay))
    }

    /// How a request is held up, and for how many milliseconds its client waits at most.
    fn draw_delay(&mut self, ask: Option<&Ask>) -> (Delay, u64) {
        let Some(ask) = ask else { return (Delay::default(), 300) };
        let toggles = self.plan.transactions.is_some_and(|it| it.toggles);
        let naps = self.draw_naps();
        match (ask, self.random.below(4)) {
            (Ask::Read(..), _) if toggles => (Delay { first: 0, naps: 500 }, 8_000),
            // It is overtaken by its next try.
            (Ask::Write { .. }, 0) if naps > 0 => (Delay { first: 300 + naps, naps: 0 }, 50),
            (_, 1) => (Delay { first: 0, naps }, naps.max(300)),
            (_, _) => (Delay { first: 0, naps }, 4_000),
        }
    }

    /// The lists of the tables that a node shows.
    fn lists_at(&self, on: usize) -> Option<Vec<Key>> {
        let catalog = &self.nodes.get(on)?.process.as_ref()?.picture.catalog;
        Some(Key::all(catalog, self.plan.names, self.plan.transactions.as_ref()?))
    }

    /// Another try, a read of what was just written, or something new.
    fn draw_list_ask(&mut self, client: &ListClient, on: usize) -> Option<Ask> {
        let mut all = self.lists_at(on)?;
        let (lists, random) = (&mut self.history.lists, &mut self.random);
        if let Some((ask @ Ask::Write { number, nth }, _)) = &client.last {
            let again = match client.fate {
                None | Some(Fate::Unknown | Fate::NotDone) => random.chance(3, 4),
                // As if the answer were lost.
                Some(Fate::Done) => random.chance(1, 8),
                Some(Fate::Cancelled | Fate::Mismatch) => false,
            };
            if again && nth + 1 < TRIES && lists.changes.get(number)?.token().is_some() {
                return lists.try_change(*number, self.moment);
            }
            let mut written = lists.keys(ask);
            written.retain(|key| all.contains(key));
            if client.fate == Some(Fate::Done) && !written.is_empty() && random.chance(1, 3) {
                let key = *written.get(random.place(written.len()))?;
                return Some(Ask::draw_read(key, &all, random));
            }
        }
        let key = *all.get(random.place(all.len()))?;
        let plan = self.plan.transactions?;
        if random.chance(plan.reads, 100) {
            let both = plan.toggles.then(|| Ask::Read(Way::Together, all.clone()));
            return both.or_else(|| Some(Ask::draw_read(key, &all, random)));
        }
        self.writes += 1;
        if let (true, [one, other]) = (plan.toggles, all.as_slice()) {
            lists.toggle(self.writes, *one, (*other, self.log.last(*other)));
            return lists.try_change(self.writes, self.moment);
        }
        // Fewer lists meet more often.
        if random.chance(1, 3) {
            all.retain(|it| it.table == key.table && it.is_account == key.is_account);
        }
        // Conditions that held a moment ago, so that most of them do.
        lists.draw_change(self.writes, (&all, |key| self.log.last(key)), random);
        lists.try_change(self.writes, self.moment)
    }

    fn send_list_ask(&mut self, ask: Ask, on: usize, delay: Delay) -> Verdict {
        let (lists, called) = (&self.history.lists, self.moment);
        let process = self.nodes.get(on).and_then(|node| node.process.as_ref());
        let Some((process, (operation, body))) = process.zip(lists.body(&ask)) else {
            return Ok(());
        };
        let (change, tried) = match ask {
            Ask::Write { number, nth } => {
                let tried = Try::of_headers(&number.to_string(), &format!("attempt={}", nth + 1));
                (lists.changes.get(&number), tried)
            }
            Ask::Read(..) => (None, None),
        };
        self.trace.note(format_args!("{called} asks n{} {ask:?} {change:?}", on + 1));
        let body = body.to_string().into_bytes();
        let request = Request::parse(operation, &body).map_err(|error| {
            Violation::new("replies", format!("{ask:?} was refused: {error:?}"))
        })?;
        let tables = lists.keys(&ask).into_iter().map(|key| key.table).collect();
        let here = Arc::clone(&process.around);
        let task = Task::new(async move {
            here.sleep(Duration::from_millis(delay.first)).await;
            flight::about_tables(here, tables, request, (operation, body, tried)).await
        });
        self.list_requests.push(ListRequest { on, ask, called, delay, task });
        Ok(())
    }

    /// Lets a request go on by one step.
    pub(super) fn run_list_request(&mut self, nth: usize) -> Result<(), Fallen> {
        let mut request = self.list_requests.remove(nth);
        let (done, _) = self.step_slow_task((request.on, request.delay.naps), &mut request.task)?;
        let Some(result) = done else {
            self.list_requests.push(request);
            return Ok(());
        };
        let ListRequest { on, ask, called, .. } = request;
        self.last_error = result.as_ref().err().map(ApiError::code);
        let verdict = self.last_error.map_or("success", ErrorCode::name);
        self.trace.note(format_args!("{} {ask:?} of {called} gets {verdict}", self.moment));
        let accounts = self.plan.transactions.map_or(0, |it| it.accounts);
        let fate = self.history.lists.answered((&ask, (called, self.moment)), &result, accounts)?;
        let most = if self.has_peers() { 300 } else { 20 };
        let is_missing = self.last_error == Some(ErrorCode::ResourceNotFoundException);
        let most = if is_missing { 500 } else { most };
        let pause =
            if is_missing || self.random.chance(1, 2) { self.random.below(most) } else { 0 };
        let waits = |it: &&mut ListClient| it.last.as_ref().is_some_and(|(_, at)| *at == called);
        if let Some(client) = self.list_clients.iter_mut().find(waits) {
            (client.asks_at, client.fate) = (self.time + pause, fate);
        }
        if fate == Some(Fate::Done)
            && let Some(struck) = self.strike_after(Step::Answer, on)?
        {
            // What was just acknowledged is read where it may not be finished.
            self.moment += 1;
            for key in self.history.lists.keys(&ask) {
                let read = Ask::Read(Way::Get { consistent: true }, vec![key]);
                self.send_list_ask(read, struck, Delay::default())?;
            }
        }
        Ok(())
    }

    /// The requests of a node end with its process. Their clients notice that.
    pub(super) fn lose_list_requests(&mut self, on: usize) {
        for lost in self.list_requests.extract_if(.., |it| it.on == on) {
            let waits =
                |it: &&mut ListClient| it.last.as_ref().is_some_and(|it| it.1 == lost.called);
            self.list_clients.iter_mut().filter(waits).for_each(|it| it.asks_at = self.time);
        }
    }

    /// At rest: reads all lists together.
    pub(super) fn read_lists(&mut self) -> Verdict {
        let Some(on) = self.plan.transactions.map(|_| self.draw_member()) else { return Ok(()) };
        let Some(all) = self.lists_at(on).filter(|all| !all.is_empty()) else { return Ok(()) };
        self.moment += 1;
        self.send_list_ask(Ask::Read(Way::Together, all), on, Delay::default())?;
        self.settle()?;
        match self.last_error {
            Some(ErrorCode::ServiceUnavailable) => Err(progress::refused("no read of all lists")),
            Some(_) | None => Ok(()),
        }
    }
}
