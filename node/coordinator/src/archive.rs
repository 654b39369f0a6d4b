//! The archive at work: what goes into object stores, and what comes back.
//!
//! | work | done by | module |
//! |---|---|---|
//! | packs of changes, and bases | the leaders of a table's partitions | `packs`, `bases` |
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
mod housekeeping;
mod inventory;
mod load;
mod losses;
mod moves;
mod packs;
mod period;
mod probe;
mod promises;
mod question;
mod restore;
mod sharing;
mod source;
mod state;
mod status;
mod stores;

use std::pin::pin;

use futures_util::future::select;
use stator_model::{BackupId, PartitionId, TableId};
use stator_replica::Published;

pub use self::housekeeping::{keep_house, needs};
pub(crate) use self::inventory::inventory;
pub use self::load::{is_indexed, load};
pub(crate) use self::moves::{Unmoved, check_move};
pub(crate) use self::period::period;
pub use self::probe::probe;
pub(crate) use self::promises::{promised_tables, promises};
pub use self::question::answer;
pub use self::source::{Source, Unrestorable, Wanted, find, lost};
pub(crate) use self::source::{by_id, described, recorded};
pub use self::state::Archives;
pub use self::status::{Behind, Freshness, Window, window};
pub use self::stores::{Store, StoreError, store, stores};
use crate::Environment;
use crate::base::leads;

/// Something that a node does, most of it for as long as it leads. There is one task for each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Work {
    /// Uploads the partitions of a table that are led here.
    Upload(TableId),
    /// Fills a partition of a table that is restored.
    Restore(PartitionId),
    /// Completes a backup.
    Backup(BackupId),
    /// Keeps all stores in order.
    Housekeeping,
    /// Stores the data keys of this node again if a bucket loses them.
    Keys,
    /// Keeps the inventory of the cluster in its archive.
    Inventory,
    /// Merges the packs that tables share.
    Merge,
}

/// All that a node has to do now.
pub fn to_do(picture: &Published) -> Vec<Work> {
    let leads = |partition: &PartitionId| leads(picture, *partition);
    let mut work = Vec::new();
    for table in picture.catalog.tables() {
        if table.archiving.is_some()
            && picture.catalog.partitions_of(table.id).iter().any(|it| leads(&it.id))
        {
            work.push(Work::Upload(table.id));
        }
        let left = table.restore().into_iter().flat_map(|restore| &restore.left);
        work.extend(left.copied().filter(leads).map(Work::Restore));
    }
    if leads(&PartitionId::CATALOG) {
        work.extend(picture.catalog.backups_under_way().map(|backup| Work::Backup(backup.id)));
        work.push(Work::Housekeeping);
    }
    work.extend(inventory::is_wanted(picture).then_some(Work::Inventory));
    work.extend(sharing::merges(picture).then_some(Work::Merge));
    if picture.catalog.object_stores().any(|store| !store.keys.0.is_empty()) {
        work.push(Work::Keys);
    }
    work
}

/// Does it, until it is done or for another node to do. It reads and compresses megabytes at a time: not for a thread that requests need.
pub async fn run(here: &impl Environment, work: Work) {
    match work {
        Work::Upload(table) => {
            let upload = here.shared().state::<Archives>().begin(table);
            // IMPORTANT: they end together. One that went on alone would keep the task from being begun anew.
            select(pin!(packs::run(here, &upload)), pin!(bases::run(here, &upload))).await;
        }
        Work::Restore(partition) => restore::run(here, partition).await,
        Work::Backup(id) => backups::complete(here, id).await,
        Work::Housekeeping => housekeeping::run(here).await,
        Work::Inventory => inventory::run(here).await,
        Work::Merge => sharing::merge(here).await,
        Work::Keys => stores::keep_keys(here).await,
    }
}
