//! The end of a run: everything heals, the regions have to agree in time, and all is checked.

use std::sync::Arc;

use stator_model::TableDescription;

use super::Run;
use crate::flight::Purpose;
use crate::invariants::regions::{AGREE_WITHIN, NAME, membership};
use crate::violation::{Verdict, Violation};
use crate::world::World;

/// Milliseconds between two looks.
const LOOK_EVERY: u64 = 100;
/// Milliseconds that anything may take while nothing goes wrong.
pub(super) const PATIENCE: u64 = 60_000;

impl Run<'_> {
    /// Heals the clusters, and once they serve, links and clocks.
    pub(super) fn heal(&mut self) -> Verdict {
        self.loss = None;
        for region in &mut self.regions {
            region.wakes_at = 0;
            region.world.as_mut().map_or(Ok(()), |world| world.heal(self.time))?;
        }
        self.wait(PATIENCE, |run| {
            match run.worlds().all(|it| it.serves() && it.tasks(Purpose::Client) == 0) {
                true => Ok(None),
                false => Ok(Some("a cluster does not serve".to_owned())),
            }
        })?;
        self.trace.note(format_args!("{} ms --- links and clocks are healed", self.time));
        self.links.heal();
        for region in &mut self.regions {
            region.wakes_at = 0;
            region.world.iter_mut().for_each(|world| world.set_behind(0));
        }
        Ok(())
    }

    /// Waits until members are steady, hold the same, and have dropped their tombstones.
    pub(super) fn converge(&mut self) -> Verdict {
        let (mut since, mut changes) = (self.time, self.model.changes());
        self.wait(PATIENCE, |run| {
            let repairs = (0..run.regions.len()).filter(|at| run.repair(*at)).count();
            let is_under_way = |purpose| run.worlds().any(|world| world.tasks(purpose) > 0);
            let is_asked =
                repairs > 0 || is_under_way(Purpose::Owner) || is_under_way(Purpose::GlobalOwner);
            let tables: Vec<_> = run.tables().collect();
            let unsteady = membership::hold(&tables).err().map(|violation| violation.seen);
            let unsteady = unsteady.or_else(|| is_asked.then(|| "the owner waits".to_owned()));
            // To set clocks right can be a step too. Until that is accepted, writes from other regions seem ahead, and wait.
            let holds_step = run.worlds().any(World::holds_step);
            if unsteady.is_some() || holds_step || changes != run.model.changes() {
                (since, changes) = (run.time, run.model.changes());
            }
            if unsteady.is_some() {
                return Ok(unsteady);
            }
            if let Err(Violation { seen, .. }) = run.model.agree(&tables) {
                let waited = run.time - since;
                run.figures.slowest = run.figures.slowest.max(waited);
                let late = || Violation::new(NAME, format!("{waited} ms after healing {seen}"));
                return if waited < AGREE_WITHIN { Ok(Some(seen)) } else { Err(late()) };
            }
            // An old request may still make a table.
            let is_busy = run
                .worlds()
                .any(|world| world.has_request_of_region() || !world.is_catalog_everywhere());
            Ok(run
                .model
                .leftover(&tables)
                .or_else(|| is_busy.then(|| "a request waits".to_owned())))
        })
    }

    /// Has old requests arrive once more, now that no tombstone stands against them.
    pub(super) fn repeat_requests(&mut self) -> Verdict {
        self.trace.note(format_args!("{} ms --- old requests arrive once more", self.time));
        self.links.repeat_kept(self.time, 300);
        self.go_until(self.time + 400)?;
        self.converge()
    }

    /// Lets each cluster come to rest, and compares its stores with the model.
    pub(super) fn check(&mut self) -> Verdict {
        let tables: Vec<Arc<TableDescription>> = self.tables().collect();
        self.trace.note(format_args!("{} ms --- the end with {} tables", self.time, tables.len()));
        for region in &mut self.regions {
            let Some(world) = &mut region.world else { continue };
            self.model.is_stored(&world.rest_alone()?)?;
        }
        self.model.all_count(&tables, self.plan.is_patient)
    }

    /// Goes on until `missing` finds nothing, for so many milliseconds at most.
    pub(super) fn wait(
        &mut self,
        patience: u64,
        mut missing: impl FnMut(&mut Self) -> Result<Option<String>, Violation>,
    ) -> Verdict {
        let limit = self.time + patience;
        while let Some(what) = missing(self)? {
            if self.time > limit {
                return Err(Violation::new(NAME, format!("after {patience} ms {what}")));
            }
            self.go_until(self.time + LOOK_EVERY)?;
        }
        Ok(())
    }
}
