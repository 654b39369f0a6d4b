//! Runs in which tables change their class, or have a vector index.

use std::sync::Arc;

use futures_util::FutureExt as _;
use serde_json::{Value, json};
use stator_model::TableClass;
use stator_operation::{Operation, Reply, Request};
use stator_protocol::ApiError;
use tokio::sync::oneshot;

use super::World;
use crate::content;
use crate::flight::{self, OwnTask, Purpose};
use crate::invariants::searches;
use crate::violation::Verdict;

impl World<'_> {
    /// Now and then a node is asked to give a table the other class. A table stays compressed for longer than plain.
    pub(super) fn switch_class(&mut self, at: usize) -> Option<()> {
        let catalog =
            self.catalog_at(at).filter(|_| self.plan.features.switches_class && !self.is_calm)?;
        let table = catalog.tables().nth(self.random.place(catalog.tables().count()))?;
        let (class, one_in) = match table.settings.class {
            TableClass::Standard => (TableClass::InfrequentAccess, 2),
            TableClass::InfrequentAccess => (TableClass::Standard, 8),
        };
        self.random.chance(1, one_in).then_some(())?;
        // It may be refused: the table may be changing, or the catalog have no leader.
        let body = json!({"TableName": table.name, "TableClass": class.name()});
        self.ask_aside(at, Operation::UpdateTable, &body).map(drop)
    }

    /// Has each node search each vector index for all of its entries.
    pub(super) fn search_everything(&mut self) -> Verdict {
        if !self.plan.features.has_vectors {
            return Ok(());
        }
        self.settle()?;
        for (table, expected) in searches::expected(&self.sites())? {
            let body = json!({
                "TableName": table,
                "IndexName": content::NEAR,
                "SearchVector": [{"N": "0"}],
                "TopK": searches::TOP,
            });
            for at in 0..self.nodes.len() {
                let Some(mut answer) = self.ask_aside(at, Operation::SearchVectors, &body) else {
                    continue;
                };
                self.settle()?;
                searches::hold(&table, &expected, answer.try_recv().ok())?;
                self.summary.searched += expected.len() as u64;
            }
        }
        Ok(())
    }

    /// Sends a node a request that the history does not have. `None` if it does not run.
    fn ask_aside(
        &mut self,
        at: usize,
        operation: Operation,
        body: &Value,
    ) -> Option<oneshot::Receiver<Result<Reply, ApiError>>> {
        let (node, body) = (self.nodes.get_mut(at)?, body.to_string().into_bytes());
        let request = Request::parse(operation, &body).expect("it is a request");
        let here = Arc::clone(&node.process.as_ref()?.around);
        let (answer, answered) = oneshot::channel();
        let work = flight::answer(here, request, (operation, body)).map(|reply| {
            drop(answer.send(reply));
            false
        });
        node.own.push(OwnTask::new(Purpose::Client, work));
        Some(answered)
    }
}
