//! Exports and imports of the server in memory. It has no bucket: a session says how they end.

use stator_catalog::{Command, JobCommand, Outcome};
use stator_model::transfer::{Ending, Progress};
use stator_operation::Reply;
use stator_operation::transfer::{self, Occasion, SHORTEST_PERIOD, Start};
use stator_protocol::ApiError;

use super::{PARTITIONS, World};

impl World {
    /// The jobs that are under way end with two items: completed, or failed with this code.
    pub(crate) fn end_jobs(&mut self, code: &str) {
        let ending = if code.is_empty() { Ending::Completed } else { Ending::failed(code, "why") };
        let errors = u64::from(code == Ending::BAD_ROWS);
        let progress = Progress { parts: 1, items: 2, bytes: 30, errors, ..Progress::default() };
        for id in self.catalog.jobs_under_way().map(|job| job.id).collect::<Vec<_>>() {
            let end = JobCommand::End(id, progress.clone(), ending.clone());
            self.decide(&Command::Job(end)).expect("a change of state");
        }
    }

    pub(super) fn start_job(&mut self, start: &Start) -> Result<Reply, ApiError> {
        self.tables_made += 1;
        let occasion = Occasion {
            requester: None,
            now: self.now,
            tag: 0xabcd_ef01,
            random: [self.tables_made; 32],
            partitions: PARTITIONS,
            shortest_period: SHORTEST_PERIOD,
        };
        let decided = self.decide(&start.validate(&self.catalog, &self.service, occasion)?);
        let outcome = decided.map_err(|refusal| start.refused(&refusal))?;
        let Outcome::Job(job) = outcome else { panic!("{outcome:?}") };
        Ok(transfer::described(&job, &self.service))
    }
}
