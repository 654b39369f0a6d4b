//! Once the feature level is raised, the leader of the catalog has each older table begin with ids that no other table has (ADR 58).

use stator_catalog::Command;
use stator_model::{PartitionId, TableId};
use stator_replica::Published;

use crate::base::catalog::propose;
use crate::base::leads;
use crate::{Environment, RETRY_AFTER, Task};

fn next(view: &Published) -> Option<TableId> {
    view.catalog.due_for_unique_ids().filter(|_| leads(view, PartitionId::CATALOG))
}

pub(super) fn task(view: &Published) -> Option<Task> {
    next(view).map(|_| Task::UniqueIds)
}

pub(super) async fn run(env: &impl Environment) {
    while let Some(table) = env.view(next) {
        // If it has failed, the next look finds the same table.
        let _ = propose(env, Command::BeginUniqueIds(table)).await;
        env.sleep(RETRY_AFTER).await;
    }
}
