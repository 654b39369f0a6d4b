//! Lets requests in as far as their tables have units, where the work is done.
//!
//! ```text
//! a request ─► admit: the till of this node ─► the work ─► the ticket pays the rest
//!                        │ if it is empty
//!                        ▼
//!              the bank, at the leader of the table's first partition
//! ```
//!
//! A transaction takes its units from the tills of the node that runs it, as [deposits](Deposit).

use std::sync::Arc;

use stator_capacity::{KeyCount, Rankings, Served, Touched};
use stator_catalog::Catalog;
use stator_model::{Access, Exceeded, GlobalIndex, TableDescription, TableId, ThroughputMode};
use stator_operation::CapacityUnits;
use stator_operation::transaction::Admission;
use stator_protocol::ApiError;
use stator_replica::ReplicaHandle;

use crate::Environment;

mod accounts;
mod banks;
mod keys;

use self::accounts::{Account, AccountId};
pub use self::accounts::{Accounts, Spent};
pub use self::banks::answer;
pub(crate) use self::keys::counted_keys;

/// What work has paid ahead at the till of this node: the least that it can cost. That stays if this is dropped: the work may go on.
pub(crate) struct Deposit {
    account: Arc<Account>,
    /// Half units. `None` if the till had none, and limits are ignored.
    taken: Option<u32>,
}

/// A request that was let in to a replica.
pub(crate) struct Ticket<'a> {
    access: Access,
    /// `None` if its transaction pays.
    deposit: Option<Deposit>,
    /// The replica, if the limit of its partition is enforced.
    partition: Option<&'a ReplicaHandle>,
    /// The account, if it counts keys.
    counting: Option<Arc<Account>>,
}

/// Half units that a request costs at least.
fn least(access: Access) -> u32 {
    access.pick(1, 2)
}

fn open(env: &impl Environment, id: AccountId) -> (Arc<Account>, ThroughputMode) {
    env.view(|view| (env.shared().accounts.open(env, view, id), view.catalog.throughput()))
}

/// Lets a request in to a replica of this table or index.
///
/// # Errors
/// The error that throttles it; none for a part of a transaction that was admitted as a whole.
pub(crate) async fn admit<'a>(
    env: &impl Environment,
    replica: &'a ReplicaHandle,
    id @ (table, access): (TableId, Access),
    admission: Admission,
) -> Result<Ticket<'a>, ApiError> {
    let (account, mode) = open(env, id);
    let partition = (mode == ThroughputMode::Strict).then_some(replica);
    let counting = account.keys.are_counted().then(|| Arc::clone(&account));
    let ticket = Ticket { access, deposit: None, partition, counting };
    if admission == Admission::Whole {
        partition.inspect(|it| it.meter().correct(access, 0, least(access)));
        return Ok(ticket);
    }
    if partition.is_some_and(|it| !it.meter().admit(access, least(access), env.now())) {
        account.refused(1);
        return Err(throttled(env, table, access, Exceeded::KeyRange));
    }
    match Deposit::take(env, (account, mode), id, (1, least(access))).await {
        Ok(deposit) => Ok(Ticket { deposit: Some(deposit), ..ticket }),
        Err(error) => {
            ticket.pay(CapacityUnits::default());
            Err(error)
        }
    }
}

/// Counts a request that was not let in, for Contributor Insights.
pub(crate) fn count_throttled(env: &impl Environment, id: AccountId, touched: Touched<'_>) {
    open(env, id).0.keys.count(env, touched, Served::Throttled);
}

/// The hottest keys on this node.
pub(crate) fn key_counts(env: &impl Environment, id: AccountId) -> Rankings<Vec<KeyCount>> {
    open(env, id).0.keys.report(env)
}

impl Deposit {
    /// Lets so many actions of a transaction in to a table, all or none.
    ///
    /// # Errors
    /// The error that throttles them.
    pub(crate) async fn for_actions(
        env: &impl Environment,
        id: (TableId, Access),
        actions: u32,
    ) -> Result<Self, ApiError> {
        /// Half units that an action costs at least, whether it reads or writes.
        const LEAST: u32 = 4;
        Self::take(env, open(env, id), id, (actions, LEAST)).await
    }

    /// Takes so many half units for each of so many items.
    async fn take(
        env: &impl Environment,
        (account, mode): (Arc<Account>, ThroughputMode),
        id @ (table, access): AccountId,
        (items, each): (u32, u32),
    ) -> Result<Self, ApiError> {
        let halves = items * each;
        let admitted = match account.admit(halves, || env.now()) {
            Some(admitted) => admitted,
            None => Box::pin(banks::refill(env, &account, id, halves)).await,
        };
        if let Err(exceeded) = admitted {
            account.refused(items);
            if mode != ThroughputMode::Ignore {
                return Err(throttled(env, table, access, exceeded));
            }
        }
        Ok(Self { account, taken: admitted.is_ok().then_some(halves) })
    }

    /// The work has cost so many half units: none, if it was not carried out. If it is done again, it pays again.
    pub(crate) fn pay(&mut self, halves: u32) {
        self.account.consumed(self.taken.as_mut().map(std::mem::take), halves);
    }

    /// Counts an action that its partition has throttled.
    pub(crate) fn count_refusal(&self) {
        self.account.refused(1);
    }
}

impl Ticket<'_> {
    /// Counts the units of a key, for Contributor Insights.
    pub(crate) fn count<'k>(
        &self,
        env: &impl Environment,
        units: CapacityUnits,
        touched: impl FnOnce() -> Touched<'k>,
    ) {
        if let Some(account) = &self.counting {
            account.keys.count(env, touched(), Served::Halves(units.halves()));
        }
    }

    /// The request has cost this: nothing, if it was not carried out.
    pub(crate) fn pay(self, cost: CapacityUnits) {
        if let Some(mut deposit) = self.deposit {
            deposit.pay(cost.halves());
        }
        if let Some(replica) = self.partition {
            replica.meter().correct(self.access, least(self.access), cost.halves());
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

/// The error of a request that exceeds a limit of this table or index.
pub(crate) fn throttled(
    env: &impl Environment,
    id: TableId,
    access: Access,
    exceeded: Exceeded,
) -> ApiError {
    env.view(|view| match subject(&view.catalog, id) {
        Some((table, index)) => {
            let resource = (&*table.name, index.map(|index| &*index.name));
            ApiError::throttled(table.billing, resource, access, exceeded)
        }
        None => ApiError::table_not_found(),
    })
}
