//! A cluster as one of several [regions](crate::regions): the run has it take turns, and gives it clients and trouble.

use std::collections::BTreeSet;
use std::sync::Arc;

use stator_catalog::Catalog;
use stator_coordinator::Rpc;
use stator_model::{ClusterId, PartitionId};

use super::turns::Turn;
use super::{Fallen, Summary, World};
use crate::environment::Surroundings;
use crate::flight::{OwnTask, Pace, Purpose};
use crate::invariants::agreement::Site;
use crate::invariants::transactions::Effects;
use crate::plan::Plan;
use crate::regions::{Port, Report};
use crate::trace::Trace;
use crate::violation::{Verdict, Violation};

/// Commands of operators that may wait at one time. Trouble is drawn in each turn and each command takes turns, so without a
/// leader of the catalog they would multiply until no time passes.
const COMMANDS: usize = 8;

/// What a cluster has that is one of several.
pub(super) struct Region {
    pub(super) port: Arc<Port>,
    /// Whether it works with the others. That never comes to rest.
    is_linked: bool,
    /// By how many milliseconds its clocks are behind.
    behind: u64,
}

/// What came of a turn.
pub enum Went {
    /// Something was done, and it is so late.
    On(u64),
    /// There is nothing to do until then, unless something arrives.
    Idle(u64),
}

impl<'a> World<'a> {
    /// A cluster that is formed, and has no tables.
    ///
    /// # Errors
    /// The first violation.
    pub fn of_region(plan: &'a Plan, port: Arc<Port>, trace: &Trace) -> Result<Self, Violation> {
        let mut world = Self::new(plan, trace.of_region(port.region));
        world.region = Some(Region { port, is_linked: false, behind: 0 });
        world.form()?;
        world.region.iter_mut().for_each(|region| region.is_linked = true);
        Ok(world)
    }

    /// The id of the cluster.
    pub const fn id(&self) -> ClusterId {
        ClusterId(self.cluster)
    }

    /// When it has taken its last turn.
    pub const fn time(&self) -> u64 {
        self.time
    }

    /// Takes a turn at this time.
    ///
    /// # Errors
    /// The first violation.
    pub fn go_on(&mut self, time: u64) -> Result<Went, Violation> {
        self.time = time;
        for at in 0..self.nodes.len() {
            self.begin_life(at)?;
            self.end_life(at)?;
        }
        if !self.is_calm && self.tasks(Purpose::Operator) < COMMANDS {
            self.trouble();
            self.trouble_archive()?;
        }
        let turn = self.draw_turn();
        if matches!(turn, Turn::Idle) {
            self.pass_to_next_wake();
            return Ok(Went::Idle(std::mem::replace(&mut self.time, time)));
        }
        match self.take_turn(turn, false) {
            Ok(()) => self.stopped_if_hit()?,
            Err(Fallen { at, death }) => self.bury(at, Some(death))?,
        }
        Ok(Went::On(self.time))
    }

    /// Has any node that lets clients in begin a task. Returns whether there is one.
    pub fn begin_task(&mut self, task: impl FnOnce(Arc<Surroundings>) -> OwnTask) -> bool {
        let naps = self.draw_naps();
        self.draw_node().is_some_and(|at| self.push_task((at, naps), task))
    }

    /// Likewise the node at this place, even if it is stopped for a while.
    pub fn begin_task_at(
        &mut self,
        at: usize,
        task: impl FnOnce(Arc<Surroundings>) -> OwnTask,
    ) -> bool {
        let naps = self.draw_naps();
        self.push_task((at, naps), task)
    }

    fn push_task(
        &mut self,
        (at, naps): (usize, u64),
        task: impl FnOnce(Arc<Surroundings>) -> OwnTask,
    ) -> bool {
        let Some(node) = self.nodes.get_mut(at) else { return false };
        let Some(process) = node.process.as_ref().filter(|it| it.is_open()) else { return false };
        node.own.push(OwnTask { naps, ..task(Arc::clone(&process.around)) });
        true
    }

    /// How many tasks of this purpose go on.
    pub fn tasks(&self, purpose: Purpose) -> usize {
        self.nodes.iter().flat_map(|node| &node.own).filter(|own| own.purpose == purpose).count()
    }

    /// Whether a request of another region is still to be carried out. One that a node has forwarded may outlive its caller.
    pub fn has_request_of_region(&self) -> bool {
        let mut jobs = self.nodes.iter().flat_map(|node| &node.jobs);
        self.tasks(Purpose::OtherRegion) > 0
            || self.network.has_request(Rpc::Regions)
            || jobs.any(|job| job.question == Rpc::Regions)
    }

    /// The newest catalog that a node has.
    pub fn catalog(&self) -> Option<&Arc<Catalog>> {
        let pictures = self.nodes.iter().filter_map(|node| Some(&node.process.as_ref()?.picture));
        let newest = pictures.filter(|picture| picture.ready).max_by_key(|picture| {
            picture.replicas.get(&PartitionId::CATALOG).map(|it| it.applied())
        });
        newest.map(|picture| &picture.catalog)
    }

    /// Whether each partition has a leader that serves, and no transaction is under way.
    pub fn serves(&self) -> bool {
        let sites = self.sites();
        let is_served = |id: PartitionId| {
            let mut handles = sites.iter().filter_map(|(_, picture, _)| picture.replicas.get(&id));
            handles.any(|handle| handle.is_serving())
        };
        self.catalog().is_some_and(|catalog| catalog.partitions().all(|it| is_served(it.id)))
            && is_served(PartitionId::CATALOG)
            && self.are_transactions_over()
            && self.is_catalog_everywhere()
    }

    /// Whether all nodes that take requests have the newest catalog. A lost snapshot is sent again only after half a minute.
    pub fn is_catalog_everywhere(&self) -> bool {
        let open = self.nodes.iter().filter(|node| self.may_ask(node));
        let seen = open.filter_map(|node| {
            let picture = &node.process.as_ref()?.picture;
            // The picture follows a moment after an entry is applied.
            let tables: Vec<_> = picture.catalog.tables().map(|table| table.id).collect();
            Some((picture.replicas.get(&PartitionId::CATALOG)?.applied(), tables))
        });
        self.catalog().is_some() && seen.collect::<BTreeSet<_>>().len() <= 1
    }

    /// Whether the clocks have made a step that the steady time of a node has not.
    pub fn holds_step(&self) -> bool {
        let mut processes = self.nodes.iter().filter_map(|node| node.process.as_ref());
        processes.any(|process| process.picture.clock.held_step().is_some())
    }

    /// One more process is to die soon.
    pub const fn doom(&mut self) {
        self.dooms += 1;
    }

    /// Sets all clocks, so that they are behind by so many milliseconds.
    pub fn set_behind(&mut self, behind: u64) {
        let Some(region) = &mut self.region else { return };
        let before = std::mem::replace(&mut region.behind, behind);
        for node in &mut self.nodes {
            node.clock.jump(before.abs_diff(behind), before > behind);
        }
    }

    /// Nothing goes wrong in the cluster from now on.
    ///
    /// # Errors
    /// If a node does not start.
    pub fn heal(&mut self, time: u64) -> Verdict {
        (self.time, self.dooms) = (time, 0);
        self.calm_down()
    }

    /// Ends the work with other regions, lets the cluster come to rest, and checks it.
    ///
    /// # Errors
    /// The first violation.
    pub fn rest_alone(&mut self) -> Result<Vec<Site<'_>>, Violation> {
        self.region.iter_mut().for_each(|region| region.is_linked = false);
        self.end_tasks(Pace::Linked);
        self.settle()?;
        self.ask_of_archive();
        self.tuning.forget_rows();
        self.expire_everything()?;
        self.check_at_rest()?;
        Ok(self.sites())
    }

    /// The figures of the cluster.
    pub fn into_summary(mut self) -> Summary {
        let running = self.nodes.iter().filter_map(|node| node.process.as_ref());
        self.summary.splits += running.map(|process| process.splits).sum::<u64>();
        let archive = self.archived.map(|it| it.watch.figures).unwrap_or_default();
        Summary { steps: self.moment, archive, ..self.summary }
    }

    pub(super) fn is_linked(&self) -> bool {
        self.region.as_ref().is_some_and(|region| region.is_linked)
    }

    /// Reports the catalog of a node.
    pub(super) fn report_catalog(&self, at: usize) {
        let process = self.nodes.get(at).and_then(|node| node.process.as_ref());
        if let Some((region, process)) = self.region.as_ref().zip(process) {
            region.port.report(Report::Catalog(Arc::clone(&process.picture.catalog)));
        }
    }

    /// A node is about to apply these entries.
    pub(super) fn report_entries(&self, entries: &[Effects]) {
        if let Some(region) = &self.region {
            entries.iter().for_each(|entry| region.port.report(Report::Entry(entry.clone())));
        }
    }
}
