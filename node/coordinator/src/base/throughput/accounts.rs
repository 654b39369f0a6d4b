//! What this node keeps about the reads, or the writes, of each table and index that it serves.
//!
//! Accounts go by ids, which are never used again. Each use compares the limit with the catalog, if that is newer than before.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock};
use std::time::Duration;

use stator_capacity::{Bank, Limit, Till};
use stator_model::{Access, Exceeded, TableId, ThroughputMode};
use stator_replica::Published;

use super::keys::{Keys, counted_keys};
use super::subject;
use crate::Environment;

/// A table or an index, and reads or writes.
pub(super) type AccountId = (TableId, Access);

/// The accounts of this node. A clone shares all of it.
#[derive(Clone, Debug, Default)]
pub struct Accounts(Arc<RwLock<BTreeMap<AccountId, Arc<Account>>>>);

#[derive(Debug, Default)]
pub(super) struct Account {
    /// The index of the newest catalog that the till was compared with.
    compared: AtomicU64,
    books: Mutex<Books>,
    pub(super) keys: Keys,
    /// Held by the one request that asks the bank.
    pub(super) asking: tokio::sync::Mutex<()>,
}

#[derive(Debug, Default)]
pub(super) struct Books {
    mode: ThroughputMode,
    /// `None`: there is no limit.
    pub(super) till: Option<Till>,
    /// The bank, with the begin of the leadership that it belongs to.
    pub(super) bank: Option<(Duration, Bank)>,
    spent: Spent,
}

/// What a node has done for a table or index since it started.
#[derive(Clone, Copy, Debug, Default)]
pub struct Spent {
    /// Half units that were consumed.
    pub halves: u64,
    /// Requests, or parts of them, that were refused, or would have been if limits were enforced.
    pub refused: u64,
}

impl Accounts {
    /// The counters of a table or index.
    pub fn spent(&self, table: TableId, access: Access) -> Spent {
        self.get((table, access)).map(|account| account.books().spent).unwrap_or_default()
    }

    /// An account, with the limit that it has in this view or in a newer one.
    pub(super) fn open(
        &self,
        env: &impl Environment,
        view: &Published,
        id: AccountId,
    ) -> Arc<Account> {
        let account = self.get(id).unwrap_or_else(|| {
            let mut all = self.0.write().unwrap_or_else(PoisonError::into_inner);
            // Now and then, so that the cost of a new table does not grow with their number.
            if all.len().is_power_of_two() {
                let is_newer =
                    |it: &Account| it.compared.load(Ordering::Acquire) > view.index.get();
                all.retain(|(table, _), it| view.catalog.table(table).is_some() || is_newer(it));
            }
            Arc::clone(all.entry(id).or_default())
        });
        if account.compared.load(Ordering::Acquire) < view.index.get() {
            account.compare(env, view, id);
        }
        account
    }

    fn get(&self, id: AccountId) -> Option<Arc<Account>> {
        self.0.read().unwrap_or_else(PoisonError::into_inner).get(&id).cloned()
    }
}

impl Account {
    pub(super) fn books(&self) -> MutexGuard<'_, Books> {
        self.books.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Takes a new till if the limit or the mode has changed, and follows the setting of Contributor Insights.
    fn compare(&self, env: &impl Environment, view: &Published, (table, access): AccountId) {
        let now = env.now();
        let (mut books, mode) = (self.books(), view.catalog.throughput());
        let is_newest =
            self.compared.fetch_max(view.index.get(), Ordering::AcqRel) < view.index.get();
        let limit = subject(&view.catalog, table)
            .and_then(|(table, index)| Limit::of(table, index, access, mode));
        if is_newest {
            self.keys.set(counted_keys(&view.catalog, env.settings(), table));
        }
        if is_newest && (mode, limit) != (books.mode, books.till.as_ref().map(Till::limit)) {
            let new = if mode == ThroughputMode::Ignore { Till::alone } else { Till::new };
            (books.mode, books.till) = (mode, limit.map(|limit| new(limit, now)));
        }
    }

    /// Lets a request in, or names what it exceeds. `None`: the bank has to be asked first.
    pub(super) fn admit(
        &self,
        halves: u32,
        now: impl FnOnce() -> Duration,
    ) -> Option<Result<(), Exceeded>> {
        let Some(till) = &mut self.books().till else { return Some(Ok(())) };
        Some(if till.admit(halves, now)? { Ok(()) } else { Err(till.limit().kind) })
    }

    /// A request has cost so many half units, of which the till may have paid some.
    pub(super) fn consumed(&self, paid: Option<u32>, cost: u32) {
        let mut books = self.books();
        books.spent.halves += u64::from(cost);
        if let Some((till, paid)) = books.till.as_mut().zip(paid) {
            till.correct(paid, cost);
        }
    }

    pub(super) fn refused(&self, items: u32) {
        self.books().spent.refused += u64::from(items);
    }
}
