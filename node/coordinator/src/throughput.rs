//! Lets requests in as far as their tables have units, where the work is done.
//!
//! ```text
//! a request ─► admit: the till of this node ─► the work ─► the ticket pays the rest
//!                        │ if it is empty
//!                        ▼
//!              the bank, at the leader of the table's first partition
//! ```

use std::sync::Arc;

use stator_catalog::Catalog;
use stator_model::{Access, Exceeded, GlobalIndex, TableDescription, TableId, ThroughputMode};
use stator_operation::CapacityUnits;
use stator_protocol::ApiError;
use stator_replica::ReplicaHandle;

use crate::Environment;

mod accounts;
mod banks;

use self::accounts::Account;
pub use self::accounts::{Accounts, Spent};
pub use self::banks::answer;

/// A request that was let in. It has paid the least that it can cost, and that stays if it is dropped: its work may go on.
pub(crate) struct Ticket<'a> {
    account: Arc<Account>,
    access: Access,
    /// Whether the till has paid. If limits are ignored, a request goes on without that.
    is_paid: bool,
    /// The replica, if the limit of its partition is enforced.
    partition: Option<&'a ReplicaHandle>,
}

/// Half units that a request costs at least.
fn least(access: Access) -> u32 {
    access.pick(1, 2)
}

/// Lets a request in to a replica of this table or index.
///
/// # Errors
/// The error that throttles it.
pub(crate) async fn admit<'a>(
    here: &impl Environment,
    replica: &'a ReplicaHandle,
    table: TableId,
    access: Access,
) -> Result<Ticket<'a>, ApiError> {
    let (account, mode) = here.view(|picture| {
        (
            here.shared().accounts.open(picture, (table, access), || here.now()),
            picture.catalog.throughput(),
        )
    });
    let partition = (mode == ThroughputMode::Strict).then_some(replica);
    if partition.is_some_and(|it| !it.meter().admit(access, least(access), here.now())) {
        account.refused();
        return Err(throttled(here, table, access, Exceeded::KeyRange));
    }
    let admitted = match account.admit(least(access), || here.now()) {
        Some(admitted) => admitted,
        None => Box::pin(banks::refill(here, &account, (table, access))).await,
    };
    let ticket = Ticket { account, access, is_paid: admitted.is_ok(), partition };
    if let Err(exceeded) = admitted {
        ticket.account.refused();
        if mode != ThroughputMode::Ignore {
            ticket.pay(CapacityUnits::default());
            return Err(throttled(here, table, access, exceeded));
        }
    }
    Ok(ticket)
}

impl Ticket<'_> {
    /// The request has cost this: nothing, if it was not carried out.
    pub(crate) fn pay(self, cost: CapacityUnits) {
        let (taken, cost) = (least(self.access), cost.halves());
        self.account.consumed(self.is_paid.then_some(taken), cost);
        if let Some(replica) = self.partition {
            replica.meter().correct(self.access, taken, cost);
        }
    }
}

/// The table with this id, or the global index and its table.
pub(crate) fn subject(
    catalog: &Catalog,
    id: TableId,
) -> Option<(&TableDescription, Option<&GlobalIndex>)> {
    let table = catalog.table(&id)?;
    let Some(indexed) = table.index_of else { return Some((table, None)) };
    let table = catalog.table(&indexed)?;
    Some((table, Some(table.global_indexes.iter().find(|index| index.id == id)?)))
}

fn throttled(here: &impl Environment, id: TableId, access: Access, exceeded: Exceeded) -> ApiError {
    here.view(|picture| match subject(&picture.catalog, id) {
        Some((table, index)) => {
            let resource = (&*table.name, index.map(|index| &*index.name));
            ApiError::throttled(table.billing, resource, access, exceeded)
        }
        None => ApiError::table_not_found(),
    })
}
