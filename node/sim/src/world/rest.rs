//! The end of a run: nothing goes wrong any more, everything comes to rest, and everything is read.

use stator_protocol::ErrorCode;

use super::World;
use super::weights::Weights;
use crate::client::{Ask, Wants, Writing};
use crate::content::{KeyNumber, WriteNumber};
use crate::flight::Pace;
use crate::history::Setting;
use crate::invariants::{
    agreement, change_log, expiry, garbage, global_indexes, jobs, local_indexes, log_size,
    progress, replicas, statistics, transactions,
};
use crate::item::WriteKind;
use crate::plan::{Loss, Weather};
use crate::violation::Verdict;

/// Rounds after which all that has expired must be deleted: each deletes some of it.
const EXPIRY_ROUNDS: usize = 200;
/// Rounds in a row that find nothing before the end.
const IDLE_ROUNDS: usize = 3;

impl World<'_> {
    /// Forms the cluster and makes its tables.
    pub(super) fn form(&mut self) -> Verdict {
        self.calm_down()?;
        for name in 0..self.plan.names {
            self.settle()?;
            let at = self.draw_member();
            let indexed = self.random.chance(2, 3);
            self.ask_at_rest(Ask::Create { name, indexed }, at)?;
            if name % 2 == 1 {
                self.settle()?;
                self.ask_at_rest(Ask::Update { name, setting: Setting::Expiring }, at)?;
            }
        }
        self.settle()?;
        if !self.has_peers() {
            // Each life of a node that is alone begins with its doom.
            self.crash(0, Loss::Process);
        }
        (self.is_calm, self.weather) = (false, self.plan.weather);
        self.tuning.set_calm(false);
        self.archived.iter().for_each(|it| it.stores.set_calm(false));
        self.trace.note(format_args!("{} --- anything may go wrong from here on", self.moment));
        Ok(())
    }

    /// Heals everything, waits until all is done, and looks at all there is.
    pub(super) fn rest(&mut self) -> Verdict {
        self.calm_down()?;
        self.settle()?;
        self.write_everywhere()?;
        self.settle()?;
        self.feed_late();
        self.ask_of_archive();
        self.tuning.forget_rows();
        self.expire_everything()?;
        self.at_rest = true;
        let catalogs = self.sites().into_iter().map(|(_, picture, _)| &picture.catalog);
        let tables = catalogs.flat_map(|catalog| catalog.tables());
        let lasting = tables.filter(|table| table.time_to_live.is_none()).map(|table| table.id);
        self.history.lasting = lasting.collect();
        self.read_everything()?;
        self.read_lists()?;
        self.search_everything()?;
        self.settle()?;
        self.check_at_rest()?;
        self.at_rest = false;
        Ok(())
    }

    /// Nothing goes wrong from here on, and every node runs.
    pub(super) fn calm_down(&mut self) -> Verdict {
        self.trace.note(format_args!("{} --- nothing goes wrong from here on", self.moment));
        (self.is_calm, self.weather) = (true, Weather::CALM);
        self.weights = Weights::even();
        self.network.heal();
        self.end_tasks(Pace::Periodic);
        self.end_tasks(Pace::Caring);
        self.tuning.set_calm(true);
        self.archived.iter().for_each(|it| it.stores.set_calm(true));
        for at in 0..self.nodes.len() {
            // Nothing but another process helps one whose store has failed.
            if self.nodes.get(at).is_some_and(|node| node.store_failed) {
                self.crash(at, Loss::Process);
            }
            let Some(node) = self.nodes.get_mut(at) else { continue };
            node.pace = self.weights.actors;
            node.spare();
            if node.process.is_none() && node.is_member() {
                self.start(at, None).map_err(|death| self.unexpected(death))?;
            }
        }
        Ok(())
    }

    /// Lets everything come to rest, without faults and without new requests.
    pub(super) fn settle(&mut self) -> Verdict {
        let steps = progress::steps(self.plan);
        for _ in 0..steps {
            for at in 0..self.nodes.len() {
                if self.let_in(at) {
                    self.start(at, None).map_err(|death| self.unexpected(death))?;
                }
            }
            if self.is_settled() {
                return Ok(());
            }
            if self.is_anything_enabled() {
                let turn = self.draw_turn();
                let taken = self.take_turn(turn, false);
                taken.map_err(|fallen| self.unexpected(fallen.death))?;
            } else {
                self.nothing_is_forgotten()?;
                self.cancel_hopeless_restore();
                self.moment += 1;
                self.pass_to_next_wake();
            }
        }
        let running = self.nodes.iter().filter_map(|node| node.process.as_ref());
        let owed = running.map(|process| progress::hold(&process.picture)).find(Result::is_err);
        let waiting = self.clients.iter().filter_map(|client| client.call.as_ref());
        let waiting: Vec<_> = waiting.map(|(on, call)| (call.called, on + 1, call.ask)).collect();
        let standing: Vec<_> = self.nodes.iter().map(|node| self.standing(node)).collect();
        let lists: Vec<_> = self.list_requests.iter().map(|it| (it.on + 1, &it.ask)).collect();
        let seen = format!("requests wait: {waiting:?} {lists:?}; {owed:?}; nodes: {standing:#?}");
        Err(progress::stuck(&seen))
    }

    /// How far a node is, for the report.
    fn standing(&self, node: &crate::node::Node) -> Vec<String> {
        let Some(process) = &node.process else { return vec!["no process".to_owned()] };
        let mut replicas: Vec<_> = process.picture.replicas.values().collect();
        replicas.sort_by_key(|handle| handle.partition());
        let shown = replicas.into_iter().map(|handle| {
            let (partition, leader) = (handle.partition(), handle.leader());
            let (applied, committed) = (handle.applied(), handle.committed());
            let serves = if handle.is_serving() { " serves" } else { "" };
            let damaged = if handle.is_damaged() { " damaged" } else { "" };
            format!("{partition}: {applied} of {committed}, led by {leader:?}{serves}{damaged}")
        });
        let own: Vec<_> = node.own.iter().map(|own| own.purpose).collect();
        let (settled, jobs) = (process.is_settled(), node.jobs.len());
        let settled = format!("settled: {settled}, jobs: {jobs}, tasks: {own:?}");
        shown.chain([settled]).collect()
    }

    pub(super) fn sites(&self) -> Vec<agreement::Site<'_>> {
        let running = self.nodes.iter().filter_map(|node| Some((node, node.process.as_ref()?)));
        running.map(|(node, process)| (node.id, &process.picture, process.engine())).collect()
    }

    fn is_settled(&self) -> bool {
        self.clients.iter().all(|client| client.call.is_none())
            && self.nodes.iter().filter(|node| node.is_member()).all(|node| {
                node.jobs.is_empty()
                    && node.own.iter().all(|own| own.purpose.is_endless())
                    && node.process.as_ref().is_some_and(|process| {
                        process.is_settled() && progress::hold(&process.picture).is_ok()
                    })
            })
            && (!self.has_peers() || agreement::is_reached(&self.sites()))
            && self.are_transactions_over()
            && self.is_all_repaired()
            && self.is_all_fed()
            && self.is_all_delivered()
            && self.is_all_uploaded()
    }

    pub(super) fn is_anything_enabled(&self) -> bool {
        self.set_times();
        let is_node_enabled = |node: &crate::node::Node| {
            let Some(process) = &node.process else { return false };
            let now = node.now(self.time).running;
            crate::process::Actor::ALL.iter().any(|actor| process.is_enabled(*actor, now))
                || node.jobs.iter().any(|job| job.task.is_runnable())
                || node.own.iter().any(|own| own.task.is_runnable())
        };
        self.nodes.iter().any(is_node_enabled)
            || (0..self.clients.len()).any(|at| self.client_may_go_on(at))
            || self.list_turns().next().is_some()
            || self.network.due(self.time, |to| self.takes_messages(to)) > 0
    }

    fn nothing_is_forgotten(&mut self) -> Verdict {
        for at in 0..self.nodes.len() {
            let Some(node) = self.nodes.get_mut(at) else { continue };
            let now = node.now(self.time);
            let Some(process) = node.process.as_mut().filter(|process| process.is_waiting()) else {
                continue;
            };
            match process.flush_idle(now) {
                Ok(None) => {}
                Ok(Some(forgotten)) => return Err(progress::forgotten(&forgotten)),
                Err(death) => return Err(self.unexpected(death)),
            }
        }
        Ok(())
    }

    /// Every table takes a write, whatever clocks show and whichever nodes have died.
    pub(super) fn write_everywhere(&mut self) -> Verdict {
        (0..self.plan.names)
            .try_for_each(|name| self.write_at_rest(name, KeyNumber(0), WriteKind::Put))
    }

    pub(super) fn write_at_rest(&mut self, name: u64, key: KeyNumber, kind: WriteKind) -> Verdict {
        self.writes += 1;
        let writing = Writing {
            name,
            key,
            number: WriteNumber(self.writes),
            kind,
            padding: 0,
            condition: None,
            wants: Wants::Nothing,
            wants_refused: false,
        };
        let on = self.draw_member();
        self.ask_at_rest(Ask::Write(writing), on)
    }

    /// Has all go that has expired, and all changes that have had their time: there is no end to that by itself, as there is to what
    /// clients ask.
    pub(super) fn expire_everything(&mut self) -> Verdict {
        // A node looks at the partitions that it leads at that moment. While one changes its leader, no node may look at it.
        let mut idle = 0;
        for _ in 0..EXPIRY_ROUNDS {
            self.has_more = false;
            (0..self.nodes.len()).for_each(|at| self.keep_up(at));
            self.settle()?;
            idle = if self.has_more { 0 } else { idle + 1 };
            if idle == IDLE_ROUNDS {
                return Ok(());
            }
        }
        Err(progress::stuck("what has had its time does not go"))
    }

    pub(super) fn draw_member(&mut self) -> usize {
        let members = self.nodes.iter().filter(|node| node.is_member()).count();
        // Nodes join in their order.
        self.random.place(members)
    }

    /// Asks for every name and every key, one after the other, until each is answered.
    fn read_everything(&mut self) -> Verdict {
        let mut asks = vec![Ask::List];
        for name in 0..self.plan.names {
            asks.push(Ask::Describe { name });
            asks.push(Ask::Scan { name, consistent: true, limit: 0, segments: 1 });
            asks.extend((0..self.plan.keys).map(|key| Ask::Get {
                name,
                key: KeyNumber(key),
                consistent: true,
            }));
        }
        asks.into_iter().try_for_each(|ask| {
            let on = self.draw_member();
            self.ask_at_rest(ask, on)
        })
    }

    pub(super) fn ask_at_rest(&mut self, ask: Ask, on: usize) -> Verdict {
        self.summary.checked += 1;
        let mut call = Some(self.begin(ask, on)?);
        for _ in 0..progress::steps(self.plan) {
            self.moment += 1;
            let Some(going) = call.take() else {
                return match self.last_error {
                    Some(ErrorCode::ServiceUnavailable | ErrorCode::InternalServerError) => {
                        Err(progress::refused(&format!("{:?} to {ask:?}", self.last_error)))
                    }
                    Some(_) | None => Ok(()),
                };
            };
            self.set_times();
            if going.flight.task.is_runnable() {
                let stepped = self.step_call(on, going);
                call = stepped.map_err(|fallen| self.unexpected(fallen.death))?;
                continue;
            }
            call = Some(going);
            if !self.has_peers()
                && !matches!(ask, Ask::Write(_) | Ask::Create { .. } | Ask::Update { .. })
            {
                return Err(progress::stuck(&format!("{ask:?} waits on a node at rest")));
            }
            // A write is to be logged, leadership to be proven, or another node is asked.
            if self.is_anything_enabled() {
                let turn = self.draw_turn();
                let taken = self.take_turn(turn, false);
                taken.map_err(|fallen| self.unexpected(fallen.death))?;
            } else {
                self.pass_to_next_wake();
            }
        }
        Err(progress::stuck(&format!("{ask:?} is not answered")))
    }

    pub(super) fn check_at_rest(&mut self) -> Verdict {
        change_log::hold(&self.sites(), self.forgotten())?;
        for node in &self.nodes {
            let Some(process) = &node.process else { continue };
            statistics::hold(node.id, &process.picture, process.engine())?;
            local_indexes::hold(&process.picture, process.engine())?;
            expiry::hold(&process.picture, process.engine(), node.steady(self.time))?;
            garbage::hold(node.id, &process.picture, process.engine())?;
            self.summary.compressed += process.store.compressed_items().unwrap_or_default();
            let (kept, files) = (process.kept_bytes(), node.log_bytes());
            log_size::hold(kept, files, self.plan.segment_bytes, node.watch.largest())?;
        }
        self.summary.entries += global_indexes::hold(&self.sites())?;
        transactions::nothing_is_left(&self.sites())?;
        self.summary.imports = jobs::imports_hold(&self.sites())?;
        let weighed =
            self.catalog_at(0).map_or(0, |it| it.partitions().filter(|it| it.is_weighed).count());
        self.summary.weighed = weighed as u64;
        self.check_triggers()?;
        self.epochs.hold()?;
        replicas::hold(&self.sites())?;
        agreement::hold(&self.sites())
    }
}
