//! Has items deleted that have expired, wherever this node leads.
//!
//! A delete of the service is a write like any other and goes the same way. Clients go first: few are under way at one time,
//! and as long as there are more, the node takes as long a rest as each round took.

use stator_model::{Expiry, TableStatus, UnixMillis};
use stator_operation::ItemCommand;
use stator_replica::expiry;

use crate::base::route::write;
use crate::{Environment, Observation, Task};

/// Intervals between two searches for all expired items. The searches in between find only those that have expired since: what was
/// deleted slows a search down for a while.
const INTERVALS_TO_FULL_SEARCH: u32 = 4;

/// Deletes what has expired, for ever.
pub(crate) async fn run(here: &impl Environment) {
    let interval = here.settings().intervals.expiry;
    let (mut since, mut all_at) = (Expiry::default(), here.now());
    loop {
        let (began, now) = (here.now(), here.wall());
        if began >= all_at {
            (since, all_at) = (Expiry::default(), began + interval * INTERVALS_TO_FULL_SEARCH);
        }
        let is_done = expire_since(here, since, now).await;
        if is_done {
            since = Expiry::end_of_due(now);
        }
        let pause = if is_done { interval } else { here.now() - began };
        here.sleep(pause).await;
    }
}

/// Deletes some of what has expired since then; returns whether that was all.
pub async fn expire_since(here: &impl Environment, since: Expiry, now: UnixMillis) -> bool {
    let mut is_done = true;
    for commands in due_since(here, since, now) {
        is_done &= commands.len() < here.settings().expired_at_once;
        let deletes = commands.into_iter().map(|command| write(here, command.into()));
        for result in here.all(deletes.collect()).await {
            match result {
                Ok(written) if written.attributes().is_some() => {
                    Task::Expiry.update(here, |status| status.done += 1);
                    here.note(Observation::Expired);
                }
                Ok(_) => {}
                // The node is overloaded, or does not lead any more: the leader finds it again.
                Err(_) => is_done = false,
            }
        }
    }
    is_done
}

/// What is due in each partition that is led here.
fn due_since(here: &impl Environment, since: Expiry, now: UnixMillis) -> Vec<Vec<ItemCommand>> {
    let most = here.settings().expired_at_once;
    here.view(|picture| {
        // A deleted table may wait for its last backup, and takes no writes.
        let due = picture
            .led()
            .filter(|(_, table)| table.status != TableStatus::Deleting && table.loading.is_none())
            .filter_map(|(handle, table)| {
                let due = expiry::due(here.engine(), handle, table, (since, now), most);
                here.readable(handle.partition(), "it cannot be read what has expired", due)
            });
        due.collect()
    })
}
