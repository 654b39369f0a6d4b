//! PartiQL statements. Each is an ordinary write or read; those of a batch run side by side, and those of a transaction
//! are one step.

use std::collections::HashMap;
use std::future::ready;
use std::sync::{Mutex, MutexGuard, PoisonError};

use stator_catalog::Catalog;
use stator_model::TableId;
use stator_operation::Reply;
use stator_operation::statement::{Plan, Statements, Step};
use stator_protocol::ApiError;

use crate::base::route;
use crate::base::unfinished::Room;
use crate::{Environment, transactions};

/// Carries statements out.
///
/// # Errors
/// What the client gets instead.
pub(crate) async fn carry_out(
    env: &impl Environment,
    Statements { steps, plans, pending }: Statements,
) -> Result<Reply, ApiError> {
    env.view(|view| env.shared().state::<Plans>().count(&plans, &view.catalog));
    let waits = steps.len() > 1;
    let done = env.all(steps.into_iter().map(|step| run(env, step, waits)).collect()).await;
    let (results, _rooms): (Vec<_>, Vec<_>) = done.into_iter().unzip();
    pending.reply(results)
}

/// Does one step. An item that it reads takes room, if it `waits` for other steps.
async fn run(
    env: &impl Environment,
    step: Step,
    waits: bool,
) -> (Result<Reply, ApiError>, Room<'_>) {
    let mut room = env.shared().unfinished.room();
    let result = match step {
        Step::Write(command) => route::write(env, command).await.map(Reply::Written),
        Step::Read(command) => route::read(env, command).await,
        Step::TransactWrite(it) => {
            Box::pin(transactions::write(env, &it)).await.map(Reply::TransactWriteItems)
        }
        Step::TransactGet(it) => {
            Box::pin(transactions::get(env, &it)).await.map(Reply::TransactGetItems)
        }
    };
    // The other steps hold room too, so this one does not wait for any.
    if let (true, Ok(Reply::GetItem(found))) = (waits, &result)
        && !room.grow(found.bytes(), || ready(())).await
    {
        return (Err(ApiError::unavailable()), room);
    }
    (result, room)
}

/// How many statements of each plan this node has run for its clients, by table.
#[derive(Debug, Default)]
pub struct Plans(Mutex<HashMap<TableId, Counts>>);

/// In the order of [`Plan::ALL`].
type Counts = [u64; Plan::ALL.len()];

impl Plans {
    /// Each plan with its count for this table; nothing if the table has had no statement.
    pub fn of(&self, table: TableId) -> impl Iterator<Item = (Plan, u64)> + use<> {
        let counts = self.tables().get(&table).copied();
        Plan::ALL.into_iter().zip(counts.into_iter().flatten())
    }

    fn count(&self, plans: &[(TableId, Plan)], catalog: &Catalog) {
        let mut tables = self.tables();
        for (table, plan) in plans {
            if !tables.contains_key(table) {
                // Tables that are gone make room.
                tables.retain(|known, _| catalog.table(known).is_some());
            }
            let counts = tables.entry(*table).or_default().iter_mut().zip(Plan::ALL);
            counts.for_each(|(count, of)| *count += u64::from(of == *plan));
        }
    }

    fn tables(&self) -> MutexGuard<'_, HashMap<TableId, Counts>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
