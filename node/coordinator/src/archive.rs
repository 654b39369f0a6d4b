//! The archive at work: what goes into object stores, and what comes back.
//!
//! | work | done by | module |
//! |---|---|---|
//! | packs of changes, and bases | the leaders of a table's partitions | `packs`, `bases` |
//! | whether a table and its archive are equal | the same | `proofs` |
//! | whether the cluster may write in a store | each node | `claims` |
//! | packs that tables share; their merge | each node; the leader of the catalog | `sharing` |
//! | whether the store has what is promised | the leader of the catalog | `promises`, `losses` |
//! | how far all of them are | any node, which asks them | `status` |
//! | backups, roll-up, retention, new keys, the inventory | the leader of the catalog | [`backups`], `housekeeping`, `inventory` |
//! | whether an instant can be restored | the node that makes the new table | `source` |
//! | the restore | the leaders of the new table's partitions | `restore` |
//!
//! All of it follows from the catalog and from the partitions' own records, so the next leader goes on where the last one stopped.
//! No write ever waits for any of it.

pub mod backups;
mod bases;
pub(crate) mod claims;
pub(crate) mod housekeeping;
pub(crate) mod inventory;
mod load;
mod losses;
mod moves;
mod packs;
mod period;
mod probe;
mod promises;
mod proofs;
mod question;
mod reading;
pub(crate) mod restore;
pub(crate) mod sharing;
mod source;
mod state;
mod status;
mod stores;

use std::pin::pin;

use futures_util::future::select;
use stator_model::{DEFAULT_STORE, PartitionId, TableId};
use stator_replica::Published;

pub(crate) use self::claims::store_time;
pub use self::housekeeping::{keep_house, needs};
pub(crate) use self::inventory::inventory;
pub use self::load::{is_indexed, load};
pub(crate) use self::moves::{Unmoved, check_move};
pub(crate) use self::period::period;
pub use self::probe::probe;
pub(crate) use self::promises::{promised_tables, promises};
pub(crate) use self::proofs::differing_items;
pub use self::proofs::{Proved, prove_now};
pub use self::question::answer;
pub use self::source::{Source, Unrestorable, Wanted, find, lost, lost_by};
pub(crate) use self::source::{by_id, check_clear, described, own_unclear, recorded};
pub use self::state::Archives;
pub use self::status::{Behind, Freshness, Window, window};
pub(crate) use self::stores::keep_keys;
pub use self::stores::{Store, StoreError, store, stores};
use crate::base::leads;
use crate::{Environment, Observation, Task};

/// What this node has to do for the archive now.
pub(crate) fn tasks(view: &Published) -> Vec<Task> {
    let leads = |partition: &PartitionId| leads(view, *partition);
    let mut tasks = Vec::new();
    for table in view.catalog.tables() {
        if table.archiving.is_some()
            && view.catalog.partitions_of(table.id).iter().any(|it| leads(&it.id))
        {
            tasks.push(Task::Upload(table.id));
        }
        let left = table.restore().into_iter().flat_map(|restore| &restore.left);
        tasks.extend(left.copied().filter(leads).map(Task::Restore));
    }
    if leads(&PartitionId::CATALOG) {
        tasks.extend(view.catalog.backups_under_way().map(|backup| Task::Backup(backup.id)));
        tasks.push(Task::Housekeeping);
    }
    tasks.extend(inventory::is_wanted(view).then_some(Task::Inventory));
    tasks.extend(sharing::merges(view).then_some(Task::MergePacks));
    if view.catalog.backups().next().is_some() || claims::is_used(&view.catalog, DEFAULT_STORE) {
        tasks.push(Task::Claims);
    }
    if view.catalog.object_stores().any(|store| !store.keys.0.is_empty()) {
        tasks.push(Task::DataKeys);
    }
    tasks
}

/// Uploads the partitions of a table that are led here.
pub(crate) async fn upload(env: &impl Environment, table: TableId) {
    let upload = env.shared().state::<Archives>().begin(table);
    // IMPORTANT: they end together. One that went on alone would keep the task from being begun anew.
    select(pin!(packs::run(env, &upload)), pin!(bases::run(env, &upload))).await;
}

/// Reports that a task cannot keep a table or a store in order.
fn housekeeping_failed(env: &impl Environment, task: Task, about: &str, why: String) {
    let is_first = task.failed(env, &format!("{about}: {why}"));
    env.note(Observation::HousekeepingFailed { about: about.to_owned(), why, is_first });
}
